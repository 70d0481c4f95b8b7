/* place_and_undo: extend the search's order by one operation, and undo that. */

#include "inside.h"

/* Add the pair of id and count to the hash of a set, or remove it. */
static void
update_fingerprint(uint64_t fingerprint[2], uint64_t id, uint64_t count,
    bool is_added)
{
	uint64_t hash[2];

	digest_mix(id, count, 7, 9, hash);
	fingerprint[0] += is_added ? hash[0] : -hash[0];
	fingerprint[1] += is_added ? hash[1] : -hash[1];
}

void
search_update_first_return(struct search *search)
{
	const struct search_completed *completed = &search->completed;
	struct search_unplaced *unplaced = &search->unplaced;

	for (; unplaced->first_rank < completed->cnt; unplaced->first_rank++) {
		uint32_t op = completed->by_return[unplaced->first_rank];

		if (!search->order.is_placed[op]) {
			unplaced->first_return = search->problem->ops[op].ret;
			return;
		}
	}
	unplaced->first_return = OP_NEVER;
}

static int
mark_optional_op_used(struct search *search, uint32_t op)
{
	struct search_optional *optional = &search->optional;
	uint32_t class = optional->class_of[op];

	if (search_push_word(search, &optional->used, class) == -1)
		return -1;
	optional->classes[class].used++;
	update_fingerprint(optional->fingerprint, class,
	    optional->classes[class].used, true);
	return 0;
}

static void
mark_optional_op_unused(struct search_optional *optional, uint32_t op)
{
	uint32_t class = optional->class_of[op];

	update_fingerprint(optional->fingerprint, class,
	    optional->classes[class].used, false);
	optional->classes[class].used--;
	optional->used.cnt--;
}

/* The operation keeps its own links, so that relink_op() can put it back. */
static void
unlink_op(struct search_unplaced *unplaced, uint32_t op)
{
	unplaced->next[unplaced->prev[op]] = unplaced->next[op];
	unplaced->prev[unplaced->next[op]] = unplaced->prev[op];
	unplaced->cnt--;
}

static void
relink_op(struct search_unplaced *unplaced, uint32_t op)
{
	unplaced->next[unplaced->prev[op]] = op;
	unplaced->prev[unplaced->next[op]] = op;
	unplaced->cnt++;
}

int
search_place_op(struct search *search, uint32_t op_index)
{
	const struct linz_op *op = &search->problem->ops[op_index];
	uint32_t key = op->key - search->problem->first_key;
	struct search_order *order = &search->order;
	struct search_placement *step;

	if (search_grow_array(search, &order->steps, order->cnt, &order->cap,
	    sizeof(*order->steps)) == -1)
		return -1;
	step = &order->steps[order->cnt];
	step->op = op_index;
	step->old_first_rank = search->unplaced.first_rank;
	if (linz_apply_op(&search->machine, op_index, &step->undo) == -1)
		return -1;
	order->cnt++;
	order->is_placed[op_index] = 1;
	if (search->longest != NULL && search_overwrites_value(op))
		search->longest[key].overwrites_left--;
	if (op->optional)
		return mark_optional_op_used(search, op_index);
	update_fingerprint(order->fingerprint, op_index, 0, true);
	unlink_op(&search->unplaced, op_index);
	search_update_first_return(search);
	return 0;
}

static void
undo_last_placement(struct search *search)
{
	struct search_order *order = &search->order;
	const struct search_placement *step = &order->steps[order->cnt - 1];
	const struct linz_op *op = &search->problem->ops[step->op];
	uint32_t key = op->key - search->problem->first_key;

	linz_undo_op(&search->machine, step->op, &step->undo);
	order->cnt--;
	order->is_placed[step->op] = 0;
	if (search->longest != NULL && search_overwrites_value(op))
		search->longest[key].overwrites_left++;
	if (op->optional) {
		mark_optional_op_unused(&search->optional, step->op);
		return;
	}
	update_fingerprint(order->fingerprint, step->op, 0, false);
	relink_op(&search->unplaced, step->op);
	search->unplaced.first_rank = step->old_first_rank;
}

void
search_undo_placements(struct search *search, size_t keep_cnt)
{
	while (search->order.cnt > keep_cnt)
		undo_last_placement(search);
	search_update_first_return(search);
}

/* Place the list's read-only operations that fit now; set *any if one does. */
static int
place_fitting_reads_once(struct search *search, uint32_t list, bool *any)
{
	const struct linz_op *ops = search->problem->ops;

	for (uint32_t op = search->unplaced.next[list], after; op != list &&
	    ops[op].call <= search_latest_allowed_call(search, list);
	    op = after) {
		after = search->unplaced.next[op];
		if (!linz_is_read_only(search->problem, &ops[op]) ||
		    !linz_can_apply_op(&search->machine, op) ||
		    search_awaits_prior_dequeue(search, op))
			continue;
		/*
		 * Pruning: no alternative is kept.  The operation changes
		 * nothing, so an order that has it later can also have it here.
		 */
		if (search_place_op(search, op) == -1)
			return -1;
		*any = true;
	}
	return 0;
}

int
search_place_fitting_reads(struct search *search)
{
	bool again = true;

	while (again && search->unplaced.cnt > 0) {
		again = false;
		for (uint32_t list = (uint32_t)search->problem->cnt;
		    list < search->unplaced.lists_end; list++)
			if (place_fitting_reads_once(search, list,
			    &again) == -1)
				return -1;
	}
	return 0;
}
