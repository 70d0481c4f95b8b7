/* nemesis: see nemesis.h. */

#include "nemesis.h"

#include <sys/param.h>

#include <stdlib.h>
#include <string.h>

#include "diagnose.h"
#include "inject.h"
#include "cmd/lincheck/common/need.h"

#define ROUNDS_MAX	3
#define LONE_CUTS	3		/* power cuts of a single node */
#define HOLD_FACTOR	2		/* times the longest failover */

#define KIND_BIT(kind)	(1U << (kind))

struct nemesis {
	const struct nemesis_plan *plan;
	struct cluster cluster;
	struct watch watch;
	struct striker striker;
	unsigned int chosen;		/* A bit for each kind that is made. */
	size_t passes_cnt;		/* The plan was completed so often. */
	bool leader_is_hidden;		/* An isolation stalled nobody. */
	int64_t failover_ns;		/* The longest that a fault showed. */
};

static bool
is_word(const char *text, size_t len, const char *word)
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
		    !is_word(list, len, strike_kinds[kind].name))
			kind++;
		if (kind < KINDS)
			plan->named |= KIND_BIT(kind);
		else if (is_word(list, len, "all"))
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
	nemesis->striker = (struct striker){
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
nemesis_doubt(const struct nemesis *nemesis)
{
	const char *doubt = nemesis->cluster.doubt;

	return *doubt != '\0' ? doubt : NULL;
}

/* --- which faults the net can make --------------------------------------- */

/* Return what the node lacks for this kind of fault, or NULL. */
static const char *
find_lack(const struct net_node *node, enum kind kind)
{
	if (kind == ISOLATE || (kind == PAUSE && node->has_processes))
		return NULL;
	if (!node->has_servers)
		return "server; use partsim start";
	if (kind == POWERCUT && !node->has_disk)
		return "disk; use partsim disk";
	return NULL;
}

static void
consider_kind(struct nemesis *nemesis, enum kind kind)
{
	struct cluster *cluster = &nemesis->cluster;
	bool is_named = (nemesis->plan->named & KIND_BIT(kind)) != 0;
	const char *name = strike_kinds[kind].name;
	size_t nodes_min = strike_kinds[kind].nodes_min;

	if (!is_named && !nemesis->plan->wants_all)
		return;
	if (cluster->nodes_cnt < nodes_min) {
		/* A single node has no peers, so it misses no isolation. */
		if (is_named && kind != ISOLATE)
			cluster_doubt(cluster, "%s could not be made: it needs "
			    "%zu nodes", name, nodes_min);
		else if (is_named)
			experiment_warn(cluster->experiment, "%s was left out: "
			    "it needs %zu nodes", name, nodes_min);
		return;
	}
	for (size_t i = 0; i < cluster->nodes_cnt; i++) {
		const struct net_node *node = cluster->nodes[i];
		const char *lack = find_lack(node, kind);

		if (lack == NULL)
			continue;
		if (is_named)
			cluster_doubt(cluster, "%s could not be made: %s has "
			    "no %s", name, node->name, lack);
		else
			experiment_warn(cluster->experiment, "%s was left out: "
			    "%s has no %s", name, node->name, lack);
		return;
	}
	nemesis->chosen |= KIND_BIT(kind);
}

/* A replica that is never struck gives the others their lost data back. */
static void
warn_of_spared_nodes(const struct cluster *cluster)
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

/* Strike each node once.  Returns all that the faults did to the writes. */
static struct failover
make_round(struct nemesis *nemesis, enum kind kind, int64_t hold_ns)
{
	struct failover round = { 0 };

	for (size_t i = 0; i < nemesis->cluster.nodes_cnt; i++) {
		struct failover one = strike_nodes(&nemesis->striker, kind,
		    NODE_BIT(i), hold_ns);

		round.others_stalled |= one.others_stalled;
		round.victims_went_on |= one.victims_went_on;
		round.took_ns = MAX(round.took_ns, one.took_ns);
	}
	return round;
}

/*
 * A round that stalls only its victims has probably missed a leader that moved,
 * and is repeated.  If the victims of an isolation go on writing as well, the
 * clients do not show who leads, and the fault ended before any failover.
 * Returns true in that case.
 */
static bool
strike_each_node(struct nemesis *nemesis, enum kind kind)
{
	bool stalled_nobody = false;

	for (int i = 0; i < ROUNDS_MAX; i++) {
		struct failover round = make_round(nemesis, kind, 0);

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

/* No fixed time would do: a failover takes a second, or a minute. */
static void
hold_isolations(struct nemesis *nemesis)
{
	const struct nemesis_plan *plan = nemesis->plan;

	nemesis->leader_is_hidden = true;
	if (nemesis->failover_ns > 0)
		(void)make_round(nemesis, ISOLATE,
		    HOLD_FACTOR * nemesis->failover_ns);
	else if (plan->has_limit)
		(void)make_round(nemesis, ISOLATE, plan->limit_ns);
	else if (!cluster_is_halted(&nemesis->cluster))
		experiment_warn_of_pass(nemesis->cluster.experiment, "no "
		    "isolation stalled any writes, so none may have lasted "
		    "until a failover; give a --fault-limit that is longer "
		    "than the store's failover");
}

static void
strike_groups(struct nemesis *nemesis, enum kind kind)
{
	const struct cluster *cluster = &nemesis->cluster;
	uint64_t majority = strike_choose_majority(cluster,
	    nemesis->passes_cnt);

	if (majority != cluster->all)
		(void)strike_nodes(&nemesis->striker, kind, majority, 0);
	if (cluster->nodes_cnt > 1)
		(void)strike_nodes(&nemesis->striker, kind, cluster->all, 0);
}

/*
 * A cut shows an early answer only if the node serves a write in its last
 * moment, and if no later write hides the loss.  One chance is too little.
 */
static void
repeat_lone_cut(struct nemesis *nemesis)
{
	for (int made = 1; made < LONE_CUTS; made++)
		(void)strike_nodes(&nemesis->striker, POWERCUT,
		    nemesis->cluster.all, 0);
}

static void
make_each_node_stale(struct nemesis *nemesis)
{
	enum netctl_verb verb = NETCTL_KILL;

	/* Only a follower may come back, so it must have synced the write. */
	if (nemesis->chosen & KIND_BIT(POWERCUT))
		verb = NETCTL_POWERCUT;
	for (size_t i = 0; i < nemesis->cluster.nodes_cnt; i++)
		strike_stale(&nemesis->striker, i, verb);
}

static void
make_pass(struct nemesis *nemesis)
{
	bool needs_longer_isolations = false;

	for (enum kind kind = 0; kind < STALE; kind++) {
		if (!(nemesis->chosen & KIND_BIT(kind)))
			continue;
		needs_longer_isolations |= strike_each_node(nemesis, kind);
		if (strike_kinds[kind].strikes_groups)
			strike_groups(nemesis, kind);
		if (kind == POWERCUT && nemesis->cluster.nodes_cnt == 1)
			repeat_lone_cut(nemesis);
	}
	if (needs_longer_isolations)
		hold_isolations(nemesis);
	if (nemesis->chosen & KIND_BIT(STALE))
		make_each_node_stale(nemesis);
	nemesis->passes_cnt++;
}

/* Such a node may just keep no data, so the run can still pass. */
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

/* A store that bypasses its disks or the net was not attacked. */
static void
doubt_idle_faults(struct nemesis *nemesis, bool bypasses_disks)
{
	struct cluster *cluster = &nemesis->cluster;

	if (bypasses_disks)
		cluster_doubt(cluster, "writes succeeded without a sync on the "
		    "disk: the store does not sync them, or partsim disk is "
		    "not its data directory");
	else if (nemesis->chosen & KIND_BIT(POWERCUT))
		warn_of_unsynced_disks(cluster);
	if ((nemesis->chosen & (KIND_BIT(ISOLATE) | KIND_BIT(STALE))) &&
	    !cluster->isolation_has_bitten)
		cluster_doubt(cluster, "no isolation touched any traffic; the "
		    "nodes must talk through partsim");
}

static bool
await_start(struct nemesis *nemesis)
{
	struct watch *watch = &nemesis->watch;

	drive_begin_wait(nemesis->cluster.drive, "all nodes to answer, before "
	    "the first fault");
	if (watch_start(watch, mono_after(nemesis->striker.recovery_ns)))
		return true;
	if (drive_is_aborted(nemesis->cluster.drive))
		return false;
	cluster_doubt(&nemesis->cluster, "the store was never ready for a "
	    "fault: %s%s",
	    servers_describe(&nemesis->cluster, watch->suspects).text,
	    watch->complaint);
	return false;
}

static void
carry_out_plan(struct nemesis *nemesis)
{
	struct cluster *cluster = &nemesis->cluster;
	struct mono repeat_until = mono_after(nemesis->plan->repeat_ns);
	bool bypasses_disks = false;

	if (!await_start(nemesis))
		return;
	for (enum kind kind = 0; kind < KINDS; kind++)
		consider_kind(nemesis, kind);
	warn_of_spared_nodes(cluster);
	if (nemesis->chosen == 0) {
		if (nemesis_doubt(nemesis) == NULL)
			cluster_doubt(cluster, "no fault could be made");
		return;
	}
	if (nemesis->chosen & KIND_BIT(POWERCUT)) {
		drive_begin_wait(cluster->drive, "writes that show whether the "
		    "store syncs");
		bypasses_disks = !watch_syncs(&nemesis->watch,
		    nemesis->striker.recovery_ns);
	}
	/* The first pass is completed even if --time is too short for it. */
	make_pass(nemesis);
	nemesis->striker.end = repeat_until;
	while (!strike_is_over(&nemesis->striker))
		make_pass(nemesis);
	if (!cluster_is_halted(cluster))
		doubt_idle_faults(nemesis, bypasses_disks);
}

struct servers_text
nemesis_describe_servers(const struct nemesis *nemesis, uint64_t suspects)
{
	return servers_describe(&nemesis->cluster, suspects);
}

static void
check_servers(void *cluster)
{
	cluster_check_servers(cluster);
}

struct final_plan
nemesis_attack(struct nemesis *nemesis, struct drive *drive,
    void (*after_strike)(void *arg), void *arg)
{
	struct cluster *cluster = &nemesis->cluster;

	cluster->drive = drive;
	nemesis->striker.after_strike = after_strike;
	nemesis->striker.arg = arg;
	drive->end = MONO_NEVER;
	(void)strlcpy(drive->activity, "waiting for the store",
	    sizeof(drive->activity));
	carry_out_plan(nemesis);
	cluster_repair(cluster, cluster->all);
	drive->end = mono_now();
	return (struct final_plan){
		.accepts_refusals = nemesis->watch.usual_writers_cnt == 1,
		.needs_new_clients = nemesis->leader_is_hidden,
		.between_rounds = check_servers,
		.arg = cluster,
	};
}
