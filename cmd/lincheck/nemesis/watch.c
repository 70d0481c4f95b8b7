/*
 * watch: see watch.h.
 *
 * One refused write says little about a node, because transactions abort and
 * locks are taken.  So the nodes are judged in surveys: a survey lasts until
 * each node has answered, and has either taken a write or missed several.
 */

#include "watch.h"

#include <sys/param.h>

#define FIRST_SURVEY_NS	NUM_NS_PER_S		/* at least */
#define SURVEY_NS	(500 * NUM_NS_PER_MS)	/* likewise */
#define GRACE_NS	(2 * NUM_NS_PER_S)	/* for one that began late */
#define VAIN_WRITES_MIN	3		/* Then a node takes no writes. */
#define STEADY_NS	NUM_NS_PER_S	/* of writes, to end a fault */
#define STALL_MIN_NS	(200 * NUM_NS_PER_MS)
#define STALL_FACTOR	3		/* times the longest healthy pause */
#define SYNC_VOTES	8		/* writes that show if a store syncs */

/* The pauses between the writes that some nodes acknowledge. */
struct rhythm {
	uint64_t nodes, writes;
	struct mono last_write;		/* or when the rhythm began */
	int64_t longest_pause_ns;
};

static size_t
count_nodes(uint64_t nodes)
{
	return (size_t)__builtin_popcountll(nodes);
}

/* Take note of new writes.  Returns true if they end the longest pause yet. */
static bool
follow_rhythm(struct rhythm *rhythm, const struct tally *tally)
{
	uint64_t writes = tally_count_writes(tally, rhythm->nodes);
	struct mono now = mono_now();
	int64_t pause_ns = now.ns - rhythm->last_write.ns;

	if (writes == rhythm->writes)
		return false;
	rhythm->writes = writes;
	rhythm->last_write = now;
	if (pause_ns < rhythm->longest_pause_ns)
		return false;
	rhythm->longest_pause_ns = pause_ns;
	return true;
}

bool
watch_one_write(struct watch *watch, uint64_t nodes, struct mono deadline)
{
	const struct tally *tally = &watch->cluster->drive->tally;
	uint64_t before = tally_count_writes(tally, nodes);

	while (cluster_step(watch->cluster, deadline))
		if (tally_count_writes(tally, nodes) > before)
			return true;
	return false;
}

/*
 * A few writes may succeed before the store notices the fault, so the second
 * counts from the end of the longest stall.
 */
bool
watch_failover(struct watch *watch, uint64_t nodes, struct mono deadline)
{
	const struct tally *tally = &watch->cluster->drive->tally;
	struct rhythm rhythm = { .nodes = nodes, .last_write = mono_now() };
	struct mono steady_at = MONO_NEVER;
	bool stalled = (watch->writers & nodes) == 0;

	while (cluster_step(watch->cluster, deadline)) {
		bool is_first = rhythm.writes == 0;

		if (follow_rhythm(&rhythm, tally)) {
			bool is_stall = rhythm.longest_pause_ns >
			    watch->stall_ns;

			stalled |= is_stall;
			if (is_first || is_stall)
				steady_at = mono_after(STEADY_NS);
		}
		if (rhythm.last_write.ns >= steady_at.ns)
			return stalled;
	}
	return stalled ||
	    mono_now().ns - rhythm.last_write.ns > watch->stall_ns;
}

/* --- surveys ------------------------------------------------------------- */

/* Return the nodes of which the survey knows too little yet. */
static uint64_t
find_silent_nodes(const struct cluster *cluster)
{
	const struct tally *tally = &cluster->drive->tally;
	uint64_t silent = cluster->all & ~tally->answering;

	for (size_t i = 0; i < cluster->nodes_cnt; i++)
		if (tally->writes[i] == 0 &&
		    tally->vain_writes[i] < VAIN_WRITES_MIN)
			silent |= NODE_BIT(i);
	return silent;
}

/*
 * Find the nodes that take writes.  Returns the longest pause between writes,
 * or -1 with a complaint.
 */
static int64_t
survey_nodes(struct watch *watch, int64_t least_ns, struct mono deadline)
{
	struct cluster *cluster = watch->cluster;
	struct tally *tally = &cluster->drive->tally;
	struct rhythm rhythm = { .nodes = cluster->all,
	    .last_write = mono_now() };
	struct mono earliest_end = mono_after(least_ns);
	uint64_t culprits = cluster->all;
	const char *problem;

	deadline.ns = MAX(deadline.ns, earliest_end.ns + GRACE_NS);
	tally_restart(tally);
	cluster->crashed = 0;
	while (cluster_step(cluster, culprits == 0 ? earliest_end : deadline)) {
		(void)follow_rhythm(&rhythm, tally);
		culprits = find_silent_nodes(cluster);
	}
	/* The client of a dead server may answer, too: with a refusal. */
	cluster_check_servers(cluster);
	watch->writers = tally->writing;
	if (cluster->crashed != 0) {
		culprits = cluster->crashed;
		problem = "the server keeps exiting on";
	} else if (culprits != 0) {
		problem = "neither ok nor fail from";
	} else if (watch->writers == 0) {
		culprits = cluster->all;
		problem = "no write succeeds on";
	} else {
		return rhythm.longest_pause_ns;
	}
	(void)snprintf(watch->complaint, sizeof(watch->complaint), "%s %.200s",
	    problem, cluster_name(cluster, culprits).text);
	return -1;
}

/* A node that refuses writes may still be starting, so it is asked again. */
bool
watch_start(struct watch *watch, struct mono deadline)
{
	struct cluster *cluster = watch->cluster;
	int64_t pause_ns;
	bool is_steady;

	(void)watch_one_write(watch, cluster->all, deadline);
	do {
		uint64_t before = watch->writers;

		pause_ns = survey_nodes(watch, FIRST_SURVEY_NS, deadline);
		is_steady = watch->writers == cluster->all ||
		    watch->writers == before;
	} while ((pause_ns == -1 || !is_steady) &&
	    cluster_step(cluster, deadline));
	watch->usual_writers_cnt = count_nodes(watch->writers);
	watch->stall_ns = MAX(STALL_MIN_NS, STALL_FACTOR * pause_ns);
	return pause_ns != -1;
}

/*
 * A second writer beside a single primary has yet to step down.  Where several
 * nodes write anyway, one more was only late for the first survey.
 */
static bool
has_usual_writers(const struct watch *watch)
{
	if (watch->usual_writers_cnt == 1)
		return count_nodes(watch->writers) == 1;
	return count_nodes(watch->writers) >= watch->usual_writers_cnt;
}

struct mono
watch_recovery(struct watch *watch, struct mono deadline)
{
	do {
		if (survey_nodes(watch, SURVEY_NS, deadline) == -1)
			continue;
		if (has_usual_writers(watch))
			return watch->cluster->drive->tally.last_joined;
		(void)snprintf(watch->complaint, sizeof(watch->complaint),
		    "writes succeed on %zu of the nodes, instead of %zu",
		    count_nodes(watch->writers), watch->usual_writers_cnt);
	} while (cluster_step(watch->cluster, deadline));
	return MONO_NEVER;
}

/* --- disks --------------------------------------------------------------- */

static uint64_t
count_syncs_of_writers(const struct watch *watch)
{
	struct cluster *cluster = watch->cluster;
	uint64_t sum = 0;

	cluster_check_servers(cluster);
	for (size_t i = 0; i < cluster->nodes_cnt; i++)
		if (watch->writers & NODE_BIT(i))
			sum += cluster->nodes[i]->syncs;
	return sum;
}

/*
 * A durable store syncs its data during each write, but a pid file or a
 * configuration only now and then.  Some writes change nothing, so most of
 * them are enough.
 */
bool
watch_syncs(struct watch *watch, int64_t patience_ns)
{
	struct cluster *cluster = watch->cluster;
	int synced = 0, unsynced = 0;

	while (MAX(synced, unsynced) < SYNC_VOTES) {
		uint64_t before = count_syncs_of_writers(watch);

		tally_restart(&cluster->drive->tally);
		if (!watch_one_write(watch, cluster->all,
		    mono_after(patience_ns)))
			break;
		if (count_syncs_of_writers(watch) != before)
			synced++;
		else
			unsynced++;
	}
	return synced > unsynced;
}
