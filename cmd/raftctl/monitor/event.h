/* event: the changes on a board, in words or as JSON. */
#ifndef CMD_RAFTCTL_MONITOR_EVENT_H
#define CMD_RAFTCTL_MONITOR_EVENT_H

#include "samples.h"

#define EVENTS_KEPT	64
#define EVENT_TEXT_MAX	512

enum event_output { EVENTS_DRAWN, EVENTS_AS_LINES, EVENTS_AS_JSON };

struct events {
	enum event_output output;
	/* Lines for the screen; number n is at n % EVENTS_KEPT. */
	char kept[EVENTS_KEPT][EVENT_TEXT_MAX];
	size_t cnt;
	char quorum[EVENT_TEXT_MAX];	/* as it was last reported */
	char reach[EVENT_TEXT_MAX];	/* the same; "" if no node is cut off */
	uint64_t split_term;		/* of the last split vote */
};

/* Report how the sample differs from its lane, before samples_update_node(). */
void	events_report_node(struct events *events, const struct samples *samples,
	    struct timeline *timeline, const struct sample *sample);

/* Report what has changed for the cluster as a whole, after samples_update_node(). */
void	events_report_cluster(struct events *events,
    const struct samples *samples, const struct sample *sample);

#endif /* CMD_RAFTCTL_MONITOR_EVENT_H */
