/*
 * json: read and write JSON without building a tree.
 *
 * The reader checks a text and points into it, so it allocates nothing, and a
 * number keeps all its digits.  It accepts strict JSON in UTF-8 only.  It also
 * refuses half a surrogate pair, because replacing it would make two different
 * strings equal.  If an object has a name twice, the last member counts.
 *
 * The writer appends members to one object, without any white space.
 *
 * Source:  RFC 8259; RFC 4648 section 4 for base64.
 * Errors:  0, or -1 with errno.  With EILSEQ, *why is set to a constant phrase
 *          that says what is wrong with the text.
 * Threads: there is no shared state.
 */
#ifndef LIB_JSON_JSON_H
#define LIB_JSON_JSON_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/buf.h"

/* --- finding values: scan.c ------------------------------------------ */

/* Objects and arrays may be nested this deep. */
#define JSON_DEPTH_MAX	1000

enum json_kind {
	JSON_ABSENT,		/* The object has no member of this name. */
	JSON_NULL,
	JSON_FALSE,
	JSON_TRUE,
	JSON_INTEGER,		/* The number has no fraction or exponent. */
	JSON_REAL,
	JSON_STRING,
	JSON_ARRAY,
	JSON_OBJECT,
};

/*
 * A value as it is written in the parsed text, which must outlive it.  It does
 * not end with a NUL.  The quotes of a string are left out.
 */
struct json_value {
	const char *text;
	size_t len;
	enum json_kind kind;
	bool has_escapes;	/* The value is a string with a backslash. */
};

/*
 * Check that text is one value with optional white space around it, or fail
 * with EILSEQ.
 */
int	json_parse(const char *text, size_t len, struct json_value *value,
	    const char **why);

/*
 * Check that text is one object, and in the same pass set values[i] to its
 * member names[i].  Both arrays have cnt elements; the names must differ.
 * Invalid text fails with EILSEQ.
 */
int	json_parse_object(const char *text, size_t len,
	    const char *const names[], struct json_value values[], size_t cnt,
	    const char **why);

/*
 * Like json_parse_object(), for a user's record that is passed on unchanged.
 * It may have half a surrogate pair, as JavaScript writes for a cut emoji.
 * The half decodes to three bytes that equal no character of UTF-8.
 */
int	json_parse_object_lenient(const char *text, size_t len,
	    const char *const names[], struct json_value values[], size_t cnt,
	    const char **why);

/*
 * Return the named member.  Its kind is JSON_ABSENT if it is missing, or if
 * object is not an object.
 */
struct json_value json_find_member(const struct json_value *object,
	    const char *name);

/* A position within an object or array.  Its fields are private. */
struct json_cursor {
	const char *next, *end;
	bool in_object;
};

/*
 * Return a cursor for json_next().  A value that is neither an object nor an
 * array counts as empty.
 */
struct json_cursor json_iterate(const struct json_value *container);

/*
 * Get the next member or item; the result is false after the last one.  A name
 * that occurs twice is returned twice.  name may be NULL.
 */
bool	json_next(struct json_cursor *cursor, struct json_value *name,
	    struct json_value *value);

/* --- converting values: convert_value.c ------------------------------ */

/* Is the value present, and not null? */
static inline bool
json_is_set(const struct json_value *value)
{
	return value->kind != JSON_ABSENT && value->kind != JSON_NULL;
}

/* Is the value true, a number other than 0, or a string that is not empty? */
bool	json_is_truthy(const struct json_value *value);

/* Is the value a string that equals text once its escapes are decoded? */
bool	json_equals_text(const struct json_value *value, const char *text);

/*
 * Return the decoded bytes of a string, or the source text of any other value.
 * They are in the parsed text or in scratch, which is overwritten, and do not
 * end with a NUL.  The result is NULL only with ENOMEM.
 */
const char *json_to_bytes(const struct json_value *value, struct buf *scratch,
	    size_t *len);

/* Like json_to_bytes(), but the result is in scratch and ends with a NUL. */
const char *json_to_text(const struct json_value *value, struct buf *scratch);

/*
 * Convert an integer.  For any other value, fail with EINVAL and leave *number
 * unchanged.  If the integer does not fit, fail with ERANGE and store the
 * nearest number that does.
 */
int	json_to_int64(const struct json_value *value, int64_t *number);
int	json_to_uint64(const struct json_value *value, uint64_t *number);

/*
 * Read what json_add_bytes() wrote: pair holds the members NAME and NAME_b64.
 * *data is NULL if neither is set; otherwise it is as with json_to_bytes().
 * The errors are EILSEQ and ENOMEM.
 */
int	json_read_text_or_base64(const struct json_value pair[2],
	    struct buf *scratch,
	    const void **data, size_t *len, const char **why);

/* --- writing: write.c ------------------------------------------------ */

/*
 * A writer starts zeroed, and can write one object after another.  Without
 * json_start(), it can also write a single value, whose name is NULL.
 */
struct json_writer {
	struct buf text;	/* The object, with no newline or NUL. */
	bool out_of_memory;	/* A part of the object is missing. */
};

/* Discard the previous object, and open a new one. */
void	json_start(struct json_writer *writer);

/* Close the object.  Fail with ENOMEM if any call since json_start() did. */
int	json_finish(struct json_writer *writer);

void	json_release(struct json_writer *writer);

/*
 * Each function below adds a member to the innermost open object.  The name
 * must not need escapes.  Within an array, the name is NULL.
 */
void	json_add_null(struct json_writer *writer, const char *name);
void	json_add_bool(struct json_writer *writer, const char *name, bool value);
void	json_add_int(struct json_writer *writer, const char *name,
	    int64_t value);
void	json_add_uint(struct json_writer *writer, const char *name,
	    uint64_t value);

/* Infinity and NaN, which JSON lacks, become null. */
void	json_add_real(struct json_writer *writer, const char *name,
	    double value, int decimals);

/*
 * Add text that is meant for people.  A byte that is not UTF-8 becomes the
 * character with the same number.  json_add_text() writes null for NULL.
 */
void	json_add_text(struct json_writer *writer, const char *name,
	    const char *text);
void	json_add_text_len(struct json_writer *writer, const char *name,
	    const char *text, size_t len);

/*
 * Add data that must stay exact to an object: as the string NAME if it is
 * UTF-8, and otherwise in base64 as NAME_b64.
 */
void	json_add_bytes(struct json_writer *writer, const char *name,
	    const void *data, size_t len);

void	json_open_object(struct json_writer *writer, const char *name);
void	json_close_object(struct json_writer *writer);
void	json_open_array(struct json_writer *writer, const char *name);
void	json_close_array(struct json_writer *writer);

#endif /* LIB_JSON_JSON_H */
