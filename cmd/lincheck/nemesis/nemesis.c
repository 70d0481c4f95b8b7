/* nemesis: see nemesis.h. */

#include "nemesis.h"

#include <sys/param.h>

#include <stdlib.h>
#include <string.h>

#include "cmd/lincheck/common/need.h"
#include "lib/array.h"
#include "watch.h"

#define OUTAGE_NS	NUM_NS_PER_S	/* of a fault that leaves no majority */
#define ALONE_NS	(3 * NUM_NS_PER_S)	/* of load on the stale node */
#define ALONE_PATIENCE_NS (250 * NUM_NS_PER_MS)
#define CALM_NS		(500 * NUM_NS_PER_MS)	/* after a recovery */
#define ROUNDS_MAX	3
#define LONE_CUTS	3		/* power cuts of a single node */

enum kind { ISOLATE, PAUSE, KILL, POWERCUT, STALE, KINDS };

#define KIND_BIT(kind)	(1U << (kind))

static const struct {
	const char *name;
	enum netctl_verb verb;		/* The fault begins with it. */
	size_t nodes_min;
	bool strikes_groups;
} kinds[KINDS] = {
	[ISOLATE] = { "isolate", NETCTL_ISOLATE, 2, false },
	[PAUSE] = { "pause", NETCTL_PAUSE, 1, false },
	[KILL] = { "kill", NETCTL_KILL, 1, true },
	[POWERCUT] = { "powercut", NETCTL_POWERCUT, 1, true },
	[STALE] = { "stale", NETCTL_ISOLATE, 3, false },
};

struct nemesis {
	const struct nemesis_plan *plan;
	struct cluster cluster;
	struct watch watch;
	unsigned int chosen;		/* A bit for each kind that is made. */
	size_t passes_cnt;		/* The plan was completed so often. */
	int64_t recovery_ns;		/* for the store to start or recover */
	struct mono repeat_until;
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

		while (kind < KINDS && !is_word(list, len, kinds[kind].name))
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
	/* Retries that back off may pause as long as a fault has lasted. */
	nemesis->recovery_ns = MAX(plan->limit_ns, load->settle_ns);
	nemesis->cluster.experiment = experiment;
	nemesis->watch.cluster = &nemesis->cluster;
	cluster_connect(&nemesis->cluster, load);
	return nemesis;
}

void
nemesis_close(struct nemesis *nemesis)
{
	if (nemesis != NULL)
		netctl_close(&nemesis->cluster.net);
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
	const char *name = kinds[kind].name;

	if (!is_named && !nemesis->plan->wants_all)
		return;
	if (cluster->nodes_cnt < kinds[kind].nodes_min) {
		/* A single node has no peers, so it misses no isolation. */
		if (is_named && kind != ISOLATE)
			cluster_doubt(cluster, "%s could not be made: it needs "
			    "%zu nodes", name, kinds[kind].nodes_min);
		else if (is_named)
			experiment_warn(cluster->experiment, "%s was left out: "
			    "it needs %zu nodes", name, kinds[kind].nodes_min);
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
			experiment_warn(cluster->experiment, "%s was not "
			    "attacked: it has a server, but is not in -n",
			    node->name);
	}
}

/* --- one fault ----------------------------------------------------------- */

/* Return the smallest majority that has this node and those after it. */
static uint64_t
choose_majority(const struct cluster *cluster, size_t first)
{
	uint64_t nodes = 0;

	for (size_t i = 0; 2 * i <= cluster->nodes_cnt; i++)
		nodes |= NODE_BIT((first + i) % cluster->nodes_cnt);
	return nodes;
}

static bool
is_majority(const struct cluster *cluster, uint64_t nodes)
{
	return 2 * (size_t)__builtin_popcountll(nodes) > cluster->nodes_cnt;
}

static void
keep_loading(struct nemesis *nemesis, int64_t duration_ns)
{
	struct mono end = mono_after(MIN(duration_ns, nemesis->plan->limit_ns));

	while (cluster_step(&nemesis->cluster, end))
		;
}

/* The first pass is completed even if --time is too short for it. */
static bool
is_over(const struct nemesis *nemesis)
{
	return cluster_is_halted(&nemesis->cluster) ||
	    (nemesis->passes_cnt > 0 && mono_passed(nemesis->repeat_until));
}

/* Returns the row of the new fault, or NULL if there is no new fault. */
static struct strike *
begin_strike(struct nemesis *nemesis, enum kind kind, uint64_t victims)
{
	struct cluster *cluster = &nemesis->cluster;
	struct experiment *experiment = cluster->experiment;
	struct drive *drive = cluster->drive;
	struct cluster_names names = cluster_name(cluster, victims);
	struct strike *strike;

	if (is_over(nemesis))
		return NULL;
	(void)snprintf(drive->activity, sizeof(drive->activity), "%s %.20s",
	    kinds[kind].name, names.text);
	cluster_break(cluster, kinds[kind].verb, victims);
	if (cluster_is_halted(cluster))
		return NULL;
	tally_restart(&drive->tally);
	need(array_room(&experiment->strikes, experiment->strikes_cnt,
	    &experiment->strikes_cap, sizeof(*strike)));
	strike = &experiment->strikes[experiment->strikes_cnt++];
	*strike = (struct strike){
		.fault = kinds[kind].name,
		.victims = need_memory(strdup(names.text)),
		.at = drive->tally.since.ns,
		.recovery_ns = STRIKE_NOT_RECOVERED,
	};
	return strike;
}

static void
warn_of_limit(const struct cluster *cluster, const struct strike *strike)
{
	if (!cluster_is_halted(cluster))
		experiment_warn(cluster->experiment, "%s %s: a majority took "
		    "no write within --fault-limit", strike->fault,
		    strike->victims);
}

static void
count_writes(const struct cluster *cluster, struct strike *strike,
    uint64_t victims)
{
	const struct tally *tally = &cluster->drive->tally;
	uint64_t others = cluster->all & ~victims;

	strike->victim_writes = tally_count_writes(tally, victims);
	strike->other_writes = tally_count_writes(tally, others);
	if (strike->other_writes == 0 && is_majority(cluster, others))
		warn_of_limit(cluster, strike);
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
	for (size_t i = 0; i < cluster->nodes_cnt; i++)
		if (writing & NODE_BIT(i))
			experiment_warn(cluster->experiment, "writes succeeded "
			    "on %s while it was stopped; its client must talk "
			    "to that node alone", cluster->nodes[i]->name);
}

/* Repair all nodes, and wait until the store has recovered. */
static void
end_strike(struct nemesis *nemesis, struct strike *strike)
{
	struct cluster *cluster = &nemesis->cluster;
	struct drive *drive = cluster->drive;
	struct mono ended = mono_now(), recovered;
	char limit[24];

	strike->lasted_ns = ended.ns - strike->at;
	cluster_repair(cluster, cluster->all);
	(void)strlcat(drive->activity, ", recovering", sizeof(drive->activity));
	recovered = watch_recovery(&nemesis->watch,
	    mono_after(nemesis->recovery_ns));
	if (recovered.ns != MONO_NEVER.ns) {
		strike->recovery_ns = recovered.ns - ended.ns;
		/* Reads must see what is left, before the next fault. */
		recovered.ns += CALM_NS;
		keep_loading(nemesis, mono_left_ns(recovered));
	} else if (!cluster_is_halted(cluster)) {
		(void)num_format_duration(nemesis->recovery_ns, limit,
		    sizeof(limit));
		cluster_doubt(cluster, "the store did not recover from %s %s "
		    "within %s: %s", strike->fault, strike->victims, limit,
		    nemesis->watch.complaint);
		cluster->is_halted = true;
	}
}

/* Returns true if the writes of the other nodes went on without a stall. */
static bool
strike_nodes(struct nemesis *nemesis, enum kind kind, uint64_t victims)
{
	struct cluster *cluster = &nemesis->cluster;
	struct strike *strike = begin_strike(nemesis, kind, victims);
	uint64_t others = cluster->all & ~victims;
	bool stalled = true;

	if (strike == NULL)
		return false;
	if (is_majority(cluster, others))
		stalled = watch_failover(&nemesis->watch, others,
		    mono_after(nemesis->plan->limit_ns));
	else
		keep_loading(nemesis, OUTAGE_NS);
	count_writes(cluster, strike, victims);
	warn_of_roaming_clients(cluster);
	end_strike(nemesis, strike);
	return !stalled;
}

/*
 * Give a node every chance to win an election that it must lose.  It has taken
 * more writes than the others, and is running while they start, but it lacks a
 * write that they have acknowledged.
 */
static void
strike_stale(struct nemesis *nemesis, size_t node)
{
	struct cluster *cluster = &nemesis->cluster;
	struct drive *drive = cluster->drive;
	uint64_t victim = NODE_BIT(node), others = cluster->all & ~victim;
	int64_t limit_ns = nemesis->plan->limit_ns;
	struct strike *strike = begin_strike(nemesis, STALE, victim);

	if (strike == NULL)
		return;
	drive->resting = others;
	drive->patience_ns = ALONE_PATIENCE_NS;
	keep_loading(nemesis, ALONE_NS);
	drive->patience_ns = DRIVE_PATIENCE_NS;

	drive->resting = 0;
	(void)watch_one_write(&nemesis->watch, others, mono_after(limit_ns));
	drive->resting = others;
	/* Only a follower may come back, so it must have synced the write. */
	if (nemesis->chosen & KIND_BIT(POWERCUT))
		cluster_break(cluster, NETCTL_POWERCUT, others);
	else
		cluster_break(cluster, NETCTL_KILL, others);
	count_writes(cluster, strike, victim);

	cluster_repair(cluster, choose_majority(cluster, node));
	drive->resting = cluster->down;
	tally_restart(&drive->tally);
	if (!watch_one_write(&nemesis->watch, cluster->all,
	    mono_after(limit_ns)))
		warn_of_limit(cluster, strike);
	drive->resting = 0;
	end_strike(nemesis, strike);
}

/* --- the plan ------------------------------------------------------------ */

/* A round that stalls no writes has probably missed a leader that moved. */
static void
strike_each_node(struct nemesis *nemesis, enum kind kind)
{
	bool missed = true;

	for (int round = 0; missed && round < ROUNDS_MAX; round++)
		for (size_t i = 0; i < nemesis->cluster.nodes_cnt; i++)
			if (!strike_nodes(nemesis, kind, NODE_BIT(i)))
				missed = false;
}

static void
strike_groups(struct nemesis *nemesis, enum kind kind)
{
	const struct cluster *cluster = &nemesis->cluster;
	uint64_t majority = choose_majority(cluster, nemesis->passes_cnt);

	if (majority != cluster->all)
		(void)strike_nodes(nemesis, kind, majority);
	if (cluster->nodes_cnt > 1)
		(void)strike_nodes(nemesis, kind, cluster->all);
}

/*
 * A cut shows an early answer only if the node serves a write in its last
 * moment, and if no later write hides the loss.  One chance is too little.
 */
static void
repeat_lone_cut(struct nemesis *nemesis)
{
	for (int made = 1; made < LONE_CUTS; made++)
		(void)strike_nodes(nemesis, POWERCUT, nemesis->cluster.all);
}

static void
make_pass(struct nemesis *nemesis)
{
	for (enum kind kind = 0; kind < STALE; kind++) {
		if (!(nemesis->chosen & KIND_BIT(kind)))
			continue;
		strike_each_node(nemesis, kind);
		if (kinds[kind].strikes_groups)
			strike_groups(nemesis, kind);
		if (kind == POWERCUT && nemesis->cluster.nodes_cnt == 1)
			repeat_lone_cut(nemesis);
	}
	if (nemesis->chosen & KIND_BIT(STALE))
		for (size_t i = 0; i < nemesis->cluster.nodes_cnt; i++)
			strike_stale(nemesis, i);
	nemesis->passes_cnt++;
}

/* Such a node may just keep no data, so the run can still pass. */
static void
warn_of_unsynced_disks(const struct cluster *cluster)
{
	for (size_t i = 0; i < cluster->nodes_cnt; i++)
		if (cluster->nodes[i]->syncs == 0)
			experiment_warn(cluster->experiment, "%s never synced "
			    "its disk; is that its data directory?",
			    cluster->nodes[i]->name);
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

static void
carry_out_plan(struct nemesis *nemesis)
{
	struct cluster *cluster = &nemesis->cluster;
	bool bypasses_disks = false;

	if (!watch_start(&nemesis->watch, mono_after(nemesis->recovery_ns))) {
		cluster_doubt(cluster, "the store was never ready for a fault: "
		    "%s", nemesis->watch.complaint);
		return;
	}
	for (enum kind kind = 0; kind < KINDS; kind++)
		consider_kind(nemesis, kind);
	warn_of_spared_nodes(cluster);
	if (nemesis->chosen == 0) {
		if (nemesis_doubt(nemesis) == NULL)
			cluster_doubt(cluster, "no fault could be made");
		return;
	}
	if (nemesis->chosen & KIND_BIT(POWERCUT))
		bypasses_disks = !watch_syncs(&nemesis->watch,
		    nemesis->recovery_ns);
	while (!is_over(nemesis))
		make_pass(nemesis);
	if (!cluster_is_halted(cluster))
		doubt_idle_faults(nemesis, bypasses_disks);
}

static void
check_servers(void *cluster)
{
	cluster_check_servers(cluster);
}

struct final_plan
nemesis_attack(struct nemesis *nemesis, struct drive *drive)
{
	struct cluster *cluster = &nemesis->cluster;

	cluster->drive = drive;
	nemesis->repeat_until = mono_after(nemesis->plan->repeat_ns);
	drive->end = MONO_NEVER;
	(void)strlcpy(drive->activity, "waiting for the store",
	    sizeof(drive->activity));
	carry_out_plan(nemesis);
	cluster_repair(cluster, cluster->all);
	drive->end = mono_now();
	return (struct final_plan){
		.accepts_refusals = nemesis->watch.usual_writers_cnt == 1,
		.between_rounds = check_servers,
		.arg = cluster,
	};
}
