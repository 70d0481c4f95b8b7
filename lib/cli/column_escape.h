/*
 * column_escape: escape names, keys and values for listings that scripts read
 * line by line and column by column.
 *
 * A newline becomes "\n", and a tab "\t" unless the column is the last one, so
 * that no user's bytes make a line or a column of their own.  A backslash stays
 * as it is.  On a terminal other control characters are shown as "\x1b", so
 * that they are not obeyed.
 */
#ifndef LIB_CLI_COLUMN_ESCAPE_H
#define LIB_CLI_COLUMN_ESCAPE_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/base/buf.h"

/*
 * Append the escaped data; last is true for the last column.  Return 0, or -1
 * with ENOMEM.
 */
int	column_put_escaped(struct buf *out, const void *data, size_t len,
	    bool last);

#endif /* LIB_CLI_COLUMN_ESCAPE_H */
