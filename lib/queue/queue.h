/*
 * queue: a durable queue of messages, used by any number of processes at once.
 * It is a directory, without a daemon, or at nats://... a stream of a server;
 * what follows is said of the directory, ops.h tells how the kinds meet.
 * This header is for producers and consumers; admin.h has the rest.
 *
 * Source:  dsqueue(5) for every byte on disk, and for the words: stored,
 *          waiting, ready, delayed, blocked, in flight, acknowledged, dead,
 *          finished, removed.
 * Layout:  DIR/queue (what was fixed at creation), log/ (messages), journal/
 *          (what consumers and administrators did), state/ (checkpoints of
 *          the journal), holders/ (a FIFO a consumer); index/ and control are
 *          derived and may be lost.
 * Units:   sizes in bytes; names ending _ns: nanoseconds; due_ns and ts_ns are
 *          wall clock since the epoch, struct mono is monotonic.
 * Errors:  0, or -1 with errno; never print, never exit.  queue_why() and
 *          queue_status() know them all:
 *          ENOENT no such queue, or it was removed under us; ESRCH no such
 *          group; ENOTDIR not a queue; EBADMSG damaged beyond use;
 *          EPROTONOSUPPORT made by a newer version; EOPNOTSUPP a network file
 *          system; ENOSPC, EDQUOT, EFBIG no room on disk (nothing was done);
 *          EAGAIN the queue is full; ESHUTDOWN it is closed for pushes;
 *          EMSGSIZE can never fit; EIO the disk failed; ESTALE the claim or
 *          receipt is no longer good; ETIMEDOUT a lock was held until the
 *          deadline of queue_patience(); ENAMETOOLONG; EACCES; ENOMEM.  Of a
 *          server also ENOTSUP it cannot do that; ECONNREFUSED, ECONNRESET
 *          nothing was done; EINPROGRESS it may have been done.
 * Threads: one struct queue per thread; two of them in one process may be
 *          used at once only if one does nothing but queue_sync().
 * fork:    a child calls nothing of this before exec.
 */
#ifndef LIB_QUEUE_QUEUE_H
#define LIB_QUEUE_QUEUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/clock.h"
#include "attribute.h"

#define QUEUE_KEY_MAX		65536U		/* bytes in a key or an id */
#define QUEUE_MESSAGE_MAX	(UINT32_C(1) << 30)	/* largest max-message */
#define QUEUE_NAME_MAX		64U		/* bytes in a group's name */
#define QUEUE_PARTS_MAX		256U		/* n of -p i/n */
#define QUEUE_ID_MAX		64U		/* a default id, with its NUL */
#define QUEUE_RECEIPT_MAX	96U		/* a receipt, with its NUL */
#define QUEUE_OUTPUT_MAX	4096U		/* of stderr, kept for the dead */

#define QUEUE_WHY_MAX		256U		/* of queue_why(), with its NUL */

struct queue;

/*
 * An errno of these functions in words, good until the next call in this
 * thread, and the exit status it means.
 */
const char *queue_why(int errnum);
int	queue_status(int errnum);

/* --- opening --------------------------------------------------------- */

enum queue_mode {
	QUEUE_READ,			/* look only: qdepth; needs no write access */
	QUEUE_USE,			/* push, pop, administer */
	QUEUE_MAKE,			/* the same; made if it is not there */
	QUEUE_MEND,			/* what the disk has lost is damaged */
};

/*
 * Called once a second or so while `what` is held by process pid.  With one of
 * these for pid, `what` is a warning.  Nobody repeats the second kind, so that it
 * is printed even with -q.
 */
enum { QUEUE_WARNING = 0, QUEUE_WARNING_ONCE = -1 };
typedef void (*queue_slow)(const void *arg, const char *what, pid_t pid);

int	queue_open(struct queue **qp, const char *path, enum queue_mode mode,
	    queue_slow slow, const void *slow_arg);
void	queue_close(struct queue *q);		/* NULL is allowed */

/* Does this name stand for a directory, and not for a queue on a server? */
bool	queue_is_directory(const char *path);

/*
 * At the deadline give up on a lock, with ETIMEDOUT, or on a server that has
 * been silent for some seconds.  The deadline is MONO_NEVER at first.
 */
void	queue_patience(struct queue *q, struct mono deadline);

const char *queue_id(const struct queue *q);	/* 32 hex digits */

/* --- attributes ------------------------------------------------------ */

struct queue_limits {
	uint64_t max_messages;		/* 0: none */
	uint64_t max_bytes;		/* 0: none */
	uint64_t max_message;
	uint64_t max_per_key;		/* 0: none */
	uint64_t dedup_count;
	int64_t dedup_ns;
	int64_t retain_ns;		/* keep acknowledged messages; 0: no */
	uint64_t retain_bytes;
	uint64_t tries;			/* 0: no limit */
	int64_t backoff_ns;
	int64_t ahead_ns;		/* the wall clock was set back so far */
	bool closed, paused;
};

/* Read the attributes below ATTR_CACHED.  This is quick, and cannot fail. */
void	queue_limits(struct queue *q, struct queue_limits *l);

/* Read any attribute.  If the back end lacks it, *value is its default. */
int	queue_get(struct queue *q, enum attr which, uint64_t *value);

/*
 * The due_ns of a message that is to wait for delay_ns from now, even if the
 * wall clock is set back meanwhile.  Any other due_ns follows the wall clock.
 * Any thread may call these two.
 */
int64_t	queue_due(const struct queue *q, int64_t delay_ns);
/* The time until due_ns; 0 or less once it has come. */
int64_t	queue_due_left(const struct queue *q, int64_t due_ns);

/* --- pushing --------------------------------------------------------- */

struct queue_message {
	const void *payload;
	size_t payload_len;
	const void *key;		/* NULL: no key */
	size_t key_len;
	const void *id;			/* NULL: no id of the user's */
	size_t id_len;
	int64_t ts_ns;			/* when it was pushed; 0: now */
	int64_t due_ns;			/* not before; 0: at once */
	/* Only when read: */
	int64_t stored_ns;		/* ts_ns, or later if it was imported */
	int64_t ready_ns;		/* browsing: due_ns, or that of its retry */
	uint64_t seq;
	uint32_t epoch;
	uint32_t attempt;		/* 1 for the first time */
	bool id_passed_on;		/* browsing: to a later message */
};

/* The id a message has without one of the user's; never used twice. */
void	queue_default_id(const struct queue *q, const struct queue_message *m,
	    char buf[QUEUE_ID_MAX]);
/* Does it look like that of message seq, of whatever queue? */
bool	queue_is_default_id(const void *id, size_t len, uint64_t seq);

/* Messages on their way into the queue: one contiguous, growing batch. */
struct queue_batch {
	unsigned char *data;
	size_t len, cap;
	uint32_t count;
	uint32_t flags;
	uint64_t payload_bytes;
};

void	queue_batch_init(struct queue_batch *b);
void	queue_batch_release(struct queue_batch *b);
void	queue_batch_clear(struct queue_batch *b);	/* keeps the memory */
/* Room for extra bytes more, when data is filled by hand.  ENOMEM. */
int	queue_batch_reserve(struct queue_batch *b, size_t extra);

/*
 * Copies m.  EMSGSIZE: the batch or a key would be too large (max-message is
 * the caller's to compare); ENOMEM.
 */
int	queue_batch_add(struct queue_batch *b, const struct queue_message *m);

/* The same, but faster, for a message with only a payload and a time. */
int	queue_batch_add_plain(struct queue_batch *b, const void *payload,
	    size_t len, int64_t ts_ns);

bool	queue_batch_has_ids(const struct queue_batch *b);

/* Read b's messages from *pos, 0 at first: 1, 0 at the end, -1 EBADMSG. */
int	queue_batch_next(const struct queue_batch *b, size_t *pos,
	    struct queue_message *m);

/*
 * For what finds no room as a whole: copy the first count messages of b, which
 * was not spoilt, to head (ENOMEM); remove them from b.
 */
int	queue_batch_head(const struct queue_batch *b, uint32_t count,
	    struct queue_batch *head);
void	queue_batch_drop(struct queue_batch *b, uint32_t count);

enum {
	QUEUE_PUSH_MORE = 1,		/* atomic with the batches that follow */
	QUEUE_PUSH_NOSYNC = 2,		/* visible before it is durable (-S) */
	QUEUE_PUSH_WHOLE = 4,		/* all of the batch, or nothing of it */
	QUEUE_PUSH_MOVED = 8,		/* from a queue, perhaps from this one */
	QUEUE_PUSH_RESUME = 16,		/* no id is given up; see below */
	QUEUE_PUSH_CHAINED = 32,	/* moved, and confirmed to a consumer */
	QUEUE_PUSH_UNDATED = 64,	/* some came with an id, but no time */
};

/* A queue of qpush --resume remembers ids for at least this time. */
#define QUEUE_RESUME_NS	(INT64_C(36500) * 86400 * 1000000000)

struct queue_pushed {
	uint64_t seq;			/* of the first message appended */
	uint64_t stored;		/* appended; the rest were duplicates */
	uint64_t end, lost_gen;		/* for queue_push_commit */
	/* With QUEUE_PUSH_CHAINED: a running job's duplicate was dropped. */
	bool has_running_original;
	/* When it failed, with a queue that does not store batches as a whole: */
	uint64_t done;			/* so many, the first ones, are stored */
	uint64_t beyond;		/* others of the batch are, too */
};

/*
 * Append the batch as a whole; b stays the caller's and is spoilt, except when
 * EAGAIN or ESHUTDOWN is returned: then nothing was done, but for what
 * out->done and out->beyond say, and it may be tried again, without the first
 * out->done messages; what was stored beyond them is not stored twice.
 * Messages whose id is taken are dropped from it; seqs, if not NULL, gets count
 * numbers: of the original for a duplicate.  An id is taken within the window
 * of the message it was pushed with, until that is dead, purged or removed in
 * some group; with QUEUE_PUSH_MOVED, also only until every group is done.
 * With QUEUE_PUSH_RESUME, which is for directories, a dead letter keeps its id,
 * and a batch that would push an id out of the window fails with EMSGSIZE.
 * With QUEUE_PUSH_CHAINED, a message in flight counts as done if it may be the
 * one that is pushed, back from a ring and about to be acknowledged: it has the
 * same ts_ns, or QUEUE_PUSH_UNDATED is given, or see queue_announce_relay().
 * After a QUEUE_PUSH_MORE the queue stays locked for other producers until the
 * last batch, an error, or queue_push_abandon(); limits are checked batch by
 * batch, and ids and max-per-key are refused there with EOPNOTSUPP.
 */
int	queue_push(struct queue *q, struct queue_batch *b, int flags,
	    struct queue_pushed *out, uint64_t *seqs);
void	queue_push_abandon(struct queue *q);

/* 0: all of it, and the originals of duplicates, is on stable storage. */
int	queue_push_commit(struct queue *q, const struct queue_pushed *p);

/*
 * Finish what others are pushing: all that has been appended is on stable
 * storage and counts.  Of a closed queue nothing follows.
 */
int	queue_push_finish(struct queue *q);

/* How many messages could be appended now; UINT64_MAX: no limit. */
uint64_t queue_room(struct queue *q);

/* Say (on) and unsay that this producer waits for room; for qdepth -a. */
void	queue_waiting(struct queue *q, bool on);

/* --- taking ---------------------------------------------------------- */

/*
 * This consumer or its jobs push into another queue, so its messages may come
 * back with another ts_ns.  A directory knows this until the queue is closed; a
 * server knows it for ever.  After queue_want() the result may be false: the
 * server has yet to answer, so call again when queue_wait_fd() is readable.
 */
bool	queue_announce_relay(struct queue *q);

/* Messages that this process has taken and not yet settled. */
struct queue_claim;

/* An empty claim, for any number of takes.  NULL: ENOMEM. */
struct queue_claim *queue_claim_open(void);
void	queue_claim_close(struct queue_claim *c);	/* NULL is allowed */

/*
 * The descriptors that keep the claim's messages in flight, for a command to
 * inherit; returns their number.  They are close-on-exec, and stay the claim's.
 */
#define QUEUE_CLAIM_FDS	2
size_t	queue_claim_fds(const struct queue_claim *c, int fds[QUEUE_CLAIM_FDS]);

/* The number of unsettled messages in the claim, damaged ones included. */
uint64_t queue_claim_size(const struct queue_claim *c);

/*
 * A holder keeps the messages of any number of claims in flight, so a process
 * that is started once can inherit its descriptors for all of them.  Close it
 * after its claims; NULL is allowed there.
 */
struct queue_holder;
int	queue_holder_open(struct queue *q, struct queue_holder **holderp);
void	queue_holder_close(struct queue *q, struct queue_holder *holder);
size_t	queue_holder_fds(const struct queue_holder *holder,
	    int fds[QUEUE_CLAIM_FDS]);

/*
 * Has one of the holder's messages been cancelled since the last call?
 * queue_hold() tells which.  This replaces queue_cancelled() for its claims.
 */
bool	queue_holder_notified(const struct queue_holder *holder);

/* All but a stream get at most one message of a key at a time. */
enum queue_taker {
	QUEUE_STREAM,		/* The process itself holds the claim. */
	QUEUE_LEASE,		/* Nobody holds it; it ends after lease_ns. */
	QUEUE_COMMAND,		/* A command is started for the claim. */
	QUEUE_WORKER,		/* One command gets one claim after another. */
};

struct queue_take {
	enum queue_taker taker;
	uint64_t max_messages;
	uint64_t max_bytes;		/* at least one message is taken */
	unsigned int part, parts;	/* -p part/parts, from 1; 0: all */
	bool in_order;			/* See queue_try_again(). */
	bool at_most_once;		/* acknowledged, durably, on return */

	/*
	 * With in_order, in a directory: the holder's messages below this
	 * number are done but not yet settled, so their keys block no others.
	 * The caller must not acknowledge a later one and put such a one back.
	 */
	uint64_t done_below;

	/* For a stream: */
	bool may_give_way;		/* The caller waits if queue_paced(). */

	/* For a lease; otherwise 0: */
	int64_t lease_ns;

	/* For a command or a worker, whose take counts as an attempt: */
	struct queue_holder *holder;	/* NULL: the claim gets its own. */
	bool retry_alone;		/* A hint: a first retry is enough. */
	bool strict_hold;		/* the caller obeys queue_grip() */
	uint64_t tries;			/* Then a message dies; 0: never. */
	/* Told of each of these, after so many tries; or NULL. */
	void (*died)(void *arg, uint64_t seq, uint32_t tries);
	void *arg;
};

static inline bool
queue_runs_command(const struct queue_take *how)
{
	return how->taker == QUEUE_COMMAND || how->taker == QUEUE_WORKER;
}

/* Do retries and untried messages take turns?  A stream fails no message. */
static inline bool
queue_takes_turns(const struct queue_take *how)
{
	return how->taker != QUEUE_STREAM && !how->in_order;
}

int	queue_group(struct queue *q, const char *name, uint32_t *group);

/*
 * Take messages for this process: 1 and *claim, 0 if none can be taken now
 * (*again_ns: wall clock at which a delayed one is due, 0 if none is).
 * The claim must be empty.  For the holder of a command, see queue_claim_fds().
 * Nothing is given out while paused.
 */
int	queue_take(struct queue *q, uint32_t group,
	    const struct queue_take *how, struct queue_claim *claim,
	    int64_t *again_ns);

/*
 * Did the last queue_take() give nothing only for the moment?  The cause is the
 * attribute rate, a full disk on which other consumers must catch up, or, with
 * may_give_way, a fast stream that has the keys.  Try again at *again_ns.
 */
bool	queue_paced(const struct queue *q);

/*
 * A take with in_order serves a consumer that keeps the order of the queue.
 * In a directory it ends before the first message whose key the consumer holds.
 * It is paced while the commands of a dead consumer of this kind hold messages.
 * Commands need one holder for all claims, and an attempt counts only when
 * the consumer reports its failure: by a fate, or by this function.
 *
 * Begin another attempt at a message that stays in its claim, after this many
 * counted tries.  If *wait_ns is not 0, the queue is paused or has a rate: call
 * again after that time.  ESTALE: an administrator has ended the claim.
 * A server learns of the tries only when the message is settled.
 */
int	queue_try_again(struct queue *q, const struct queue_claim *c,
	    uint64_t seq, uint32_t tries, int64_t *wait_ns);

/* Empty the claim; unsettled messages stay taken while a holder lives. */
void	queue_claim_release(struct queue_claim *c);

/*
 * Read the claim's next message: 1, 0 after the last, -1.  m points into q
 * until the next call.  A damaged message is skipped.
 */
int	queue_claim_next(struct queue *q, struct queue_claim *c,
	    struct queue_message *m);

/*
 * How many damaged messages taking and reading have skipped since this was
 * last asked; *first is the number of the first.  Each is met by one process.
 */
uint64_t queue_skipped(struct queue *q, uint64_t *first);

/*
 * Acknowledge the messages that queue_claim_next has returned, as far as their
 * numbers are below end (UINT64_MAX: all); put the rest back, uncounted, also
 * when they were taken at_most_once.  ESTALE: an administrator ended the claim.
 */
int	queue_settle(struct queue *q, struct queue_claim *c, uint64_t end);

enum queue_fate_kind {
	QUEUE_ACK,
	QUEUE_BACK,			/* its attempt does not count */
	QUEUE_RETRY,			/* not before due_ns */
	QUEUE_RETRY_UNCOUNTED,		/* the same, the attempt not counted */
	QUEUE_DIE,			/* dead, with the words below */
};

struct queue_fate {
	uint64_t seq;
	enum queue_fate_kind kind;
	int64_t due_ns;			/* wall clock; 0: at once */
	int status;			/* exit status, or -signal */
	const char *reason;		/* "tries", "rejected", ...; NULL */
	const void *output;		/* tail of stderr */
	size_t output_len;		/* cut to QUEUE_OUTPUT_MAX, from its end */
	bool stale;			/* on return: ended by an administrator */
};

/*
 * Settle messages of the claim one by one; those not named stay taken.
 * ESTALE: those that are marked as stale were ended by an administrator; the
 * others are done.
 */
int	queue_settle_each(struct queue *q, struct queue_claim *c,
	    struct queue_fate *fates, size_t fates_cnt);

/* The arguments of one queue_settle_each(), and its outcome. */
struct queue_settlement {
	struct queue_claim *claim;
	struct queue_fate *fates;
	size_t fates_cnt;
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

/* Put back the claim's messages from this number on, read or not, uncounted. */
int	queue_put_back(struct queue *q, struct queue_claim *c, uint64_t from);

/*
 * For the consumer, now and then while a command works on the claim: true, once,
 * if one of its messages was cancelled.  End the command and settle the claim
 * with QUEUE_BACK for each message: the cancelled ones stay finished.  It costs a
 * read(2).
 */
bool	queue_cancelled(struct queue *q, const struct queue_claim *c);

/* Make what was journaled so far, by anybody, durable. */
int	queue_sync(struct queue *q);
/* Does it sync a disk, which a second struct queue can do as well? */
bool	queue_needs_sync(const struct queue *q);

/* --- consumers with an event loop ------------------------------------ */

/*
 * Say how many messages the caller could start now, in all its slots; call it
 * before each take and each sleep.  It means nothing to a directory.
 *
 * For a server it starts work in the background, which lasts until
 * queue_sync().  Meanwhile only the functions of this header for consumers
 * may be called, and none but queue_wait() waits for the server:
 * queue_limits() and queue_depth() give recent figures, and if settling fails,
 * the next queue_take() or queue_sync() reports that.  The exception is a take
 * with at_most_once, which waits for its acknowledgement.
 */
void	queue_want(struct queue *q, uint64_t cnt);

/*
 * Did the last queue_take() give nothing only because the server has yet to
 * answer?  queue_wait() returns when it has.
 */
bool	queue_pending(const struct queue *q);

/*
 * A server gives a message to another consumer when its hold was not renewed
 * for ack-wait.  In a directory the grip is always firm.
 */
enum queue_grip {
	QUEUE_GRIP_FIRM,
	QUEUE_GRIP_SLIPPING,		/* under a third of ack-wait is left */
	QUEUE_GRIP_LOST,		/* under a sixth is left, or nothing */
};

enum queue_grip queue_grip(struct queue *q, const struct queue_claim *c,
	    uint64_t seq);

/*
 * The process was told to stop: from now on all its queues soon give up on a
 * silent server.  A signal handler may call this.
 */
void	queue_interrupt(void);

/* --- receipts -------------------------------------------------------- */

/* The receipt of a message taken with lease_ns. */
void	queue_receipt(const struct queue *q, const struct queue_claim *c,
	    const struct queue_message *m, char buf[QUEUE_RECEIPT_MAX]);

/*
 * Settle the messages of these receipts (fate->seq is ignored), or with NULL
 * for fate let their leases end lease_ns from now.  Durable on return, with one
 * sync for all.  errnums gets for each 0; EINVAL: it is no receipt; ESTALE: it is
 * no longer good; QUEUE_NO_TRY_LEFT: a retry has made it a dead letter instead.
 */
#define QUEUE_NO_TRY_LEFT	(-2)
int	queue_receipts(struct queue *q, char *const *receipts, int *errnums,
	    size_t cnt, const struct queue_fate *fate, int64_t lease_ns);

/* --- waiting --------------------------------------------------------- */

/*
 * Wait until something may have changed: a commit, an acknowledgement, an
 * attribute, a message that is due at due_ns (wall clock, 0: none), a dead
 * holder; or fd (-1: none) is readable or hangs up (EPIPE; an epoll descriptor
 * stands for many), or the deadline passes
 * (ETIMEDOUT), or a signal comes (EINTR), or the queue is removed (ENOENT).
 * Call queue_arm first, look, then wait: nothing in between is missed.
 * Returns early without cause at least once a second.
 */
int	queue_arm(struct queue *q);
int	queue_wait(struct queue *q, int64_t due_ns, int fd,
	    struct mono deadline);

/*
 * For waiting on several queues.  After a queue_wait() that has timed out, this
 * descriptor becomes readable when the queue changes, but not for a due time or
 * a dead holder.  Returns -1 if the queue has no such descriptor.
 */
int	queue_wait_fd(struct queue *q);

/*
 * Messages some group has not finished, or (group not 0) that group; no lock,
 * no index for the first.
 */
int	queue_depth(struct queue *q, uint32_t group, uint64_t *depth);

#endif /* LIB_QUEUE_QUEUE_H */
