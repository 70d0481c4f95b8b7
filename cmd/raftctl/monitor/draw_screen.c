/*
 * draw_screen: redraw the display of status -f, cut to the terminal's current
 * size.
 */

#include "draw_screen.h"

#include <sys/ioctl.h>
#include <sys/param.h>

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "log_grid.h"

#define GO_HOME		"\033[H"
#define ERASE_RIGHT	"\033[K"
#define ERASE_BELOW	"\033[J"

/* The blanks, the role and the term take this many columns of a node's row. */
#define FIXED_WIDTH	19
#define CELLS_MIN	10
/* The heading, the legend, an empty row and the quorum take one row each. */
#define OTHER_ROWS	4
/* The logs leave rows for a gap, the quorum, cut-off nodes and two events. */
#define ROWS_BELOW_LOGS	5
#define LEGEND		"# leader  - follower  c pre-vote  C candidate  " \
			". learner  x down  ? no answer"

struct page {
	int width, rows_left;
	int name_width, cells_cnt, log_width;
};

struct node_text {
	char name[24], term[24], vote[24], log[48];
};

/* The last row and column stay free, so the terminal never scrolls. */
static struct page
get_terminal_size(void)
{
	struct winsize size = { 0 };

	(void)ioctl(STDOUT_FILENO, TIOCGWINSZ, &size);
	if (size.ws_row == 0 || size.ws_col == 0)
		size = (struct winsize){ .ws_row = 24, .ws_col = 80 };
	return (struct page){ .width = size.ws_col - 1,
	    .rows_left = size.ws_row - 1 };
}

__attribute__((format(printf, 2, 3))) static void
draw_row(struct page *page, const char *format, ...)
{
	char row[EVENT_TEXT_MAX];
	va_list args;

	if (page->rows_left == 0)
		return;
	page->rows_left--;
	va_start(args, format);
	(void)vsnprintf(row, sizeof(row), format, args);
	va_end(args);
	printf("%.*s" ERASE_RIGHT "\n", page->width, row);
}

static struct node_text
format_node_columns(const struct sample *node)
{
	struct node_text text = { 0 };

	(void)snprintf(text.name, sizeof(text.name), "n%" PRIu64, node->id);
	if (!sample_has_answer(node))
		return text;
	(void)snprintf(text.term, sizeof(text.term), "%" PRIu64, node->term);
	if (node->vote != 0)
		(void)snprintf(text.vote, sizeof(text.vote), "n%" PRIu64,
		    node->vote);
	(void)snprintf(text.log, sizeof(text.log), "%" PRIu64 "/%" PRIu64,
	    node->commit, node->last);
	return text;
}

/* The timeline gets the width that the other columns leave over. */
static void
choose_column_widths(struct page *page, const struct samples *samples)
{
	size_t name_len = strlen("node"), log_len = strlen("commit/log");
	int left;

	for (size_t i = 0; i < samples->cnt; i++) {
		struct node_text text =
		    format_node_columns(&samples->timelines[i].now);

		name_len = MAX(name_len, strlen(text.name));
		log_len = MAX(log_len, strlen(text.log));
	}
	page->name_width = (int)name_len;
	page->log_width = (int)log_len;
	left = page->width - FIXED_WIDTH - (int)(2 * name_len + log_len);
	page->cells_cnt = MIN(MAX(left, CELLS_MIN), TIMELINE_CELLS);
}

static void
draw_heading(struct page *page)
{
	char axis[16];

	(void)snprintf(axis, sizeof(axis), "-%ds",
	    page->cells_cnt * TIMELINE_CELL_MS / 1000);
	draw_row(page, "%-*s %-*snow %-9s %5s %*s %*s", page->name_width,
	    "node", page->cells_cnt - (int)strlen("now"), axis, "role", "term",
	    page->name_width, "vote", page->log_width, "commit/log");
}

static void
draw_timeline(struct page *page, const struct timeline *timeline)
{
	static const char marks[] = { [ROLE_UNSEEN] = ' ', [ROLE_DOWN] = 'x',
	    [ROLE_SILENT] = '?', [ROLE_LEARNER] = '.', [ROLE_FOLLOWER] = '-',
	    [ROLE_LEADER] = '#', [ROLE_PRE_CANDIDATE] = 'c',
	    [ROLE_CANDIDATE] = 'C' };
	struct node_text text = format_node_columns(&timeline->now);
	char cells[TIMELINE_CELLS + 1] = "";

	for (int age = 0; age < page->cells_cnt; age++)
		cells[page->cells_cnt - 1 - age] = marks[timeline->cells[age]];
	/* The newest cell would flicker until its first sample. */
	if (timeline->cells[0] == ROLE_UNSEEN)
		cells[page->cells_cnt - 1] = marks[timeline->cells[1]];
	draw_row(page, "%-*s %s %-9s %5s %*s %*s", page->name_width, text.name,
	    cells, sample_get_role_name(&timeline->now), text.term,
	    page->name_width, text.vote, page->log_width, text.log);
}

/* The logs are left out if they would leave no room for events. */
static void
draw_logs(struct page *page, const struct samples *samples)
{
	struct log_grid grid;
	char row[LOG_GRID_ROW_MAX];

	if (page->rows_left < 1 + (int)samples->cnt + ROWS_BELOW_LOGS)
		return;
	grid = log_grid_choose_columns(samples, page->width - page->name_width);
	log_grid_format_heading(&grid, row);
	draw_row(page, "%-*s%s", page->name_width, "log", row);
	for (size_t i = 0; i < samples->cnt; i++) {
		const struct sample *node = &samples->timelines[i].now;

		log_grid_format_row(&grid, node, row);
		draw_row(page, "%-*s%s", page->name_width,
		    format_node_columns(node).name, row);
	}
	draw_row(page, "%s", "");
}

void
screen_scroll_old_output_away(void)
{
	for (int rows = get_terminal_size().rows_left; rows > 0; rows--)
		printf("\n");
}

void
screen_draw(const struct samples *samples, const struct events *events)
{
	struct page page = get_terminal_size();
	size_t rows = (size_t)MAX(page.rows_left - OTHER_ROWS, 1);
	size_t shown = samples->cnt <= rows ? samples->cnt : rows - 1;

	choose_column_widths(&page, samples);
	printf(GO_HOME);
	draw_heading(&page);
	for (size_t i = 0; i < shown; i++)
		draw_timeline(&page, &samples->timelines[i]);
	if (shown < samples->cnt)
		draw_row(&page, "and %zu more nodes", samples->cnt - shown);
	draw_row(&page, LEGEND);
	draw_row(&page, "%s", "");
	draw_logs(&page, samples);
	draw_row(&page, "%s", events->quorum);
	draw_row(&page, "%s", events->reach);
	rows = (size_t)MIN(page.rows_left, EVENTS_KEPT);
	shown = MIN(rows, events->cnt);
	for (size_t i = events->cnt - shown; i < events->cnt; i++)
		draw_row(&page, "%s", events->kept[i % EVENTS_KEPT]);
	printf(ERASE_BELOW);
}
