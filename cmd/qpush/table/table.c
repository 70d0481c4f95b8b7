/*
 * table: split a CSV or TSV table into rows, and detect its header.
 *
 * Each leading row is read with every possible separator, until one reading has
 * the named columns.  That row is the header, and fixes the separator.  A wrong
 * guess would give wrong ids and so drop messages; therefore rows that do not
 * fit the header are refused.
 */

#include "table.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "lib/base/num.h"

#define USUAL_SEPARATORS	",;\t"
#define NAME_SEPARATOR		"give the separator after the column's name, " \
				"as in 'name:;'"

struct span {
	const unsigned char *start, *end;
};

static enum table_result
refuse_row(struct table *table, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static enum table_result
refuse_row(struct table *table, const char *format, ...)
{
	size_t len = (size_t)snprintf(table->why, sizeof(table->why),
	    "line %" PRIu64 ": ", table->line);
	va_list args;

	va_start(args, format);
	(void)vsnprintf(table->why + len, sizeof(table->why) - len, format,
	    args);
	va_end(args);
	return TABLE_BAD;
}

static size_t
measure_span(struct span span)
{
	return (size_t)(span.end - span.start);
}

/* Return the first occurrence of byte, or end if there is none. */
static const unsigned char *
find_byte(const unsigned char *at, const unsigned char *end, int byte)
{
	const unsigned char *found = memchr(at, byte, (size_t)(end - at));

	return found == NULL ? end : found;
}

/* Copy the start of a row, for an error message of one line. */
static const char *
copy_printable_excerpt(char sample[TABLE_SAMPLE_MAX], const unsigned char *text,
    size_t len)
{
	if (len >= TABLE_SAMPLE_MAX)
		len = TABLE_SAMPLE_MAX - 1;
	memcpy(sample, text, len);
	sample[len] = '\0';
	for (size_t i = 0; i < len; i++)
		if (iscntrl(text[i]) && text[i] != '\t')
			sample[i] = '?';
	return sample;
}

/* --- where a row ends ---------------------------------------------------- */

/* The first line tells whether lines end with a carriage return alone. */
static bool
detect_newline(struct table *table, struct span input, bool eof)
{
	const unsigned char *feed = find_byte(input.start, input.end, '\n');
	const unsigned char *after = find_byte(input.start, feed, '\r');

	while (after < feed && *after == '\r')
		after++;
	if (after < feed)
		table->newline = '\r';
	else if (feed < input.end || eof)
		table->newline = '\n';
	return table->newline != 0;
}

static const char *
candidate_separators(const struct table *table)
{
	if (table->separator[0] == '\0')
		return USUAL_SEPARATORS;
	return table->separator;
}

/*
 * Return the first newline outside quotes, or the end of the input, or NULL if
 * a quote is still open there.
 */
static const unsigned char *
find_row_end(const struct table *table, struct span input)
{
	const char *separators = candidate_separators(table);
	const unsigned char *at = input.start;
	const unsigned char *end = find_byte(at, input.end, table->newline);

	for (; (at = find_byte(at, end, '"')) < end; at++) {
		if (at > input.start &&
		    (at[-1] == '\0' || strchr(separators, at[-1]) == NULL))
			continue;
		at = cell_find_closing_quote(at, input.end);
		if (at == NULL)
			return NULL;
		if (at > end)
			end = find_byte(at, input.end, table->newline);
	}
	return end;
}

static uint64_t
count_lines(const struct table *table, struct span row)
{
	const unsigned char *at = row.start;
	uint64_t lines = 1;

	for (; (at = find_byte(at, row.end, table->newline)) < row.end; at++)
		lines++;
	return lines;
}

/* --- up to the header ---------------------------------------------------- */

/* Excel names the separator in a line such as "sep=;". */
static bool
parse_excel_sep_line(struct table *table, struct span row)
{
	size_t prefix = strlen("sep=");

	if (measure_span(row) > 1 && row.start[0] == '"' &&
	    row.end[-1] == '"') {
		row.start++;
		row.end--;
	}
	if (measure_span(row) != prefix + 1 || row.start[prefix] == '"' ||
	    strncasecmp((const char *)row.start, "sep=", prefix) != 0)
		return false;
	if (table->separator[0] == '\0')
		table->separator[0] = (char)row.start[prefix];
	return true;
}

static enum table_result
refuse_missing_header(struct table *table)
{
	const char *advice = "";

	if (table->likeliest_text[0] == '{')
		advice = " (for a member of JSON, begin the name with a dot)";
	else if (table->likeliest.width == 1)
		advice = " (for a separator such as |, write 'name:|')";
	(void)snprintf(table->why, sizeof(table->why), "no header with the "
	    "column \"%.100s\" up to line %" PRIu64 "%s; found: %s",
	    table->likeliest.missing, table->lines_read, advice,
	    table->likeliest_text);
	return TABLE_BAD;
}

static enum table_result
validate_and_save_header(struct table *table, struct span row,
    unsigned int readings)
{
	const struct header *header = &table->header;
	char sample[TABLE_SAMPLE_MAX];

	(void)copy_printable_excerpt(sample, row.start, measure_span(row));
	if (readings > 1 && header->width > 1)
		return refuse_row(table, "several separators fit the header; "
		    NAME_SEPARATOR ": %s", sample);
	if (header->repeated != NULL)
		return refuse_row(table, "several columns are named \"%s\": %s",
		    header->repeated, sample);
	/* A header of one column leaves the separator open. */
	if (header->width > 1)
		table->separator[0] = (char)header->separator;
	if (buf_put(&table->header_text, row.start, measure_span(row)) == -1)
		return TABLE_NO_MEMORY;
	return TABLE_HEADER;
}

static enum table_result
try_row_as_header(struct table *table, struct span row)
{
	unsigned int readings = 0;
	struct header header, fullest = { 0 };

	if (parse_excel_sep_line(table, row))
		return TABLE_SKIPPED;
	for (const char *sep = candidate_separators(table);
	    *sep != '\0'; sep++) {
		if (header_find_columns(&header, row.start, measure_span(row),
		    (unsigned char)*sep, table->names) == -1)
			return TABLE_NO_MEMORY;
		if (header.filled == 0)
			return TABLE_SKIPPED;
		if (header.filled > fullest.filled)
			fullest = header;
		if (header.missing == NULL) {
			table->header = header;
			readings++;
		}
	}
	if (readings > 0)
		return validate_and_save_header(table, row, readings);
	if (fullest.filled > table->likeliest.filled) {
		table->likeliest = fullest;
		(void)copy_printable_excerpt(table->likeliest_text, row.start,
		    measure_span(row));
	}
	table->titles++;
	if (table->titles == TABLE_LEADING_MAX)
		return refuse_missing_header(table);
	return TABLE_SKIPPED;
}

/* --- below the header ---------------------------------------------------- */

static enum table_result
refuse_mismatched_row(struct table *table, const char *cause)
{
	char sample[TABLE_SAMPLE_MAX];

	return refuse_row(table, "%s; the header is: %s", cause,
	    copy_printable_excerpt(sample, table->header_text.data,
	    table->header_text.len));
}

/*
 * Does the cell include later rows because a quote was never closed?  Such a
 * quote seems to be closed by the opening quote of a later row, and is
 * recognized by the text that follows that quote.
 */
static bool
has_runaway_quote(const struct table *table, struct cell cell)
{
	const unsigned char *end;

	if (cell.quoted || cell.len == 0 || cell.text[0] != '"')
		return false;
	cell_trim(&cell);
	end = cell.text + cell.len;
	return find_byte(cell.text, end, table->newline) < end &&
	    cell_find_closing_quote(cell.text, end) != end - 1;
}

/* Fill table->cells, and check that the row fits the header. */
static enum table_result
extract_selected_cells(struct table *table, struct span row,
    unsigned char separator)
{
	const struct header *header = &table->header;
	size_t width = 0, last_filled = 0;
	struct cell cell;

	for (;; row.start = cell.stop + 1) {
		if (!cell_read(&cell, row.start, row.end, separator) ||
		    has_runaway_quote(table, cell))
			return refuse_row(table, "a quote is not closed");
		width++;
		if (!cell.quoted)
			cell_trim(&cell);
		for (size_t i = 0; i < HEADER_NAMES; i++)
			if (header->columns[i] == width)
				table->cells[i] = cell;
		if (cell.len > 0)
			last_filled = width;
		if (cell.stop == row.end)
			break;
	}
	if (last_filled == 0)
		return TABLE_SKIPPED;
	if (last_filled > header->width && table->separator[0] == '\0')
		return refuse_mismatched_row(table, "the row seems to have "
		    "several fields; if it has one, " NAME_SEPARATOR);
	if (last_filled > header->width)
		return refuse_mismatched_row(table,
		    "the row has too many fields");
	for (size_t i = 0; i < HEADER_NAMES; i++)
		if (header->columns[i] > width)
			return refuse_row(table, "the row ends before the "
			    "column \"%s\"", table->names[i]);
	return TABLE_ROW;
}

/* A title such as "Customer,," may have been taken for the header. */
static enum table_result
refuse_if_likelier_header(struct table *table, struct span row)
{
	struct header other;

	if (header_find_columns(&other, row.start, measure_span(row),
	    table->header.separator, table->names) == -1)
		return TABLE_NO_MEMORY;
	if (other.missing == NULL && other.filled > table->header.filled)
		return refuse_mismatched_row(table, "this row looks like a "
		    "header, too; if it is, remove the lines above it");
	return TABLE_ROW;
}

static enum table_result
read_data_row(struct table *table, struct span row)
{
	enum table_result result = TABLE_ROW;

	if (table->header.width > 1 &&
	    measure_span(row) == table->header_text.len &&
	    memcmp(row.start, table->header_text.data, measure_span(row)) == 0)
		return TABLE_HEADER_AGAIN;
	for (const char *sep = candidate_separators(table);
	    *sep != '\0'; sep++) {
		result = extract_selected_cells(table, row,
		    (unsigned char)*sep);
		if (result != TABLE_ROW)
			return result;
	}
	table->rows_read++;
	if (table->rows_read < TABLE_LEADING_MAX)
		return refuse_if_likelier_header(table, row);
	return result;
}

/* --- any row ------------------------------------------------------------- */

static bool
begins_as_utf16(const unsigned char *data, size_t len)
{
	return len >= 2 && (memcmp(data, "\xff\xfe", 2) == 0 ||
	    memcmp(data, "\xfe\xff", 2) == 0);
}

/* Set *row to the first row of the input, with all its bytes. */
static enum table_result
delimit_next_row(struct table *table, struct span input, bool eof,
    struct frame_record *row)
{
	const unsigned char *end = input.end;
	char size[24];

	row->data = input.start;
	row->len = row->used = measure_span(input);
	input.start += cell_measure_bom(row->data, row->len);
	if (table->newline != 0 || detect_newline(table, input, eof))
		end = find_row_end(table, input);
	if (end == NULL && (eof || row->len > table->row_max))
		return refuse_row(table, "a quote is not closed");
	if (end != NULL && end < input.end) {
		row->len = (size_t)(end - row->data);
		row->used = row->len + 1;
	}
	if (row->len > table->row_max)
		return refuse_row(table, "longer than max-message allows (%s)",
		    num_format_size(table->row_max, size, sizeof(size)));
	if (row->used == row->len && !eof)
		return TABLE_MORE;
	return TABLE_ROW;
}

enum table_result
table_next_row(struct table *table, const unsigned char *data, size_t len,
    bool eof, struct frame_record *row)
{
	bool has_header = table->header_text.len > 0;
	enum table_result result;
	struct span cells;

	table->line = table->lines_read + 1;
	if (len == 0 && eof && !has_header && table->titles > 0)
		return refuse_missing_header(table);
	if (len == 0)
		return TABLE_MORE;
	if (table->line == 1 && begins_as_utf16(data, len))
		return refuse_row(table, "the table is in UTF-16; convert it "
		    "with iconv -f UTF-16 -t UTF-8");
	result = delimit_next_row(table, (struct span){ data, data + len }, eof,
	    row);
	if (result != TABLE_ROW)
		return result;

	cells.start = data + cell_measure_bom(data, row->len);
	cells.end = data + row->len;
	while (cells.end > cells.start && cells.end[-1] == '\r')
		cells.end--;
	table->lines_read += count_lines(table, cells);
	if (has_header)
		return read_data_row(table, cells);
	return try_row_as_header(table, cells);
}

void
table_release(struct table *table)
{
	buf_release(&table->header_text);
}
