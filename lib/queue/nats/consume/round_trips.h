/*
 * round_trips: the requests that messages need before and after they are used.
 *
 * Before, we check their order, read their tries, and count this try.
 * Afterwards we store a dead letter or correct the count, send the ACK or NAK,
 * and note a long wait.
 *
 * A struct round_trips takes some messages through these steps, and any number
 * of them run at once.  Most steps are calls of request_retry.c that do not
 * block.  Two rare ones do, and wait for round_trips_run_blocking_step().
 */
#ifndef LIB_QUEUE_NATS_CONSUME_ROUND_TRIPS_H
#define LIB_QUEUE_NATS_CONSUME_ROUND_TRIPS_H

#include "hold_renewal.h"

enum trips_kind {
	TRIPS_PREPARE,
	TRIPS_SETTLE,
	TRIPS_PUT_BACK,		/* The caller never saw these messages. */
	TRIPS_SETTLE_EARLY,	/* qpop -m and -l settle before the use. */
};

enum trips_step {
	STEP_CHECK_ORDER, STEP_VERIFY_ORDER, STEP_DETECT_DUE,
	STEP_READ_TRIES, STEP_COUNT_TRIES,
	STEP_STORE_DEAD, STEP_CORRECT_TRIES, STEP_ACK_OR_NAK, STEP_NOTE_DUE,
	STEP_IGNORE_ERROR,		/* A missing due note is no error. */
	STEP_END,
};

struct round_trips {
	TAILQ_ENTRY(round_trips) link;	/* The engine uses this link. */
	enum trips_kind kind;
	enum trips_step step;		/* The step that begins next. */
	struct jet *q;
	struct holds *holds;
	const struct queue_take *how;
	struct jet_call call;		/* The call of the present step. */
	/* The partition of each request of STEP_ACK_OR_NAK. */
	uint16_t parts[JET_PARTS_MAX + 1];
	size_t cnt;
	struct jet_held *held[];
};

/*
 * Take the first cnt messages from the list, or return NULL without memory.
 * Messages that are settled together must all be acknowledged, or all be put
 * back; a dead letter goes alone.  The caller sets q, holds and how, and frees
 * the result.
 */
struct round_trips *round_trips_open(enum trips_kind kind,
	    struct held_list *list, size_t cnt);

enum trips_progress { TRIPS_WAITING, TRIPS_MUST_BLOCK, TRIPS_ENDED };
/*
 * Begin the steps that are possible now.  After TRIPS_ENDED, the member call
 * has the result.
 */
enum trips_progress round_trips_advance(struct round_trips *trips);
/* Carry out the step that caused TRIPS_MUST_BLOCK, and wait for its end. */
void	round_trips_run_blocking_step(struct round_trips *trips);

/* Has the message used up its tries?  This is known after TRIPS_PREPARE. */
bool	held_has_no_tries_left(const struct queue_take *how,
	    const struct jet_held *held);

/* Send the ACK or NAK for one message.  reply may be NULL. */
int	held_send_ack_or_nak(struct jet *q, const struct jet_held *held,
	    const char *reply);

#endif /* LIB_QUEUE_NATS_CONSUME_ROUND_TRIPS_H */
