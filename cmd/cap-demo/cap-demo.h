/*
 * cap-demo: the verbs; see cap-demo(1).
 *
 * Layout:  net/ runs partsim and the replicas (replica/, store/), load/ sends
 *          them operations, and both fill a struct recording (record/).
 *          judge/ turns it into a struct results, and show/ prints the two.
 * Errors:  these parts end the program themselves (err(3)) when the system
 *          fails them; children die with it.
 */
#ifndef CMD_CAP_DEMO_CAP_DEMO_H
#define CMD_CAP_DEMO_CAP_DEMO_H

#include "cmd/cap-demo/base/options.h"

/* The verbs: their exit status.  operands end with NULL. */
int	run_main(struct options *o, char *operands[]);
int	pacelc_main(struct options *o, char *operands[]);
int	probe_main(struct options *o, char *operands[]);
int	node_main(struct options *o, char *operands[]);
int	get_main(struct options *o, char *operands[]);
int	put_main(struct options *o, char *operands[]);

#endif /* CMD_CAP_DEMO_CAP_DEMO_H */
