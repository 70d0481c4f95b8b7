/*
 * final_reads: repeat rounds of reads after the load, and explain missing ones.
 */

#include "final_reads.h"

#include <sys/param.h>

#include <string.h>

/* Two rounds are at least this far apart, unless --settle is short. */
#define PAUSE_MIN_NS	(100 * NUM_NS_PER_MS)
/* At least this many pauses fit into --settle. */
#define PAUSES_MIN	5

struct rounds {
	struct drive *drive;
	const struct final_plan *plan;
	/*
	 * The start of the last round in which each node was read or excused.
	 */
	struct mono done_at[DRIVE_NODES_MAX];
};

/*
 * Note the nodes that have completed this round; true if all of them have.  An
 * idle node may be a replica that is still loading, so it is asked again.
 */
static bool
mark_fully_read_nodes(struct rounds *rounds, struct mono start)
{
	const struct drive *drive = rounds->drive;
	const struct coverage *coverage = workload_coverage(drive->workload);
	bool all_done = true;

	for (size_t i = 0; i < drive->plan->nodes_cnt; i++) {
		enum coverage_state state = coverage_judge_node(coverage, i,
		    rounds->plan->accepts_refusals);

		if (state != COVERAGE_UNREAD)
			rounds->done_at[i] = start;
		if (state != COVERAGE_DONE)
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
read_until_settled(struct rounds *rounds)
{
	struct drive *drive = rounds->drive;
	int64_t pause_ns = 0;
	struct mono start;

	drive->end = mono_after(drive->plan->settle_ns);
	drive_set_wait_reason(drive,
	    "final reads that all nodes answer, and that "
	    "lack nothing; see --settle");
	do {
		start = mono_after(pause_ns);
		drive_run_final_read_round(drive, start);
		if (mark_fully_read_nodes(rounds, start) &&
		    workload_has_settled(drive->workload))
			return true;
		if (rounds->plan->between_rounds != NULL)
			rounds->plan->between_rounds(rounds->plan->arg);
		pause_ns = MAX(2 * pause_ns, PAUSE_MIN_NS);
		pause_ns = MIN(pause_ns, drive->plan->settle_ns / PAUSES_MIN);
	} while (!drive_is_aborted(drive) && start.ns < drive->end.ns);
	return false;
}

static void
explain_unread_node(const struct drive *drive, size_t node,
    struct final_result *result)
{
	const struct coverage *coverage = workload_coverage(drive->workload);
	const char *name = drive->plan->nodes[node];
	size_t key = coverage_find_refused_key(coverage,
	    drive->plan->nodes_cnt);
	char key_name[WORKLOAD_KEY_MAX];

	result->suspects = 0;
	if (coverage->keys_cnt > 1 && key < coverage->keys_cnt) {
		workload_name_key(drive->workload, key, key_name);
		(void)snprintf(result->doubt, sizeof(result->doubt),
		    "every node refused the final read of the key %s",
		    key_name);
	} else if (slot_is_slow_to_start(&drive->slots[node])) {
		result->suspects = NODE_BIT(node);
		(void)snprintf(result->doubt, sizeof(result->doubt),
		    "the final reads at %s did not begin: either its server "
		    "does not answer, or its client is too slow to start",
		    name);
	} else {
		(void)snprintf(result->doubt, sizeof(result->doubt),
		    "the final reads at %s did not complete within --settle",
		    name);
	}
}

/*
 * Report a node that completed no round in the second half of --settle; before
 * that, it may still have been recovering.  It need not complete the very last
 * round, or one error would hide a loss.
 *
 * A silent node is named first, because the nodes that refuse its keys count as
 * unread too.
 */
static void
report_unread_node(const struct rounds *rounds, struct final_result *result)
{
	const struct drive *drive = rounds->drive;

	for (size_t i = 0; i < drive->plan->nodes_cnt; i++) {
		bool is_silent = drive->slots[i].last_outcome == OP_INFO;

		if (rounds->done_at[i].ns >= result->settled_from.ns)
			continue;
		if (is_silent || result->doubt[0] == '\0')
			explain_unread_node(drive, i, result);
		if (is_silent)
			return;
	}
}

void
final_read_all(struct drive *drive, const struct final_plan *plan,
    struct final_result *result)
{
	struct rounds rounds = { .drive = drive, .plan = plan };
	const char *missing = workload_missing_evidence(drive->workload);

	*result = (struct final_result){ .settled_from = MONO_NEVER };
	if (missing != NULL) {
		/* If a client of the node has answered, clients can start. */
		result->suspects = drive_find_slow_starters(drive) &
		    ~drive->tally.answering;
		if (result->suspects != 0)
			missing = "either the server does not answer, or the "
			    "clients were too slow to start";
		(void)strlcpy(result->doubt, missing, sizeof(result->doubt));
		return;
	}
	/* An idle client might keep items of a queue from the others. */
	drive_end_clients(drive, drive->plan->nodes_cnt);
	if (plan->needs_new_clients)
		drive_end_clients(drive, 0);
	if (read_until_settled(&rounds))
		return;
	result->settled_from.ns = drive->end.ns - drive->plan->settle_ns / 2;
	report_unread_node(&rounds, result);
	if (result->doubt[0] == '\0' && !plan->accepts_refusals)
		result->refusing_nodes = coverage_find_refusing_nodes(
		    workload_coverage(drive->workload));
}
