/*
 * search: look for a valid order depth first, with backtracking.
 *
 * To place an operation is to append it to the order and apply it to the model.
 * A configuration is the set of placed operations with the state that they lead
 * to, and none is explored twice.  The search succeeds when all completed
 * operations are placed.
 *
 * An operation may come next unless an unplaced one returned before its call.
 * For sequential consistency, only operations of its own process count.  Each
 * rule that skips some of these choices has its reason in a comment that begins
 * with "Pruning", here and in candidates.c.
 */

#include "inside.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/*
 * With more optional operations than this in use, a configuration is compared
 * with earlier ones only for equality.
 */
#define USED_MAX	256

/* --- placing operations, and undoing that -------------------------------- */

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

/* Find the unplaced completed operation that returns first. */
static void
update_earliest_return(struct search *search)
{
	while (search->first < search->n &&
	    search->done[search->byret[search->first]])
		search->first++;
	search->bound = search->first < search->n ?
	    search->problem->ops[search->byret[search->first]].ret : OP_NEVER;
}

static int
place_op(struct search *search, uint32_t op_index)
{
	const struct linz_op *op = &search->problem->ops[op_index];
	struct search_placement *placement;

	if (search_grow_array(search, &search->trail, search->trail_cnt,
	    &search->trail_cap, sizeof(*search->trail)) == -1)
		return -1;
	placement = &search->trail[search->trail_cnt];
	placement->op = op_index;
	placement->first = search->first;
	if (linz_apply_op(&search->machine, op_index, &placement->undo) == -1)
		return -1;
	search->trail_cnt++;
	search->done[op_index] = 1;
	if (search->longest != NULL && search_overwrites_value(op))
		search->longest[op->key -
		    search->problem->first_key].overwrites_left--;
	if (op->optional) {
		struct search_class *class =
		    &search->classes[search->class_of[op_index]];

		if (search_grow_array(search, &search->used, search->used_cnt,
		    &search->used_cap, sizeof(*search->used)) == -1)
			return -1;
		search->used[search->used_cnt++] = search->class_of[op_index];
		update_fingerprint(search->used_h, search->class_of[op_index],
		    ++class->used, true);
		return 0;
	}
	search->left--;
	update_fingerprint(search->fingerprint, op_index, 0, true);
	search->next[search->prev[op_index]] = search->next[op_index];
	search->prev[search->next[op_index]] = search->prev[op_index];
	update_earliest_return(search);
	return 0;
}

/* Undo the newest placements until keep_cnt remain. */
static void
undo_placements(struct search *search, size_t keep_cnt)
{
	while (search->trail_cnt > keep_cnt) {
		struct search_placement *placement =
		    &search->trail[--search->trail_cnt];
		const struct linz_op *op = &search->problem->ops[placement->op];

		linz_undo_op(&search->machine, placement->op, &placement->undo);
		search->done[placement->op] = 0;
		if (search->longest != NULL && search_overwrites_value(op))
			search->longest[op->key -
			    search->problem->first_key].overwrites_left++;
		if (op->optional) {
			uint32_t class = search->class_of[placement->op];

			update_fingerprint(search->used_h, class,
			    search->classes[class].used--, false);
			search->used_cnt--;
			continue;
		}
		search->left++;
		update_fingerprint(search->fingerprint, placement->op, 0,
		    false);
		search->next[search->prev[placement->op]] = placement->op;
		search->prev[search->next[placement->op]] = placement->op;
		search->first = placement->first;
	}
	update_earliest_return(search);
}

/* Place the list's read-only operations that fit now; set *any if one does. */
static int
place_reads_of_list(struct search *search, uint32_t list, bool *any)
{
	const struct linz_op *ops = search->problem->ops;

	for (uint32_t op = search->next[list], after; op != list &&
	    ops[op].call <= search_latest_allowed_call(search, list);
	    op = after) {
		after = search->next[op];
		if (!linz_is_read_only(search->problem, &ops[op]) ||
		    !linz_can_apply_op(&search->machine, op) ||
		    search_waits_for_drain(search, op))
			continue;
		/*
		 * Pruning: no alternative is kept.  The operation changes
		 * nothing, so an order that has it later can also have it here.
		 */
		if (place_op(search, op) == -1)
			return -1;
		*any = true;
	}
	return 0;
}

static int
place_fitting_reads(struct search *search)
{
	bool again = true;

	while (again && search->left > 0) {
		again = false;
		for (uint32_t list = (uint32_t)search->problem->cnt;
		    list < search->lists_end; list++)
			if (place_reads_of_list(search, list, &again) == -1)
				return -1;
	}
	return 0;
}

/* --- visited configurations ---------------------------------------------- */

static int
grow_visited_table(struct search *search)
{
	size_t cap = search->seen_cap * 2 + 256, at;
	struct search_seen *table;

	if (search->seen_cnt * 2 < search->seen_cap)
		return 0;
	if (search->size + cap * sizeof(*table) > search->limit->memory_max) {
		errno = ENOMEM;
		return -1;
	}
	table = calloc(cap, sizeof(*table));
	if (table == NULL)
		return -1;
	for (size_t i = 0; i < search->seen_cap; i++) {
		if (search->seen[i].fingerprint[0] == 0 &&
		    search->seen[i].fingerprint[1] == 0)
			continue;
		at = search->seen[i].fingerprint[0] % cap;
		while (table[at].fingerprint[0] != 0 ||
		    table[at].fingerprint[1] != 0)
			at = at + 1 == cap ? 0 : at + 1;
		table[at] = search->seen[i];
	}
	search->size += (cap - search->seen_cap) * sizeof(*table);
	free(search->seen);
	search->seen = table;
	search->seen_cap = cap;
	return 0;
}

/*
 * Return true if an earlier visit had used no more optional operations of any
 * class than are used now, or if the search must stop.
 */
static bool
was_visited_with_fewer_ops(struct search *search, uint32_t list)
{
	for (; list != NONE; list = search->pool[list]) {
		const uint32_t *record = search->pool + list;
		uint32_t i = 0;

		while (i < record[1] && record[2 + 2 * i + 1] <=
		    search->classes[record[2 + 2 * i]].used)
			i++;
		if (i == record[1])
			return true;
		if (search_must_stop(search))
			return true;
	}
	return false;
}

/* Prepend to the list a record of how many members of each class are used. */
static int
record_optional_usage(struct search *search, uint32_t *list)
{
	uint32_t copy[USED_MAX] = { 0 }, cnt = 0;
	size_t head = search->pool_cnt;

	for (size_t i = 0; i < search->used_cnt; i++)
		copy[i] = search->used[i];
	qsort(copy, search->used_cnt, sizeof(*copy), op_by_id);
	for (size_t i = 0; i < 2 * search->used_cnt + 2; i++) {
		if (search_grow_array(search, &search->pool, search->pool_cnt,
		    &search->pool_cap, sizeof(*search->pool)) == -1)
			return -1;
		search->pool_cnt++;
	}
	search->pool_cnt = head + 2;
	for (size_t i = 0; i < search->used_cnt; i++) {
		if (i > 0 && copy[i] == copy[i - 1])
			continue;
		search->pool[search->pool_cnt++] = copy[i];
		search->pool[search->pool_cnt++] =
		    search->classes[copy[i]].used;
		cnt++;
	}
	search->pool[head] = *list;
	search->pool[head + 1] = cnt;
	if (head >= NONE) {
		errno = ENOMEM;
		return -1;
	}
	*list = (uint32_t)head;
	return 0;
}

/*
 * Record a visit of the current configuration.  Return 1 if it must be
 * explored, 0 if an earlier visit covers it, and -1 on error.
 */
static int
mark_visited(struct search *search)
{
	uint64_t fingerprint[2] =
	    { search->fingerprint[0] + search->machine.fingerprint[0],
	    search->fingerprint[1] + search->machine.fingerprint[1] };
	bool compares_usage = search->used_cnt <= USED_MAX;
	struct search_seen *entry;
	size_t at;

	if (grow_visited_table(search) == -1)
		return -1;
	if (!compares_usage) {
		fingerprint[0] += search->used_h[0];
		fingerprint[1] += search->used_h[1];
	}
	/* A fingerprint of zero would look like a free entry. */
	fingerprint[1] |= 1;
	at = fingerprint[0] % search->seen_cap;
	for (;; at = at + 1 == search->seen_cap ? 0 : at + 1) {
		entry = &search->seen[at];
		if (entry->fingerprint[0] == 0 && entry->fingerprint[1] == 0) {
			*entry = (struct search_seen){
			    { fingerprint[0], fingerprint[1] }, NONE };
			search->seen_cnt++;
			break;
		}
		if (entry->fingerprint[0] != fingerprint[0] ||
		    entry->fingerprint[1] != fingerprint[1])
			continue;
		/*
		 * Pruning: an earlier visit with at least the same optional
		 * operations left can do everything that this one can.
		 */
		if (entry->list == NONE ||
		    was_visited_with_fewer_ops(search, entry->list))
			return 0;
		break;
	}
	search->limit->states++;
	if (search->classes_cnt == 0 || !compares_usage)
		return 1;
	return record_optional_usage(search, &entry->list) == -1 ? -1 : 1;
}

/* --- the search ---------------------------------------------------------- */

static int
copy_current_order(const struct search *search, uint32_t **ops, size_t *cnt)
{
	uint32_t *order =
	    reallocarray(*ops, search->trail_cnt + 1, sizeof(*order));

	if (order == NULL)
		return -1;
	for (size_t i = 0; i < search->trail_cnt; i++)
		order[i] = search->trail[i].op;
	*ops = order;
	*cnt = search->trail_cnt;
	return 0;
}

static int
record_longest_order(struct search *search)
{
	size_t placed = search->n - search->left;

	if (placed < search->outcome->placed ||
	    (placed == search->outcome->placed &&
	    (search->outcome->best != NULL || placed > 0)))
		return 0;
	search->outcome->placed = placed;
	return search->outcome->want_best ? copy_current_order(search,
	    &search->outcome->best, &search->outcome->best_cnt) : 0;
}

/*
 * Place the reads that fit, and push a frame if the configuration is new.
 * Return 1 if the order is complete, 0 if it is not, and -1 on error.
 */
static int
enter_configuration(struct search *search)
{
	int rc;

	if (place_fitting_reads(search) == -1 ||
	    record_longest_order(search) == -1)
		return -1;
	if (search->first > search->farthest)
		search->farthest = search->first;
	if (search->left == 0)
		return 1;
	rc = mark_visited(search);
	return rc != 1 ? rc : search_push_frame(search);
}

/*
 * Backtrack through all frames.  Return 1 if an order is found, 0 if there is
 * none or a limit is hit, and -1 on error.
 */
static int
try_alternatives(struct search *search)
{
	while (search->frames_cnt > 0) {
		struct search_frame *frame =
		    &search->frames[search->frames_cnt - 1];
		uint32_t cnt;
		int rc;

		if (search_must_stop(search))
			return 0;
		undo_placements(search, frame->trail);
		if (frame->at == frame->alts_end) {
			search->arena_cnt = frame->alts_start;
			search->frames_cnt--;
			continue;
		}
		cnt = search->arena[frame->at];
		frame->at += cnt + 1;
		for (size_t i = frame->at - cnt; i < frame->at; i++)
			if (place_op(search, search->arena[i]) == -1)
				return -1;
		rc = enter_configuration(search);
		if (rc != 0)
			return rc;
	}
	return 0;
}

int
linz_search_order(const struct linz_problem *problem, enum linz_level level,
    struct linz_limit *limit, struct linz_outcome *outcome)
{
	struct search search = { .problem = problem, .level = level,
	    .limit = limit, .outcome = outcome };
	uint64_t before = limit->states;
	int rc, saved;

	outcome->farthest = UINT32_MAX;
	rc = search_init(&search);
	outcome->to_place = search.n;
	if (rc == 0 && search.stop == LINZ_DECIDED) {
		update_earliest_return(&search);
		rc = enter_configuration(&search);
	}
	if (rc == 0 && search.stop == LINZ_DECIDED)
		rc = try_alternatives(&search);
	outcome->reason = search.stop;
	if (rc == 1) {
		outcome->verdict = LINZ_YES;
		outcome->reason = LINZ_DECIDED;
		rc = outcome->want_order ? copy_current_order(&search,
		    &outcome->order, &outcome->order_cnt) : 0;
	} else if (rc == 0) {
		outcome->verdict = search.stop == LINZ_DECIDED ?
		    LINZ_NO : LINZ_UNKNOWN;
		/*
		 * The farthest point reached marks the violation, with two
		 * exceptions.  Pruning by the longest read may stop too early,
		 * and a dequeue that has not yet returned may take any item.
		 */
		if (outcome->verdict == LINZ_NO && level == LINZ_LINEARIZABLE &&
		    search.longest == NULL &&
		    search.machine.kind != KIND_FIFO &&
		    search.machine.kind != KIND_STACK &&
		    search.machine.kind != KIND_BAG)
			outcome->farthest = search.byret[search.farthest];
	} else if (errno == ENOMEM) {
		outcome->verdict = LINZ_UNKNOWN;
		outcome->reason = LINZ_MEMORY;
		rc = 0;
	}
	outcome->states = limit->states - before;
	saved = errno;
	search_release(&search);
	errno = saved;
	return rc;
}
