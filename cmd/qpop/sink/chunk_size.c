/*
 * chunk_size: adapt the number of messages in the pipe to the reader's speed.
 */

#include "chunk_size.h"

#include <sys/param.h>

#include <stdbool.h>

#define GROWTH_MAX		8
#define CHUNKS_BETWEEN_TRIALS	32U

/*
 * A shell reads a chunk while it works on it, but Python works on the one
 * before.  So a measured time is useful only if both chunks have about the same
 * size.
 */
static bool
have_similar_size(uint64_t cnt, uint64_t other_cnt)
{
	return 4 * MIN(cnt, other_cnt) >= 3 * MAX(cnt, other_cnt);
}

/*
 * Return the time that a chunk should take.  It is under twice the shortest
 * time, so that a slow reader gets one message at a time.
 */
static int64_t
choose_target_ns(const struct chunk_size *chunk_size)
{
	return MAX(CHUNK_TARGET_NS, chunk_size->least_ns / 4 * 7);
}

static void
shrink_next_chunk(struct chunk_size *chunk_size, uint64_t fitting_cnt)
{
	chunk_size->credit = MAX(fitting_cnt, 1);
	if (chunk_size->credit == 1)
		chunk_size->chunks_until_trial = CHUNKS_BETWEEN_TRIALS;
}

/*
 * Let the next chunk at least double.  If that may exceed the target time, it
 * is a trial, which must wait for chunks_until_trial.
 */
static void
grow_next_chunk(struct chunk_size *chunk_size, uint64_t cnt,
    uint64_t fitting_cnt)
{
	uint64_t wanted_cnt = MIN(fitting_cnt, GROWTH_MAX * cnt);

	if (wanted_cnt < 2 * cnt && chunk_size->chunks_until_trial > 0) {
		chunk_size->chunks_until_trial--;
		return;
	}
	wanted_cnt = MAX(wanted_cnt, 2 * cnt);
	chunk_size->credit = MAX(chunk_size->credit, wanted_cnt);
	chunk_size->credit = MIN(chunk_size->credit, CHUNK_CREDIT_MAX);
}

void
chunk_size_adapt(struct chunk_size *chunk_size, uint64_t cnt, int64_t took_ns)
{
	bool is_comparable = have_similar_size(cnt, chunk_size->previous_cnt);
	uint64_t fitting_cnt;
	int64_t target_ns;

	chunk_size->previous_cnt = cnt;
	if (!is_comparable)
		return;
	took_ns = MAX(took_ns, 1);
	if (cnt == 1 || took_ns < chunk_size->least_ns)
		chunk_size->least_ns = took_ns;
	target_ns = choose_target_ns(chunk_size);
	fitting_cnt = (uint64_t)((double)cnt * (double)target_ns /
	    (double)took_ns);
	if (took_ns > target_ns)
		shrink_next_chunk(chunk_size, fitting_cnt);
	else if (took_ns < target_ns / 5 * 4)
		grow_next_chunk(chunk_size, cnt, fitting_cnt);
}
