/* monitor: status -f, which follows the nodes until it is interrupted. */
#ifndef CMD_RAFTCTL_MONITOR_MONITOR_H
#define CMD_RAFTCTL_MONITOR_MONITOR_H

#include "cmd/raftctl/base/options.h"

_Noreturn void	monitor_run(struct client *client, const struct options *opt);

#endif /* CMD_RAFTCTL_MONITOR_MONITOR_H */
