/*
 * grow_only_set: judge sets whose items are added once, and never removed.
 *
 * The reads of such a set must contain one another.  That gives each operation
 * a stage: an add belongs just before the smallest read that has its item, or
 * after all reads.  An order exists exactly if the stages can follow each other
 * without contradicting real time, or the order within a process.
 */

#include <sys/param.h>

#include <stdlib.h>

#include "fast.h"

/* An add whose item is in no read has this stage. */
#define UNSEEN		UINT64_MAX

struct step {
	const struct linz_op *op;
	/*
	 * A read of n items has stage 2n + 1.  An add has stage 2n if the
	 * smallest read that contains its item has n items.
	 */
	uint64_t stage;
	/* For an add, this is the last read found to contain its item. */
	const struct linz_op *last_read;
	size_t in_process;	/* The index of the step in by_process. */
	/* The index in by_key at which the next stage begins. */
	size_t stage_end;
	/* The last step of a stage counts the stage's unfinished steps here. */
	size_t open_cnt;
	/* A step waits for two things: its process and the previous stage. */
	int waits_cnt;
};

struct growing {
	const struct linz_problem *problem;
	struct step *steps;	/* There is one step for each operation. */
	struct step **by_key, **by_process;
	size_t cnt;			/* The length of both sorted lists. */
	uint32_t *order;
	size_t order_cnt;
};

/* --- stages -------------------------------------------------------------- */

/*
 * Set the stage of a read, and put the adds of its items before it.  Return
 * false if the read repeats an item, or has one that nobody added.
 */
static bool
rank_read_and_its_adds(struct growing *set, const struct linz_writers *adds,
    struct step *read)
{
	size_t cnt;
	const uint32_t *items =
	    op_items(set->problem->values, read->op->list, &cnt);

	read->stage = 2 * (uint64_t)cnt + 1;
	for (size_t i = 0; i < cnt; i++) {
		const struct linz_writer *writer =
		    linz_find_first_writer(adds, read->op->key, items[i]);
		struct step *add;

		if (writer == NULL)
			return false;
		add = &set->steps[writer->op];
		if (add->last_read == read->op)
			return false;
		add->last_read = read->op;
		add->stage = MIN(add->stage, read->stage - 1);
	}
	return true;
}

/*
 * Give each operation its stage.  Return false if this method does not apply.
 */
static bool
rank_ops_by_set_size(struct growing *set, const struct linz_writers *adds)
{
	const struct linz_problem *problem = set->problem;

	for (size_t i = 0; i < problem->cnt; i++)
		set->steps[i] = (struct step){ .op = &problem->ops[i],
		    .stage = UNSEEN, .waits_cnt = 2 };
	for (size_t i = 0; i < problem->cnt; i++) {
		const struct linz_op *op = &problem->ops[i];

		if (op->f == LINZ_ADD) {
			if (linz_find_first_writer(adds, op->key,
			    op->item)->op != i)
				return false;
		} else if (op->f != LINZ_SET_READ || op->optional ||
		    !rank_read_and_its_adds(set, adds, &set->steps[i])) {
			return false;
		}
	}
	return true;
}

static int
compare_by_key(const void *a, const void *b)
{
	const struct step *x = *(struct step *const *)a;
	const struct step *y = *(struct step *const *)b;

	if (x->op->key != y->op->key)
		return x->op->key < y->op->key ? -1 : 1;
	if (x->stage != y->stage)
		return x->stage < y->stage ? -1 : 1;
	if (x->op->call != y->op->call)
		return x->op->call < y->op->call ? -1 : 1;
	return x < y ? -1 : x > y;
}

/* An indeterminate add that no read has may as well not have happened. */
static void
sort_steps_by_key(struct growing *set)
{
	for (size_t i = 0; i < set->problem->cnt; i++)
		if (!set->steps[i].op->optional ||
		    set->steps[i].stage != UNSEEN)
			set->by_key[set->cnt++] = &set->steps[i];
	qsort(set->by_key, set->cnt, sizeof(struct step *), compare_by_key);
}

/* Return true if each read has all the items that earlier stages added. */
static bool
reads_are_nested(const struct growing *set)
{
	uint64_t added_cnt = 0;

	for (size_t i = 0; i < set->cnt; i++) {
		const struct step *step = set->by_key[i];

		if (i > 0 && step->op->key != set->by_key[i - 1]->op->key)
			added_cnt = 0;
		if (step->op->f == LINZ_ADD)
			added_cnt++;
		else if (step->stage / 2 != added_cnt)
			return false;
	}
	return true;
}

static void
append_to_order(struct growing *set, const struct step *step)
{
	set->order[set->order_cnt++] = (uint32_t)(step - set->steps);
}

/* --- linearizable: one key, in real time --------------------------------- */

static bool
try_real_time_order(struct growing *set)
{
	int64_t last_call = INT64_MIN;

	for (size_t i = 0; i < set->cnt; i++) {
		const struct linz_op *op = set->by_key[i]->op;

		if (op->ret < last_call)
			return false;
		last_call = MAX(last_call, op->call);
		append_to_order(set, set->by_key[i]);
	}
	return true;
}

/* --- sequential: a topological sort of all keys -------------------------- */

static int
compare_by_process(const void *a, const void *b)
{
	const struct step *x = *(struct step *const *)a;
	const struct step *y = *(struct step *const *)b;

	if (x->op->proc != y->op->proc)
		return x->op->proc < y->op->proc ? -1 : 1;
	if (x->op->call != y->op->call)
		return x->op->call < y->op->call ? -1 : 1;
	return x < y ? -1 : x > y;
}

/* Sort the steps by process.  Return false if a process has no clear order. */
static bool
sort_steps_by_process(struct growing *set)
{
	/* The previous completed operation. */
	const struct linz_op *last = NULL;

	for (size_t i = 0; i < set->cnt; i++)
		set->by_process[i] = set->by_key[i];
	qsort(set->by_process, set->cnt, sizeof(struct step *),
	    compare_by_process);
	for (size_t i = 0; i < set->cnt; i++) {
		const struct linz_op *op = set->by_process[i]->op;

		set->by_process[i]->in_process = i;
		if (op->proc == OP_NIL)
			return false;
		if (last != NULL && last->proc == op->proc &&
		    last->ret >= op->call)
			return false;
		if (!op->optional)
			last = op;
	}
	return true;
}

static void
satisfy_dependency(struct growing *set, struct step *step)
{
	step->waits_cnt--;
	if (step->waits_cnt == 0)
		append_to_order(set, step);
}

/* An indeterminate add does not hold up the rest of its process. */
static void
unblock_next_of_process(struct growing *set, size_t from, uint32_t process)
{
	for (size_t i = from; i < set->cnt; i++) {
		struct step *step = set->by_process[i];

		if (step->op->proc != process)
			return;
		satisfy_dependency(set, step);
		if (!step->op->optional)
			return;
	}
}

static void
unblock_steps_of_stage(struct growing *set, size_t from, uint32_t key)
{
	size_t end = from;

	while (end < set->cnt && set->by_key[end]->op->key == key &&
	    set->by_key[end]->stage == set->by_key[from]->stage)
		end++;
	for (size_t i = from; i < end; i++) {
		set->by_key[i]->stage_end = end;
		set->by_key[end - 1]->open_cnt++;
		satisfy_dependency(set, set->by_key[i]);
	}
}

/*
 * Sort the steps topologically, and return false if they have a cycle.  The
 * order doubles as the work queue of steps whose successors still wait.
 */
static bool
sort_topologically(struct growing *set)
{
	for (size_t i = 0; i < set->cnt; i++) {
		uint32_t process = set->by_process[i]->op->proc;
		uint32_t key = set->by_key[i]->op->key;

		if (i == 0 || process != set->by_process[i - 1]->op->proc)
			unblock_next_of_process(set, i, process);
		if (i == 0 || key != set->by_key[i - 1]->op->key)
			unblock_steps_of_stage(set, i, key);
	}
	for (size_t i = 0; i < set->order_cnt; i++) {
		const struct step *step = &set->steps[set->order[i]];
		struct step *last = set->by_key[step->stage_end - 1];

		if (!step->op->optional)
			unblock_next_of_process(set, step->in_process + 1,
			    step->op->proc);
		last->open_cnt--;
		if (last->open_cnt == 0)
			unblock_steps_of_stage(set, step->stage_end,
			    step->op->key);
	}
	return set->order_cnt == set->cnt;
}

/* --- the verdict --------------------------------------------------------- */

/*
 * A history that is not linearizable is left to the search, which refutes it
 * quickly and also finds the operation to blame.
 */
static enum linz_verdict
decide_by_stages(struct growing *set, enum linz_level level)
{
	sort_steps_by_key(set);
	if (level == LINZ_LINEARIZABLE) {
		if (set->problem->keys == 1 && reads_are_nested(set) &&
		    try_real_time_order(set))
			return LINZ_YES;
		return LINZ_UNKNOWN;
	}
	if (!sort_steps_by_process(set))
		return LINZ_UNKNOWN;
	return reads_are_nested(set) && sort_topologically(set) ?
	    LINZ_YES : LINZ_NO;
}

int
linz_check_grow_only_set(const struct linz_problem *problem,
    enum linz_level level, struct linz_outcome *outcome)
{
	struct growing set = { .problem = problem };
	struct linz_writers adds = { 0 };
	enum linz_verdict verdict = LINZ_UNKNOWN;
	int rc = -1;

	if (problem->model != LINZ_SET)
		return 0;
	set.steps = calloc(problem->cnt + 1, sizeof(*set.steps));
	set.by_key = calloc(problem->cnt + 1, sizeof(struct step *));
	set.by_process = calloc(problem->cnt + 1, sizeof(struct step *));
	set.order = calloc(problem->cnt + 1, sizeof(*set.order));
	if (set.steps != NULL && set.by_key != NULL && set.by_process != NULL &&
	    set.order != NULL)
		rc = linz_writers_collect(&adds, problem);
	if (rc == 0 && rank_ops_by_set_size(&set, &adds))
		verdict = decide_by_stages(&set, level);
	if (verdict != LINZ_UNKNOWN) {
		outcome->verdict = verdict;
		rc = 1;
	}
	if (verdict == LINZ_YES && outcome->want_order) {
		outcome->order = set.order;
		outcome->order_cnt = set.order_cnt;
		set.order = NULL;
	}
	linz_writers_release(&adds);
	free(set.steps);
	free(set.by_key);
	free(set.by_process);
	free(set.order);
	return rc;
}
