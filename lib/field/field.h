/*
 * field: the part of a record that a user selects, as in "qpush -F 2:," and
 * "qpop -e ... {.user.id}".
 *
 * Source:  qpush(1), -F and "Tables"; awk(1) for fields between blanks.
 * Layout:  parse_selector.c reads what the user typed, pick.c finds that field
 *          in a record, and cell.c knows the quotes of tables.
 * Memory:  A picked field points into the record, or into its own buffer.
 */
#ifndef LIB_FIELD_FIELD_H
#define LIB_FIELD_FIELD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/json/json.h"

#define SELECTOR_MAX	1024
#define MEMBER_DEPTH_MAX 32

enum field_kind { FIELD_NONE, FIELD_NUMBER, FIELD_COLUMN, FIELD_MEMBER };

/* A parsed selector.  It must not be copied, because path points into name. */
struct field {
	enum field_kind kind;
	const char *typed;		/* The text that was parsed. */
	/* The field's number from 1, or 0 if it is selected by name. */
	uint64_t number;
	bool blanks;			/* Runs of blanks separate fields. */
	/* The separator.  For a named column, 0 means that it is detected. */
	unsigned char sep;
	/* The column's name, or the storage for the names in path. */
	char name[SELECTOR_MAX];
	const char *path[MEMBER_DEPTH_MAX];
	size_t depth;
};

/* Parse a selector.  Return NULL on success, or else an error text. */
const char	*field_parse(struct field *field, const char *text);

/* The bytes of a picked field.  It starts zeroed; its owner releases text. */
struct field_value {
	const unsigned char *at;
	size_t len;
	/* This holds the value if it had to be unquoted or unescaped. */
	struct buf text;
};

enum field_result {
	FIELD_FOUND,
	FIELD_OTHER_JSON,	/* The value is a boolean, array or object. */
	FIELD_MISSING,
	FIELD_NULL,
	/* A quote is not closed; the value is the text from that quote on. */
	FIELD_OPEN_QUOTE,
	FIELD_NO_MEMORY,
};

/* May a field be quoted?  Spreadsheets do it with these separators. */
static inline bool
field_sep_allows_quotes(unsigned char separator)
{
	return separator == ',' || separator == ';' || separator == '\t';
}

/* Pick the field that begins at start.  *stop is its separator, or end. */
enum field_result	field_pick_first(unsigned char separator,
			    const unsigned char *start,
			    const unsigned char *end,
			    const unsigned char **stop,
			    struct field_value *value);

/* Pick a FIELD_NUMBER from a record without byte order mark and line end. */
enum field_result	field_pick_by_number(const struct field *field,
			    const unsigned char *start,
			    const unsigned char *end,
			    struct field_value *value);

/* Pick a FIELD_MEMBER.  outermost is the record's member field->path[0]. */
enum field_result	field_pick_json_member(const struct field *field,
			    const struct json_value *outermost,
			    struct field_value *value);

#endif /* LIB_FIELD_FIELD_H */
