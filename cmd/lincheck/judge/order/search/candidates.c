/*
 * candidates: list what may come next in a search.  Each alternative is a
 * completed operation after the optional ones that it needs, or one optional
 * operation alone.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"

/* A candidate is compared with at most this many earlier candidates. */
#define EQUAL_LOOKBACK_MAX	64

#define INSERTION_SORT_MAX	16

/*
 * Return the nth unused operation of a class that may be placed now, or NONE.
 *
 * Pruning: callers try no other choice of members.  Members have the same
 * effect, and stay available once they are, so they are interchangeable.
 */
static uint32_t
pick_class_member(const struct search *search, uint32_t class_index,
    uint32_t nth)
{
	const struct search_class *class = &search->classes[class_index];

	if (search->level != LINZ_SEQUENTIAL) {
		uint32_t op = class->used + nth < class->cnt ?
		    search->members[class->at + class->used + nth] : NONE;

		return op != NONE &&
		    search->problem->ops[op].call <= search->bound ? op : NONE;
	}
	for (uint32_t i = 0; i < class->cnt; i++) {
		uint32_t op = search->members[class->at + i];

		if (search->done[op] || search->problem->ops[op].call >
		    search_latest_allowed_call(search, search->list_of[op]))
			continue;
		if (nth-- == 0)
			return op;
	}
	return NONE;
}

/* Add an alternative to the newest frame: the chain, followed by op. */
static int
add_alternative(struct search *search, const uint32_t *chain, size_t cnt,
    bool reverse, uint32_t op)
{
	size_t total = cnt + (op != NONE);

	for (size_t i = 0; i <= total; i++) {
		uint32_t word = (uint32_t)total;

		if (search_grow_array(search, &search->arena, search->arena_cnt,
		    &search->arena_cap, sizeof(*search->arena)) == -1)
			return -1;
		if (i > 0 && i <= cnt)
			word = chain[reverse ? cnt - i : i - 1];
		else if (i > 0)
			word = op;
		search->arena[search->arena_cnt++] = word;
	}
	return 0;
}

/* Return the index of the first class that does not sort before these. */
static uint32_t
find_class(const struct search *search, uint32_t key, uint32_t f,
    uint32_t effect)
{
	uint32_t lo = 0, hi = search->classes_cnt;

	while (lo < hi) {
		uint32_t mid = lo + (hi - lo) / 2;
		const struct search_class *class = &search->classes[mid];

		if (class->key != key ? class->key < key : class->f != f ?
		    class->f < f : class->effect < effect)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo;
}

/*
 * Add an alternative for each chain of optional writes and compare-and-swaps
 * that takes a register from state to want, so that the operation can follow.
 * The chains are built backwards, and depth operations are chosen already.
 */
static int
offer_write_chains(struct search *search, uint32_t key, uint32_t state,
    uint32_t want, size_t depth, uint32_t op_index)
{
	uint32_t class = find_class(search, key, SEARCH_ANY_WRITE, want);

	if (depth == SEARCH_CHAIN_MAX) {
		search->stop = LINZ_STATES;
		return 0;
	}
	for (; class < search->classes_cnt &&
	    search->classes[class].key == key &&
	    search->classes[class].effect == want && !search_must_stop(search);
	    class++) {
		const struct linz_op *op;
		bool is_repeated = false;
		uint32_t member = pick_class_member(search, class, 0);

		if (member == NONE)
			continue;
		op = &search->problem->ops[member];
		search->chain_ops[depth] = member;
		if (op->f == LINZ_WRITE || op->expected == state) {
			if (add_alternative(search, search->chain_ops,
			    depth + 1, true, op_index) == -1)
				return -1;
			continue;
		}
		/* Pruning: a cas that changes nothing does not help. */
		if (op->expected == want)
			continue;
		/*
		 * Pruning: a chain that passes a value twice contains a shorter
		 * chain that does the same with fewer operations.
		 */
		for (size_t i = 0; i < depth && !is_repeated; i++)
			is_repeated =
			    search->problem->ops[search->chain_ops[i]].new_value
			    == op->expected ||
			    search->problem->ops[search->chain_ops[i]].expected
			    == op->expected;
		if (!is_repeated && offer_write_chains(search, key, state,
		    op->expected, depth + 1, op_index) == -1)
			return -1;
	}
	return 0;
}

static int
offer_register_op(struct search *search, uint32_t op_index)
{
	const struct linz_op *op = &search->problem->ops[op_index];
	uint32_t key = op->key - search->problem->first_key;

	/*
	 * Pruning: if the operation fits now, no optional write goes before it.
	 * It would overwrite that write unseen, or needs the value that is
	 * there.
	 */
	if (linz_can_apply_op(&search->machine, op_index))
		return add_alternative(search, NULL, 0, false, op_index);
	if (search->classes_cnt == 0)
		return 0;
	return offer_write_chains(search, key, search->machine.cells[key].value,
	    op->expected, 0, op_index);
}

/*
 * Add an alternative for a dequeue from a queue or stack, preceded by optional
 * dequeues that remove the items in its way.
 */
static int
offer_dequeue(struct search *search, uint32_t op_index)
{
	const struct linz_op *op = &search->problem->ops[op_index];
	uint32_t key = op->key - search->problem->first_key, class, cnt = 0,
	    member;
	const struct linz_cell *cell = &search->machine.cells[key];

	/* Pruning: optional dequeues can wait until an item is in the way. */
	if (linz_can_apply_op(&search->machine, op_index))
		return add_alternative(search, NULL, 0, false, op_index);
	class = find_class(search, key, LINZ_DEQUEUE, 0);
	if (class == search->classes_cnt || search->classes[class].key != key ||
	    search->classes[class].f != LINZ_DEQUEUE)
		return 0;
	for (; cell->head + cnt < cell->tail; cnt++) {
		if (op->item != OP_NIL &&
		    search->machine.items[search->machine.kind == KIND_STACK ?
		    cell->tail - 1 - cnt : cell->head + cnt] == op->item)
			break;
		member = pick_class_member(search, class, cnt);
		if (member == NONE)
			return 0;
		if (cnt == SEARCH_CHAIN_MAX) {
			search->stop = LINZ_STATES;
			return 0;
		}
		search->chain_ops[cnt] = member;
	}
	if (op->item != OP_NIL && cell->head + cnt == cell->tail)
		return 0;
	return add_alternative(search, search->chain_ops, cnt, false, op_index);
}

/*
 * Append an optional operation with this effect to the chain.  Return 1, or 0
 * if none is available or the chain is full.
 */
static int
add_optional_to_chain(struct search *search, uint32_t key, enum linz_f f,
    uint32_t value, size_t *cnt)
{
	uint32_t class = find_class(search, key, f, value), member;

	if (class == search->classes_cnt || search->classes[class].key != key ||
	    search->classes[class].f != f ||
	    search->classes[class].effect != value)
		return 0;
	member = pick_class_member(search, class, 0);
	if (member == NONE)
		return 0;
	if (*cnt == SEARCH_CHAIN_MAX) {
		search->stop = LINZ_STATES;
		return 0;
	}
	search->chain_ops[(*cnt)++] = member;
	return 1;
}

/*
 * Add an alternative for a read of a set, preceded by the optional adds and
 * removes that make the set equal to the read's result.
 */
static int
offer_set_read(struct search *search, uint32_t op_index)
{
	const struct linz_op *op = &search->problem->ops[op_index];
	uint32_t key = op->key - search->problem->first_key, *want;
	size_t cnt = 0, n;
	const uint32_t *list = op_items(search->problem->values, op->list, &n);
	int rc = 1;

	/*
	 * A read that fits without optional operations is placed already.  The
	 * digest's length shows a repeated item, which no set can explain.
	 */
	if (search->classes_cnt == 0 ||
	    search->machine.digests[2 * (size_t)op_index].len > n)
		return 0;
	want = malloc((n + 1) * sizeof(*want));
	if (want == NULL)
		return -1;
	if (n > 0)
		memcpy(want, list, n * sizeof(*want));
	qsort(want, n, sizeof(*want), op_by_id);
	for (size_t i = 0; i < n && rc == 1; i++) {
		const uint8_t *in_set =
		    linz_find_set_flag(&search->machine, key, want[i]);

		if (in_set == NULL)
			rc = 0;
		else if (*in_set == 0)
			rc = add_optional_to_chain(search, key, LINZ_ADD,
			    want[i], &cnt);
	}
	for (size_t i = 0; i < search->machine.elements_cnt && rc == 1; i++)
		if (search->machine.in_set[i] &&
		    search->machine.elements[i].key == key &&
		    bsearch(&search->machine.elements[i].value, want, n,
		    sizeof(*want), op_by_id) == NULL)
			rc = add_optional_to_chain(search, key, LINZ_REMOVE,
			    search->machine.elements[i].value, &cnt);
	free(want);
	return rc != 1 ? rc :
	    add_alternative(search, search->chain_ops, cnt, false, op_index);
}

/*
 * Add an alternative for a dequeue from an unordered queue.  It may need an
 * optional enqueue of its item first.  If it found the queue empty, it needs an
 * optional dequeue for each item that is there.
 */
static int
offer_unordered_dequeue(struct search *search, uint32_t op_index)
{
	const struct linz_op *op = &search->problem->ops[op_index];
	uint32_t key = op->key - search->problem->first_key;
	uint64_t left = search->machine.cells[key].digest.len;
	uint32_t class, member;
	size_t cnt = 0;

	/* Pruning: optional operations can wait until a dequeue needs them. */
	if (linz_can_apply_op(&search->machine, op_index))
		return add_alternative(search, NULL, 0, false, op_index);
	if (op->item != OP_NIL)
		return add_optional_to_chain(search, key, LINZ_ENQUEUE,
		    op->item, &cnt) == 0 ? 0 : add_alternative(search,
		    search->chain_ops, cnt, false, op_index);
	class = find_class(search, key, LINZ_DEQUEUE, 0);
	if (class == search->classes_cnt || search->classes[class].key != key ||
	    search->classes[class].f != LINZ_DEQUEUE)
		return 0;
	for (; cnt < left; cnt++) {
		member = pick_class_member(search, class, (uint32_t)cnt);
		if (member == NONE)
			return 0;
		if (cnt == SEARCH_CHAIN_MAX) {
			search->stop = LINZ_STATES;
			return 0;
		}
		search->chain_ops[cnt] = member;
	}
	return add_alternative(search, search->chain_ops, cnt, false, op_index);
}

/*
 * Return true if this append would make its key's longest read impossible.
 *
 * Pruning: a text or log that can only grow must stay a prefix of that read's
 * result until the read is placed.
 */
static bool
contradicts_longest_read(const struct search *search, uint32_t op_index)
{
	const struct linz_op *op = &search->problem->ops[op_index];
	uint32_t key = op->key - search->problem->first_key;
	const struct linz_cell *cell = &search->machine.cells[key];
	const struct search_longest *longest;
	struct digest digest;
	const uint32_t *list;
	size_t cnt;

	if (search->longest == NULL)
		return false;
	longest = &search->longest[key];
	/* A write that is still to come could repair a wrong prefix. */
	if (longest->op == NONE || longest->overwrites_left > 0 ||
	    search->done[longest->op])
		return false;
	if (op->f == LINZ_LOG_APPEND) {
		list = op_items(search->problem->values,
		    search->problem->ops[longest->op].list, &cnt);
		return cell->digest.len >= cnt ||
		    list[cell->digest.len] != op->item;
	}
	if (op->f != LINZ_APPEND || longest->prefix == NULL)
		return false;
	digest = digest_concat(cell->digest,
	    search->machine.digests[2 * (size_t)op_index]);
	return digest.len >
	    search->machine.digests[2 * (size_t)longest->op].len ||
	    digest.hash[0] != longest->prefix[digest.len].hash[0] ||
	    digest.hash[1] != longest->prefix[digest.len].hash[1];
}

/* Add the alternatives that end with this completed operation. */
static int
offer_completed_op(struct search *search, uint32_t op)
{
	if (search_waits_for_drain(search, op))
		return 0;
	switch (search->machine.kind) {
	case KIND_REG:
		return offer_register_op(search, op);
	case KIND_FIFO:
	case KIND_STACK:
		if (search->problem->ops[op].f == LINZ_DEQUEUE)
			return offer_dequeue(search, op);
		break;
	case KIND_BAG:
		if (search->problem->ops[op].f == LINZ_DEQUEUE)
			return offer_unordered_dequeue(search, op);
		break;
	case KIND_SET:
		if (search->problem->ops[op].f == LINZ_SET_READ)
			return offer_set_read(search, op);
		break;
	case KIND_STR:
	case KIND_LOG:
	case KIND_MULTI:
	case KIND_COUNTER:
		break;
	}
	if (!linz_can_apply_op(&search->machine, op) ||
	    contradicts_longest_read(search, op))
		return 0;
	return add_alternative(search, NULL, 0, false, op);
}

/*
 * List the completed operations whose times let them come next, sorted by
 * return.  Return their number.
 */
static size_t
list_candidates(struct search *search)
{
	size_t cnt = 0;

	for (uint32_t list = (uint32_t)search->problem->cnt;
	    list < search->lists_end; list++)
		for (uint32_t op = search->next[list];
		    op != list && search->problem->ops[op].call <=
		    search_latest_allowed_call(search, list);
		    op = search->next[op])
			search->cand[cnt++] = search->rank[op];
	if (cnt > INSERTION_SORT_MAX)
		qsort(search->cand, cnt, sizeof(*search->cand), op_by_id);
	for (size_t i = 1; i < cnt && cnt <= INSERTION_SORT_MAX; i++) {
		uint32_t rank = search->cand[i];
		size_t j = i;

		for (; j > 0 && search->cand[j - 1] > rank; j--)
			search->cand[j] = search->cand[j - 1];
		search->cand[j] = rank;
	}
	return cnt;
}

/* Return true if a candidate that returns earlier does the same as this one. */
static bool
has_earlier_equal_candidate(const struct search *search, size_t i)
{
	const struct linz_op *op =
	    &search->problem->ops[search->byret[search->cand[i]]];
	size_t least = i > EQUAL_LOOKBACK_MAX ? i - EQUAL_LOOKBACK_MAX : 0;

	/*
	 * The order within a process or a drain may forbid a swap, and the
	 * operands of a transaction do not show what it does.
	 */
	if (search->level != LINZ_LINEARIZABLE || op->f == LINZ_TXN ||
	    search->drains)
		return false;
	while (i-- > least) {
		const struct linz_op *earlier =
		    &search->problem->ops[search->byret[search->cand[i]]];

		if (earlier->f == op->f && earlier->operand1 == op->operand1 &&
		    earlier->operand2 == op->operand2 &&
		    earlier->key == op->key)
			return true;
	}
	return false;
}

/*
 * Return true if an optional operation of the class is an alternative by
 * itself.  Otherwise it is placed only for a completed operation that needs it.
 */
static bool
is_class_tried_alone(const struct search *search,
    const struct search_class *class)
{
	switch (search->machine.kind) {
	case KIND_REG:
	case KIND_SET:
	case KIND_BAG:
		/*
		 * Pruning: only an operation that observes the effect needs it,
		 * and an optional operation can always wait until then.
		 */
		return false;
	case KIND_FIFO:
	case KIND_STACK:
		/* An enqueue cannot wait: it fixes its item's position. */
		return class->f == LINZ_ENQUEUE;
	case KIND_STR:
	case KIND_LOG:
	case KIND_MULTI:
	case KIND_COUNTER:
		break;
	}
	return true;
}

/* Sort the alternatives stably, so that the shortest are tried first. */
static int
sort_alternatives(struct search *search, size_t from)
{
	size_t to = search->arena_cnt, end, len = to - from;
	uint32_t most = 0;

	for (size_t i = from; i < to; i += search->arena[i] + 1)
		if (search->arena[i] > most)
			most = search->arena[i];
	if (most < 2)
		return 0;
	/* Build a sorted copy at the end of the array, then move it back. */
	for (size_t i = 0; i < len; i++) {
		if (search_grow_array(search, &search->arena, search->arena_cnt,
		    &search->arena_cap, sizeof(*search->arena)) == -1)
			return -1;
		search->arena_cnt++;
	}
	end = to;
	for (uint32_t cnt = 1; cnt <= most; cnt++)
		for (size_t i = from; i < to; i += search->arena[i] + 1) {
			if (search->arena[i] != cnt)
				continue;
			memcpy(search->arena + end, search->arena + i,
			    (cnt + 1) * sizeof(*search->arena));
			end += cnt + 1;
		}
	memcpy(search->arena + from, search->arena + to,
	    len * sizeof(*search->arena));
	search->arena_cnt = to;
	return 0;
}

int
search_push_frame(struct search *search)
{
	struct search_frame *frame;
	size_t cnt;

	if (search_grow_array(search, &search->frames, search->frames_cnt,
	    &search->frames_cap, sizeof(*search->frames)) == -1)
		return -1;
	frame = &search->frames[search->frames_cnt++];
	frame->trail = search->trail_cnt;
	frame->alts_start = frame->at = search->arena_cnt;
	cnt = list_candidates(search);
	for (size_t i = 0; i < cnt && search->stop == LINZ_DECIDED; i++)
		/*
		 * Pruning: two equal candidates can swap places in any order,
		 * so it is enough to try the one that returns first.
		 */
		if (!has_earlier_equal_candidate(search, i) &&
		    offer_completed_op(search,
		    search->byret[search->cand[i]]) == -1)
			return -1;
	for (uint32_t class = 0; class < search->classes_cnt; class++) {
		uint32_t op;

		if (!is_class_tried_alone(search, &search->classes[class]))
			continue;
		op = pick_class_member(search, class, 0);
		if (op != NONE && linz_can_apply_op(&search->machine, op) &&
		    !contradicts_longest_read(search, op) &&
		    add_alternative(search, NULL, 0, false, op) == -1)
			return -1;
	}
	frame = &search->frames[search->frames_cnt - 1];
	if (sort_alternatives(search, frame->alts_start) == -1)
		return -1;
	frame->alts_end = search->arena_cnt;
	return 0;
}
