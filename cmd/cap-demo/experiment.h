/* experiment: the steps that the verbs run and probe share. */
#ifndef CMD_CAP_DEMO_EXPERIMENT_H
#define CMD_CAP_DEMO_EXPERIMENT_H

#include "cmd/cap-demo/load/load.h"

void	experiment_begin(struct run *r, const struct options *o);
/* The three phases; cut: the partition, as for net_cut(); last, or NULL: what
 * else happens before it heals. */
void	experiment_run(struct run *r, const char *cut,
	    void (*last)(struct run *r));
/* Judge and show it, clean up: the exit status. */
int	experiment_end(struct run *r);

#endif /* CMD_CAP_DEMO_EXPERIMENT_H */
