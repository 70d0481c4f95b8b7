/*
 * cap-demo: the entry points of the verbs; see cap-demo(1).
 *
 * Layout:  net/ runs partsim and the replicas (replica/, store/), load/ sends
 *          them operations, and both fill a struct recording (record/).
 *          judge/ turns it into a struct results, and show/ prints the two.
 * Errors:  These folders exit with err(3) when a system call fails.  Child
 *          processes end with the program.
 */
#ifndef CMD_CAP_DEMO_CAP_DEMO_H
#define CMD_CAP_DEMO_CAP_DEMO_H

#include "cmd/cap-demo/base/options.h"

/* Each verb returns its exit status.  The operands end with NULL. */
int	run_main(struct options *options, char *operands[]);
int	pacelc_main(struct options *options, char *operands[]);
int	probe_main(struct options *options, char *operands[]);
int	node_main(struct options *options, char *operands[]);
int	get_main(struct options *options, char *operands[]);
int	put_main(struct options *options, char *operands[]);

#endif /* CMD_CAP_DEMO_CAP_DEMO_H */
