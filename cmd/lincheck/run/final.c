/* final: see final.h. */

#include "final.h"

#include <sys/param.h>

#include <string.h>

#define PAUSE_MIN_NS	(100 * NUM_NS_PER_MS)	/* between two rounds */
#define PAUSES_MIN	5			/* They fit into --settle. */

struct rounds {
	struct drive *drive;
	const struct final_plan *plan;
	uint64_t ever_read;		/* These nodes completed a round. */
	/* When the last round began that a node completed, or might refuse. */
	struct mono done_at[DRIVE_NODES_MAX];
};

/* If a node was read before, that old read would be judged as its final one. */
static bool
is_excused(const struct rounds *rounds, size_t node)
{
	return rounds->plan->accepts_refusals &&
	    rounds->drive->seats[node].last_outcome == OP_FAIL &&
	    !(rounds->ever_read & NODE_BIT(node));
}

/* Note the nodes that have completed this round; true if all of them have. */
static bool
finish_round(struct rounds *rounds, struct mono start)
{
	const struct drive *drive = rounds->drive;
	uint64_t read = 0;
	bool all_done = true;

	for (size_t i = 0; i < drive->plan->nodes_cnt; i++)
		if (!workload_has_final(drive->workload,
		    &drive->seats[i].actor))
			read |= NODE_BIT(i);
	if (read == 0)
		return false;
	rounds->ever_read |= read;
	for (size_t i = 0; i < drive->plan->nodes_cnt; i++) {
		if ((read & NODE_BIT(i)) || is_excused(rounds, i))
			rounds->done_at[i] = start;
		else
			all_done = false;
	}
	return all_done;
}

/*
 * Returns true if the store has settled.  The last round begins when the time
 * is over, because a read that was sent earlier may hang although the store has
 * recovered since.
 */
static bool
repeat_rounds(struct rounds *rounds)
{
	struct drive *drive = rounds->drive;
	int64_t pause_ns = 0;
	struct mono start;

	drive->end = mono_after(drive->plan->settle_ns);
	do {
		start = mono_after(pause_ns);
		drive_read_round(drive, start);
		if (finish_round(rounds, start) &&
		    workload_has_settled(drive->workload))
			return true;
		if (rounds->plan->between_rounds != NULL)
			rounds->plan->between_rounds(rounds->plan->arg);
		pause_ns = MAX(2 * pause_ns, PAUSE_MIN_NS);
		pause_ns = MIN(pause_ns, drive->plan->settle_ns / PAUSES_MIN);
	} while (!drive_is_aborted(drive) && start.ns < drive->end.ns);
	return false;
}

/*
 * A node that answered only early may still have been recovering.  But it need
 * not answer in the very last round, or one error would hide a loss.
 */
static void
doubt_unread_node(const struct rounds *rounds, struct final_result *result)
{
	const struct drive_plan *plan = rounds->drive->plan;

	for (size_t i = 0; i < plan->nodes_cnt; i++) {
		if (rounds->done_at[i].ns >= result->settled_from.ns)
			continue;
		(void)snprintf(result->doubt, sizeof(result->doubt),
		    "the final reads at %s did not complete within --settle",
		    plan->nodes[i]);
		return;
	}
}

void
final_read_all(struct drive *drive, const struct final_plan *plan,
    struct final_result *result)
{
	struct rounds rounds = { .drive = drive, .plan = plan };
	const char *missing = workload_missing_evidence(drive->workload);
	bool is_set = drive->plan->workload == WORKLOAD_SET;

	*result = (struct final_result){ .settled_from = MONO_NEVER };
	if (missing != NULL) {
		(void)strlcpy(result->doubt, missing, sizeof(result->doubt));
		return;
	}
	/* An idle client might keep items of a queue from the others. */
	drive_dismiss(drive, drive->plan->nodes_cnt);
	/*
	 * The last read of each process counts as final.  Under a new name, a
	 * read of the recovered set would not replace an earlier one.
	 */
	for (size_t i = 0; i < drive->plan->nodes_cnt; i++)
		drive->seats[i].keeps_name = is_set;
	if (repeat_rounds(&rounds))
		return;
	result->settled_from.ns = drive->end.ns - drive->plan->settle_ns / 2;
	doubt_unread_node(&rounds, result);
}
