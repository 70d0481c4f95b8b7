/*
 * parse_edn: parse EDN values, and events that are written as EDN maps.
 *
 * Source:  https://github.com/edn-format/edn.  Tags are dropped, characters are
 *          strings, numbers keep their spelling except for a leading + and a
 *          trailing N or M.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"

#define DEPTH_MAX	64

struct edn {
	struct hist_reader *reader;
	const char *p, *end;
	uint64_t line;			/* Errors cite this line. */
	/* Check the syntax of values, but do not store them. */
	bool discards;
};

static int parse_value(struct edn *edn, int depth, uint32_t *id);

static bool
is_delimiter(char c)
{
	static const bool delims[256] = { [','] = true, [';'] = true,
	    ['"'] = true, ['('] = true, [')'] = true, ['['] = true,
	    [']'] = true, ['{'] = true, ['}'] = true };

	return (unsigned char)c <= ' ' || delims[(unsigned char)c];
}

/* Skip white space, commas, comments, and values that #_ discards. */
static int
skip_blanks(struct edn *edn, int depth)
{
	uint32_t id;
	bool discards;

	while (edn->p < edn->end) {
		if (*edn->p == ';') {
			while (edn->p < edn->end && *edn->p != '\n' &&
			    *edn->p != '\r')
				edn->p++;
		} else if (*edn->p == '#' && edn->end - edn->p > 1 &&
		    edn->p[1] == '_') {
			edn->p += 2;
			discards = edn->discards;
			edn->discards = true;
			if (parse_value(edn, depth - 1, &id) == -1)
				return -1;
			edn->discards = discards;
		} else if (*edn->p == ' ' || *edn->p == ',' ||
		    (*edn->p >= '\t' && *edn->p <= '\r')) {
			edn->p++;
		} else {
			break;
		}
	}
	return 0;
}

static int
put_utf8(struct buf *b, unsigned int c)
{
	char out[4];
	size_t len = 0;

	if (c < 0x80) {
		out[len++] = (char)c;
	} else if (c < 0x800) {
		out[len++] = (char)(0xc0 | c >> 6);
		out[len++] = (char)(0x80 | (c & 0x3f));
	} else {
		out[len++] = (char)(0xe0 | c >> 12);
		out[len++] = (char)(0x80 | (c >> 6 & 0x3f));
		out[len++] = (char)(0x80 | (c & 0x3f));
	}
	return buf_put(b, out, len);
}

/* Parse the four hexadecimal digits after \u. */
static int
parse_unicode_escape(struct edn *edn, unsigned int *c)
{
	static const char digits[] = "0123456789abcdef";

	*c = 0;
	if (edn->end - edn->p < 4)
		return -1;
	for (int i = 0; i < 4; i++) {
		char low = (char)(*edn->p | 0x20);
		const char *digit = low == '\0' ? NULL : strchr(digits, low);

		if (digit == NULL || *edn->p < '0')
			return -1;
		*c = *c << 4 | (unsigned int)(digit - digits);
		edn->p++;
	}
	return 0;
}

static int
parse_string(struct edn *edn, uint32_t *id)
{
	static const char from[] = "ntrbf\"\\/", to[] = "\n\t\r\b\f\"\\/";
	struct buf *text = &edn->reader->scratch;
	const char *escape;
	unsigned int c;
	int rc;

	text->len = 0;
	for (edn->p++; edn->p < edn->end && *edn->p != '"';) {
		const char *plain_start = edn->p;

		while (edn->p < edn->end && *edn->p != '"' && *edn->p != '\\')
			edn->p++;
		if (buf_put(text, plain_start,
		    (size_t)(edn->p - plain_start)) == -1)
			return -1;
		if (edn->p == edn->end || *edn->p == '"')
			continue;
		if (++edn->p == edn->end)
			break;
		if (*edn->p == 'u') {
			edn->p++;
			if (parse_unicode_escape(edn, &c) == -1)
				return hist_refuse(edn->reader, edn->line,
				    "\\u must be followed by four hexadecimal "
				    "digits");
			rc = put_utf8(text, c);
		} else {
			escape = *edn->p == '\0' ? NULL : strchr(from, *edn->p);
			if (escape == NULL)
				return hist_refuse(edn->reader, edn->line,
				    "unknown escape in a string");
			edn->p++;
			rc = buf_put_byte(text,
			    (unsigned char)to[escape - from]);
		}
		if (rc == -1)
			return -1;
	}
	if (edn->p >= edn->end)
		return hist_refuse(edn->reader, edn->line,
		    "a string lacks its closing quote");
	edn->p++;
	*id = OP_NIL;
	return edn->discards ? 0 :
	    op_intern_scalar(edn->reader->values, OP_STRING,
	    text->data == NULL ? "" : (const char *)text->data, text->len, id);
}

/* Parse a keyword, a number, a symbol, true, false or nil. */
static int
parse_token(struct edn *edn, uint32_t *id)
{
	const char *from = edn->p;
	enum op_kind kind = OP_ATOM;
	size_t len;

	while (edn->p < edn->end && !is_delimiter(*edn->p))
		edn->p++;
	len = (size_t)(edn->p - from);
	if (len == 0)
		return hist_refuse(edn->reader, edn->line,
		    "unexpected byte 0x%02x",
		    (unsigned int)(unsigned char)*from);
	*id = OP_NIL;
	if (edn->discards || (len == 3 && memcmp(from, "nil", 3) == 0))
		return 0;
	if (*from == ':') {
		kind = OP_KEYWORD;
		from++;
		len--;
	} else if (*from == '+' && len > 1 && from[1] >= '0' &&
	    from[1] <= '9') {
		from++;
		len--;
	}
	/* Drop the suffix of a big integer or an exact decimal. */
	if (kind == OP_ATOM && len > 1 &&
	    (from[len - 1] == 'N' || from[len - 1] == 'M') &&
	    from[len - 2] >= '0' && from[len - 2] <= '9' &&
	    (*from == '-' || (*from >= '0' && *from <= '9')))
		len--;
	return op_intern_scalar(edn->reader->values, kind, from, len, id);
}

static int
parse_character(struct edn *edn, uint32_t *id)
{
	const char *from = ++edn->p;

	if (edn->p == edn->end)
		return hist_refuse(edn->reader, edn->line,
		    "a backslash must be followed by a character");
	edn->p++;
	while (edn->p < edn->end && !is_delimiter(*edn->p))
		edn->p++;
	*id = OP_NIL;
	return edn->discards ? 0 : op_intern_scalar(edn->reader->values,
	    OP_STRING, from, (size_t)(edn->p - from), id);
}

static int
parse_collection(struct edn *edn, enum op_kind kind, char close, int depth,
    uint32_t *id)
{
	struct hist_reader *reader = edn->reader;
	size_t base = reader->stack_cnt;
	uint32_t item = OP_NIL;
	int rc;

	for (edn->p++;;) {
		if (skip_blanks(edn, depth) == -1)
			return -1;
		if (edn->p == edn->end)
			return hist_refuse(reader, edn->line,
			    "the record ends without a closing %c", close);
		if (*edn->p == close)
			break;
		if (parse_value(edn, depth - 1, &item) == -1)
			return -1;
		if (!edn->discards && hist_push_list_item(reader, item) == -1)
			return -1;
	}
	edn->p++;
	if (kind == OP_MAP && (reader->stack_cnt - base) % 2 != 0)
		return hist_refuse(reader, edn->line,
		    "a map has a key but no value");
	*id = OP_NIL;
	rc = edn->discards ? 0 : op_intern_compound(reader->values, kind,
	    reader->stack == NULL ? NULL : reader->stack + base,
	    reader->stack_cnt - base, id);
	reader->stack_cnt = base;
	return rc;
}

/* Parse any value.  depth is the number of levels that may still be nested. */
static int
parse_value(struct edn *edn, int depth, uint32_t *id)
{
	if (depth <= 0)
		return hist_refuse(edn->reader, edn->line,
		    "a value is nested deeper than %d levels", DEPTH_MAX);
	if (skip_blanks(edn, depth) == -1)
		return -1;
	if (edn->p == edn->end)
		return hist_refuse(edn->reader, edn->line,
		    "a value is missing");
	switch (*edn->p) {
	case '"':
		return parse_string(edn, id);
	case '\\':
		return parse_character(edn, id);
	case '[':
		return parse_collection(edn, OP_LIST, ']', depth, id);
	case '(':
		return parse_collection(edn, OP_LIST, ')', depth, id);
	case '{':
		return parse_collection(edn, OP_MAP, '}', depth, id);
	case '#':
		edn->p++;
		if (edn->p < edn->end && *edn->p == '{')
			return parse_collection(edn, OP_SET, '}', depth, id);
		/* Skip the tag, and parse the value that it marks. */
		while (edn->p < edn->end && !is_delimiter(*edn->p))
			edn->p++;
		return parse_value(edn, depth - 1, id);
	default:
		return parse_token(edn, id);
	}
}

int
hist_parse_edn_value(struct hist_reader *reader, const char **p,
    const char *end, uint64_t line, uint32_t *id)
{
	struct edn edn = { reader, *p, end, line, false };

	*id = OP_NIL;
	if (skip_blanks(&edn, DEPTH_MAX) == -1)
		return -1;
	if (edn.p < edn.end && parse_value(&edn, DEPTH_MAX, id) == -1)
		return -1;
	*p = edn.p;
	return 0;
}

enum field { F_TYPE, F_PROCESS, F_F, F_KEY, F_VALUE, F_FINAL, F_TIME,
	F_INDEX, F_OTHER };

static const char *const field_names[] = {
	[F_TYPE] = "type", [F_PROCESS] = "process", [F_F] = "f",
	[F_KEY] = "key", [F_VALUE] = "value", [F_FINAL] = "final?",
	[F_TIME] = "time", [F_INDEX] = "index",
};

static enum field
look_up_field_name(const char *p, size_t len)
{
	for (int i = 0; i < F_OTHER; i++)
		if (strlen(field_names[i]) == len &&
		    memcmp(field_names[i], p, len) == 0)
			return (enum field)i;
	return F_OTHER;
}

static int
parse_event_type(struct edn *edn, uint32_t id, enum hist_type *type)
{
	size_t len;
	const char *text = op_text(edn->reader->values, id, &len);

	if (hist_parse_event_type(text, len, type) == -1)
		return hist_refuse(edn->reader, edn->line,
		    "type is \"%.40s\", not invoke, ok, fail or info", text);
	return 0;
}

/* Parse one map into the event, and set a bit in *seen for each field. */
static int
parse_event_map(struct edn *edn, struct hist_event *event, unsigned int *seen)
{
	const char *from;
	enum field field;
	uint32_t id;

	*seen = 0;
	for (edn->p++;;) {
		if (skip_blanks(edn, DEPTH_MAX) == -1)
			return -1;
		if (edn->p == edn->end)
			return hist_refuse(edn->reader, edn->line,
			    "a map lacks its closing }");
		if (*edn->p == '}')
			return 0;
		from = edn->p;
		edn->discards = true;
		if (parse_value(edn, DEPTH_MAX, &id) == -1)
			return -1;
		field = *from == ':' ?
		    look_up_field_name(from + 1,
		    (size_t)(edn->p - from) - 1) : F_OTHER;
		if (skip_blanks(edn, DEPTH_MAX) == -1)
			return -1;
		if (edn->p < edn->end && *edn->p == '}')
			return hist_refuse(edn->reader, edn->line,
			    "a map has a key but no value");
		/* Times, indexes and unknown fields need no value id. */
		edn->discards = field >= F_TIME;
		/* The record's closing brace stops strtod() at the latest. */
		if (field == F_TIME)
			event->time = strtod(edn->p, NULL);
		else if (field == F_INDEX)
			event->index = strtoll(edn->p, NULL, 10);
		if (parse_value(edn, DEPTH_MAX, &id) == -1)
			return -1;
		edn->discards = false;
		*seen |= 1U << field;
		if (field == F_TYPE &&
		    parse_event_type(edn, id, &event->type) == -1)
			return -1;
		if (field == F_PROCESS)
			event->proc = id;
		else if (field == F_F)
			event->f = id;
		else if (field == F_KEY)
			event->key = id;
		else if (field == F_VALUE)
			event->value = id;
		else if (field == F_FINAL)
			event->final =
			    op_text_is(edn->reader->values, id, "true");
	}
}

int
hist_edn_read(struct hist_reader *reader)
{
	struct hist_event event;
	unsigned int seen;
	char *text;
	uint64_t line;
	size_t len;
	int rc;

	while ((rc = hist_next_record(reader, false, &text, &len,
	    &line)) == 1) {
		struct edn edn = { reader, text, text + len, line, false };

		event = (struct hist_event){ .line = line };
		if (parse_event_map(&edn, &event, &seen) == -1)
			return -1;
		if ((seen & 1U << F_F) == 0 &&
		    (rc = hist_infer_txn_function(reader, &event)) == -1)
			return -1;
		seen |= rc == 1 ? 1U << F_F : 0;
		for (int i = F_TYPE; i <= F_F; i++)
			if ((seen & 1U << i) == 0)
				return hist_refuse(reader, line,
				    "the event has no :%s field",
				    field_names[i]);
		event.has_value = (seen & 1U << F_VALUE) != 0;
		event.has_index = (seen & 1U << F_INDEX) != 0;
		if (hist_add_event(reader, &event) == -1)
			return -1;
	}
	return rc;
}
