/* usage_error: report a wrong command line, and exit with status 64. */
#ifndef CMD_RAFTCTL_BASE_USAGE_ERROR_H
#define CMD_RAFTCTL_BASE_USAGE_ERROR_H

#include "lib/cli/opt.h"

/* main() points this to the options and synopses of the current verb. */
extern const struct opt_set	*ctl_option_set;

/* Print the reason and the verb's synopsis, and exit. */
_Noreturn void	ctl_usage_error(const char *why);

/* End with a usage error unless there are min to max operands. */
void	ctl_require_operand_count(int argc, char *const argv[], int min,
	    int max);

#endif /* CMD_RAFTCTL_BASE_USAGE_ERROR_H */
