/* chunk_size: see chunk_size.h. */

#include "chunk_size.h"

#include <sys/param.h>

#include <stdbool.h>

#define GROWTH_MAX		8
#define RESTS_AFTER_TRIAL	32U

/*
 * A shell reads a chunk while it works on it, but Python works on the one
 * before.  So a time says something only if both have about the same size.
 */
static bool
are_alike(uint64_t cnt, uint64_t other_cnt)
{
	return 4 * MIN(cnt, other_cnt) >= 3 * MAX(cnt, other_cnt);
}

/* This is under twice the least time, so a slow reader gets one message. */
static int64_t
choose_target_ns(const struct pace *pace)
{
	return MAX(PACE_CHUNK_NS, pace->least_ns / 4 * 7);
}

static void
shrink_credit(struct pace *pace, uint64_t fitting_cnt)
{
	pace->credit = MAX(fitting_cnt, 1);
	if (pace->credit == 1)
		pace->rests_left = RESTS_AFTER_TRIAL;
}

/* If twice as many may not fit, doubling is a trial, and those are rare. */
static void
grow_credit(struct pace *pace, uint64_t cnt, uint64_t fitting_cnt)
{
	uint64_t wanted_cnt = MIN(fitting_cnt, GROWTH_MAX * cnt);

	if (wanted_cnt < 2 * cnt && pace->rests_left > 0) {
		pace->rests_left--;
		return;
	}
	wanted_cnt = MAX(wanted_cnt, 2 * cnt);
	pace->credit = MAX(pace->credit, wanted_cnt);
	pace->credit = MIN(pace->credit, PACE_CREDIT_MAX);
}

void
pace_record(struct pace *pace, uint64_t cnt, int64_t took_ns)
{
	bool is_telling = are_alike(cnt, pace->previous_cnt);
	uint64_t fitting_cnt;
	int64_t target_ns;

	pace->previous_cnt = cnt;
	if (!is_telling)
		return;
	took_ns = MAX(took_ns, 1);
	if (cnt == 1 || took_ns < pace->least_ns)
		pace->least_ns = took_ns;
	target_ns = choose_target_ns(pace);
	fitting_cnt = (uint64_t)((double)cnt * (double)target_ns /
	    (double)took_ns);
	if (took_ns > target_ns)
		shrink_credit(pace, fitting_cnt);
	else if (took_ns < target_ns / 5 * 4)
		grow_credit(pace, cnt, fitting_cnt);
}
