/* outage: see outage.h. */

#include "outage.h"

#include <math.h>
#include <stdint.h>

#define UNLIKELY	0.01

void
outage_count(struct share tails[OUTAGE_TAILS], double left, bool ok)
{
	for (int t = 0; t < OUTAGE_TAILS; t++)
		if (t == 0 || left * (1 << t) <= 1) {
			tails[t].tried++;
			tails[t].ok += ok;
		}
}

bool
outage_halved(struct share high, struct share low)
{
	return 2 * (uint64_t)low.ok * high.tried < (uint64_t)high.ok * low.tried;
}

static double
log_choose(unsigned int n, unsigned int k)
{
	return lgamma(n + 1.0) - lgamma(k + 1.0) - lgamma(n - k + 1.0);
}

double
outage_chance(struct share high, struct share low)
{
	unsigned int ok = high.ok + low.ok;
	double all = log_choose(high.tried + low.tried, ok), sum = 0;

	for (unsigned int k = ok > high.tried ? ok - high.tried : 0;
	    k <= low.ok; k++)
		sum += exp(log_choose(low.tried, k) +
		    log_choose(high.tried, ok - k) - all);
	return sum;
}

/* A few answers are not enough: an overloaded store gives those, too. */
static bool
recovered(const struct outage_counts *c, struct share stop)
{
	for (int t = 0; t < OUTAGE_TAILS; t++)
		if (!outage_halved(c->before, c->after[t]) &&
		    outage_chance(c->after[t], stop) < UNLIKELY)
			return true;
	return false;
}

/* A stop must pass the corrected threshold; a doubt only the plain one. */
static enum outage
judge_kind(const struct outage_counts *c, double threshold)
{
	enum outage found = OUTAGE_NONE;
	int clearest = -1;

	for (int t = 0; t < OUTAGE_TAILS; t++) {
		double chance = outage_chance(c->before, c->during[t]);

		if (chance < UNLIKELY)
			found = OUTAGE_UNCLEAR;
		if (chance < threshold &&
		    outage_halved(c->before, c->during[t])) {
			threshold = chance;
			clearest = t;
		}
	}
	if (clearest == -1)
		return found;
	return recovered(c, c->during[clearest]) ? OUTAGE_ENDED : OUTAGE_LASTS;
}

enum outage
outage_judge(const struct outage_counts counts[OUTAGE_KINDS],
    unsigned int nodes_cnt)
{
	double threshold = UNLIKELY / nodes_cnt / OUTAGE_KINDS / OUTAGE_TAILS;
	enum outage worst = OUTAGE_NONE;
	bool dead = false;

	for (int k = 0; k < OUTAGE_KINDS; k++) {
		enum outage found = judge_kind(&counts[k], threshold);

		worst = found > worst ? found : worst;
		/* Gets that recover must not hide puts that do not. */
		dead |= counts[k].before.ok > 0 && counts[k].after[0].ok == 0;
	}
	return worst == OUTAGE_ENDED && dead ? OUTAGE_LASTS : worst;
}

/* The earlier operations of one node may be too few to show a drop. */
bool
outage_suspected(const struct outage_counts node[OUTAGE_KINDS],
    const struct outage_counts all[OUTAGE_KINDS])
{
	struct share puts = node[OUTAGE_PUTS].before;
	/* At a read-only replica, a few puts in a row would pass for a drop. */
	int kinds = puts.tried > 0 && puts.ok == 0 ? OUTAGE_BOTH : OUTAGE_KINDS;

	for (int k = 0; k < kinds; k++)
		for (int t = 0; t < OUTAGE_TAILS; t++)
			if (outage_halved(node[k].before, node[k].during[t]) &&
			    outage_chance(all[k].before, node[k].during[t]) <
			    UNLIKELY)
				return true;
	return false;
}

static bool
fell_after(const struct outage_counts *c)
{
	struct share silent = c->after[0].ok == 0 ? c->after[0] : c->after[1];

	return outage_chance(c->before, silent) < UNLIKELY;
}

/* Nodes that always refuse, as followers do, blur the sum. */
bool
outage_at_end(const struct outage_counts *node, const struct outage_counts *all)
{
	return node->before.ok > 0 && all->after[1].ok == 0 &&
	    (fell_after(node) || fell_after(all));
}
