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
#define OPS_MAX		16		/* operations drawn */
#define LIST_MAX	100		/* operations listed */
#define LABEL_MAX	24
#define VALUE_MAX	200		/* bytes of a value that are listed */
#define FOCUS_MAX	6		/* bytes around a gap, in a label */
#define DOTS		2		/* where a label is shortened */
#define FAULTS_MAX	8		/* faults drawn, A to H */
#define POINTS_MAX	(2 * OPS_MAX + FAULTS_MAX)

struct bar {
	uint32_t op;
	int64_t call, ret;
	bool open, culprit;
	int from, to;			/* points, then columns */
	int row;
	char label[LABEL_MAX + 1];
	char brief[LABEL_MAX + 1];	/* where there is no room for it */
};

struct diagram {
	const struct report *p;
	struct bar bars[OPS_MAX];
	int bars_cnt, rows;
	size_t left_out;
	struct { char name[NAME_MAX_COLS + 1]; uint32_t proc; int last; }
	    row[OPS_MAX];
	const struct fault_event *faults;	/* the last of them */
	int faults_cnt, fault_at[FAULTS_MAX];	/* points */
	int points;
	int column[POINTS_MAX + 1];	/* of each point */
};

struct point {
	int64_t at;
	int bar;			/* or fault */
	enum { FAULT, CALL, RET } what;
};

/* A column a character: what is not ASCII becomes one question mark. */
static void
narrow(char *s)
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

/* "write 3" and "w3"; the heading names the key. */
static void
set_label(struct diagram *d, struct bar *b)
{
	struct buf t = { 0 };
	struct op_history one = *d->p->h;
	struct op copy = d->p->h->ops[b->op];
	struct op_focus focus = d->p->verdict->focus;
	char *text, *value;

	copy.key = OP_NIL;
	one.ops = &copy;
	need(op_describe(&one, 0, NULL, VALUE_MAX, &t));
	if (t.len > LABEL_MAX && focus.op == b->op && focus.at > 0) {
		focus.op = 0;
		t.len = 0;
		need(op_describe(&one, 0, &focus, FOCUS_MAX, &t));
	}
	need(buf_put_byte(&t, 0));
	text = (char *)t.data;
	narrow(text);
	value = strstr(text, " -> ");
	if (value != NULL)
		memmove(value, value + 3, strlen(value + 3) + 1);
	else
		value = strchrnul(text, ' ');
	if (*value == ' ')
		value++;
	shorten_text(b->label, text, LABEL_MAX);
	b->brief[0] = text[0];
	shorten_text(b->brief + 1, value, LABEL_MAX - 1);
	buf_release(&t);
}

/* Which part of a long window is drawn: the end, and the culprit. */
static void
take_bars(struct diagram *d)
{
	const struct window *w = &d->p->verdict->window;
	size_t from = w->cnt > OPS_MAX ? w->cnt - OPS_MAX : 0;
	size_t culprit = w->cnt;

	d->left_out = from;
	for (size_t i = 0; i < from; i++)
		if (w->steps[i].op == w->culprit)
			culprit = i;
	for (size_t i = from; i < w->cnt; i++) {
		struct bar *b = &d->bars[d->bars_cnt++];
		uint32_t op = w->steps[i == from && culprit < from ? culprit :
		    i].op;
		const struct op *o = &d->p->h->ops[op];

		*b = (struct bar){ .op = op, .call = o->call,
		    .ret = o->ret, .open = o->ret == OP_NEVER,
		    .culprit = op == w->culprit };
		set_label(d, b);
	}
}

/* The operations of a finding, by their names. */
static void
take_named_bars(struct diagram *d)
{
	const struct cycle *c = &d->p->verdict->cycle;

	for (size_t i = 0; i < c->shown_cnt && i < OPS_MAX; i++) {
		const struct op *o = &d->p->h->ops[c->shown[i].op];
		struct bar *b = &d->bars[d->bars_cnt++];

		*b = (struct bar){ .op = c->shown[i].op, .call = o->call,
		    .ret = o->ret, .open = o->ret == OP_NEVER };
		(void)strlcpy(b->label, c->shown[i].name, sizeof(b->label));
	}
	d->left_out = c->shown_cnt - (size_t)d->bars_cnt;
}

/* Return when the last item of the first series of lost items was added. */
static int64_t
find_end_of_loss(const struct op_history *h, const bool *is_lost)
{
	const struct op *last = NULL;

	for (size_t i = 0; i < h->cnt; i++) {
		const struct op *op = &h->ops[i];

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
timeline_find_violation(const struct report *p)
{
	const struct finding_items *items = p->verdict->items;
	int64_t first = INT64_MAX, last = INT64_MIN;

	for (size_t i = 0; i < verdict_proof_cnt(p->verdict); i++) {
		int64_t call = p->h->ops[verdict_proof_op(p->verdict, i)].call;

		first = MIN(first, call);
		last = MAX(last, call);
	}
	if (items != NULL && items->lost > 0)
		return MIN(last, find_end_of_loss(p->h, items->is_lost));
	if (items != NULL && items->diverged > 0)
		return first;
	return last;
}

/* Of the faults before the diagram ends, take those around the violation. */
static void
take_faults(struct diagram *d)
{
	const struct fault_events *verbs = &d->p->faults->verbs;
	int64_t violation, end = INT64_MIN;
	size_t cnt = 0;

	for (int i = 0; i < d->bars_cnt; i++) {
		const struct bar *b = &d->bars[i];

		end = MAX(end, b->open ? b->call : b->ret);
	}
	while (cnt < verbs->cnt && verbs->list[cnt].at <= end)
		cnt++;
	if (cnt == 0)
		return;
	violation = timeline_find_violation(d->p);
	while (cnt > FAULTS_MAX &&
	    verbs->list[cnt - 1 - FAULTS_MAX / 2].at > violation)
		cnt--;
	d->faults_cnt = (int)MIN(cnt, FAULTS_MAX);
	d->faults = verbs->list + cnt - d->faults_cnt;
}

/* A row for each process; another one when it overlaps itself. */
static void
set_rows(struct diagram *d)
{
	for (int i = 0; i < d->bars_cnt; i++) {
		struct bar *b = &d->bars[i];
		uint32_t proc = d->p->h->ops[b->op].proc;
		struct buf t = { 0 };
		int r;

		for (r = 0; r < d->rows; r++)
			if (d->row[r].proc == proc &&
			    !d->bars[d->row[r].last].open &&
			    d->bars[d->row[r].last].ret < b->call)
				break;
		if (r == d->rows) {
			d->rows++;
			d->row[r].proc = proc;
			if (op_print(d->p->h->values, proc, VALUE_MAX,
			    &t) == -1 || buf_put_byte(&t, 0) == -1)
				err(EX_OSERR, NULL);
			narrow((char *)t.data);
			shorten_text(d->row[r].name, (char *)t.data,
			    NAME_MAX_COLS);
			buf_release(&t);
		}
		d->row[r].last = i;
		b->row = r;
	}
}

static int
by_at(const void *a, const void *b)
{
	const struct point *x = a, *y = b;

	if (x->at != y->at)
		return x->at < y->at ? -1 : 1;
	/* What is at once overlaps: calls come before returns. */
	if (x->what != y->what)
		return x->what < y->what ? -1 : 1;
	return x->bar - y->bar;
}

/* Calls and returns in order; those of open operations behind all. */
static void
set_points(struct diagram *d)
{
	struct point pt[POINTS_MAX] = { { 0 } };
	int cnt = 0;

	for (int i = 0; d->faults != NULL && i < d->faults_cnt; i++)
		pt[cnt++] = (struct point){ d->faults[i].at, i, FAULT };
	for (int i = 0; i < d->bars_cnt; i++) {
		pt[cnt++] = (struct point){ d->bars[i].call, i, CALL };
		if (!d->bars[i].open)
			pt[cnt++] = (struct point){ d->bars[i].ret, i, RET };
	}
	qsort(pt, (size_t)cnt, sizeof(*pt), by_at);
	for (int i = 0; i < cnt; i++) {
		if (pt[i].what == FAULT)
			d->fault_at[pt[i].bar] = i;
		else if (pt[i].what == RET)
			d->bars[pt[i].bar].to = i;
		else
			d->bars[pt[i].bar].from = i;
	}
	for (int i = 0; i < d->bars_cnt; i++)
		if (d->bars[i].open)
			d->bars[i].to = cnt;
	d->points = cnt + 1;
}

/* Room for the labels, as far as the width allows. */
static void
set_columns(struct diagram *d, int width)
{
	int total;

	for (int i = 0; i < d->points; i++)
		d->column[i] = 2 * i;
	for (int to = 1; to < d->points; to++)
		for (int i = 0; i < d->bars_cnt; i++) {
			const struct bar *b = &d->bars[i];
			int lack;

			if (b->to != to)
				continue;
			lack = (int)strlen(b->label) + 4 -
			    (d->column[b->to] - d->column[b->from]);
			for (int j = to; lack > 0 && j < d->points; j++)
				d->column[j] += lack;
		}
	total = d->column[d->points - 1];
	if (total < width || total == 0)
		return;
	for (int i = 0; i < d->points; i++) {
		d->column[i] = d->column[i] * (width - 1) / total;
		if (i > 0 && d->column[i] <= d->column[i - 1])
			d->column[i] = d->column[i - 1] + 1;
	}
	for (int i = d->points - 1, most = width - 1; i >= 0; i--, most--)
		if (d->column[i] > most)
			d->column[i] = most;
}

static void
draw(const struct diagram *d, const struct bar *b, char *line)
{
	int from = d->column[b->from], to = d->column[b->to];
	int room = to - from - 1, len = (int)strlen(b->label), at;
	char label[LABEL_MAX + 1];

	shorten_text(label, len <= room ? b->label : b->brief, (size_t)room);
	len = (int)strlen(label);
	for (int i = from; i <= to; i++)
		line[i] = b->culprit ? '!' : '-';
	line[from] = '|';
	line[to] = b->open ? '?' : '|';
	at = from + 1 + (room - len) / 2;
	memcpy(line + at, label, (size_t)len);
}

/* Their letters above the operations. */
static void
print_faults(const struct diagram *d, int name_cols, FILE *out)
{
	int at = 0;

	if (d->faults_cnt == 0)
		return;
	fprintf(out, "%-*s  ", name_cols, "faults");
	for (int i = 0; i < d->faults_cnt; i++) {
		int column = d->column[d->fault_at[i]];

		fprintf(out, "%*s%c", column > at ? column - at : 0, "",
		    'A' + i);
		at = column + 1;
	}
	fprintf(out, "\n");
}

static const char *
unit_of_offsets(const struct report *p)
{
	return p->names_units ? " s" : "";
}

/* What they were; times as those of the operations. */
static void
list_faults(const struct diagram *d, int64_t first, FILE *out)
{
	struct buf t = { 0 };

	for (int i = 0; i < d->faults_cnt; i++) {
		const struct fault_event *f = &d->faults[i];

		t.len = 0;
		if (op_print_text(f->text, strlen(f->text), false, 200, &t) ==
		    -1)
			err(EX_OSERR, NULL);
		fprintf(out, "  fault %c: %.*s [%.6f%s]\n", 'A' + i,
		    (int)t.len, t.data, (double)(f->at - first) / 1e9,
		    unit_of_offsets(d->p));
	}
	buf_release(&t);
}

/* Seconds since the first call that is shown. */
static void
print_times(const struct op *o, int64_t first, const char *unit, FILE *out)
{
	double from = (double)(o->call - first) / 1e9;

	if (o->ret == OP_NEVER)
		fprintf(out, " [%.6f%s, ?]", from, unit);
	else
		fprintf(out, " [%.6f%s, %.6f%s]", from, unit,
		    (double)(o->ret - first) / 1e9, unit);
}

static void
list(const struct diagram *d, FILE *out)
{
	const struct report *p = d->p;
	const struct window *w = &p->verdict->window;
	const struct op_focus *focus = &p->verdict->focus;
	size_t from = w->cnt > LIST_MAX ? w->cnt - LIST_MAX : 0;
	int64_t first = p->h->ops[w->steps[from].op].call;
	struct buf t = { 0 };

	list_faults(d, first, out);
	if (from > 0)
		fprintf(out, "  (%zu before these)\n", from);
	for (size_t i = from; i < w->cnt; i++) {
		uint32_t op = w->steps[i].op;
		const struct op *o = &p->h->ops[op];

		t.len = 0;
		if (op_print_place(p->h, op, ", ", &t) == -1 ||
		    buf_put_str(&t, ": ") == -1 ||
		    op_describe(p->h, op, focus, VALUE_MAX, &t) == -1)
			err(EX_OSERR, NULL);
		fprintf(out, "  %.*s", (int)t.len, t.data);
		if (p->h->timed)
			print_times(o, first, unit_of_offsets(p), out);
		fprintf(out, "%s%s\n", o->ret == OP_NEVER ? " indeterminate" :
		    w->steps[i].optional ? " (may be left out)" : "",
		    op == w->culprit ? " <- no order from here on" : "");
	}
	buf_release(&t);
}

static void
lay_out(struct diagram *d, const struct report *p, int columns,
    int *name_cols)
{
	*d = (struct diagram){ .p = p };
	if (p->verdict->proof == PROOF_CYCLE)
		take_named_bars(d);
	else
		take_bars(d);
	take_faults(d);
	set_rows(d);
	set_points(d);
	*name_cols = d->faults_cnt > 0 ? (int)strlen("faults") : 0;
	for (int r = 0; r < d->rows; r++)
		if ((int)strlen(d->row[r].name) > *name_cols)
			*name_cols = (int)strlen(d->row[r].name);
	set_columns(d, columns - *name_cols - 2);
}

void
timeline_text(const struct report *p, FILE *out)
{
	char line[COLUMNS + POINTS_MAX + 2];
	struct diagram d;
	int name_cols, end;

	lay_out(&d, p, COLUMNS, &name_cols);
	print_faults(&d, name_cols, out);
	for (int r = 0; r < d.rows; r++) {
		memset(line, ' ', sizeof(line));
		for (int i = 0; i < d.bars_cnt; i++)
			if (d.bars[i].row == r)
				draw(&d, &d.bars[i], line);
		for (end = sizeof(line) - 1; end > 0 && line[end - 1] == ' ';
		    end--)
			;
		fprintf(out, "%-*s  %.*s\n", name_cols, d.row[r].name, end,
		    line);
	}
	if (d.left_out > 0)
		fprintf(out, "  (the diagram leaves out %zu of them)\n",
		    d.left_out);
	if (p->verdict->proof == PROOF_CYCLE)
		list_faults(&d, d.bars[0].call, out);
	else
		list(&d, out);
	if (p->names_units && p->h->timed &&
	    (p->verdict->proof == PROOF_WINDOW || d.faults_cnt > 0))
		fputs("  (times count from the start of the first operation "
		    "listed)\n", out);
}

/* --- SVG ----------------------------------------------------------------- */

#define UNIT		9		/* pixels a column */
#define ROW		44		/* pixels a row */
#define LEFT		100
#define SVG_COLUMNS	1000		/* room for every label */
#define HEADING_MIN	560		/* pixels, for the longest name */

static void
draw_svg(const struct diagram *d, const struct bar *b, FILE *f)
{
	int x = LEFT + d->column[b->from] * UNIT, y = 40 + b->row * ROW;
	int w = (d->column[b->to] - d->column[b->from]) * UNIT;

	fprintf(f, "<rect x=\"%d\" y=\"%d\" width=\"%d\" height=\"26\" rx=\"3\""
	    " fill=\"%s\" stroke=\"#333\"%s><title>line %u</title></rect>\n", x,
	    y, w, b->culprit ? "#f6b3a8" : "#cfe3f5",
	    b->open ? " stroke-dasharray=\"4 3\"" : "",
	    d->p->h->ops[b->op].call_line);
	fprintf(f, "<text x=\"%d\" y=\"%d\" text-anchor=\"middle\">",
	    x + w / 2, y + 17);
	xml_write_text(f, b->label);
	fprintf(f, "</text>\n");
}

/* A line down through all rows, and below them what it was. */
static void
draw_fault(const struct diagram *d, int i, FILE *f)
{
	int x = LEFT + d->column[d->fault_at[i]] * UNIT, end = 44 + d->rows * ROW;

	fprintf(f, "<line x1=\"%d\" y1=\"34\" x2=\"%d\" y2=\"%d\" "
	    "stroke=\"#c0392b\" stroke-dasharray=\"2 3\"/>\n"
	    "<text x=\"%d\" y=\"%d\" fill=\"#c0392b\">%c</text>\n"
	    "<text x=\"10\" y=\"%d\" fill=\"#c0392b\">%c: ", x, x, end,
	    x - 3, end + 12, 'A' + i, end + 30 + 16 * i, 'A' + i);
	xml_write_text(f, d->faults[i].text);
	fprintf(f, "</text>\n");
}

void
timeline_svg(const struct report *p, FILE *out)
{
	struct diagram d;
	int name_cols, width;

	lay_out(&d, p, SVG_COLUMNS, &name_cols);
	width = LEFT + (d.column[d.points - 1] + 2) * UNIT;
	if (width < HEADING_MIN)
		width = HEADING_MIN;
	fprintf(out, "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"%d\" "
	    "height=\"%d\" font-family=\"monospace\" font-size=\"12\">\n"
	    "<rect width=\"100%%\" height=\"100%%\" fill=\"white\"/>\n"
	    "<text x=\"10\" y=\"22\">%s: ", width, 50 + d.rows * ROW +
	    (d.faults_cnt > 0 ? 30 + 16 * d.faults_cnt : 0),
	    verdict_word(p->verdict).text);
	xml_write_text(out, p->verdict->anomaly);
	if (d.left_out > 0)
		fprintf(out, " (%zu operations before these)", d.left_out);
	fprintf(out, "</text>\n");
	for (int r = 0; r < d.rows; r++) {
		fprintf(out, "<text x=\"10\" y=\"%d\">", 57 + r * ROW);
		xml_write_text(out, d.row[r].name);
		fprintf(out, "</text>\n");
	}
	for (int i = 0; i < d.bars_cnt; i++)
		draw_svg(&d, &d.bars[i], out);
	for (int i = 0; i < d.faults_cnt; i++)
		draw_fault(&d, i, out);
	fprintf(out, "</svg>\n");
}
