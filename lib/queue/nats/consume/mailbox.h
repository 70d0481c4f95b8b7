/*
 * mailbox: all that passes between the caller of consume.h and the engine.
 *
 * Threads: the two may be different threads.  Each holds the lock to use the
 *          members, and never talks to the server meanwhile.
 */
#ifndef LIB_QUEUE_NATS_CONSUME_MAILBOX_H
#define LIB_QUEUE_NATS_CONSUME_MAILBOX_H

#include <pthread.h>

#include "hold.h"

struct desk_death {			/* a message had no try left */
	uint64_t seq;
	uint32_t tries;
};

struct desk {
	pthread_mutex_t lock;
	int news_fd;			/* an eventfd that wakes the caller */

	/* The caller writes these. */
	uint32_t group;			/* 0 before the first take */
	struct queue_take how;		/* of the last take */
	struct mono patience;		/* of the last take */
	uint64_t wanted;		/* messages that it could use now */
	struct held_list settled;	/* messages that it has finished with */
	struct held_list told;		/* for ERRAND_TELL; it keeps these */
	bool is_relay;			/* see queue_announce_relay() */
	bool quit;			/* the engine's thread is to end */

	/* The engine writes these. */
	struct held_list ready;		/* messages to take */
	bool empty;			/* the server has no others for us */
	bool told_all;			/* ERRAND_TELL has ended */
	bool told_relay;		/* is_relay has been passed on */
	uint64_t depth;			/* of the group, at the last look */
	struct queue_limits limits;
	struct buf deaths;		/* a series of struct desk_death */
	struct buf warnings;		/* texts, each with its NUL */
	int errnum;			/* the first error, or 0 */
	char why[QUEUE_WHY_MAX];
};

static inline void
desk_lock(struct desk *desk)
{
	(void)pthread_mutex_lock(&desk->lock);
}

static inline void
desk_unlock(struct desk *desk)
{
	(void)pthread_mutex_unlock(&desk->lock);
}

#endif /* LIB_QUEUE_NATS_CONSUME_MAILBOX_H */
