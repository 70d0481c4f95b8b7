/*
 * jsonline: JSON objects, one a line: read as JSON and nothing else, and
 * written so that any bytes fit in.
 *
 * Source:  RFC 8259; RFC 4648 section 4.  json-c keeps the tree.  Its own
 *          strict mode is not used: what that refuses changes with each version
 *          of json-c.
 * Errors:  as each function says.
 * Threads: one tokener per thread.
 */
#ifndef LIB_JSONLINE_H
#define LIB_JSONLINE_H

#include <stddef.h>

#include "buf.h"

struct json_object;
struct json_tokener;

#define JSONLINE_DEPTH_MAX	1000	/* levels of objects and arrays */

/*
 * Parse text, which is one object with blanks around it.  The object is the
 * caller's.  *tok is NULL at first, is kept for the next call, and in the end
 * goes to json_tokener_free().
 * NULL: EILSEQ, and *why says what is wrong with the text; EMSGSIZE: it is
 * longer than 2 GiB; ENOMEM.
 */
struct json_object *jsonline_read(struct json_tokener **tok, const char *text,
	    size_t len, const char **why);

/* How many bytes at the start of data need no escape in a string. */
size_t	jsonline_plain(const void *data, size_t len);

/* Add value, which is taken also on failure; NULL is refused.  ENOMEM. */
int	jsonline_add(struct json_object *object, const char *name,
	    struct json_object *value);

/* Add bytes as NAME, or base64 as NAME_b64 if they are not UTF-8.  ENOMEM. */
int	jsonline_add_bytes(struct json_object *object, const char *name,
	    const void *data, size_t len);

/*
 * Such bytes again, in the object or in decoded: 1; 0: there are none; -1: EILSEQ
 * and *why says what is wrong, or ENOMEM.
 */
int	jsonline_get_bytes(struct json_object *object, const char *name,
	    struct buf *decoded, const void **data, size_t *len,
	    const char **why);

/*
 * Append object and a newline, and free it, also on failure; NULL is refused.
 * ENOMEM.
 */
int	jsonline_write(struct buf *out, struct json_object *object);

#endif /* LIB_JSONLINE_H */
