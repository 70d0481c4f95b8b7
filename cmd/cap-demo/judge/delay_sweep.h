/*
 * delay_sweep: the latency and staleness at each delay that the verb pacelc
 * tries.
 */
#ifndef CMD_CAP_DEMO_JUDGE_DELAY_SWEEP_H
#define CMD_CAP_DEMO_JUDGE_DELAY_SWEEP_H

#include "judge.h"
#include "latency_fit.h"

/*
 * Eventual reads are put into this many steps by the time since the last write,
 * as in probabilistically bounded staleness (PBS).
 */
#define PBS_STEPS	7
#define WARNINGS_MAX	3

/* The kinds of operation, each of which is a row of the results. */
enum row { WRITE_STRONG, READ_STRONG, READ_WRITTEN_BACK, WRITE_EVENTUAL,
    READ_EVENTUAL, ROWS };

/* The latency of one kind of operation at one delay. */
struct point {
	int64_t p50, p10;		/* These are -1 with too few samples. */
	/* The uncertainty of p10, in seconds. */
	double noise;
};

struct sweep {
	struct point points[DELAYS_MAX][ROWS];
	unsigned int reads[DELAYS_MAX][LEVELS], stale[DELAYS_MAX][LEVELS];
	unsigned int pbs_fresh[DELAYS_MAX][PBS_STEPS];
	unsigned int pbs_reads[DELAYS_MAX][PBS_STEPS];
	/* The index of the first operation at each delay. */
	size_t first_op[DELAYS_MAX + 1];
	int64_t from_ns[DELAYS_MAX];	/* The time when each delay began. */
	struct fit fits[ROWS];
	/* Warnings about the measurement, which the HTML report repeats. */
	char warnings[WARNINGS_MAX][160];
	size_t warnings_cnt;
};

/* The upper bound of each PBS step. */
extern const int64_t pbs_steps_ms[PBS_STEPS];

/* Compute all figures.  The caller has filled in sweep->first_op. */
void	sweep_compute_figures(const struct recording *recording,
	    struct sweep *sweep);

#endif /* CMD_CAP_DEMO_JUDGE_DELAY_SWEEP_H */
