/*
 * produce: store messages in a queue that queue.h has opened.
 *
 * Without its checks for -1, a producer does this:
 *
 *	struct queue_message m = { .payload = "hello", .payload_len = 5 };
 *	struct queue_batch batch;
 *	struct queue_pushed pushed;
 *
 *	queue_batch_init(&batch);
 *	queue_batch_add(&batch, &m);		... once for each message
 *	queue_push(q, &batch, 0, &pushed, NULL);
 *	queue_push_commit(q, &pushed);		... now they are durable
 *	queue_batch_release(&batch);
 *
 * Units, errors and threads are those of queue.h.
 */
#ifndef LIB_QUEUE_PRODUCE_H
#define LIB_QUEUE_PRODUCE_H

#include "queue.h"

/* --- batches ------------------------------------------------------------- */

/*
 * Messages on their way into a queue.  batch_encoding.h has the layout of data.
 */
struct queue_batch {
	unsigned char *data;
	size_t len, cap;
	uint32_t count;
	uint32_t flags;
	uint64_t payload_bytes;
};

void	queue_batch_init(struct queue_batch *batch);
void	queue_batch_release(struct queue_batch *batch);
/* Remove all messages, but keep the memory. */
void	queue_batch_clear(struct queue_batch *batch);

/*
 * Add a copy of the message.  Fail with EMSGSIZE if the batch or a key would be
 * too large.  The caller must compare the payload with max_message of
 * queue_limits().
 */
int	queue_batch_add(struct queue_batch *batch,
	    const struct queue_message *m);

/* This is a faster queue_batch_add() for a message without key, id or delay. */
int	queue_batch_add_plain(struct queue_batch *batch, const void *payload,
	    size_t len, int64_t ts_ns);

/* Make room for extra bytes, which the caller writes to data itself. */
int	queue_batch_reserve(struct queue_batch *batch, size_t extra);

bool	queue_batch_has_ids(const struct queue_batch *batch);

/*
 * Read the message at *pos, which is 0 at first, and advance *pos.  Return 1,
 * 0 at the end, or -1 with EBADMSG.  m points into the batch.
 */
int	queue_batch_next(const struct queue_batch *batch, size_t *pos,
	    struct queue_message *m);

/*
 * These two divide a batch that does not fit as a whole.  The first copies its
 * first count messages to head, and the second removes them from the batch.
 */
int	queue_batch_copy_first(const struct queue_batch *batch, uint32_t count,
	    struct queue_batch *head);
void	queue_batch_drop(struct queue_batch *batch, uint32_t count);

/* --- pushing ------------------------------------------------------------- */

enum {
	/* This batch and those that follow form one atomic push. */
	QUEUE_PUSH_MORE = 1,
	QUEUE_PUSH_NOSYNC = 2,	/* Consumers may see it before the commit. */
	/* Store all messages or none.  A server refuses this flag. */
	QUEUE_PUSH_WHOLE = 4,
};

struct queue_pushed {
	uint64_t seq;		/* The number of the first new message. */
	/* The number of new messages; the others were duplicates. */
	uint64_t stored;
	uint64_t end, lost_gen;	/* These are for queue_push_commit(). */
	/* With QUEUE_PUSH_CHAINED: a running job's duplicate was dropped. */
	bool has_running_original;
	/* A server may have stored a part of a batch whose push has failed. */
	/* This many messages at the start of the batch are stored. */
	uint64_t done;
	uint64_t beyond;	/* This many later ones are stored, too. */
};

/*
 * Append the batch, without its duplicates.  A directory appends all or none.
 * Unless seqs is NULL, it gets the number of each of the batch->count messages;
 * for a duplicate, that is the number of the original.
 *
 * The batch stays the caller's, but the push overwrites its content: clear it
 * before the next use.  Only after EAGAIN and ESHUTDOWN is it intact.  To try
 * again then, drop its first out->done messages, and push the rest.  The
 * messages that out->beyond counts are not stored twice.
 *
 * After a push with QUEUE_PUSH_MORE, other producers are locked out until a
 * push without that flag, an error, or queue_push_abandon().  The limits are
 * checked for each batch.  Such a push fails with ENOTSUP if it has ids, or if
 * it has keys and the queue has max-per-key.
 */
int	queue_push(struct queue *q, struct queue_batch *batch, int flags,
	    struct queue_pushed *out, uint64_t *seqs);

/*
 * Wait until the pushed messages, and the originals of the duplicates, are on
 * stable storage and visible.  After EIO they may or may not be in the queue.
 */
int	queue_push_commit(struct queue *q, const struct queue_pushed *p);

/* Discard the batches of an unfinished QUEUE_PUSH_MORE, if there are any. */
void	queue_push_abandon(struct queue *q);

/*
 * Commit all that any producer has appended.  If the queue was closed before
 * the call, no message can arrive after it.
 */
int	queue_commit_all(struct queue *q);

/* Return how many more messages fit now, or UINT64_MAX without a limit. */
uint64_t queue_room(struct queue *q);

/* Tell qdepth -a whether this producer is waiting for room. */
void	queue_set_awaiting_room(struct queue *q, bool on);

/* --- duplicates ---------------------------------------------------------- */

/*
 * The original of a pushed message is the latest message with the same id
 * within the window, which dedup-time and dedup-count set.  The first line that
 * applies says what queue_push() does with the pushed message:
 *
 *   1. There is no original, or it was purged, cancelled or removed.  store
 *   2. The push has QUEUE_PUSH_RESUME.                                drop
 *   3. The original is a dead letter in some group.                   store
 *   4. The push lacks QUEUE_PUSH_MOVED.                               drop
 *   5. Every group has finished the original.                         store
 *   6. Otherwise.                                                     drop
 *
 * In a ring of queues, a message comes back before its original is
 * acknowledged, so dropping it would lose it.  For line 5, an original in
 * flight therefore counts as finished in two cases:
 *
 *   - A stream consumer holds it in a directory.
 *   - The push has QUEUE_PUSH_CHAINED, and the two may be the same message:
 *     their ts_ns are equal, or cannot be compared because of
 *     QUEUE_PUSH_UNDATED or queue_announce_chained().
 *
 * A server knows less.  In the second case it also stores the message if the
 * original waits for a retry, or still waits in another group.
 *
 * QUEUE_PUSH_RESUME is only for directories.  With it, a batch that would push
 * an id out of the window fails with EMSGSIZE.
 */
enum {
	/* The messages come from a queue, perhaps from this one. */
	QUEUE_PUSH_MOVED = 8,
	QUEUE_PUSH_RESUME = 16,		/* The queue must not forget any id. */
	/* The messages come from a qpop that waits for their confirmation. */
	QUEUE_PUSH_CHAINED = 32,
	/* Some messages came with an id, but without a timestamp. */
	QUEUE_PUSH_UNDATED = 64,
};

/* A queue of qpush --resume remembers ids for at least this time. */
#define QUEUE_RESUME_NS	(INT64_C(36500) * 86400 * 1000000000)

#endif /* LIB_QUEUE_PRODUCE_H */
