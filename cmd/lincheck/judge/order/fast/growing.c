/*
 * growing: judge sets to which each item is added once, and never removed.
 *
 * The reads of such a set must contain one another.  That gives each operation
 * a stage: an add belongs just before the smallest read that has its item, or
 * after all reads.  An order exists exactly if the stages can follow each other
 * without contradicting real time, or the order within a process.
 */

#include <sys/param.h>

#include <stdlib.h>

#include "fast.h"

#define UNSEEN		UINT64_MAX	/* the stage of an add in no read */

struct step {
	const struct linz_op *op;
	uint64_t stage;			/* 2 * size of a read, + 1 for itself */
	const struct linz_op *last_read;	/* that has this add's item */
	size_t in_process;		/* Its place in the list by process. */
	size_t stage_end;		/* in the list by key */
	size_t open_cnt;		/* of a stage, in its last step */
	int waits_cnt;			/* for its process, and for its stage */
};

struct growing {
	const struct linz_prob *p;
	struct step *steps;		/* One for each operation of p. */
	struct step **by_key, **by_process;
	size_t cnt;			/* of the steps in these lists */
	uint32_t *order;
	size_t order_cnt;
};

/* --- stages -------------------------------------------------------------- */

/* Returns false if the read repeats an item, or has one that nobody added. */
static bool
stage_read(struct growing *g, const struct linz_sources *adds,
    struct step *read)
{
	size_t cnt;
	const uint32_t *items = op_items(g->p->v, read->op->list, &cnt);

	read->stage = 2 * (uint64_t)cnt + 1;
	for (size_t i = 0; i < cnt; i++) {
		const struct linz_source *source = linz_source(adds,
		    read->op->key, items[i]);
		struct step *add;

		if (source == NULL)
			return false;
		add = &g->steps[source->op];
		if (add->last_read == read->op)
			return false;
		add->last_read = read->op;
		add->stage = MIN(add->stage, read->stage - 1);
	}
	return true;
}

/* Returns false if the problem is not of our kind. */
static bool
find_stages(struct growing *g, const struct linz_sources *adds)
{
	const struct linz_prob *p = g->p;

	for (size_t i = 0; i < p->cnt; i++)
		g->steps[i] = (struct step){ .op = &p->ops[i], .stage = UNSEEN,
		    .waits_cnt = 2 };
	for (size_t i = 0; i < p->cnt; i++) {
		const struct linz_op *op = &p->ops[i];

		if (op->f == LINZ_ADD) {
			if (linz_source(adds, op->key, op->item)->op != i)
				return false;
		} else if (op->f != LINZ_SET_READ || op->optional ||
		    !stage_read(g, adds, &g->steps[i])) {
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
list_by_key(struct growing *g)
{
	for (size_t i = 0; i < g->p->cnt; i++)
		if (!g->steps[i].op->optional || g->steps[i].stage != UNSEEN)
			g->by_key[g->cnt++] = &g->steps[i];
	qsort(g->by_key, g->cnt, sizeof(struct step *), compare_by_key);
}

/* Each read must have all the items of the stages before it. */
static bool
reads_are_nested(const struct growing *g)
{
	uint64_t added_cnt = 0;

	for (size_t i = 0; i < g->cnt; i++) {
		const struct step *step = g->by_key[i];

		if (i > 0 && step->op->key != g->by_key[i - 1]->op->key)
			added_cnt = 0;
		if (step->op->f == LINZ_ADD)
			added_cnt++;
		else if (step->stage / 2 != added_cnt)
			return false;
	}
	return true;
}

static void
place_step(struct growing *g, const struct step *step)
{
	g->order[g->order_cnt++] = (uint32_t)(step - g->steps);
}

/* --- linearizable: one key, in real time --------------------------------- */

static bool
order_by_time(struct growing *g)
{
	int64_t last_call = INT64_MIN;

	for (size_t i = 0; i < g->cnt; i++) {
		const struct linz_op *op = g->by_key[i]->op;

		if (op->ret < last_call)
			return false;
		last_call = MAX(last_call, op->call);
		place_step(g, g->by_key[i]);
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

/* Returns false if the times leave the order within a process open. */
static bool
list_by_process(struct growing *g)
{
	const struct linz_op *last = NULL;	/* that was completed */

	for (size_t i = 0; i < g->cnt; i++)
		g->by_process[i] = g->by_key[i];
	qsort(g->by_process, g->cnt, sizeof(struct step *), compare_by_process);
	for (size_t i = 0; i < g->cnt; i++) {
		const struct linz_op *op = g->by_process[i]->op;

		g->by_process[i]->in_process = i;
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
end_one_wait(struct growing *g, struct step *step)
{
	step->waits_cnt--;
	if (step->waits_cnt == 0)
		place_step(g, step);
}

/* An indeterminate add does not hold up the rest of its process. */
static void
continue_process(struct growing *g, size_t from, uint32_t process)
{
	for (size_t i = from; i < g->cnt; i++) {
		struct step *step = g->by_process[i];

		if (step->op->proc != process)
			return;
		end_one_wait(g, step);
		if (!step->op->optional)
			return;
	}
}

static void
begin_stage(struct growing *g, size_t from, uint32_t key)
{
	size_t end = from;

	while (end < g->cnt && g->by_key[end]->op->key == key &&
	    g->by_key[end]->stage == g->by_key[from]->stage)
		end++;
	for (size_t i = from; i < end; i++) {
		g->by_key[i]->stage_end = end;
		g->by_key[end - 1]->open_cnt++;
		end_one_wait(g, g->by_key[i]);
	}
}

/* The order is also the queue of the steps whose successors still wait. */
static bool
order_by_process(struct growing *g)
{
	for (size_t i = 0; i < g->cnt; i++) {
		uint32_t process = g->by_process[i]->op->proc;
		uint32_t key = g->by_key[i]->op->key;

		if (i == 0 || process != g->by_process[i - 1]->op->proc)
			continue_process(g, i, process);
		if (i == 0 || key != g->by_key[i - 1]->op->key)
			begin_stage(g, i, key);
	}
	for (size_t i = 0; i < g->order_cnt; i++) {
		const struct step *step = &g->steps[g->order[i]];
		struct step *last = g->by_key[step->stage_end - 1];

		if (!step->op->optional)
			continue_process(g, step->in_process + 1,
			    step->op->proc);
		last->open_cnt--;
		if (last->open_cnt == 0)
			begin_stage(g, step->stage_end, step->op->key);
	}
	return g->order_cnt == g->cnt;
}

/* --- the verdict --------------------------------------------------------- */

/* A search refutes linearizability quickly, and also finds the culprit. */
static enum linz_verdict
decide_by_stages(struct growing *g, enum linz_level level)
{
	list_by_key(g);
	if (level == LINZ_LINEARIZABLE) {
		if (g->p->keys == 1 && reads_are_nested(g) && order_by_time(g))
			return LINZ_YES;
		return LINZ_UNKNOWN;
	}
	if (!list_by_process(g))
		return LINZ_UNKNOWN;
	return reads_are_nested(g) && order_by_process(g) ? LINZ_YES : LINZ_NO;
}

int
linz_growing(const struct linz_prob *p, enum linz_level level,
    struct linz_out *o)
{
	struct growing g = { .p = p };
	struct linz_sources adds = { 0 };
	enum linz_verdict verdict = LINZ_UNKNOWN;
	int rc = -1;

	if (p->model != LINZ_SET)
		return 0;
	g.steps = calloc(p->cnt + 1, sizeof(*g.steps));
	g.by_key = calloc(p->cnt + 1, sizeof(struct step *));
	g.by_process = calloc(p->cnt + 1, sizeof(struct step *));
	g.order = calloc(p->cnt + 1, sizeof(*g.order));
	if (g.steps != NULL && g.by_key != NULL && g.by_process != NULL &&
	    g.order != NULL)
		rc = linz_sources_of(&adds, p);
	if (rc == 0 && find_stages(&g, &adds))
		verdict = decide_by_stages(&g, level);
	if (verdict != LINZ_UNKNOWN) {
		o->verdict = verdict;
		rc = 1;
	}
	if (verdict == LINZ_YES && o->want_order) {
		o->order = g.order;
		o->order_cnt = g.order_cnt;
		g.order = NULL;
	}
	linz_sources_release(&adds);
	free(g.steps);
	free(g.by_key);
	free(g.by_process);
	free(g.order);
	return rc;
}
