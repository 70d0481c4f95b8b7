/*
 * parse_json: read operations that are written as JSON objects.  Objects with
 * "type" and "value" are events, those with "start" are intervals; a history
 * has only one kind.
 *
 * To intern a value is to get its id from the table of values; see
 * op_and_values.h.
 */

#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "lib/json/json.h"

#define DEPTH_MAX	64
#define SAFE_DIGITS	18	/* An integer of this length fits an int64_t. */

enum member {
	M_PROCESS, M_TYPE, M_F, M_KEY, M_VALUE, M_START, M_END, M_ARGUMENT,
	M_RESULT, M_CLASS, M_TIME, M_INDEX, M_FINAL, M_CNT
};

static const char *const member_names[M_CNT] = {
	"process", "type", "f", "key", "value", "start", "end", "argument",
	"result", "class", "time", "index", "final?"
};

/* The object that is being read. */
struct record {
	struct hist_reader *reader;
	/* The line on which the object starts. */
	uint64_t line;
	struct json_value members[M_CNT];
};

/* A member that is null counts as present. */
static bool
has_member(const struct record *record, enum member member)
{
	return record->members[member].kind != JSON_ABSENT;
}

static int
refuse_record(const struct record *record, const char *why)
{
	return hist_refuse(record->reader, record->line, "%s", why);
}

/* --- values ------------------------------------------------------------ */

static int intern_value(const struct record *record,
    const struct json_value *value, int depth, uint32_t *id);

/*
 * Many tools turn a number beyond 64 bits into the nearest limit, where two
 * different numbers look the same.  So the limits are refused as well.
 */
static bool
integer_is_too_large(const struct json_value *integer)
{
	uint64_t positive = 0;
	int64_t negative = 0;

	if (integer->len <= SAFE_DIGITS)
		return false;
	(void)json_to_uint64(integer, &positive);
	(void)json_to_int64(integer, &negative);
	return positive == UINT64_MAX || negative == INT64_MIN;
}

/* While an object is read, each member takes three words of the stack. */
enum { NAME_WORD, POSITION_WORD, VALUE_WORD, MEMBER_WORDS };

static int
compare_name_then_position(const void *left, const void *right)
{
	const uint32_t *a = left, *b = right;

	if (a[NAME_WORD] != b[NAME_WORD])
		return op_compare_ids(&a[NAME_WORD], &b[NAME_WORD]);
	return op_compare_ids(&a[POSITION_WORD], &b[POSITION_WORD]);
}

/*
 * Reduce cnt members of three words to pairs of name and value, keeping only
 * the last member of each name.  Return the number of words that remain.
 */
static size_t
drop_duplicate_members(uint32_t *words, size_t cnt)
{
	size_t kept = 0;

	qsort(words, cnt, MEMBER_WORDS * sizeof(*words),
	    compare_name_then_position);
	for (size_t i = 0; i < cnt; i++) {
		const uint32_t *member = &words[i * MEMBER_WORDS];
		const uint32_t *next = member + MEMBER_WORDS;

		if (i + 1 < cnt && next[NAME_WORD] == member[NAME_WORD])
			continue;
		words[kept++] = member[NAME_WORD];
		words[kept++] = member[VALUE_WORD];
	}
	return kept;
}

static int
intern_and_push(const struct record *record, const struct json_value *value,
    int depth)
{
	uint32_t id;

	if (intern_value(record, value, depth, &id) == -1)
		return -1;
	return hist_push_list_item(record->reader, id);
}

static int
intern_container(const struct record *record,
    const struct json_value *container, int depth, uint32_t *id)
{
	enum op_kind kind = container->kind == JSON_OBJECT ? OP_MAP : OP_LIST;
	struct json_cursor cursor = json_iterate(container);
	struct hist_reader *reader = record->reader;
	size_t base = reader->stack_cnt, cnt = 0;
	struct json_value name, item;

	if (depth == DEPTH_MAX)
		return hist_refuse(reader, record->line,
		    "a value is nested deeper than %d levels", DEPTH_MAX);
	for (; json_next(&cursor, &name, &item); cnt++) {
		if (kind == OP_MAP &&
		    (intern_and_push(record, &name, depth + 1) == -1 ||
		    hist_push_list_item(reader, (uint32_t)cnt) == -1))
			return -1;
		if (intern_and_push(record, &item, depth + 1) == -1)
			return -1;
	}
	reader->stack_cnt = base;
	if (cnt == 0)
		return op_intern_compound(reader->values, kind, NULL, 0, id);
	if (kind == OP_MAP)
		cnt = drop_duplicate_members(reader->stack + base, cnt);
	return op_intern_compound(reader->values, kind, reader->stack + base,
	    cnt, id);
}

/* Set *id to the id of a JSON value that is inside "depth" containers. */
static int
intern_value(const struct record *record, const struct json_value *value,
    int depth, uint32_t *id)
{
	struct hist_reader *reader = record->reader;
	const char *text;
	size_t len;

	*id = OP_NIL;
	switch (value->kind) {
	case JSON_ABSENT:
	case JSON_NULL:
		return 0;
	case JSON_OBJECT:
	case JSON_ARRAY:
		return intern_container(record, value, depth, id);
	case JSON_STRING:
		text = json_to_bytes(value, &reader->scratch, &len);
		if (text == NULL)
			return -1;
		return op_intern_scalar(reader->values, OP_STRING, text, len,
		    id);
	case JSON_INTEGER:
		if (integer_is_too_large(value))
			return refuse_record(record, "a number is too large");
		if (value->len == 2 && memcmp(value->text, "-0", 2) == 0)
			return op_intern_scalar(reader->values, OP_ATOM, "0", 1,
			    id);
		break;
	default:
		break;
	}
	return op_intern_scalar(reader->values, OP_ATOM, value->text,
	    value->len, id);
}

static int
intern_member(const struct record *record, enum member member, uint32_t *id)
{
	return intern_value(record, &record->members[member], 0, id);
}

/*
 * Return the unescaped text of a member, or NULL if memory runs out.  The text
 * is valid until the next value is decoded.
 */
static const char *
decode_member(const struct record *record, enum member member, size_t *len)
{
	return json_to_bytes(&record->members[member], &record->reader->scratch,
	    len);
}

/* The strings "read" and ":read" both become the keyword :read. */
static int
intern_keyword(const struct record *record, enum member member, uint32_t *id)
{
	const char *text;
	size_t len;

	if (record->members[member].kind != JSON_STRING)
		return intern_member(record, member, id);
	text = decode_member(record, member, &len);
	if (text == NULL)
		return -1;
	if (len > 0 && text[0] == ':') {
		text++;
		len--;
	}
	return op_intern_scalar(record->reader->values, OP_KEYWORD, text, len,
	    id);
}

/* --- intervals --------------------------------------------------------- */

/* A time that is absent, null or "-" is read as OP_NEVER. */
static int
read_interval_time(const struct record *record, enum member member, int64_t *ns)
{
	const char *text;
	size_t len;

	*ns = OP_NEVER;
	if (!json_is_set(&record->members[member]))
		return 0;
	text = decode_member(record, member, &len);
	if (text == NULL)
		return -1;
	if ((len == 1 && text[0] == '-') || hist_parse_time(text, len, ns) == 0)
		return 0;
	return refuse_record(record,
	    "a time is not a decimal number of seconds");
}

/*
 * Remember an interval whose "type" is not ok, fail or info.  That is harmless
 * if the type repeats the function, or is the same in all operations.
 */
static int
track_unknown_type(const struct record *record, const struct op *op)
{
	struct hist_reader *reader = record->reader;
	uint32_t type;

	if (intern_keyword(record, M_TYPE, &type) == -1)
		return -1;
	if (type == op->f || op_fn(reader->values, op->proc) == OP_NEMESIS)
		return 0;
	if (reader->other_type_line == 0) {
		reader->other_type_line = record->line;
		reader->first_other_type = type;
	}
	if (type != reader->first_other_type)
		reader->other_types_differ = true;
	return 0;
}

/* Set op->class from "class", or else from "type".  The default is ok. */
static int
read_interval_outcome(const struct record *record, struct op *op)
{
	enum member member = has_member(record, M_CLASS) ? M_CLASS : M_TYPE;
	enum hist_type type;
	const char *text;
	size_t len;

	op->class = OP_OK;
	if (!has_member(record, member))
		return 0;
	text = decode_member(record, member, &len);
	if (text == NULL)
		return -1;
	if (hist_parse_event_type(text, len, &type) == -1 ||
	    type == HIST_INVOKE) {
		if (member == M_TYPE)
			return track_unknown_type(record, op);
		return refuse_record(record,
		    "the \"class\" member must be ok, fail or info");
	}
	if (member == M_TYPE)
		record->reader->type_is_outcome = true;
	if (type == HIST_FAIL)
		op->class = OP_FAIL;
	else if (type != HIST_OK)
		op->class = OP_INFO;
	return 0;
}

static int
read_interval(const struct record *record)
{
	struct hist_reader *reader = record->reader;
	uint32_t place = hist_line_or_record_number(reader, record->line);
	struct op op = { .call_line = place, .ret_line = place };

	if (record->line > UINT32_MAX)
		return refuse_record(record, "the history has too many lines");
	if (read_interval_time(record, M_START, &op.call) == -1 ||
	    read_interval_time(record, M_END, &op.ret) == -1 ||
	    intern_member(record, M_PROCESS, &op.proc) == -1 ||
	    intern_keyword(record, M_F, &op.f) == -1 ||
	    intern_member(record, M_KEY, &op.key) == -1 ||
	    intern_member(record, M_ARGUMENT, &op.arg) == -1 ||
	    intern_member(record, M_RESULT, &op.result) == -1 ||
	    read_interval_outcome(record, &op) == -1)
		return -1;
	if (op.call == OP_NEVER)
		return refuse_record(record, "the operation has no start time");
	if (op.class == OP_OK && op.ret == OP_NEVER)
		return refuse_record(record,
		    "the operation's class is ok, but there is no end time");
	if (op.class == OP_INFO)
		op.ret = OP_NEVER;
	if (op.ret < op.call)
		return refuse_record(record,
		    "the operation ends before it starts");
	if (!has_member(record, M_F))
		return refuse_record(record, "no \"f\" member, which names the "
		    "function, such as read or write");
	if (!has_member(record, M_ARGUMENT))
		op.lacks |= OP_NO_ARG;
	if (!has_member(record, M_RESULT))
		op.lacks |= OP_NO_RESULT;
	op.final = json_is_truthy(&record->members[M_FINAL]);
	reader->history->timed = true;
	return hist_add_op_unless_skipped(reader, &op);
}

/* --- events ------------------------------------------------------------ */

/*
 * Join the digits of a time such as 2026-12-22T10:00:03.25 into one number, so
 * that a later time gives a larger number.  Other formats give 0.
 */
static double
date_to_sort_key(const char *p, size_t len)
{
	double number = 0, unit = 1;
	bool has_colon = false, has_dot = false;

	for (const char *end = p + len; p < end; p++) {
		if (*p >= '0' && *p <= '9') {
			number = number * 10 + (*p - '0');
			unit *= has_dot ? 10 : 1;
		} else if (*p == '.' && !has_dot) {
			has_dot = true;
		} else if (*p == ':' ||
		    (!has_colon && (*p == '-' || *p == 'T' || *p == ' '))) {
			has_colon |= *p == ':';
		} else {
			break;		/* The time zone is ignored. */
		}
	}
	return number / unit;
}

/* Read "index" and "time", which show whether the events are in order. */
static int
read_event_index_and_time(const struct record *record, struct hist_event *event)
{
	const struct json_value *index = &record->members[M_INDEX];
	const struct json_value *time = &record->members[M_TIME];
	const char *text;
	int64_t whole;
	size_t len;

	event->has_index = index->kind == JSON_INTEGER;
	if (event->has_index)
		(void)json_to_int64(index, &event->index);
	if (time->kind == JSON_INTEGER && json_to_int64(time, &whole) == 0) {
		event->time = (double)whole;
	} else if (time->kind == JSON_INTEGER || time->kind == JSON_REAL) {
		/* strtod() stops at the record's last brace, if not before. */
		event->time = strtod(time->text, NULL);
	} else if (time->kind == JSON_STRING) {
		text = decode_member(record, M_TIME, &len);
		if (text == NULL)
			return -1;
		event->time = date_to_sort_key(text, len);
	}
	return 0;
}

static int
read_event_type(const struct record *record, enum hist_type *type)
{
	size_t len;
	const char *text = decode_member(record, M_TYPE, &len);

	if (text == NULL)
		return -1;
	if (hist_parse_event_type(text, len, type) == 0)
		return 0;
	return hist_refuse(record->reader, record->line,
	    "type is \"%.*s\", not invoke, ok, fail or info",
	    len < HIST_QUOTE_MAX ? (int)len : HIST_QUOTE_MAX, text);
}

static int
read_event(const struct record *record)
{
	struct hist_event event = { .line = record->line };

	if (!has_member(record, M_PROCESS))
		return refuse_record(record,
		    "no \"process\" member, which names the client");
	if (!has_member(record, M_TYPE))
		return refuse_record(record, "the event has no \"type\"");
	if (intern_member(record, M_PROCESS, &event.proc) == -1 ||
	    read_event_index_and_time(record, &event) == -1 ||
	    read_event_type(record, &event.type) == -1 ||
	    intern_keyword(record, M_F, &event.f) == -1 ||
	    intern_member(record, M_KEY, &event.key) == -1 ||
	    intern_member(record, M_VALUE, &event.value) == -1)
		return -1;
	event.has_value = has_member(record, M_VALUE);
	event.final = json_is_truthy(&record->members[M_FINAL]);
	if (!has_member(record, M_F)) {
		int found = hist_infer_txn_function(record->reader, &event);

		if (found == -1)
			return -1;
		if (found == 0)
			return refuse_record(record, "no \"f\" member, which "
			    "names the function, such as read or write");
	}
	return hist_add_event(record->reader, &event);
}

/* --- records ----------------------------------------------------------- */

/* Does a member at any depth of this valid object have \u0000 in its name? */
static bool
has_nul_in_name(const char *text, size_t len)
{
	const char *p = memchr(text, '\\', len), *end = text + len;
	bool string_has_nul = false;

	if (p == NULL)
		return false;
	for (; p < end; p++) {
		if (*p == '\\') {
			p++;
			if (*p == 'u' && memcmp(p, "u0000", 5) == 0)
				string_has_nul = true;
		} else if (*p == '"' && string_has_nul) {
			/* The string is a name if a colon follows it. */
			while (p[1] <= ' ')
				p++;
			if (p[1] == ':')
				return true;
			string_has_nul = false;
		}
	}
	return false;
}

static int
read_record(struct record *record, const char *text, size_t len)
{
	struct hist_reader *reader = record->reader;
	const char *why;
	bool is_interval;

	if (json_parse_object(text, len, member_names, record->members, M_CNT,
	    &why) == -1)
		return hist_refuse(reader, record->line, "not JSON: %s", why);
	if (has_nul_in_name(text, len))
		return refuse_record(record, "a member with a NUL in its name");
	is_interval = has_member(record, M_START);
	if (reader->history->cnt > 0 && is_interval != reader->history->timed)
		return refuse_record(record,
		    "cannot mix events and intervals in one history: give each "
		    "operation either two records (invocation and completion), "
		    "or one with its start and end times");
	if (is_interval)
		return read_interval(record);
	return read_event(record);
}

int
hist_parse_json_value(struct hist_reader *reader, const char *text, size_t len,
    uint32_t *id)
{
	struct record record = { .reader = reader, .line = 1 };
	struct json_value value;
	const char *why;

	if (json_parse(text, len, &value, &why) == -1)
		return hist_refuse(reader, record.line, "not JSON: %s", why);
	return intern_value(&record, &value, 0, id);
}

int
hist_json_read(struct hist_reader *reader)
{
	struct record record = { .reader = reader };
	char *text;
	size_t len;
	int rc;

	while ((rc = hist_next_record(reader, true, &text, &len,
	    &record.line)) == 1)
		if (read_record(&record, text, len) == -1)
			return -1;
	/* Types such as "success" and "failed" must not all count as ok. */
	if (rc == 0 && reader->other_type_line != 0 &&
	    (reader->type_is_outcome || reader->other_types_differ))
		return hist_refuse(reader, reader->other_type_line,
		    "type differs between "
		    "operations, so it seems to be their outcome; write it as "
		    "ok, fail or info");
	return rc;
}
