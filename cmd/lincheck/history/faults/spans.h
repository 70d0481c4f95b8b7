/*
 * spans: how long each fault in a log of partsim has lasted.
 *
 * A span owns directed links or nodes.  It ends when the last of them is
 * healed, or gets another fault of the same kind.  lib/netctl/change.h says
 * what each verb begins and ends.
 */
#ifndef CMD_LINCHECK_HISTORY_FAULTS_SPANS_H
#define CMD_LINCHECK_HISTORY_FAULTS_SPANS_H

#include "lib/netctl/netctl.h"

#define SPAN_OPEN	INT64_MAX	/* The fault has not ended. */

struct span {
	int64_t from, until;		/* They are equal for a reset. */
	enum netctl_verb verb;
	char *text;
	char *victims;			/* with commas; NULL for all nodes */
	double lag_ns;			/* It may delay a message this long. */
	size_t owned_cnt;
};

struct spans {				/* It begins zeroed. */
	struct span *list;		/* by their beginning */
	size_t cnt, cap;
	struct owners *owners;
};

/* Take the next verb of the log.  Returns true if it is about faults. */
bool	spans_add_verb(struct spans *spans, int64_t at, const struct netctl *c);

/* A server was started.  Returns true if its node had been killed. */
bool	spans_add_start(struct spans *spans, int64_t at, const char *node);

/* After the last verb: add the offset to all times. */
void	spans_finish(struct spans *spans, int64_t offset);
void	spans_release(struct spans *spans);

#endif /* CMD_LINCHECK_HISTORY_FAULTS_SPANS_H */
