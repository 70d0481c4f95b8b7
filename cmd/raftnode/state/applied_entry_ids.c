/*
 * applied_entry_ids: remember which entry was applied at each position.  Each
 * process numbers the entries that it creates, starting at a random value; that
 * number is the entry's origin.  One record for each leader therefore
 * identifies all its entries, even after they have left the log.
 */

#include <string.h>

#include "inside.h"

/* Record the origin of the entry that was just applied. */
void
entry_id_record_applied(struct fsm *fsm, uint64_t origin)
{
	struct origin_run *last = fsm->origin_run_cnt == 0 ?
	    NULL : &fsm->origin_runs[fsm->origin_run_cnt - 1];

	if (last != NULL &&
	    origin == last->origin + (fsm->batches - last->first))
		return;
	if (fsm->origin_run_cnt == ORIGIN_RUNS_MAX)
		memmove(fsm->origin_runs, fsm->origin_runs + 1,
		    --fsm->origin_run_cnt * sizeof(fsm->origin_runs[0]));
	fsm->origin_runs[fsm->origin_run_cnt++] =
	    (struct origin_run){ fsm->batches, origin };
}

bool
fsm_find_entry_id(const struct fsm *fsm, uint64_t number, uint64_t *origin)
{
	size_t i = fsm->origin_run_cnt;

	while (i > 0 && fsm->origin_runs[i - 1].first > number)
		i--;
	if (i == 0)
		return false;
	*origin = number > fsm->batches ? 0 : fsm->origin_runs[i - 1].origin +
	    (number - fsm->origin_runs[i - 1].first);
	return true;
}
