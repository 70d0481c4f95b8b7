/* metrics: a view of the cluster, in the text format of Prometheus. */
#ifndef CMD_RAFTCTL_CLUSTER_METRICS_H
#define CMD_RAFTCTL_CLUSTER_METRICS_H

#include "cmd/raftctl/client/view.h"

/* healthy: the voters that count for the majority. */
void	metrics_print(const struct view *v, unsigned int voters, unsigned int healthy);

#endif /* CMD_RAFTCTL_CLUSTER_METRICS_H */
