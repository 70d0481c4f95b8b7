/*
 * taker: take and settle messages.  This is the public header of the engine.
 *
 * At first the caller's thread runs the engine, and each function returns when
 * the server has answered.  After taker_set_demand() a background thread runs
 * it, and the functions only use the mailbox.
 */
#ifndef LIB_QUEUE_NATS_CONSUME_TAKER_H
#define LIB_QUEUE_NATS_CONSUME_TAKER_H

#include "hold_renewal.h"

/* Return q->taker, which is opened on first use, or NULL with errno. */
struct jet_taker *taker_get_or_open(struct jet *q);
/* Close the taker, and with it the queue's connection. */
void	taker_close(struct jet_taker *taker);

/* Move the available messages, if any, to taken.  Settle each of them later. */
int	taker_take_messages(struct jet_taker *taker, uint32_t group,
	    const struct queue_take *how, struct held_list *taken);
/*
 * Acknowledge or lease messages before their use, and wait for the server.  The
 * messages stay the caller's.
 */
int	taker_settle_before_use(struct jet_taker *taker,
	    struct held_list *messages);
/* Send the messages' dispositions.  The taker owns them even after an error. */
int	taker_settle_messages(struct jet_taker *taker,
	    struct held_list *messages);

/*
 * These five implement set_demand, has_pending_take, finish, wait and wait_fd
 * of ops.h.
 */
void	taker_set_demand(struct jet_taker *taker, uint64_t cnt);
bool	taker_has_pending_take(const struct jet_taker *taker);
int	taker_stop_thread_and_drain(struct jet_taker *taker);
int	taker_wait(struct jet_taker *taker, int fd, struct mono deadline);
int	taker_get_wait_fd(const struct jet_taker *taker);
/*
 * Have the background thread record that we feed another queue.  Return true
 * once it has done so.
 */
bool	taker_mark_chained_consumer(struct jet_taker *taker);
enum queue_hold_safety taker_get_hold_safety(struct jet_taker *taker,
	    const struct jet_held *held);

/*
 * Does the background thread run?  Then no other may talk to the server, and
 * callers use the three functions below instead.  The taker may be NULL.
 */
bool	taker_has_thread(const struct jet_taker *taker);
void	taker_set_deadline(struct jet_taker *taker, struct mono deadline);
void	taker_get_limits(struct jet_taker *taker, struct queue_limits *limits);
uint64_t taker_get_depth(struct jet_taker *taker);

#endif /* LIB_QUEUE_NATS_CONSUME_TAKER_H */
