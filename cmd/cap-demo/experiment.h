/* experiment: the steps that the verbs run and probe share. */
#ifndef CMD_CAP_DEMO_EXPERIMENT_H
#define CMD_CAP_DEMO_EXPERIMENT_H

#include "cmd/cap-demo/load/load.h"

void	experiment_init(struct run *run, const struct options *options);
/*
 * Run the load before, during and after a partition, which is given as for
 * net_partition().  Call before_heal, unless it is NULL, just before healing.
 */
void	experiment_run_phases(struct run *run, const char *partition,
	    void (*before_heal)(struct run *run));
/* Judge the run, print its results, clean up, and return the exit status. */
int	experiment_judge_and_report(struct run *run);

#endif /* CMD_CAP_DEMO_EXPERIMENT_H */
