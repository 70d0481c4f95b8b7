/*
 * table: read the rows of a CSV or TSV table that has a header.
 *
 * Source:  qpush(1), "Tables"; lib/field/cell.h for quotes.
 * Memory:  Rows and cells point into the caller's data.
 */
#ifndef CMD_QPUSH_TABLE_TABLE_H
#define CMD_QPUSH_TABLE_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "header.h"
#include "lib/base/buf.h"
#include "lib/cli/record_framing.h"
#include "lib/field/cell.h"

/* The header must be among this many rows at the start. */
#define TABLE_LEADING_MAX	30
#define TABLE_SAMPLE_MAX	200

enum table_result {
	TABLE_MORE,		/* The next row is incomplete, or none comes. */
	TABLE_ROW,		/* The row holds data. */
	TABLE_HEADER,
	TABLE_HEADER_AGAIN,	/* Several files were concatenated. */
	TABLE_SKIPPED,		/* The row is empty, or above the header. */
	TABLE_BAD,		/* The input is invalid; table.why says why. */
	TABLE_NO_MEMORY,
};

/* A table starts zeroed, except for the first three members. */
struct table {
	/* The names of the wanted columns; an entry may be NULL. */
	const char *names[HEADER_NAMES];
	char separator[2];	/* If this is "", the separator is detected. */
	size_t row_max;		/* The longest allowed row, in bytes. */

	/* These members describe the last result of table_next_row(). */
	uint64_t line;		/* The row begins in this line. */
	struct cell cells[HEADER_NAMES];
	/* The number of rows above the header that are not empty. */
	unsigned int titles;
	char why[512];

	/* The other members are private. */
	/* The byte that ends a line, or 0 until the first line has ended. */
	unsigned char newline;
	uint64_t lines_read, rows_read;
	struct header header;
	struct buf header_text;	/* This is empty until the header is found. */
	/* For an error message: the leading row with the most filled cells. */
	struct header likeliest;
	char likeliest_text[TABLE_SAMPLE_MAX];
};

/*
 * Read the first row of data, which begins where the last row ended; eof says
 * that nothing follows.  After a row of any kind, go on row->used bytes later.
 */
enum table_result	table_next_row(struct table *table,
			    const unsigned char *data, size_t len, bool eof,
			    struct frame_record *row);

void	table_release(struct table *table);

#endif /* CMD_QPUSH_TABLE_TABLE_H */
