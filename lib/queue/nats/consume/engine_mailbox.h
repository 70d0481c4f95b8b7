/*
 * engine_mailbox: the data that the caller of consume.h and the engine
 * exchange.
 *
 * The two may be different threads.  Each holds the lock to use the members,
 * and never talks to the server meanwhile.
 */
#ifndef LIB_QUEUE_NATS_CONSUME_ENGINE_MAILBOX_H
#define LIB_QUEUE_NATS_CONSUME_ENGINE_MAILBOX_H

#include <pthread.h>

#include "hold_renewal.h"

/*
 * A report that a message arrived with no try left, and is now a dead letter.
 */
struct mailbox_death {
	uint64_t seq;
	uint32_t tries;
};

struct mailbox {
	pthread_mutex_t lock;
	int news_fd;		/* This eventfd wakes the caller. */

	/* The caller writes these. */
	uint32_t group;		/* This is 0 before the first take. */
	struct queue_take how;	/* The options of the last take. */
	struct mono patience;	/* The deadline of the last take. */
	uint64_t wanted;	/* How many messages the caller could use. */
	/* Messages that the caller has finished with. */
	struct held_list settled;
	/* Messages to acknowledge or lease before the caller uses them. */
	struct held_list early;
	bool is_chained;	/* The caller feeds another queue. */
	bool quit;		/* The engine's thread must end. */

	/* The engine writes these. */
	struct held_list ready;	/* Messages that the caller can take. */
	bool empty;		/* The server has no more for us now. */
	bool is_early_done;	/* TRIPS_SETTLE_EARLY has ended. */
	bool is_chain_recorded;	/* is_chained was sent to the server. */
	uint64_t depth;		/* The group's last known depth. */
	struct queue_limits limits;
	struct buf deaths;	/* An array of struct mailbox_death. */
	struct buf warnings;	/* Strings, each with its NUL. */
	int errnum;		/* The first error, or 0. */
	char why[QUEUE_ERROR_MAX];
};

static inline void
mailbox_lock(struct mailbox *mailbox)
{
	(void)pthread_mutex_lock(&mailbox->lock);
}

static inline void
mailbox_unlock(struct mailbox *mailbox)
{
	(void)pthread_mutex_unlock(&mailbox->lock);
}

#endif /* LIB_QUEUE_NATS_CONSUME_ENGINE_MAILBOX_H */
