/*
 * taker: the door of this folder, a consumer as the verbs see it.
 *
 * A stream runs the engine itself, and each call returns when the server has
 * answered.  After taker_want() a thread runs it, and calls only use the desk.
 */
#ifndef LIB_QUEUE_NATS_CONSUME_TAKER_H
#define LIB_QUEUE_NATS_CONSUME_TAKER_H

#include "hold.h"

/* Returns q->taker, which it opens if need be.  NULL: see errno. */
struct jet_taker *taker_get(struct jet *q);
void	taker_close(struct jet_taker *t);	/* closes q's line, too */

/* Move messages to taken, perhaps none.  Settle each one later. */
int	taker_take(struct jet_taker *t, uint32_t group,
	    const struct queue_take *how, struct held_list *taken);
/* Tell the server their fate, and wait; the messages stay the caller's. */
int	taker_tell(struct jet_taker *t, struct held_list *messages);
/* Tell the server their fate; the messages are taken, even on failure. */
int	taker_settle(struct jet_taker *t, struct held_list *messages);

/* These do what consume.h and ops.h say of the same names. */
void	taker_want(struct jet_taker *t, uint64_t cnt);
bool	taker_pending(const struct jet_taker *t);
int	taker_finish(struct jet_taker *t);
int	taker_wait(struct jet_taker *t, int fd, struct mono deadline);
int	taker_wait_fd(const struct jet_taker *t);
/* This is queue_announce_relay() while the thread runs. */
bool	taker_announce_relay(struct jet_taker *t);
enum queue_grip taker_grip(struct jet_taker *t, const struct jet_held *h);

/* While a thread talks to the server, no other may; t may be NULL. */
bool	taker_has_thread(const struct jet_taker *t);
void	taker_patience(struct jet_taker *t, struct mono deadline);
void	taker_limits(struct jet_taker *t, struct queue_limits *limits);
uint64_t taker_depth(struct jet_taker *t);

#endif /* LIB_QUEUE_NATS_CONSUME_TAKER_H */
