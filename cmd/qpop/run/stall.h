/*
 * stall: notice that all output of -k has waited long for the retry of one
 * message, while no new message was taken.  missing.h then tells the user.
 */
#ifndef CMD_QPOP_RUN_STALL_H
#define CMD_QPOP_RUN_STALL_H

#include "source.h"

/* A stall starts zeroed. */
struct stall {
	bool has_begun;
	uint64_t seq;
	struct mono report_at;
};

/* A slot is free, and the first job in the line waits with this message. */
void	stall_watch(struct stall *stall, const struct delivery *waiting);

/* A new message was taken. */
void	stall_end(struct stall *stall);

#endif /* CMD_QPOP_RUN_STALL_H */
