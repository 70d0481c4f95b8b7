/*
 * outage_significance: test whether a drop in a node's success rate is
 * significant.
 */

#include "outage_significance.h"

#include <math.h>
#include <stdint.h>

#define SIGNIFICANCE	0.01

void
outage_count_op(struct success_rate tails[OUTAGE_TAILS], double left, bool ok)
{
	for (int tail = 0; tail < OUTAGE_TAILS; tail++)
		if (tail == 0 || left * (1 << tail) <= 1) {
			tails[tail].tried++;
			tails[tail].ok += ok;
		}
}

bool
outage_rate_halved(struct success_rate high, struct success_rate low)
{
	return 2 * (uint64_t)low.ok * high.tried <
	    (uint64_t)high.ok * low.tried;
}

/* Return the logarithm of the binomial coefficient "n choose k". */
static double
log_binomial(unsigned int n, unsigned int k)
{
	return lgamma(n + 1.0) - lgamma(k + 1.0) - lgamma(n - k + 1.0);
}

double
outage_p_value(struct success_rate high, struct success_rate low)
{
	unsigned int ok = high.ok + low.ok;
	double all = log_binomial(high.tried + low.tried, ok), sum = 0;

	for (unsigned int k = ok > high.tried ? ok - high.tried : 0;
	    k <= low.ok; k++)
		sum += exp(log_binomial(low.tried, k) +
		    log_binomial(high.tried, ok - k) - all);
	return sum;
}

/*
 * Did the success rate rise significantly after healing, to at least half of
 * the original rate?  A few answers are not enough, since an overloaded store
 * gives those too.
 */
static bool
has_recovered(const struct outage_counts *counts, struct success_rate stop)
{
	for (int tail = 0; tail < OUTAGE_TAILS; tail++)
		if (!outage_rate_halved(counts->before, counts->after[tail]) &&
		    outage_p_value(counts->after[tail], stop) < SIGNIFICANCE)
			return true;
	return false;
}

/*
 * Classify one kind of operation.  A stop needs a p-value below the corrected
 * threshold, whereas OUTAGE_UNCLEAR needs only one below SIGNIFICANCE.
 */
static enum outage
classify_outage_of_op_kind(const struct outage_counts *counts, double threshold)
{
	enum outage found = OUTAGE_NONE;
	int clearest = -1;

	for (int tail = 0; tail < OUTAGE_TAILS; tail++) {
		double p_value = outage_p_value(counts->before,
		    counts->during[tail]);

		if (p_value < SIGNIFICANCE)
			found = OUTAGE_UNCLEAR;
		if (p_value < threshold &&
		    outage_rate_halved(counts->before, counts->during[tail])) {
			threshold = p_value;
			clearest = tail;
		}
	}
	if (clearest == -1)
		return found;
	return has_recovered(counts, counts->during[clearest]) ?
	    OUTAGE_ENDED : OUTAGE_LASTS;
}

enum outage
outage_classify(const struct outage_counts counts[OUTAGE_KINDS],
    unsigned int nodes_cnt)
{
	double threshold =
	    SIGNIFICANCE / nodes_cnt / OUTAGE_KINDS / OUTAGE_TAILS;
	enum outage worst = OUTAGE_NONE;
	bool stayed_silent = false;

	for (int kind = 0; kind < OUTAGE_KINDS; kind++) {
		enum outage found =
		    classify_outage_of_op_kind(&counts[kind], threshold);

		worst = found > worst ? found : worst;
		/* Gets that recover must not hide puts that do not. */
		stayed_silent |= counts[kind].before.ok > 0 &&
		    counts[kind].after[0].ok == 0;
	}
	return worst == OUTAGE_ENDED && stayed_silent ? OUTAGE_LASTS : worst;
}

/*
 * The baseline is that of all nodes, because one node may have had too few
 * operations before the partition.
 */
bool
outage_is_suspected(const struct outage_counts node[OUTAGE_KINDS],
    const struct outage_counts all[OUTAGE_KINDS])
{
	struct success_rate puts = node[OUTAGE_PUTS].before;
	/*
	 * Skip OUTAGE_BOTH at a read-only replica, where a few puts in a row
	 * would look like a drop.
	 */
	int kinds = puts.tried > 0 && puts.ok == 0 ? OUTAGE_BOTH : OUTAGE_KINDS;

	for (int kind = 0; kind < kinds; kind++)
		for (int tail = 0; tail < OUTAGE_TAILS; tail++)
			if (outage_rate_halved(node[kind].before,
			    node[kind].during[tail]) &&
			    outage_p_value(all[kind].before,
			    node[kind].during[tail]) < SIGNIFICANCE)
				return true;
	return false;
}

static bool
rate_fell_after_healing(const struct outage_counts *counts)
{
	struct success_rate silent = counts->after[0].ok == 0 ?
	    counts->after[0] : counts->after[1];

	return outage_p_value(counts->before, silent) < SIGNIFICANCE;
}

/*
 * Test the node alone too: nodes that always refuse, as followers do, weaken
 * the evidence in the total.
 */
bool
outage_began_after_healing(const struct outage_counts *node,
    const struct outage_counts *all)
{
	return node->before.ok > 0 && all->after[1].ok == 0 &&
	    (rate_fell_after_healing(node) || rate_fell_after_healing(all));
}
