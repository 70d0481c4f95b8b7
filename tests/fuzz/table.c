/*
 * table: bytes as a table with the columns "k" and, if the first byte is odd,
 * "i".  That byte also chooses the size of the pieces in which the rest
 * arrives.  Pieces give the same rows, cells and error as the whole does, every
 * cell lies in its row, and a good table is read to its end.
 *
 * Words: cmd/qpush/table lib/field/cell.c
 */

#include <inttypes.h>
#include <string.h>

#include "cmd/qpush/table/table.h"
#include "fuzz.h"

static void
log_cell(struct buf *log, struct cell cell, const struct frame_record *row)
{
	struct buf scratch = { 0 };

	must(cell.text >= row->data);
	must(cell.text + cell.len <= row->data + row->len);
	must(cell_unquote(&cell, &scratch) == 0);
	must(buf_put(log, cell.text, cell.len) == 0);
	buf_release(&scratch);
}

static void
read_in_pieces(const uint8_t *data, size_t size, size_t piece, struct buf *log)
{
	struct table table = { .names = { "k" }, .row_max = size };
	size_t from = 1, to = 1;

	if (data[0] % 2 == 1)
		table.names[1] = "i";
	for (;;) {
		struct frame_record row;
		enum table_result result = table_next_row(&table, data + from,
		    to - from, to == size, &row);

		if (result == TABLE_BAD || (result == TABLE_MORE && to == size))
			break;
		if (result == TABLE_MORE) {
			to += piece < size - to ? piece : size - to;
			continue;
		}
		must(row.used > 0 && row.used <= to - from);
		from += row.used;
		must(buf_printf(log, "%d %" PRIu64 " %zu", (int)result,
		    table.line, from) == 0);
		for (size_t i = 0; i < HEADER_NAMES; i++)
			if (result == TABLE_ROW && table.names[i] != NULL)
				log_cell(log, table.cells[i], &row);
	}
	must(from == size || table.why[0] != '\0');
	must(buf_printf(log, "end %s", table.why) == 0);
	table_release(&table);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf whole = { 0 }, pieces = { 0 };

	if (size == 0)
		return 0;
	read_in_pieces(data, size, size, &whole);
	read_in_pieces(data, size, 1U + data[0] / 2 % 8, &pieces);
	must(whole.len == pieces.len);
	must(memcmp(whole.data, pieces.data, whole.len) == 0);
	buf_release(&whole);
	buf_release(&pieces);
	return 0;
}
