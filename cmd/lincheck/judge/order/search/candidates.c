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
 * effect and no deadline, so those that may be placed are interchangeable.
 */
static uint32_t
pick_unused_optional_op(const struct search *search, uint32_t class_index,
    uint32_t nth)
{
	const struct search_optional *optional = &search->optional;
	const struct search_class *class = &optional->classes[class_index];
	const uint32_t *members = &optional->members[class->first_member];
	const struct linz_op *ops = search->problem->ops;

	/* In real time, members become available and are used in call order. */
	if (search->level != LINZ_SEQUENTIAL) {
		uint32_t at = class->used + nth;

		if (at >= class->cnt ||
		    ops[members[at]].call > search->unplaced.first_return)
			return NONE;
		return members[at];
	}
	for (uint32_t i = 0; i < class->cnt; i++) {
		uint32_t op = members[i], list = search->unplaced.list_of[op];

		if (search->order.is_placed[op] ||
		    ops[op].call > search_latest_allowed_call(search, list))
			continue;
		if (nth-- == 0)
			return op;
	}
	return NONE;
}

enum chain_order { CHAIN_FORWARD, CHAIN_REVERSED };

/*
 * Add an alternative to the newest frame: the first chain_len optional
 * operations of the stack's chain, followed by op.
 */
static int
add_alternative(struct search *search, size_t chain_len, enum chain_order order,
    uint32_t op)
{
	struct search_words *out = &search->stack.alternatives;
	const uint32_t *chain = search->stack.chain;

	if (search_push_word(search, out, (uint32_t)chain_len + 1) == -1)
		return -1;
	for (size_t i = 0; i < chain_len; i++) {
		size_t at = order == CHAIN_REVERSED ? chain_len - 1 - i : i;

		if (search_push_word(search, out, chain[at]) == -1)
			return -1;
	}
	return search_push_word(search, out, op);
}

static int
add_single_op_choice(struct search *search, uint32_t op)
{
	return add_alternative(search, 0, CHAIN_FORWARD, op);
}

static bool
class_sorts_before(const struct search_class *class, uint32_t key, uint32_t f,
    uint32_t effect)
{
	if (class->key != key)
		return class->key < key;
	if (class->f != f)
		return class->f < f;
	return class->effect < effect;
}

/* Return true if a class with this index exists, and has this effect. */
static bool
class_has_effect(const struct search *search, uint32_t index, uint32_t key,
    uint32_t f, uint32_t effect)
{
	const struct search_class *class = &search->optional.classes[index];

	return index < search->optional.classes_cnt && class->key == key &&
	    class->f == f && class->effect == effect;
}

/* Return the first class with this effect, or the index where it would be. */
static uint32_t
find_class_by_effect(const struct search *search, uint32_t key, uint32_t f,
    uint32_t effect)
{
	uint32_t lo = 0, hi = search->optional.classes_cnt;

	while (lo < hi) {
		uint32_t mid = lo + (hi - lo) / 2;
		const struct search_class *class =
		    &search->optional.classes[mid];

		if (class_sorts_before(class, key, f, effect))
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo;
}

/*
 * Append to the chain the nth available optional operation with this effect.
 * Return false if there is none, or if the chain is full.
 */
static bool
chain_optional_op(struct search *search, uint32_t key, enum linz_f f,
    uint32_t effect, uint32_t nth, uint32_t *chain_len)
{
	uint32_t class = find_class_by_effect(search, key, f, effect);
	uint32_t member;

	if (!class_has_effect(search, class, key, f, effect))
		return false;
	member = pick_unused_optional_op(search, class, nth);
	if (member == NONE)
		return false;
	if (*chain_len == SEARCH_CHAIN_MAX) {
		search->budget.stop = LINZ_STATES;
		return false;
	}
	search->stack.chain[(*chain_len)++] = member;
	return true;
}

/* Append one more optional dequeue to a chain that has only dequeues. */
static bool
add_dequeue_to_chain(struct search *search, uint32_t key, uint32_t *chain_len)
{
	return chain_optional_op(search, key, LINZ_DEQUEUE, 0, *chain_len,
	    chain_len);
}

/* Return true if a compare-and-swap in the chain expects or writes value. */
static bool
chain_has_value(const struct search *search, size_t chain_len, uint32_t value)
{
	for (size_t i = 0; i < chain_len; i++) {
		const struct linz_op *cas =
		    &search->problem->ops[search->stack.chain[i]];

		if (cas->new_value == value || cas->expected == value)
			return true;
	}
	return false;
}

/*
 * Add an alternative for each chain of optional writes and compare-and-swaps
 * that takes a register from state to want, so that the operation can follow.
 * The chains are built backwards, and depth operations are chosen already.
 */
static int
add_write_chain_choices(struct search *search, uint32_t key, uint32_t state,
    uint32_t want, size_t depth, uint32_t op_index)
{
	uint32_t class =
	    find_class_by_effect(search, key, SEARCH_ANY_WRITE, want);

	if (depth == SEARCH_CHAIN_MAX) {
		search->budget.stop = LINZ_STATES;
		return 0;
	}
	for (; class_has_effect(search, class, key, SEARCH_ANY_WRITE, want) &&
	    !search_must_stop(search); class++) {
		const struct linz_op *op;
		uint32_t member = pick_unused_optional_op(search, class, 0);

		if (member == NONE)
			continue;
		op = &search->problem->ops[member];
		search->stack.chain[depth] = member;
		if (op->f == LINZ_WRITE || op->expected == state) {
			if (add_alternative(search, depth + 1, CHAIN_REVERSED,
			    op_index) == -1)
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
		if (chain_has_value(search, depth, op->expected))
			continue;
		if (add_write_chain_choices(search, key, state, op->expected,
		    depth + 1, op_index) == -1)
			return -1;
	}
	return 0;
}

static int
add_register_choices(struct search *search, uint32_t op_index)
{
	const struct linz_op *op = &search->problem->ops[op_index];
	uint32_t key = op->key - search->problem->first_key;

	/*
	 * Pruning: if the operation fits now, no optional write goes before it.
	 * A completed write would hide the optional one, and a read or cas
	 * needs the value that is there already.
	 */
	if (linz_can_apply_op(&search->machine, op_index))
		return add_single_op_choice(search, op_index);
	if (search->optional.classes_cnt == 0)
		return 0;
	return add_write_chain_choices(search, key,
	    search->machine.cells[key].value, op->expected, 0, op_index);
}

/*
 * Add an alternative for a dequeue from a queue or stack, preceded by optional
 * dequeues that remove the items in its way.
 */
static int
add_dequeue_choice(struct search *search, uint32_t op_index)
{
	const struct linz_op *op = &search->problem->ops[op_index];
	const struct linz_machine *machine = &search->machine;
	uint32_t key = op->key - search->problem->first_key;
	const struct linz_cell *cell = &machine->cells[key];
	uint32_t len = 0;

	while (cell->head + len < cell->tail) {
		uint32_t next = machine->kind == KIND_STACK ?
		    cell->tail - 1 - len : cell->head + len;

		/* Pruning: more optional dequeues can wait until needed. */
		if (op->item != OP_NIL && machine->items[next] == op->item)
			break;
		if (!add_dequeue_to_chain(search, key, &len))
			return 0;
	}
	if (op->item != OP_NIL && cell->head + len == cell->tail)
		return 0;
	return add_alternative(search, len, CHAIN_FORWARD, op_index);
}

/*
 * Chain the optional adds and removes that turn a key's set into want, which
 * is sorted.  Return false if one of them is not available.
 */
static bool
chain_set_updates(struct search *search, uint32_t key, const uint32_t *want,
    size_t want_cnt, uint32_t *len)
{
	const struct linz_machine *machine = &search->machine;

	for (size_t i = 0; i < want_cnt; i++) {
		const uint8_t *in_set =
		    linz_find_membership_flag(machine, key, want[i]);

		if (in_set == NULL)
			return false;
		if (*in_set == 0 &&
		    !chain_optional_op(search, key, LINZ_ADD, want[i], 0, len))
			return false;
	}
	for (size_t i = 0; i < machine->elements_cnt; i++) {
		uint32_t item = machine->elements[i].value;

		if (!machine->in_set[i] || machine->elements[i].key != key)
			continue;
		if (bsearch(&item, want, want_cnt, sizeof(*want),
		    op_compare_ids) != NULL)
			continue;
		if (!chain_optional_op(search, key, LINZ_REMOVE, item, 0, len))
			return false;
	}
	return true;
}

/*
 * Add an alternative for a read of a set, preceded by the optional adds and
 * removes that make the set equal to the read's result.
 */
static int
add_set_read_choice(struct search *search, uint32_t op_index)
{
	const struct linz_op *op = &search->problem->ops[op_index];
	const struct linz_machine *machine = &search->machine;
	uint32_t key = op->key - search->problem->first_key;
	uint32_t *want, len = 0;
	size_t cnt;
	const uint32_t *list =
	    op_items(search->problem->values, op->list, &cnt);
	bool is_possible;

	/* A read that fits without optional operations is placed already. */
	if (search->optional.classes_cnt == 0)
		return 0;
	/*
	 * No set fits a read that repeats an item; digest_list_as_set() has
	 * marked such a read with a huge length.
	 */
	if (machine->digests[2 * (size_t)op_index].len > cnt)
		return 0;
	want = malloc((cnt + 1) * sizeof(*want));
	if (want == NULL)
		return -1;
	if (cnt > 0)
		memcpy(want, list, cnt * sizeof(*want));
	qsort(want, cnt, sizeof(*want), op_compare_ids);
	is_possible = chain_set_updates(search, key, want, cnt, &len);
	free(want);
	if (!is_possible)
		return 0;
	return add_alternative(search, len, CHAIN_FORWARD, op_index);
}

/*
 * Add an alternative for a dequeue from an unordered queue.  It may need an
 * optional enqueue of its item first.  If it found the queue empty, it needs an
 * optional dequeue for each item that is there.
 */
static int
add_unordered_dequeue_choice(struct search *search, uint32_t op_index)
{
	const struct linz_op *op = &search->problem->ops[op_index];
	const struct linz_machine *machine = &search->machine;
	uint32_t key = op->key - search->problem->first_key;
	uint32_t len = 0;

	/* Pruning: optional operations can wait until a dequeue needs them. */
	if (linz_can_apply_op(machine, op_index))
		return add_single_op_choice(search, op_index);
	if (op->item != OP_NIL) {
		if (!chain_optional_op(search, key, LINZ_ENQUEUE, op->item, 0,
		    &len))
			return 0;
	} else {
		while (len < machine->cells[key].digest.len)
			if (!add_dequeue_to_chain(search, key, &len))
				return 0;
	}
	return add_alternative(search, len, CHAIN_FORWARD, op_index);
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
	    search->order.is_placed[longest->op])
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
add_choices_for_op(struct search *search, uint32_t op)
{
	if (search_awaits_prior_dequeue(search, op))
		return 0;
	switch (search->machine.kind) {
	case KIND_REG:
		return add_register_choices(search, op);
	case KIND_FIFO:
	case KIND_STACK:
		if (search->problem->ops[op].f == LINZ_DEQUEUE)
			return add_dequeue_choice(search, op);
		break;
	case KIND_BAG:
		if (search->problem->ops[op].f == LINZ_DEQUEUE)
			return add_unordered_dequeue_choice(search, op);
		break;
	case KIND_SET:
		if (search->problem->ops[op].f == LINZ_SET_READ)
			return add_set_read_choice(search, op);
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
	return add_single_op_choice(search, op);
}

static void
sort_ranks(uint32_t *ranks, size_t cnt)
{
	if (cnt > INSERTION_SORT_MAX) {
		qsort(ranks, cnt, sizeof(*ranks), op_compare_ids);
		return;
	}
	for (size_t i = 1; i < cnt; i++) {
		uint32_t rank = ranks[i];
		size_t j = i;

		for (; j > 0 && ranks[j - 1] > rank; j--)
			ranks[j] = ranks[j - 1];
		ranks[j] = rank;
	}
}

/*
 * List the completed operations whose times let them come next, sorted by
 * return.  Return their number.
 */
static size_t
list_candidates(struct search *search)
{
	const struct search_unplaced *unplaced = &search->unplaced;
	uint32_t *ranks = search->stack.candidates;
	size_t cnt = 0;

	for (uint32_t list = (uint32_t)search->problem->cnt;
	    list < unplaced->lists_end; list++) {
		int64_t latest = search_latest_allowed_call(search, list);
		uint32_t op = unplaced->next[list];

		while (op != list && search->problem->ops[op].call <= latest) {
			ranks[cnt++] = search->completed.rank[op];
			op = unplaced->next[op];
		}
	}
	sort_ranks(ranks, cnt);
	return cnt;
}

static uint32_t
get_candidate_op(const struct search *search, size_t i)
{
	return search->completed.by_return[search->stack.candidates[i]];
}

/* Return true if a candidate that returns earlier does the same as this one. */
static bool
has_earlier_equal_candidate(const struct search *search, size_t i)
{
	const struct linz_op *op =
	    &search->problem->ops[get_candidate_op(search, i)];
	size_t least = i > EQUAL_LOOKBACK_MAX ? i - EQUAL_LOOKBACK_MAX : 0;

	/*
	 * The order within a process or a drain may forbid a swap, and the
	 * operands of a transaction do not show what it does.
	 */
	if (search->level != LINZ_LINEARIZABLE || op->f == LINZ_TXN ||
	    search->completed.has_drains)
		return false;
	while (i-- > least) {
		const struct linz_op *earlier =
		    &search->problem->ops[get_candidate_op(search, i)];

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
is_optional_op_tried_alone(const struct search *search,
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
	struct search_words *all = &search->stack.alternatives;
	size_t to = all->cnt;
	uint32_t longest = 0;

	for (size_t i = from; i < to; i += all->words[i] + 1)
		if (all->words[i] > longest)
			longest = all->words[i];
	if (longest < 2)
		return 0;
	/* Build a sorted copy at the end of the array, then move it back. */
	for (size_t i = from; i < to; i++)
		if (search_push_word(search, all, 0) == -1)
			return -1;
	all->cnt = to;
	for (uint32_t len = 1; len <= longest; len++)
		for (size_t i = from; i < to; i += all->words[i] + 1) {
			if (all->words[i] != len)
				continue;
			memcpy(all->words + all->cnt, all->words + i,
			    (len + 1) * sizeof(*all->words));
			all->cnt += len + 1;
		}
	memcpy(all->words + from, all->words + to,
	    (to - from) * sizeof(*all->words));
	all->cnt = to;
	return 0;
}

int
search_push_choice_point(struct search *search)
{
	struct search_stack *stack = &search->stack;
	struct search_frame *frame;
	size_t cnt;

	if (search_grow_array(search, &stack->frames, stack->cnt, &stack->cap,
	    sizeof(*stack->frames)) == -1)
		return -1;
	frame = &stack->frames[stack->cnt++];
	frame->order_len = search->order.cnt;
	frame->start = frame->next = stack->alternatives.cnt;
	cnt = list_candidates(search);
	for (size_t i = 0; i < cnt && search->budget.stop == LINZ_DECIDED;
	    i++) {
		/*
		 * Pruning: two equal candidates can swap places in any order,
		 * so it is enough to try the one that returns first.
		 */
		if (has_earlier_equal_candidate(search, i))
			continue;
		if (add_choices_for_op(search,
		    get_candidate_op(search, i)) == -1)
			return -1;
	}
	for (uint32_t class = 0; class < search->optional.classes_cnt;
	    class++) {
		uint32_t op;

		if (!is_optional_op_tried_alone(search,
		    &search->optional.classes[class]))
			continue;
		op = pick_unused_optional_op(search, class, 0);
		if (op != NONE && linz_can_apply_op(&search->machine, op) &&
		    !contradicts_longest_read(search, op) &&
		    add_single_op_choice(search, op) == -1)
			return -1;
	}
	if (sort_alternatives(search, frame->start) == -1)
		return -1;
	frame->end = stack->alternatives.cnt;
	return 0;
}
