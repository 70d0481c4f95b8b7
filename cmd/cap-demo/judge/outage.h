/*
 * outage: did a node stop answering during the partition, and answer again
 * after it?  Decided from counts alone.
 *
 * Source:  Fisher's exact test, one-sided, with Bonferroni's correction.
 */
#ifndef CMD_CAP_DEMO_JUDGE_OUTAGE_H
#define CMD_CAP_DEMO_JUDGE_OUTAGE_H

#include <stdbool.h>

/* A store may take a while to notice a partition, or its end.  So a phase is
 * counted whole, and so are its last half, quarter and eighth. */
#define OUTAGE_TAILS	4

enum outage_kind { OUTAGE_GETS, OUTAGE_PUTS, OUTAGE_BOTH, OUTAGE_KINDS };

struct share {
	unsigned int tried, ok;
};

struct outage_counts {			/* of one kind of operation at a node */
	struct share before, during[OUTAGE_TAILS], after[OUTAGE_TAILS];
};

/* Each finding outweighs those above it. */
enum outage {
	OUTAGE_NONE,
	OUTAGE_UNCLEAR,			/* fewer answers, but no proof of a stop */
	OUTAGE_ENDED,			/* stopped, and recovered after healing */
	OUTAGE_LASTS			/* stopped, and did not recover */
};

/* Count an operation that began with this part (0 to 1) of its phase left. */
void	outage_count(struct share tails[OUTAGE_TAILS], double left, bool ok);

/* Was low answered less than half as often as high? */
bool	outage_halved(struct share high, struct share low);

/* How likely are so few answers in low, or fewer, if both had the same odds? */
double	outage_chance(struct share high, struct share low);

/* If nothing changed at nodes_cnt nodes, at most one run in a hundred finds that
 * any of them stopped. */
enum outage	outage_judge(const struct outage_counts counts[OUTAGE_KINDS],
	    unsigned int nodes_cnt);

/* Did its answers fall by half during the partition, and is chance unlikely to
 * be the reason if it was as reliable before as all nodes together? */
bool	outage_suspected(const struct outage_counts node[OUTAGE_KINDS],
	    const struct outage_counts all[OUTAGE_KINDS]);

/* Did this node answer before the partition, but no node in the second half of
 * the time after healing, and is chance unlikely to be the reason? */
bool	outage_at_end(const struct outage_counts *node,
	    const struct outage_counts *all);

#endif /* CMD_CAP_DEMO_JUDGE_OUTAGE_H */
