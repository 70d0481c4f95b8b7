/*
 * time_spans: how long each fault in a log of partsim has lasted.
 *
 * A span owns directed links or nodes.  It ends when the last of them is
 * healed, or gets another fault of the same kind.  lib/netctl/fault_change.h
 * says what each verb begins and ends.
 */
#ifndef CMD_LINCHECK_HISTORY_FAULTS_TIME_SPANS_H
#define CMD_LINCHECK_HISTORY_FAULTS_TIME_SPANS_H

#include "lib/netctl/netctl.h"

#define SPAN_OPEN	INT64_MAX	/* The fault has not ended. */

struct span {
	/*
	 * The start and end of the fault; equal for an instant, such as a
	 * reset.
	 */
	int64_t from, until;
	enum netctl_verb verb;
	char *text;
	/* The names of the affected nodes, with commas, or NULL for all. */
	char *victims;
	/* The fault may delay a message by this much. */
	double lag_ns;
	/* The number of links and nodes on which the fault is still active. */
	size_t owned_cnt;
};

/* The caller must zero this struct before its first use. */
struct spans {
	struct span *list;		/* Sorted by start time. */
	size_t cnt, cap;
	struct owners *owners;
};

/*
 * Apply the next verb of the log.  Return true if it can begin or end a fault.
 */
bool	spans_apply_command(struct spans *spans, int64_t at,
	    const struct netctl *command);

/* Record the start of a server.  Return true if its node had been killed. */
bool	spans_record_server_start(struct spans *spans, int64_t at,
	    const char *node);

/* Finish the spans after the last verb, and add the offset to all times. */
void	spans_finish(struct spans *spans, int64_t offset);
void	spans_release(struct spans *spans);

#endif /* CMD_LINCHECK_HISTORY_FAULTS_TIME_SPANS_H */
