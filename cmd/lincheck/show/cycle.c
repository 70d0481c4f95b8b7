/* cycle: show the operations of a finding and the edges between them. */

#include <stdlib.h>
#include <string.h>

#include "inside.h"

/* These lengths are in pixels.  No character is wider than LETTER_WIDTH. */
#define LETTER_WIDTH	8
#define LEFT		44
#define TOP		72
#define BOX_HEIGHT	44
#define ROW_HEIGHT	88
#define LINE_HEIGHT	18

/*
 * Print a heading such as "read skew (G-single); read-atomic is the strongest
 * level that holds".
 */
static void
put_heading(const struct report *report, FILE *out)
{
	const struct verdict_levels *levels = &report->verdict->levels;

	fputs(report->verdict->anomaly, out);
	if (report->verdict->cycle.term[0] != '\0')
		fprintf(out, " (%s)", report->verdict->cycle.term);
	if (levels->cnt > 0 && levels->strongest == NULL)
		fprintf(out, "; no level %s",
		    levels->open ? "is known to hold" : "holds");
	else if (levels->cnt > 0)
		fprintf(out, "; %s is the strongest level %s",
		    levels->strongest,
		    levels->open ? "known to hold" : "that holds");
}

/* Return a title such as "A lines 3, 4, process 1", which is stored in buf. */
static const char *
format_op_title(const struct op_history *history,
    const struct finding_op *shown, struct buf *buf)
{
	buf->len = 0;
	need(buf_printf(buf, "%s  ", shown->name));
	need(op_print_line_numbers(history, shown->op, ", ", buf));
	if (history->ops[shown->op].proc != OP_NIL) {
		need(buf_put_str(buf, ", process "));
		need(op_print(history->values, history->ops[shown->op].proc, 20,
		    buf));
	}
	need(buf_put_byte(buf, 0));
	return (const char *)buf->data;
}

void
cycle_print_text(const struct report *report, FILE *out)
{
	const struct cycle *cycle = &report->verdict->cycle;
	const struct buf *words = report->verdict->words;
	struct buf buf = { 0 };

	put_heading(report, out);
	fprintf(out, "\n");
	for (size_t i = 0; i < cycle->shown_cnt; i++)
		fprintf(out, "  %s: %.*s\n",
		    format_op_title(report->history, &cycle->shown[i], &buf),
		    (int)cycle->shown[i].text.len, cycle->shown[i].text.data);
	for (size_t i = 0; i < cycle->shown_cnt && cycle->shown[i].edge != NULL;
	    i++)
		fprintf(out, "%s -> %s  %s\n", cycle->shown[i].name,
		    cycle->shown[(i + 1) % cycle->shown_cnt].name,
		    cycle->shown[i].why);
	if (words->len > 0)
		fwrite(words->data, 1, words->len, out);
	if (cycle->by_time || report->faults->verbs.cnt > 0)
		timeline_draw_text(report, out);
	buf_release(&buf);
}

/* --- SVG: a column of boxes; the last arrow returns on the left ---------- */

static void
draw_svg_text(FILE *out, size_t x, size_t y, const char *style,
    const char *text)
{
	fprintf(out, "<text x=\"%zu\" y=\"%zu\"%s>", x, y, style);
	xml_write_text(out, text);
	fputs("</text>\n", out);
}

static void
draw_edge(const struct cycle *cycle, size_t i, FILE *out)
{
	const struct finding_op *shown = &cycle->shown[i];
	const char *colour = strcmp(shown->edge, "rw") == 0 ? "#c0392b" :
	    "#333";
	size_t y = TOP + i * ROW_HEIGHT + BOX_HEIGHT;

	fprintf(out, "<g stroke=\"%s\" stroke-width=\"1.5\" fill=\"%s\">"
	    "<path fill=\"none\" d=\"M%d %zu ", colour, colour, LEFT + 24, y);
	if (i + 1 < cycle->shown_cnt)
		fprintf(out, "v%d\"/><path d=\"M%d %zu l-4 -9 h8 z\"/></g>\n",
		    ROW_HEIGHT - BOX_HEIGHT - 2, LEFT + 24,
		    y + ROW_HEIGHT - BOX_HEIGHT - 2);
	else
		fprintf(out,
		    "v34 H14 V%d H%d\"/><path d=\"M%d %d l-9 -4 v8 z\"/>"
		    "</g>\n", TOP + BOX_HEIGHT / 2, LEFT - 2, LEFT - 2,
		    TOP + BOX_HEIGHT / 2);
	fprintf(out, "<text x=\"%d\" y=\"%zu\" fill=\"%s\">%s: ", LEFT + 36,
	    y + 26, colour, shown->edge);
	xml_write_text(out, shown->why);
	fputs("</text>\n", out);
}

static char *
copy_as_string(const struct buf *text, struct buf *buf)
{
	buf->len = 0;
	need(buf_put(buf, text->data, text->len));
	need(buf_put_byte(buf, 0));
	return (char *)buf->data;
}

static size_t
max_size(size_t first, size_t second)
{
	return first > second ? first : second;
}

void
cycle_draw_svg(const struct report *report, FILE *out)
{
	const struct cycle *cycle = &report->verdict->cycle;
	size_t box = 0, columns = 96, y = TOP, lines = 0, width, height;
	struct buf buf = { 0 };
	char *rest, *line;

	for (size_t i = 0; i < cycle->shown_cnt; i++) {
		const struct finding_op *shown = &cycle->shown[i];

		box = max_size(box,
		    max_size(strlen(format_op_title(report->history,
		    shown, &buf)), shown->text.len));
		columns =
		    max_size(columns, max_size(box, strlen(shown->why) + 10));
	}
	rest = copy_as_string(report->verdict->words, &buf);
	for (; (line = strsep(&rest, "\n")) != NULL; lines++)
		columns = max_size(columns, strlen(line));
	width = LEFT + (columns + 4) * LETTER_WIDTH;
	height = TOP + cycle->shown_cnt * ROW_HEIGHT + lines * LINE_HEIGHT;
	fprintf(out, "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"%zu\" "
	    "height=\"%zu\" viewBox=\"0 0 %zu %zu\" "
	    "font-family=\"monospace\" font-size=\"12\">\n"
	    "<rect width=\"100%%\" height=\"100%%\" fill=\"white\"/>\n",
	    width, height, width, height);
	draw_svg_text(out, 14, 26, " font-weight=\"bold\"",
	    verdict_word(report->verdict).text);
	fputs("<text x=\"14\" y=\"46\">", out);
	put_heading(report, out);
	fputs("</text>\n", out);
	for (size_t i = 0; i < cycle->shown_cnt; i++, y += ROW_HEIGHT) {
		fprintf(out, "<rect x=\"%d\" y=\"%zu\" width=\"%zu\" "
		    "height=\"%d\" rx=\"3\" fill=\"#cfe3f5\" stroke=\"#333\"/>\n",
		    LEFT, y, (box + 2) * LETTER_WIDTH, BOX_HEIGHT);
		draw_svg_text(out, LEFT + LETTER_WIDTH, y + 17,
		    " font-weight=\"bold\"",
		    format_op_title(report->history, &cycle->shown[i], &buf));
		draw_svg_text(out, LEFT + LETTER_WIDTH, y + 35, "",
		    copy_as_string(&cycle->shown[i].text, &buf));
		if (cycle->shown[i].edge != NULL)
			draw_edge(cycle, i, out);
	}
	rest = copy_as_string(report->verdict->words, &buf);
	for (; (line = strsep(&rest, "\n")) != NULL && *line != '\0';
	    y += LINE_HEIGHT)
		draw_svg_text(out, 14, y + 12, "", line);
	fputs("</svg>\n", out);
	buf_release(&buf);
}
