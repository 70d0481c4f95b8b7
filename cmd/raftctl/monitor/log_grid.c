/*
 * log_grid: lay out the table of log entries for status -f.  A term that the
 * node has not reported is shown as a question mark.
 */

#include "log_grid.h"

#include <sys/param.h>

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define LEGEND		"  terms; [committed]"
#define CELL_MARGIN	3	/* A cell has a blank and two brackets. */

__attribute__((format(printf, 2, 3))) static void
add_text(char row[LOG_GRID_ROW_MAX], const char *format, ...)
{
	size_t len = strlen(row);
	va_list args;

	va_start(args, format);
	(void)vsnprintf(row + len, LOG_GRID_ROW_MAX - len, format, args);
	va_end(args);
}

static int
count_digits(uint64_t number)
{
	return snprintf(NULL, 0, "%" PRIu64, number);
}

static int
get_cell_width(const struct log_grid *grid)
{
	return grid->term_width + CELL_MARGIN;
}

/* Return the index at which the last cnt entries of a log begin. */
static uint64_t
get_tail_start(uint64_t last, uint64_t cnt)
{
	return last > cnt ? last - cnt + 1 : 1;
}

struct log_grid
log_grid_choose_columns(const struct samples *samples, int width)
{
	struct log_grid grid = { .term_width = 1 };
	int cnt;

	/* Terms never fall along a log, so the last one is the widest. */
	for (size_t i = 0; i < samples->cnt; i++) {
		const struct sample *node = &samples->timelines[i].now;
		int digits = count_digits(node->terms[0]);

		grid.last = MAX(grid.last, node->last);
		grid.term_width = MAX(grid.term_width, digits);
	}
	cnt = (width - (int)strlen(LEGEND)) / get_cell_width(&grid);
	cnt = MIN(MAX(cnt, 1), LOG_TERMS_MAX);
	grid.first = get_tail_start(grid.last, (uint64_t)cnt);
	return grid;
}

/* An index that is wider than its cell also takes the cells to its left. */
void
log_grid_format_heading(const struct log_grid *grid, char row[LOG_GRID_ROW_MAX])
{
	int cell = get_cell_width(grid);
	int span = howmany(count_digits(grid->last) + 2, cell);
	int free_width = 0;

	row[0] = '\0';
	for (uint64_t index = grid->first; index <= grid->last; index++) {
		free_width += cell;
		if ((grid->last - index) % span != 0 ||
		    free_width <= count_digits(index))
			continue;
		add_text(row, "%*" PRIu64 " ", free_width - 1, index);
		free_width = 0;
	}
	add_text(row, "%*s" LEGEND, free_width, "");
}

static void
append_entry_terms(const struct log_grid *grid, const struct sample *node,
    uint64_t first, char row[LOG_GRID_ROW_MAX])
{
	for (uint64_t index = first; index <= node->last; index++) {
		uint64_t age = node->last - index;
		char term[24] = "?";

		if (age < node->terms_cnt)
			(void)snprintf(term, sizeof(term), "%" PRIu64,
			    node->terms[age]);
		if (index <= node->commit)
			add_text(row, " [%*s]", grid->term_width, term);
		else
			add_text(row, "  %*s ", grid->term_width, term);
	}
}

/* If a log ends before the first column, show its last entries with a note. */
void
log_grid_format_row(const struct log_grid *grid, const struct sample *node,
    char row[LOG_GRID_ROW_MAX])
{
	uint64_t half_cnt = (grid->last - grid->first) / 2 + 1;
	uint64_t first = grid->first;

	row[0] = '\0';
	if (node->last == 0)
		return;
	if (node->last < grid->first) {
		first = get_tail_start(node->last, half_cnt);
		add_text(row, " behind; entries %" PRIu64 " to %" PRIu64 ":",
		    first, node->last);
	}
	append_entry_terms(grid, node, first, row);
}
