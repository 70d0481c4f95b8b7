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
	mode_t mode;			/* of files; directories get x as well */
	gid_t gid;			/* (gid_t)-1: the creator's */
	uint64_t segment;		/* bytes of a segment, 0: the default */
	const char *groups;		/* "a,b"; NULL: "main" */
	bool force_fs;			/* on a network file system all the same */
	const char *const *attributes;	/* "name=value", then NULL; or NULL */
	/*
	 * Save syncs: until its first queue_push_commit(), a power cut may
	 * leave the directory unusable.  Its name must not be needed again.
	 */
	bool temporary;
};

/*
 * Make the queue.  NULL: all defaults.  Nobody sees it without its attributes.
 * EEXIST: there is one, or something else of that name; ENXIO: there is no
 * directory to make it in; EBUSY: one is being removed there; EINVAL: no such
 * attribute, or no such value.
 */
int	queue_create(const char *path, const struct queue_create *how);

int	queue_remove(const char *path);		/* with all it holds */

/* From now on these two pass their warnings to warn, with the path as arg. */
void	queue_set_admin_warner(queue_slow warn);

/*
 * Set one attribute by its name in qctl(1), from text; durable on return.
 * EINVAL: no such attribute, or not such a value.
 */
int	queue_set(struct queue *q, const char *name, const char *value);

/* The same, without setting it: 0 if the value is allowed. */
int	queue_check(struct queue *q, const char *name, const char *value);

/*
 * Attribute number i as text: its name, or NULL: with errno 0 behind the last,
 * else it could not be read.
 */
const char *queue_attribute(struct queue *q, size_t i, char *value,
	    size_t value_len);

/* --- looking --------------------------------------------------------- */

struct queue_group_stats {
	char name[QUEUE_NAME_MAX + 1];
	uint32_t group;
	uint64_t depth, ready, in_flight, delayed, dead, blocked_keys;
	uint64_t done;	/* These are finished and not dead; 0 on a server. */
	int64_t oldest_ns;		/* ts of the oldest unfinished; 0 none */
	bool partly;	/* some delayed messages may be counted as ready */
	/*
	 * Since when the oldest ready message has been ready: the time of its
	 * push, or the end of its delay or backoff.  It is 0 if no message is
	 * ready, and also if the bounded search has given up.
	 */
	int64_t ready_since_ns;
	bool ready_since_known;		/* The search has come to an end. */
};

struct queue_stats {
	uint64_t depth, dead, damaged;
	uint64_t pushed, finished;	/* since the queue was made */
	uint64_t live_bytes, disk_bytes;
	double push_rate, finish_rate;	/* a second, over the last minute */
	double drain_rate;		/* How fast the depth falls, or 0. */
	unsigned int consumers, producers_waiting;
	struct queue_group_stats *groups;	/* the caller's, free() */
	size_t groups_cnt;
	int64_t oldest_ns;
	bool durable;			/* false on a file system in memory */
	bool remote;	/* rates, processes, delayed and blocked_keys are unknown: 0 */
	const char *fs;
};

int	queue_stats(struct queue *q, struct queue_stats *st);
int	queue_stats_of_group(struct queue *q, uint32_t group,
	    struct queue_group_stats *stats);
/*
 * Add the figures that need a search to those statistics: blocked_keys and
 * ready_since_ns.  This may read many messages, but their number is bounded.
 */
int	queue_complete_stats(struct queue *q, struct queue_stats *st);

/*
 * Does the queue keep ids for qpush --resume?  It then stands for one piece of
 * work, which the same line can push again.
 */
bool	queue_is_resumable(struct queue *q);

/*
 * How many messages have given their ids back, for example because they were
 * cancelled, purged or removed?  This reads all ids.  A server answers 0.
 */
int	queue_count_forgotten(struct queue *q, uint64_t *cnt);

enum queue_state {
	QUEUE_READY = 1, QUEUE_IN_FLIGHT = 2, QUEUE_DELAYED = 4,
	QUEUE_DEAD = 8, QUEUE_FINISHED = 16,
};

/*
 * Walk the stored messages of a group in order, leaving everything as it is.
 * *pos starts at 0 and is moved on; 1, 0 at the end, -1.  m points into q.
 */
int	queue_browse(struct queue *q, uint32_t group, uint64_t *pos,
	    struct queue_message *m, enum queue_state *state);

/*
 * The message of that number, as browsing returns it; 0: it is not stored.  It
 * costs the same wherever the message is.
 */
int	queue_find(struct queue *q, uint32_t group, uint64_t seq,
	    struct queue_message *m, enum queue_state *state);

/*
 * The first number from *seq up to end (UINT64_MAX: the last one there was when
 * browsing began) whose message is stored and not acknowledged by the group,
 * whether it can be read or not: 1, 0 none, -1.  What browsing and queue_find()
 * did not return is damaged.
 */
int	queue_expect(struct queue *q, uint32_t group, uint64_t *seq,
	    uint64_t end, enum queue_state *state);

/* How the message seq is held in the group: 1, 0 not in flight.  A message that
 * was read before stays good. */
struct queue_hold {
	uint64_t claim;
	char holder[64];		/* path of the FIFO below the queue; "" */
	int64_t lease_left_ns;		/* of a lease; else -1 */
	bool fenced;
};
int	queue_hold(struct queue *q, uint32_t group, uint64_t seq,
	    struct queue_hold *h);

/* --- the dead -------------------------------------------------------- */

struct queue_dead {
	struct queue_message m;		/* points into q until the next call */
	uint64_t tries;
	int64_t died_ns;
	int status;			/* as in struct queue_fate */
	char reason[32];
	unsigned char output[QUEUE_OUTPUT_MAX];
	size_t output_len;
	bool damaged;			/* of m, only the number is known */
};

/* The first dead message with a number >= *seq; *seq becomes its number. */
int	queue_dead_next(struct queue *q, uint32_t group, uint64_t *seq,
	    struct queue_dead *d);		/* 1, 0 none, -1 */

/*
 * Requeue (back) or remove dead messages; durable on return.  In a directory
 * 10,000 are done at once: all of them, or none when killed.  errnums gets for
 * each 0; ENOMSG: it is not dead; EEXIST: its id was pushed again since, and it
 * stays dead.
 */
int	queue_dead_many(struct queue *q, uint32_t group, bool back,
	    const uint64_t *seqs, int *errnums, size_t cnt);

/*
 * On a server a requeued message has a new number.  Replace *seq by it: 1, 0 if
 * the message has no other number, or -1.
 */
int	queue_renumbered(struct queue *q, uint64_t *seq);

/* --- administration -------------------------------------------------- */

enum queue_from { QUEUE_OLDEST, QUEUE_NEW, QUEUE_SEQ, QUEUE_TIME };

/* value: the number, or wall clock ns.  *first: where it begins.  EEXIST. */
int	queue_group_add(struct queue *q, const char *name,
	    enum queue_from from, uint64_t value, uint64_t *first);
int	queue_group_reset(struct queue *q, uint32_t group,
	    enum queue_from from, uint64_t value, uint64_t *first);
int	queue_group_remove(struct queue *q, uint32_t group);	/* EBUSY: last */

/*
 * End the claims on messages in flight: their holders' acknowledgements will be
 * refused.  Unforced, a key stays blocked until its holder has gone.  errnums
 * gets for each 0; ENOMSG: it is not in flight; EBUSY, unless forced: its
 * consumer writes it to its output, with others of the same claim.
 */
int	queue_nack(struct queue *q, uint32_t group, bool force,
	    const uint64_t *seqs, int *errnums, size_t cnt);

/*
 * Finish messages in the group before they are done.  errnums gets for each
 *	0		it waited, or was held by a receipt, which is stale now;
 *	EINPROGRESS	a command works on it, and its consumer was told to end
 *			it: once it has ended, queue_hold() returns 0;
 *	EBUSY		a stream consumer has it: it is not cancelled;
 *	EREMOTE		a server has delivered it: it is not cancelled;
 *	ENOMSG		it is finished or dead already, or was never there.
 */
int	queue_cancel(struct queue *q, uint32_t group, const uint64_t *seqs,
	    int *errnums, size_t cnt);

/*
 * End the delay or backoff of messages; their tries stay.  errnums gets for each
 * 0; EALREADY: it was ready; ENOMSG: it is in flight, finished or unknown.
 */
int	queue_kick(struct queue *q, uint32_t group, const uint64_t *seqs,
	    int *errnums, size_t cnt);

int	queue_purge(struct queue *q, uint32_t group, uint64_t *count);
int	queue_compact(struct queue *q, uint64_t *freed_bytes);

/*
 * Compare everything with everything.  report is called once per finding;
 * 0 and *findings.
 */
typedef void (*queue_report)(void *arg, const char *text);
int	queue_verify(struct queue *q, queue_report report, void *arg,
	    uint64_t *findings);

int	queue_repair(struct queue *q);		/* rebuild what is derived */
/*
 * Of a queue that was opened with QUEUE_MEND: report each message that the disk
 * has lost, and let the others go on without them.
 */
int	queue_salvage(struct queue *q, queue_report report, void *arg);

#endif /* LIB_QUEUE_ADMIN_H */
