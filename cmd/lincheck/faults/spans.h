/*
 * spans: pair each fault in a log of partsim with the verb that ended it.
 *
 * Spans serve pictures and summaries, never a verdict.  They follow nodes and
 * not links, so "heal n1 all" is taken to end every cut.
 */
#ifndef CMD_LINCHECK_SPANS_H
#define CMD_LINCHECK_SPANS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SPANS_NODES_MAX	64
#define SPAN_OPEN	INT64_MAX	/* The fault has not ended. */

struct span {
	int64_t from, until;		/* They are equal for a reset. */
	const char *verb;		/* Equal verbs have equal addresses. */
	char *text;
	unsigned int kinds;		/* These two say which verbs end it. */
	uint64_t nodes;
};

struct spans {				/* It begins zeroed. */
	struct span *list;		/* by their beginning */
	size_t cnt, cap;
	size_t first_open;		/* All before it have ended. */
	char *nodes[SPANS_NODES_MAX];
	size_t nodes_cnt;
};

/* Take the next verb of the log.  Returns true if it begins or ends faults. */
bool	spans_add_verb(struct spans *spans, int64_t at, const char *text);

/* After the last verb: add the offset to all times. */
void	spans_finish(struct spans *spans, int64_t offset);
void	spans_release(struct spans *spans);

#endif /* CMD_LINCHECK_SPANS_H */
