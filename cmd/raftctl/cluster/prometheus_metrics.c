/*
 * prometheus_metrics: print the gauges of status --metrics.  Unknown values are
 * left out.
 */

#include "prometheus_metrics.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/raft/limits.h"

static const struct field {
	const char *name, *help, *info_name;
	double divisor;
} fields[] = {
	{ "is_leader", "Whether the node leads and serves", "serving", 1 },
	{ "term", "The term of the node", "term", 1 },
	{ "commit_index", "The last committed entry", "commit", 1 },
	{ "applied_index", "The last applied entry", "applied", 1 },
	{ "fsync_p99_seconds", "The time of 99 in 100 disk writes",
	    "fsync_p99_us", 1e6 },
	{ "disk_full", "Whether free space is below the reserve", "disk_full",
	    1 },
	{ "keys", "The keys that are stored", "keys", 1 },
	{ "data_bytes", "The data that counts for the quota", "bytes", 1 },
	{ "connections", "The connections that can ask", "connected_clients",
	    1 },
	{ "accepts_plain", "Whether the peer port needs no key", "peer_plain",
	    1 },
	{ "certificate_expiry_timestamp_seconds",
	    "When the certificate for clients ends", "certificate_expiry", 1 },
};

static void
print_metric_header(const char *name, const char *help)
{
	printf("# HELP raft_%s %s.\n# TYPE raft_%s gauge\n", name, help, name);
}

static void
print_cluster_metric(const char *name, const char *help, int64_t value)
{
	print_metric_header(name, help);
	printf("raft_%s %" PRId64 "\n", name, value);
}

static void
print_node_metric(const char *name, uint64_t id, const char *number,
    double divisor)
{
	if (number != NULL && number[0] != '\0')
		printf("raft_%s{node=\"n%" PRIu64 "\"} %.15g\n", name, id,
		    strtod(number, NULL) / divisor);
}

void
metrics_print_status_known(bool known)
{
	print_cluster_metric("status_known", "Whether the nodes could be asked",
	    known);
}

void
metrics_print(const struct view *view, unsigned int voters,
    unsigned int healthy)
{
	char buffer[128];

	print_cluster_metric("has_leader", "Whether a leader serves",
	    view->has_leader);
	print_cluster_metric("quota_bytes", "The limit of the data",
	    FSM_STATE_MAX);
	print_cluster_metric("healthy_voters",
	    "The voters that count for a majority", healthy);
	if (voters > 0) {
		print_cluster_metric("voters", "The members with a vote",
		    voters);
		print_cluster_metric("quorum", "The voters that are a majority",
		    voters / 2 + 1);
	}
	print_metric_header("up", "Whether the node answers");
	for (size_t i = 0; i < view->cnt; i++)
		print_node_metric("up", view->ids[i], view->info[i] != NULL ||
		    view->why[i] == node_too_old ? "1" : "0", 1);
	print_metric_header("lag_entries",
	    "How far the node is behind the leader");
	for (size_t i = 0; i < view->cnt; i++) {
		int64_t lag = view_get_lag(view, i);

		if (lag < 0)
			continue;
		(void)snprintf(buffer, sizeof(buffer), "%" PRId64, lag);
		print_node_metric("lag_entries", view->ids[i], buffer, 1);
	}
	for (size_t f = 0; f < sizeof(fields) / sizeof(fields[0]); f++) {
		print_metric_header(fields[f].name, fields[f].help);
		for (size_t i = 0; i < view->cnt; i++)
			if (view->info[i] != NULL)
				print_node_metric(fields[f].name, view->ids[i],
				    info_get_field(view->info[i]->str,
				    fields[f].info_name, buffer,
				    sizeof(buffer)), fields[f].divisor);
	}
}
