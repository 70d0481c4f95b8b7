/*
 * linz: judge a history: bind it to a model, split it by key where that is
 * allowed, decide each part, and join the orders of all keys.
 *
 * Linearizability and regularity hold if they hold for each key.  Sequential
 * consistency does not; but a linearizable history is sequential, and a single
 * key that is not sequential is enough to refute the whole.
 */

#include "linz.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/lincheck/judge/order/explain/explain.h"
#include "cmd/lincheck/judge/order/model/bind_ops_to_model.h"
#include "cmd/lincheck/judge/order/search/search.h"

/* Each key may examine this many states before any key gets more. */
#define FIRST_ROUND_STATES	UINT64_C(20000)

/*
 * judge_sequential_consistency() first tries linearizability.  Without
 * --states, that attempt may examine this many times FIRST_ROUND_STATES.
 */
#define SHORTCUT_ROUNDS	50

struct judging {
	struct op_history *history;
	const struct linz_conf *conf;
	struct linz_result *result;
	struct linz_bound bound;
	/* There is one problem for each key, or one for all keys. */
	struct linz_problem *problems;
	struct linz_outcome *outcomes;
	size_t cnt;
	struct linz_limit limit;
};

/* Make a problem of each key, or with as_one a single problem of all keys. */
static int
split_into_problems(struct judging *judging, bool as_one)
{
	bool lock = judging->bound.model == LINZ_LOCK ||
	    judging->bound.model == LINZ_MUTEX;
	struct linz_problem all = {
		.ops = judging->bound.ops,
		.cnt = judging->bound.cnt,
		.keys = (uint32_t)judging->bound.keys.cnt,
		.model = judging->bound.model,
		.init = lock ? LINZ_UNLOCKED : judging->conf->init,
		.values = judging->history->values,
		.parts = judging->bound.parts,
	};
	size_t from = 0, to;

	free(judging->problems);
	free(judging->outcomes);
	judging->cnt = as_one || judging->bound.model == LINZ_MULTI_REGISTER ?
	    1 : judging->bound.keys.cnt;
	judging->problems =
	    calloc(judging->cnt + 1, sizeof(*judging->problems));
	judging->outcomes =
	    calloc(judging->cnt + 1, sizeof(*judging->outcomes));
	if (judging->problems == NULL || judging->outcomes == NULL)
		return -1;
	if (judging->cnt == 1) {
		judging->problems[0] = all;
		return 0;
	}
	for (size_t k = 0; k < judging->cnt; k++, from = to) {
		for (to = from; to < all.cnt && all.ops[to].key == k; to++)
			;
		judging->problems[k] = all;
		judging->problems[k].ops = all.ops + from;
		judging->problems[k].cnt = to - from;
		judging->problems[k].first_key = (uint32_t)k;
		judging->problems[k].keys = 1;
	}
	return 0;
}

static void
release_outcomes(struct judging *judging)
{
	for (size_t i = 0; i < judging->cnt && judging->outcomes != NULL; i++) {
		judging->outcomes[i].want_order =
		    judging->outcomes[i].want_best = false;
		linz_outcome_release(&judging->outcomes[i]);
	}
	judging->cnt = 0;
}

/* A step of one key's order, with a time at which it can have taken effect. */
struct timed_step {
	int64_t at;
	uint32_t key, seq;
	struct linz_step step;
};

static int
compare_timed_steps(const void *a, const void *b)
{
	const struct timed_step *x = a, *y = b;

	if (x->at != y->at)
		return x->at < y->at ? -1 : 1;
	if (x->key != y->key)
		return x->key < y->key ? -1 : 1;
	return x->seq < y->seq ? -1 : x->seq > y->seq;
}

/*
 * Merge the orders of all keys into one.  Each operation takes effect as early
 * as its call and its key's order allow, which is never after its return.
 */
static int
merge_key_orders(struct judging *judging, bool timed)
{
	struct timed_step *steps;
	size_t total = 0, cnt = 0;

	for (size_t k = 0; k < judging->cnt; k++)
		total += judging->outcomes[k].order_cnt;
	steps = calloc(total + 1, sizeof(*steps));
	judging->result->order =
	    calloc(total + 1, sizeof(*judging->result->order));
	if (steps == NULL || judging->result->order == NULL) {
		free(steps);
		return -1;
	}
	for (size_t k = 0; k < judging->cnt; k++) {
		const struct linz_op *ops = judging->problems[k].ops;
		int64_t at = INT64_MIN;

		for (size_t i = 0; i < judging->outcomes[k].order_cnt; i++) {
			const struct linz_op *op =
			    &ops[judging->outcomes[k].order[i]];

			if (timed && op->call > at)
				at = op->call;
			steps[cnt++] = (struct timed_step){ at, (uint32_t)k,
			    (uint32_t)i, { op->history_op, op->optional } };
		}
	}
	qsort(steps, cnt, sizeof(*steps), compare_timed_steps);
	/* The dequeues of one drain become a single step again. */
	for (size_t i = 0; i < cnt; i++)
		if (i == 0 || steps[i].step.op != steps[i - 1].step.op)
			judging->result->order[judging->result->order_cnt++] =
			    steps[i].step;
	free(steps);
	return 0;
}

static void
copy_outcome_to_result(struct judging *judging, size_t k)
{
	struct linz_result *result = judging->result;

	result->verdict = judging->outcomes[k].verdict;
	result->reason = judging->outcomes[k].reason;
	result->placed = judging->outcomes[k].placed;
	result->to_place = judging->outcomes[k].to_place;
	result->keyed = judging->bound.keyed &&
	    judging->problems[k].keys == 1 &&
	    judging->bound.model != LINZ_MULTI_REGISTER;
	if (result->keyed)
		result->key =
		    judging->bound.keys.ids[judging->problems[k].first_key];
}

/*
 * Judge one problem.  If the initial value is unknown, the verdict is yes as
 * soon as one possible initial value allows an order.
 */
static int
decide_problem(struct judging *judging, const struct linz_conf *conf,
    struct linz_problem *problem, enum linz_level level,
    struct linz_outcome *outcome)
{
	uint32_t value[LINZ_INITIAL_VALUES_MAX];
	bool any_unknown = false;
	size_t n = 0;
	int rc = 0;

	/*
	 * For queues, sets and logs, linz_bind_history() has already added the
	 * initial items.
	 */
	if (!conf->init_unknown || (problem->model > LINZ_MUTEX &&
	    problem->model != LINZ_MULTI_REGISTER &&
	    problem->model != LINZ_COUNTER && level != LINZ_SEQUENTIAL))
		return linz_decide_problem(problem, level, &judging->limit,
		    outcome);
	if (problem->keys == 1 && problem->model <= LINZ_MUTEX)
		rc = linz_list_initial_values(judging->history->values,
		    problem->ops, problem->cnt, level, value,
		    LINZ_INITIAL_VALUES_MAX, &n);
	if (rc == -1)
		return -1;
	if (rc == 0) {
		linz_outcome_release(outcome);
		outcome->verdict = LINZ_UNKNOWN;
		outcome->reason = LINZ_UNKNOWN_START;
		return 0;
	}
	for (size_t i = 0; i < n; i++) {
		problem->init = value[i];
		if (linz_decide_problem(problem, level, &judging->limit,
		    outcome) == -1)
			return -1;
		if (outcome->verdict == LINZ_YES)
			return 0;
		any_unknown |= outcome->verdict == LINZ_UNKNOWN;
	}
	/* The explanation starts from this value. */
	problem->init = value[0];
	if (any_unknown && outcome->verdict == LINZ_NO) {
		outcome->verdict = LINZ_UNKNOWN;
		outcome->reason = LINZ_STATES;
	}
	return 0;
}

/*
 * Judge all problems in two rounds.  The first has a small budget, so that one
 * hard key cannot hide an obvious violation in another.
 */
static int
judge_all_problems(struct judging *judging, const struct linz_conf *conf,
    enum linz_level level)
{
	uint64_t states_max = conf->states_max;
	size_t unknown = SIZE_MAX;

	for (int round = 0; round < 2; round++) {
		for (size_t k = 0; k < judging->cnt; k++) {
			struct linz_problem *problem = &judging->problems[k];
			struct linz_outcome *outcome = &judging->outcomes[k];

			if (round == 1 && (outcome->verdict != LINZ_UNKNOWN ||
			    outcome->reason != LINZ_STATES))
				continue;
			judging->limit.states_max = states_max;
			if (round == 0 && (states_max == 0 || states_max -
			    judging->limit.states > FIRST_ROUND_STATES))
				judging->limit.states_max =
				    judging->limit.states + FIRST_ROUND_STATES;
			outcome->want_order = conf->want_order;
			/* The outcome's arrays are freed with judging. */
			/* NOLINTBEGIN(clang-analyzer-unix.Malloc) */
			if (decide_problem(judging, conf, problem, level,
			    outcome) == -1)
				return -1;
			if (outcome->verdict == LINZ_NO) {
			/* NOLINTEND(clang-analyzer-unix.Malloc) */
				copy_outcome_to_result(judging, k);
				if (!conf->want_window)
					return 0;
				return linz_explain_violation(problem,
				    judging->history, conf, level, outcome,
				    judging->result);
			}
		}
	}
	for (size_t k = 0; k < judging->cnt && unknown == SIZE_MAX; k++)
		if (judging->outcomes[k].verdict == LINZ_UNKNOWN)
			unknown = k;
	if (unknown != SIZE_MAX) {
		copy_outcome_to_result(judging, unknown);
		return 0;
	}
	judging->result->verdict = LINZ_YES;
	judging->result->reason = LINZ_DECIDED;
	if (!conf->want_order || level == LINZ_REGULAR)
		return 0;
	return merge_key_orders(judging, level == LINZ_LINEARIZABLE ||
	    judging->cnt > 1);
}

/* Discard the explanation that an earlier attempt left in the result. */
static void
clear_explanation(struct linz_result *result)
{
	free(result->window);
	free(result->placed_ops);
	result->window = NULL;
	result->placed_ops = NULL;
	result->window_cnt = result->placed_cnt = 0;
	result->words.len = result->why.len = 0;
	result->anomaly = LINZ_NONE;
}

static int
compare_by_process(const void *a, const void *b)
{
	const struct linz_op *x = a, *y = b;

	if (x->proc != y->proc)
		return x->proc < y->proc ? -1 : 1;
	return x->history_op < y->history_op ?
	    -1 : x->history_op > y->history_op;
}

/*
 * Return 1 if two operations of one process overlap, 0 if none do, and -1 on
 * error.  Set *lacks_process if an operation names no process.
 */
static int
check_process_overlap(const struct linz_bound *bound, bool *lacks_process)
{
	struct linz_op *ops = calloc(bound->cnt + 1, sizeof(*ops));
	const struct linz_op *last = NULL;
	int rc = 0;

	if (ops == NULL)
		return -1;
	*lacks_process = false;
	memcpy(ops, bound->ops, bound->cnt * sizeof(*ops));
	qsort(ops, bound->cnt, sizeof(*ops), compare_by_process);
	for (size_t i = 0; i < bound->cnt; i++) {
		*lacks_process |= ops[i].proc == OP_NIL;
		/*
		 * An optional operation with the same call time as a completed
		 * one may have come first, and then the two do not overlap.
		 */
		if (ops[i].proc != OP_NIL && last != NULL &&
		    last->proc == ops[i].proc &&
		    last->history_op != ops[i].history_op &&
		    last->ret > ops[i].call &&
		    (!ops[i].optional || last->call < ops[i].call))
			rc = 1;
		if (!ops[i].optional)
			last = &ops[i];
	}
	free(ops);
	return rc;
}

static int
judge_sequential_consistency(struct judging *judging)
{
	struct linz_conf conf = *judging->conf;
	bool lacks_process;
	int rc = check_process_overlap(&judging->bound, &lacks_process);

	if (rc != 0) {
		judging->result->verdict = LINZ_UNKNOWN;
		judging->result->reason = LINZ_OVERLAP;
		return rc == -1 ? -1 : 0;
	}
	/* Try a shortcut: a linearizable history is sequential too. */
	conf.want_window = false;
	conf.states_max = conf.states_max == 0 ?
	    FIRST_ROUND_STATES * SHORTCUT_ROUNDS : conf.states_max / 4;
	if (judge_all_problems(judging, &conf, LINZ_LINEARIZABLE) == -1)
		return -1;
	if (judging->result->verdict == LINZ_YES)
		return 0;
	if (lacks_process) {
		judging->result->verdict = LINZ_UNKNOWN;
		judging->result->reason = LINZ_NO_PROCESS;
		return 0;
	}
	conf = *judging->conf;
	/* One key that is not sequential refutes the whole history. */
	if (judging->cnt > 1) {
		conf.want_order = false;
		release_outcomes(judging);
		if (split_into_problems(judging, false) == -1 ||
		    judge_all_problems(judging, &conf, LINZ_SEQUENTIAL) == -1)
			return -1;
		if (judging->result->verdict == LINZ_NO)
			return 0;
	}
	release_outcomes(judging);
	clear_explanation(judging->result);
	if (split_into_problems(judging, true) == -1)
		return -1;
	return judge_all_problems(judging, judging->conf, LINZ_SEQUENTIAL);
}

static int
judge_with_one_model(struct op_history *history, const struct linz_conf *conf,
    struct linz_result *result, enum linz_model *other)
{
	struct judging judging =
	    { .history = history, .conf = conf, .result = result };
	size_t completed = 0;
	int rc = -1, saved;

	*result = (struct linz_result){ .culprit = UINT32_MAX };
	judging.limit =
	    (struct linz_limit){ conf->deadline, conf->memory_max, 0, 0, conf };
	if (linz_bind_history(history, conf, &judging.bound, result) == -1)
		goto out;
	*other = judging.bound.other;
	result->model = judging.bound.model;
	result->ops = judging.bound.cnt - judging.bound.drains;
	result->keys = judging.bound.keys.cnt;
	for (size_t i = 0; i < judging.bound.cnt; i++)
		completed += !judging.bound.ops[i].optional;
	if (completed == 0) {
		result->verdict = LINZ_UNKNOWN;
		result->reason = LINZ_EMPTY;
		rc = 0;
		goto out;
	}
	if (split_into_problems(&judging, false) == -1)
		goto out;
	rc = conf->level == LINZ_SEQUENTIAL ?
	    judge_sequential_consistency(&judging) :
	    judge_all_problems(&judging, conf, conf->level);
	result->states = judging.limit.states;
out:
	saved = errno;
	release_outcomes(&judging);
	free(judging.problems);
	free(judging.outcomes);
	linz_bound_release(&judging.bound);
	if (rc == -1 && saved != EBADMSG)
		linz_release_result(result);
	errno = saved;
	return rc;
}

/*
 * A violation may only mean that the model was guessed wrongly.  If a second
 * model fits and does not confirm the violation, the verdict is unknown.
 */
int
linz_judge(struct op_history *history, const struct linz_conf *conf,
    struct linz_result *result)
{
	struct linz_conf again = *conf;
	enum linz_model other;
	struct linz_result second;
	int rc = judge_with_one_model(history, conf, result, &other);

	if (rc == -1 || result->verdict != LINZ_NO || other == LINZ_AUTO)
		return rc;
	again.model = other;
	again.want_order = again.want_window = false;
	rc = judge_with_one_model(history, &again, &second, &other);
	if (rc == 0 && second.verdict != LINZ_NO) {
		result->verdict = LINZ_UNKNOWN;
		result->reason = LINZ_AMBIGUOUS;
		result->other = again.model;
	}
	if (rc == -1 && errno == EBADMSG)
		rc = 0;		/* The second model does not fit after all. */
	linz_release_result(&second);
	return rc;
}

void
linz_release_result(struct linz_result *result)
{
	free(result->order);
	free(result->window);
	free(result->placed_ops);
	buf_release(&result->words);
	buf_release(&result->why);
	*result = (struct linz_result){ .culprit = UINT32_MAX };
}
