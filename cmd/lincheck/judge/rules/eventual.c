/*
 * eventual: check that a set or a counter converged.  queue_delivery.c judges
 * queues.
 *
 * Only final reads count.  An update that ended before such a read began must
 * show in it; an indeterminate or concurrent one may.  Replicated sets differ
 * in whether an add or a remove wins, so the final reads need only agree on an
 * element that somebody removed.
 */

#include <errno.h>
#include <stdlib.h>

#include "queue_delivery.h"
#include "rules.h"
#include "cmd/lincheck/judge/order/model/bind_ops_to_model.h"
#include "cmd/lincheck/judge/order/model/locate_item_in_read.h"

/* A counter's possible sums are tracked as at most this many ranges. */
#define RANGES_MAX	4096

/* The facts about one element of a set.  They are all zero at first. */
struct element {
	/*
	 * Of the adds of the element and the final reads that have it, the one
	 * that returned first.
	 */
	const struct linz_op *known;
	/* The last final reads that had the element, and that lacked it. */
	const struct linz_op *read_with, *read_without;
	/* A final read that should have had the element, but did not. */
	const struct linz_op *missed;
	bool added, acknowledged, removed, unsettled, repeated, counted;
};

struct range {
	int64_t from, to;
};

struct eventual {
	const struct op_history *history;
	const struct linz_conf *conf;
	struct finding *finding;
	/* The operations of the current key. */
	const struct linz_op *from, *to;
	/* For each operation of the history, whether it is a final read. */
	bool *final;
	/* For each process, the key of the read examined last, plus 1. */
	uint32_t *last_key_read;
	struct element *elements;	/* Indexed by the element's value id. */
	struct range *sums;
};

static bool
is_read(const struct linz_op *op)
{
	return op->f == LINZ_SET_READ || op->f == LINZ_COUNT_READ;
}

static bool
began_before_final_reads(const struct op_history *history,
    const struct linz_op *read)
{
	return history->final_from != 0 &&
	    history->ops[read->history_op].call < history->final_from;
}

/*
 * Mark the final reads of the current key, and return the first, or NULL.  If
 * the history has marked none, each client's last read is final, provided that
 * it began after all updates.
 */
static const struct linz_op *
mark_final_reads(struct eventual *check, bool marked)
{
	const struct linz_op *op, *first = NULL;
	int64_t last_update = INT64_MIN;

	for (op = check->from; op < check->to; op++)
		if (!is_read(op) &&
		    (op->optional ? op->call : op->ret) > last_update)
			last_update = op->optional ? op->call : op->ret;
	while (op > check->from) {
		if (!is_read(--op) ||
		    began_before_final_reads(check->history, op))
			continue;
		check->final[op->history_op] = marked ?
		    check->history->ops[op->history_op].final :
		    op->call > last_update &&
		    check->last_key_read[op->proc] != op->key + 1;
		check->last_key_read[op->proc] = op->key + 1;
		if (check->final[op->history_op])
			first = op;
	}
	return first;
}

/* Add an operation to the proof.  Quote a set's read near the item at issue. */
static void
add_op_to_proof(struct eventual *check, const struct linz_op *op, uint32_t item)
{
	const struct linz_problem of_key = { .values = check->history->values,
	    .ops = check->from, .cnt = (size_t)(check->to - check->from) };

	if (op->f == LINZ_SET_READ &&
	    linz_locate_item_in_read(&of_key, op, item,
	    &check->finding->focus) == -1)
		check->finding->out_of_memory = true;
	finding_add_described_op(check->finding, op->history_op);
}

static void
report_violation(struct eventual *check, const char *anomaly,
    const struct linz_op *read, const struct linz_op *other, uint32_t item)
{
	check->finding->verdict = FINDING_NO;
	check->finding->anomaly = anomaly;
	add_op_to_proof(check, read, item);
	if (other != NULL)
		add_op_to_proof(check, other, item);
}

/* Note the elements that a final read has. */
static void
check_present_elements(struct eventual *check, const struct linz_op *read)
{
	struct finding *finding = check->finding;
	size_t cnt;
	const uint32_t *items =
	    op_items(check->history->values, read->list, &cnt);

	for (size_t i = 0; i < cnt; i++) {
		struct element *element = &check->elements[items[i]];

		if (!element->added && element->read_with == NULL)
			finding->items.invented++;
		if (!element->added && finding->verdict != FINDING_NO) {
			report_violation(check, "read of a value nobody wrote",
			    read, NULL, items[i]);
			finding_printf(finding, &finding->words,
			    "the final read %s has %s, "
			    "which nobody added, or only in a failed add\n",
			    finding_op_label(finding, 0).text,
			    finding_format_value(finding, items[i]).text);
		}
		if (element->read_with == read && !element->repeated) {
			element->repeated = true;
			finding->items.repeated++;
		}
		element->read_with = read;
		if (element->added && read->ret < element->known->ret)
			element->known = read;
	}
}

/* Note the added elements that a final read lacks. */
static void
check_absent_elements(struct eventual *check, const struct linz_op *read)
{
	struct finding *finding = check->finding;

	for (const struct linz_op *op = check->from; op < check->to; op++) {
		struct element *element = &check->elements[op->item];

		if (op->f != LINZ_ADD)
			continue;
		if (element->read_with != read)
			element->read_without = read;
		if (!element->removed && element->read_with != read &&
		    element->known->ret < read->call)
			element->missed = read;
		if (finding->verdict == FINDING_NO)
			continue;
		if (element->missed != NULL)
			report_violation(check, "lost item", read,
			    element->known, op->item);
		else if (!element->unsettled && element->read_with != NULL &&
		    element->read_without != NULL)
			report_violation(check, "reads that diverge",
			    element->read_without, element->read_with,
			    op->item);
		else
			continue;
		finding_printf(finding, &finding->words,
		    "the final read %s lacks %s's %s\n",
		    finding_op_label(finding, 0).text, finding_op_label(finding,
		    1).text, finding_format_value(finding, op->item).text);
	}
}

static void
count_missing_elements(struct eventual *check)
{
	struct finding_items *counts = &check->finding->items;

	for (const struct linz_op *op = check->from; op < check->to; op++) {
		struct element *element = &check->elements[op->item];

		if (op->f != LINZ_ADD)
			continue;
		if (element->missed != NULL && element->read_with == NULL &&
		    !op->optional)
			counts->is_lost[op->history_op] = true;
		if (element->counted)
			continue;
		element->counted = true;
		if (element->acknowledged)
			counts->acknowledged++;
		if (element->missed != NULL && element->read_with == NULL)
			counts->lost++;
		else if (element->missed != NULL)
			counts->diverged++;
	}
}

/* Reset the facts about elements, because the next key may reuse them. */
static void
forget_elements(struct eventual *check)
{
	for (const struct linz_op *op = check->from; op < check->to; op++) {
		const uint32_t *items = &op->item;
		size_t cnt = 1;

		if (check->final[op->history_op])
			items =
			    op_items(check->history->values, op->list, &cnt);
		for (size_t i = 0; i < cnt; i++)
			check->elements[items[i]] = (struct element){ 0 };
	}
}

static void
check_final_set_reads(struct eventual *check, const struct linz_op *first)
{
	const struct linz_op *op;

	for (op = check->from; op < check->to; op++) {
		struct element *element = &check->elements[op->item];

		if (is_read(op))
			continue;
		element->unsettled |= op->ret >= first->call;
		if (op->f == LINZ_REMOVE) {
			element->removed = true;
			continue;
		}
		if (!element->added || op->ret < element->known->ret)
			element->known = op;
		element->added = true;
		element->acknowledged |= !op->optional;
	}
	for (op = first; op < check->to; op++) {
		if (!check->final[op->history_op])
			continue;
		check_present_elements(check, op);
		check_absent_elements(check, op);
	}
	count_missing_elements(check);
	forget_elements(check);
}

static int
compare_range_starts(const void *a, const void *b)
{
	const struct range *x = a, *y = b;

	return x->from < y->from ? -1 : x->from > y->from;
}

/*
 * Add an amount to all possible sums.  Unless the add is definite, keep the old
 * sums too.  Return the new number of ranges, or 0 if a sum overflows or there
 * are too many ranges.
 */
static size_t
add_to_possible_sums(struct range *ranges, size_t cnt, int64_t amount,
    bool is_definite)
{
	struct range *moved = is_definite ? ranges : ranges + cnt;
	size_t last = 0;

	for (size_t i = 0; i < cnt; i++)
		if (__builtin_add_overflow(ranges[i].from, amount,
		    &moved[i].from) ||
		    __builtin_add_overflow(ranges[i].to, amount, &moved[i].to))
			return 0;
	if (is_definite)
		return cnt;
	qsort(ranges, 2 * cnt, sizeof(*ranges), compare_range_starts);
	for (size_t i = 1; i < 2 * cnt; i++)
		if (ranges[i].from > ranges[last].to &&
		    ranges[i].from - 1 > ranges[last].to)
			ranges[++last] = ranges[i];
		else if (ranges[i].to > ranges[last].to)
			ranges[last].to = ranges[i].to;
	return last < RANGES_MAX ? last + 1 : 0;
}

static void
check_counter_read(struct eventual *check, const struct linz_op *read)
{
	int64_t definite_sum = 0, got = (int64_t)linz_counter_operand(read);
	size_t cnt = 1, uncertain_cnt = 0;

	(void)linz_parse_integer(check->history->values, check->conf->init,
	    &definite_sum);
	check->sums[0] = (struct range){ definite_sum, definite_sum };
	for (const struct linz_op *op = check->from; op < check->to && cnt > 0;
	    op++) {
		int64_t amount = (int64_t)linz_counter_operand(op);

		if (is_read(op) || op->call > read->ret)
			continue;
		cnt =
		    add_to_possible_sums(check->sums, cnt, amount,
		    op->ret < read->call);
		if (op->ret >= read->call)
			uncertain_cnt++;
		else if (cnt > 0)
			definite_sum += amount;
	}
	if (cnt == 0 || check->conf->init_unknown) {
		check->finding->reason =
		    "the counter may have too many different sums";
		return;
	}
	for (size_t i = 0; i < cnt; i++)
		if (check->sums[i].from <= got && got <= check->sums[i].to)
			return;
	report_violation(check, "wrong sum", read, NULL, OP_NIL);
	finding_printf(check->finding, &check->finding->words,
	    "the final read %s returned %jd, but "
	    "the acknowledged adds give %jd\n%s",
	    finding_op_label(check->finding, 0).text, (intmax_t)got,
	    (intmax_t)definite_sum, uncertain_cnt == 0 ?
	    "" : "No choice of the indeterminate or concurrent "
	    "adds makes up the difference.\n");
}

static void
check_final_reads_of_keys(struct eventual *check,
    const struct linz_bound *bound)
{
	const struct linz_op *end = bound->ops + bound->cnt, *o;
	struct finding *finding = check->finding;
	bool marked = false;

	for (size_t i = 0; i < check->history->cnt; i++)
		marked |= check->history->ops[i].final;
	check->to = bound->ops;
	do {
		for (check->from = check->to;
		    check->to < end && check->to->key == check->from->key;)
			check->to++;
		o = mark_final_reads(check, marked);
		finding->items.incomplete |= o == NULL;
		if (o == NULL)
			finding->reason =
			    "no final read: read every key once more "
			    "after all adds have ended";
		else if (bound->model == LINZ_SET)
			check_final_set_reads(check, o);
		else
			for (; o < check->to && finding->verdict != FINDING_NO;
			    o++)
				if (check->final[o->history_op])
					check_counter_read(check, o);
	} while (check->to < end);
}

bool
rules_is_set_or_queue(enum linz_model model)
{
	return model == LINZ_SET || linz_is_queue(model);
}

static int
judge_with_one_model(struct op_history *history, const struct linz_conf *conf,
    struct finding *finding, enum linz_model *other)
{
	struct eventual check =
	    { .history = history, .conf = conf, .finding = finding };
	struct linz_result result = { 0 };
	struct linz_bound bound;
	int rc = linz_bind_history(history, conf, &bound, &result);
	size_t values_cnt = op_values_count(history->values);

	*finding = (struct finding){ .history = history,
	    .model = linz_model_name(bound.model), .ops = bound.cnt,
	    .keys = bound.keys.cnt, .words = result.words };
	*other = bound.other;
	if (rc == -1 && errno == EBADMSG &&
	    buf_put_byte(&finding->words, 0) == 0)
		rc = finding_refuse_op(finding, result.bad_op,
		    (const char *)finding->words.data);
	if (rc == 0 && rules_is_set_or_queue(bound.model)) {
		finding->items.is_lost = calloc(history->cnt + 1, sizeof(bool));
		if (finding->items.is_lost == NULL)
			rc = -1;
	}
	if (rc == 0 && linz_is_queue(bound.model)) {
		rc = delivery_check(&bound, finding);
	} else if (rc == 0 && bound.model != LINZ_SET &&
	    bound.model != LINZ_COUNTER) {
		finding->reason = "the level is defined for queues, sets and "
		    "counters only";
	} else if (rc == 0) {
		check.final = calloc(history->cnt + 1, sizeof(*check.final));
		check.last_key_read =
		    calloc(values_cnt, sizeof(*check.last_key_read));
		check.elements = calloc(values_cnt, sizeof(*check.elements));
		check.sums = calloc(RANGES_MAX, 2 * sizeof(*check.sums));
		if (check.final == NULL || check.last_key_read == NULL ||
		    check.elements == NULL || check.sums == NULL)
			rc = -1;
		else
			check_final_reads_of_keys(&check, &bound);
	}
	if (finding->verdict != FINDING_NO && finding->reason == NULL)
		finding->verdict = FINDING_YES;
	free(check.final);
	free(check.last_key_read);
	free(check.elements);
	free(check.sums);
	linz_bound_release(&bound);
	return rc == -1 ? -1 : finding_fail_if_out_of_memory(finding);
}

/* As in linz_judge(), a no counts only if every model that fits agrees. */
int
rules_check_eventual(struct op_history *history, const struct linz_conf *conf,
    struct finding *finding)
{
	struct linz_conf again = *conf;
	struct finding second;
	enum linz_model third;
	int rc = judge_with_one_model(history, conf, finding, &again.model);

	if (rc == -1 || finding->verdict != FINDING_NO ||
	    again.model == LINZ_AUTO)
		return rc;
	rc = judge_with_one_model(history, &again, &second, &third);
	if (rc == 0 && second.verdict != FINDING_NO) {
		finding->verdict = FINDING_UNKNOWN;
		finding->reason =
		    "the history fits two models, and their verdicts "
		    "differ: name one with -m set or -m counter";
	}
	finding_release(&second);
	return rc == -1 && errno != EBADMSG ? -1 : 0;
}
