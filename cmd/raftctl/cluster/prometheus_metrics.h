/*
 * prometheus_metrics: a view of the cluster, in the text format of Prometheus.
 */
#ifndef CMD_RAFTCTL_CLUSTER_PROMETHEUS_METRICS_H
#define CMD_RAFTCTL_CLUSTER_PROMETHEUS_METRICS_H

#include "cmd/raftctl/client/cluster_view.h"

/* Print all metrics.  healthy is the number of voters that can be relied on. */
void	metrics_print(const struct view *view, unsigned int voters,
    unsigned int healthy);

/*
 * Print whether the cluster's state is known.  If it is not, the caller prints
 * no other metric.
 */
void	metrics_print_status_known(bool known);

#endif /* CMD_RAFTCTL_CLUSTER_PROMETHEUS_METRICS_H */
