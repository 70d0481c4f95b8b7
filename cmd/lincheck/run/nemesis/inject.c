/* inject: begin one fault, decide when it ends, and measure the recovery. */

#include "inject.h"

#include <sys/param.h>

#include <string.h>

#include "diagnose_servers.h"
#include "cmd/lincheck/common/out_of_memory.h"
#include "lib/base/array.h"

/* A fault that leaves no majority lasts this long. */
#define OUTAGE_NS	NUM_NS_PER_S
/* In the fault "stale", only the isolated node gets load for this long. */
#define ALONE_NS	(3 * NUM_NS_PER_S)
#define ALONE_PATIENCE_NS (250 * NUM_NS_PER_MS)
/* A first isolation outlasts its victim's timeouts by this much. */
#define OVERTIME_NS	NUM_NS_PER_S
/* The store stays healthy for this long after each recovery. */
#define CALM_NS		(500 * NUM_NS_PER_MS)

const struct injection_kind injection_kinds[KINDS] = {
	[ISOLATE] = { "isolate", NETCTL_ISOLATE, 2, false },
	[PAUSE] = { "pause", NETCTL_PAUSE, 1, false },
	[KILL] = { "kill", NETCTL_KILL, 1, true },
	[POWERCUT] = { "powercut", NETCTL_POWERCUT, 1, true },
	[STALE] = { "stale", NETCTL_ISOLATE, 3, false },
};

uint64_t
inject_choose_majority(const struct cluster *cluster, size_t first)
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
run_load_for(struct injector *injector, int64_t duration_ns)
{
	struct mono end = mono_after(MIN(duration_ns, injector->limit_ns));

	while (cluster_step_load(injector->cluster, end))
		;
}

bool
inject_must_stop(const struct injector *injector)
{
	return cluster_is_halted(injector->cluster) ||
	    mono_passed(injector->end);
}

/* Returns false, after a warning, if too few nodes serve reads in time. */
static bool
await_nodes_serving_reads(struct injector *injector, struct mono deadline)
{
	struct cluster *cluster = injector->cluster;
	uint64_t lapsed;

	drive_set_wait_reason(cluster->drive,
	    "the nodes to serve reads again after "
	    "%s", injector->last_fault);
	lapsed = watch_await_readable_nodes(injector->watch, deadline);
	if (cluster_is_halted(cluster))
		return false;
	for (size_t i = 0; i < cluster->nodes_cnt; i++) {
		const char *name = cluster->nodes[i]->name;

		if (lapsed & NODE_BIT(i))
			experiment_warn_of(cluster->experiment, name, "%s "
			    "served reads at the start, but not after %s%s",
			    name, injector->last_fault, injector->last_damage);
	}
	return lapsed == 0;
}

/* Begin a fault, and return its record.  Return NULL if faults have to stop. */
static struct injection *
begin_injection(struct injector *injector, enum kind kind, uint64_t victims)
{
	struct cluster *cluster = injector->cluster;
	struct experiment *experiment = cluster->experiment;
	struct drive *drive = cluster->drive;
	struct cluster_names names = cluster_format_names(cluster, victims);
	struct injection *injection;

	if (inject_must_stop(injector))
		return NULL;
	/* A node may have stopped serving reads since the last recovery. */
	if (experiment->injections_cnt > 0) {
		tally_reset(&drive->tally);
		(void)await_nodes_serving_reads(injector,
		    mono_after(injector->recovery_ns));
	}
	(void)snprintf(injector->last_fault, sizeof(injector->last_fault),
	    "%s %.100s", injection_kinds[kind].name, names.text);
	(void)snprintf(drive->activity, sizeof(drive->activity), "%.29s",
	    injector->last_fault);
	drive_set_wait_reason(drive, "a failover during %s; see --fault-limit",
	    injector->last_fault);
	cluster_begin_fault(cluster, injection_kinds[kind].verb, victims);
	if (cluster_is_halted(cluster))
		return NULL;
	tally_reset(&drive->tally);
	need(array_room(&experiment->injections, experiment->injections_cnt,
	    &experiment->injections_cap, sizeof(*injection)));
	injection = &experiment->injections[experiment->injections_cnt++];
	*injection = (struct injection){
		.fault = injection_kinds[kind].name,
		.is_compound = kind == STALE,
		.victims = need_memory(strdup(names.text)),
		.at = drive->tally.since.ns,
		.recovery_ns = INJECTION_NOT_RECOVERED,
	};
	return injection;
}

static void
warn_of_no_failover(const struct injector *injector)
{
	if (!cluster_is_halted(injector->cluster))
		experiment_warn_of(injector->cluster->experiment,
		    injector->last_fault, "%s: a majority took no write within "
		    "--fault-limit", injector->last_fault);
}

static void
record_writes_during_fault(const struct injector *injector,
    struct injection *injection, uint64_t victims)
{
	const struct cluster *cluster = injector->cluster;
	const struct tally *tally = &cluster->drive->tally;
	uint64_t others = cluster->all & ~victims;

	injection->victim_writes = tally_count_writes(tally, victims);
	injection->other_writes = tally_count_writes(tally, others);
	if (injection->other_writes == 0 && is_majority(cluster, others))
		warn_of_no_failover(injector);
}

/* The history names the wrong node if a client fails over by itself. */
static void
warn_of_writes_on_stopped_nodes(struct cluster *cluster)
{
	uint64_t stopped = cluster->down | cluster->paused;
	uint64_t writing = stopped & cluster->drive->tally.writing;

	if (stopped == cluster->all && writing != 0) {
		cluster_forbid_pass(cluster,
		    "writes succeeded while all nodes were "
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
report_failed_recovery(struct injector *injector)
{
	struct cluster *cluster = injector->cluster;
	const struct watch *watch = injector->watch;
	const struct buf *emptied = &cluster->first_emptied;
	char limit[24], advice[CLUSTER_DOUBT_MAX] = "";

	/* Many servers never sync the files that they create only once. */
	if (emptied->len > 0)
		(void)snprintf(advice, sizeof(advice), "; if only the set-up "
		    "wrote %.*s, run partsim sync all first", (int)emptied->len,
		    (const char *)emptied->data);
	(void)num_format_duration(injector->recovery_ns, limit, sizeof(limit));
	cluster_forbid_pass(cluster,
	    "the store did not recover from %s within %s: %s%s%s%s",
	    injector->last_fault, limit,
	    diagnose_cluster(cluster, watch->suspects).text, watch->complaint,
	    injector->last_damage, advice);
	cluster->is_halted = true;
}

/* Wait until the store takes writes and serves reads as it did at the start. */
static void
await_recovery(struct injector *injector, struct injection *injection)
{
	struct cluster *cluster = injector->cluster;
	struct mono deadline = mono_after(injector->recovery_ns), recovered;

	if (!watch_await_recovery(injector->watch, deadline)) {
		if (!cluster_is_halted(cluster))
			report_failed_recovery(injector);
		return;
	}
	if (!await_nodes_serving_reads(injector, deadline))
		return;
	recovered = cluster->drive->tally.last_joined;
	injection->recovery_ns =
	    recovered.ns - (injection->at + injection->lasted_ns);
	/* Let reads see which data has survived, before the next fault. */
	recovered.ns += CALM_NS;
	run_load_for(injector, mono_left_ns(recovered));
}

/* Save the list of files that power cuts changed; it often explains a loss. */
static void
save_power_cut_damage(struct injector *injector, struct injection *injection)
{
	struct buf *undone = &injector->cluster->undone;
	char *rest, *line;

	injector->last_damage[0] = '\0';
	if (undone->len == 0)
		return;
	need(buf_put_byte(undone, '\0'));
	rest = (char *)undone->data;
	injection->undone = need_memory(strdup(rest));
	while ((line = strsep(&rest, "\n")) != NULL) {
		(void)strlcat(injector->last_damage, "; ",
		    sizeof(injector->last_damage));
		(void)strlcat(injector->last_damage, line,
		    sizeof(injector->last_damage));
	}
	undone->len = 0;
}

/*
 * After a split brain every node takes writes, so the store seems to recover at
 * once.  It has yet to merge the two sides, and a fault in the middle of that
 * can leave it without the final reads that would show the loss.
 */
static void
await_split_brain_merge(struct injector *injector,
    const struct injection *injection)
{
	int64_t timeout_ns = injector->cluster->drive->plan->timeout_ns;
	struct mono merged = { injection->at + injection->lasted_ns };

	if (injection->victim_writes == 0 || injection->other_writes == 0)
		return;
	merged.ns += MIN(injection->lasted_ns, timeout_ns);
	run_load_for(injector, mono_left_ns(merged));
}

static void
repair_and_await_recovery(struct injector *injector,
    struct injection *injection)
{
	struct cluster *cluster = injector->cluster;
	struct drive *drive = cluster->drive;

	injection->lasted_ns = mono_now().ns - injection->at;
	save_power_cut_damage(injector, injection);
	drive_set_wait_reason(drive, "the store to recover from %s",
	    injector->last_fault);
	cluster_repair(cluster, cluster->all);
	(void)strlcat(drive->activity, ", recovering", sizeof(drive->activity));
	await_recovery(injector, injection);
	cluster->first_emptied.len = 0;
	if (injection->recovery_ns == INJECTION_NOT_RECOVERED &&
	    drive_is_aborted(drive))
		injection->recovery_ns = INJECTION_INTERRUPTED;
	injector->after_injection(injector->arg);
}

/*
 * Keep a node isolated until its own timeouts have passed, since it may then go
 * on alone or serve stale reads.  An acknowledged write shows that they have.
 * Otherwise wait for -T, the longest timeout that a client could observe.
 */
static void
hold_isolation_past_timeouts(struct injector *injector, size_t node)
{
	struct cluster *cluster = injector->cluster;
	const struct tally *tally = &cluster->drive->tally;
	int64_t limit_ns = injector->limit_ns;
	int64_t wait_ns = MIN(cluster->drive->plan->timeout_ns, limit_ns);
	int64_t spent_ns = mono_now().ns - tally->since.ns;

	drive_set_wait_reason(cluster->drive, "the node's timeouts during %s; "
	    "see -T", injector->last_fault);
	if (tally->writes[node] == 0 && spent_ns < wait_ns)
		(void)watch_await_write(injector->watch, NODE_BIT(node),
		    mono_after(wait_ns - spent_ns));
	if (tally->writes[node] > 0)
		wait_ns = MIN(wait_ns,
		    tally->first_write[node].ns - tally->since.ns);
	wait_ns += MIN(OVERTIME_NS, limit_ns - wait_ns);
	spent_ns = mono_now().ns - tally->since.ns;
	if (spent_ns < wait_ns)
		run_load_for(injector, wait_ns - spent_ns);
}

static void
prolong_first_isolation(struct injector *injector, uint64_t victims)
{
	for (size_t i = 0; i < injector->cluster->nodes_cnt; i++)
		if (victims & ~injector->ever_isolated & NODE_BIT(i))
			hold_isolation_past_timeouts(injector, i);
	injector->ever_isolated |= victims;
}

struct failover
inject_fault(struct injector *injector, enum kind kind, uint64_t victims,
    int64_t hold_ns)
{
	struct cluster *cluster = injector->cluster;
	struct injection *injection = begin_injection(injector, kind, victims);
	struct mono hold_until = mono_after(hold_ns);
	struct failover failover = { .others_stalled = true };

	if (injection == NULL)
		return failover;
	if (is_majority(cluster, cluster->all & ~victims))
		failover = watch_await_failover(injector->watch, victims,
		    mono_after(injector->limit_ns));
	else
		run_load_for(injector, OUTAGE_NS);
	run_load_for(injector, mono_left_ns(hold_until));
	if (kind == ISOLATE)
		prolong_first_isolation(injector, victims);
	record_writes_during_fault(injector, injection, victims);
	warn_of_writes_on_stopped_nodes(cluster);
	repair_and_await_recovery(injector, injection);
	if (kind == ISOLATE)
		await_split_brain_merge(injector, injection);
	return failover;
}

/*
 * Give a node every chance to win an election that it must lose.  It has taken
 * more writes than the others, and is running while they start, but it lacks a
 * write that they have acknowledged.
 */
void
inject_stale_node(struct injector *injector, size_t node, enum netctl_verb verb)
{
	struct cluster *cluster = injector->cluster;
	struct drive *drive = cluster->drive;
	uint64_t victim = NODE_BIT(node), others = cluster->all & ~victim;
	int64_t limit_ns = injector->limit_ns;
	struct injection *injection = begin_injection(injector, STALE, victim);

	if (injection == NULL)
		return;
	drive->resting = others;
	drive->patience_ns = ALONE_PATIENCE_NS;
	run_load_for(injector, ALONE_NS);
	drive->patience_ns = DRIVE_PATIENCE_NS;

	drive->resting = 0;
	(void)watch_await_write(injector->watch, others, mono_after(limit_ns));
	drive->resting = others;
	cluster_begin_fault(cluster, verb, others);
	record_writes_during_fault(injector, injection, victim);

	cluster_repair(cluster, inject_choose_majority(cluster, node));
	drive->resting = cluster->down;
	tally_reset(&drive->tally);
	if (!watch_await_write(injector->watch, cluster->all,
	    mono_after(limit_ns)))
		warn_of_no_failover(injector);
	drive->resting = 0;
	repair_and_await_recovery(injector, injection);
}
