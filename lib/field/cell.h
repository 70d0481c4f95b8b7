/*
 * cell: read one field of a table, which may be in double quotes.
 *
 * Source:  RFC 4180, with the leniency of spreadsheets: a quote counts only at
 *          the start of a cell, and if text follows the closing quote, both
 *          quotes are part of the cell.  libcsv does not tell where in the
 *          input a row lies, and qpush stores rows unchanged.
 */
#ifndef LIB_FIELD_CELL_H
#define LIB_FIELD_CELL_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/base/buf.h"

struct cell {
	const unsigned char *text;	/* Enclosing quotes are left out. */
	size_t len;
	bool quoted;			/* Quotes in the text are doubled. */
	/* The separator after the cell, or the end of the row. */
	const unsigned char *stop;
};

/* Return the length of a UTF-8 byte order mark at the start of data, or 0. */
size_t	cell_measure_bom(const void *data, size_t len);

/* Return the quote that closes the one at open, or NULL. */
const unsigned char	*cell_find_closing_quote(const unsigned char *open,
			    const unsigned char *end);

/*
 * Read the cell at start, in a row that ends at end.  Return false if a quote
 * is not closed.
 */
bool	cell_read(struct cell *cell, const unsigned char *start,
	    const unsigned char *end, unsigned char separator);

/*
 * Undo the doubling of quotes; the text may move into scratch.  Return 0, or -1
 * with ENOMEM.
 */
int	cell_unquote(struct cell *cell, struct buf *scratch);

/* Leave out the blanks around the text. */
void	cell_trim(struct cell *cell);

#endif /* LIB_FIELD_CELL_H */
