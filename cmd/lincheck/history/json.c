/*
 * json: read operations that are written as JSON objects.  Objects with "type"
 * and "value" are events, those with "start" are intervals; a history has only
 * one kind.
 *
 * Nearly every object is flat, and building a tree for each with json-c costs
 * more than judging the history.  So flat() reads the simple ones itself, and
 * leaves all others, and all errors, to json-c.
 */

#include <errno.h>
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "lib/jsonline.h"
#include "inside.h"

#define DEPTH_MAX	64

static int value(struct hist_reader *r, uint64_t line, struct json_object *j,
    int depth, uint32_t *id);

/* The number as text; how long it is.  snprintf() would cost too much. */
static int
decimal(int64_t n, char out[24])
{
	uint64_t u = n < 0 ? -(uint64_t)n : (uint64_t)n;
	char rev[24];
	int len = 0, cnt = 0;

	do
		rev[cnt++] = (char)('0' + u % 10);
	while ((u /= 10) != 0);
	if (n < 0)
		rev[cnt++] = '-';
	while (cnt > 0)
		out[len++] = rev[--cnt];
	return len;
}

static int
items(struct hist_reader *r, uint64_t line, struct json_object *j, int depth,
    uint32_t *id)
{
	bool map = json_object_is_type(j, json_type_object);
	size_t base = r->stack_cnt;
	uint32_t item;
	int rc;

	if (depth == 0)
		return hist_bad(r, line, "nested deeper than %d", DEPTH_MAX);
	if (map) {
		json_object_object_foreach(j, name, member) {
			if (op_scalar(r->v, OP_STRING, name, strlen(name),
			    &item) == -1 || hist_push(r, item) == -1 ||
			    value(r, line, member, depth - 1, &item) == -1 ||
			    hist_push(r, item) == -1)
				return -1;
		}
	} else {
		for (size_t i = 0; i < json_object_array_length(j); i++)
			if (value(r, line, json_object_array_get_idx(j, i),
			    depth - 1, &item) == -1 ||
			    hist_push(r, item) == -1)
				return -1;
	}
	rc = op_compound(r->v, map ? OP_MAP : OP_LIST,
	    r->stack == NULL ? NULL : r->stack + base, r->stack_cnt - base,
	    id);
	r->stack_cnt = base;
	return rc;
}

static int
value(struct hist_reader *r, uint64_t line, struct json_object *j, int depth,
    uint32_t *id)
{
	const char *text;
	char digits[24];
	int64_t n;

	*id = OP_NIL;
	switch (json_object_get_type(j)) {
	case json_type_null:
		return 0;
	case json_type_string:
		return op_scalar(r->v, OP_STRING, json_object_get_string(j),
		    (size_t)json_object_get_string_len(j), id);
	case json_type_int:
		/* Where the parser had to cut, two numbers look the same. */
		n = json_object_get_int64(j);
		if (n == INT64_MIN || json_object_get_uint64(j) == UINT64_MAX)
			return hist_bad(r, line, "a number too large");
		if (n != INT64_MAX)
			return op_scalar(r->v, OP_ATOM, digits,
			    (size_t)decimal(n, digits), id);
		__attribute__((fallthrough));
	case json_type_boolean:
	case json_type_double:
		text = json_object_to_json_string_ext(j,
		    JSON_C_TO_STRING_PLAIN);
		if (text == NULL) {
			errno = ENOMEM;
			return -1;
		}
		return op_scalar(r->v, OP_ATOM, text, strlen(text), id);
	case json_type_object:
	case json_type_array:
		return items(r, line, j, depth, id);
	}
	return 0;
}

/* A keyword written as a string loses its colon. */
static int
name(struct hist_reader *r, uint32_t *id)
{
	struct buf *b = &r->scratch;
	size_t len;
	const char *p = op_text(r->v, *id, &len);

	if (op_kind(r->v, *id) != OP_STRING)
		return 0;
	b->len = 0;
	if (buf_put(b, p + (*p == ':'), len - (*p == ':')) == -1)
		return -1;
	return op_scalar(r->v, OP_KEYWORD,
	    b->data == NULL ? "" : (const char *)b->data, b->len, id);
}

/* The members of an operation that we know; NULL: it has none of the name. */
enum member { M_PROCESS, M_TYPE, M_CLASS, M_F, M_KEY, M_VALUE, M_ARGUMENT,
	M_RESULT, M_START, M_END, M_TIME, M_INDEX, M_FINAL, M_CNT };

struct members {
	struct json_object *of[M_CNT];
	bool has[M_CNT];		/* null is a value, too */
};

static const char *const names[M_CNT] = { "process", "type", "class", "f",
    "key", "value", "argument", "result", "start", "end",
    "time", "index", "final?" };

static void
collect(struct json_object *j, struct members *m)
{
	*m = (struct members){ 0 };
	json_object_object_foreach(j, text, one) {
		for (int i = 0; i < M_CNT; i++)
			if (*text == *names[i] && strcmp(text, names[i]) == 0) {
				m->of[i] = one;
				m->has[i] = true;
			}
	}
}

static int
get_time(struct hist_reader *r, uint64_t line, struct json_object *j,
    int64_t *ns)
{
	const char *p = j == NULL ? NULL : json_object_get_string(j);

	*ns = OP_NEVER;
	if (p != NULL && strcmp(p, "-") != 0 &&
	    hist_time(p, strlen(p), ns) == -1)
		return hist_bad(r, line, "a time is not a decimal number of "
		    "seconds");
	return 0;
}

static int
interval(struct hist_reader *r, const struct members *m, uint64_t line)
{
	struct op op = { .call_line = hist_place(r, line),
	    .ret_line = hist_place(r, line) };
	enum hist_type type = HIST_OK;
	uint32_t class, called;
	bool other = false;		/* its type is no class */
	const char *text;
	size_t len;

	if (line > UINT32_MAX)
		return hist_bad(r, line, "too many lines");
	if (get_time(r, line, m->of[M_START], &op.call) == -1 ||
	    get_time(r, line, m->of[M_END], &op.ret) == -1 ||
	    value(r, line, m->of[M_CLASS], DEPTH_MAX, &class) == -1 ||
	    value(r, line, m->of[M_TYPE], DEPTH_MAX, &called) == -1)
		return -1;
	text = op_text(r->v, class, &len);
	if (m->has[M_CLASS] && (hist_type_parse(text, len, &type) == -1 ||
	    type == HIST_INVOKE))
		return hist_bad(r, line, "class is not ok, fail or info");
	/* Events have their class in "type", and so have some intervals. */
	text = op_text(r->v, called, &len);
	if (!m->has[M_CLASS] && m->has[M_TYPE]) {
		other = hist_type_parse(text, len, &type) == -1 ||
		    type == HIST_INVOKE;
		type = other ? HIST_OK : type;
		r->classed |= !other;
	}
	op.class = type == HIST_OK ? OP_OK : type == HIST_FAIL ? OP_FAIL :
	    OP_INFO;
	if (op.call == OP_NEVER)
		return hist_bad(r, line, "no start");
	if (op.class == OP_OK && op.ret == OP_NEVER)
		return hist_bad(r, line, "class is ok, but there is no end");
	if (op.class == OP_INFO)
		op.ret = OP_NEVER;
	if (op.ret < op.call)
		return hist_bad(r, line, "it ends before it starts");
	if (!m->has[M_F])
		return hist_bad(r, line, "no \"f\"");
	if (value(r, line, m->of[M_PROCESS], DEPTH_MAX, &op.proc) == -1 ||
	    value(r, line, m->of[M_F], DEPTH_MAX, &op.f) == -1 ||
	    value(r, line, m->of[M_KEY], DEPTH_MAX, &op.key) == -1 ||
	    value(r, line, m->of[M_ARGUMENT], DEPTH_MAX, &op.arg) == -1 ||
	    value(r, line, m->of[M_RESULT], DEPTH_MAX, &op.result) == -1 ||
	    name(r, &op.f) == -1 || name(r, &called) == -1)
		return -1;
	op.lacks = (m->has[M_ARGUMENT] ? 0 : OP_NO_ARG) |
	    (m->has[M_RESULT] ? 0 : OP_NO_RESULT);
	op.final = json_object_get_boolean(m->of[M_FINAL]);
	/* A type that repeats the function is none of them. */
	other &= called != op.f && op_fn(r->v, op.proc) != OP_NEMESIS;
	if (other && r->other_type == 0) {
		r->other_type = line;
		r->other = called;
	}
	r->others |= other && called != r->other;
	r->h->timed = true;
	return hist_interval(r, &op);
}

/*
 * The digits of 2026-12-22T10:00:03.25 as one number, which is later when the
 * time is; 0: it is spelt in another way.
 */
static double
spelt_time(const char *p, size_t len)
{
	double n = 0, unit = 1;
	bool clock = false, dot = false;

	for (const char *e = p + len; p < e; p++) {
		if (*p >= '0' && *p <= '9') {
			n = n * 10 + (*p - '0');
			unit *= dot ? 10 : 1;
		} else if (*p == '.' && !dot) {
			dot = true;
		} else if (*p == ':' || (!clock && (*p == '-' || *p == 'T' ||
		    *p == ' '))) {
			clock |= *p == ':';
		} else {
			break;		/* Z, or how far from it */
		}
	}
	return n / unit;
}

static int
event(struct hist_reader *r, const struct members *m, uint64_t line)
{
	struct hist_event e = { .line = line };
	const char *text;
	int rc;

	if (!m->has[M_PROCESS] || !m->has[M_TYPE])
		return hist_bad(r, line, "no \"%s\"", !m->has[M_PROCESS] ?
		    "process" : "type");
	if (value(r, line, m->of[M_PROCESS], DEPTH_MAX, &e.proc) == -1)
		return -1;
	e.has_value = m->has[M_VALUE];
	e.has_index = json_object_is_type(m->of[M_INDEX], json_type_int);
	e.index = json_object_get_int64(m->of[M_INDEX]);
	if (json_object_is_type(m->of[M_TIME], json_type_string))
		e.time = spelt_time(json_object_get_string(m->of[M_TIME]),
		    (size_t)json_object_get_string_len(m->of[M_TIME]));
	else
		e.time = json_object_get_double(m->of[M_TIME]);
	text = json_object_get_string(m->of[M_TYPE]);
	if (text == NULL || hist_type_parse(text, strlen(text), &e.type) == -1)
		return hist_bad(r, line, "type is \"%.40s\", not invoke, ok, "
		    "fail or info", text == NULL ? "null" : text);
	if (value(r, line, m->of[M_F], DEPTH_MAX, &e.f) == -1 ||
	    value(r, line, m->of[M_KEY], DEPTH_MAX, &e.key) == -1 ||
	    value(r, line, m->of[M_VALUE], DEPTH_MAX, &e.value) == -1 ||
	    name(r, &e.f) == -1)
		return -1;
	if (!m->has[M_F] && (rc = hist_default_f(r, &e)) != 1)
		return rc == -1 ? -1 : hist_bad(r, line, "no \"f\"");
	e.final = json_object_get_boolean(m->of[M_FINAL]);
	return hist_pair(r, &e);
}

/* --- flat records ------------------------------------------------------ */

#define PLAIN_DIGITS	18		/* so many fit an int64_t */

struct scalar {
	const char *text;		/* within the record; NULL: not there */
	size_t len;
	enum op_kind kind;
	bool fraction;			/* a number that only times may be */
};

static const char *
blanks(const char *p, const char *e)
{
	while (p < e && (*p == ' ' || *p == '\t' || *p == '\n' || *p == '\r'))
		p++;
	return p;
}

/* How long the whole number at p is; 0: none, or json-c would change it. */
static size_t
whole(const char *p, const char *e)
{
	const char *from = p, *digits;

	p += p < e && *p == '-';
	for (digits = p; p < e && *p >= '0' && *p <= '9'; p++)
		;
	if (p == digits || p - digits > PLAIN_DIGITS ||
	    (*digits == '0' && p - from > 1))
		return 0;
	return (size_t)(p - from);
}

/* How long the .digits at p are. */
static size_t
fraction(const char *p, const char *e)
{
	const char *from = p;

	if (p < e && *p == '.')
		for (p++; p < e && *p >= '0' && *p <= '9'; p++)
			;
	return p - from > 1 ? (size_t)(p - from) : 0;
}

/*
 * A string of ASCII without escapes, a number without exponent or null, and
 * blanks around it.  Returns where the record goes on; NULL: it is something
 * else.
 */
static const char *
scalar(const char *p, const char *e, struct scalar *s)
{
	p = blanks(p, e);
	*s = (struct scalar){ .text = p };
	if (p < e && *p == '"') {
		s->kind = OP_STRING;
		s->text = ++p;
		while (p < e && *p != '"' && *p != '\\' && *p >= ' ' &&
		    (unsigned char)*p < 0x80)
			p++;
		s->len = (size_t)(p - s->text);
		if (p == e || *p++ != '"')
			return NULL;
	} else if (p + 4 < e && memcmp(p, "null", 4) == 0) {
		p += 4;
	} else {
		s->kind = OP_ATOM;
		s->len = whole(p, e);
		if (s->len == 0)
			return NULL;
		s->fraction = fraction(p + s->len, e) > 0;
		s->len += fraction(p + s->len, e);
		p += s->len;
	}
	p = blanks(p, e);
	return p < e ? p : NULL;
}

/* The members that we know of a record that has nothing but scalars. */
static bool
flat_members(const char *p, const char *e, struct scalar m[M_CNT])
{
	struct scalar key, one;

	do {
		p = scalar(p + 1, e, &key);
		if (p == NULL || key.kind != OP_STRING || *p != ':' ||
		    (p = scalar(p + 1, e, &one)) == NULL)
			return false;
		for (int i = 0; i < M_CNT; i++)
			if (*names[i] == *key.text &&
			    strncmp(names[i], key.text, key.len) == 0 &&
			    names[i][key.len] == '\0') {
				m[i] = one;
				if (one.fraction && i < M_START)
					return false;
			}
	} while (*p == ',');
	return *p == '}' && p + 1 == e;
}

static int
intern(struct hist_reader *r, const struct scalar *s, uint32_t *id)
{
	*id = OP_NIL;
	return s->kind == OP_KIND_NIL ? 0 :
	    op_scalar(r->v, s->kind, s->text, s->len, id);
}

/* An interval that took effect; the others are few. */
static int
flat_interval(struct hist_reader *r, const struct scalar m[M_CNT],
    uint64_t line)
{
	const struct scalar *start = &m[M_START], *end = &m[M_END];
	const struct scalar *class = &m[M_CLASS];
	struct op op = { .call_line = hist_place(r, line),
	    .ret_line = hist_place(r, line), .class = OP_OK };

	if ((r->h->cnt > 0 && !r->h->timed) || line > UINT32_MAX ||
	    (class->text == NULL && m[M_TYPE].text != NULL) ||
	    start->kind != OP_ATOM || end->kind != OP_ATOM ||
	    (class->text != NULL && (class->len != 2 ||
	    memcmp(class->text, "ok", 2) != 0)) ||
	    hist_time(start->text, start->len, &op.call) == -1 ||
	    hist_time(end->text, end->len, &op.ret) == -1 || op.ret < op.call)
		return 0;
	if (intern(r, &m[M_PROCESS], &op.proc) == -1 ||
	    intern(r, &m[M_F], &op.f) == -1 ||
	    intern(r, &m[M_KEY], &op.key) == -1 ||
	    intern(r, &m[M_ARGUMENT], &op.arg) == -1 ||
	    intern(r, &m[M_RESULT], &op.result) == -1)
		return -1;
	op.lacks = (m[M_ARGUMENT].text != NULL ? 0 : OP_NO_ARG) |
	    (m[M_RESULT].text != NULL ? 0 : OP_NO_RESULT);
	r->h->timed = true;
	return hist_interval(r, &op) == -1 ? -1 : 1;
}

/* 1: taken; 0: no flat record, or one to complain about; -1. */
static int
flat(struct hist_reader *r, const char *text, size_t len, uint64_t line)
{
	struct scalar m[M_CNT] = { 0 }, *f = &m[M_F];
	struct hist_event e = { .line = line };

	if (!flat_members(text, text + len, m) || f->kind != OP_STRING ||
	    f->len == 0)
		return 0;
	f->kind = OP_KEYWORD;
	if (*f->text == ':') {
		f->text++;
		f->len--;
	}
	if (m[M_START].text != NULL)
		return flat_interval(r, m, line);
	if (r->h->timed || m[M_PROCESS].kind != OP_ATOM ||
	    m[M_TYPE].kind != OP_STRING ||
	    hist_type_parse(m[M_TYPE].text, m[M_TYPE].len, &e.type) == -1)
		return 0;
	if (intern(r, &m[M_PROCESS], &e.proc) == -1 ||
	    intern(r, f, &e.f) == -1 ||
	    intern(r, &m[M_KEY], &e.key) == -1 ||
	    intern(r, &m[M_VALUE], &e.value) == -1)
		return -1;
	e.has_value = m[M_VALUE].text != NULL;
	e.has_index = m[M_INDEX].kind == OP_ATOM;
	if (e.has_index)
		e.index = strtoll(m[M_INDEX].text, NULL, 10);
	if (m[M_TIME].kind == OP_ATOM)
		e.time = strtod(m[M_TIME].text, NULL);
	else if (m[M_TIME].kind == OP_STRING)
		e.time = spelt_time(m[M_TIME].text, m[M_TIME].len);
	return hist_pair(r, &e) == -1 ? -1 : 1;
}

/* --- a record ---------------------------------------------------------- */

/* Is there a member whose name has a NUL?  The parser cuts it there. */
static bool
has_cut_name(const char *p, size_t len)
{
	const char *e = p + len, *after;
	bool text = false, nul = false;

	if (memmem(p, len, "\\u0000", 6) == NULL)
		return false;
	for (; p < e; p++) {
		if (text && *p == '\\') {
			nul |= e - p >= 6 && memcmp(p, "\\u0000", 6) == 0;
			p++;
		} else if (*p == '"') {
			text = !text;
			after = blanks(p + 1, e);
			if (!text && nul && after < e && *after == ':')
				return true;
			nul = false;
		}
	}
	return false;
}

static int
object(struct hist_reader *r, struct json_tokener **tok, const char *text,
    size_t len, uint64_t line)
{
	struct json_object *j;
	struct members m;
	const char *why;
	bool is_interval;
	int rc;

	j = jsonline_read(tok, text, len, &why);
	if (j == NULL)
		return errno != EILSEQ ? -1 :
		    hist_bad(r, line, "not JSON: %s", why);
	if (has_cut_name(text, len)) {
		json_object_put(j);
		return hist_bad(r, line, "a member with a NUL in its name");
	}
	collect(j, &m);
	is_interval = m.has[M_START];
	if (r->h->cnt > 0 && is_interval != r->h->timed)
		rc = hist_bad(r, line, "events and intervals in one history");
	else
		rc = is_interval ? interval(r, &m, line) :
		    event(r, &m, line);
	json_object_put(j);
	return rc;
}

int
hist_json_value(struct hist_reader *r, const char *text, size_t len,
    uint32_t *id)
{
	struct json_tokener *tok = NULL;
	struct json_object *j;
	struct buf b = { 0 };
	const char *why = "more than one value";
	int rc;

	/* The parser takes objects only. */
	if (buf_put_str(&b, "{\"\":") == -1 || buf_put(&b, text, len) == -1 ||
	    buf_put_byte(&b, '}') == -1) {
		buf_release(&b);
		return -1;
	}
	j = jsonline_read(&tok, (const char *)b.data, b.len, &why);
	if (j != NULL && json_object_object_length(j) == 1)
		rc = value(r, 1, json_object_object_get(j, ""), DEPTH_MAX, id);
	else
		rc = j == NULL && errno != EILSEQ ? -1 :
		    hist_bad(r, 1, "not JSON: %s", why);
	json_object_put(j);
	if (tok != NULL)
		json_tokener_free(tok);
	buf_release(&b);
	return rc;
}

int
hist_json_read(struct hist_reader *r)
{
	struct json_tokener *tok = NULL;
	uint64_t line;
	char *text;
	size_t len;
	int rc;

	while ((rc = hist_form(r, true, &text, &len, &line)) == 1) {
		rc = flat(r, text, len, line);
		if (rc == 0)
			rc = object(r, &tok, text, len, line);
		if (rc == -1)
			break;
	}
	if (tok != NULL)
		json_tokener_free(tok);
	/* "failed" beside "ok" or "success" is no other kind of type. */
	if (rc == 0 && r->other_type != 0 && (r->classed || r->others))
		return hist_bad(r, r->other_type, "type differs between "
		    "operations, and is not ok, fail or info");
	return rc;
}
