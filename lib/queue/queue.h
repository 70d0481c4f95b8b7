/*
 * queue: open a durable queue of messages, which any number of processes may
 * use at once.  produce.h stores messages, consume.h takes them, and admin.h
 * inspects and changes the queue.
 *
 *	struct queue *q;
 *
 *	if (queue_open(&q, "jobs", QUEUE_MAKE, NULL, NULL) == -1)
 *		errx(queue_exit_status(errno), "jobs: %s",
 *		    queue_strerror(errno));
 *	...
 *	queue_close(q);
 *
 * A queue is a directory, which needs no daemon, or a stream on a NATS server.
 * These headers describe the directory, and dsqueue-nats(7) says how a server
 * differs.  ops.h is the interface of the two back ends.
 *
 * Source:  dsqueue(5) describes the files, and defines the states of a message:
 *          stored, waiting, ready, delayed, blocked, in flight, acknowledged,
 *          dead, finished and removed.
 * Units:   Sizes are in bytes, and names that end in _ns in nanoseconds.  A
 *          point in time is on the wall clock, unless it is a struct mono.
 * Errors:  A function returns 0, or -1 with errno, unless it says otherwise.
 *          None prints or exits.  These numbers have a meaning of their own:
 *
 *          ENOENT           There is no such queue, or it has been removed.
 *          ESRCH            There is no such group.
 *          ENOTDIR          The name is not that of a queue.
 *          EBADMSG          The queue is damaged beyond use.
 *          EPROTONOSUPPORT  A newer version has made the queue.
 *          ENOTSUP          The back end, the file system or the settings rule
 *                           this out; queue_strerror() says which.
 *          EAGAIN           The queue is full.
 *          ESHUTDOWN        The queue is closed for pushes.
 *          EMSGSIZE         The message or batch can never fit.
 *          ESTALE           The claim or receipt is no longer valid.
 *          ETIMEDOUT        The deadline of queue_set_deadline() has passed.
 *          ENOSPC, EDQUOT, EFBIG     The disk is full; nothing was done.
 *          ECONNREFUSED, ECONNRESET  The server is away; nothing was done.
 *          EINPROGRESS      The server may or may not have done it.
 *
 * Threads: Each thread needs its own struct queue.  Two threads may work at
 *          once only if one of them calls nothing but queue_sync().  After
 *          fork(2), the child must not call any of these functions.
 */
#ifndef LIB_QUEUE_QUEUE_H
#define LIB_QUEUE_QUEUE_H

#include <sys/types.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "attribute.h"
#include "lib/base/clock.h"

#define QUEUE_KEY_MAX		65536U	/* Bytes in a key or an id. */
/* The attribute max-message cannot be larger than this. */
#define QUEUE_MESSAGE_MAX	(UINT32_C(1) << 30)
#define QUEUE_NAME_MAX		64U	/* Bytes in a group's name. */
#define QUEUE_PARTS_MAX		256U	/* The largest n of qpop -p i/n. */
#define QUEUE_OUTPUT_MAX	4096U	/* Bytes of stderr in a dead letter. */
/* The size of a default id, with its NUL. */
#define QUEUE_ID_MAX		64U
/* The size of a text from queue_strerror(), with its NUL. */
#define QUEUE_ERROR_MAX		256U

/* --- opening ------------------------------------------------------------- */

struct queue;

enum queue_mode {
	QUEUE_READ,	/* Only inspect it; this needs no write access. */
	QUEUE_USE,	/* Push, take and administer. */
	QUEUE_MAKE,	/* As QUEUE_USE, but create the queue if need be. */
	QUEUE_REPAIR,	/* As QUEUE_USE, but treat unreadable data as lost. */
};

/*
 * The queue calls this function about once a second while it waits for a lock:
 * what names the lock, and pid its holder.  If pid is one of the constants
 * below, what is a warning instead.  No process repeats a QUEUE_WARNING_ONCE,
 * so a program should print it even with -q.
 */
typedef void (*queue_warn_fn)(const void *arg, const char *what, pid_t pid);
enum { QUEUE_WARNING = 0, QUEUE_WARNING_ONCE = -1 };

/*
 * The path is a directory, an address that begins with nats:// or tls://, or
 * a plain name on the server in $DSQUEUE_AT.  slow may be NULL.
 */
int	queue_open(struct queue **qp, const char *path, enum queue_mode mode,
	    queue_warn_fn slow, const void *slow_arg);
void	queue_close(struct queue *q);		/* NULL is allowed. */

/*
 * Warn through slow if the queue's servers are known to lose messages.  A queue
 * warns only once, and does so by itself when it is created.
 */
void	queue_warn_if_lossy(struct queue *q);

/* Describe an errno.  The text lasts until this thread next uses a queue. */
const char *queue_strerror(int errnum);
/* Return the exit status for an errno. */
int	queue_exit_status(int errnum);

/* Does this name stand for a directory, and not for a queue on a server? */
bool	queue_is_directory(const char *path);

/* Return the 32 hexadecimal digits that tell this queue from all others. */
const char *queue_id(const struct queue *q);

/*
 * At the deadline, give up on a lock with ETIMEDOUT, and on a server that has
 * been silent for some seconds.  The deadline is MONO_NEVER at first.
 */
void	queue_set_deadline(struct queue *q, struct mono deadline);

/*
 * The process was told to stop: from now on all its queues soon give up on a
 * silent server.  A signal handler may call this.
 */
void	queue_interrupt(void);

/* --- messages ------------------------------------------------------------ */

/* A producer needs to set only the payload.  No field ends with a NUL. */
struct queue_message {
	const void *payload;
	size_t payload_len;
	/* The key, or NULL.  Messages with the same key stay in order. */
	const void *key;
	size_t key_len;
	/* The id by which duplicates are recognized, or NULL. */
	const void *id;
	size_t id_len;
	int64_t ts_ns;		/* The time of the push; 0 means now. */
	int64_t due_ns;		/* The earliest time of delivery, or 0. */

	/* The queue sets the rest when it returns a message. */
	/* This equals ts_ns, or is later if the message was imported. */
	int64_t stored_ns;
	/* When browsing, this is due_ns or the time of the next retry. */
	int64_t ready_ns;
	uint64_t seq;		/* Its number, in the order of the queue. */
	/* The epoch tells messages apart if their seq is used again. */
	uint32_t epoch;
	uint32_t attempt;	/* This is 1 at the first delivery. */
	/*
	 * When browsing, this says that a later message has taken over the id.
	 */
	bool id_passed_on;
};

/* Make the id of a message that was pushed without one.  It is unique. */
void	queue_default_id(const struct queue *q, const struct queue_message *m,
	    char buf[QUEUE_ID_MAX]);
/* Does this look like the default id of message seq, in any queue? */
bool	queue_is_default_id(const void *id, size_t len, uint64_t seq);

/*
 * Return the due_ns of a message that is to wait for delay_ns from now, even if
 * the wall clock is set back meanwhile.  Any other due_ns follows the wall
 * clock.  Any thread may call this function and the next.
 */
int64_t	queue_due_after(const struct queue *q, int64_t delay_ns);
/* Return the time until due_ns, which is 0 or less once it has come. */
int64_t	queue_due_left(const struct queue *q, int64_t due_ns);

/* --- groups and attributes ----------------------------------------------- */

/*
 * Look up the number of a group, which is never 0.  Each group gets every
 * message.  A queue that was made with the defaults has the one group "main".
 */
int	queue_find_group(struct queue *q, const char *name, uint32_t *group);

/*
 * Count the messages that the group has not finished.  With group 0, count
 * those that any group has not finished; this needs neither lock nor index.
 */
int	queue_depth(struct queue *q, uint32_t group, uint64_t *depth);

/* qctl-create(1) describes the attributes. */
struct queue_limits {
	uint64_t max_messages;	/* 0 means no limit. */
	uint64_t max_bytes;	/* 0 means no limit. */
	uint64_t max_message;
	uint64_t max_per_key;	/* 0 means no limit. */
	uint64_t dedup_count;
	int64_t dedup_ns;
	int64_t retain_ns;	/* How long finished messages stay; or 0. */
	uint64_t retain_bytes;
	uint64_t tries;		/* 0 means no limit. */
	int64_t backoff_ns;
	int64_t ahead_ns;	/* How far the wall clock has been set back. */
	bool closed, paused;
};

/* Read the attributes below ATTR_CACHED.  This is quick, and cannot fail. */
void	queue_limits(struct queue *q, struct queue_limits *limits);

/* Read any attribute.  If the back end lacks it, *value is its default. */
int	queue_get_attribute(struct queue *q, enum attr which, uint64_t *value);

/* --- waiting for messages or for room ------------------------------------ */

/*
 * Call queue_prepare_wait(), then try to take or push, and then call
 * queue_wait().  In this order no change is missed.
 *
 * queue_wait() returns 0 when it is worth trying again: after a commit, an
 * acknowledgement, a new attribute or the death of a holder; at due_ns, unless
 * that is 0; and without a cause at least once a second.  Otherwise it fails:
 *
 *	EPIPE      fd is readable or has hung up.  Pass -1 for no descriptor,
 *	           or an epoll descriptor for many.
 *	ETIMEDOUT  The deadline has passed.
 *	EINTR      A signal has arrived.
 *	ENOENT     The queue has been removed.
 */
int	queue_prepare_wait(struct queue *q);
int	queue_wait(struct queue *q, int64_t due_ns, int fd,
	    struct mono deadline);

/*
 * Return a descriptor for waiting on several queues, or -1 if there is none.
 * After a queue_wait() that has timed out, it becomes readable when the queue
 * changes, but not for a due time or a dead holder.
 */
int	queue_wait_fd(struct queue *q);

#endif /* LIB_QUEUE_QUEUE_H */
