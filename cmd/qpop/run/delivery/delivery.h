/*
 * delivery: one message, from the moment it is taken until it is settled.
 *
 * source_queue.c makes it, a slot gives it to a command, job_end.c decides its
 * disposition, and source_queue.c settles and frees it.  It is always on one
 * list, which may be that of pending_acks.h.
 *
 * Most large batches succeed as a whole, and a delivery for each line would be
 * most of their cost.  So a delivery can be a bundle: it also represents the
 * messages with the next numbers, which share its facts and its end.  A bundle
 * is split before its messages are treated differently.
 */
#ifndef CMD_QPOP_RUN_DELIVERY_DELIVERY_H
#define CMD_QPOP_RUN_DELIVERY_DELIVERY_H

#include <sys/queue.h>

#include "cmd/qpop/job_end.h"
#include "cmd/qpop/pending_acks.h"
#include "lib/base/buf.h"
#include "lib/qpipe/snooze_ticket.h"
#include "lib/queue/queue.h"

#define DELIVERY_SMALL_MAX	128U

struct delivery {
	TAILQ_ENTRY(delivery) link;
	struct source *source;
	struct batch *batch;	/* The messages that were taken with it. */
	struct queue_message message;	/* In a bundle, this is the first. */
	size_t messages_cnt;	/* This exceeds 1 only in a bundle. */
	struct buf bundled;	/* Each further payload, after its length. */
	void *bytes;		/* Our copy of a large message, or NULL. */
	bool suspect;		/* It may crash a worker, so it runs alone. */
	bool warned_of_hold;	/* We have reported its unrenewed hold. */
	struct snooze_wait snooze;
	/* The size of the worker's stderr when the message was sent. */
	off_t stderr_from;

	/* These are set while a worker has the message. */
	struct {
		uint64_t tag;
		struct mono at;
		uint64_t start, end;	/* Its offsets in the worker's input. */
		/* Earlier messages were unanswered when it was sent. */
		bool waited_for_others;
		LIST_ENTRY(delivery) same_hash;
	} sent;

	/* These describe how the work on the message has ended. */
	struct job_facts facts;
	struct job_end end;	/* Set by source_decide_disposition() only. */
	char reason[32];	/* The reason for a dead letter, or "". */
	char *long_reason;	/* All of a reason that is longer, or NULL. */
	unsigned char *output;	/* The stderr for a dead letter, or NULL. */
	size_t output_len;
	int64_t due_ns;		/* When to retry; see queue_due_after(). */
	struct sink_output printed;	/* The facts about its stdout. */
	struct pending_item pending;	/* Its output is not yet safe. */

	/* Our copy of a small message, or the start of a dropped payload. */
	char small[DELIVERY_SMALL_MAX];
};

TAILQ_HEAD(deliveries, delivery);

/* A position among the payloads of one delivery.  It starts zeroed. */
struct payload_cursor {
	const void *data;
	size_t len;
	size_t read_cnt;
	size_t next_offset;
};

/* Return a delivery for one message, with all other fields zeroed. */
struct delivery *delivery_make(void);

/* Copy the message's bytes, which belong to the queue until then. */
void	delivery_copy_message_bytes(struct delivery *delivery);
void	delivery_drop_bytes(struct delivery *delivery);

/*
 * Return ": " and the start of a payload, or "" if stderr is not a terminal.
 * whole is the payload's length.  start is NULL if the payload was dropped.
 */
const char *delivery_preview_payload(const struct delivery *delivery,
	    const char *start, size_t whole);

/* End a delivery whose message cannot be passed to the command. */
void	delivery_mark_refused(struct delivery *delivery, const char *reason);

/* Move the delivery from one list to the end of another. */
void	delivery_move_to_list(struct delivery *delivery,
	    struct deliveries *from, struct deliveries *to);
void	delivery_free(struct delivery *delivery);

/* Count the messages, including those in bundles. */
size_t	deliveries_count_messages(const struct deliveries *list);

/* --- bundles -------------------------------------------------------------- */

/*
 * Add a message to the delivery, without its key, id and times.  Returns false
 * if the message needs a delivery of its own.
 */
bool	delivery_try_add_message(struct delivery *delivery,
	    const struct queue_message *message);

/* Move the cursor to the next payload.  Returns false after the last one. */
bool	delivery_next_payload(const struct delivery *delivery,
	    struct payload_cursor *cursor);
size_t	delivery_measure_payloads(const struct delivery *delivery);

/* Give each message its own delivery, at the same place in the list. */
void	delivery_unbundle(struct delivery *delivery, struct deliveries *list);
void	deliveries_unbundle(struct deliveries *list);

#endif /* CMD_QPOP_RUN_DELIVERY_DELIVERY_H */
