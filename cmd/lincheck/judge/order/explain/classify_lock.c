/* classify_lock: name the anomalies of locks, such as two holders at once. */

#include "classify_anomaly.h"

/* At most this many acquires are tried as the other holder of a lock. */
#define HOLDERS_MAX	64

/* Return true if the lock can have been released between the two acquires. */
static bool
may_be_released_between(const struct linz_problem *problem,
    const struct linz_op *first, const struct linz_op *second)
{
	if (ended_before(second, first))
		return false;
	for (size_t i = 0; i < problem->cnt; i++)
		if (problem->ops[i].expected == first->new_value &&
		    problem->ops[i].new_value == LINZ_UNLOCKED &&
		    !ended_before(&problem->ops[i], first) &&
		    !ended_before(second, &problem->ops[i]))
			return true;
	return false;
}

const struct linz_op *
linz_find_other_holder(const struct linz_problem *problem,
    const struct linz_op *given)
{
	int tries = 0;

	for (size_t i = problem->cnt; i-- > 0 && tries < HOLDERS_MAX;) {
		const struct linz_op *op = &problem->ops[i];

		if (op->optional || op->expected != LINZ_UNLOCKED ||
		    op->history_op == given->history_op ||
		    op->call > given->ret)
			continue;
		tries++;
		if (!may_be_released_between(problem, op, given) &&
		    !may_be_released_between(problem, given, op))
			return op;
	}
	return NULL;
}

const struct linz_op *
linz_find_surplus_acquire(const struct linz_problem *problem,
    const struct linz_op *given, size_t *acquires, size_t *releases)
{
	const struct linz_op *last = NULL;

	*acquires = *releases = 0;
	for (const struct linz_op *op = problem->ops;
	    op < problem->ops + problem->cnt; op++) {
		*releases += op->expected != LINZ_UNLOCKED &&
		    op->call <= given->ret;
		if (op->expected != LINZ_UNLOCKED || op->ret > given->ret)
			continue;
		++*acquires;
		if (op->history_op != given->history_op &&
		    (last == NULL || op->ret > last->ret))
			last = op;
	}
	return *acquires >= *releases + 2 ? last : NULL;
}

int
classify_lock(struct classify *classifier)
{
	const struct linz_op *culprit = NULL, *other;
	size_t acquires, releases;

	for (size_t i = 0; i < classifier->cnt; i++)
		if (classifier->window[i].history_op ==
		    classifier->result->culprit)
			culprit = &classifier->window[i];
	if (culprit == NULL)
		return 0;
	classifier->result->anomaly = culprit->expected == LINZ_UNLOCKED ?
	    LINZ_TWO_HOLDERS : LINZ_NOT_HELD;
	if (culprit->expected != LINZ_UNLOCKED)
		return explain_op(classifier, culprit,
		    " released it, but cannot have held it then") == -1 ?
		    -1 : 1;
	other = linz_find_other_holder(classifier->problem, culprit);
	if (other == NULL && linz_find_surplus_acquire(classifier->problem,
	    culprit, &acquires, &releases) != NULL)
		return explain_op(classifier, culprit,
		    " was given it") == -1 ||
		    buf_printf(&classifier->result->words,
		    "by then %zu acquires had ended, "
		    "but only %zu releases had begun: the last two acquires "
		    "are left over\n", acquires, releases) == -1 ? -1 : 1;
	if (other == NULL)
		return explain_op(classifier, culprit, " was given it, but "
		    "there are too few releases before") == -1 ? -1 : 1;
	if (explain_op(classifier, other, " had the lock") == -1 ||
	    explain_op(classifier, culprit, " was given "
	    "it, but nobody can have released it before") == -1)
		return -1;
	return 1;
}
