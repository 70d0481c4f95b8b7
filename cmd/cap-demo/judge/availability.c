/*
 * availability: count what each node answered in each phase.  A node is
 * compared with itself, so a store that is always a little slow is not
 * unavailable.
 */

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "judge.h"
#include "outage_significance.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

/*
 * An answer within this time is never late, since a busy machine can delay any
 * answer that long.
 */
#define STALL_NS	(250 * NUM_NS_PER_MS)
/*
 * Each slow answer during the partition excuses this many operations that were
 * still open at healing.  That is enough for a node whose answers take most of
 * the partition, but not for one that only clears a backlog now and then.
 */
#define EXCUSES		3
/* An index into the tails of outage_significance.h. */
#define LAST_QUARTER	2

/* The counts of one node, or of all nodes together. */
struct tally {
	struct outage_counts counts[OUTAGE_KINDS];
	/* The rates during the partition, without successes after its end. */
	struct success_rate before_healing[OUTAGE_KINDS][OUTAGE_TAILS];
	/* The bit sets of keys whose final read was tried, and succeeded. */
	uint32_t final_asked, final_read;
	/* A get found a value before the partition. */
	bool found_value;
};

static bool
is_success_of_kind(const struct op *op, unsigned int level, bool is_put)
{
	return op_succeeded(op) && op->level == level && op->is_put == is_put;
}

/* Is the operation part of probe's warm-up, when the store may be starting? */
static bool
is_warm_up(const struct recording *recording, const struct op *op)
{
	return op->due < recording->load_ns;
}

/*
 * Return the longest latency of this kind of operation before the partition,
 * but at least STALL_NS.  Answers after the cut do not count, because the
 * partition may have held them up.
 */
static int64_t
find_baseline_max_latency(const struct recording *recording, unsigned int level,
    bool is_put)
{
	bool answered_under_load[DVV_NODES_MAX + 1] = { false };
	int64_t longest = STALL_NS;

	/* Warm-up answers count only if the node gave no later ones. */
	for (size_t i = recording->ops_cnt; i-- > 0;) {
		const struct op *op = &recording->ops[i];

		if (!is_success_of_kind(op, level, is_put) ||
		    op->end > recording->cut_ns || op->suspended ||
		    (is_warm_up(recording, op) &&
		    answered_under_load[op->node]))
			continue;
		answered_under_load[op->node] = !is_warm_up(recording, op);
		if (op->end - op->start > longest)
			longest = op->end - op->start;
	}
	return longest;
}

/*
 * Mark one node's answers that had to wait for healing.  A node that the
 * partition only slows down also has operations open at healing, but it has
 * answered others that waited longer.  So its slowest answers excuse its most
 * recent operations.  latencies is scratch space for all operations.
 */
static void
mark_answers_held_by_cut(struct recording *recording, unsigned int node,
    unsigned int level, bool is_put, int64_t *latencies)
{
	int64_t usual = find_baseline_max_latency(recording, level, is_put);
	size_t cnt = 0, excused = 0;

	for (size_t i = 0; i < recording->ops_cnt; i++) {
		const struct op *op = &recording->ops[i];

		if (is_success_of_kind(op, level, is_put) && op->node == node &&
		    op->phase == DURING &&
		    op->end <= partition_end_ns(recording))
			latencies[cnt++] = op->end - op->start;
	}
	judge_sort_times(latencies, cnt);
	for (size_t i = recording->ops_cnt; i-- > 0;) {
		struct op *op = &recording->ops[i];
		int64_t waited = partition_end_ns(recording) - op->start;

		if (!is_success_of_kind(op, level, is_put) ||
		    op->node != node || op->phase != DURING ||
		    op->end <= partition_end_ns(recording) || waited <= usual)
			continue;
		op->late = excused / EXCUSES >= cnt ||
		    waited > latencies[cnt - 1 - excused / EXCUSES];
		excused += !op->late;
	}
}

void
judge_mark_late_answers(struct recording *recording)
{
	int64_t *latencies = calloc(recording->ops_cnt + 1, sizeof(*latencies));

	if (latencies == NULL)
		err(EX_OSERR, NULL);
	for (unsigned int i = 1; i <= recording->facts.nodes_cnt; i++)
		for (unsigned int level = 0; level < LEVELS; level++) {
			mark_answers_held_by_cut(recording, i, level, false,
			    latencies);
			mark_answers_held_by_cut(recording, i, level, true,
			    latencies);
		}
	free(latencies);
}

static void
count_attempt(struct success_rate *rate, bool ok)
{
	rate->tried++;
	rate->ok += ok;
}

static double
fraction_of_phase_left(const struct op *op, int64_t from_ns, int64_t to_ns)
{
	return (double)(to_ns - op->start) / (double)(to_ns - from_ns + 1);
}

static void
tally_operation(const struct recording *recording, const struct op *op,
    struct tally *tally)
{
	const int kinds[] = { op->is_put ? OUTAGE_PUTS : OUTAGE_GETS,
	    OUTAGE_BOTH };
	bool ok = op_succeeded_in_time(op);

	tally->found_value |= op->phase == BEFORE &&
	    op_read_known_value(recording, op);
	if (op->phase == FINAL) {
		tally->final_asked |= 1U << op->key;
		tally->final_read |= (uint32_t)ok << op->key;
	}
	for (int i = 0; i < 2; i++) {
		struct outage_counts *counts = &tally->counts[kinds[i]];

		if (op->phase == BEFORE) {
			count_attempt(&counts->before, ok);
		} else if (op->phase == DURING) {
			double left = fraction_of_phase_left(op,
			    recording->cut_ns, partition_end_ns(recording));

			outage_count_op(counts->during, left, ok);
			if (!ok || op->end <= partition_end_ns(recording))
				outage_count_op(tally->before_healing[kinds[i]],
				    left, ok);
		} else if (op->phase == AFTER &&
		    (!ok || op->end <= recording->end_ns)) {
			/*
			 * Successes after the load do not count, since even an
			 * overloaded store answers then.
			 */
			outage_count_op(counts->after,
			    fraction_of_phase_left(op, recording->heal_ns,
			    recording->end_ns),
			    ok);
		}
	}
}

/*
 * Has the node shown that, during the partition, it still answered every kind
 * of operation that it answered before?
 */
static bool
kept_answering_during_cut(const struct recording *recording,
    const struct tally *tally)
{
	/*
	 * Hanging commands, or ^Z, can hold back the load until healing.  So
	 * after any skip, require an operation in the last quarter.
	 */
	int tail = recording->skipped > 0 ? LAST_QUARTER : 0;

	for (int kind = 0; kind < OUTAGE_KINDS; kind++) {
		struct success_rate before = tally->counts[kind].before;

		if ((tally->before_healing[kind][tail].tried == 0 &&
		    before.ok > 0) ||
		    outage_rate_halved(before, tally->before_healing[kind][0]))
			return false;
	}
	return tally->before_healing[OUTAGE_BOTH][0].ok > 0;
}

static void
classify_node_availability(const struct recording *recording,
    const struct tally *tally,
    struct availability *availability, uint32_t node_bit)
{
	enum outage outage = outage_classify(tally->counts,
	    recording->facts.nodes_cnt);
	struct success_rate writes = tally->counts[OUTAGE_PUTS].before;

	if (writes.tried > 0 && writes.ok == 0)
		availability->no_puts |= node_bit;
	if (tally->counts[OUTAGE_GETS].before.ok == 0)
		availability->no_gets |= node_bit;
	if (!tally->found_value)
		availability->no_values |= node_bit;
	if (tally->final_read != tally->final_asked)
		availability->unreadable |= node_bit;
	if (!kept_answering_during_cut(recording, tally))
		availability->unproven |= node_bit;
	if (outage == OUTAGE_ENDED)
		availability->stopped |= node_bit;
	if (outage == OUTAGE_LASTS)
		availability->down |= node_bit;
	availability->rate_dropped |= outage != OUTAGE_NONE;
}

/*
 * Choose the best warm-up attempt for each node, key and kind of operation.
 * Only that one counts, or a store that starts late would get a low baseline.
 */
static void
choose_best_warm_up_attempts(const struct recording *recording,
    const struct op *best[][KEYS_MAX][2])
{
	for (size_t i = 0;
	    i < recording->ops_cnt && is_warm_up(recording, &recording->ops[i]);
	    i++) {
		const struct op *op = &recording->ops[i];
		const struct op **best_so_far =
		    &best[op->node][op->key][op->is_put];

		if (*best_so_far == NULL || !op_succeeded(*best_so_far) ||
		    op_read_known_value(recording, op))
			*best_so_far = op;
	}
}

void
judge_availability(const struct recording *recording,
    struct availability *availability, unsigned int level)
{
	struct tally nodes[DVV_NODES_MAX + 1] = { 0 }, all = { 0 };
	const struct outage_counts *both = &all.counts[OUTAGE_BOTH];
	const struct op *best[DVV_NODES_MAX + 1][KEYS_MAX][2] = { 0 };

	memset(availability, 0, sizeof(*availability));
	choose_best_warm_up_attempts(recording, best);
	for (size_t i = 0; i < recording->ops_cnt; i++) {
		const struct op *op = &recording->ops[i];

		if (op->level != level ||
		    (is_warm_up(recording, op) &&
		    op != best[op->node][op->key][op->is_put]))
			continue;
		tally_operation(recording, op, &nodes[op->node]);
		tally_operation(recording, op, &all);
		availability->base_cut_off += op->phase == BEFORE &&
		    !op_succeeded(op) && op->end > recording->cut_ns;
	}
	availability->asked = both->during[0].tried;
	availability->unanswered = availability->asked - both->during[0].ok;
	availability->base_puts = all.counts[OUTAGE_PUTS].before.ok;
	availability->base_asked = both->before.tried;
	availability->base_unanswered = availability->base_asked -
	    both->before.ok;
	/* The sum may show a drop that is too small to show at any one node. */
	availability->rate_dropped =
	    outage_classify(all.counts, 1) != OUTAGE_NONE;
	for (unsigned int i = 1; i <= recording->facts.nodes_cnt; i++) {
		classify_node_availability(recording, &nodes[i], availability,
		    1U << i);
		availability->rate_dropped |=
		    outage_is_suspected(nodes[i].counts, all.counts);
	}
	/*
	 * After healing, writes may move to another node.  But if no node
	 * accepts them any more, those that did before count as down.
	 */
	if (availability->down != 0)
		return;
	for (unsigned int i = 1; i <= recording->facts.nodes_cnt; i++)
		if (outage_began_after_healing(&nodes[i].counts[OUTAGE_PUTS],
		    &all.counts[OUTAGE_PUTS]))
			availability->down |= 1U << i;
}
