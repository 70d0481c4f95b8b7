/*
 * header: find columns by their names in one row of a table.
 *
 * Blanks around a name and its letter case do not matter, unless only the case
 * tells two columns apart.  Text that is not UTF-8 is read as Latin-1.
 */
#ifndef CMD_QPUSH_TABLE_HEADER_H
#define CMD_QPUSH_TABLE_HEADER_H

#include <stdbool.h>
#include <stddef.h>

#define HEADER_NAMES	2

struct header {
	unsigned char separator;
	size_t width;			/* The number of cells in the row. */
	size_t filled;		/* The number of cells that are not blank. */
	/* The column of each name, counted from 1, or 0 if there is none. */
	size_t columns[HEADER_NAMES];
	const char *missing;		/* A name that no cell has, or NULL. */
	const char *repeated;		/* A name of several cells, or NULL. */
};

/*
 * Find the named columns in a row that is given without its line end.  A name
 * may be NULL.  Return 0, or -1 with ENOMEM.
 */
int	header_find_columns(struct header *header, const unsigned char *row,
	    size_t len,
	    unsigned char separator, const char *const names[HEADER_NAMES]);

#endif /* CMD_QPUSH_TABLE_HEADER_H */
