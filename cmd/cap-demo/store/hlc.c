/* hlc: advance a hybrid logical clock, and compare stamps. */

#include "hlc.h"

#include <errno.h>

#define COUNT_BITS	16

uint64_t
hlc_tick(struct hlc *clock, int64_t now_ms)
{
	uint64_t now = (uint64_t)now_ms << COUNT_BITS;

	clock->last = now > clock->last ? now : clock->last + 1;
	return clock->last;
}

int
hlc_receive(struct hlc *clock, uint64_t remote, int64_t now_ms,
    int64_t skew_max_ms)
{
	if (hlc_to_ms(remote) - now_ms > skew_max_ms) {
		errno = ERANGE;
		return -1;
	}
	if (remote > clock->last)
		clock->last = remote;
	return 0;
}

int64_t
hlc_to_ms(uint64_t hlc)
{
	return (int64_t)(hlc >> COUNT_BITS);
}

int
stamp_cmp(const struct stamp *a, const struct stamp *b)
{
	if (a->hlc != b->hlc)
		return a->hlc < b->hlc ? -1 : 1;
	if (a->node != b->node)
		return a->node < b->node ? -1 : 1;
	if (a->seq != b->seq)
		return a->seq < b->seq ? -1 : 1;
	return 0;
}
