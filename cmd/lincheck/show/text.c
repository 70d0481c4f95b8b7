/* text: explain a verdict in plain text. */

#include <sys/param.h>

#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "lib/cli/column_escape.h"

#define VALUE_MAX	60	/* A value is cut after this many bytes. */
#define LOST_NAMED	20	/* At most this many lost items are listed. */
/* Only this many of the last steps of a partial order are printed. */
#define ORDER_MAX	40

static void
print_indented(const char *indent, const struct buf *text, FILE *out)
{
	const char *line = (const char *)text->data, *end = line + text->len,
	    *newline;

	for (; text->len > 0 && line < end; line = newline + 1) {
		newline = memchr(line, '\n', (size_t)(end - line));
		if (newline == NULL)
			newline = end;
		fprintf(out, "%s%.*s\n", indent, (int)(newline - line), line);
	}
}

static void
print_op(const struct op_history *history, uint32_t op, FILE *out)
{
	struct buf text = { 0 };

	need(op_describe(history, op, NULL, VALUE_MAX, &text));
	fprintf(out, "%.*s", (int)text.len, text.data);
	buf_release(&text);
}

static void
print_key(const struct report *report, FILE *out)
{
	struct buf text = { 0 };

	if (!report->verdict->window.keyed)
		return;
	need(op_print(report->history->values, report->verdict->window.key,
	    VALUE_MAX, &text));
	fprintf(out, "key %.*s: ", (int)text.len, text.data);
	buf_release(&text);
}

static void
explain_unknown_verdict(const struct report *report, FILE *out)
{
	const struct window *window = &report->verdict->window;

	print_key(report, out);
	fprintf(out, "%s", report->verdict->reason);
	if (window->other_model != NULL)
		fprintf(out, " %s or -m %s", report->verdict->model,
		    window->other_model);
	if (window->to_place > 0 && window->hit_limit)
		fprintf(out, "; at most %" PRIu64 " of %" PRIu64 " operations "
		    "placed, %" PRIu64 " states explored", window->placed,
		    window->to_place, report->verdict->states);
	fprintf(out, "\n");
}

static void
print_level_verdict(const struct verdict_level *level, bool is_last, FILE *out)
{
	static const char *const words[] = { [VERDICT_YES] = "yes",
	    [VERDICT_NO] = "no", [VERDICT_UNKNOWN] = "unknown" };

	fprintf(out, "%s: %s", level->name,
	    level->is_undefined ? "does not apply" : words[level->answer]);
	fputs(is_last ? "\n" : ", ", out);
}

/* Print the operation that is assumed to precede a cropped window. */
static void
print_assumed_initial_op(const struct report *report, FILE *out)
{
	const struct window *window = &report->verdict->window;
	struct buf text = { 0 };

	if (window->of_lock) {
		fprintf(out, window->start == 0 ? "a release" : "an acquire");
		return;
	}
	need(op_print(report->history->values, window->start, VALUE_MAX,
	    &text));
	fprintf(out, "a write of %.*s", (int)text.len, text.data);
	buf_release(&text);
}

/* Print the longest valid order that was found, or its end if it is long. */
static void
print_longest_order(const struct report *report, FILE *out)
{
	const struct window *window = &report->verdict->window;
	size_t from = window->longest_cnt - MIN(window->longest_cnt, ORDER_MAX);

	if (window->longest_cnt == 0 && window->why->len == 0)
		return;			/* The judge did not look for one. */
	fprintf(out, "the longest order places %zu of them",
	    window->longest_cnt);
	if (window->cropped) {
		fprintf(out, ", after ");
		print_assumed_initial_op(report, out);
	}
	if (window->longest_cnt > 0)
		fprintf(out, ": ");
	if (from > 0)
		fprintf(out, "(%zu before) ", from);
	for (size_t i = from; i < window->longest_cnt; i++) {
		if (i > from)
			fprintf(out, "; ");
		print_op(report->history, window->longest[i], out);
	}
	fprintf(out, "\n");
	print_indented("  ", window->why, out);
}

static void
print_order_search_result(const struct report *report, FILE *out)
{
	const struct window *window = &report->verdict->window;
	const struct verdict_levels *levels = &report->verdict->levels;

	if (report->verdict->answer == VERDICT_YES)
		return;
	for (size_t i = 0; i < levels->cnt; i++)
		print_level_verdict(&levels->list[i], i + 1 == levels->cnt,
		    out);
	if (report->verdict->answer == VERDICT_UNKNOWN)
		explain_unknown_verdict(report, out);
	if (report->verdict->answer != VERDICT_NO)
		return;
	print_key(report, out);
	fprintf(out, "%s\n", report->verdict->anomaly);
	print_indented("  ", report->verdict->words, out);
	fprintf(out, "%zu of %" PRIu64 " operations show it", window->cnt,
	    report->verdict->ops);
	if (window->cropped && window->of_lock)
		fputs(", whoever held the lock before", out);
	else if (window->cropped)
		fputs(", whatever the value was before", out);
	fputs(window->is_least ? ":\n" : " (perhaps fewer would):\n", out);
	timeline_draw_text(report, out);
	if (window->needs_one_order)
		print_longest_order(report, out);
}

static void
print_cycle_proof(const struct report *report, FILE *out)
{
	const struct verdict_levels *levels = &report->verdict->levels;

	if (report->verdict->answer == VERDICT_UNKNOWN)
		fprintf(out, "%s\n", report->verdict->reason);
	if (report->verdict->answer != VERDICT_NO)
		return;
	for (size_t i = levels->cnt; levels->asked && i > 0; i--)
		print_level_verdict(&levels->list[i - 1], i == 1, out);
	cycle_print_text(report, out);
}

void
report_item_counts(const struct finding_items *items, FILE *out)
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
print_counts_and_lost_items(const struct report *report, FILE *out)
{
	struct buf line = { 0 };
	uint64_t named = 0;

	report_item_counts(report->verdict->items, out);
	for (size_t i = 0; i < report->history->cnt && named <= LOST_NAMED;
	    i++) {
		if (!report->verdict->items->is_lost[i])
			continue;
		need(buf_put_str(&line, named == 0 ? "missing: " : ", "));
		named++;
		if (named > LOST_NAMED)
			need(buf_put_str(&line, "..."));
		else
			need(op_print(report->history->values,
			    report->history->ops[i].arg, VALUE_MAX, &line));
	}
	print_indented("  ", &line, out);
	buf_release(&line);
}

void
print_safe_file_name(const char *name, FILE *out)
{
	struct buf escaped = { 0 };

	if (!isatty(fileno(out))) {
		fputs(name, out);
		return;
	}
	need(column_put_escaped(&escaped, name, strlen(name), true));
	fprintf(out, "%.*s", (int)escaped.len, escaped.data);
	buf_release(&escaped);
}

void
report_text(const struct report *report, FILE *out)
{
	if (report->verdict->proof == PROOF_CYCLE)
		print_cycle_proof(report, out);
	else
		print_order_search_result(report, out);
	if (report->verdict->items != NULL &&
	    report->verdict->answer != VERDICT_YES)
		print_counts_and_lost_items(report, out);
	print_indented("", &report->verdict->advice, out);
}

void
report_valid_order(const struct report *report, FILE *out)
{
	struct buf text = { 0 };

	for (size_t i = 0; i < report->verdict->order_cnt; i++) {
		const struct op *op =
		    &report->history->ops[report->verdict->order[i]];
		size_t len;
		const char *name =
		    op_text(report->history->values, op->proc, &len);

		text.len = 0;
		need(op_kind(report->history->values, op->proc) == OP_KIND_NIL ?
		    buf_put_str(&text, "-") : op_print_text(name, len, false,
		    NAME_MAX, &text));
		fprintf(out, "%u\t%.*s\t", op->call_line, (int)text.len,
		    text.data);
		print_op(report->history, report->verdict->order[i], out);
		fprintf(out, "\n");
	}
	buf_release(&text);
}
