/*
 * admin: create, inspect, change and repair a queue.  An administrator also
 * moves messages, so this header includes the other roles.
 *
 * Units, errors and threads are those of queue.h.
 */
#ifndef LIB_QUEUE_ADMIN_H
#define LIB_QUEUE_ADMIN_H

#include "consume.h"
#include "produce.h"

/* --- the queue and its attributes ------------------------------------ */

struct queue_create {
	/* The mode of files.  Directories also get execute permission. */
	mode_t mode;
	gid_t gid;		/* The group, or (gid_t)-1 for the creator's. */
	/* The size of a segment, or 0 for the default. */
	uint64_t segment;
	/* The consumer groups as in "a,b", or NULL for "main". */
	const char *groups;
	bool force_fs;			/* Allow even a network file system. */
	/* A list of "name=value" that ends with NULL.  The list may be NULL. */
	const char *const *attributes;
	/*
	 * Create the queue with fewer syncs.  Until its first
	 * queue_push_commit(), a power cut may leave the directory unusable, so
	 * its name must not be needed again.
	 */
	bool temporary;
};

/*
 * Create a queue; how may be NULL for the defaults.  No process sees the queue
 * without its attributes.  The call fails with EEXIST if the name is taken,
 * ENXIO if the parent directory is missing, EBUSY if a queue of that name is
 * being removed, and EINVAL for a bad attribute or value.
 */
int	queue_create(const char *path, const struct queue_create *how);

/* Remove the queue with all its messages. */
int	queue_remove(const char *path);

/*
 * Set the function that receives the warnings of queue_create() and
 * queue_remove().  Its first argument is the queue's path.
 */
void	queue_set_admin_warn_fn(queue_warn_fn warn);

/*
 * Set one attribute durably, from a name and a value as qctl(1) takes them.
 * Fail with EINVAL if either is invalid.
 */
int	queue_set_attribute(struct queue *q, const char *name,
	    const char *value);

/*
 * Return 0 if queue_set_attribute() would accept this value, but do not set it.
 */
int	queue_check_attribute(struct queue *q, const char *name,
	    const char *value);

/*
 * Format the value of attribute number i, and return its name.  Return NULL
 * with errno 0 after the last attribute, and with another errno on error.
 */
const char *queue_format_attribute(struct queue *q, size_t i, char *value,
	    size_t value_len);

/* --- inspecting ---------------------------------------------------------- */

struct queue_group_stats {
	char name[QUEUE_NAME_MAX + 1];
	uint32_t group;
	uint64_t depth, ready, in_flight, delayed, dead, blocked_keys;
	/* The number of finished messages that are not dead; 0 on a server. */
	uint64_t done;
	/* The timestamp of the oldest unfinished message, or 0. */
	int64_t oldest_ns;
	bool partly;	/* Some delayed messages may be counted as ready. */
	/*
	 * Since when the oldest ready message has been ready: the time of its
	 * push, or the end of its delay or backoff.  It is 0 if no message is
	 * ready, and also if the bounded search has given up.
	 */
	int64_t ready_since_ns;
	/* The search for ready_since_ns did not give up. */
	bool ready_since_known;
};

struct queue_stats {
	uint64_t depth, dead, damaged;
	/* These count messages since the queue was created. */
	uint64_t pushed, finished;
	uint64_t live_bytes, disk_bytes;
	/* These are messages per second, over the last minute. */
	double push_rate, finish_rate;
	double drain_rate;		/* How fast the depth falls, or 0. */
	unsigned int consumers, producers_waiting;
	/* The caller frees this array. */
	struct queue_group_stats *groups;
	size_t groups_cnt;
	int64_t oldest_ns;
	bool durable;		/* This is false on a file system in memory. */
	/*
	 * The queue is on a server.  The rates, the counts of processes,
	 * delayed and blocked_keys are then unknown, and are 0.
	 */
	bool remote;
	const char *fs;
};

int	queue_stats(struct queue *q, struct queue_stats *st);
int	queue_stats_of_group(struct queue *q, uint32_t group,
	    struct queue_group_stats *stats);
/*
 * Add the figures that need a search to the result of queue_stats():
 * blocked_keys and ready_since_ns.  This may read many messages, but their
 * number is bounded.
 */
int	queue_add_slow_stats(struct queue *q, struct queue_stats *st);

/*
 * Does the queue remember ids for qpush --resume, so that the same command line
 * can safely be run again?
 */
bool	queue_is_resumable(struct queue *q);

/*
 * Count the messages whose ids may be pushed again, for example because they
 * were cancelled, purged or removed.  This reads all ids.  On a server the
 * count is 0.
 */
int	queue_count_freed_ids(struct queue *q, uint64_t *cnt);

enum queue_state {
	QUEUE_READY = 1, QUEUE_IN_FLIGHT = 2, QUEUE_DELAYED = 4,
	QUEUE_DEAD = 8, QUEUE_FINISHED = 16,
};

/*
 * Read the group's next stored message without changing its state.  *pos is 0
 * at first, and is advanced.  Return 1, 0 at the end, or -1 on error.  m points
 * into q.
 */
int	queue_browse(struct queue *q, uint32_t group, uint64_t *pos,
	    struct queue_message *m, enum queue_state *state);

/*
 * Read message seq as queue_browse() would, at a cost that does not depend on
 * its position.  Return 1, 0 if it is not stored, or -1 on error.
 */
int	queue_find(struct queue *q, uint32_t group, uint64_t seq,
	    struct queue_message *m, enum queue_state *state);

/*
 * Advance *seq to the first message below end that is stored and not
 * acknowledged by the group, whether or not it can be read.  If queue_browse()
 * or queue_find() did not return that message, it is damaged.  Messages that
 * were pushed after browsing began are ignored.  Return 1, 0 if there is no
 * such message, or -1 on error.
 */
int	queue_next_unacked(struct queue *q, uint32_t group, uint64_t *seq,
	    uint64_t end, enum queue_state *state);

/*
 * Describe the claim that holds message seq in the group.  Return 1, or 0 if
 * the message is not in flight.  The pointers of a message that was read
 * earlier stay valid.
 */
struct queue_hold {
	uint64_t claim;
	/* The path of the holder's FIFO within the queue, or "". */
	char holder[64];
	int64_t lease_left_ns;		/* This is -1 unless it is a lease. */
	bool fenced;		/* An administrator has ended the claim. */
};
int	queue_get_hold_info(struct queue *q, uint32_t group, uint64_t seq,
	    struct queue_hold *h);

/* --- dead letters -------------------------------------------------------- */

struct queue_dead {
	/* The message points into the queue's handle until the next call. */
	struct queue_message m;
	uint64_t tries;
	int64_t died_ns;
	int status;		/* The exit status, or minus the signal. */
	char reason[32];
	unsigned char output[QUEUE_OUTPUT_MAX];
	size_t output_len;
	/* The message is unreadable; only m.seq is valid. */
	bool damaged;
};

/*
 * Read the first dead letter whose number is at least *seq, and set *seq to its
 * number.  Return 1, 0 if there is none, or -1 on error.
 */
int	queue_dead_next(struct queue *q, uint32_t group, uint64_t *seq,
	    struct queue_dead *d);

/*
 * Requeue dead letters if back is true, and otherwise remove them.  The change
 * is durable on return; in a directory, each step of 10,000 is atomic.  errnums
 * gets a result for each message: 0 for success, ENOMSG if it is not dead, or
 * EEXIST if it stays dead because its id has been pushed again.
 */
int	queue_requeue_or_rm_dead(struct queue *q, uint32_t group, bool back,
	    const uint64_t *seqs, int *errnums, size_t cnt);

/*
 * On a server, a requeued message has a new number.  Replace *seq by that
 * number, and return 1.  Return 0 if the message has no other number, and -1 on
 * error.
 */
int	queue_find_new_seq(struct queue *q, uint64_t *seq);

/* --- administration -------------------------------------------------- */

enum queue_from { QUEUE_OLDEST, QUEUE_NEW, QUEUE_SEQ, QUEUE_TIME };

/*
 * Add a consumer group, or fail with EEXIST.  value is the message number for
 * QUEUE_SEQ, or the time for QUEUE_TIME.  *first gets the number of the message
 * at which the group begins.
 */
int	queue_group_add(struct queue *q, const char *name,
	    enum queue_from from, uint64_t value, uint64_t *first);
int	queue_group_reset(struct queue *q, uint32_t group,
	    enum queue_from from, uint64_t value, uint64_t *first);
/* Remove a group.  Fail with EBUSY if it is the last one. */
int	queue_group_remove(struct queue *q, uint32_t group);

/*
 * End the claims on messages in flight, so that their holders' acknowledgements
 * are refused.  Without force, a key stays blocked until its holder has gone.
 *
 * errnums gets a result for each message: 0 for success, or ENOMSG if it is not
 * in flight.  Without force it gets EBUSY if a consumer is writing the message
 * to its output, with others of the same claim.
 */
int	queue_nack(struct queue *q, uint32_t group, bool force,
	    const uint64_t *seqs, int *errnums, size_t cnt);

/*
 * Cancel messages in the group.  errnums gets a result for each message:
 *	0		it waited, or was held by a receipt, which is stale now;
 *	EINPROGRESS	a command works on it, and its consumer was told to end
 *			it: once it has ended, queue_get_hold_info() returns 0;
 *	EBUSY		a stream consumer has it: it is not cancelled;
 *	EREMOTE		a server has delivered it: it is not cancelled;
 *	ENOMSG		it is finished or dead already, or was never there.
 */
int	queue_cancel(struct queue *q, uint32_t group, const uint64_t *seqs,
	    int *errnums, size_t cnt);

/*
 * End the delay or backoff of messages, and keep their counts of tries.
 * errnums gets a result for each message: 0 for success, EALREADY if it was
 * ready, or ENOMSG if it is in flight, finished or unknown.
 */
int	queue_kick(struct queue *q, uint32_t group, const uint64_t *seqs,
	    int *errnums, size_t cnt);

int	queue_purge(struct queue *q, uint32_t group, uint64_t *count);
int	queue_compact(struct queue *q, uint64_t *freed_bytes);

/*
 * Check that the files of the queue are consistent.  Call report for each
 * problem, and count the problems in *findings.  The result is 0 even if there
 * are some.
 */
typedef void (*queue_report)(void *arg, const char *text);
int	queue_verify(struct queue *q, queue_report report, void *arg,
	    uint64_t *findings);

/* Rebuild the derived data of the queue, such as its index. */
int	queue_repair(struct queue *q);
/*
 * Report each message that the disk has lost, and make the queue usable without
 * those messages.  The queue must have been opened with QUEUE_REPAIR.
 */
int	queue_salvage(struct queue *q, queue_report report, void *arg);

#endif /* LIB_QUEUE_ADMIN_H */
