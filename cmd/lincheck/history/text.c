/*
 * text: read formats with one record a line: Jepsen's log text and history.txt
 * (process type f value error), and interval lines (start end process f key
 * argument result class).
 */

#include <inttypes.h>
#include <string.h>
#include <strings.h>

#include "inside.h"

#define TSV_FIELDS	8

struct token {
	const char *p;
	size_t len;
};

static bool
is_blank(char c)
{
	return c == ' ' || c == '\t';
}

/* The next word of the line, *p moved behind it; length 0 at the end. */
static struct token
next(const char **p, const char *e)
{
	struct token t;

	while (*p < e && is_blank(**p))
		++*p;
	t.p = *p;
	while (*p < e && !is_blank(**p))
		++*p;
	t.len = (size_t)(*p - t.p);
	return t;
}

static bool
is_number(struct token t)
{
	for (size_t i = 0; i < t.len; i++)
		if (t.p[i] < '0' || t.p[i] > '9')
			return false;
	return t.len > 0;
}

/*
 * Jepsen's own lines name the process by a number or as nemesis; the type has
 * its colon.  *process and *type are the words, *p is behind the type.
 */
static bool
match(const char **p, const char *e, struct token *process,
    enum hist_type *type)
{
	struct token t, before = { *p, 0 };

	for (; (t = next(p, e)).len > 0; before = t)
		if (t.p[0] == ':' && before.len > 0 &&
		    hist_type_parse(t.p, t.len, type) == 0) {
			*process = before;
			return true;
		}
	return false;
}

/* A name is a process only where a tab follows, as in all that Jepsen logs. */
static bool
is_process(struct token t)
{
	return is_number(t) || t.p[0] == ':' || t.p[t.len] == '\t';
}

bool
hist_text_match(const char *text, size_t len, size_t *at)
{
	struct token process;
	enum hist_type type;
	const char *p = text;

	if (!match(&p, text + len, &process, &type))
		return false;
	*at = (size_t)(process.p - text);
	return is_process(process);
}

const char *
hist_text_cause(const char *text, size_t len)
{
	static const char seps[] = ",;|\t";
	const char *end = memchr(text, '\n', len);
	size_t cnt[sizeof(seps)] = { 0 };

	for (const char *p = text; p < (end == NULL ? text + len : end); p++)
		if (*p != '\0' && strchr(seps, *p) != NULL)
			cnt[strchr(seps, *p) - seps]++;
	for (size_t i = 0; i + 1 < sizeof(seps); i++)
		if (cnt[i] + 1 == TSV_FIELDS)
			return seps[i] == ',' ? ": a table with commas, where "
			    "interval lines have tabs" : seps[i] == '\t' ?
			    ": it has the fields of interval lines, but does "
			    "not begin with two times" : ": a table without "
			    "tabs between its fields, which interval lines "
			    "have";
	return "";
}

/* Is the next word a type?  Then a line was cut off, and another joined it. */
static bool
another(const char *p, const char *e)
{
	struct token t = next(&p, e);
	enum hist_type type;

	return t.len > 0 && t.p[0] == ':' &&
	    hist_type_parse(t.p, t.len, &type) == 0 && next(&p, e).len > 0;
}

/* An event whose characters have two bytes each, as in UTF-16? */
static int
is_wide(struct hist_reader *r, const char *p, const char *e)
{
	struct buf *b = &r->scratch;
	size_t at;

	if (memchr(p, '\0', (size_t)(e - p)) == NULL)
		return 0;
	b->len = 0;
	for (; p < e; p++)
		if (*p != '\0' && buf_put_byte(b, (unsigned char)*p) == -1)
			return -1;
	/* Behind the last word there is another byte. */
	if (buf_put_byte(b, '\0') == -1)
		return -1;
	return hist_text_match((char *)b->data, b->len - 1, &at);
}

#define CR_WITHIN	"a carriage return within the line; if it ends one, " \
	"convert them with tr '\\r' '\\n'"

/* Others than at the end?  What is behind one may be another record. */
static bool
holds_cr(const char *p, const char *e)
{
	while (e > p && e[-1] == '\r')
		e--;
	return memchr(p, '\r', (size_t)(e - p)) != NULL;
}

/* A number and a keyword: a damaged event, not a further line of an error. */
static bool
begins_event(const char *p, const char *e)
{
	struct token process = next(&p, e), type = next(&p, e);

	return is_number(process) && type.len > 0 && type.p[0] == ':';
}

static int
text_line(struct hist_reader *r, const char *p, const char *e, uint64_t line,
    bool strict)
{
	struct hist_event ev = { .line = line };
	struct token process, f;
	const char *from = p;
	uint32_t id = OP_NIL;

	if (!match(&p, e, &process, &ev.type) || !is_process(process) ||
	    (strict && process.p != from)) {
		int rc = strict ? 0 : is_wide(r, from, e);

		if (strict && (!r->in_error || begins_event(from, e)))
			return hist_bad(r, line, "expected \"process :type f "
			    "value\", where :type is :invoke, :ok, :fail or "
			    ":info");
		return rc == 1 ? hist_bad(r, line, "this is UTF-16, but the "
		    "earlier lines are not; convert this part to UTF-8 with "
		    "iconv") : rc;
	}
	while (e > p && e[-1] == '\r')
		e--;
	if (holds_cr(process.p, e))
		return hist_bad(r, line, CR_WITHIN);
	f = next(&p, e);
	if (f.len > 0 && f.p[0] == ':') {
		f.p++;
		f.len--;
	}
	if (f.len == 0)
		return hist_bad(r, line,
		    "the operation names no function, such as read or write");
	if (op_scalar(r->v, OP_ATOM, process.p, process.len, &ev.proc) == -1 ||
	    op_scalar(r->v, OP_KEYWORD, f.p, f.len, &ev.f) == -1)
		return -1;
	ev.has_value = next(&(const char *){ p }, e).len > 0;
	if (!another(p, e) && hist_edn_value(r, &p, e, line, &id) == -1)
		return -1;
	if (another(p, e))
		return hist_bad(r, line, "two records share this line, and "
		    "the first is cut off; delete the incomplete one");
	ev.value = id;
	r->in_error = ev.type >= HIST_FAIL && next(&p, e).len > 0;
	return hist_pair(r, &ev);
}

int
hist_text_read(struct hist_reader *r, bool strict)
{
	uint64_t line;
	char *text;
	size_t len;
	int rc;

	while ((rc = hist_line(r, &text, &len, &line)) > 0) {
		const char *p = text;

		if (next(&p, text + len).len == 0)
			continue;
		if (rc == 2) {		/* of a value only the half, perhaps */
			r->note->dropped = line;
			return 0;
		}
		while (strict && is_blank(*text)) {
			text++;
			len--;
		}
		if (text_line(r, text, text + len, line, strict) == -1)
			return -1;
	}
	return rc;
}

/* --- interval lines ------------------------------------------------------ */

/* Undo the escapes in place; the new length, or -1. */
static ssize_t
unescape(char *p, size_t len)
{
	static const char from[] = "tnr0\\-", to[] = "\t\n\r\0\\-";
	char *out = memchr(p, '\\', len), *in = out, *e = p + len;
	const char *d;

	if (out == NULL)
		return (ssize_t)len;
	while (in < e) {
		if (*in != '\\') {
			*out++ = *in++;
			continue;
		}
		if (++in == e || *in == '\0' || (d = strchr(from, *in)) == NULL)
			return -1;
		*out++ = to[d - from];
		in++;
	}
	return out - p;
}

/* Does the field look like "a ""b""", as spreadsheets write quotes? */
static bool
is_quoted(const char *p, size_t len)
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

/* A field as a value: nil when it is a bare "-". */
int
hist_tsv_value(struct hist_reader *r, uint64_t line, char *p, size_t len,
    uint32_t *id)
{
	ssize_t n;

	*id = OP_NIL;
	if (len == 1 && *p == '-')
		return 0;
	if (is_quoted(p, len))
		return hist_bad(r, line, "a value in the quotes of a "
		    "spreadsheet: use the original file, or export it without "
		    "quotes");
	n = unescape(p, len);
	if (n == -1)
		return hist_bad(r, line, "unknown escape; a backslash is "
		    "written \\\\");
	return op_scalar(r->v, OP_ATOM, p, (size_t)n, id);
}

/*
 * The values of a cas: a text is divided when it is judged, but there a dash is
 * nil.  Where one is written \-, it becomes a list here.
 */
static int
tsv_pair(struct hist_reader *r, uint64_t line, char *p, size_t len,
    uint32_t *id)
{
	const char *sep = memmem(p, len, "\\n", 2) != NULL ? "\\n" :
	    memmem(p, len, "\\t", 2) != NULL ? "\\t" : " ";
	uint32_t pair[2];
	char *at = memmem(p, len, sep, strlen(sep));
	size_t skip = strlen(sep);

	if (at == NULL || memmem(p, len, "\\-", 2) == NULL)
		return hist_tsv_value(r, line, p, len, id);
	while (*sep == ' ' && at + skip < p + len && at[skip] == ' ')
		skip++;
	if (hist_tsv_value(r, line, p, (size_t)(at - p), &pair[0]) == -1 ||
	    hist_tsv_value(r, line, at + skip, len - skip - (size_t)(at - p),
	    &pair[1]) == -1)
		return -1;
	return op_compound(r->v, OP_LIST, pair, 2, id);
}

static int
tsv_class(struct hist_reader *r, uint64_t line, const char *p, size_t len,
    enum op_class *class)
{
	enum hist_type type;

	if (hist_type_parse(p, len, &type) == -1 || type == HIST_INVOKE)
		return hist_bad(r, line, "class is \"%.*s\", not ok, fail or "
		    "info", len > 40 ? 40 : (int)len, p);
	*class = type == HIST_OK ? OP_OK : type == HIST_FAIL ? OP_FAIL :
	    OP_INFO;
	return 0;
}

static int
tsv_times(struct hist_reader *r, uint64_t line, char *const *field,
    const size_t *len, struct op *op)
{
	bool open = len[1] == 1 && *field[1] == '-';

	if (hist_time(field[0], len[0], &op->call) == -1)
		return hist_bad(r, line, "start is \"%.*s\", not a decimal "
		    "number of seconds", len[0] > 40 ? 40 : (int)len[0],
		    field[0]);
	op->ret = OP_NEVER;
	if (!open && hist_time(field[1], len[1], &op->ret) == -1)
		return hist_bad(r, line, "end is \"%.*s\", neither a decimal "
		    "number of seconds nor -", len[1] > 40 ? 40 : (int)len[1],
		    field[1]);
	if (op->ret < op->call)
		return hist_bad(r, line, "it ends before it starts");
	if (open && op->class == OP_OK)
		return hist_bad(r, line,
		    "the operation's class is ok, but there is no end time");
	if (op->class == OP_INFO)
		op->ret = OP_NEVER;
	return 0;
}

/* Is the class, and with it the line, complete? */
static bool
is_whole(const char *text, size_t len)
{
	const char *class = memrchr(text, '\t', len);
	enum hist_type type;
	int tabs = 0;

	for (size_t i = 0; i < len; i++)
		tabs += text[i] == '\t';
	return tabs == TSV_FIELDS - 1 && hist_type_parse(class + 1,
	    len - (size_t)(class + 1 - text), &type) == 0;
}

static int
tsv_line(struct hist_reader *r, char *text, size_t len, uint64_t line)
{
	char *field[TSV_FIELDS], *tab, *p = text, *e = text + len;
	size_t lens[TSV_FIELDS];
	struct op op = { 0 };
	enum op_class class = OP_OK;
	int cnt = 0;

	for (;; p = tab + 1) {
		tab = memchr(p, '\t', (size_t)(e - p));
		if (cnt == TSV_FIELDS)
			return hist_bad(r, line,
			    "the line has more than %d fields", TSV_FIELDS);
		field[cnt] = p;
		lens[cnt++] = (size_t)((tab == NULL ? e : tab) - p);
		if (tab == NULL)
			break;
	}
	if (cnt != TSV_FIELDS)
		return hist_bad(r, line, "%d fields, not %d: a line must have "
		    "start, end, process, f, key, argument, result and class, "
		    "separated by tabs", cnt, TSV_FIELDS);
	if (lens[3] == 0)
		return hist_bad(r, line,
		    "the operation names no function, such as read or write");
	if (line > UINT32_MAX)
		return hist_bad(r, line, "the history has too many lines");
	op.call_line = op.ret_line = (uint32_t)line;
	if (tsv_class(r, line, field[7], lens[7], &class) == -1)
		return -1;
	op.class = class;
	if (tsv_times(r, line, field, lens, &op) == -1 ||
	    hist_tsv_value(r, line, field[2], lens[2], &op.proc) == -1 ||
	    hist_tsv_value(r, line, field[3], lens[3], &op.f) == -1 ||
	    hist_tsv_value(r, line, field[4], lens[4], &op.key) == -1 ||
	    (op_fn(r->v, op.f) == OP_CAS ? tsv_pair : hist_tsv_value)(r, line,
	    field[5], lens[5], &op.arg) == -1 ||
	    hist_tsv_value(r, line, field[6], lens[6], &op.result) == -1)
		return -1;
	return hist_interval(r, &op);
}

bool
hist_tsv_title(const char *text, size_t len)
{
	const char *e = text + len;
	struct token t = next(&text, e);

	while (text < e && *text == ' ')
		text++;
	return t.len == 5 && strncasecmp(t.p, "start", 5) == 0 && text < e &&
	    *text == '\t';
}

/* Where the histories of several runs were joined, the earliest time counts. */
static void
note_final_comment(struct op_history *h, const char *text, size_t len)
{
	size_t words_len = strlen(HIST_FINAL_COMMENT);
	int64_t time;

	if (len <= words_len ||
	    memcmp(text, HIST_FINAL_COMMENT, words_len) != 0 ||
	    hist_time(text + words_len, len - words_len, &time) == -1)
		return;
	if (h->final_from == 0 || time < h->final_from)
		h->final_from = time;
}

int
hist_tsv_read(struct hist_reader *r)
{
	uint64_t line;
	char *text;
	size_t len;
	bool first = true;
	int rc;

	r->h->timed = r->h->texts = true;
	while ((rc = hist_line(r, &text, &len, &line)) > 0) {
		const char *p = text;
		bool title = first && hist_tsv_title(text, len);

		if ((*text == '#' || title) && holds_cr(text, text + len))
			return hist_bad(r, line, CR_WITHIN);
		note_final_comment(r->h, text, len);
		if (*text == '#' || next(&p, text + len).len == 0)
			continue;
		first = false;
		if (title)		/* the names of the fields */
			continue;
		if (rc == 2 && !is_whole(text, len)) {
			r->note->dropped = line;
			r->note->lost_op = true;
			return 0;
		}
		if (tsv_line(r, text, len, line) == -1)
			return -1;
	}
	return rc;
}
