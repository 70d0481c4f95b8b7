/* run: the verb that tests a store through clients; see lincheck-run(1). */
#ifndef CMD_LINCHECK_RUN_H
#define CMD_LINCHECK_RUN_H

#include <stdbool.h>

/* Is the first word the verb run, and not the first of some history files? */
bool	run_is_requested(char *const *words);
int	run_main(int argc, char *argv[]);

#endif /* CMD_LINCHECK_RUN_H */
