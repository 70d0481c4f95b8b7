/*
 * gate: where a job's acknowledgement waits until its output is safe.
 *
 * If a qpush reads our output, a job that has succeeded waits here for the
 * confirmation.  Its slot is free meanwhile, but its key is not.  If qpush
 * fails, the message returns to the queue without a counted try.
 */
#ifndef CMD_QPOP_RUN_GATE_H
#define CMD_QPOP_RUN_GATE_H

#include "cmd/qpop/sink/chain/chain.h"
#include "cmd/qpop/qpop.h"
#include "delivery.h"

/* Each take for a command keeps descriptors open while it waits. */
#define GATE_COMMANDS_MAX	32U

struct gate {
	struct chain_link link;
	struct deliveries waiting;
	size_t messages_cnt;
	size_t takes_cnt, takes_max;
	bool sees_all_output;	/* No write of a job can fail unnoticed. */
	bool is_watching;	/* News from qpush ends a sleep in events.h. */
	bool has_news;
};

void	gate_init(struct gate *gate, const struct consumer *consumer);
void	gate_release(struct gate *gate);

/*
 * Take over a delivery whose fate is set and whose output is written, and
 * remove it from its list.  If it need not wait, only return false.
 */
bool	gate_admit(struct gate *gate, struct delivery *delivery,
	    struct deliveries *list);

/* Append the deliveries whose wait is over to the list. */
void	gate_let_pass(struct gate *gate, struct deliveries *passed);

bool	gate_is_empty(const struct gate *gate);

/* Should qpop take no message until some have passed? */
bool	gate_is_crowded(const struct gate *gate);

/* The time by which gate_let_pass() must be called again, or MONO_NEVER. */
struct mono gate_deadline(const struct gate *gate);

#endif /* CMD_QPOP_RUN_GATE_H */
