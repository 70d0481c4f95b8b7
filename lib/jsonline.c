/*
 * jsonline: json-c checks how the tokens follow one another, but takes tokens
 * that JSON does not have: comments, 'strings', NaN, 007.  So every token is
 * looked at first, and whatever has only valid ones goes to json-c.
 */

#include "jsonline.h"

#include <errno.h>
#include <limits.h>
#include <resolv.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <json-c/json.h>
#include <json-c/json_visit.h>

#include "utf8.h"

#define NAME_SIZE	64U

struct census {
	size_t values;		/* that are not null */
	size_t longest;		/* token, in bytes */
};

static bool
blank(char c)
{
	return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

/* --- tokens: each function returns the end of the token, or NULL ----------- */

static const char *
digits(const char *p, const char *end)
{
	const char *from = p;

	while (p < end && *p >= '0' && *p <= '9')
		p++;
	return p == from ? NULL : p;
}

static const char *
number(const char *p, const char *end)
{
	const char *from;

	p += *p == '-';
	from = p;
	p = digits(p, end);
	if (p == NULL || (*from == '0' && p - from > 1))
		return NULL;
	if (p < end && *p == '.' && (p = digits(p + 1, end)) == NULL)
		return NULL;
	if (p < end && (*p == 'e' || *p == 'E')) {
		p++;
		p += p < end && (*p == '+' || *p == '-');
		p = digits(p, end);
	}
	return p;
}

/* The upper six bits of the UTF-16 unit that \uXXXX at p stands for, or 0. */
static unsigned long
unit_kind(const char *p, const char *end)
{
	char hex[5] = "";

	if (end - p < 6 || p[0] != '\\' || p[1] != 'u')
		return 0;
	memcpy(hex, p + 2, 4);
	return strtoul(hex, NULL, 16) & 0xfc00;
}

/*
 * json-c knows which escapes there are, but replaces half a surrogate pair by
 * U+FFFD: two different texts would become equal.
 */
static const char *
escape(const char *p, const char *end)
{
	unsigned long kind = unit_kind(p, end);

	if (kind == 0xdc00 ||
	    (kind == 0xd800 && unit_kind(p + 6, end) != 0xdc00))
		return NULL;
	if (kind == 0xd800)
		return p + 12;
	return end - p < 2 ? NULL : p + 2;
}

static const char *
string(const char *p, const char *end)
{
	size_t size;

	for (p++; p < end && *p != '"'; ) {
		if (*p == '\\') {
			if ((p = escape(p, end)) == NULL)
				return NULL;
		} else if (*p >= ' ' && *p <= '~')
			p++;
		else if ((unsigned char)*p < ' ' ||
		    (size = utf8_next(p, (size_t)(end - p))) == 0)
			return NULL;
		else
			p += size;
	}
	return p < end ? p + 1 : NULL;
}

static const char *
word(const char *p, const char *end)
{
	static const char *const words[] = { "true", "false", "null" };
	size_t len;

	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
		len = strlen(words[i]);
		if ((size_t)(end - p) >= len && memcmp(p, words[i], len) == 0)
			return p + len;
	}
	return NULL;
}

/* What is wrong with the tokens, or NULL. */
static const char *
tokens(const char *p, const char *end, struct census *c)
{
	char before = '\0';		/* the last token's first byte */

	while (p < end) {
		const char *from = p;

		if (blank(*p)) {
			p++;
			continue;
		}
		if (before == ',' && (*p == '}' || *p == ']'))
			return "a comma before a closing bracket";
		before = *p;
		if (before == ':')
			c->values--;	/* what stands before it is a name */
		else if (strchr("}],n", before) == NULL)
			c->values++;
		if (*p != '\0' && strchr("{}[],:", *p) != NULL)
			p++;
		else if (*p == '"') {
			if ((p = string(p, end)) == NULL)
				return "a string is cut off, or has a control "
				    "character, a wrong escape or invalid "
				    "UTF-8";
		} else if (*p == '-' || (*p >= '0' && *p <= '9')) {
			if ((p = number(p, end)) == NULL)
				return "a number in a form that JSON does not "
				    "have";
		} else if ((p = word(p, end)) == NULL)
			return "something that is no part of JSON";
		if ((size_t)(p - from) > c->longest)
			c->longest = (size_t)(p - from);
	}
	return NULL;
}

/* --- the object ------------------------------------------------------------ */

static struct json_object *
wrong(struct json_object *object, const char **why, const char *text)
{
	json_object_put(object);
	*why = text;
	errno = EILSEQ;
	return NULL;
}

static int
/* cppcheck-suppress constParameter ; json_c_visit() has it so */
count_one(struct json_object *value, int flags, struct json_object *parent,
    const char *name, size_t *index, void *cnt)
{
	(void)parent;
	(void)name;
	(void)index;
	*(size_t *)cnt += value != NULL && (flags & JSON_C_VISIT_SECOND) == 0;
	return JSON_C_VISIT_RETURN_CONTINUE;
}

/*
 * Parse the text.  When there was no memory for a value, json-c leaves it out,
 * and errno tells only if no number comes after it.  So the values are counted:
 * if some are missing again, names come twice in an object.
 */
static struct json_object *
parse(struct json_tokener *tok, const char *text, size_t len, size_t values)
{
	struct json_object *object = NULL;
	size_t cnt;

	for (int look = 0; look < 2; look++) {
		json_object_put(object);
		json_tokener_reset(tok);
		cnt = 0;
		errno = 0;
		object = json_tokener_parse_ex(tok, text, (int)len);
		if (errno == ENOMEM || object == NULL ||
		    json_c_visit(object, 0, count_one, &cnt) != 0 ||
		    cnt >= values)
			break;
	}
	return object;
}

struct json_object *
jsonline_read(struct json_tokener **tok, const char *text, size_t len,
    const char **why)
{
	struct census c = { 0 };
	const char *end = text + len, *fault = tokens(text, end, &c);
	enum json_tokener_error rc;
	struct json_object *object;

	if (fault != NULL)
		return wrong(NULL, why, fault);
	if (len >= INT_MAX) {
		errno = EMSGSIZE;
		return NULL;
	}
	if (*tok == NULL)
		*tok = json_tokener_new_ex(JSONLINE_DEPTH_MAX);
	/* json-c drops a part of a token if its buffer cannot grow: grow it now. */
	if (*tok == NULL ||
	    printbuf_memset((*tok)->pb, 0, 0, (int)c.longest + 1) == -1) {
		errno = ENOMEM;
		return NULL;
	}
	object = parse(*tok, text, len, c.values);
	rc = json_tokener_get_error(*tok);
	if (errno == ENOMEM) {		/* the object may lack a member */
		json_object_put(object);
		errno = ENOMEM;
		return NULL;
	}
	if (rc == json_tokener_continue)
		return wrong(object, why, "it ends in the middle");
	if (rc != json_tokener_success)
		return wrong(object, why, json_tokener_error_desc(rc));
	for (text += json_tokener_get_parse_end(*tok); text < end; text++)
		if (!blank(*text))
			return wrong(object, why,
			    "something follows the object");
	if (!json_object_is_type(object, json_type_object))
		return wrong(object, why, "it is not an object");
	return object;
}

/* --- writing --------------------------------------------------------------- */

size_t
jsonline_plain(const void *data, size_t len)
{
	const uint64_t each = UINT64_MAX / 0xff;	/* 1 in each byte */
	const unsigned char *p = data;
	size_t n = 0;

	/* Eight at once: a subtraction sets a clear top bit only if it borrows. */
	for (uint64_t w; len - n >= sizeof(w); n += sizeof(w)) {
		memcpy(&w, p + n, sizeof(w));
		if (((w - each * ' ') | ((w ^ each * '"') - each) |
		    ((w ^ each * '\\') - each)) & ~w & each * 0x80)
			break;
	}
	while (n < len && p[n] >= ' ' && p[n] != '"' && p[n] != '\\')
		n++;
	return n;
}

int
jsonline_add(struct json_object *object, const char *name,
    struct json_object *value)
{
	if (value == NULL || json_object_object_add(object, name, value) != 0) {
		json_object_put(value);
		errno = ENOMEM;
		return -1;
	}
	return 0;
}

int
jsonline_add_bytes(struct json_object *object, const char *name,
    const void *data, size_t len)
{
	char b64_name[NAME_SIZE], *text;
	size_t size = (len + 2) / 3 * 4 + 1;
	int n, rc;

	if (len > INT_MAX / 2) {
		errno = ENOMEM;
		return -1;
	}
	if (len == 0)
		data = "";
	if (utf8_text(data, len))
		return jsonline_add(object, name,
		    json_object_new_string_len(data, (int)len));
	snprintf(b64_name, sizeof(b64_name), "%s_b64", name);
	if ((text = malloc(size)) == NULL)
		return -1;
	n = b64_ntop(data, len, text, size);
	rc = jsonline_add(object, b64_name, n < 0 ? NULL :
	    json_object_new_string_len(text, n));
	free(text);
	return rc;
}

static int
no_bytes(const char **why, const char *text)
{
	*why = text;
	errno = EILSEQ;
	return -1;
}

int
jsonline_get_bytes(struct json_object *object, const char *name,
    struct buf *decoded, const void **data, size_t *len, const char **why)
{
	char b64_name[NAME_SIZE];
	struct json_object *plain, *b64;
	int n;

	strlcpy(b64_name, name, sizeof(b64_name));
	strlcat(b64_name, "_b64", sizeof(b64_name));
	plain = json_object_object_get(object, name);
	b64 = json_object_object_get(object, b64_name);
	if (plain == NULL && b64 == NULL)
		return 0;
	if (plain != NULL && b64 != NULL)
		return no_bytes(why, "a member is there plain and as _b64");
	if (!json_object_is_type(plain != NULL ? plain : b64,
	    json_type_string))
		return no_bytes(why, "a member that must be a string is none");
	if (plain != NULL) {
		*data = json_object_get_string(plain);
		*len = (size_t)json_object_get_string_len(plain);
		return 1;
	}
	*len = (size_t)json_object_get_string_len(b64);
	decoded->len = 0;
	/* A few bytes more: it wants room for a whole group at the end. */
	if (buf_reserve(decoded, *len / 4 * 3 + 8) == -1)
		return -1;
	n = b64_pton(json_object_get_string(b64), decoded->data,
	    decoded->cap);
	/* b64_pton() takes a NUL for the end. */
	if (n < 0 || strlen(json_object_get_string(b64)) != *len)
		return no_bytes(why, "a _b64 is not base64");
	*data = decoded->data;
	*len = (size_t)n;
	return 1;
}

int
jsonline_write(struct buf *out, struct json_object *object)
{
	const char *text = NULL;
	size_t len = 0;
	int rc = -1;

	errno = 0;
	if (object != NULL)
		text = json_object_to_json_string_length(object,
		    JSON_C_TO_STRING_PLAIN | JSON_C_TO_STRING_NOSLASHESCAPE,
		    &len);
	if (text == NULL || errno == ENOMEM)	/* a part may be missing */
		errno = ENOMEM;
	else if (buf_reserve(out, len + 1) == 0) {
		memcpy(out->data + out->len, text, len);
		out->len += len;
		out->data[out->len++] = '\n';
		rc = 0;
	}
	json_object_put(object);
	return rc;
}
