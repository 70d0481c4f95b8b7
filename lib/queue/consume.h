/*
 * consume: take messages from a queue that queue.h has opened, and settle them.
 *
 * Without its checks for -1, a consumer does this:
 *
 *	struct queue_take how = { .taker = QUEUE_STREAM,
 *	    .max_messages = 100, .max_bytes = 65536 };
 *	struct queue_claim *claim = queue_claim_open();
 *	struct queue_message m;
 *	uint32_t group;
 *	int64_t again_ns;
 *
 *	queue_find_group(q, "main", &group);
 *	while (queue_take(q, group, &how, claim, &again_ns) == 1) {
 *		while (queue_claim_next(q, claim, &m) == 1)
 *			... use m.payload and m.payload_len
 *		queue_settle(q, claim, UINT64_MAX);	... acknowledge them
 *		queue_claim_release(claim);
 *	}
 *	queue_sync(q);
 *	queue_claim_close(claim);
 *
 * A claim has the messages of one take.  They are in flight, and no other
 * consumer of the group gets them, until they are settled: acknowledged, put
 * back, or made dead letters.  If the claim's holder dies first, they are
 * delivered again.  To wait for more messages, see queue_wait().
 *
 * Units, errors and threads are those of queue.h.
 */
#ifndef LIB_QUEUE_CONSUME_H
#define LIB_QUEUE_CONSUME_H

#include "queue.h"

/* --- taking -------------------------------------------------------------- */

struct queue_claim;
struct queue_holder;

/* Return an empty claim, for any number of takes; or NULL with ENOMEM. */
struct queue_claim *queue_claim_open(void);
void	queue_claim_close(struct queue_claim *claim);	/* NULL is allowed. */

/*
 * Empty the claim for the next take, even if it is settled.  Unsettled messages
 * stay in flight while their holder lives.
 */
void	queue_claim_release(struct queue_claim *claim);

/* Only a stream gets several messages of a key at a time. */
enum queue_taker {
	QUEUE_STREAM,		/* The process itself holds the claim. */
	/* The claim has no holder, and ends after lease_ns. */
	QUEUE_LEASE,
	QUEUE_COMMAND,		/* A command is started for the claim. */
	QUEUE_WORKER,		/* One command gets one claim after another. */
};

/* Set the first three fields.  The others may be 0. */
struct queue_take {
	enum queue_taker taker;
	uint64_t max_messages;		/* This must be at least 1. */
	uint64_t max_bytes;	/* The first message may exceed this limit. */
	unsigned int part, parts;	/* As in qpop -p; 0 means all keys. */
	bool in_order;		/* See queue_begin_retry() for this mode. */
	bool at_most_once;		/* The take acknowledges, durably. */

	/*
	 * With in_order, in a directory: the holder's messages below this
	 * number are done but not yet settled, so their keys block no others.
	 * The caller must not acknowledge a later message and then put one of
	 * these back.
	 */
	uint64_t done_below;

	/* This field is only for QUEUE_STREAM. */
	bool may_give_way;	/* The caller waits if queue_is_throttled(). */

	/* This field is only for QUEUE_LEASE, and must otherwise be 0. */
	int64_t lease_ns;

	/*
	 * The rest is for a command or worker, whose take counts as an attempt.
	 */
	/* If this is NULL, the claim gets a holder of its own. */
	struct queue_holder *holder;
	bool retry_alone;		/* A take may end after one retry. */
	bool strict_hold;	/* The caller obeys queue_hold_safety(). */
	/*
	 * The take makes a dead letter of a message that has had this many
	 * tries, and then calls died, unless that is NULL.  0 means no limit.
	 */
	uint64_t tries;
	void (*died)(void *arg, uint64_t seq, uint32_t tries);
	void *arg;
};

/*
 * Take messages into an empty claim, and return 1.  Return 0 if none can be
 * taken now, as in a paused queue.  *again_ns is then the time at which a
 * delayed message is due, or 0; pass it to queue_wait().
 */
int	queue_take(struct queue *q, uint32_t group,
	    const struct queue_take *how, struct queue_claim *claim,
	    int64_t *again_ns);

/*
 * Read the claim's next message.  Return 1, or 0 after the last.  The pointers
 * in m last until the next call on q.  A damaged message is skipped.
 */
int	queue_claim_next(struct queue *q, struct queue_claim *claim,
	    struct queue_message *m);

/* Count the claim's unsettled messages, including the damaged ones. */
uint64_t queue_claim_size(const struct queue_claim *claim);

/*
 * Count the damaged messages that were skipped since the last call, and set
 * *first to the number of the first.  Only one process learns of each.
 */
uint64_t queue_count_skipped(struct queue *q, uint64_t *first);

/*
 * Did the last queue_take() give nothing only for the moment?  The cause is the
 * attribute rate, a full disk on which other consumers must catch up, or, with
 * may_give_way, a fast stream that has the keys.  Try again at *again_ns.
 */
bool	queue_is_throttled(const struct queue *q);

static inline bool
queue_runs_command(const struct queue_take *how)
{
	return how->taker == QUEUE_COMMAND || how->taker == QUEUE_WORKER;
}

/*
 * Does this consumer alternate between retries and untried messages?  A stream
 * consumer does not, because it never fails a message.
 */
static inline bool
queue_interleaves_retries(const struct queue_take *how)
{
	return how->taker != QUEUE_STREAM && !how->in_order;
}

/* --- settling ------------------------------------------------------------ */

/*
 * Settle the whole claim.  Acknowledge the messages that queue_claim_next() has
 * returned and whose seq is below end.  Put the others back without counting
 * an attempt, even if they were taken with at_most_once.
 * ESTALE: an administrator has ended the claim.
 */
int	queue_settle(struct queue *q, struct queue_claim *claim, uint64_t end);

/*
 * Make the settlements of all processes durable.  Without this call they
 * survive a kill, but after a power cut their messages may be delivered again.
 */
int	queue_sync(struct queue *q);
/* Does queue_sync() wait for a disk?  Another thread can then do that. */
bool	queue_needs_sync(const struct queue *q);

enum queue_disposition_kind {
	QUEUE_ACK,
	QUEUE_BACK,		/* Put it back; the attempt does not count. */
	QUEUE_RETRY,		/* Deliver it again at due_ns. */
	/* Retry the message, but do not count this attempt. */
	QUEUE_RETRY_UNCOUNTED,
	QUEUE_DIE,		/* Make it a dead letter. */
};

/* A disposition says how one message in flight is to be settled. */
struct queue_disposition {
	uint64_t seq;
	enum queue_disposition_kind kind;
	int64_t due_ns;		/* See queue_due_after(); 0 means at once. */

	/* The next four fields are stored with a dead letter. */
	int status;		/* The exit status, or minus the signal. */
	const char *reason;	/* "tries", "rejected" and so on; or NULL. */
	const void *output;	/* The command's standard error. */
	size_t output_len;	/* The last QUEUE_OUTPUT_MAX bytes are kept. */

	/* This is set on return if an administrator had ended the claim. */
	bool stale;
};

/*
 * Settle each of these messages as its disposition says; the rest of the claim
 * stays in flight.  A stream must use queue_settle() instead of this function
 * and the next two.  After ESTALE, some dispositions are marked as stale, and
 * the others were carried out.
 */
int	queue_settle_each(struct queue *q, struct queue_claim *claim,
	    struct queue_disposition *dispositions, size_t dispositions_cnt);

/* Put back the claim's messages from this number on, even unread ones. */
int	queue_put_back(struct queue *q, struct queue_claim *claim,
	    uint64_t from);

/* The arguments of one queue_settle_each(), and its outcome. */
struct queue_settlement {
	struct queue_claim *claim;
	struct queue_disposition *dispositions;
	size_t dispositions_cnt;
	int errnum;			/* On return: 0, ESTALE, or an error. */
};

/*
 * Carry out the settlements and then queue_take(), in a directory as one
 * transaction.  The take sees the keys that the settlements have freed, and its
 * claim must not be one of theirs.  The result and errno are those of the take;
 * each settlement has its own errnum, whatever the result.  If a settlement
 * fails other than with ESTALE, nothing is taken and the result is -1.
 * With NULL for how, it only settles, and ignores group, claim and again_ns.
 */
int	queue_settle_and_take(struct queue *q,
	    struct queue_settlement *settlements, size_t settlements_cnt,
	    uint32_t group, const struct queue_take *how,
	    struct queue_claim *claim, int64_t *again_ns);

/* --- commands that hold messages ----------------------------------------- */

/*
 * Get the descriptors that keep the claim's messages in flight, for a command
 * to inherit.  Return their number.  They are close-on-exec, and stay the
 * claim's.
 */
#define QUEUE_CLAIM_FDS	2
size_t	queue_claim_fds(const struct queue_claim *claim,
	    int fds[QUEUE_CLAIM_FDS]);

/*
 * Has one of the claim's messages been cancelled since the last call?  Ask now
 * and then while the command runs; it costs a read(2).  If so, end the command
 * and give QUEUE_BACK to all its messages.  The cancelled ones stay finished.
 */
bool	queue_poll_cancel(struct queue *q, const struct queue_claim *claim);

/*
 * A holder keeps the messages of any number of claims in flight, so a process
 * that is started once can inherit its descriptors for all of them.  Close it
 * after its claims; NULL is allowed there.
 */
int	queue_holder_open(struct queue *q, struct queue_holder **holderp);
void	queue_holder_close(struct queue *q, struct queue_holder *holder);
size_t	queue_holder_fds(const struct queue_holder *holder,
	    int fds[QUEUE_CLAIM_FDS]);

/*
 * Has one of the holder's messages been cancelled since the last call?
 * queue_get_hold_info() tells which.  This replaces queue_poll_cancel() for its
 * claims.
 */
bool	queue_holder_poll_cancel(const struct queue_holder *holder);

/*
 * A server gives a message to another consumer when its hold was not renewed
 * for ack-wait.  In a directory a hold is always safe.
 */
enum queue_hold_safety {
	QUEUE_HOLD_SAFE,
	QUEUE_HOLD_AT_RISK,	/* Less than a third of ack-wait is left. */
	QUEUE_HOLD_LOST,	/* Less than a sixth of ack-wait is left. */
};

enum queue_hold_safety queue_hold_safety(struct queue *q,
	    const struct queue_claim *claim, uint64_t seq);

/* --- keeping the order --------------------------------------------------- */

/*
 * A take with in_order serves a consumer that keeps the order of the queue.
 * In a directory it ends before the first message whose key the consumer holds.
 * It is throttled while the commands of a dead consumer of this kind hold
 * messages.  Commands need one holder for all claims, and an attempt counts
 * only when the consumer reports its failure: by settling the message, or by
 * this function.  While that holder has claims, the process must close no other
 * holder or handle of the same queue, or other consumers would take it for
 * dead.
 *
 * Begin another attempt at a message that stays in its claim, after this many
 * counted tries.  If *wait_ns is not 0, the queue is paused or has a rate: call
 * again after that time.  ESTALE: an administrator has ended the claim.
 * A server learns of the tries only when the message is settled.
 */
int	queue_begin_retry(struct queue *q, const struct queue_claim *claim,
	    uint64_t seq, uint32_t tries, int64_t *wait_ns);

/* --- consumers with an event loop ---------------------------------------- */

/*
 * Say how many messages the caller could start now, in all its slots; call it
 * before each take and each sleep.  It means nothing to a directory.
 *
 * For a server it starts work in the background, which lasts until
 * queue_sync().  Meanwhile only the functions of this header and of queue.h
 * may be called, and none but queue_wait() waits for the server:
 * queue_limits() and queue_depth() give recent figures, and if settling fails,
 * the next queue_take() or queue_sync() reports that.  The exception is a take
 * with at_most_once, which waits for its acknowledgement.
 */
void	queue_set_demand(struct queue *q, uint64_t cnt);

/*
 * Did the last queue_take() give nothing only because the server has yet to
 * answer?  queue_wait() returns when it has.
 */
bool	queue_has_pending_take(const struct queue *q);

/* --- consumers that push ------------------------------------------------- */

/*
 * Announce a chained consumer: this consumer or its jobs push into another
 * queue, so its messages may come back with another ts_ns.  A directory knows
 * this until the queue is closed; a server knows it for ever.  After
 * queue_set_demand() the result may be false: the server has yet to answer, so
 * call again when queue_wait_fd() is readable.
 */
bool	queue_announce_chained(struct queue *q);

/* --- receipts ------------------------------------------------------------ */

#define QUEUE_RECEIPT_MAX	96U	/* This includes the NUL. */
#define QUEUE_NO_TRY_LEFT	(-2)

/* Make the text with which any process can settle a leased message. */
void	queue_format_receipt(const struct queue *q,
	    const struct queue_claim *claim,
	    const struct queue_message *m, char buf[QUEUE_RECEIPT_MAX]);

/*
 * Apply one disposition, whose seq is ignored, to the messages of these
 * receipts.  If it is NULL, let their leases end lease_ns from now.  One sync
 * makes all of that durable before the return.  errnums gets 0 for each
 * receipt, or:
 *
 *	EINVAL             The text is not a receipt.
 *	ESTALE             The receipt is no longer valid.
 *	QUEUE_NO_TRY_LEFT  The retry has made a dead letter instead.
 */
int	queue_settle_receipts(struct queue *q, char *const *receipts,
	    int *errnums, size_t cnt,
	    const struct queue_disposition *disposition, int64_t lease_ns);

#endif /* LIB_QUEUE_CONSUME_H */
