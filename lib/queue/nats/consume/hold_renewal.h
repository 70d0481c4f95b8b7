/*
 * hold_renewal: track the messages that we have received, and renew our holds
 * on them.
 *
 * The server redelivers a message if it receives nothing about it for ack-wait.
 * So a thread renews every hold, however long a command runs or a reader
 * stalls, and the server's answers show how long each hold is safe.
 *
 * The server stores a delivery with the time of the message, and only a renewal
 * with the present time.  After a restart or an election it therefore finds the
 * hold on an old message expired, unless that hold was renewed.  We call such a
 * hold backdated.  A killed server may also forget its latest deliveries
 * altogether.  No answer proves that a delivery or a renewal is stored, so
 * every strict hold is also guarded by its try note; see try_count_notes.c.
 */
#ifndef LIB_QUEUE_NATS_CONSUME_HOLD_RENEWAL_H
#define LIB_QUEUE_NATS_CONSUME_HOLD_RENEWAL_H

#include "lib/queue/nats/stream/stream.h"

/* How the message's try note records the present try. */
enum held_try {
	TRY_UNSTARTED,
	TRY_RESERVED,		/* A note exists, but does not count the try. */
	TRY_COUNTED,		/* The note counts the try. */
	TRY_FAILED,		/* The try counts, and its guard has ended. */
	TRY_WITHDRAWN,		/* A second note has undone the count. */
};

enum held_state {
	HELD_RENEWED,		/* It is ours while we renew the hold. */
	HELD_LEASED,		/* It is redelivered at leased_ns. */
	HELD_ACKNOWLEDGED,	/* qpop -m has acknowledged it early. */
};

/* A message that the server has delivered to us. */
struct jet_held {
	struct received *received;
	struct jet_delivery delivery;
	enum held_state state;
	enum held_try try;
	uint32_t attempt;	/* The number of this try, from 1. */
	bool has_try_note;
	uint64_t note_seq;	/* The number of that note, or 0. */
	bool had_due_note;	/* That note announced a due note. */
	bool guarded;		/* Our note keeps other workers away. */
	bool lost;		/* Another worker may be running it. */
	/* The last message that we had finished in its partition. */
	uint64_t previous_seq;
	bool may_be_out_of_order;
	int64_t leased_ns;	/* The wall time when its lease ends. */

	/* These members are set when the message is settled. */
	enum queue_disposition_kind disposition;
	int64_t due_ns;		/* When to redeliver it; 0 means now. */
	bool gets_due_note;	/* See retry_due_notes.h. */
	/*
	 * The details for its dead letter, which we own.  They are NULL if the
	 * message had no try left when it arrived.
	 */
	struct queue_disposition *death;

	STAILQ_ENTRY(jet_held) next;	/* The link in a struct held_list. */

	/* Only hold_renewal.c uses the members below. */
	TAILQ_ENTRY(jet_held) link;
	bool renewing;
	struct mono sent_at;	/* The earliest start of its ack-wait. */
	struct mono added_at;	/* When holds_add() got the message. */
};

struct held_list {
	STAILQ_HEAD(held_messages, jet_held) messages;
	size_t cnt;
};

void	held_list_init(struct held_list *list);
void	held_list_push(struct held_list *list, struct jet_held *held);
/* Remove and return the first message, or NULL if the list is empty. */
struct jet_held *held_list_pop(struct held_list *list);
/* Move the first cnt messages, or all that there are. */
void	held_list_move(struct held_list *to, struct held_list *from,
	    size_t cnt);

struct holds;

/* Start the thread that renews holds.  Return NULL without memory. */
struct holds *holds_open(struct jet *q);
/* Stop that thread.  Call this before the connection is closed. */
void	holds_stop_renewal_thread(struct holds *holds);
void	holds_close(struct holds *holds);
/* From now on a renewal counts only if we reach a majority of servers. */
void	holds_require_majority(struct holds *holds);

/*
 * Begin to hold a message, and on success take ownership of it.  If sent_at is
 * MONO_NEVER, the hold counts from now.  Return NULL without memory.
 */
struct jet_held *holds_add(struct holds *holds, struct received *received,
	    const struct jet_delivery *delivery, struct mono sent_at);
/*
 * Mark a strict hold as guarded.  If the message is old, renew the hold at
 * once, since it would not survive a restart of the server.
 */
void	holds_guard_and_renew_if_old(struct holds *holds, struct jet_held *held,
	    bool strict);
/* Call this before a NAK, because a renewal would undo its delay. */
void	holds_stop_renewing(struct holds *holds, struct jet_held *held);
/* Stop holding the message, and free it. */
void	holds_remove(struct holds *holds, struct jet_held *held);
/*
 * Return the message after held, the first if held is NULL, or NULL at the end.
 */
struct jet_held *holds_get_next(struct holds *holds, struct jet_held *held);

/*
 * Return how close the hold is to expiring.  Any thread may call this function
 * and the next, and neither blocks.
 */
enum queue_hold_safety holds_get_safety(const struct holds *holds,
	    const struct jet_held *held);
/*
 * Record the answer to a renewal.  word is the "PARTITION.TIME" of its subject.
 */
void	holds_confirm_renewal(struct holds *holds, const char *word);

#endif /* LIB_QUEUE_NATS_CONSUME_HOLD_RENEWAL_H */
