/*
 * overview_plot: draw a whole history, with a lane for each node.  An operation
 * is a dot: to the right by its start, and upwards by its latency.
 *
 * Dots fall into the cells of a grid, and each cell is drawn once, so the size
 * of the picture does not grow with the number of operations.
 */

#include "overview_plot.h"

#include <sys/param.h>

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define LEGEND_Y	20
#define AXIS		44
/* The top rows of a lane are for operations that got no answer. */
#define OPEN_ROWS	8
#define RINGS_MAX	16

/* Of the operations in one cell, the one with the highest mark shows. */
enum mark { MARK_NONE, MARK_FAILED, MARK_READ, MARK_WRITE, MARK_OPEN,
	MARK_LOST, MARKS };

static const struct {
	const char *name, *colour;
	int size;
} marks[MARKS] = {
	[MARK_FAILED] = { "failed", "#999", 2 },
	[MARK_READ] = { "read", "#6cc0f0", 2 },
	[MARK_WRITE] = { "write", "#14427a", 2 },
	[MARK_OPEN] = { "indeterminate", "#e69500", 5 },
	[MARK_LOST] = { "acknowledged, then lost", "#d7191c", 3 },
};

#define RING_STYLE	"r=\"6\" fill=\"none\" stroke=\"#000\""

/* --- lanes --------------------------------------------------------------- */

/* Return the length of the name without a last ".NUMBER", or 0. */
static size_t
len_without_number(const char *name, size_t len)
{
	size_t end = len;

	while (end > 0 && isdigit((unsigned char)name[end - 1]))
		end--;
	if (end == len || end == 0 || name[end - 1] != '.')
		return 0;
	return end - 1;
}

/*
 * Name the lane of a process.  A client such as "n1.4.2" belongs to the lane of
 * its node, n1.  Any other process has a lane of its own.
 */
static void
name_lane(const struct op_history *history, uint32_t process, struct buf *name)
{
	size_t len;
	const char *text = op_text(history->values, process, &len);
	size_t node_len =
	    len_without_number(text, len_without_number(text, len));

	if (node_len > 0) {
		need(op_print_text(text, node_len, false, NAME_MAX_LEN, name));
	} else {
		need(buf_put_str(name, "process "));
		need(op_print(history->values, process, NAME_MAX_LEN / 2,
		    name));
	}
	need(buf_put_byte(name, '\0'));
}

static int
find_or_add_lane(struct overview *view, const char *name)
{
	int lane = 0;

	for (; lane < view->lanes_cnt; lane++)
		if (strcmp(view->lanes[lane].name, name) == 0)
			return lane;
	if (lane == LANES_MAX) {
		lane--;
		name = OTHERS;
	} else {
		view->lanes_cnt++;
	}
	(void)strlcpy(view->lanes[lane].name, name,
	    sizeof(view->lanes[lane].name));
	return lane;
}

static int
lane_of_op(struct overview *view, const struct op *op)
{
	uint8_t *known = &view->lane_of_process[op->proc];
	struct buf name = { 0 };

	if (*known == 0) {
		name_lane(view->report->history, op->proc, &name);
		*known =
		    (uint8_t)(find_or_add_lane(view, (char *)name.data) + 1);
		buf_release(&name);
	}
	return *known - 1;
}

static int
compare_lanes(const void *a, const void *b)
{
	const struct lane *x = a, *y = b;

	return strverscmp(x->name, y->name);
}

/* Make the lanes, in the order of their names. */
static void
choose_lanes(struct overview *view)
{
	const struct op_history *history = view->report->history;
	size_t named_cnt;

	for (size_t i = 0; i < history->cnt; i++)
		(void)lane_of_op(view, &history->ops[i]);
	named_cnt = (size_t)view->lanes_cnt;
	if (strcmp(view->lanes[LANES_MAX - 1].name, OTHERS) == 0)
		named_cnt--;
	qsort(view->lanes, named_cnt, sizeof(*view->lanes), compare_lanes);
	memset(view->lane_of_process, 0, op_values_count(history->values));
}

/* --- scales -------------------------------------------------------------- */

static double
log10_of_latency(const struct op *op)
{
	return log10(fmax((double)op->ret - (double)op->call, 1));
}

static void
choose_latency_range(struct overview *view)
{
	const struct op_history *history = view->report->history;
	double low = INFINITY, high = 0;

	for (size_t i = 0; i < history->cnt; i++) {
		if (history->ops[i].ret == OP_NEVER)
			continue;
		low = fmin(low, log10_of_latency(&history->ops[i]));
		high = fmax(high, log10_of_latency(&history->ops[i]));
	}
	view->low = (int)fmin(low, high);
	view->high = (int)high + 1;
}

static int
row_of_latency(const struct overview *view, double logarithm)
{
	double share = (view->high - logarithm) / (view->high - view->low);

	return OPEN_ROWS + (int)(share * (LANE_ROWS - OPEN_ROWS - 1));
}

static int
row_of_op(const struct overview *view, const struct op *op)
{
	if (op->ret == OP_NEVER)
		return 0;
	return row_of_latency(view, log10_of_latency(op));
}

static int
y_of_row(const struct overview *view, int lane, int row)
{
	return top_of_lane(view, lane) +
	    lane_header_height(&view->lanes[lane]) + row * CELL;
}

/* A transaction is a list of steps, or a text such as "r x;append y 1". */
static bool
has_only_reads(const struct op_values *values, uint32_t txn)
{
	size_t steps_cnt, len;
	const uint32_t *steps = op_items(values, txn, &steps_cnt);
	const char *text = op_text(values, txn, &len);

	for (size_t i = 0; i < steps_cnt; i++) {
		const uint32_t *words = op_items(values, steps[i], &len);

		if (len > 0 && *op_text(values, words[0], &len) != 'r')
			return false;
	}
	for (;; text += strcspn(text, ";")) {
		text += strspn(text, "; ");
		if (*text != 'r')
			return *text == '\0';
	}
}

static bool
is_read(const struct op_history *history, const struct op *op)
{
	enum op_fn fn = op_fn(history->values, op->f);

	if (fn == OP_TXN)
		return has_only_reads(history->values, op->arg);
	return fn == OP_READ || fn == OP_GET || fn == OP_DEQUEUE ||
	    fn == OP_POP || fn == OP_DRAIN;
}

static enum mark
choose_dot_style(const struct report *report, size_t index)
{
	const struct finding_items *items = report->verdict->items;
	const struct op *op = &report->history->ops[index];

	if (items != NULL && items->is_lost[index])
		return MARK_LOST;
	if (op->class == OP_FAIL)
		return MARK_FAILED;
	if (op->class == OP_INFO)
		return MARK_OPEN;
	return is_read(report->history, op) ? MARK_READ : MARK_WRITE;
}

static void
plot_ops_on_grid(struct overview *view)
{
	const struct op_history *history = view->report->history;

	for (size_t i = 0; i < history->cnt; i++) {
		const struct op *op = &history->ops[i];
		struct lane *lane = &view->lanes[lane_of_op(view, op)];
		int column = column_of_time(view, op->call);
		uint8_t *cell = &lane->cells[row_of_op(view, op)][column];
		enum mark mark = choose_dot_style(view->report, i);

		if (mark > *cell)
			*cell = (uint8_t)mark;
	}
}

/* --- drawing ------------------------------------------------------------- */

/* Draw the name beside a symbol at x.  Returns where the next symbol goes. */
static int
draw_legend_name(FILE *out, int x, const char *name)
{
	xml_draw_text(out, x + 11, LEGEND_Y + 4, "", name);
	return x + 36 + LETTER_WIDTH * (int)strlen(name);
}

static void
draw_legend(const struct overview *view)
{
	FILE *out = view->out;
	int x = LEFT + 4;

	for (enum mark mark = MARK_NONE + 1; mark < MARKS; mark++) {
		if (mark == MARK_LOST && view->report->verdict->items == NULL)
			continue;
		fprintf(out, "<circle cx=\"%d\" cy=\"%d\" r=\"4\" "
		    "fill=\"%s\"/>", x, LEGEND_Y, marks[mark].colour);
		x = draw_legend_name(out, x, marks[mark].name);
	}
	if (view->report->verdict->answer == VERDICT_NO) {
		fprintf(out, "<circle cx=\"%d\" cy=\"%d\" " RING_STYLE "/>", x,
		    LEGEND_Y);
		x = draw_legend_name(out, x, "in the proof");
	}
	if (view->report->faults->known) {
		fprintf(out, "<rect x=\"%d\" y=\"%d\" width=\"12\" "
		    "height=\"12\" " BAND_STYLE "/>", x - 6, LEGEND_Y - 6);
		(void)draw_legend_name(out, x, "fault");
	}
}

static void
draw_faults(const struct overview *view, int bottom)
{
	size_t unlabelled_cnt = fault_bands_draw(view);
	char note[64];

	if (unlabelled_cnt == 0)
		return;
	(void)snprintf(note, sizeof(note), "no room to label %zu faults",
	    unlabelled_cnt);
	xml_draw_text(view->out, x_of_column(COLUMNS), bottom - 8,
	    "text-anchor=\"end\" fill=\"#54427e\"", note);
}

/* A history without times counts events instead of nanoseconds. */
static void
format_duration(const struct overview *view, double length, char *text,
    size_t size)
{
	static const char *const units[] = { "ns", "us", "ms", "s" };
	size_t unit = 0;

	if (!view->report->history->timed || length < 1) {
		(void)snprintf(text, size, "%.0f", length);
		return;
	}
	for (; length >= 1000 && unit < 3; unit++)
		length /= 1000;
	(void)snprintf(text, size, "%g %s", length, units[unit]);
}

static void
draw_grid_line(FILE *out, int y, const char *label)
{
	fprintf(out, "<path d=\"M%d %dh%d\" stroke=\"#ddd\"/>", LEFT, y,
	    COLUMNS * CELL);
	xml_draw_text(out, LEFT - 8, y + 4,
	    "text-anchor=\"end\" font-size=\"10\" fill=\"#666\"", label);
}

/* Each run of neighbouring cells is one stroke with round ends. */
static void
draw_dots(const struct overview *view, int lane, enum mark mark)
{
	int x = 0, y = 0;

	fprintf(view->out, "<path stroke=\"%s\" stroke-width=\"%d\" "
	    "stroke-linecap=\"round\" d=\"M0 0", marks[mark].colour,
	    marks[mark].size);
	for (int row = 0; row < LANE_ROWS; row++) {
		const uint8_t *cells = view->lanes[lane].cells[row];

		for (int last = 0; last < COLUMNS; last++) {
			int first = last;

			if (cells[first] != mark)
				continue;
			while (last + 1 < COLUMNS && cells[last + 1] == mark)
				last++;
			fprintf(view->out, "m%d %dh%d", x_of_column(first) - x,
			    y_of_row(view, lane, row) - y,
			    (last - first) * CELL);
			x = x_of_column(last);
			y = y_of_row(view, lane, row);
		}
	}
	fputs("\"/>\n", view->out);
}

static void
draw_lane(const struct overview *view, int lane)
{
	int step = 1 + (view->high - view->low) / 6;
	char label[32];

	fprintf(view->out, "<path d=\"M8 %dH%d\" stroke=\"#999\"/>",
	    top_of_lane(view, lane), x_of_column(COLUMNS));
	xml_draw_text(view->out, LANE_NAME_X, top_of_lane(view, lane) + LINE,
	    "font-weight=\"bold\"", view->lanes[lane].name);
	draw_grid_line(view->out, y_of_row(view, lane, 0), "no answer");
	for (int decade = view->low; decade <= view->high; decade += step) {
		format_duration(view, pow(10, decade), label, sizeof(label));
		draw_grid_line(view->out,
		    y_of_row(view, lane, row_of_latency(view, decade)), label);
	}
	for (enum mark mark = MARK_NONE + 1; mark < MARKS; mark++)
		draw_dots(view, lane, mark);
}

/* Return 1, 2 or 5 times a power of ten, for at most ten ticks. */
static double
choose_tick_interval(double length)
{
	double power = pow(10, floor(log10(fmax(length / 10, 1))));

	if (length <= 10 * power)
		return power;
	if (length <= 20 * power)
		return 2 * power;
	if (length <= 50 * power)
		return 5 * power;
	return 10 * power;
}

static void
draw_time_axis(const struct overview *view)
{
	double length = run_duration(view), tick = choose_tick_interval(length);
	int y = top_of_lane(view, view->lanes_cnt);
	const char *caption = "Each dot is an operation: its start runs to "
	    "the right, and its latency upwards.";
	char label[32];

	fprintf(view->out, "<path d=\"M8 %dH%d\" stroke=\"#999\"/>", y,
	    x_of_column(COLUMNS));
	for (int i = 0; i * tick <= length; i++) {
		int x = x_of_column((int)(i * tick / length * (COLUMNS - 1)));

		fprintf(view->out, "<path d=\"M%d %dv4\" stroke=\"#999\"/>", x,
		    y);
		format_duration(view, i * tick, label, sizeof(label));
		xml_draw_text(view->out, x, y + 17, "text-anchor=\"middle\"",
		    label);
	}
	if (!view->report->history->timed)
		caption = "Each dot is an operation: its start runs to the "
		    "right, and its length upwards, both counted in events.";
	xml_draw_text(view->out, LEFT, y + AXIS - 8, "fill=\"#666\"", caption);
}

static void
circle_op(struct overview *view, uint32_t index)
{
	const struct op *op = &view->report->history->ops[index];

	fprintf(view->out, "<circle cx=\"%d\" cy=\"%d\" " RING_STYLE "/>\n",
	    x_of_column(column_of_time(view, op->call)),
	    y_of_row(view, lane_of_op(view, op), row_of_op(view, op)));
}

static void
circle_proof_ops(struct overview *view)
{
	const struct verdict *verdict = view->report->verdict;

	for (size_t i = 0; i < MIN(verdict_proof_ops_cnt(verdict), RINGS_MAX);
	    i++)
		circle_op(view, verdict_proof_op(verdict, i));
}

void
overview_draw_svg(const struct report *report, FILE *out)
{
	struct overview *view = calloc(1, sizeof(*view));
	uint8_t *lanes =
	    calloc(op_values_count(report->history->values), sizeof(*lanes));
	int height;

	if (view == NULL || lanes == NULL)
		err(EX_OSERR, NULL);
	view->report = report;
	view->out = out;
	view->lane_of_process = lanes;
	view->summary = summarize_history(report->history);
	choose_lanes(view);
	choose_latency_range(view);
	plot_ops_on_grid(view);
	fault_bands_reserve_label_rows(view);
	height = top_of_lane(view, view->lanes_cnt) + AXIS;
	fprintf(out, "<svg id=\"run\" xmlns=\"http://www.w3.org/2000/svg\" "
	    "width=\"%d\" height=\"%d\" viewBox=\"0 0 %d %d\" "
	    "font-family=\"sans-serif\" font-size=\"12\">\n"
	    "<rect width=\"100%%\" height=\"100%%\" fill=\"white\"/>\n", WIDTH,
	    height, WIDTH, height);
	draw_legend(view);
	draw_faults(view, height);
	for (int lane = 0; lane < view->lanes_cnt; lane++)
		draw_lane(view, lane);
	draw_time_axis(view);
	circle_proof_ops(view);
	fputs("</svg>\n", out);
	free(lanes);
	free(view);
}
