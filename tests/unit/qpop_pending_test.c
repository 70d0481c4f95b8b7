/*
 * qpop_pending: no work is acknowledged before the sink calls its output safe.
 */

#include "cmd/qpop/pending_acks.h"
#include "tap.h"

#define JOBS		6U
#define OUTPUT_LEN	10U

struct job {
	struct pending_item item;
	uint64_t seq;
	uint64_t unsafe_len;
	unsigned int settled_cnt;
	unsigned int turn;	/* It was the n-th to be settled, from 1. */
};

struct scene {
	struct pending pending;
	struct job jobs[JOBS];
	unsigned int settled_cnt;
};

static uint64_t
settle_job(void *arg, void *work, uint64_t unsafe_len)
{
	struct scene *scene = arg;
	struct job *job = work;

	job->unsafe_len = unsafe_len;
	job->settled_cnt++;
	job->turn = ++scene->settled_cnt;
	return unsafe_len > 0 ? job->seq : PENDING_NO_RETURN;
}

static void
begin_scene(struct scene *scene)
{
	*scene = (struct scene){ .settled_cnt = 0 };
	pending_init(&scene->pending, settle_job, scene);
}

static void
add_job(struct scene *scene, unsigned int index, uint64_t mark)
{
	struct job *job = &scene->jobs[index];

	job->seq = index + 1;
	pending_add(&scene->pending, &job->item, job, mark);
}

static uint64_t
bring_news(struct scene *scene, uint64_t safe, bool is_final)
{
	const struct sink_progress progress = { .safe = safe,
	    .is_final = is_final };

	return pending_settle_up_to(&scene->pending, &progress);
}

/* Each job is settled once, in order, and knows how much of it is not safe. */
static bool
is_settled_rightly(const struct scene *scene, uint64_t safe)
{
	for (unsigned int i = 0; i < JOBS; i++) {
		const struct job *job = &scene->jobs[i];
		uint64_t mark = (uint64_t)(i + 1) * OUTPUT_LEN;

		if (job->settled_cnt != 1 || job->turn != i + 1)
			return false;
		if (job->unsafe_len != (mark > safe ? mark - safe : 0))
			return false;
	}
	return scene->pending.cnt == 0;
}

/* The sink makes one byte after another safe, and then fails. */
static bool
survives_failure_at(uint64_t last_safe)
{
	uint64_t first_unsafe = last_safe / OUTPUT_LEN + 1;
	struct scene scene;

	begin_scene(&scene);
	for (unsigned int i = 0; i < JOBS; i++)
		add_job(&scene, i, (uint64_t)(i + 1) * OUTPUT_LEN);
	for (uint64_t safe = 0; safe <= last_safe; safe++)
		if (bring_news(&scene, safe, false) != PENDING_NO_RETURN ||
		    scene.settled_cnt != safe / OUTPUT_LEN)
			return false;
	if (first_unsafe > JOBS)
		first_unsafe = PENDING_NO_RETURN;
	return bring_news(&scene, last_safe, true) == first_unsafe &&
	    is_settled_rightly(&scene, last_safe);
}

static void
test_failure_at_each_step(void)
{
	unsigned int wrong_cnt = 0;

	for (uint64_t safe = 0; safe <= (uint64_t)JOBS * OUTPUT_LEN; safe++)
		if (!survives_failure_at(safe))
			wrong_cnt++;
	is_uint(wrong_cnt, 0, "wherever the sink fails, just the rest returns");
}

static void
test_parallel_jobs(void)
{
	struct scene scene;

	begin_scene(&scene);
	add_job(&scene, 0, 30);
	add_job(&scene, 1, 10);
	add_job(&scene, 2, 20);
	ok(pending_find_newest(&scene.pending) == &scene.jobs[2],
	    "the newest work is the one that was added last");
	(void)bring_news(&scene, 10, false);
	is_uint(scene.settled_cnt, 0, "safe work waits behind unsafe work");
	is_uint(bring_news(&scene, 10, true), 3,
	    "the returned message with the earliest output is named");
	is_uint(scene.jobs[1].unsafe_len, 0, "the safe work is acknowledged");
	ok(pending_find_newest(&scene.pending) == NULL, "nothing is left");
}

int
main(void)
{
	test_failure_at_each_step();
	test_parallel_jobs();
	return tap_end();
}
