/*
 * stall_warning: notice that all output of -k has waited long for the retry of
 * one message, while no new message was taken.  missing_results.h then tells
 * the user.
 */
#ifndef CMD_QPOP_RUN_OUTPUT_STALL_WARNING_H
#define CMD_QPOP_RUN_OUTPUT_STALL_WARNING_H

#include "cmd/qpop/run/delivery/source_queue.h"

/* A stall starts zeroed. */
struct stall {
	bool has_begun;
	uint64_t seq;
	struct mono report_at;
};

/*
 * Call this when a slot is free, but the first job of -k waits with this
 * message.
 */
void	stall_warn_if_overdue(struct stall *stall,
	    const struct delivery *waiting);

/* Reset the stall, because a new message was taken. */
void	stall_reset_timer(struct stall *stall);

#endif /* CMD_QPOP_RUN_OUTPUT_STALL_WARNING_H */
