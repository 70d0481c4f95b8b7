/* usage_error: print usage errors with the synopsis of the current verb. */

#include "usage_error.h"

const struct opt_set *ctl_option_set;

_Noreturn void
ctl_usage_error(const char *why)
{
	opt_usage_because(ctl_option_set, "%s", why);
}

void
ctl_require_operand_count(int argc, char *const argv[], int min, int max)
{
	if (argc < min || argc > max)
		opt_check_operands(ctl_option_set, argv, min, max);
}
