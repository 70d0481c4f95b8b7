/*
 * scan: check a JSON text by recursive descent, and find its values.
 *
 * Each scan_ function reads one part of the grammar that starts at p.  It
 * returns the end of that part, or NULL after it has set scanner->why.
 */

#include "json.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "escape.h"

struct scanner {
	const char *end;	/* The first byte after the text. */
	const char *why;	/* What is wrong with the text, or NULL. */
	int depth;		/* The number of open objects and arrays. */
	bool allows_half_pairs;
};

/* The members of an object that the caller has asked for. */
struct wanted {
	const char *const *names;
	struct json_value *values;
	size_t cnt;
};

static const struct wanted nothing_wanted = { .cnt = 0 };

static const char *scan_value(struct scanner *scanner, const char *p,
    struct json_value *value);

static const char *
record_syntax_error(struct scanner *scanner, const char *p, const char *why)
{
	scanner->why = p == scanner->end ? "it ends in the middle" : why;
	return NULL;
}

/* Return the byte at p, or a NUL at the end of the text. */
static inline char
peek_byte(const struct scanner *scanner, const char *p)
{
	if (p == scanner->end)
		return '\0';
	return *p;
}

static inline const char *
skip_space(const struct scanner *scanner, const char *p)
{
	while (p != scanner->end && *p <= ' ' &&
	    (*p == ' ' || *p == '\t' || *p == '\n' || *p == '\r'))
		p++;
	return p;
}

/* --- scalars ------------------------------------------------------------- */

static inline const char *
scan_digits(struct scanner *scanner, const char *p)
{
	const char *start = p;

	while (p != scanner->end && *p >= '0' && *p <= '9')
		p++;
	if (p == start)
		return record_syntax_error(scanner, p,
		    "a number lacks a digit");
	return p;
}

static const char *
scan_number(struct scanner *scanner, const char *p, enum json_kind *kind)
{
	const char *digits = *p == '-' ? p + 1 : p;

	*kind = JSON_INTEGER;
	p = scan_digits(scanner, digits);
	if (p == NULL)
		return NULL;
	if (*digits == '0' && p - digits > 1)
		return record_syntax_error(scanner, digits,
		    "a number has a leading 0");
	if (peek_byte(scanner, p) == '.') {
		*kind = JSON_REAL;
		p = scan_digits(scanner, p + 1);
		if (p == NULL)
			return NULL;
	}
	if (peek_byte(scanner, p) != 'e' && peek_byte(scanner, p) != 'E')
		return p;
	*kind = JSON_REAL;
	p++;
	if (peek_byte(scanner, p) == '+' || peek_byte(scanner, p) == '-')
		p++;
	return scan_digits(scanner, p);
}

static inline bool
is_surrogate(uint32_t character)
{
	return character >= 0xd800 && character <= 0xdfff;
}

/* Find the closing quote of a string that is not all plain ASCII. */
static __attribute__((noinline)) const char *
scan_rest_of_string(struct scanner *scanner, const char *p, bool *has_escapes)
{
	const char *end = scanner->end;
	uint32_t character;

	for (;;) {
		p = json_skip_plain(p, end);
		if (p == end || *p != '\\')
			break;
		*has_escapes = true;
		p = json_read_escape(p, end, &character);
		if (p == NULL ||
		    (is_surrogate(character) && !scanner->allows_half_pairs))
			return record_syntax_error(scanner, NULL,
			    "a string has an invalid escape");
	}
	if (peek_byte(scanner, p) != '"')
		return record_syntax_error(scanner, p,
		    "a string has a control character or invalid UTF-8");
	return p;
}

static inline const char *
scan_string(struct scanner *scanner, const char *p, struct json_value *value)
{
	value->kind = JSON_STRING;
	value->text = p + 1;
	value->has_escapes = false;
	p = json_skip_plain_ascii(p + 1, scanner->end);
	if (peek_byte(scanner, p) != '"') {
		p = scan_rest_of_string(scanner, p, &value->has_escapes);
		if (p == NULL)
			return NULL;
	}
	value->len = (size_t)(p - value->text);
	return p + 1;
}

static inline const char *
scan_keyword(struct scanner *scanner, const char *p, const char *word)
{
	size_t len = strlen(word);

	if ((size_t)(scanner->end - p) < len || memcmp(p, word, len) != 0)
		return record_syntax_error(scanner, p,
		    "a value is missing or invalid");
	return p + len;
}

/* --- objects and arrays -------------------------------------------------- */

static inline const char *
scan_member(struct scanner *scanner, const char *p, struct json_value *name,
    struct json_value *value)
{
	if (peek_byte(scanner, p) != '"')
		return record_syntax_error(scanner, p,
		    "a name in double quotes is missing");
	p = scan_string(scanner, p, name);
	if (p == NULL)
		return NULL;
	p = skip_space(scanner, p);
	if (peek_byte(scanner, p) != ':')
		return record_syntax_error(scanner, p, "a colon is missing");
	return scan_value(scanner, skip_space(scanner, p + 1), value);
}

/* Return the index of name among the wanted names, or wanted->cnt. */
static inline size_t
find_wanted_name(const struct wanted *wanted, const struct json_value *name)
{
	size_t i = 0;

	if (name->has_escapes || name->len == 0) {
		while (i < wanted->cnt &&
		    !json_equals_text(name, wanted->names[i]))
			i++;
		return i;
	}
	for (char first = name->text[0]; i < wanted->cnt; i++) {
		const char *text = wanted->names[i];

		if (text[0] == first &&
		    strncmp(text, name->text, name->len) == 0 &&
		    text[name->len] == '\0')
			break;
	}
	return i;
}

static inline const char *
scan_and_keep_member(struct scanner *scanner, const char *p,
    const struct wanted *wanted)
{
	struct json_value name = { .kind = JSON_ABSENT }, value;
	size_t index;

	p = scan_member(scanner, p, &name, &value);
	if (p == NULL)
		return NULL;
	index = find_wanted_name(wanted, &name);
	if (index < wanted->cnt)
		wanted->values[index] = value;
	return p;
}

/* Scan an object or an array, from its opening bracket on. */
static const char *
scan_container(struct scanner *scanner, const char *p,
    const struct wanted *wanted)
{
	int closing = *p == '{' ? '}' : ']';
	struct json_value item;

	if (scanner->depth == JSON_DEPTH_MAX)
		return record_syntax_error(scanner, p, "it is nested too deep");
	p = skip_space(scanner, p + 1);
	if (peek_byte(scanner, p) == closing)
		return p + 1;
	scanner->depth++;
	for (;;) {
		if (closing == '}')
			p = scan_and_keep_member(scanner, p, wanted);
		else
			p = scan_value(scanner, p, &item);
		if (p == NULL)
			return NULL;
		p = skip_space(scanner, p);
		if (peek_byte(scanner, p) != ',')
			break;
		p = skip_space(scanner, p + 1);
	}
	scanner->depth--;
	if (peek_byte(scanner, p) != closing)
		return record_syntax_error(scanner, p,
		    "a comma or a closing bracket is missing");
	return p + 1;
}

static const char *
scan_value(struct scanner *scanner, const char *p, struct json_value *value)
{
	char first = peek_byte(scanner, p);

	if (first == '"')
		return scan_string(scanner, p, value);
	value->text = p;
	value->has_escapes = false;
	if (first == '-' || (first >= '0' && first <= '9')) {
		p = scan_number(scanner, p, &value->kind);
	} else if (first == '{' || first == '[') {
		value->kind = first == '{' ? JSON_OBJECT : JSON_ARRAY;
		p = scan_container(scanner, p, &nothing_wanted);
	} else if (first == 't') {
		value->kind = JSON_TRUE;
		p = scan_keyword(scanner, p, "true");
	} else if (first == 'f') {
		value->kind = JSON_FALSE;
		p = scan_keyword(scanner, p, "false");
	} else {
		value->kind = JSON_NULL;
		p = scan_keyword(scanner, p, "null");
	}
	if (p != NULL)
		value->len = (size_t)(p - value->text);
	return p;
}

/* --- whole texts --------------------------------------------------------- */

/*
 * Check that the scan succeeded, and that only white space follows its end, p.
 */
static int
finish_scan(struct scanner *scanner, const char *p, const char **why)
{
	if (p == NULL)
		*why = scanner->why;
	else if (skip_space(scanner, p) != scanner->end)
		*why = "something follows its end";
	else
		return 0;
	errno = EILSEQ;
	return -1;
}

int
json_parse(const char *text, size_t len, struct json_value *value,
    const char **why)
{
	struct scanner scanner = { .end = text + len };
	const char *p = skip_space(&scanner, text);

	p = scan_value(&scanner, p, value);
	return finish_scan(&scanner, p, why);
}

static inline int
scan_whole_object(struct scanner *scanner, const char *text,
    const struct wanted *wanted, const char **why)
{
	const char *p = skip_space(scanner, text);

	memset(wanted->values, 0, wanted->cnt * sizeof(*wanted->values));
	if (peek_byte(scanner, p) == '{')
		p = scan_container(scanner, p, wanted);
	else
		p = record_syntax_error(scanner, p, "it is not an object");
	return finish_scan(scanner, p, why);
}

int
json_parse_object(const char *text, size_t len, const char *const names[],
    struct json_value values[], size_t cnt, const char **why)
{
	struct wanted wanted = { .names = names, .values = values, .cnt = cnt };
	struct scanner scanner = { .end = text + len };

	return scan_whole_object(&scanner, text, &wanted, why);
}

int
json_parse_object_lenient(const char *text, size_t len,
    const char *const names[],
    struct json_value values[], size_t cnt, const char **why)
{
	struct wanted wanted = { .names = names, .values = values, .cnt = cnt };
	struct scanner scanner = { .end = text + len,
	    .allows_half_pairs = true };

	return scan_whole_object(&scanner, text, &wanted, why);
}

/* --- values that have been checked --------------------------------------- */

struct json_value
json_find_member(const struct json_value *object, const char *name)
{
	struct json_value member = { .kind = JSON_ABSENT };
	const char *why;

	if (object->kind == JSON_OBJECT)
		(void)json_parse_object_lenient(object->text, object->len,
		    &name, &member, 1, &why);
	return member;
}

struct json_cursor
json_iterate(const struct json_value *container)
{
	struct json_cursor cursor = { .next = NULL, .end = NULL };

	if (container->kind == JSON_OBJECT || container->kind == JSON_ARRAY) {
		/* The cursor covers the text between the brackets. */
		cursor.next = container->text + 1;
		cursor.end = container->text + container->len - 1;
		cursor.in_object = container->kind == JSON_OBJECT;
	}
	return cursor;
}

bool
json_next(struct json_cursor *cursor, struct json_value *name,
    struct json_value *value)
{
	struct scanner scanner = { .end = cursor->end,
	    .allows_half_pairs = true };
	struct json_value found_name = { .kind = JSON_ABSENT };
	const char *p = skip_space(&scanner, cursor->next);

	if (p == cursor->end)
		return false;
	if (*p == ',')
		p = skip_space(&scanner, p + 1);
	if (cursor->in_object)
		cursor->next = scan_member(&scanner, p, &found_name, value);
	else
		cursor->next = scan_value(&scanner, p, value);
	assert(cursor->next != NULL);
	if (name != NULL)
		*name = found_name;
	return true;
}
