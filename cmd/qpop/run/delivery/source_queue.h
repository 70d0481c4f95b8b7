/*
 * source_queue: one queue from which commands get their messages.
 *
 * Dispositions are collected, and are written with the next take, so that a job
 * costs one transaction.  A thread makes claims durable while their commands
 * start, so that a try counts even if it brings the machine down.
 *
 * Errors:  a failure of the queue is printed, and sets consumer->status.
 */
#ifndef CMD_QPOP_RUN_DELIVERY_SOURCE_QUEUE_H
#define CMD_QPOP_RUN_DELIVERY_SOURCE_QUEUE_H

#include "delivery.h"
#include "outcome_tally.h"
#include "sync_thread.h"
#include "cmd/qpop/qpop.h"
#include "lib/json/json.h"

struct source {
	struct consumer *consumer;
	struct tally tally;
	uint64_t in_hand;	/* Taken messages that are not yet collected. */
	struct pending pending;		/* These wait for safe output. */
	size_t pending_messages_cnt;
	size_t pending_takes_cnt;
	struct deliveries decided;	/* These are ready to be settled. */
	struct buf dispositions;	/* Each settling reuses this memory. */
	struct sync_thread *sync_thread;
	struct mono sync_at;	/* The time of the next sync. */
	struct json_writer json;
};

/* The consumer stays the caller's. */
void	source_init(struct source *source, struct consumer *consumer);
/*
 * Wait until all dispositions are durable.  Only the tally is of use
 * afterwards.
 */
void	source_sync_at_exit(struct source *source);
void	source_release(struct source *source);

/*
 * Write the collected dispositions, and take messages into the empty list.  The
 * caller sets max_messages, max_bytes, holder and done_below in how.  Returns
 * false if the queue has nothing now; after true, the list is empty if all
 * messages were damaged.  The bytes of a command's single message last until
 * the queue is next used, except under -k.
 */
bool	source_take(struct source *source, struct queue_take *how,
	    struct deliveries *taken);

/* Set delivery->end from delivery->facts.  Call this after adding a fact. */
void	source_decide_disposition(struct delivery *delivery);

/* Forget the delivery's last try, as if no command had seen the message. */
void	source_reset_try(struct delivery *delivery);

/*
 * Take over a delivery whose disposition is set and whose output is written,
 * and remove it from its list.  An acknowledgement waits until that output is
 * safe; the slot is free meanwhile, but the key is not.  If the sink fails, the
 * message returns to the queue without a counted try.
 */
void	source_submit_disposition(struct delivery *delivery,
	    struct deliveries *list);

/* Should qpop take no message until more output is safe? */
bool	source_has_too_many_pending(const struct source *source);

/* Put back, even with -m, all these messages, which no command has seen. */
void	source_put_back_unstarted(struct deliveries *list);

/* Write the collected dispositions, and start a sync if one is due. */
void	source_flush_dispositions(struct source *source);

/* Has an administrator ended our claim on any of these messages? */
bool	source_is_revoked(const struct delivery *delivery);
bool	source_any_revoked(const struct deliveries *list);

/*
 * Return the safety of the least safe hold on these messages.  Warn once of
 * each lost hold, and with --strict-hold of each unsafe one.
 */
enum queue_hold_safety source_find_weakest_hold(const struct deliveries *list);

/* The claim that holds the message. */
const struct queue_claim *source_claim_of(const struct delivery *delivery);

/* The queue's attributes, as overridden by -r and -B. */
struct queue_limits source_read_limits(const struct source *source);

/* Append each message as a command reads it.  Returns -1 if that fails. */
int	source_format_record(const struct delivery *delivery, struct buf *out);

/* Return the reason that the delivery's dead letter shows. */
const char *source_name_failure(const struct delivery *delivery);

/* Print "message SEQ: ...", and with --first the name of the queue before. */
void	source_warn_of_message(const struct source *source, uint64_t seq,
	    const char *format, ...) __attribute__((format(printf, 3, 4)));

/* Has a message failed here that no consumer has finished since? */
bool	source_has_failures(struct source *source);

#endif /* CMD_QPOP_RUN_DELIVERY_SOURCE_QUEUE_H */
