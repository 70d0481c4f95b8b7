/* text: a verdict in words. */

#include <sys/param.h>

#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "lib/cli/column_escape.h"

#define VALUE_MAX	60		/* bytes of a value that are shown */
#define LOST_NAMED	20		/* lost items that are listed */
#define ORDER_MAX	40	/* steps of a partial order, from its end */

static void
print_buf(const char *indent, const struct buf *b, FILE *out)
{
	const char *p = (const char *)b->data, *e = p + b->len, *nl;

	for (; b->len > 0 && p < e; p = nl + 1) {
		nl = memchr(p, '\n', (size_t)(e - p));
		if (nl == NULL)
			nl = e;
		fprintf(out, "%s%.*s\n", indent, (int)(nl - p), p);
	}
}

static void
print_op(const struct op_history *h, uint32_t op, FILE *out)
{
	struct buf b = { 0 };

	need(op_describe(h, op, NULL, VALUE_MAX, &b));
	fprintf(out, "%.*s", (int)b.len, b.data);
	buf_release(&b);
}

static void
print_key(const struct report *p, FILE *out)
{
	struct buf b = { 0 };

	if (!p->verdict->window.keyed)
		return;
	need(op_print(p->h->values, p->verdict->window.key, VALUE_MAX, &b));
	fprintf(out, "key %.*s: ", (int)b.len, b.data);
	buf_release(&b);
}

static void
print_unknown(const struct report *p, FILE *out)
{
	const struct window *w = &p->verdict->window;

	print_key(p, out);
	fprintf(out, "%s", p->verdict->reason);
	if (w->other_model != NULL)
		fprintf(out, " %s or -m %s", p->verdict->model, w->other_model);
	if (w->to_place > 0 && w->hit_limit)
		fprintf(out, "; at most %" PRIu64 " of %" PRIu64 " operations "
		    "placed, %" PRIu64 " states explored", w->placed,
		    w->to_place, p->verdict->states);
	fprintf(out, "\n");
}

static void
print_level(const struct verdict_level *level, bool is_last, FILE *out)
{
	static const char *const words[] = { [VERDICT_YES] = "yes",
	    [VERDICT_NO] = "no", [VERDICT_UNKNOWN] = "unknown" };

	fprintf(out, "%s: %s", level->name,
	    level->is_undefined ? "does not apply" : words[level->answer]);
	fputs(is_last ? "\n" : ", ", out);
}

/* What a cropped window begins with: of a lock, who holds it. */
static void
print_start(const struct report *p, FILE *out)
{
	const struct window *w = &p->verdict->window;
	struct buf b = { 0 };

	if (w->of_lock) {
		fprintf(out, w->start == 0 ? "a release" : "an acquire");
		return;
	}
	need(op_print(p->h->values, w->start, VALUE_MAX, &b));
	fprintf(out, "a write of %.*s", (int)b.len, b.data);
	buf_release(&b);
}

/* The longest order, its end if it is long. */
static void
print_placed(const struct report *p, FILE *out)
{
	const struct window *w = &p->verdict->window;
	size_t from = w->longest_cnt - MIN(w->longest_cnt, ORDER_MAX);

	if (w->longest_cnt == 0 && w->why->len == 0)
		return;			/* it would take too long */
	fprintf(out, "the longest order places %zu of them", w->longest_cnt);
	if (w->cropped) {
		fprintf(out, ", after ");
		print_start(p, out);
	}
	if (w->longest_cnt > 0)
		fprintf(out, ": ");
	if (from > 0)
		fprintf(out, "(%zu before) ", from);
	for (size_t i = from; i < w->longest_cnt; i++) {
		if (i > from)
			fprintf(out, "; ");
		print_op(p->h, w->longest[i], out);
	}
	fprintf(out, "\n");
	print_buf("  ", w->why, out);
}

static void
print_result(const struct report *p, FILE *out)
{
	const struct window *w = &p->verdict->window;
	const struct verdict_levels *levels = &p->verdict->levels;

	if (p->verdict->answer == VERDICT_YES)
		return;
	for (size_t i = 0; i < levels->cnt; i++)
		print_level(&levels->list[i], i + 1 == levels->cnt, out);
	if (p->verdict->answer == VERDICT_UNKNOWN)
		print_unknown(p, out);
	if (p->verdict->answer != VERDICT_NO)
		return;
	print_key(p, out);
	fprintf(out, "%s\n", p->verdict->anomaly);
	print_buf("  ", p->verdict->words, out);
	fprintf(out, "%zu of %" PRIu64 " operations show it", w->cnt,
	    p->verdict->ops);
	if (w->cropped && w->of_lock)
		fputs(", whoever held the lock before", out);
	else if (w->cropped)
		fputs(", whatever the value was before", out);
	fputs(w->is_least ? ":\n" : " (perhaps fewer would):\n", out);
	timeline_text(p, out);
	if (w->needs_one_order)
		print_placed(p, out);
}

static void
print_finding(const struct report *p, FILE *out)
{
	const struct verdict_levels *levels = &p->verdict->levels;

	if (p->verdict->answer == VERDICT_UNKNOWN)
		fprintf(out, "%s\n", p->verdict->reason);
	if (p->verdict->answer != VERDICT_NO)
		return;
	for (size_t i = levels->cnt; levels->asked && i > 0; i--)
		print_level(&levels->list[i - 1], i == 1, out);
	cycle_text(p, out);
}

void
report_items(const struct finding_items *items, FILE *out)
{
	fprintf(out, "items: %" PRIu64 " of %" PRIu64 " acknowledged %s lost, "
	    "%" PRIu64 " repeated, %" PRIu64 " invented", items->lost,
	    items->acknowledged, items->lost == 1 ? "is" : "are",
	    items->repeated, items->invented);
	if (items->diverged > 0)
		fprintf(out, "; %" PRIu64 " missing from only some final reads",
		    items->diverged);
	if (items->excused > 0)
		fprintf(out, "; %" PRIu64 " more may have gone to "
		    "indeterminate dequeues", items->excused);
	fprintf(out, "\n");
}

static void
print_items(const struct report *p, FILE *out)
{
	struct buf line = { 0 };
	uint64_t named = 0;

	report_items(p->verdict->items, out);
	for (size_t i = 0; i < p->h->cnt && named <= LOST_NAMED; i++) {
		if (!p->verdict->items->is_lost[i])
			continue;
		need(buf_put_str(&line, named == 0 ? "missing: " : ", "));
		named++;
		if (named > LOST_NAMED)
			need(buf_put_str(&line, "..."));
		else
			need(op_print(p->h->values, p->h->ops[i].arg, VALUE_MAX,
			    &line));
	}
	print_buf("  ", &line, out);
	buf_release(&line);
}

void
report_file_name(const char *name, FILE *out)
{
	struct buf escaped = { 0 };

	if (!isatty(fileno(out))) {
		fputs(name, out);
		return;
	}
	need(column_put(&escaped, name, strlen(name), true));
	fprintf(out, "%.*s", (int)escaped.len, escaped.data);
	buf_release(&escaped);
}

void
report_text(const struct report *p, FILE *out)
{
	if (p->verdict->proof == PROOF_CYCLE)
		print_finding(p, out);
	else
		print_result(p, out);
	if (p->verdict->items != NULL && p->verdict->answer != VERDICT_YES)
		print_items(p, out);
	print_buf("", &p->verdict->advice, out);
}

void
report_order(const struct report *p, FILE *out)
{
	struct buf b = { 0 };

	for (size_t i = 0; i < p->verdict->order_cnt; i++) {
		const struct op *o = &p->h->ops[p->verdict->order[i]];
		size_t len;
		const char *name = op_text(p->h->values, o->proc, &len);

		b.len = 0;
		need(op_kind(p->h->values, o->proc) == OP_KIND_NIL ?
		    buf_put_str(&b, "-") : op_print_text(name, len, false,
		    NAME_MAX, &b));
		fprintf(out, "%u\t%.*s\t", o->call_line, (int)b.len, b.data);
		print_op(p->h, p->verdict->order[i], out);
		fprintf(out, "\n");
	}
	buf_release(&b);
}
