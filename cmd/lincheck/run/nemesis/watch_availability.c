/*
 * watch_availability: detect stalls, failovers and recoveries from the clients'
 * answers.
 *
 * One refused write says little about a node, because transactions abort and
 * locks are taken.  So the nodes are judged in surveys: a survey lasts until
 * each node has answered, and has either taken a write or missed several.
 */

#include "watch_availability.h"

#include <sys/param.h>

/* The least duration of a survey before the first fault, and after a fault. */
#define FIRST_SURVEY_NS	NUM_NS_PER_S
#define SURVEY_NS	(500 * NUM_NS_PER_MS)
/* A wait that begins near its deadline still gets this long. */
#define GRACE_NS	(2 * NUM_NS_PER_S)
/*
 * A node counts as taking no writes after one unacknowledged write for each
 * key, because a shard accepts only its own keys.  These are the bounds of that
 * number.
 */
#define UNACKED_WRITES_MIN	3
#define UNACKED_WRITES_MAX	32
/* A fault ends once the other nodes have taken writes for this long. */
#define STEADY_NS	NUM_NS_PER_S
#define STALL_MIN_NS	(200 * NUM_NS_PER_MS)
/* A stall is this many times the longest pause of the healthy store. */
#define STALL_FACTOR	3
/* A shorter stall may be caused by a busy machine, and not by a failover. */
#define CLEAR_STALL_NS	NUM_NS_PER_S
/* A longer step of the event loop means that lincheck itself was delayed. */
#define STEP_MAX_NS	(150 * NUM_NS_PER_MS)
/* This many writes must agree on whether the store syncs. */
#define SYNC_VOTES	8

/*
 * The pauses between the writes that some nodes acknowledge.  While we are held
 * up ourselves, the store gets no requests, so that time is no part of a pause.
 */
struct write_pauses {
	uint64_t nodes, writes;
	struct mono last_write, last_update;
	int64_t pause_ns, longest_pause_ns;
};

static struct write_pauses
begin_measuring_pauses(uint64_t nodes)
{
	struct mono now = mono_now();

	return (struct write_pauses){ .nodes = nodes, .last_write = now,
	    .last_update = now };
}

/* Take note of new writes.  Returns true if they end the longest pause yet. */
static bool
track_write_pauses(struct write_pauses *pauses, const struct tally *tally)
{
	uint64_t writes = tally_count_writes(tally, pauses->nodes);
	struct mono now = mono_now();
	bool is_longest;

	pauses->pause_ns += MIN(now.ns - pauses->last_update.ns, STEP_MAX_NS);
	pauses->last_update = now;
	if (writes == pauses->writes)
		return false;
	is_longest = pauses->pause_ns >= pauses->longest_pause_ns;
	if (is_longest)
		pauses->longest_pause_ns = pauses->pause_ns;
	pauses->writes = writes;
	pauses->last_write = now;
	pauses->pause_ns = 0;
	return is_longest;
}

bool
watch_await_write(struct watch *watch, uint64_t nodes, struct mono deadline)
{
	const struct tally *tally = &watch->cluster->drive->tally;
	uint64_t before = tally_count_writes(tally, nodes);

	while (cluster_step_load(watch->cluster, deadline))
		if (tally_count_writes(tally, nodes) > before)
			return true;
	return false;
}

/*
 * Wait until the nodes have taken writes for STEADY_NS.  A few writes may
 * succeed before the store notices the fault, so that time counts from the end
 * of the longest stall.  Return when it ended, or MONO_NEVER if no write came.
 */
static struct mono
await_steady_writes(struct watch *watch, struct write_pauses *pauses,
    struct mono deadline)
{
	const struct tally *tally = &watch->cluster->drive->tally;
	struct mono resumed = MONO_NEVER;

	while (cluster_step_load(watch->cluster, deadline)) {
		bool is_first = pauses->writes == 0;

		if (track_write_pauses(pauses, tally) &&
		    (is_first || pauses->longest_pause_ns > watch->stall_ns))
			resumed = pauses->last_write;
		if (pauses->last_write.ns - STEADY_NS >= resumed.ns)
			break;
	}
	return resumed;
}

/*
 * A short stall may be a hiccup of the machine.  It does not show how long a
 * failover takes, and while the victims write too, it does not count at all.
 */
struct failover
watch_await_failover(struct watch *watch, uint64_t victims,
    struct mono deadline)
{
	const struct tally *tally = &watch->cluster->drive->tally;
	struct mono begun = mono_now();
	struct write_pauses pauses =
	    begin_measuring_pauses(watch->cluster->all & ~victims);
	struct mono resumed = await_steady_writes(watch, &pauses, deadline);
	int64_t stall_ns = watch->stall_ns;
	struct failover failover = { 0 };

	failover.victims_went_on = (tally->writing & victims) != 0;
	if (failover.victims_went_on)
		stall_ns = MAX(stall_ns, CLEAR_STALL_NS);
	if (pauses.longest_pause_ns > MAX(stall_ns, CLEAR_STALL_NS))
		failover.took_ns = resumed.ns - begun.ns;
	failover.others_stalled = (watch->writers & pauses.nodes) == 0 ||
	    MAX(pauses.longest_pause_ns, pauses.pause_ns) > stall_ns;
	return failover;
}

/* --- probes -------------------------------------------------------------- */

/* Probe each node once, to learn which nodes serve reads. */
static void
find_nodes_serving_reads(struct watch *watch, struct mono deadline)
{
	struct cluster *cluster = watch->cluster;
	struct drive *drive = cluster->drive;
	struct tally *tally = &drive->tally;

	if (!workload_can_probe(drive->workload))
		return;
	deadline.ns = MAX(deadline.ns, mono_after(GRACE_NS).ns);
	tally_reset(tally);
	drive->probed = cluster->all;
	while (drive->probed != 0 && cluster_step_load(cluster, deadline))
		drive->probed &= ~(tally->reading | tally->unread);
	drive->probed = 0;
	watch->usual_readers = tally->reading;
}

/*
 * Only the number of reading nodes matters, because a new leader may serve
 * reads instead of the old one.
 */
uint64_t
watch_await_readable_nodes(struct watch *watch, struct mono deadline)
{
	struct cluster *cluster = watch->cluster;
	const struct tally *tally = &cluster->drive->tally;
	uint64_t expected = watch->usual_readers & ~watch->lapsed_readers;
	uint64_t missing = 0;

	deadline.ns = MAX(deadline.ns, mono_after(GRACE_NS).ns);
	cluster->drive->probed = cluster->all;
	while (count_nodes(tally->reading) < count_nodes(expected) &&
	    cluster_step_load(cluster, deadline))
		;
	cluster->drive->probed = 0;
	if (count_nodes(tally->reading) < count_nodes(expected))
		missing = expected & ~tally->reading;
	watch->lapsed_readers &= ~tally->reading;
	watch->lapsed_readers |= missing;
	return missing;
}

/* --- surveys ------------------------------------------------------------- */

/* Return the nodes that have not yet shown whether they take writes. */
static uint64_t
find_nodes_of_unknown_health(const struct cluster *cluster)
{
	const struct tally *tally = &cluster->drive->tally;
	uint64_t undecided = cluster->all & ~tally->answering;
	size_t unacked_min = cluster->drive->plan->workload.keys_cnt;

	unacked_min =
	    MIN(MAX(unacked_min, UNACKED_WRITES_MIN), UNACKED_WRITES_MAX);
	for (size_t i = 0; i < cluster->nodes_cnt; i++)
		if (tally->writes[i] == 0 &&
		    tally->unacked_writes[i] < unacked_min)
			undecided |= NODE_BIT(i);
	return undecided;
}

/*
 * Find the nodes that take writes.  Returns the longest pause between writes,
 * or -1 after setting watch->complaint.
 */
static int64_t
find_writable_nodes(struct watch *watch, int64_t least_ns, struct mono deadline)
{
	struct cluster *cluster = watch->cluster;
	struct tally *tally = &cluster->drive->tally;
	struct write_pauses pauses = begin_measuring_pauses(cluster->all);
	struct mono earliest_end = mono_after(least_ns);
	uint64_t culprits = cluster->all, slow;
	const char *problem;

	deadline.ns = MAX(deadline.ns, earliest_end.ns + GRACE_NS);
	tally_reset(tally);
	cluster->crashed = 0;
	while (cluster_step_load(cluster,
	    culprits == 0 ? earliest_end : deadline)) {
		(void)track_write_pauses(&pauses, tally);
		culprits = find_nodes_of_unknown_health(cluster);
	}
	/* The client of a dead server may answer, too: with a refusal. */
	cluster_poll_and_restart_crashed(cluster);
	watch->writers = tally->writing;
	slow = drive_find_slow_starters(cluster->drive);
	watch->suspects = cluster->all;
	if (cluster->crashed != 0) {
		culprits = cluster->crashed;
		problem = "the server keeps exiting on";
	} else if (culprits != 0 && (culprits & ~slow) == 0) {
		problem = "either the server does not answer, or the clients "
		    "were too slow to start on";
	} else if (culprits != 0) {
		problem = "neither ok nor fail from";
	} else if (watch->writers == 0) {
		culprits = cluster->all;
		problem = "no write succeeds on";
	} else {
		return pauses.longest_pause_ns;
	}
	watch->suspects = culprits;
	(void)snprintf(watch->complaint, sizeof(watch->complaint), "%s %.200s",
	    problem, cluster_format_names(cluster, culprits).text);
	return -1;
}

/* A node that refuses writes may still be starting, so it is asked again. */
bool
watch_learn_healthy_baseline(struct watch *watch, struct mono deadline)
{
	struct cluster *cluster = watch->cluster;
	int64_t pause_ns;
	bool is_steady;

	(void)watch_await_write(watch, cluster->all, deadline);
	do {
		uint64_t before = watch->writers;

		pause_ns =
		    find_writable_nodes(watch, FIRST_SURVEY_NS, deadline);
		is_steady = watch->writers == cluster->all ||
		    watch->writers == before;
	} while ((pause_ns == -1 || !is_steady) &&
	    cluster_step_load(cluster, deadline));
	watch->usual_writers_cnt = count_nodes(watch->writers);
	watch->stall_ns = MAX(STALL_MIN_NS, STALL_FACTOR * pause_ns);
	if (pause_ns == -1)
		return false;
	find_nodes_serving_reads(watch, deadline);
	return true;
}

/*
 * Do as many nodes take writes as at the start?  If there was one primary, a
 * second has yet to step down.  If there were several writers, an additional
 * one merely missed the first survey.
 */
static bool
has_usual_writable_node_count(const struct watch *watch)
{
	if (watch->usual_writers_cnt == 1)
		return count_nodes(watch->writers) == 1;
	return count_nodes(watch->writers) >= watch->usual_writers_cnt;
}

/*
 * Wait for the keys of a set that took no write in the last survey.  Many keys
 * need time, so the timeout begins again with each one that takes a write.
 */
static bool
await_writable_keys(struct watch *watch, int64_t patience_ns)
{
	struct drive *drive = watch->cluster->drive;
	struct writable_keys *writable =
	    workload_writable_keys(drive->workload);
	struct mono deadline = mono_after(patience_ns);
	size_t left_cnt = writable->awaited_cnt;
	char name[WORKLOAD_KEY_MAX];

	writable->is_urgent = true;
	while (left_cnt > 0 && cluster_step_load(watch->cluster, deadline)) {
		if (writable->awaited_cnt == left_cnt)
			continue;
		left_cnt = writable->awaited_cnt;
		drive->tally.last_joined = mono_now();
		deadline = mono_after(patience_ns);
	}
	writable->is_urgent = false;
	if (writable->awaited_cnt == 0)
		return true;
	workload_name_key(drive->workload, writable_next_awaited(writable, 0),
	    name);
	(void)snprintf(watch->complaint, sizeof(watch->complaint),
	    "writes no longer succeed on %zu of the keys, such as %s",
	    writable->awaited_cnt, name);
	return false;
}

bool
watch_await_recovery(struct watch *watch, struct mono deadline)
{
	struct drive *drive = watch->cluster->drive;
	int64_t patience_ns = MAX(mono_left_ns(deadline), GRACE_NS);

	do {
		/* A register is written too rarely to wait for each key. */
		if (drive->plan->workload.keys_cnt > 1)
			writable_mark_keys_awaited(
			    workload_writable_keys(drive->workload));
		if (find_writable_nodes(watch, SURVEY_NS, deadline) == -1)
			continue;
		if (has_usual_writable_node_count(watch))
			return await_writable_keys(watch, patience_ns);
		(void)snprintf(watch->complaint, sizeof(watch->complaint),
		    "writes succeed on %zu of the nodes, instead of %zu",
		    count_nodes(watch->writers), watch->usual_writers_cnt);
	} while (cluster_step_load(watch->cluster, deadline));
	return false;
}

/* --- disks --------------------------------------------------------------- */

static uint64_t
count_syncs_of_writers(const struct watch *watch)
{
	struct cluster *cluster = watch->cluster;
	uint64_t sum = 0;

	cluster_poll_and_restart_crashed(cluster);
	for (size_t i = 0; i < cluster->nodes_cnt; i++)
		if (watch->writers & NODE_BIT(i))
			sum += cluster->nodes[i]->syncs;
	return sum;
}

/*
 * A durable store syncs its data during each write, but a pid file or a
 * configuration only now and then.  Some writes change nothing and need no
 * sync, so the majority of the writes decides.
 */
bool
watch_are_writes_synced(struct watch *watch, int64_t patience_ns)
{
	struct cluster *cluster = watch->cluster;
	int synced = 0, unsynced = 0;

	while (MAX(synced, unsynced) < SYNC_VOTES) {
		uint64_t before = count_syncs_of_writers(watch);

		tally_reset(&cluster->drive->tally);
		if (!watch_await_write(watch, cluster->all,
		    mono_after(patience_ns)))
			break;
		if (count_syncs_of_writers(watch) != before)
			synced++;
		else
			unsynced++;
	}
	return synced > unsynced;
}
