/*
 * hold: messages that we have, and that the server waits for.
 *
 * The server gives a message to others when it has heard nothing about it for
 * ack-wait.  So a thread renews every hold, however long a command runs or a
 * reader does not read, and the server's answers show how long each is safe.
 *
 * The server stores a delivery with the time of the message, and only a renewal
 * with the present time.  After a restart or an election it therefore finds the
 * hold on an old message expired, unless that hold was renewed.  We call such a
 * hold backdated.  A killed server may also forget its latest deliveries
 * altogether.  No answer tells that a delivery or a renewal is stored, so every
 * strict hold is also guarded by the note of its try; see try_notes.c.
 */
#ifndef LIB_QUEUE_NATS_CONSUME_HOLD_H
#define LIB_QUEUE_NATS_CONSUME_HOLD_H

#include "lib/queue/nats/stream/stream.h"

enum held_try {				/* what the server knows of this try */
	TRY_UNSTARTED,
	TRY_RESERVED,			/* a note only guards it */
	TRY_COUNTED,			/* a note counts it */
	TRY_FAILED,			/* a note counts it, and is no guard */
	TRY_WITHDRAWN,			/* a second note has taken that back */
};

enum held_state {
	HELD_RENEWED,			/* it is ours while we renew the hold */
	HELD_LEASED,			/* it comes again at leased_ns */
	HELD_ACKNOWLEDGED,		/* -m: the server has forgotten it */
};

struct jet_held {
	struct line_msg *m;
	struct jet_reply r;
	enum held_state state;
	enum held_try try;
	uint32_t attempt;		/* the number of this try, from 1 */
	bool noted;			/* the server has a note of its tries */
	uint64_t note_seq;		/* Its last try note, or 0. */
	bool had_due_note;		/* That note announced a due note. */
	bool guarded;			/* that note keeps other workers off */
	bool lost;			/* another worker may be running it */
	uint64_t after;			/* we had finished this one before it */
	bool doubted;			/* it may have overtaken a message */
	int64_t leased_ns;		/* by the wall clock; 0: no lease */

	/* Its outcome, once it is settled. */
	enum queue_fate_kind fate;
	int64_t due_ns;			/* when it comes again; 0: at once */
	bool gets_due_note;		/* See due_notes.h. */
	struct queue_fate *death;	/* malloc'd; NULL: it had no try left */

	STAILQ_ENTRY(jet_held) next;	/* in a struct held_list */

	/* These belong to hold.c. */
	TAILQ_ENTRY(jet_held) link;
	bool renewing;
	struct mono sent_at;		/* the server's wait began no earlier */
	struct mono listed_at;		/* when holds_add() got it */
};

struct held_list {
	STAILQ_HEAD(held_messages, jet_held) messages;
	size_t cnt;
};

void	held_list_init(struct held_list *list);
void	held_list_push(struct held_list *list, struct jet_held *h);
struct jet_held *held_list_pop(struct held_list *list);	/* NULL: empty */
/* Move the first cnt messages, or all that there are. */
void	held_list_move(struct held_list *to, struct held_list *from,
	    size_t cnt);

struct holds;

struct holds *holds_open(struct jet *q);	/* NULL: ENOMEM */
void	holds_stop(struct holds *holds);	/* before the line is closed */
void	holds_close(struct holds *holds);
/* From now on a renewal counts only if we reach a majority of servers. */
void	holds_need_majority(struct holds *holds);

/* m is taken on success.  MONO_NEVER for sent_at means now.  NULL: ENOMEM. */
struct jet_held *holds_add(struct holds *holds, struct line_msg *m,
	    const struct jet_reply *r, struct mono sent_at);
/* Guard the new hold if it is strict, and renew it at once if backdated. */
void	holds_send_first_renewal(struct holds *holds, struct jet_held *h,
	    bool strict);
/* Call this before a NAK, because a renewal would undo its delay. */
void	holds_stop_renewing(struct holds *holds, struct jet_held *h);
void	holds_remove(struct holds *holds, struct jet_held *h);	/* frees it */
/* The message after h, or the first if h is NULL; NULL at the end. */
struct jet_held *holds_next(struct holds *holds, struct jet_held *h);

/* Any thread may call these two, and they never block. */
enum queue_grip holds_grip(const struct holds *holds, const struct jet_held *h);
/* The server has answered a renewal; word is the subject after "INBOX.h". */
void	holds_confirm(struct holds *holds, const char *word);

#endif /* LIB_QUEUE_NATS_CONSUME_HOLD_H */
