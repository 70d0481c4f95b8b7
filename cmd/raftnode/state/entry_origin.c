/*
 * entry_origin: who made the entries.  The process of a leader counts its
 * entries from a random number, their origin.  So a few numbers for each leader
 * tell which entry stood where, long after it has left the log.
 */

#include <string.h>

#include "inside.h"

/* The last entry has this origin. */
void
lead_applied(struct fsm *f, uint64_t origin)
{
	struct lead *last = f->lead_cnt == 0 ? NULL : &f->leads[f->lead_cnt - 1];

	if (last != NULL && origin == last->origin + (f->batches - last->first))
		return;
	if (f->lead_cnt == LEADS_MAX)
		memmove(f->leads, f->leads + 1,
		    --f->lead_cnt * sizeof(f->leads[0]));
	f->leads[f->lead_cnt++] = (struct lead){ f->batches, origin };
}

bool
fsm_origin(const struct fsm *f, uint64_t number, uint64_t *origin)
{
	size_t i = f->lead_cnt;

	while (i > 0 && f->leads[i - 1].first > number)
		i--;
	if (i == 0)
		return false;
	*origin = number > f->batches ? 0 : f->leads[i - 1].origin +
	    (number - f->leads[i - 1].first);
	return true;
}
