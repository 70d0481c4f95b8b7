/*
 * parse_log_and_tsv: read the formats with one record a line: Jepsen's log and
 * history.txt (process type f value error), and TSV, also called interval lines
 * (start end process f key argument result class).
 */

#include <inttypes.h>
#include <string.h>
#include <strings.h>

#include "inside.h"

enum {
	TSV_START, TSV_END, TSV_PROCESS, TSV_FUNCTION, TSV_KEY, TSV_ARGUMENT,
	TSV_RESULT, TSV_CLASS, TSV_FIELDS
};

struct token {
	const char *p;
	size_t len;
};

static bool
is_blank(char c)
{
	return c == ' ' || c == '\t';
}

/* Return the next word, and advance *p.  At the end, the word is empty. */
static struct token
read_word(const char **p, const char *end)
{
	struct token word;

	while (*p < end && is_blank(**p))
		++*p;
	word.p = *p;
	while (*p < end && !is_blank(**p))
		++*p;
	word.len = (size_t)(*p - word.p);
	return word;
}

static bool
is_number(struct token word)
{
	for (size_t i = 0; i < word.len; i++)
		if (word.p[i] < '0' || word.p[i] > '9')
			return false;
	return word.len > 0;
}

/*
 * Search the line for an event type with its colon, such as ":ok".  The word
 * before it is the process.  On success, *p points after the type.
 */
static bool
find_process_and_type(const char **p, const char *end, struct token *process,
    enum hist_type *type)
{
	struct token word, before = { *p, 0 };

	for (; (word = read_word(p, end)).len > 0; before = word)
		if (word.p[0] == ':' && before.len > 0 &&
		    hist_parse_event_type(word.p, word.len, type) == 0) {
			*process = before;
			return true;
		}
	return false;
}

/*
 * Can this word name a process?  A number or a keyword can.  Any other word
 * must be followed by a tab, as it is in the events that Jepsen logs.
 */
static bool
is_process_name(struct token word)
{
	return is_number(word) || word.p[0] == ':' || word.p[word.len] == '\t';
}

bool
hist_is_event_line(const char *text, size_t len, size_t *at)
{
	struct token process;
	enum hist_type type;
	const char *p = text;

	if (!find_process_and_type(&p, text + len, &process, &type))
		return false;
	*at = (size_t)(process.p - text);
	return is_process_name(process);
}

/* Does this separator split the first line into as many fields as TSV has? */
static bool
has_tsv_field_count(const char *text, size_t len, char separator)
{
	size_t fields_cnt = 1;

	for (size_t i = 0; i < len && text[i] != '\n'; i++)
		if (text[i] == separator)
			fields_cnt++;
	return fields_cnt == TSV_FIELDS;
}

const char *
hist_explain_unknown_format(const char *text, size_t len)
{
	if (has_tsv_field_count(text, len, ','))
		return ": a table with commas, where interval lines have tabs";
	if (has_tsv_field_count(text, len, ';') ||
	    has_tsv_field_count(text, len, '|'))
		return ": a table without tabs between its fields, which "
		    "interval lines have";
	if (has_tsv_field_count(text, len, '\t'))
		return ": it has the fields of interval lines, but does not "
		    "begin with two times";
	return "";
}

/* Does another event begin here?  Then the previous record was cut off. */
static bool
is_at_another_event(const char *p, const char *end)
{
	struct token word = read_word(&p, end);
	enum hist_type type;

	return word.len > 0 && word.p[0] == ':' && hist_parse_event_type(word.p,
	    word.len, &type) == 0 && read_word(&p, end).len > 0;
}

/* Return 1 if the line is an event in UTF-16, 0 if not, and -1 on error. */
static int
detect_utf16_event(struct hist_reader *reader, const char *p, const char *end)
{
	struct buf *narrowed = &reader->scratch;
	size_t at;

	if (memchr(p, '\0', (size_t)(end - p)) == NULL)
		return 0;
	narrowed->len = 0;
	for (; p < end; p++)
		if (*p != '\0' &&
		    buf_put_byte(narrowed, (unsigned char)*p) == -1)
			return -1;
	/* is_process_name() reads one byte past the end of a word. */
	if (buf_put_byte(narrowed, '\0') == -1)
		return -1;
	return hist_is_event_line((char *)narrowed->data, narrowed->len - 1,
	    &at);
}

#define CR_WITHIN	"a carriage return within the line; if it ends one, " \
	"convert them with tr '\\r' '\\n'"

/* Is there a carriage return inside the line?  It may hide another record. */
static bool
has_inner_carriage_return(const char *p, const char *end)
{
	while (end > p && end[-1] == '\r')
		end--;
	return memchr(p, '\r', (size_t)(end - p)) != NULL;
}

/*
 * Does the line begin with a number and a keyword?  Then it is a damaged event,
 * and not the continuation of an error message.
 */
static bool
begins_event(const char *p, const char *end)
{
	struct token process = read_word(&p, end), type = read_word(&p, end);

	return is_number(process) && type.len > 0 && type.p[0] == ':';
}

static int
parse_event_line(struct hist_reader *reader, const char *p, const char *end,
    uint64_t line, bool is_history_txt)
{
	struct hist_event event = { .line = line };
	struct token process, f;
	const char *from = p;
	uint32_t id = OP_NIL;

	if (!find_process_and_type(&p, end, &process, &event.type) ||
	    !is_process_name(process) ||
	    (is_history_txt && process.p != from)) {
		int rc = is_history_txt ? 0 :
		    detect_utf16_event(reader, from, end);

		if (is_history_txt &&
		    (!reader->is_in_error_text || begins_event(from, end)))
			return hist_refuse(reader, line,
			    "expected \"process :type f "
			    "value\", where :type is :invoke, :ok, :fail or "
			    ":info");
		return rc == 1 ?
		    hist_refuse(reader, line, "this is UTF-16, but the "
		    "earlier lines are not; convert this part to UTF-8 with "
		    "iconv") : rc;
	}
	while (end > p && end[-1] == '\r')
		end--;
	if (has_inner_carriage_return(process.p, end))
		return hist_refuse(reader, line, CR_WITHIN);
	f = read_word(&p, end);
	if (f.len > 0 && f.p[0] == ':') {
		f.p++;
		f.len--;
	}
	if (f.len == 0)
		return hist_refuse(reader, line,
		    "the operation names no function, such as read or write");
	if (op_intern_scalar(reader->values, OP_ATOM, process.p, process.len,
	    &event.proc) == -1 || op_intern_scalar(reader->values, OP_KEYWORD,
	    f.p, f.len, &event.f) == -1)
		return -1;
	event.has_value = read_word(&(const char *){ p }, end).len > 0;
	if (!is_at_another_event(p, end) &&
	    hist_parse_edn_value(reader, &p, end, line, &id) == -1)
		return -1;
	if (is_at_another_event(p, end))
		return hist_refuse(reader, line,
		    "two records share this line, and "
		    "the first is cut off; delete the incomplete one");
	event.value = id;
	reader->is_in_error_text = event.type >= HIST_FAIL &&
	    read_word(&p, end).len > 0;
	return hist_add_event(reader, &event);
}

int
hist_read_jepsen_text(struct hist_reader *reader, bool is_history_txt)
{
	uint64_t line;
	char *text;
	size_t len;
	int rc;

	while ((rc = hist_read_line(reader, &text, &len, &line)) > 0) {
		const char *p = text;

		if (read_word(&p, text + len).len == 0)
			continue;
		/* The value in an unterminated line may be incomplete. */
		if (rc == HIST_LINE_UNTERMINATED) {
			reader->note->dropped = line;
			return 0;
		}
		while (is_history_txt && is_blank(*text)) {
			text++;
			len--;
		}
		if (parse_event_line(reader, text, text + len, line,
		    is_history_txt) == -1)
			return -1;
	}
	return rc;
}

/* --- interval lines ------------------------------------------------------ */

/* Remove the escapes in place.  Return the new length, or -1 for a bad one. */
static ssize_t
unescape(char *p, size_t len)
{
	static const char from[] = "tnr0\\-", to[] = "\t\n\r\0\\-";
	char *out = memchr(p, '\\', len), *in = out, *end = p + len;
	const char *escape;

	if (out == NULL)
		return (ssize_t)len;
	while (in < end) {
		if (*in != '\\') {
			*out++ = *in++;
			continue;
		}
		if (++in == end || *in == '\0' ||
		    (escape = strchr(from, *in)) == NULL)
			return -1;
		*out++ = to[escape - from];
		in++;
	}
	return out - p;
}

/* Does the field look like "a ""b""", as spreadsheets write quotes? */
static bool
has_spreadsheet_quotes(const char *p, size_t len)
{
	bool doubled = false;

	if (len < 4 || p[0] != '"' || p[len - 1] != '"')
		return false;
	for (size_t i = 1; i + 1 < len; i++)
		if (p[i] == '"') {
			if (i + 2 >= len || p[++i] != '"')
				return false;
			doubled = true;
		}
	return doubled;
}

/* Parse a TSV field as a value.  A bare "-" is nil. */
int
hist_parse_tsv_value(struct hist_reader *reader, uint64_t line, char *p,
    size_t len, uint32_t *id)
{
	ssize_t n;

	*id = OP_NIL;
	if (len == 1 && *p == '-')
		return 0;
	if (has_spreadsheet_quotes(p, len))
		return hist_refuse(reader, line, "a value in the quotes of a "
		    "spreadsheet: use the original file, or export it without "
		    "quotes");
	n = unescape(p, len);
	if (n == -1)
		return hist_refuse(reader, line,
		    "unknown escape; a backslash is written \\\\");
	return op_intern_scalar(reader->values, OP_ATOM, p, (size_t)n, id);
}

/*
 * Parse the "old new" argument of a cas.  Usually it stays one text, which the
 * judge splits.  But the judge takes a dash for nil, so an argument with an
 * escaped dash is split into a list here.
 */
static int
parse_cas_argument(struct hist_reader *reader, uint64_t line, char *p,
    size_t len, uint32_t *id)
{
	const char *sep = memmem(p, len, "\\n", 2) != NULL ? "\\n" :
	    memmem(p, len, "\\t", 2) != NULL ? "\\t" : " ";
	uint32_t pair[2];
	char *at = memmem(p, len, sep, strlen(sep));
	size_t skip = strlen(sep);

	if (at == NULL || memmem(p, len, "\\-", 2) == NULL)
		return hist_parse_tsv_value(reader, line, p, len, id);
	while (*sep == ' ' && at + skip < p + len && at[skip] == ' ')
		skip++;
	if (hist_parse_tsv_value(reader, line, p, (size_t)(at - p),
	    &pair[0]) == -1 || hist_parse_tsv_value(reader, line, at + skip,
	    len - skip - (size_t)(at - p), &pair[1]) == -1)
		return -1;
	return op_intern_compound(reader->values, OP_LIST, pair, 2, id);
}

/* Return how many bytes of a field an error message quotes. */
static int
limit_excerpt_len(size_t len)
{
	return len > HIST_QUOTE_MAX ? HIST_QUOTE_MAX : (int)len;
}

static int
parse_tsv_outcome(struct hist_reader *reader, uint64_t line, const char *p,
    size_t len, enum op_class *class)
{
	enum hist_type type;

	if (hist_parse_event_type(p, len, &type) == -1 || type == HIST_INVOKE)
		return hist_refuse(reader, line,
		    "class is \"%.*s\", not ok, fail or info",
		    limit_excerpt_len(len), p);
	if (type == HIST_OK)
		*class = OP_OK;
	else if (type == HIST_FAIL)
		*class = OP_FAIL;
	else
		*class = OP_INFO;
	return 0;
}

static int
parse_tsv_times(struct hist_reader *reader, uint64_t line, char *const *field,
    const size_t *len, struct op *op)
{
	bool has_no_end = len[TSV_END] == 1 && *field[TSV_END] == '-';

	if (hist_parse_time(field[TSV_START], len[TSV_START], &op->call) == -1)
		return hist_refuse(reader, line,
		    "start is \"%.*s\", not a decimal number of seconds",
		    limit_excerpt_len(len[TSV_START]), field[TSV_START]);
	op->ret = OP_NEVER;
	if (!has_no_end &&
	    hist_parse_time(field[TSV_END], len[TSV_END], &op->ret) == -1)
		return hist_refuse(reader, line,
		    "end is \"%.*s\", neither a decimal "
		    "number of seconds nor -", limit_excerpt_len(len[TSV_END]),
		    field[TSV_END]);
	if (op->ret < op->call)
		return hist_refuse(reader, line, "it ends before it starts");
	if (has_no_end && op->class == OP_OK)
		return hist_refuse(reader, line,
		    "the operation's class is ok, but there is no end time");
	if (op->class == OP_INFO)
		op->ret = OP_NEVER;
	return 0;
}

/* Does the line have all its fields, and a complete outcome in the last one? */
static bool
is_complete_tsv_line(const char *text, size_t len)
{
	const char *class = memrchr(text, '\t', len);
	enum hist_type type;
	int tabs = 0;

	for (size_t i = 0; i < len; i++)
		tabs += text[i] == '\t';
	return tabs == TSV_FIELDS - 1 && hist_parse_event_type(class + 1,
	    len - (size_t)(class + 1 - text), &type) == 0;
}

static int
parse_tsv_line(struct hist_reader *reader, char *text, size_t len,
    uint64_t line)
{
	char *field[TSV_FIELDS], *tab, *p = text, *end = text + len;
	size_t lens[TSV_FIELDS];
	struct op op = { 0 };
	enum op_class class = OP_OK;
	int cnt = 0;

	for (;; p = tab + 1) {
		tab = memchr(p, '\t', (size_t)(end - p));
		if (cnt == TSV_FIELDS)
			return hist_refuse(reader, line,
			    "the line has more than %d fields", TSV_FIELDS);
		field[cnt] = p;
		lens[cnt++] = (size_t)((tab == NULL ? end : tab) - p);
		if (tab == NULL)
			break;
	}
	if (cnt != TSV_FIELDS)
		return hist_refuse(reader, line,
		    "%d fields, not %d: a line must have "
		    "start, end, process, f, key, argument, result and class, "
		    "separated by tabs", cnt, TSV_FIELDS);
	if (lens[TSV_FUNCTION] == 0)
		return hist_refuse(reader, line,
		    "the operation names no function, such as read or write");
	if (line > UINT32_MAX)
		return hist_refuse(reader, line,
		    "the history has too many lines");
	op.call_line = op.ret_line = (uint32_t)line;
	if (parse_tsv_outcome(reader, line, field[TSV_CLASS], lens[TSV_CLASS],
	    &class) == -1)
		return -1;
	op.class = class;
	if (parse_tsv_times(reader, line, field, lens, &op) == -1 ||
	    hist_parse_tsv_value(reader, line, field[TSV_PROCESS],
	    lens[TSV_PROCESS], &op.proc) == -1 || hist_parse_tsv_value(reader,
	    line, field[TSV_FUNCTION], lens[TSV_FUNCTION], &op.f) == -1 ||
	    hist_parse_tsv_value(reader, line, field[TSV_KEY], lens[TSV_KEY],
	    &op.key) == -1 || (op_fn(reader->values, op.f) == OP_CAS ?
	    parse_cas_argument : hist_parse_tsv_value)(reader, line,
	    field[TSV_ARGUMENT], lens[TSV_ARGUMENT], &op.arg) == -1 ||
	    hist_parse_tsv_value(reader, line, field[TSV_RESULT],
	    lens[TSV_RESULT], &op.result) == -1)
		return -1;
	return hist_add_op_unless_skipped(reader, &op);
}

bool
hist_is_tsv_header(const char *text, size_t len)
{
	const char *end = text + len;
	struct token word = read_word(&text, end);

	while (text < end && *text == ' ')
		text++;
	return word.len == 5 && strncasecmp(word.p, "start", 5) == 0 &&
	    text < end && *text == '\t';
}

/* Where the histories of several runs were joined, the earliest time counts. */
static void
parse_end_of_load_comment(struct op_history *history, const char *text,
    size_t len)
{
	size_t words_len = strlen(HIST_FINAL_COMMENT);
	int64_t time;

	if (len <= words_len ||
	    memcmp(text, HIST_FINAL_COMMENT, words_len) != 0 ||
	    hist_parse_time(text + words_len, len - words_len, &time) == -1)
		return;
	if (history->final_from == 0 || time < history->final_from)
		history->final_from = time;
}

int
hist_tsv_read(struct hist_reader *reader)
{
	uint64_t line;
	char *text;
	size_t len;
	bool first = true;
	int rc;

	reader->history->timed = reader->history->texts = true;
	while ((rc = hist_read_line(reader, &text, &len, &line)) > 0) {
		const char *p = text;
		bool is_header = first && hist_is_tsv_header(text, len);

		if ((*text == '#' || is_header) &&
		    has_inner_carriage_return(text, text + len))
			return hist_refuse(reader, line, CR_WITHIN);
		parse_end_of_load_comment(reader->history, text, len);
		if (*text == '#' || read_word(&p, text + len).len == 0)
			continue;
		first = false;
		if (is_header)
			continue;
		if (rc == HIST_LINE_UNTERMINATED &&
		    !is_complete_tsv_line(text, len)) {
			reader->note->dropped = line;
			reader->note->lost_op = true;
			return 0;
		}
		if (parse_tsv_line(reader, text, len, line) == -1)
			return -1;
	}
	return rc;
}
