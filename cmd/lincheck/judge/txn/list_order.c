/*
 * list_order: find the order of each list, and the reads that contradict it.
 *
 * All keys are placed before any is linked: an indeterminate transaction has
 * committed if one of its items was read, in whichever list.
 */

#include "list_order.h"

#include <stdlib.h>

struct ordering {
	struct lists *lists;
	struct list *key;		/* The key that is being ordered. */
	/* The key's steps, in the order of the history. */
	const uint32_t *from, *to;
	/* Maps an item to the step that appends it, counted from 1. */
	uint32_t *by_item;
	/* Maps a position in the list to its append, or to NONE. */
	uint32_t *by_place;
};

static void
record_anomaly(struct ordering *ordering, enum flaw_kind kind, uint32_t read,
    uint32_t other, uint32_t at)
{
	struct flaw *flaw = &ordering->lists->flaws[kind];

	if (!flaw->found || read < flaw->read)
		*flaw = (struct flaw){ true, read, other, at };
	ordering->key->broken |= kind <= FLAW_SWAPPED && kind != FLAW_ABORTED;
}

static bool
is_in_failed_txn(const struct lists *lists, uint32_t step)
{
	return lists->history->ops[lists->steps[step].txn].class == OP_FAIL;
}

static const uint32_t *
get_items_read(const struct lists *lists, uint32_t read)
{
	size_t cnt;

	return op_items(lists->history->values, lists->steps[read].value, &cnt);
}

/* --- the place of each append -------------------------------------------- */

/*
 * Index the key's appends by item, and find its longest read.  An item may be
 * appended again only if the other append failed.
 */
static int
index_appends(struct ordering *ordering, struct finding *finding)
{
	const struct step *steps = ordering->lists->steps;

	for (const uint32_t *i = ordering->from; i < ordering->to; i++) {
		const struct step *step = &steps[*i];
		uint32_t *known = &ordering->by_item[step->value];

		if (!step->append) {
			if (ordering->key->longest == NONE ||
			    step->at > steps[ordering->key->longest].at)
				ordering->key->longest = *i;
		} else if (*known == 0 ||
		    is_in_failed_txn(ordering->lists, *known - 1)) {
			*known = *i + 1;
		} else if (!is_in_failed_txn(ordering->lists, *i)) {
			return finding_refuse_op(finding, step->txn,
			    "it appends an item "
			    "that was appended to this key before; items must "
			    "be unique");
		}
	}
	return 0;
}

/*
 * Give the appends of a read's items their positions.  Return the number of
 * items that were there before the history began.
 */
static uint32_t
assign_item_positions(struct ordering *ordering, uint32_t read)
{
	struct lists *lists = ordering->lists;
	const uint32_t *items = get_items_read(lists, read);
	uint32_t initial_cnt = 0;

	for (uint32_t at = 0; at < lists->steps[read].at; at++) {
		uint32_t append = ordering->by_item[items[at]] - 1;
		struct step *step;

		if (append == NONE) {
			if (lists->conf->init_unknown && at == initial_cnt)
				initial_cnt++;
			else
				record_anomaly(ordering, FLAW_GARBAGE, read,
				    NONE, at);
			continue;
		}
		step = &lists->steps[append];
		if (step->at < at && items[step->at] == items[at])
			record_anomaly(ordering, FLAW_DUPLICATE, read, append,
			    at);
		step->at = at & UNREAD;
		if (is_in_failed_txn(lists, append))
			record_anomaly(ordering, FLAW_ABORTED, read, append,
			    at);
		else
			lists->committed[step->txn] = true;
	}
	return initial_cnt;
}

/* Check that every read is a prefix of the longest one. */
static void
check_reads_are_prefixes(struct ordering *ordering)
{
	const uint32_t *longest =
	    get_items_read(ordering->lists, ordering->key->longest), *items;
	uint32_t initial_cnt =
	    assign_item_positions(ordering, ordering->key->longest);

	for (const uint32_t *i = ordering->from; i < ordering->to; i++) {
		uint32_t at = 0, len = ordering->lists->steps[*i].at;

		if (ordering->lists->steps[*i].append)
			continue;
		items = get_items_read(ordering->lists, *i);
		while (at < len && items[at] == longest[at])
			at++;
		if (at < len || len < initial_cnt) {
			record_anomaly(ordering, FLAW_DIVERGED, *i,
			    ordering->key->longest, at);
			/* This read may have a worse flaw, too. */
			(void)assign_item_positions(ordering, *i);
		}
	}
}

/* Compare the steps of one transaction on this key with each other. */
static void
check_internal_consistency(struct ordering *ordering, const uint32_t *from,
    const uint32_t *to)
{
	struct step *steps = ordering->lists->steps;
	uint32_t first = NONE, last = NONE, read = NONE, widest = NONE;
	uint32_t appends = 0, since_read = 0;

	for (const uint32_t *i = from; i < to; i++) {
		uint32_t at = steps[*i].at;

		if (!steps[*i].append) {
			if (appends > 0 && (steps[last].at + 1U != at ||
			    steps[first].at + appends != at))
				record_anomaly(ordering, FLAW_INTERNAL, *i,
				    last, at);
			else if (read != NONE &&
			    steps[read].at + since_read != at)
				record_anomaly(ordering, FLAW_INTERNAL, *i,
				    read, at);
			if (widest == NONE || at > steps[widest].at)
				widest = *i;
			read = *i;
			since_read = 0;
			continue;
		}
		if (widest != NONE && at < steps[widest].at)
			record_anomaly(ordering, FLAW_FUTURE, widest, *i, at);
		if (appends > 0 && at < steps[last].at)
			record_anomaly(ordering, FLAW_SWAPPED,
			    ordering->key->longest, last, at);
		if (appends++ > 0)
			steps[last].appends_again = true;
		else
			first = *i;
		last = *i;
		since_read++;
	}
}

static int
order_appends_of_key(struct ordering *ordering, struct finding *finding)
{
	const struct step *steps = ordering->lists->steps;
	const uint32_t *i, *end;

	if (index_appends(ordering, finding) == -1)
		return -1;
	if (ordering->key->longest != NONE)
		check_reads_are_prefixes(ordering);
	for (i = ordering->from; i < ordering->to && !ordering->key->broken;
	    i = end) {
		for (end = i;
		    end < ordering->to && steps[*end].txn == steps[*i].txn;)
			end++;
		if (end - i > 1 && !is_in_failed_txn(ordering->lists, *i))
			check_internal_consistency(ordering, i, end);
	}
	for (i = ordering->from; i < ordering->to; i++)
		if (steps[*i].append)
			ordering->by_item[steps[*i].value] = 0;
	return 0;
}

/* --- linking the steps into the chains of the graph ---------------------- */

/*
 * Chain the committed appends: those that were read, then one unread append of
 * each transaction.  The last writer that was read needs no second entry; it
 * precedes all the others anyway.
 */
static void
link_appends(struct ordering *ordering, uint32_t len)
{
	struct step *steps = ordering->lists->steps;
	uint32_t head, *link = &head, writer = NONE;

	for (uint32_t at = 0; at < len; at++)
		ordering->by_place[at] = NONE;
	for (const uint32_t *i = ordering->from; i < ordering->to; i++)
		if (steps[*i].append && steps[*i].at != UNREAD &&
		    ordering->lists->committed[steps[*i].txn])
			ordering->by_place[steps[*i].at] = *i;
	for (uint32_t at = 0; at < len; at++) {
		if (ordering->by_place[at] == NONE)
			continue;
		*link = ordering->by_place[at];
		writer = steps[*link].txn;
		link = &steps[*link].next;
	}
	for (const uint32_t *i = ordering->to; i > ordering->from;) {
		struct step *step = &steps[*--i];

		if (step->append && step->at == UNREAD &&
		    !step->appends_again && step->txn != writer &&
		    ordering->lists->committed[step->txn]) {
			step->next = ordering->key->unread;
			ordering->key->unread = *i;
		}
	}
	*link = ordering->by_place[len] = ordering->key->unread;
}

static void
link_steps_of_key(struct ordering *ordering)
{
	struct step *steps = ordering->lists->steps;

	link_appends(ordering, ordering->key->longest == NONE ?
	    0 : steps[ordering->key->longest].at);
	for (const uint32_t *i = ordering->from; i < ordering->to; i++) {
		struct step *step = &steps[*i];
		uint32_t last;

		if (step->append)
			continue;
		step->missed = ordering->by_place[step->at];
		last = step->at == 0 ? NONE : ordering->by_place[step->at - 1];
		if (last == NONE || steps[last].txn == step->txn)
			continue;
		if (steps[last].appends_again)
			record_anomaly(ordering, FLAW_INTERMEDIATE, *i, last,
			    step->at - 1U);
		step->next = steps[last].readers;
		steps[last].readers = *i;
	}
}

/* Sort the steps by key.  Those of key k begin at sorted[start[k]]. */
static void
sort_by_key(const struct lists *lists, uint32_t *sorted, uint32_t *start)
{
	for (size_t i = 0; i < lists->steps_cnt; i++)
		start[lists->steps[i].key]++;
	for (size_t k = 0; k < lists->keys_cnt; k++)
		start[k + 1] += start[k];
	for (size_t i = lists->steps_cnt; i-- > 0;)
		sorted[--start[lists->steps[i].key]] = (uint32_t)i;
}

int
lists_order_appends(struct lists *lists, struct finding *finding)
{
	uint32_t *sorted = calloc(lists->steps_cnt + 1, sizeof(*sorted));
	uint32_t *start = calloc(lists->keys_cnt + 1, sizeof(*start));
	struct ordering ordering = { .lists = lists };
	size_t longest = 0;
	int rc = -1;

	for (size_t i = 0; i < lists->steps_cnt; i++)
		if (!lists->steps[i].append && lists->steps[i].at > longest)
			longest = lists->steps[i].at;
	ordering.by_item = calloc(op_values_count(lists->history->values),
	    sizeof(*ordering.by_item));
	ordering.by_place = calloc(longest + 1, sizeof(*ordering.by_place));
	if (sorted == NULL || start == NULL || ordering.by_item == NULL ||
	    ordering.by_place == NULL)
		goto out;
	sort_by_key(lists, sorted, start);
	for (int pass = 0; pass < 2; pass++)
		for (size_t k = 0; k < lists->keys_cnt; k++) {
			ordering.key = &lists->keys[k];
			ordering.from = sorted + start[k];
			ordering.to = sorted + start[k + 1];
			if (pass == 0 &&
			    order_appends_of_key(&ordering, finding) == -1)
				goto out;
			if (pass == 1 && !ordering.key->broken)
				link_steps_of_key(&ordering);
		}
	rc = 0;
out:
	free(sorted);
	free(start);
	free(ordering.by_item);
	free(ordering.by_place);
	return rc;
}

void
lists_release(struct lists *lists)
{
	free(lists->steps);
	free(lists->first_step);
	free(lists->committed);
	free(lists->keys);
}
