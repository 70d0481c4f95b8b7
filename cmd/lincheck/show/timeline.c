/*
 * timeline: draw a few operations as a diagram with one row for each process.
 *
 * Columns show the order of calls and returns, not the time between them.  Bars
 * overlap exactly when the operations were concurrent.
 */

#include <sys/param.h>

#include <err.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"

#define COLUMNS		80
#define NAME_MAX_COLS	10
#define OPS_MAX		16	/* The most operations that are drawn. */
#define LIST_MAX	100	/* The most operations that are listed. */
#define LABEL_MAX	24
#define VALUE_MAX	200	/* A listed value is cut at this length. */
/* A label quotes this many bytes around the focus of a long result. */
#define FOCUS_MAX	6
#define DOTS		2	/* This many dots mark a shortened label. */
#define FAULTS_MAX	8	/* The most faults that are drawn, A to H. */
#define POINTS_MAX	(2 * OPS_MAX + FAULTS_MAX)

/* One operation in the diagram. */
struct bar {
	uint32_t op;
	int64_t call, ret;
	bool open, culprit;
	int from, to;			/* The indexes of its two points. */
	int row;
	char label[LABEL_MAX + 1];
	/* This shorter label is used if the full one does not fit. */
	char brief[LABEL_MAX + 1];
};

struct diagram {
	const struct report *report;
	struct bar bars[OPS_MAX];
	int bars_cnt, rows;
	size_t left_out;
	struct { char name[NAME_MAX_COLS + 1]; uint32_t proc; int last; }
	    row[OPS_MAX];
	/* The first of the faults_cnt faults that are drawn. */
	const struct fault_event *faults;
	/* fault_at has the index of each fault's point. */
	int faults_cnt, fault_at[FAULTS_MAX];
	int points;
	int column[POINTS_MAX + 1];	/* The column of each point. */
};

/* A moment that gets a column: a call, a return or a fault. */
struct point {
	int64_t at;
	int bar;			/* The index of its bar or fault. */
	enum { FAULT, CALL, RET } kind;
};

/*
 * Replace each non-ASCII character by "?", so that a byte is one column wide.
 */
static void
replace_non_ascii(char *s)
{
	char *out = s;

	for (; *s != '\0'; s++)
		if (((unsigned char)*s & 0xc0) != 0x80)
			*out++ = *s;
		else
			out[-1] = '?';
	*out = '\0';
}

/*
 * Copy text to a string of at most max characters.  Dots replace the middle of
 * a longer text, because values often differ only at their end.
 */
static void
shorten_text(char *to, const char *text, size_t max)
{
	size_t len = strlen(text), head, tail;

	if (len <= max) {
		memcpy(to, text, len + 1);
		return;
	}
	memset(to, '.', max);
	to[max] = '\0';
	if (max <= DOTS)
		return;
	tail = (max - DOTS) / 2;
	/* A very long value has lost its end already. */
	if (len > VALUE_MAX)
		tail = 0;
	head = max - DOTS - tail;
	memcpy(to, text, head);
	memcpy(to + max - tail, text + len - tail, tail);
}

/* Set both labels, such as "write 3" and "w3".  The heading names the key. */
static void
set_label(struct diagram *diagram, struct bar *bar)
{
	struct buf description = { 0 };
	struct op_history single_op_history = *diagram->report->history;
	struct op copy = diagram->report->history->ops[bar->op];
	struct op_focus focus = diagram->report->verdict->focus;
	char *text, *value;

	copy.key = OP_NIL;
	single_op_history.ops = &copy;
	need(op_describe(&single_op_history, 0, NULL, VALUE_MAX, &description));
	if (description.len > LABEL_MAX && focus.op == bar->op &&
	    focus.at > 0) {
		focus.op = 0;
		description.len = 0;
		need(op_describe(&single_op_history, 0, &focus, FOCUS_MAX,
		    &description));
	}
	need(buf_put_byte(&description, 0));
	text = (char *)description.data;
	replace_non_ascii(text);
	value = strstr(text, " -> ");
	if (value != NULL)
		memmove(value, value + 3, strlen(value + 3) + 1);
	else
		value = strchrnul(text, ' ');
	if (*value == ' ')
		value++;
	shorten_text(bar->label, text, LABEL_MAX);
	bar->brief[0] = text[0];
	shorten_text(bar->brief + 1, value, LABEL_MAX - 1);
	buf_release(&description);
}

/* Choose the bars of a window.  A long one keeps its end and its culprit. */
static void
make_bars_for_order_proof(struct diagram *diagram)
{
	const struct window *window = &diagram->report->verdict->window;
	size_t from = window->cnt > OPS_MAX ? window->cnt - OPS_MAX : 0;
	size_t culprit = window->cnt;

	diagram->left_out = from;
	for (size_t i = 0; i < from; i++)
		if (window->steps[i].op == window->culprit)
			culprit = i;
	for (size_t i = from; i < window->cnt; i++) {
		struct bar *bar = &diagram->bars[diagram->bars_cnt++];
		uint32_t index =
		    window->steps[i == from && culprit < from ? culprit : i].op;
		const struct op *op = &diagram->report->history->ops[index];

		*bar = (struct bar){ .op = index, .call = op->call,
		    .ret = op->ret, .open = op->ret == OP_NEVER,
		    .culprit = index == window->culprit };
		set_label(diagram, bar);
	}
}

/* Make a bar for each operation of a finding, labelled with its name. */
static void
make_bars_for_finding(struct diagram *diagram)
{
	const struct cycle *cycle = &diagram->report->verdict->cycle;

	for (size_t i = 0; i < cycle->shown_cnt && i < OPS_MAX; i++) {
		const struct op *op =
		    &diagram->report->history->ops[cycle->shown[i].op];
		struct bar *bar = &diagram->bars[diagram->bars_cnt++];

		*bar = (struct bar){ .op = cycle->shown[i].op, .call = op->call,
		    .ret = op->ret, .open = op->ret == OP_NEVER };
		(void)strlcpy(bar->label, cycle->shown[i].name,
		    sizeof(bar->label));
	}
	diagram->left_out = cycle->shown_cnt - (size_t)diagram->bars_cnt;
}

/* Return when the last item of the first series of lost items was added. */
static int64_t
find_end_time_of_first_loss(const struct op_history *history,
    const bool *is_lost)
{
	const struct op *last = NULL;

	for (size_t i = 0; i < history->cnt; i++) {
		const struct op *op = &history->ops[i];

		if (is_lost[i])
			last = op;
		else if (last != NULL && op->f == last->f && op->class == OP_OK)
			break;
	}
	return last != NULL ? last->call : OP_NEVER;
}

/*
 * Most violations show at once, in the last operation of their proof.  But a
 * missing item shows only in a final read, which may come many faults later.
 */
int64_t
estimate_violation_time(const struct report *report)
{
	const struct finding_items *items = report->verdict->items;
	int64_t first = INT64_MAX, last = INT64_MIN;

	for (size_t i = 0; i < verdict_proof_ops_cnt(report->verdict); i++) {
		int64_t call =
		    report->history->ops[verdict_proof_op(report->verdict,
		    i)].call;

		first = MIN(first, call);
		last = MAX(last, call);
	}
	if (items != NULL && items->lost > 0)
		return MIN(last,
		    find_end_time_of_first_loss(report->history,
		    items->is_lost));
	if (items != NULL && items->diverged > 0)
		return first;
	return last;
}

/*
 * Choose the faults to draw: those around the violation, but none after the end
 * of the diagram.
 */
static void
choose_faults(struct diagram *diagram)
{
	const struct fault_events *verbs = &diagram->report->faults->verbs;
	int64_t violation, end = INT64_MIN;
	size_t cnt = 0;

	for (int i = 0; i < diagram->bars_cnt; i++) {
		const struct bar *bar = &diagram->bars[i];

		end = MAX(end, bar->open ? bar->call : bar->ret);
	}
	while (cnt < verbs->cnt && verbs->list[cnt].at <= end)
		cnt++;
	if (cnt == 0)
		return;
	violation = estimate_violation_time(diagram->report);
	while (cnt > FAULTS_MAX &&
	    verbs->list[cnt - 1 - FAULTS_MAX / 2].at > violation)
		cnt--;
	diagram->faults_cnt = (int)MIN(cnt, FAULTS_MAX);
	diagram->faults = verbs->list + cnt - diagram->faults_cnt;
}

/* Give each process a row, and further rows if its operations overlap. */
static void
assign_rows(struct diagram *diagram)
{
	for (int i = 0; i < diagram->bars_cnt; i++) {
		struct bar *bar = &diagram->bars[i];
		uint32_t proc = diagram->report->history->ops[bar->op].proc;
		struct buf text = { 0 };
		int row;

		for (row = 0; row < diagram->rows; row++)
			if (diagram->row[row].proc == proc &&
			    !diagram->bars[diagram->row[row].last].open &&
			    diagram->bars[diagram->row[row].last].ret <
			    bar->call)
				break;
		if (row == diagram->rows) {
			diagram->rows++;
			diagram->row[row].proc = proc;
			if (op_print(diagram->report->history->values, proc,
			    VALUE_MAX, &text) == -1 ||
			    buf_put_byte(&text, 0) == -1)
				err(EX_OSERR, NULL);
			replace_non_ascii((char *)text.data);
			shorten_text(diagram->row[row].name, (char *)text.data,
			    NAME_MAX_COLS);
			buf_release(&text);
		}
		diagram->row[row].last = i;
		bar->row = row;
	}
}

static int
compare_points(const void *left, const void *right)
{
	const struct point *x = left, *y = right;

	if (x->at != y->at)
		return x->at < y->at ? -1 : 1;
	/* Calls come first, so that operations with equal times overlap. */
	if (x->kind != y->kind)
		return x->kind < y->kind ? -1 : 1;
	return x->bar - y->bar;
}

/* Sort the calls, returns and faults.  Indeterminate operations end last. */
static void
order_points(struct diagram *diagram)
{
	struct point points[POINTS_MAX] = { { 0 } };
	int cnt = 0;

	for (int i = 0; diagram->faults != NULL && i < diagram->faults_cnt; i++)
		points[cnt++] =
		    (struct point){ diagram->faults[i].at, i, FAULT };
	for (int i = 0; i < diagram->bars_cnt; i++) {
		points[cnt++] =
		    (struct point){ diagram->bars[i].call, i, CALL };
		if (!diagram->bars[i].open)
			points[cnt++] =
			    (struct point){ diagram->bars[i].ret, i, RET };
	}
	qsort(points, (size_t)cnt, sizeof(*points), compare_points);
	for (int i = 0; i < cnt; i++) {
		if (points[i].kind == FAULT)
			diagram->fault_at[points[i].bar] = i;
		else if (points[i].kind == RET)
			diagram->bars[points[i].bar].to = i;
		else
			diagram->bars[points[i].bar].from = i;
	}
	for (int i = 0; i < diagram->bars_cnt; i++)
		if (diagram->bars[i].open)
			diagram->bars[i].to = cnt;
	diagram->points = cnt + 1;
}

/*
 * Give each point a column, with as much room for labels as the width allows.
 */
static void
assign_columns(struct diagram *diagram, int width)
{
	int total;

	for (int i = 0; i < diagram->points; i++)
		diagram->column[i] = 2 * i;
	for (int to = 1; to < diagram->points; to++)
		for (int i = 0; i < diagram->bars_cnt; i++) {
			const struct bar *bar = &diagram->bars[i];
			int lack;

			if (bar->to != to)
				continue;
			lack = (int)strlen(bar->label) + 4 -
			    (diagram->column[bar->to] -
			    diagram->column[bar->from]);
			for (int j = to; lack > 0 && j < diagram->points; j++)
				diagram->column[j] += lack;
		}
	total = diagram->column[diagram->points - 1];
	if (total < width || total == 0)
		return;
	for (int i = 0; i < diagram->points; i++) {
		diagram->column[i] = diagram->column[i] * (width - 1) / total;
		if (i > 0 && diagram->column[i] <= diagram->column[i - 1])
			diagram->column[i] = diagram->column[i - 1] + 1;
	}
	for (int i = diagram->points - 1, most = width - 1; i >= 0; i--, most--)
		if (diagram->column[i] > most)
			diagram->column[i] = most;
}

static void
draw_text_bar(const struct diagram *diagram, const struct bar *bar, char *line)
{
	int from = diagram->column[bar->from], to = diagram->column[bar->to];
	int room = to - from - 1, len = (int)strlen(bar->label), at;
	char label[LABEL_MAX + 1];

	shorten_text(label, len <= room ? bar->label : bar->brief,
	    (size_t)room);
	len = (int)strlen(label);
	for (int i = from; i <= to; i++)
		line[i] = bar->culprit ? '!' : '-';
	line[from] = '|';
	line[to] = bar->open ? '?' : '|';
	at = from + 1 + (room - len) / 2;
	memcpy(line + at, label, (size_t)len);
}

/* Print the row of letters that mark the faults above the operations. */
static void
print_fault_marker_row(const struct diagram *diagram, int name_cols, FILE *out)
{
	int at = 0;

	if (diagram->faults_cnt == 0)
		return;
	fprintf(out, "%-*s  ", name_cols, "faults");
	for (int i = 0; i < diagram->faults_cnt; i++) {
		int column = diagram->column[diagram->fault_at[i]];

		fprintf(out, "%*s%c", column > at ? column - at : 0, "",
		    'A' + i);
		at = column + 1;
	}
	fprintf(out, "\n");
}

static const char *
get_time_unit(const struct report *report)
{
	return report->names_units ? " s" : "";
}

/* List each fault with its letter, and its time in seconds since "first". */
static void
print_fault_legend(const struct diagram *diagram, int64_t first, FILE *out)
{
	struct buf text = { 0 };

	for (int i = 0; i < diagram->faults_cnt; i++) {
		const struct fault_event *fault = &diagram->faults[i];

		text.len = 0;
		if (op_print_text(fault->text, strlen(fault->text), false,
		    VALUE_MAX, &text) == -1)
			err(EX_OSERR, NULL);
		fprintf(out, "  fault %c: %.*s [%.6f%s]\n", 'A' + i,
		    (int)text.len, text.data, (double)(fault->at - first) / 1e9,
		    get_time_unit(diagram->report));
	}
	buf_release(&text);
}

/* Print the start and end of an operation, in seconds since "first". */
static void
print_times(const struct op *op, int64_t first, const char *unit, FILE *out)
{
	double from = (double)(op->call - first) / 1e9;

	if (op->ret == OP_NEVER)
		fprintf(out, " [%.6f%s, ?]", from, unit);
	else
		fprintf(out, " [%.6f%s, %.6f%s]", from, unit,
		    (double)(op->ret - first) / 1e9, unit);
}

static void
list_operations(const struct diagram *diagram, FILE *out)
{
	const struct report *report = diagram->report;
	const struct window *window = &report->verdict->window;
	const struct op_focus *focus = &report->verdict->focus;
	size_t from = window->cnt > LIST_MAX ? window->cnt - LIST_MAX : 0;
	int64_t first = report->history->ops[window->steps[from].op].call;
	struct buf text = { 0 };

	print_fault_legend(diagram, first, out);
	if (from > 0)
		fprintf(out, "  (%zu before these)\n", from);
	for (size_t i = from; i < window->cnt; i++) {
		uint32_t index = window->steps[i].op;
		const struct op *op = &report->history->ops[index];

		text.len = 0;
		if (op_print_line_numbers(report->history, index, ", ",
		    &text) == -1 ||
		    buf_put_str(&text, ": ") == -1 ||
		    op_describe(report->history, index, focus, VALUE_MAX,
		    &text) == -1)
			err(EX_OSERR, NULL);
		fprintf(out, "  %.*s", (int)text.len, text.data);
		if (report->history->timed)
			print_times(op, first, get_time_unit(report), out);
		fprintf(out, "%s%s\n", op->ret == OP_NEVER ? " indeterminate" :
		    window->steps[i].optional ? " (may be left out)" : "",
		    index == window->culprit ? " <- no order from here on" :
		    "");
	}
	buf_release(&text);
}

static void
lay_out_diagram(struct diagram *diagram, const struct report *report,
    int columns, int *name_cols)
{
	*diagram = (struct diagram){ .report = report };
	if (report->verdict->proof == PROOF_CYCLE)
		make_bars_for_finding(diagram);
	else
		make_bars_for_order_proof(diagram);
	choose_faults(diagram);
	assign_rows(diagram);
	order_points(diagram);
	*name_cols = diagram->faults_cnt > 0 ? (int)strlen("faults") : 0;
	for (int row = 0; row < diagram->rows; row++)
		if ((int)strlen(diagram->row[row].name) > *name_cols)
			*name_cols = (int)strlen(diagram->row[row].name);
	assign_columns(diagram, columns - *name_cols - 2);
}

void
timeline_draw_text(const struct report *report, FILE *out)
{
	char line[COLUMNS + POINTS_MAX + 2];
	struct diagram diagram;
	int name_cols, end;

	lay_out_diagram(&diagram, report, COLUMNS, &name_cols);
	print_fault_marker_row(&diagram, name_cols, out);
	for (int row = 0; row < diagram.rows; row++) {
		memset(line, ' ', sizeof(line));
		for (int i = 0; i < diagram.bars_cnt; i++)
			if (diagram.bars[i].row == row)
				draw_text_bar(&diagram, &diagram.bars[i], line);
		for (end = sizeof(line) - 1; end > 0 && line[end - 1] == ' ';
		    end--)
			;
		fprintf(out, "%-*s  %.*s\n", name_cols, diagram.row[row].name,
		    end, line);
	}
	if (diagram.left_out > 0)
		fprintf(out, "  (the diagram leaves out %zu of them)\n",
		    diagram.left_out);
	if (report->verdict->proof == PROOF_CYCLE)
		print_fault_legend(&diagram, diagram.bars[0].call, out);
	else
		list_operations(&diagram, out);
	if (report->names_units && report->history->timed &&
	    (report->verdict->proof == PROOF_WINDOW || diagram.faults_cnt > 0))
		fputs("  (times count from the start of the first operation "
		    "listed)\n", out);
}

/* --- SVG ----------------------------------------------------------------- */

#define COLUMN_WIDTH		9	/* The width of a column, in pixels. */
#define ROW_HEIGHT		44	/* The height of a row, in pixels. */
#define LEFT		100
#define SVG_COLUMNS	1000	/* This is wide enough for all labels. */
/* The least width in pixels, which fits the longest name of an anomaly. */
#define HEADING_MIN	560

static void
draw_svg_bar(const struct diagram *diagram, const struct bar *bar, FILE *out)
{
	int x = LEFT + diagram->column[bar->from] * COLUMN_WIDTH,
	    y = 40 + bar->row * ROW_HEIGHT;
	int width = (diagram->column[bar->to] - diagram->column[bar->from]) *
	    COLUMN_WIDTH;

	fprintf(out,
	    "<rect x=\"%d\" y=\"%d\" width=\"%d\" height=\"26\" rx=\"3\""
	    " fill=\"%s\" stroke=\"#333\"%s><title>line %u</title></rect>\n", x,
	    y, width, bar->culprit ? "#f6b3a8" : "#cfe3f5",
	    bar->open ? " stroke-dasharray=\"4 3\"" : "",
	    diagram->report->history->ops[bar->op].call_line);
	fprintf(out, "<text x=\"%d\" y=\"%d\" text-anchor=\"middle\">",
	    x + width / 2, y + 17);
	xml_write_text(out, bar->label);
	fprintf(out, "</text>\n");
}

/* Draw a fault as a vertical line through all rows, with a caption below. */
static void
draw_fault(const struct diagram *diagram, int i, FILE *out)
{
	int x = LEFT + diagram->column[diagram->fault_at[i]] * COLUMN_WIDTH,
	    end = 44 + diagram->rows * ROW_HEIGHT;

	fprintf(out, "<line x1=\"%d\" y1=\"34\" x2=\"%d\" y2=\"%d\" "
	    "stroke=\"#c0392b\" stroke-dasharray=\"2 3\"/>\n"
	    "<text x=\"%d\" y=\"%d\" fill=\"#c0392b\">%c</text>\n"
	    "<text x=\"10\" y=\"%d\" fill=\"#c0392b\">%c: ", x, x, end,
	    x - 3, end + 12, 'A' + i, end + 30 + 16 * i, 'A' + i);
	xml_write_text(out, diagram->faults[i].text);
	fprintf(out, "</text>\n");
}

void
timeline_draw_svg(const struct report *report, FILE *out)
{
	struct diagram diagram;
	int name_cols, width;

	lay_out_diagram(&diagram, report, SVG_COLUMNS, &name_cols);
	width = LEFT + (diagram.column[diagram.points - 1] + 2) * COLUMN_WIDTH;
	if (width < HEADING_MIN)
		width = HEADING_MIN;
	fprintf(out, "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"%d\" "
	    "height=\"%d\" font-family=\"monospace\" font-size=\"12\">\n"
	    "<rect width=\"100%%\" height=\"100%%\" fill=\"white\"/>\n"
	    "<text x=\"10\" y=\"22\">%s: ", width,
	    50 + diagram.rows * ROW_HEIGHT + (diagram.faults_cnt > 0 ? 30 + 16 *
	    diagram.faults_cnt : 0), verdict_word(report->verdict).text);
	xml_write_text(out, report->verdict->anomaly);
	if (diagram.left_out > 0)
		fprintf(out, " (%zu operations before these)",
		    diagram.left_out);
	fprintf(out, "</text>\n");
	for (int row = 0; row < diagram.rows; row++) {
		fprintf(out, "<text x=\"10\" y=\"%d\">", 57 + row * ROW_HEIGHT);
		xml_write_text(out, diagram.row[row].name);
		fprintf(out, "</text>\n");
	}
	for (int i = 0; i < diagram.bars_cnt; i++)
		draw_svg_bar(&diagram, &diagram.bars[i], out);
	for (int i = 0; i < diagram.faults_cnt; i++)
		draw_fault(&diagram, i, out);
	fprintf(out, "</svg>\n");
}
