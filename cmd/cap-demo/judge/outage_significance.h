/*
 * outage_significance: decide from counts of successes whether a node stopped
 * answering during the partition, and whether it recovered afterwards.
 *
 * Source:  Fisher's exact test, one-sided, with Bonferroni's correction.
 */
#ifndef CMD_CAP_DEMO_JUDGE_OUTAGE_SIGNIFICANCE_H
#define CMD_CAP_DEMO_JUDGE_OUTAGE_SIGNIFICANCE_H

#include <stdbool.h>

/*
 * A store may take a while to notice a partition, or its end.  So each phase is
 * counted in four tails: all of it, and its last half, quarter and eighth.
 */
#define OUTAGE_TAILS	4

enum outage_kind { OUTAGE_GETS, OUTAGE_PUTS, OUTAGE_BOTH, OUTAGE_KINDS };

struct success_rate {
	unsigned int tried, ok;
};

/* The success rates of one kind of operation, in each phase. */
struct outage_counts {
	struct success_rate before, during[OUTAGE_TAILS], after[OUTAGE_TAILS];
};

/* The findings are ordered from the mildest to the most severe. */
enum outage {
	OUTAGE_NONE,
	/* The node answered less, but not clearly enough to call it stopped. */
	OUTAGE_UNCLEAR,
	OUTAGE_ENDED,			/* It stopped, and then recovered. */
	OUTAGE_LASTS			/* It stopped, and did not recover. */
};

/*
 * Count an operation in each tail that contains it.  left is the fraction of
 * the phase, from 0 to 1, that remained when the operation began.
 */
void	outage_count_op(struct success_rate tails[OUTAGE_TAILS], double left,
	    bool ok);

/* Is the second success rate less than half of the first? */
bool	outage_rate_halved(struct success_rate high, struct success_rate low);

/*
 * Return the probability that the second sample has this few successes, or
 * fewer, if both samples have the same true success rate.
 */
double	outage_p_value(struct success_rate high, struct success_rate low);

/*
 * Classify the outage of one of nodes_cnt nodes.  If none of them has really
 * changed, at most one run in a hundred reports that any has stopped.
 */
enum outage	outage_classify(const struct outage_counts counts[OUTAGE_KINDS],
	    unsigned int nodes_cnt);

/*
 * Did the node's success rate halve during the partition, and is it also
 * significantly lower than the earlier rate of all nodes together?
 */
bool	outage_is_suspected(const struct outage_counts node[OUTAGE_KINDS],
	    const struct outage_counts all[OUTAGE_KINDS]);

/*
 * Did the whole store fall silent after healing?  This node must have answered
 * before the partition, no node may have answered in the second half of the
 * phase AFTER, and the drop must be significant.
 */
bool	outage_began_after_healing(const struct outage_counts *node,
	    const struct outage_counts *all);

#endif /* CMD_CAP_DEMO_JUDGE_OUTAGE_SIGNIFICANCE_H */
