/* run_lincheck: run lincheck(1) on the histories of a recording. */
#ifndef CMD_CAP_DEMO_RUN_LINCHECK_H
#define CMD_CAP_DEMO_RUN_LINCHECK_H

#include "cmd/cap-demo/judge/judge.h"

/*
 * Fill in results->checks and results->weak_writer_check.  The caller frees
 * their explanations.
 */
void	lincheck_check_histories(const struct recording *recording,
	    struct results *results);

#endif /* CMD_CAP_DEMO_RUN_LINCHECK_H */
