/*
 * shrink_violation: shrink a violation to a window, which is a small set of
 * operations that still has no valid order.
 *
 * If the window has no order, then the history has none, because each step of
 * shrinking would keep a valid order valid.  The steps are: cutting off the end
 * of the history, which makes running operations optional; dropping a read;
 * making a completed operation optional; and dropping an optional operation
 * whose effect nobody saw.  The beginning can be cut off too, if the rest has
 * no order for any state that it may have begun with.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "explain.h"
#include "cmd/lincheck/judge/order/model/state_machine.h"
#include "cmd/lincheck/judge/order/search/search.h"

/* Each trial may examine this many states more than the verdict needed. */
#define TRIAL_STATES	20000U
#define EXPLAIN_NS	(3 * INT64_C(1000000000))
#define MEMORY_MAX	(64U << 20)
/* A window with fewer operations than this keeps its beginning. */
#define CROP_MIN	16
/* At most this many writes are tried as the start of the window. */
#define WRITES_TRIED	64
/* At most this many reads are checked for a missing item. */
#define READS_TRIED	64
/* An earlier violation is sought only up to this many operations. */
#define REJUDGE_MAX	5000
/* A cropped window is tried with at most this many initial values. */
#define WINDOW_VALUES_MAX	14

struct shrinker {
	const struct linz_problem *problem;
	const struct op_history *history;
	enum linz_level level;
	struct linz_result *result;
	struct mono deadline;
	/* The trial is a smaller copy that may replace the window. */
	struct linz_op *window, *trial;
	size_t cnt, trial_cnt;
	/*
	 * The history's index of the write that must stay first, or UINT32_MAX.
	 */
	uint32_t pinned;
	uint64_t states;	/* Each trial may examine this many states. */
	bool complete;			/* No trial has hit a limit. */
	bool cropped;	/* The window must fail for every initial value. */
};

/*
 * Return 1 if ops definitely have no order from this initial value, 0 if they
 * may have one, and -1 on error.
 */
static int
has_no_order_from_value(struct shrinker *shrinker, const struct linz_op *ops,
    size_t cnt, uint32_t init)
{
	struct linz_problem problem = *shrinker->problem;
	struct linz_limit limit =
	    { shrinker->deadline, MEMORY_MAX, shrinker->states, 0, NULL };
	struct linz_outcome outcome = { .farthest = UINT32_MAX };
	int rc;

	problem.ops = ops;
	problem.cnt = cnt;
	problem.init = init;
	rc = linz_decide_problem(&problem, shrinker->level, &limit, &outcome);
	if (rc == 0) {
		rc = outcome.verdict == LINZ_NO;
		if (outcome.verdict == LINZ_UNKNOWN)
			shrinker->complete = false;
	}
	linz_outcome_release(&outcome);
	return rc;
}

/* Return 1 if ops definitely have no order, 0 if they may, and -1 on error. */
static int
has_no_order(struct shrinker *shrinker, const struct linz_op *ops, size_t cnt)
{
	uint32_t value[WINDOW_VALUES_MAX];
	size_t n;
	int rc;

	if (!shrinker->cropped)
		return has_no_order_from_value(shrinker, ops, cnt,
		    shrinker->problem->init);
	rc = linz_list_initial_values(shrinker->history->values, ops, cnt,
	    shrinker->level, value, WINDOW_VALUES_MAX, &n);
	for (size_t i = 0; i < n && rc == 1; i++)
		rc = has_no_order_from_value(shrinker, ops, cnt, value[i]);
	return rc;
}

static void
keep_shrunk_proof(struct shrinker *shrinker)
{
	struct linz_op *window = shrinker->window;

	shrinker->window = shrinker->trial;
	shrinker->trial = window;
	shrinker->cnt = shrinker->trial_cnt;
}

/* --- the steps that shrink the window ------------------------------------ */

/*
 * Make an operation optional.  Return false instead if it only reads; the
 * caller then drops it.
 */
static bool
make_optional(const struct shrinker *shrinker, struct linz_op *op)
{
	if (linz_is_read_only(shrinker->problem, op))
		return false;
	op->optional = true;
	op->ret = OP_NEVER;
	if (op->f == LINZ_LOG_APPEND)
		op->offset_plus_one = 0;
	return true;
}

/* Copy the window into the trial as if recording had stopped at this time. */
static void
copy_ops_until(struct shrinker *shrinker, int64_t when)
{
	shrinker->trial_cnt = 0;
	for (size_t i = 0; i < shrinker->cnt; i++) {
		struct linz_op op = shrinker->window[i];

		if (op.call > when)
			continue;
		if (!op.optional && op.ret > when &&
		    !make_optional(shrinker, &op))
			continue;
		shrinker->trial[shrinker->trial_cnt++] = op;
	}
}

static int
compare_times(const void *a, const void *b)
{
	int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

	return x < y ? -1 : x > y;
}

/*
 * Cut the window off at this time, and blame the operation that returns then.
 */
static int
truncate_proof_at(struct shrinker *shrinker, int64_t ret)
{
	int rc;

	copy_ops_until(shrinker, ret);
	for (size_t i = 0; i < shrinker->trial_cnt; i++)
		if (!shrinker->trial[i].optional &&
		    shrinker->trial[i].ret == ret)
			shrinker->result->culprit =
			    shrinker->trial[i].history_op;
	rc = linz_drop_unobserved(shrinker->problem, shrinker->trial,
	    &shrinker->trial_cnt);
	if (rc == 0)
		keep_shrunk_proof(shrinker);
	return rc;
}

/* Cut the window off after the first return that leaves no order. */
static int
bisect_proof_end(struct shrinker *shrinker)
{
	int64_t *rets = calloc(shrinker->cnt + 1, sizeof(*rets));
	size_t lo = 0, hi, cnt = 0;
	int rc = 0;

	if (rets == NULL)
		return -1;
	for (size_t i = 0; i < shrinker->cnt; i++)
		if (!shrinker->window[i].optional)
			rets[cnt++] = shrinker->window[i].ret;
	qsort(rets, cnt, sizeof(*rets), compare_times);
	/* The whole window is known to have no order. */
	hi = cnt > 0 ? cnt - 1 : 0;
	while (lo < hi && !mono_passed(shrinker->deadline)) {
		size_t mid = lo + (hi - lo) / 2;

		copy_ops_until(shrinker, rets[mid]);
		rc = has_no_order(shrinker, shrinker->trial,
		    shrinker->trial_cnt);
		if (rc == -1)
			break;
		if (rc == 1)
			hi = mid;
		else
			lo = mid + 1;
	}
	shrinker->complete = shrinker->complete && lo >= hi;
	if (rc != -1)
		rc = truncate_proof_at(shrinker, rets[hi]);
	if (!shrinker->complete)
		/* A trial gave up, so the violation may have come earlier. */
		shrinker->result->culprit = UINT32_MAX;
	free(rets);
	return rc;
}

/*
 * Make a range of the window optional, and keep that change if there is still
 * no order.  Return 1 if it was kept, 0 if not, and -1 on error.
 */
static int
try_making_ops_optional(struct shrinker *shrinker, size_t from, size_t to)
{
	bool any = false;
	int rc;

	shrinker->trial_cnt = 0;
	for (size_t i = 0; i < shrinker->cnt; i++) {
		struct linz_op op = shrinker->window[i];

		if (i >= from && i < to && !op.optional &&
		    op.history_op != shrinker->result->culprit &&
		    op.history_op != shrinker->pinned) {
			any = true;
			if (!make_optional(shrinker, &op))
				continue;
		}
		shrinker->trial[shrinker->trial_cnt++] = op;
	}
	if (!any)
		return 0;
	if (linz_drop_unobserved(shrinker->problem, shrinker->trial,
	    &shrinker->trial_cnt) == -1)
		return -1;
	rc = has_no_order(shrinker, shrinker->trial, shrinker->trial_cnt);
	if (rc == 1)
		keep_shrunk_proof(shrinker);
	return rc;
}

/* Make ever smaller chunks of the window optional, until nothing changes. */
static int
shrink_by_chunks(struct shrinker *shrinker)
{
	size_t chunk = shrinker->cnt;
	bool changed = true;
	int rc;

	while (changed || chunk > 1) {
		chunk = chunk > 1 ? (chunk + 1) / 2 : 1;
		if (chunk > shrinker->cnt)
			chunk = shrinker->cnt;
		changed = false;
		for (size_t from = 0; from < shrinker->cnt;) {
			if (mono_passed(shrinker->deadline)) {
				shrinker->complete = false;
				return 0;
			}
			rc = try_making_ops_optional(shrinker, from,
			    from + chunk);
			if (rc == -1)
				return -1;
			if (rc == 0)
				from += chunk;
			changed |= rc == 1;
		}
	}
	return 0;
}

/*
 * Start the window at the latest isolated write that keeps the violation.  A
 * write that overlaps no other completed operation fixes the register's value,
 * so the operations that completed before it can go.
 */
static int
start_proof_at_write(struct shrinker *shrinker)
{
	int64_t *latest = calloc(shrinker->cnt + 1, sizeof(*latest));
	int64_t after = INT64_MAX, max = INT64_MIN;
	int tries = 0, rc = 0;

	if (latest == NULL)
		return -1;
	if (shrinker->cnt < CROP_MIN) {
		free(latest);
		return 0;
	}
	for (size_t i = 0; i < shrinker->cnt; i++) {
		latest[i] = max;
		if (!shrinker->window[i].optional &&
		    shrinker->window[i].ret > max)
			max = shrinker->window[i].ret;
	}
	for (size_t i = shrinker->cnt;
	    rc == 0 && i-- > 0 && tries < WRITES_TRIED;) {
		const struct linz_op *write = &shrinker->window[i];
		bool alone = !write->optional && write->f == LINZ_WRITE &&
		    write->ret < after && latest[i] < write->call;

		if (!write->optional && write->call < after)
			after = write->call;
		if (!alone)
			continue;
		shrinker->trial_cnt = 0;
		for (size_t j = 0; j < shrinker->cnt; j++)
			if (shrinker->window[j].optional || j >= i)
				shrinker->trial[shrinker->trial_cnt++] =
				    shrinker->window[j];
		if (shrinker->trial_cnt == shrinker->cnt)
			break;
		tries++;
		rc = linz_drop_unobserved(shrinker->problem, shrinker->trial,
		    &shrinker->trial_cnt);
		if (rc == 0)
			rc = has_no_order(shrinker, shrinker->trial,
			    shrinker->trial_cnt);
		if (rc == 1) {
			shrinker->pinned = write->history_op;
			keep_shrunk_proof(shrinker);
		}
	}
	free(latest);
	return rc == -1 ? -1 : 0;
}

/*
 * Drop the operations that completed by this time, if the rest has no order for
 * any initial value.  Return 1 if they were dropped, 0 if not, and -1 on error.
 */
static int
try_dropping_ops_before(struct shrinker *shrinker, int64_t after)
{
	int rc;

	shrinker->trial_cnt = 0;
	for (size_t i = 0; i < shrinker->cnt; i++) {
		struct linz_op op = shrinker->window[i];

		if (!op.optional && (op.ret <= after ||
		    (op.call <= after && !make_optional(shrinker, &op))))
			continue;
		shrinker->trial[shrinker->trial_cnt++] = op;
	}
	shrinker->cropped = true;
	rc = linz_drop_unobserved(shrinker->problem, shrinker->trial,
	    &shrinker->trial_cnt);
	if (rc == 0)
		rc = has_no_order(shrinker, shrinker->trial,
		    shrinker->trial_cnt);
	if (rc == 1)
		keep_shrunk_proof(shrinker);
	else
		shrinker->cropped = false;
	return rc;
}

/*
 * Try the last 2, 4, 8 and so on operations, and keep the first such suffix
 * that still proves the violation.
 */
static int
trim_proof_start(struct shrinker *shrinker)
{
	int64_t *rets;
	size_t n = 0;
	int rc = 0;

	if (shrinker->cnt < CROP_MIN || shrinker->pinned != UINT32_MAX ||
	    shrinker->problem->keys != 1 ||
	    shrinker->problem->model > LINZ_MUTEX ||
	    linz_has_text_appends(shrinker->problem))
		return 0;
	rets = calloc(shrinker->cnt + 1, sizeof(*rets));
	if (rets == NULL)
		return -1;
	for (size_t i = 0; i < shrinker->cnt; i++)
		if (!shrinker->window[i].optional)
			rets[n++] = shrinker->window[i].ret;
	qsort(rets, n, sizeof(*rets), compare_times);
	for (size_t k = 2; rc == 0 && k < n; k *= 2) {
		if (mono_passed(shrinker->deadline))
			break;
		rc = try_dropping_ops_before(shrinker, rets[n - k - 1]);
	}
	free(rets);
	return rc == -1 ? -1 : 0;
}

/*
 * Return true if these are an acquire and a later release by one process, and
 * no other operation of that process can come between them.
 */
static bool
is_acquire_release_pair(const struct shrinker *shrinker, size_t acquire,
    size_t release)
{
	const struct linz_op *window = shrinker->window;

	if (window[acquire].optional || window[release].optional ||
	    window[acquire].expected != LINZ_UNLOCKED ||
	    window[release].new_value != LINZ_UNLOCKED ||
	    window[acquire].proc != window[release].proc ||
	    window[acquire].ret >= window[release].call)
		return false;
	for (size_t i = 0; i < shrinker->cnt; i++)
		if (i != acquire && i != release &&
		    window[i].proc == window[acquire].proc &&
		    (window[i].optional ||
		    (window[i].ret >= window[acquire].call &&
		    window[i].call <= window[release].ret)))
			return false;
	return true;
}

/*
 * Drop each matching acquire and release that the proof does not need.  A valid
 * order would stay valid without such a pair.
 */
static int
drop_acquire_release_pairs(struct shrinker *shrinker)
{
	int rc = 0;

	for (size_t acquire = 0; rc != -1 && acquire < shrinker->cnt;
	    acquire++) {
		rc = 0;
		if (shrinker->window[acquire].expected != LINZ_UNLOCKED ||
		    shrinker->window[acquire].optional)
			continue;
		for (size_t release = acquire + 1;
		    rc == 0 && release < shrinker->cnt; release++) {
			if (mono_passed(shrinker->deadline))
				return 0;
			if (shrinker->window[release].history_op ==
			    shrinker->result->culprit ||
			    !is_acquire_release_pair(shrinker, acquire,
			    release))
				continue;
			shrinker->trial_cnt = 0;
			for (size_t i = 0; i < shrinker->cnt; i++)
				if (i != acquire && i != release)
					shrinker->trial[shrinker->trial_cnt++] =
					    shrinker->window[i];
			rc = has_no_order(shrinker, shrinker->trial,
			    shrinker->trial_cnt);
			if (rc == 0)
				break;
			if (rc == 1)
				keep_shrunk_proof(shrinker);
		}
		if (rc == 1)
			acquire--;
	}
	return rc == -1 ? -1 : 0;
}

/*
 * Use a fast method's proof as the window, if its operations alone have no
 * order.  Return 1 if so, 0 if not, and -1 on error.
 */
static int
try_fast_method_proof(struct shrinker *shrinker,
    const struct linz_outcome *outcome)
{
	size_t cnt = 0;
	int rc;

	if (outcome->proof_cnt == 0)
		return 0;
	for (uint32_t i = 0; i < shrinker->cnt; i++)
		for (size_t j = 0; j < outcome->proof_cnt; j++)
			if (outcome->proof[j] == i)
				shrinker->trial[cnt++] = shrinker->window[i];
	shrinker->trial_cnt = cnt;
	rc = has_no_order(shrinker, shrinker->trial, cnt);
	if (rc == 1)
		keep_shrunk_proof(shrinker);
	return rc;
}

/* Fill the trial with the history as it was just before this time. */
static void
copy_history_before(struct shrinker *shrinker, int64_t when)
{
	int64_t last = INT64_MIN;

	for (size_t i = 0; i < shrinker->problem->cnt; i++)
		if (!shrinker->problem->ops[i].optional &&
		    shrinker->problem->ops[i].ret < when &&
		    shrinker->problem->ops[i].ret > last)
			last = shrinker->problem->ops[i].ret;
	shrinker->trial_cnt = 0;
	for (size_t i = 0; i < shrinker->problem->cnt; i++) {
		struct linz_op op = shrinker->problem->ops[i];

		if (op.call <= last && (op.optional || op.ret <= last ||
		    make_optional(shrinker, &op)))
			shrinker->trial[shrinker->trial_cnt++] = op;
	}
}

/*
 * End the window at the first return after which no order exists.  A fast
 * method may have blamed a later violation, so the history before it is judged
 * again until that part has an order.  A long history skips this, because each
 * round would take as long as the verdict did.
 */
static int
end_proof_at_first_violation(struct shrinker *shrinker,
    const struct linz_outcome *first)
{
	struct linz_outcome next = { .farthest = UINT32_MAX };
	const struct linz_outcome *outcome = first;
	struct linz_limit limit =
	    { shrinker->deadline, MEMORY_MAX, shrinker->states, 0, NULL };
	struct linz_problem problem = *shrinker->problem;
	int rc, has_proof;

	for (;;) {
		int64_t end = OP_NEVER;

		has_proof = try_fast_method_proof(shrinker, outcome);
		/* Bisect, unless the search has reported where it got stuck. */
		if (has_proof == -1)
			rc = -1;
		else if (has_proof == 0 && outcome->farthest != UINT32_MAX)
			rc = truncate_proof_at(shrinker,
			    shrinker->window[outcome->farthest].ret);
		else
			rc = bisect_proof_end(shrinker);
		for (size_t i = 0; rc == 0 && i < shrinker->cnt; i++)
			if (shrinker->window[i].history_op ==
			    shrinker->result->culprit)
				end = shrinker->window[i].ret;
		if (rc == -1 || has_proof == 0 || shrinker->cropped ||
		    end == OP_NEVER || shrinker->problem->cnt > REJUDGE_MAX)
			break;
		copy_history_before(shrinker, end);
		problem.ops = shrinker->trial;
		problem.cnt = shrinker->trial_cnt;
		limit.states = 0;
		rc = linz_decide_problem(&problem, shrinker->level, &limit,
		    &next);
		if (rc == -1 || next.verdict != LINZ_NO) {
			if (next.verdict == LINZ_UNKNOWN)
				shrinker->result->culprit = UINT32_MAX;
			break;
		}
		keep_shrunk_proof(shrinker);
		outcome = &next;
	}
	linz_outcome_release(&next);
	return rc;
}

/* --- from the whole problem to the final window -------------------------- */

static int
compare_by_call(const void *a, const void *b)
{
	const struct linz_op *x = a, *y = b;

	if (x->call != y->call)
		return x->call < y->call ? -1 : 1;
	return x->history_op < y->history_op ?
	    -1 : x->history_op > y->history_op;
}

static int
store_proof_in_result(struct shrinker *shrinker)
{
	struct linz_result *result = shrinker->result;

	result->window = calloc(shrinker->cnt + 1, sizeof(*result->window));
	if (result->window == NULL)
		return -1;
	/* The dequeues of one drain become a single step again. */
	for (size_t i = 0; i < shrinker->cnt; i++) {
		struct linz_step *last = &result->window[result->window_cnt];

		if (result->window_cnt > 0 &&
		    last[-1].op == shrinker->window[i].history_op) {
			last[-1].optional &= shrinker->window[i].optional;
			continue;
		}
		*last = (struct linz_step){ shrinker->window[i].history_op,
		    shrinker->window[i].optional };
		result->window_cnt++;
	}
	result->window_least = shrinker->complete;
	result->cropped = shrinker->cropped;
	return 0;
}

/*
 * Reduce the window to two acquires that held the lock at the same time.
 * Return 1 if there are such, 0 if not, and -1 on error.
 */
static int
narrow_to_two_holders(struct shrinker *shrinker)
{
	const struct linz_op *given = NULL, *held;
	bool cropped = shrinker->cropped;
	size_t acquires, releases;
	int rc;

	if (shrinker->problem->model != LINZ_LOCK &&
	    shrinker->problem->model != LINZ_MUTEX)
		return 0;
	for (size_t i = 0; i < shrinker->cnt; i++)
		if (shrinker->window[i].history_op ==
		    shrinker->result->culprit &&
		    shrinker->window[i].expected == LINZ_UNLOCKED)
			given = &shrinker->window[i];
	if (given == NULL)
		return 0;
	held = linz_find_other_holder(shrinker->problem, given);
	if (held == NULL)
		held = linz_find_surplus_acquire(shrinker->problem, given,
		    &acquires, &releases);
	if (held == NULL)
		return 0;
	shrinker->trial[0] = *held;
	shrinker->trial[1] = *given;
	shrinker->trial_cnt = 2;
	shrinker->cropped = true;
	rc = has_no_order(shrinker, shrinker->trial, shrinker->trial_cnt);
	if (rc == 1)
		keep_shrunk_proof(shrinker);
	else
		shrinker->cropped = cropped;
	return rc;
}

/*
 * Return an add or append that ended before the read began, and whose item the
 * read lacks although nobody removed it; or NULL.  Of several, return the last,
 * as shrink_by_chunks() would.  excused must have room for all values.
 */
static const struct linz_op *
find_missed_add(const struct linz_problem *problem, const struct linz_op *read,
    bool *excused)
{
	size_t cnt;
	const uint32_t *items = op_items(problem->values, read->list, &cnt);

	memset(excused, 0, op_values_count(problem->values) * sizeof(*excused));
	for (size_t i = 0; i < cnt; i++)
		excused[items[i]] = true;
	for (size_t i = 0; i < problem->cnt; i++)
		if (problem->ops[i].f == LINZ_REMOVE)
			excused[problem->ops[i].item] = true;
	for (size_t i = problem->cnt; i > 0; i--) {
		const struct linz_op *add = &problem->ops[i - 1];

		if ((add->f == LINZ_ADD || add->f == LINZ_LOG_APPEND) &&
		    add->ret < read->call && !excused[add->item])
			return add;
	}
	return NULL;
}

/*
 * A read that misses an item is proved wrong by the add of that item alone.
 * Leaving out operations cannot find this proof, because it keeps the adds of
 * all items that the read has.  Returns 1 if the window is now these two.
 */
static int
narrow_to_missed_add(struct shrinker *shrinker)
{
	const struct linz_op *add = NULL,
	    *read = shrinker->window + shrinker->cnt;
	bool *excused;
	int tries = 0;

	if (shrinker->cnt < CROP_MIN)
		return 0;
	excused = calloc(op_values_count(shrinker->problem->values),
	    sizeof(*excused));
	if (excused == NULL)
		return -1;
	while (add == NULL && read > shrinker->window && tries < READS_TRIED) {
		read--;
		if (read->f == LINZ_SET_READ ||
		    (read->f == LINZ_LOG_READ && read->start_offset == 0)) {
			add = find_missed_add(shrinker->problem, read, excused);
			tries++;
		}
	}
	free(excused);
	if (add == NULL)
		return 0;
	shrinker->trial[0] = *add;
	shrinker->trial[1] = *read;
	shrinker->trial_cnt = 2;
	shrinker->result->culprit = read->history_op;
	keep_shrunk_proof(shrinker);
	return 1;
}

/* Apply each shrinking step that suits the level and the model. */
static int
shrink_proof(struct shrinker *shrinker, const struct linz_outcome *outcome)
{
	const struct linz_problem *problem = shrinker->problem;
	int rc;

	if (shrinker->level != LINZ_LINEARIZABLE &&
	    try_fast_method_proof(shrinker, outcome) == -1)
		return -1;
	if (shrinker->level == LINZ_LINEARIZABLE) {
		if (end_proof_at_first_violation(shrinker, outcome) == -1)
			return -1;
		if (problem->model == LINZ_SET || problem->model == LINZ_LOG)
			rc = narrow_to_missed_add(shrinker);
		else
			rc = narrow_to_two_holders(shrinker);
		if (rc == -1)
			return -1;
		if (rc == 1) {
			shrinker->complete = true;
			qsort(shrinker->window, shrinker->cnt,
			    sizeof(*shrinker->window), compare_by_call);
			return store_proof_in_result(shrinker);
		}
		if (problem->keys == 1 &&
		    (start_proof_at_write(shrinker) == -1 ||
		    trim_proof_start(shrinker) == -1))
			return -1;
		if (problem->model == LINZ_LOCK &&
		    drop_acquire_release_pairs(shrinker) == -1)
			return -1;
	}
	if (shrink_by_chunks(shrinker) == -1)
		return -1;
	qsort(shrinker->window, shrinker->cnt, sizeof(*shrinker->window),
	    compare_by_call);
	return store_proof_in_result(shrinker);
}

int
linz_explain_violation(const struct linz_problem *problem,
    const struct op_history *history, const struct linz_conf *conf,
    enum linz_level level, const struct linz_outcome *outcome,
    struct linz_result *result)
{
	struct linz_op *room = calloc(2 * (problem->cnt + 1), sizeof(*room));
	struct shrinker shrinker = { .problem = problem, .history = history,
	    .level = level, .result = result, .complete = true,
	    .cnt = problem->cnt, .pinned = UINT32_MAX,
	    .cropped = conf->init_unknown && problem->model <= LINZ_MUTEX,
	    .states = TRIAL_STATES + outcome->states, .window = room };
	int rc, saved;

	if (room == NULL)
		return -1;
	shrinker.trial = room + problem->cnt + 1;
	shrinker.deadline = mono_after(EXPLAIN_NS);
	if (shrinker.deadline.ns > conf->deadline.ns &&
	    !mono_passed(conf->deadline))
		shrinker.deadline = conf->deadline;
	memcpy(shrinker.window, problem->ops,
	    problem->cnt * sizeof(*shrinker.window));
	rc = shrink_proof(&shrinker, outcome);
	if (rc == 0)
		rc = linz_classify_anomaly(problem, history, shrinker.window,
		    shrinker.cnt, level, result);
	if (rc == 0)
		rc = linz_explain_longest_order(problem, history,
		    shrinker.window, shrinker.cnt, level, result);
	saved = errno;
	free(room);
	errno = saved;
	return rc;
}
