/* wait: the verb that waits until the cluster answers. */

#include "verbs.h"
#include "cmd/raftctl/base/out.h"
#include "cmd/raftctl/client/client.h"
#include "lib/base/exits.h"

/* Until a linear read is answered. */
int
ctl_wait(struct client *c, const struct options *opt, int argc, char *argv[])
{
	(void)opt;
	ctl_check_operands(argc, argv, 0, 0);
	client_set_linear(c);		/* one node may answer others */
	client_set_quiet(c);		/* that it takes time is no news */
	(void)client_number(c, "REVISION", 0);
	return EX_OK;
}
