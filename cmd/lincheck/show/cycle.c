/* cycle: show the operations of a finding and the edges between them. */

#include <stdlib.h>
#include <string.h>

#include "inside.h"

#define UNIT		8		/* pixels a character, at most */
#define LEFT		44		/* of the boxes */
#define TOP		72
#define BOX		44		/* their height */
#define ROW		88
#define LINE		18

/* "read skew (G-single); read-atomic is the strongest level that holds" */
static void
put_heading(const struct report *p, FILE *out)
{
	const struct verdict_levels *t = &p->verdict->levels;

	fputs(p->verdict->anomaly, out);
	if (p->verdict->cycle.term[0] != '\0')
		fprintf(out, " (%s)", p->verdict->cycle.term);
	if (t->cnt > 0 && t->strongest == NULL)
		fprintf(out, "; no level %s", t->open ? "is known to hold" :
		    "holds");
	else if (t->cnt > 0)
		fprintf(out, "; %s is the strongest level %s", t->strongest,
		    t->open ? "known to hold" : "that holds");
}

/* "A  lines 3, 4, process 1", as a string in b. */
static const char *
title(const struct op_history *h, const struct finding_op *o, struct buf *b)
{
	b->len = 0;
	need(buf_printf(b, "%s  ", o->name));
	need(op_print_place(h, o->op, ", ", b));
	if (h->ops[o->op].proc != OP_NIL) {
		need(buf_put_str(b, ", process "));
		need(op_print(h->values, h->ops[o->op].proc, 20, b));
	}
	need(buf_put_byte(b, 0));
	return (const char *)b->data;
}

void
cycle_text(const struct report *p, FILE *out)
{
	const struct cycle *c = &p->verdict->cycle;
	const struct buf *words = p->verdict->words;
	struct buf b = { 0 };

	put_heading(p, out);
	fprintf(out, "\n");
	for (size_t i = 0; i < c->shown_cnt; i++)
		fprintf(out, "  %s: %.*s\n", title(p->h, &c->shown[i], &b),
		    (int)c->shown[i].text.len, c->shown[i].text.data);
	for (size_t i = 0; i < c->shown_cnt && c->shown[i].edge != NULL; i++)
		fprintf(out, "%s -> %s  %s\n", c->shown[i].name,
		    c->shown[(i + 1) % c->shown_cnt].name, c->shown[i].why);
	if (words->len > 0)
		fwrite(words->data, 1, words->len, out);
	if (c->by_time || p->faults->verbs.cnt > 0)
		timeline_text(p, out);
	buf_release(&b);
}

/* --- SVG: a column of boxes; the last arrow returns on the left ---------- */

static void
put_text(FILE *out, size_t x, size_t y, const char *style, const char *text)
{
	fprintf(out, "<text x=\"%zu\" y=\"%zu\"%s>", x, y, style);
	xml_write_text(out, text);
	fputs("</text>\n", out);
}

static void
draw_edge(const struct cycle *c, size_t i, FILE *out)
{
	const struct finding_op *o = &c->shown[i];
	const char *colour = strcmp(o->edge, "rw") == 0 ? "#c0392b" : "#333";
	size_t y = TOP + i * ROW + BOX;

	fprintf(out, "<g stroke=\"%s\" stroke-width=\"1.5\" fill=\"%s\">"
	    "<path fill=\"none\" d=\"M%d %zu ", colour, colour, LEFT + 24, y);
	if (i + 1 < c->shown_cnt)
		fprintf(out, "v%d\"/><path d=\"M%d %zu l-4 -9 h8 z\"/></g>\n",
		    ROW - BOX - 2, LEFT + 24, y + ROW - BOX - 2);
	else
		fprintf(out, "v34 H14 V%d H%d\"/><path d=\"M%d %d l-9 -4 v8 z\"/>"
		    "</g>\n", TOP + BOX / 2, LEFT - 2, LEFT - 2, TOP + BOX / 2);
	fprintf(out, "<text x=\"%d\" y=\"%zu\" fill=\"%s\">%s: ", LEFT + 36,
	    y + 26, colour, o->edge);
	xml_write_text(out, o->why);
	fputs("</text>\n", out);
}

static char *
as_string(const struct buf *text, struct buf *b)
{
	b->len = 0;
	need(buf_put(b, text->data, text->len));
	need(buf_put_byte(b, 0));
	return (char *)b->data;
}

static size_t
larger(size_t a, size_t b)
{
	return a > b ? a : b;
}

void
cycle_svg(const struct report *p, FILE *out)
{
	const struct cycle *c = &p->verdict->cycle;
	size_t box = 0, columns = 96, y = TOP, lines = 0, width, height;
	struct buf b = { 0 };
	char *rest, *line;

	for (size_t i = 0; i < c->shown_cnt; i++) {
		const struct finding_op *o = &c->shown[i];

		box = larger(box, larger(strlen(title(p->h, o, &b)), o->text.len));
		columns = larger(columns, larger(box, strlen(o->why) + 10));
	}
	rest = as_string(p->verdict->words, &b);
	for (; (line = strsep(&rest, "\n")) != NULL; lines++)
		columns = larger(columns, strlen(line));
	width = LEFT + (columns + 4) * UNIT;
	height = TOP + c->shown_cnt * ROW + lines * LINE;
	fprintf(out, "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"%zu\" "
	    "height=\"%zu\" viewBox=\"0 0 %zu %zu\" "
	    "font-family=\"monospace\" font-size=\"12\">\n"
	    "<rect width=\"100%%\" height=\"100%%\" fill=\"white\"/>\n",
	    width, height, width, height);
	put_text(out, 14, 26, " font-weight=\"bold\"",
	    verdict_word(p->verdict).text);
	fputs("<text x=\"14\" y=\"46\">", out);
	put_heading(p, out);
	fputs("</text>\n", out);
	for (size_t i = 0; i < c->shown_cnt; i++, y += ROW) {
		fprintf(out, "<rect x=\"%d\" y=\"%zu\" width=\"%zu\" "
		    "height=\"%d\" rx=\"3\" fill=\"#cfe3f5\" stroke=\"#333\"/>\n",
		    LEFT, y, (box + 2) * UNIT, BOX);
		put_text(out, LEFT + UNIT, y + 17, " font-weight=\"bold\"",
		    title(p->h, &c->shown[i], &b));
		put_text(out, LEFT + UNIT, y + 35, "",
		    as_string(&c->shown[i].text, &b));
		if (c->shown[i].edge != NULL)
			draw_edge(c, i, out);
	}
	rest = as_string(p->verdict->words, &b);
	for (; (line = strsep(&rest, "\n")) != NULL && *line != '\0'; y += LINE)
		put_text(out, 14, y + 12, "", line);
	fputs("</svg>\n", out);
	buf_release(&b);
}
