/* sweep: latency and staleness at each of the delays of pacelc. */
#ifndef CMD_CAP_DEMO_JUDGE_SWEEP_H
#define CMD_CAP_DEMO_JUDGE_SWEEP_H

#include "fit.h"
#include "judge.h"

#define PBS_STEPS	7
#define DOUBTS_MAX	3

enum row { WRITE_STRONG, READ_STRONG, READ_TWICE, WRITE_EVENTUAL,
    READ_EVENTUAL, ROWS };

struct point {				/* of a row at one delay */
	int64_t p50, p10;		/* -1: too few */
	double noise;			/* of p10, in seconds */
};

struct sweep {
	struct point points[DELAYS_MAX][ROWS];
	unsigned int reads[DELAYS_MAX][LEVELS], stale[DELAYS_MAX][LEVELS];
	unsigned int fresh[DELAYS_MAX][PBS_STEPS], asked[DELAYS_MAX][PBS_STEPS];
	size_t first[DELAYS_MAX + 1];	/* records of each delay */
	int64_t from_ns[DELAYS_MAX];	/* when each began */
	struct fit fits[ROWS];
	char doubts[DOUBTS_MAX][160];	/* the warnings, for the page */
	size_t doubts_cnt;
};

extern const int64_t sweep_steps[PBS_STEPS];	/* ms */

/* Fill in the figures; the caller has set first. */
void	sweep_judge(const struct recording *r, struct sweep *s);

#endif /* CMD_CAP_DEMO_JUDGE_SWEEP_H */
