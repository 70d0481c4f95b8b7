/*
 * table: the rows of a table with a header, as spreadsheets save it.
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
#include "lib/cli/frame.h"
#include "lib/field/cell.h"

#define TABLE_LEADING_MAX	30	/* The header is among so many rows. */
#define TABLE_SAMPLE_MAX	200

enum table_result {
	TABLE_MORE,		/* The next row is incomplete, or none comes. */
	TABLE_ROW,		/* The row holds data. */
	TABLE_HEADER,
	TABLE_HEADER_AGAIN,	/* Several files were concatenated. */
	TABLE_SKIPPED,		/* The row is empty, or above the header. */
	TABLE_BAD,		/* See the member "why". */
	TABLE_NO_MEMORY,
};

/* A table starts zeroed, except for the first three members. */
struct table {
	const char *names[HEADER_NAMES];	/* Some may be NULL. */
	char separator[2];	/* If it is "", the input decides. */
	size_t row_max;		/* No row may have more bytes. */

	/* These describe the last result. */
	uint64_t line;		/* The row begins in this line. */
	struct cell cells[HEADER_NAMES];
	unsigned int titles;	/* Rows above the header that are not empty. */
	char why[512];

	/* These are private. */
	unsigned char newline;	/* It is 0 until the first line has ended. */
	uint64_t lines_read, rows_read;
	struct header header;
	struct buf header_text;	/* It is empty until the header is found. */
	struct header likeliest;	/* The fullest row without the names. */
	char likeliest_text[TABLE_SAMPLE_MAX];
};

/*
 * Read the first row of data, which begins where the last row ended; eof says
 * that nothing follows.  After a row of any kind, go on row->used bytes later.
 */
enum table_result	table_next(struct table *table,
			    const unsigned char *data, size_t len, bool eof,
			    struct frame_record *row);

void	table_release(struct table *table);

#endif /* CMD_QPUSH_TABLE_TABLE_H */
