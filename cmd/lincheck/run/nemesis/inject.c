/* inject: see inject.h. */

#include "inject.h"

#include <sys/param.h>

#include <string.h>

#include "diagnose.h"
#include "cmd/lincheck/common/need.h"
#include "lib/base/array.h"

#define OUTAGE_NS	NUM_NS_PER_S	/* of a fault that leaves no majority */
#define ALONE_NS	(3 * NUM_NS_PER_S)	/* of load on the stale node */
#define ALONE_PATIENCE_NS (250 * NUM_NS_PER_MS)
#define OVERTIME_NS	NUM_NS_PER_S	/* after the timeouts of a victim */
#define CALM_NS		(500 * NUM_NS_PER_MS)	/* after a recovery */

const struct strike_kind strike_kinds[KINDS] = {
	[ISOLATE] = { "isolate", NETCTL_ISOLATE, 2, false },
	[PAUSE] = { "pause", NETCTL_PAUSE, 1, false },
	[KILL] = { "kill", NETCTL_KILL, 1, true },
	[POWERCUT] = { "powercut", NETCTL_POWERCUT, 1, true },
	[STALE] = { "stale", NETCTL_ISOLATE, 3, false },
};

uint64_t
strike_choose_majority(const struct cluster *cluster, size_t first)
{
	uint64_t nodes = 0;

	for (size_t i = 0; 2 * i <= cluster->nodes_cnt; i++)
		nodes |= NODE_BIT((first + i) % cluster->nodes_cnt);
	return nodes;
}

static bool
is_majority(const struct cluster *cluster, uint64_t nodes)
{
	return 2 * count_nodes(nodes) > cluster->nodes_cnt;
}

static void
keep_loading(struct striker *striker, int64_t duration_ns)
{
	struct mono end = mono_after(MIN(duration_ns, striker->limit_ns));

	while (cluster_step(striker->cluster, end))
		;
}

bool
strike_is_over(const struct striker *striker)
{
	return cluster_is_halted(striker->cluster) || mono_passed(striker->end);
}

/* Returns false, after a warning, if too few nodes serve reads in time. */
static bool
await_readers(struct striker *striker, struct mono deadline)
{
	struct cluster *cluster = striker->cluster;
	uint64_t lapsed;

	drive_begin_wait(cluster->drive, "the nodes to serve reads again after "
	    "%s", striker->last_fault);
	lapsed = watch_readers(striker->watch, deadline);
	if (cluster_is_halted(cluster))
		return false;
	for (size_t i = 0; i < cluster->nodes_cnt; i++) {
		const char *name = cluster->nodes[i]->name;

		if (lapsed & NODE_BIT(i))
			experiment_warn_of(cluster->experiment, name, "%s "
			    "served reads at the start, but not after %s%s",
			    name, striker->last_fault, striker->last_damage);
	}
	return lapsed == 0;
}

/* Returns the row of the new fault, or NULL if there is no new fault. */
static struct strike *
begin_strike(struct striker *striker, enum kind kind, uint64_t victims)
{
	struct cluster *cluster = striker->cluster;
	struct experiment *experiment = cluster->experiment;
	struct drive *drive = cluster->drive;
	struct cluster_names names = cluster_name(cluster, victims);
	struct strike *strike;

	if (strike_is_over(striker))
		return NULL;
	/* A node may have dropped out since it recovered from the last one. */
	if (experiment->strikes_cnt > 0) {
		tally_restart(&drive->tally);
		(void)await_readers(striker, mono_after(striker->recovery_ns));
	}
	(void)snprintf(striker->last_fault, sizeof(striker->last_fault),
	    "%s %.100s", strike_kinds[kind].name, names.text);
	(void)snprintf(drive->activity, sizeof(drive->activity), "%.29s",
	    striker->last_fault);
	drive_begin_wait(drive, "a failover during %s; see --fault-limit",
	    striker->last_fault);
	cluster_break(cluster, strike_kinds[kind].verb, victims);
	if (cluster_is_halted(cluster))
		return NULL;
	tally_restart(&drive->tally);
	need(array_room(&experiment->strikes, experiment->strikes_cnt,
	    &experiment->strikes_cap, sizeof(*strike)));
	strike = &experiment->strikes[experiment->strikes_cnt++];
	*strike = (struct strike){
		.fault = strike_kinds[kind].name,
		.is_compound = kind == STALE,
		.victims = need_memory(strdup(names.text)),
		.at = drive->tally.since.ns,
		.recovery_ns = STRIKE_NOT_RECOVERED,
	};
	return strike;
}

static void
warn_of_limit(const struct striker *striker)
{
	if (!cluster_is_halted(striker->cluster))
		experiment_warn_of(striker->cluster->experiment,
		    striker->last_fault, "%s: a majority took no write within "
		    "--fault-limit", striker->last_fault);
}

static void
count_writes(const struct striker *striker, struct strike *strike,
    uint64_t victims)
{
	const struct cluster *cluster = striker->cluster;
	const struct tally *tally = &cluster->drive->tally;
	uint64_t others = cluster->all & ~victims;

	strike->victim_writes = tally_count_writes(tally, victims);
	strike->other_writes = tally_count_writes(tally, others);
	if (strike->other_writes == 0 && is_majority(cluster, others))
		warn_of_limit(striker);
}

/* The history names the wrong node if a client fails over by itself. */
static void
warn_of_roaming_clients(struct cluster *cluster)
{
	uint64_t stopped = cluster->down | cluster->paused;
	uint64_t writing = stopped & cluster->drive->tally.writing;

	if (stopped == cluster->all && writing != 0) {
		cluster_doubt(cluster, "writes succeeded while all nodes were "
		    "stopped; the client must talk to the servers in the net");
		return;
	}
	for (size_t i = 0; i < cluster->nodes_cnt; i++) {
		const char *name = cluster->nodes[i]->name;

		if (writing & NODE_BIT(i))
			experiment_warn_of(cluster->experiment, name, "writes "
			    "succeeded on %s while it was stopped, so its "
			    "client also talks to other nodes", name);
	}
}

static void
doubt_recovery(struct striker *striker)
{
	struct cluster *cluster = striker->cluster;
	const struct watch *watch = striker->watch;
	const struct buf *emptied = &cluster->first_emptied;
	char limit[24], advice[CLUSTER_DOUBT_MAX] = "";

	/* Many servers never sync the files that they create only once. */
	if (emptied->len > 0)
		(void)snprintf(advice, sizeof(advice), "; if only the set-up "
		    "wrote %.*s, run partsim sync all first", (int)emptied->len,
		    (const char *)emptied->data);
	(void)num_format_duration(striker->recovery_ns, limit, sizeof(limit));
	cluster_doubt(cluster, "the store did not recover from %s within %s: "
	    "%s%s%s%s", striker->last_fault, limit,
	    servers_describe(cluster, watch->suspects).text, watch->complaint,
	    striker->last_damage, advice);
	cluster->is_halted = true;
}

/* Wait until the store takes writes and serves reads as it did at the start. */
static void
await_recovery(struct striker *striker, struct strike *strike)
{
	struct cluster *cluster = striker->cluster;
	struct mono deadline = mono_after(striker->recovery_ns), recovered;

	if (!watch_recovery(striker->watch, deadline)) {
		if (!cluster_is_halted(cluster))
			doubt_recovery(striker);
		return;
	}
	if (!await_readers(striker, deadline))
		return;
	recovered = cluster->drive->tally.last_joined;
	strike->recovery_ns = recovered.ns - (strike->at + strike->lasted_ns);
	/* Reads must see what is left, before the next fault. */
	recovered.ns += CALM_NS;
	keep_loading(striker, mono_left_ns(recovered));
}

/* A file that a power cut emptied is often the whole explanation. */
static void
keep_undone_files(struct striker *striker, struct strike *strike)
{
	struct buf *undone = &striker->cluster->undone;
	char *rest, *line;

	striker->last_damage[0] = '\0';
	if (undone->len == 0)
		return;
	need(buf_put_byte(undone, '\0'));
	rest = (char *)undone->data;
	strike->undone = need_memory(strdup(rest));
	while ((line = strsep(&rest, "\n")) != NULL) {
		(void)strlcat(striker->last_damage, "; ",
		    sizeof(striker->last_damage));
		(void)strlcat(striker->last_damage, line,
		    sizeof(striker->last_damage));
	}
	undone->len = 0;
}

/*
 * After a split brain every node takes writes, so the store seems to recover at
 * once.  It has yet to merge the two sides, and a fault in the middle of that
 * can leave it without the final reads that would show the loss.
 */
static void
await_merge(struct striker *striker, const struct strike *strike)
{
	int64_t timeout_ns = striker->cluster->drive->plan->timeout_ns;
	struct mono merged = { strike->at + strike->lasted_ns };

	if (strike->victim_writes == 0 || strike->other_writes == 0)
		return;
	merged.ns += MIN(strike->lasted_ns, timeout_ns);
	keep_loading(striker, mono_left_ns(merged));
}

static void
end_strike(struct striker *striker, struct strike *strike)
{
	struct cluster *cluster = striker->cluster;
	struct drive *drive = cluster->drive;

	strike->lasted_ns = mono_now().ns - strike->at;
	keep_undone_files(striker, strike);
	drive_begin_wait(drive, "the store to recover from %s",
	    striker->last_fault);
	cluster_repair(cluster, cluster->all);
	(void)strlcat(drive->activity, ", recovering", sizeof(drive->activity));
	await_recovery(striker, strike);
	cluster->first_emptied.len = 0;
	if (strike->recovery_ns == STRIKE_NOT_RECOVERED &&
	    drive_is_aborted(drive))
		strike->recovery_ns = STRIKE_INTERRUPTED;
	striker->after_strike(striker->arg);
}

/*
 * A node may wait for its peers, and then go on alone or serve stale reads.  An
 * acknowledged write shows that its wait is over.  Otherwise -T is the longest
 * wait whose end a client would see.
 */
static void
outlast_timeouts(struct striker *striker, size_t node)
{
	struct cluster *cluster = striker->cluster;
	const struct tally *tally = &cluster->drive->tally;
	int64_t limit_ns = striker->limit_ns;
	int64_t wait_ns = MIN(cluster->drive->plan->timeout_ns, limit_ns);
	int64_t spent_ns = mono_now().ns - tally->since.ns;

	drive_begin_wait(cluster->drive, "the node's timeouts during %s; "
	    "see -T", striker->last_fault);
	if (tally->writes[node] == 0 && spent_ns < wait_ns)
		(void)watch_one_write(striker->watch, NODE_BIT(node),
		    mono_after(wait_ns - spent_ns));
	if (tally->writes[node] > 0)
		wait_ns = MIN(wait_ns,
		    tally->first_write[node].ns - tally->since.ns);
	wait_ns += MIN(OVERTIME_NS, limit_ns - wait_ns);
	spent_ns = mono_now().ns - tally->since.ns;
	if (spent_ns < wait_ns)
		keep_loading(striker, wait_ns - spent_ns);
}

static void
prolong_first_isolation(struct striker *striker, uint64_t victims)
{
	for (size_t i = 0; i < striker->cluster->nodes_cnt; i++)
		if (victims & ~striker->ever_isolated & NODE_BIT(i))
			outlast_timeouts(striker, i);
	striker->ever_isolated |= victims;
}

struct failover
strike_nodes(struct striker *striker, enum kind kind, uint64_t victims,
    int64_t hold_ns)
{
	struct cluster *cluster = striker->cluster;
	struct strike *strike = begin_strike(striker, kind, victims);
	struct mono hold_until = mono_after(hold_ns);
	struct failover failover = { .others_stalled = true };

	if (strike == NULL)
		return failover;
	if (is_majority(cluster, cluster->all & ~victims))
		failover = watch_failover(striker->watch, victims,
		    mono_after(striker->limit_ns));
	else
		keep_loading(striker, OUTAGE_NS);
	keep_loading(striker, mono_left_ns(hold_until));
	if (kind == ISOLATE)
		prolong_first_isolation(striker, victims);
	count_writes(striker, strike, victims);
	warn_of_roaming_clients(cluster);
	end_strike(striker, strike);
	if (kind == ISOLATE)
		await_merge(striker, strike);
	return failover;
}

/*
 * Give a node every chance to win an election that it must lose.  It has taken
 * more writes than the others, and is running while they start, but it lacks a
 * write that they have acknowledged.
 */
void
strike_stale(struct striker *striker, size_t node, enum netctl_verb verb)
{
	struct cluster *cluster = striker->cluster;
	struct drive *drive = cluster->drive;
	uint64_t victim = NODE_BIT(node), others = cluster->all & ~victim;
	int64_t limit_ns = striker->limit_ns;
	struct strike *strike = begin_strike(striker, STALE, victim);

	if (strike == NULL)
		return;
	drive->resting = others;
	drive->patience_ns = ALONE_PATIENCE_NS;
	keep_loading(striker, ALONE_NS);
	drive->patience_ns = DRIVE_PATIENCE_NS;

	drive->resting = 0;
	(void)watch_one_write(striker->watch, others, mono_after(limit_ns));
	drive->resting = others;
	cluster_break(cluster, verb, others);
	count_writes(striker, strike, victim);

	cluster_repair(cluster, strike_choose_majority(cluster, node));
	drive->resting = cluster->down;
	tally_restart(&drive->tally);
	if (!watch_one_write(striker->watch, cluster->all,
	    mono_after(limit_ns)))
		warn_of_limit(striker);
	drive->resting = 0;
	end_strike(striker, strike);
}
