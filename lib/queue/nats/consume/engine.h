/*
 * engine: bring as many messages to the desk as are wanted, and report the
 * fates that are left there.
 *
 *	requested -> arrived -> prepared -> ready -> in use -> settled
 *	  pull.c            round_trips.c   mailbox  caller  round_trips.c
 *
 * Messages are at all these stages at once.  One that is no longer wanted goes
 * back to the server, and is no try.
 */
#ifndef LIB_QUEUE_NATS_CONSUME_ENGINE_H
#define LIB_QUEUE_NATS_CONSUME_ENGINE_H

#include "mailbox.h"
#include "message_search.h"
#include "round_trips.h"

/* What becomes of a message that arrives while none is wanted. */
enum engine_mode {
	ENGINE_UNATTENDED,		/* the receiving thread returns it */
	ENGINE_BETWEEN_TAKES,		/* it is kept: the next take is near */
	ENGINE_BACKGROUND,		/* the engine's own thread returns it */
};

struct jet_engine {
	struct jet *q;
	struct desk *desk;
	struct holds *holds;
	_Atomic enum engine_mode mode;
	struct jet_listener listener;
	struct pull pull;
	struct search search;
	TAILQ_HEAD(errands, errand) errands;
	size_t preparing;		/* messages in ERRAND_PREPARE */
	struct mono limits_at;		/* q->read_at of the desk's limits */
	bool has_news;			/* the caller must be woken */

	/* These are copied from the desk at each step. */
	struct queue_take how;
	uint64_t wanted;		/* 0 after an error */
	size_t ready;
};

int	jet_engine_init(struct jet_engine *e, struct jet *q, struct desk *desk);
/* Give back what is still held, and close q's line. */
void	jet_engine_release(struct jet_engine *e);

/* Do all that needs no waiting.  Returns the time for the next step. */
struct mono jet_engine_step(struct jet_engine *e);
/* After a step: hold one dialogue with the server, or else sleep until then. */
void	jet_engine_wait(struct jet_engine *e, struct mono until);
/* After a step: is the server still to answer about some message? */
bool	jet_engine_is_busy(const struct jet_engine *e);
/* Forget the messages whose leases the caller has passed on. */
void	jet_engine_drop_leased(struct jet_engine *e);

#endif /* LIB_QUEUE_NATS_CONSUME_ENGINE_H */
