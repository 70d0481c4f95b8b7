/*
 * diagram: draw the latest events as a space-time diagram, in text or SVG.
 * Time runs downwards, and each node that took part has a column.
 */

#include <inttypes.h>
#include <string.h>

#include "verb.h"
#include "lib/base/num.h"
#include "lib/base/utf8.h"

#define TEXT_COLS	80
#define TEXT_LEFT	10		/* The width of the time stamps. */
#define TEXT_ROWS	200U
#define COLUMN_WIDTH_MIN	4
#define COLUMN_WIDTH_MAX	24
#define SVG_ROWS	1000U
#define SVG_COLUMN	160
#define SVG_LEFT	90
#define SVG_ROW		22

struct drawing {
	struct net *net;
	/* The column of each node, counted from 1; 0 if it is not drawn. */
	unsigned int column_of[NETCTL_NODES_MAX + 1];
	unsigned int node_of[NETCTL_NODES_MAX + 2];
	unsigned int columns;
	uint64_t from, to;		/* The range of the events to draw. */
};

static const struct trace_event *
get_event(const struct drawing *drawing, uint64_t i)
{
	return &drawing->net->trace->events[i % TRACE_RING_LEN];
}

static void
add_node_column(struct drawing *drawing, unsigned int node,
    unsigned int columns_max)
{
	if (drawing->column_of[node] != 0 || drawing->columns == columns_max)
		return;
	drawing->column_of[node] = ++drawing->columns;
	drawing->node_of[drawing->columns] = node;
}

static void
select_rows_and_columns(struct drawing *drawing, struct net *net, uint64_t rows,
    unsigned int columns_max)
{
	bool has_events[NETCTL_NODES_MAX + 1] = { false }, all = true;
	uint64_t kept;

	memset(drawing, 0, sizeof(*drawing));
	drawing->net = net;
	drawing->to = net->trace->events_cnt;
	kept = net->trace->events_cnt < TRACE_RING_LEN ?
	    net->trace->events_cnt : TRACE_RING_LEN;
	drawing->from = net->trace->events_cnt - (kept < rows ? kept : rows);
	for (uint64_t i = drawing->from; i < drawing->to; i++)
		if (get_event(drawing, i)->kind != TRACE_VERB) {
			has_events[get_event(drawing, i)->from] = true;
			has_events[get_event(drawing, i)->to] = true;
			all = net->nodes_cnt <= 6;
		}
	for (unsigned int i = 1; i < net->nodes_cnt; i++)
		if (has_events[i] || all)
			add_node_column(drawing, i, columns_max);
	if (has_events[NODE_UNKNOWN])
		add_node_column(drawing, NODE_UNKNOWN, columns_max);
}

static bool
is_connection_attempt(const struct trace_event *event)
{
	return event->kind == TRACE_OPEN || event->kind == TRACE_DEFERRED;
}

static bool
is_undelivered(const struct trace_event *event)
{
	return event->kind == TRACE_HELD || event->kind == TRACE_DROPPED ||
	    event->kind == TRACE_DEFERRED;
}

static void
format_event_label(const struct trace_event *event, char *text, size_t len,
    bool brief)
{
	char size[24], late[24] = "";
	char times[24] = "";

	(void)num_format_size(event->bytes, size, sizeof(size));
	if (event->times > 1 && !brief)
		(void)snprintf(times, sizeof(times), " x%" PRIu64,
		    event->times);
	if (event->kind == TRACE_BYTES && event->times == 1 &&
	    event->at_ns - event->sent_ns >= NUM_NS_PER_MS && !brief)
		(void)num_format_duration((event->at_ns - event->sent_ns) /
		    NUM_NS_PER_MS * NUM_NS_PER_MS, late, sizeof(late));
	switch (event->kind) {
	case TRACE_HELD:
		(void)snprintf(text, len, "%s%s%s", brief ? "" : "held ",
		    size, times);
		break;
	case TRACE_DROPPED:
		(void)snprintf(text, len, "%s%s%s", brief ? "" : "lost ",
		    size, times);
		break;
	case TRACE_OPEN:
		(void)snprintf(text, len, brief ? "#%" PRIu64 :
		    "open #%" PRIu64, event->ordinal);
		break;
	case TRACE_DEFERRED:
		(void)snprintf(text, len, brief ? "#%" PRIu64 :
		    "held #%" PRIu64, event->ordinal);
		break;
	case TRACE_RESET:
		(void)snprintf(text, len, brief ? "R%" PRIu64 :
		    "reset #%" PRIu64, event->ordinal);
		break;
	default:
		(void)snprintf(text, len, "%s%s%s%s", size, times,
		    late[0] != '\0' ? " +" : "", late);
		break;
	}
}

/* --- text -------------------------------------------------------------- */

static void
draw_text_arrow(char *row, const struct trace_event *event, int a, int b)
{
	int lo = a < b ? a : b, hi = a < b ? b : a, gap = hi - lo - 1, at;
	char label[64];
	char shaft = is_connection_attempt(event) ? '.' : '-';
	size_t len;

	for (int x = lo + 1; x < hi; x++)
		row[x] = shaft;
	row[a < b ? hi - 1 : lo + 1] = a < b ? '>' : '<';
	if (is_undelivered(event) || event->kind == TRACE_RESET)
		row[a < b ? hi - 1 : lo + 1] = 'x';
	format_event_label(event, label, sizeof(label), false);
	len = strlen(label);
	if ((int)len > gap - 4) {
		format_event_label(event, label, sizeof(label), true);
		len = strlen(label);
	}
	if ((int)len > gap - 2)
		return;
	at = lo + 1 + (gap - (int)len) / 2;
	if (a < b && at + (int)len > hi - 1)
		at = hi - 1 - (int)len;
	memcpy(row + at, label, len);
}

static void
format_text_row(const struct drawing *drawing, int column_width,
    const struct trace_event *event, char *row)
{
	double t = (double)(event->at_ns - drawing->net->start_ns) / 1e9;
	char time[TEXT_LEFT + 16];
	int column_x[NETCTL_NODES_MAX + 2];
	size_t len;

	memset(row, ' ', TEXT_COLS);
	row[TEXT_COLS] = '\0';
	(void)snprintf(time, sizeof(time), "%*.3f", TEXT_LEFT - 2, t);
	memcpy(row, time, strlen(time) < TEXT_LEFT ? strlen(time) :
	    TEXT_LEFT);
	for (unsigned int i = 1; i <= drawing->columns; i++) {
		column_x[i] = TEXT_LEFT + (int)(i - 1) * column_width +
		    column_width / 2;
		row[column_x[i]] = '|';
	}
	if (event->kind == TRACE_VERB) {
		len = strlen(event->text);
		if (len > TEXT_COLS - TEXT_LEFT - 6)
			len = TEXT_COLS - TEXT_LEFT - 6;
		memcpy(row + TEXT_LEFT + 1, "== ", 3);
		memcpy(row + TEXT_LEFT + 4, event->text, len);
		row[TEXT_LEFT + 4 + len] = ' ';
	} else if (drawing->column_of[event->from] != 0 &&
	    drawing->column_of[event->to] != 0) {
		draw_text_arrow(row, event,
		    column_x[drawing->column_of[event->from]],
		    column_x[drawing->column_of[event->to]]);
	}
	for (len = TEXT_COLS; len > 0 && row[len - 1] == ' '; len--)
		row[len - 1] = '\0';
}

static void
draw_text_diagram(struct net *net, struct answer *answer)
{
	unsigned int columns_max = (TEXT_COLS - TEXT_LEFT) / COLUMN_WIDTH_MIN;
	struct drawing drawing;
	char row[TEXT_COLS + 1];
	const char *name;
	int column_width, x;
	size_t len;

	select_rows_and_columns(&drawing, net, TEXT_ROWS, columns_max);
	if (drawing.columns == 0) {
		answer_add_line(answer, "nothing was seen yet");
		return;
	}
	column_width = (TEXT_COLS - TEXT_LEFT) / (int)drawing.columns;
	if (column_width > COLUMN_WIDTH_MAX)
		column_width = COLUMN_WIDTH_MAX;
	if (drawing.from > 0)
		answer_add_line(answer, "%" PRIu64 " earlier events",
		    drawing.from);
	memset(row, ' ', TEXT_COLS);
	for (unsigned int i = 1; i <= drawing.columns; i++) {
		name = net->nodes[drawing.node_of[i]]->name;
		len = strlen(name);
		if ((int)len > column_width - 1)
			len = (size_t)column_width - 1;
		x = TEXT_LEFT + (int)(i - 1) * column_width + column_width / 2 -
		    (int)len / 2;
		memcpy(row + x, name, len);
	}
	for (len = TEXT_COLS; len > 0 && row[len - 1] == ' '; len--)
		;
	answer_add_line(answer, "%.*s", (int)len, row);
	for (uint64_t i = drawing.from; i < drawing.to; i++) {
		format_text_row(&drawing, column_width, get_event(&drawing, i),
		    row);
		answer_add_line(answer, "%s", row);
	}
}

/* --- SVG --------------------------------------------------------------- */

static const char *
choose_colour(enum trace_kind kind)
{
	switch (kind) {
	case TRACE_HELD: case TRACE_DEFERRED:
		return "#c60";
	case TRACE_DROPPED: case TRACE_RESET:
		return "#c00";
	case TRACE_OPEN:
		return "#999";
	default:
		return "#036";
	}
}

static void
draw_svg_text(struct answer *answer, int x, int y, const char *anchor,
    const char *text)
{
	struct buf b = { 0 };
	size_t len;
	int rc = 0;

	for (; rc == 0 && *text != '\0'; text += len > 0 ? len : 1) {
		/*
		 * Skip invalid UTF-8, which would make the whole file invalid
		 * XML.
		 */
		len = utf8_char_len(text, strlen(text));
		if (*text == '<' || *text == '>' || *text == '&')
			rc = buf_printf(&b, "&#%d;", *text);
		else
			rc = buf_put(&b, text, len);
	}
	if (rc == -1)
		answer_add_buf(answer, rc, &b);
	else
		answer_add_line(answer,
		    "<text x=\"%d\" y=\"%d\" text-anchor=\"%s\">%.*s" "</text>",
		    x, y, anchor, (int)b.len, (char *)b.data);
	buf_release(&b);
}

static void
draw_svg_event(const struct drawing *drawing, const struct trace_event *event,
    int y, int width, struct answer *answer)
{
	char label[64];
	int x1, x2, end;

	(void)snprintf(label, sizeof(label), "%.3f",
	    (double)(event->at_ns - drawing->net->start_ns) / 1e9);
	draw_svg_text(answer, SVG_LEFT - 20, y + 4, "end", label);
	if (event->kind == TRACE_VERB) {
		answer_add_line(answer, "<rect x=\"%d\" y=\"%d\" width=\"%d\" "
		    "height=\"%d\" fill=\"#fd8\" opacity=\"0.6\"/>",
		    SVG_LEFT - 10, y - 8, width - SVG_LEFT, SVG_ROW - 6);
		draw_svg_text(answer, SVG_LEFT, y + 4, "start", event->text);
		return;
	}
	if (drawing->column_of[event->from] == 0 ||
	    drawing->column_of[event->to] == 0)
		return;
	x1 = SVG_LEFT +
	    (int)(drawing->column_of[event->from] - 1) * SVG_COLUMN +
	    SVG_COLUMN / 2;
	x2 = SVG_LEFT + (int)(drawing->column_of[event->to] - 1) * SVG_COLUMN +
	    SVG_COLUMN / 2;
	end = is_undelivered(event) ? x1 + (x2 - x1) * 2 / 3 : x2;
	answer_add_line(answer, "<line x1=\"%d\" y1=\"%d\" x2=\"%d\" y2=\"%d\" "
	    "stroke=\"%s\"%s marker-end=\"url(#%s)\"/>", x1, y - 2, end, y + 6,
	    choose_colour(event->kind), is_connection_attempt(event) ?
	    " stroke-dasharray=\"3 3\"" : "", end == x2 ? "a" : "x");
	format_event_label(event, label, sizeof(label), false);
	draw_svg_text(answer, (x1 + end) / 2, y - 2, "middle", label);
}

static void
draw_svg(struct net *net, struct answer *answer)
{
	struct drawing drawing;
	int width, height, y = 60;

	select_rows_and_columns(&drawing, net, SVG_ROWS, NETCTL_NODES_MAX);
	/* The label of a verb needs the width of two columns. */
	width = SVG_LEFT +
	    (int)(drawing.columns > 2 ? drawing.columns : 2) * SVG_COLUMN + 20;
	height = 80 + (int)(drawing.to - drawing.from) * SVG_ROW;
	answer_add_line(answer,
	    "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"%d\" "
	    "height=\"%d\" font-family=\"monospace\" font-size=\"11\">", width,
	    height);
	answer_add_line(answer, "<defs><marker id=\"a\" markerWidth=\"8\" "
	    "markerHeight=\"8\" refX=\"7\" refY=\"3\" orient=\"auto\">"
	    "<path d=\"M0,0 L7,3 L0,6 z\"/></marker><marker id=\"x\" "
	    "markerWidth=\"8\" markerHeight=\"8\" refX=\"4\" refY=\"4\">"
	    "<path d=\"M1,1 L7,7 M7,1 L1,7\" stroke=\"#c00\"/></marker>"
	    "</defs>");
	answer_add_line(answer,
	    "<rect width=\"100%%\" height=\"100%%\" fill=\"#fff\"/>");
	if (drawing.from > 0) {
		char more[48];

		(void)snprintf(more, sizeof(more), "%" PRIu64
		    " earlier events", drawing.from);
		draw_svg_text(answer, 10, 15, "start", more);
	}
	for (unsigned int i = 1; i <= drawing.columns; i++) {
		int x = SVG_LEFT + (int)(i - 1) * SVG_COLUMN + SVG_COLUMN / 2;

		draw_svg_text(answer, x, 34, "middle",
		    net->nodes[drawing.node_of[i]]->name);
		answer_add_line(answer,
		    "<line x1=\"%d\" y1=\"42\" x2=\"%d\" y2=\"%d\" "
		    "stroke=\"#bbb\"/>", x, x, height - 10);
	}
	for (uint64_t i = drawing.from; i < drawing.to; i++, y += SVG_ROW)
		draw_svg_event(&drawing, get_event(&drawing, i), y, width,
		    answer);
	answer_add_line(answer, "</svg>");
}

void
verb_diagram(struct net *net, const struct netctl *command,
    struct answer *answer)
{
	if (command->what == NETCTL_SVG)
		draw_svg(net, answer);
	else
		draw_text_diagram(net, answer);
}
