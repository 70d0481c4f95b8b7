/*
 * report_events: report changes in the state of the cluster, as text or as
 * JSON.
 */
#ifndef CMD_RAFTCTL_MONITOR_REPORT_EVENTS_H
#define CMD_RAFTCTL_MONITOR_REPORT_EVENTS_H

#include "node_state_samples.h"

#define EVENTS_KEPT	64
#define EVENT_TEXT_MAX	512

enum event_output { EVENTS_DRAWN, EVENTS_AS_LINES, EVENTS_AS_JSON };

struct events {
	enum event_output output;
	/*
	 * The screen shows these recent events.  Event n is at n % EVENTS_KEPT.
	 */
	char kept[EVENTS_KEPT][EVENT_TEXT_MAX];
	size_t cnt;
	char quorum[EVENT_TEXT_MAX];	/* The last report on the quorum. */
	/* The last report on nodes that are cut off, or "" if none is. */
	char reach[EVENT_TEXT_MAX];
	uint64_t split_term;	/* The term of the last split vote. */
};

/* Report how a node has changed.  Call this before samples_update_node(). */
void	events_report_node(struct events *events, const struct samples *samples,
	    struct timeline *timeline, const struct sample *sample);

/*
 * Report how the cluster has changed.  Call this after samples_update_node().
 */
void	events_report_cluster(struct events *events,
    const struct samples *samples, const struct sample *sample);

#endif /* CMD_RAFTCTL_MONITOR_REPORT_EVENTS_H */
