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
 * with "Pruning", in candidates.c, place_and_undo.c and visited.c.
 */

#include "inside.h"

#include <errno.h>
#include <stdlib.h>

static int
copy_current_order(const struct search *search, uint32_t **ops, size_t *cnt)
{
	uint32_t *order =
	    reallocarray(*ops, search->order.cnt + 1, sizeof(*order));

	if (order == NULL)
		return -1;
	for (size_t i = 0; i < search->order.cnt; i++)
		order[i] = search->order.steps[i].op;
	*ops = order;
	*cnt = search->order.cnt;
	return 0;
}

static int
record_longest_order(struct search *search)
{
	struct linz_outcome *outcome = search->outcome;
	size_t placed = search->completed.cnt - search->unplaced.cnt;

	if (placed < outcome->placed)
		return 0;
	if (placed == outcome->placed && (outcome->best != NULL || placed > 0))
		return 0;
	outcome->placed = placed;
	if (!outcome->want_best)
		return 0;
	return copy_current_order(search, &outcome->best, &outcome->best_cnt);
}

/*
 * Place the reads that fit, and push a frame if the configuration is new.
 * Return 1 if the order is complete, 0 if it is not, and -1 on error.
 */
static int
expand_search_state(struct search *search)
{
	int rc;

	if (search_place_fitting_reads(search) == -1 ||
	    record_longest_order(search) == -1)
		return -1;
	if (search->unplaced.first_rank > search->farthest_rank)
		search->farthest_rank = search->unplaced.first_rank;
	if (search->unplaced.cnt == 0)
		return 1;
	rc = search_mark_visited(search);
	return rc != 1 ? rc : search_push_choice_point(search);
}

/*
 * Backtrack through all frames.  Return 1 if an order is found, 0 if there is
 * none or a limit is hit, and -1 on error.
 */
static int
try_alternatives(struct search *search)
{
	struct search_stack *stack = &search->stack;

	while (stack->cnt > 0) {
		struct search_frame *frame = &stack->frames[stack->cnt - 1];
		uint32_t cnt;
		int rc;

		if (search_must_stop(search))
			return 0;
		search_undo_placements(search, frame->order_len);
		if (frame->next == frame->end) {
			stack->alternatives.cnt = frame->start;
			stack->cnt--;
			continue;
		}
		cnt = stack->alternatives.words[frame->next];
		frame->next += cnt + 1;
		for (size_t i = frame->next - cnt; i < frame->next; i++)
			if (search_place_op(search,
			    stack->alternatives.words[i]) == -1)
				return -1;
		rc = expand_search_state(search);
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
	    .budget.limit = limit, .outcome = outcome };
	uint64_t before = limit->states;
	int rc, saved;

	outcome->farthest = UINT32_MAX;
	rc = search_init(&search);
	outcome->to_place = search.completed.cnt;
	if (rc == 0 && search.budget.stop == LINZ_DECIDED) {
		search_update_first_return(&search);
		rc = expand_search_state(&search);
	}
	if (rc == 0 && search.budget.stop == LINZ_DECIDED)
		rc = try_alternatives(&search);
	outcome->reason = search.budget.stop;
	if (rc == 1) {
		outcome->verdict = LINZ_YES;
		outcome->reason = LINZ_DECIDED;
		rc = outcome->want_order ? copy_current_order(&search,
		    &outcome->order, &outcome->order_cnt) : 0;
	} else if (rc == 0) {
		outcome->verdict = search.budget.stop == LINZ_DECIDED ?
		    LINZ_NO : LINZ_UNKNOWN;
		/*
		 * The farthest point reached marks the violation, with two
		 * exceptions.  Pruning by the longest read may stop too early,
		 * and a dequeue that has not yet returned may take any item.
		 */
		if (outcome->verdict == LINZ_NO && level == LINZ_LINEARIZABLE &&
		    search.longest == NULL && !linz_is_queue(problem->model))
			outcome->farthest =
			    search.completed.by_return[search.farthest_rank];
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
