/* metrics: a view of the cluster, in the text format of Prometheus. */
#ifndef CMD_RAFTCTL_CLUSTER_METRICS_H
#define CMD_RAFTCTL_CLUSTER_METRICS_H

#include "cmd/raftctl/client/cluster_view.h"

/* healthy: the voters that count for the majority. */
void	metrics_print(const struct view *view, unsigned int voters,
    unsigned int healthy);
/* If the state of the cluster is not known, this is the only metric. */
void	metrics_print_known(bool known);

#endif /* CMD_RAFTCTL_CLUSTER_METRICS_H */
