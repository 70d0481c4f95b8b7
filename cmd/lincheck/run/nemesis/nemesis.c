/*
 * nemesis: choose the faults that the net supports, and their order and
 * victims.
 */

#include "nemesis.h"

#include <sys/param.h>

#include <stdlib.h>
#include <string.h>

#include "diagnose_servers.h"
#include "inject.h"
#include "cmd/lincheck/common/out_of_memory.h"

#define ROUNDS_MAX	3
/* A store with a single node gets this many power cuts. */
#define LONE_CUTS	3
/* A prolonged isolation lasts this many times the longest failover. */
#define HOLD_FACTOR	2

#define KIND_BIT(kind)	(1U << (kind))

struct nemesis {
	const struct nemesis_plan *plan;
	struct cluster cluster;
	struct watch watch;
	struct injector injector;
	/* A bit for each kind of fault that will be injected. */
	unsigned int chosen;
	/* The number of completed passes through the plan. */
	size_t passes_cnt;
	/* Isolations stalled no writes, so the leader is unknown. */
	bool leader_is_hidden;
	int64_t failover_ns;		/* The longest failover so far. */
};

static bool
equals_word(const char *text, size_t len, const char *word)
{
	return strlen(word) == len && memcmp(text, word, len) == 0;
}

bool
nemesis_parse(struct nemesis_plan *plan, const char *list)
{
	for (;;) {
		size_t len = strcspn(list, ",");
		enum kind kind = 0;

		while (kind < KINDS &&
		    !equals_word(list, len, injection_kinds[kind].name))
			kind++;
		if (kind < KINDS)
			plan->named |= KIND_BIT(kind);
		else if (equals_word(list, len, "all"))
			plan->wants_all = true;
		else
			return false;
		if (list[len] == '\0')
			return true;
		list += len + 1;
	}
}

struct nemesis *
nemesis_open(const struct nemesis_plan *plan, const struct drive_plan *load,
    struct experiment *experiment)
{
	struct nemesis *nemesis = need_memory(calloc(1, sizeof(*nemesis)));

	nemesis->plan = plan;
	nemesis->injector = (struct injector){
		.cluster = &nemesis->cluster,
		.watch = &nemesis->watch,
		.limit_ns = plan->limit_ns,
		/* Retries that back off may pause as long as a fault lasted. */
		.recovery_ns = MAX(plan->limit_ns, load->settle_ns),
		.end = MONO_NEVER,
	};
	nemesis->cluster.experiment = experiment;
	nemesis->watch.cluster = &nemesis->cluster;
	cluster_connect(&nemesis->cluster, load);
	return nemesis;
}

void
nemesis_close(struct nemesis *nemesis)
{
	if (nemesis == NULL)
		return;
	netctl_close(&nemesis->cluster.net);
	buf_release(&nemesis->cluster.undone);
	buf_release(&nemesis->cluster.first_emptied);
	free(nemesis);
}

const char *
nemesis_inconclusive_reason(const struct nemesis *nemesis)
{
	const char *doubt = nemesis->cluster.doubt;

	return *doubt != '\0' ? doubt : NULL;
}

/* --- which faults the net can make --------------------------------------- */

/* Return what the node lacks for this kind of fault, or NULL. */
static const char *
find_missing_requirement(const struct net_node *node, enum kind kind)
{
	if (kind == ISOLATE || (kind == PAUSE && node->has_processes))
		return NULL;
	if (!node->has_servers)
		return "server; use partsim start";
	if (kind == POWERCUT && !node->has_disk)
		return "disk; use partsim disk";
	return NULL;
}

/* Add a kind of fault to the plan if it was requested and is possible. */
static void
enable_fault_if_possible(struct nemesis *nemesis, enum kind kind)
{
	struct cluster *cluster = &nemesis->cluster;
	bool is_named = (nemesis->plan->named & KIND_BIT(kind)) != 0;
	const char *name = injection_kinds[kind].name;
	size_t nodes_min = injection_kinds[kind].nodes_min;

	if (!is_named && !nemesis->plan->wants_all)
		return;
	if (cluster->nodes_cnt < nodes_min) {
		/*
		 * A single node has no peers to be isolated from, so the run
		 * may pass without that fault.
		 */
		if (is_named && kind != ISOLATE)
			cluster_forbid_pass(cluster,
			    "%s could not be made: it needs %zu nodes", name,
			    nodes_min);
		else if (is_named)
			experiment_warn(cluster->experiment, "%s was left out: "
			    "it needs %zu nodes", name, nodes_min);
		return;
	}
	for (size_t i = 0; i < cluster->nodes_cnt; i++) {
		const struct net_node *node = cluster->nodes[i];
		const char *lack = find_missing_requirement(node, kind);

		if (lack == NULL)
			continue;
		if (is_named)
			cluster_forbid_pass(cluster,
			    "%s could not be made: %s has no %s", name,
			    node->name, lack);
		else
			experiment_warn(cluster->experiment, "%s was left out: "
			    "%s has no %s", name, node->name, lack);
		return;
	}
	nemesis->chosen |= KIND_BIT(kind);
}

/* A replica that gets no faults can give the others their lost data back. */
static void
warn_of_unlisted_nodes(const struct cluster *cluster)
{
	for (size_t i = 0; i < cluster->status.nodes_cnt; i++) {
		const struct net_node *node = &cluster->status.nodes[i];
		bool is_listed = false;

		for (size_t j = 0; j < cluster->nodes_cnt; j++)
			is_listed |= cluster->nodes[j] == node;
		if (node->has_servers && !is_listed)
			experiment_warn_of(cluster->experiment, node->name,
			    "%s was not attacked: it has a server, but is not "
			    "in -n", node->name);
	}
}

/* --- the plan ------------------------------------------------------------ */

/* Inject the fault on each node in turn, and return the combined effect. */
static struct failover
inject_on_each_node(struct nemesis *nemesis, enum kind kind, int64_t hold_ns)
{
	struct failover round = { 0 };

	for (size_t i = 0; i < nemesis->cluster.nodes_cnt; i++) {
		struct failover one = inject_fault(&nemesis->injector, kind,
		    NODE_BIT(i), hold_ns);

		round.others_stalled |= one.others_stalled;
		round.victims_went_on |= one.victims_went_on;
		round.took_ns = MAX(round.took_ns, one.took_ns);
	}
	return round;
}

/*
 * Repeat a round of faults until the other nodes stall; a round without a stall
 * has probably missed a leader that moved.  Return true if even the victims of
 * an isolation went on writing.  Then the clients do not show who leads, and
 * the fault ended before any failover.
 */
static bool
inject_until_stall(struct nemesis *nemesis, enum kind kind)
{
	bool stalled_nobody = false;

	for (int i = 0; i < ROUNDS_MAX; i++) {
		struct failover round = inject_on_each_node(nemesis, kind, 0);

		if (kind != ISOLATE)
			nemesis->failover_ns = MAX(nemesis->failover_ns,
			    round.took_ns);
		if (round.others_stalled)
			break;
		stalled_nobody |= kind == ISOLATE && round.victims_went_on;
		if (stalled_nobody && nemesis->plan->has_limit)
			break;
	}
	return stalled_nobody;
}

/*
 * Isolate each node again, for long enough to cause a failover.  No fixed time
 * would do, because a failover may take a second or a minute.
 */
static void
inject_long_isolations(struct nemesis *nemesis)
{
	const struct nemesis_plan *plan = nemesis->plan;

	nemesis->leader_is_hidden = true;
	if (nemesis->failover_ns > 0)
		(void)inject_on_each_node(nemesis, ISOLATE,
		    HOLD_FACTOR * nemesis->failover_ns);
	else if (plan->has_limit)
		(void)inject_on_each_node(nemesis, ISOLATE, plan->limit_ns);
	else if (!cluster_is_halted(&nemesis->cluster) &&
	    nemesis->cluster.bypassed == 0)
		experiment_warn_if_passing(nemesis->cluster.experiment, "no "
		    "isolation stalled any writes, so none may have lasted "
		    "until a failover; give a --fault-limit that is longer "
		    "than the store's failover");
}

/* Inject the fault on a majority at once, and then on all nodes. */
static void
inject_on_majority_then_all(struct nemesis *nemesis, enum kind kind)
{
	const struct cluster *cluster = &nemesis->cluster;
	uint64_t majority = inject_choose_majority(cluster,
	    nemesis->passes_cnt);

	if (majority != cluster->all)
		(void)inject_fault(&nemesis->injector, kind, majority, 0);
	if (cluster->nodes_cnt > 1)
		(void)inject_fault(&nemesis->injector, kind, cluster->all, 0);
}

/*
 * Cut the power of a single node several times.  One cut may miss a store that
 * answers before it syncs: a write must be under way at that moment, and no
 * later write may hide the loss.
 */
static void
repeat_single_node_power_cut(struct nemesis *nemesis)
{
	for (int made = 1; made < LONE_CUTS; made++)
		(void)inject_fault(&nemesis->injector, POWERCUT,
		    nemesis->cluster.all, 0);
}

static void
make_each_node_stale(struct nemesis *nemesis)
{
	enum netctl_verb verb = NETCTL_KILL;

	/*
	 * With power cuts, test that a follower has synced the write too: the
	 * old leader may not be among the nodes that restart.
	 */
	if (nemesis->chosen & KIND_BIT(POWERCUT))
		verb = NETCTL_POWERCUT;
	for (size_t i = 0; i < nemesis->cluster.nodes_cnt; i++)
		inject_stale_node(&nemesis->injector, i, verb);
}

static void
inject_all_kinds(struct nemesis *nemesis)
{
	bool needs_longer_isolations = false;

	for (enum kind kind = 0; kind < STALE; kind++) {
		if (!(nemesis->chosen & KIND_BIT(kind)))
			continue;
		needs_longer_isolations |= inject_until_stall(nemesis, kind);
		if (injection_kinds[kind].applies_to_groups)
			inject_on_majority_then_all(nemesis, kind);
		if (kind == POWERCUT && nemesis->cluster.nodes_cnt == 1)
			repeat_single_node_power_cut(nemesis);
	}
	if (needs_longer_isolations)
		inject_long_isolations(nemesis);
	if (nemesis->chosen & KIND_BIT(STALE))
		make_each_node_stale(nemesis);
	nemesis->passes_cnt++;
}

/*
 * A node that never syncs may simply keep no data, so this is only a warning.
 */
static void
warn_of_unsynced_disks(const struct cluster *cluster)
{
	for (size_t i = 0; i < cluster->nodes_cnt; i++) {
		const struct net_node *node = cluster->nodes[i];

		if (node->syncs == 0)
			experiment_warn_of(cluster->experiment, node->name,
			    "%s never synced its disk; is that its data "
			    "directory?", node->name);
	}
}

/* Keep the run from passing if the store has bypassed its disks or the net. */
static void
check_faults_had_effect(struct nemesis *nemesis, bool bypasses_disks)
{
	struct cluster *cluster = &nemesis->cluster;

	if (bypasses_disks)
		cluster_forbid_pass(cluster,
		    "writes succeeded without a sync on the "
		    "disk: the store does not sync them, or partsim disk is "
		    "not its data directory");
	else if (nemesis->chosen & KIND_BIT(POWERCUT))
		warn_of_unsynced_disks(cluster);
	/* The connection may be harmless, such as one to a log collector. */
	if (cluster->bypassed != 0)
		experiment_warn(cluster->experiment, "a direct connection "
		    "bypassed the isolation of %s; if it carries the store's "
		    "data, that isolation has tested nothing",
		    cluster_format_names(cluster, cluster->bypassed).text);
	if ((nemesis->chosen & (KIND_BIT(ISOLATE) | KIND_BIT(STALE))) &&
	    !cluster->isolation_touched_traffic)
		cluster_forbid_pass(cluster,
		    "no isolation touched any traffic; the "
		    "nodes must talk through partsim");
}

static bool
await_store_ready(struct nemesis *nemesis)
{
	struct watch *watch = &nemesis->watch;

	drive_set_wait_reason(nemesis->cluster.drive,
	    "all nodes to answer, before "
	    "the first fault");
	if (watch_learn_healthy_baseline(watch,
	    mono_after(nemesis->injector.recovery_ns)))
		return true;
	if (drive_is_aborted(nemesis->cluster.drive))
		return false;
	cluster_forbid_pass(&nemesis->cluster,
	    "the store was never ready for a fault: %s%s",
	    diagnose_cluster(&nemesis->cluster, watch->suspects).text,
	    watch->complaint);
	return false;
}

static void
carry_out_plan(struct nemesis *nemesis)
{
	struct cluster *cluster = &nemesis->cluster;
	struct mono repeat_until = mono_after(nemesis->plan->repeat_ns);
	bool bypasses_disks = false;

	if (!await_store_ready(nemesis))
		return;
	for (enum kind kind = 0; kind < KINDS; kind++)
		enable_fault_if_possible(nemesis, kind);
	warn_of_unlisted_nodes(cluster);
	if (nemesis->chosen == 0) {
		if (nemesis_inconclusive_reason(nemesis) == NULL)
			cluster_forbid_pass(cluster, "no fault could be made");
		return;
	}
	if (nemesis->chosen & KIND_BIT(POWERCUT)) {
		drive_set_wait_reason(cluster->drive,
		    "writes that show whether the "
		    "store syncs");
		bypasses_disks = !watch_are_writes_synced(&nemesis->watch,
		    nemesis->injector.recovery_ns);
	}
	/* The first pass is completed even if --time is too short for it. */
	inject_all_kinds(nemesis);
	nemesis->injector.end = repeat_until;
	while (!inject_must_stop(&nemesis->injector))
		inject_all_kinds(nemesis);
	if (!cluster_is_halted(cluster))
		check_faults_had_effect(nemesis, bypasses_disks);
}

struct diagnosis
nemesis_describe_servers(const struct nemesis *nemesis, uint64_t suspects)
{
	return diagnose_cluster(&nemesis->cluster, suspects);
}

static void
restart_crashed_servers(void *cluster)
{
	cluster_poll_and_restart_crashed(cluster);
}

struct final_plan
nemesis_run_faults(struct nemesis *nemesis, struct drive *drive,
    void (*after_injection)(void *arg), void *arg)
{
	struct cluster *cluster = &nemesis->cluster;

	cluster->drive = drive;
	nemesis->injector.after_injection = after_injection;
	nemesis->injector.arg = arg;
	drive->end = MONO_NEVER;
	(void)strlcpy(drive->activity, "waiting for the store",
	    sizeof(drive->activity));
	carry_out_plan(nemesis);
	cluster_repair(cluster, cluster->all);
	drive->end = mono_now();
	return (struct final_plan){
		.accepts_refusals = nemesis->watch.usual_writers_cnt == 1,
		.needs_new_clients = nemesis->leader_is_hidden,
		.between_rounds = restart_crashed_servers,
		.arg = cluster,
	};
}
