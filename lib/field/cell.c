/* cell: read, unquote and trim one cell of a CSV or TSV row. */

#include "cell.h"

#include <ctype.h>
#include <string.h>

size_t
cell_measure_bom(const void *data, size_t len)
{
	static const unsigned char mark[] = { 0xef, 0xbb, 0xbf };

	if (len >= sizeof(mark) && memcmp(data, mark, sizeof(mark)) == 0)
		return sizeof(mark);
	return 0;
}

const unsigned char *
cell_find_closing_quote(const unsigned char *open, const unsigned char *end)
{
	const unsigned char *at = open + 1;

	while ((at = memchr(at, '"', (size_t)(end - at))) != NULL) {
		if (at + 1 == end || at[1] != '"')
			return at;
		at += 2;
	}
	return NULL;
}

bool
cell_read(struct cell *cell, const unsigned char *start,
    const unsigned char *end, unsigned char separator)
{
	const unsigned char *plain = start, *stop;

	if (start < end && *start == '"') {
		plain = cell_find_closing_quote(start, end);
		if (plain == NULL)
			return false;
		plain++;
	}
	stop = memchr(plain, separator, (size_t)(end - plain));
	if (stop == NULL)
		stop = end;
	*cell = (struct cell){ .text = start, .len = (size_t)(stop - start),
	    .quoted = plain > start && plain == stop, .stop = stop };
	if (cell->quoted) {
		cell->text++;
		cell->len -= 2;
	}
	return true;
}

int
cell_unquote(struct cell *cell, struct buf *scratch)
{
	if (!cell->quoted || memchr(cell->text, '"', cell->len) == NULL)
		return 0;
	scratch->len = 0;
	if (buf_reserve(scratch, cell->len) == -1)
		return -1;
	for (size_t i = 0; i < cell->len; i++) {
		scratch->data[scratch->len++] = cell->text[i];
		if (cell->text[i] == '"')
			i++;
	}
	cell->text = scratch->data;
	cell->len = scratch->len;
	cell->quoted = false;
	return 0;
}

void
cell_trim(struct cell *cell)
{
	while (cell->len > 0 && isblank(cell->text[cell->len - 1]))
		cell->len--;
	while (cell->len > 0 && isblank(cell->text[0])) {
		cell->text++;
		cell->len--;
	}
}
