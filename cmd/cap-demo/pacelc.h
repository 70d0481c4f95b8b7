/* pacelc: what a sweep over delays measured. */
#ifndef CMD_CAP_DEMO_PACELC_H
#define CMD_CAP_DEMO_PACELC_H

#include "fit.h"
#include "run.h"

#define PBS_STEPS	7
#define DOUBTS_MAX	3

enum row { WRITE_STRONG, READ_STRONG, READ_TWICE, WRITE_EVENTUAL,
    READ_EVENTUAL, ROWS };

struct pacelc_row {
	const char *name;
	double delays;			/* expected */
};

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

/* --- pacelc_show.c --------------------------------------------------- */

extern const struct pacelc_row pacelc_rows[ROWS];
extern const int64_t pacelc_steps[PBS_STEPS];	/* ms */

/* The first lines of the result, each between these. */
void	pacelc_answer(FILE *f, const struct options *o, const struct sweep *s,
	    const char *begin, const char *end);
void	pacelc_tables(FILE *f, const struct options *o, const struct sweep *s);
void	pacelc_json(const struct options *o, const struct sweep *s);
void	pacelc_report(const struct options *o, const struct sweep *s,
	    int *status);

#endif /* CMD_CAP_DEMO_PACELC_H */
