/*
 * fsm: the state that raftnode replicates: keys with revisions and TTLs, locks
 * with fencing tokens, a log of records, and the sessions that make a repeated
 * request apply once.
 *
 * Source:  Ongaro's dissertation, 6.3 (sessions); LogCabin's cluster clock.
 * Layout:  raft-wire(5) describes commands, log entries and snapshots.
 * Rules:   deterministic: the same entries give the same state, replies and
 *          digest everywhere, also through a snapshot.  Time is what the
 *          entries say it is; things expire only when an entry is applied.
 * Units:   times and TTLs in milliseconds of the cluster clock; sizes in bytes.
 * Errors:  0, or -1 with errno: EBADMSG: not an entry or snapshot (nothing
 *          changed); ENOMEM: the state may be half changed, give it up.
 * Threads: one at a time.
 */
#ifndef CMD_RAFTNODE_STATE_FSM_H
#define CMD_RAFTNODE_STATE_FSM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "command.h"
#include "lib/base/buf.h"
#include "lib/raft/limits.h"

/*
 * The cluster level says which commands the log may contain, and what they
 * mean.  The leader raises it with the command LEVEL once every member supports
 * the new level.  Later entries have a new magic number, so a node of an older
 * release stops instead of applying them differently.
 *
 * A new cluster starts at level 0.  Release 0.1 supports levels 0 and 1.
 *
 * At level 1, a client that waits for a lock has no lease, so waiting needs no
 * entries.  The state also records the origin of each entry.
 *
 * Level 2 adds transactions, more commands on strings, and host names in the
 * addresses of members.
 */
#define FSM_LEVEL	2	/* This release supports up to this level. */
#define FSM_RAISE_LEVEL	"LEVEL"		/* Its argument is the new level. */

struct fsm;

/* All nodes must use the same limits, because replies depend on them. */
struct fsm_limits {
	uint64_t state_bytes;	/* The quota for keys, values and locks. */
	uint64_t watch_bytes;	/* history for RWATCH */
	uint64_t tail_bytes;	/* records for TAIL */
	size_t watch_cnt;	/* revisions of history */
	size_t session_cnt;
	int64_t session_ms;	/* A session expires after this idle time. */
};

struct fsm_info {
	uint64_t level;
	int64_t clock_ms;
	uint64_t rev;		/* The revision of the last change. */
	uint64_t keys, locks, sessions;
	uint64_t expiring;	/* keys that have a TTL */
	uint64_t bytes;		/* The bytes that count towards the quota. */
	uint64_t token;		/* the last fencing token given */
	uint64_t watch_first;	/* oldest revision in the history */
	uint64_t tail_first, tail_next;
	uint64_t batches;	/* entries applied since the beginning */
	uint64_t digest;	/* A running hash of all applied entries. */
};

/* Create an empty state.  If limits is NULL, the defaults apply. */
int	fsm_open(struct fsm **fp, const struct fsm_limits *limits);

void	fsm_close(struct fsm *fsm);
void	fsm_get_info(const struct fsm *fsm, struct fsm_info *info);

/*
 * Return the time at which the next key or lease expires, or INT64_MAX.  The
 * leader must submit an entry then, because only entries advance the clock.
 */
int64_t	fsm_get_next_expiry(const struct fsm *fsm);

/*
 * Advance the clock to the time of the entry that will be applied next, and
 * remove the keys, leases and sessions that have expired by then.
 */
void	fsm_expire(struct fsm *fsm, int64_t clock_ms);

/*
 * Return the cluster level that a write needs.  A transaction needs the highest
 * level of its commands.
 */
unsigned int	fsm_level_needed(const struct command *command,
		    const struct resp_arg *argv, size_t argc);

/*
 * Does a SET or DELIF repeat a condition or a TTL?  Such a request must not
 * enter the log.
 */
bool	fsm_has_repeated_option(const struct resp_arg *argv, size_t argc);
#define FSM_REPEATED_OPTION \
	"ERR syntax error: a condition or a time is given twice"

/*
 * Can this command add bytes to the state?  Deletions, unlocks and renewals
 * cannot, so they still work on a nearly full disk.  A repeated LOCK is a
 * renewal.
 */
bool	fsm_may_grow(struct fsm *fsm, const struct command *command,
	    const struct resp_arg *argv);

/*
 * If the request comes from a client that waits for a lock, mark that client as
 * seen at now_ms, a time of this machine.  Return true if the request changes
 * nothing else: it then needs no log entry, and its reply is 0.
 */
bool	fsm_touch_lock_waiter(struct fsm *fsm, const struct resp_arg *argv,
	    size_t argc, int64_t now_ms);

/*
 * Find the lock waiters that were silent for their whole TTL between since_ms
 * and until_ms, and mark them as seen at now_ms.  For each, propose receives
 * the command that removes it.  Stop and return false if propose returns false.
 */
typedef bool fsm_propose_fn(void *arg, const struct resp_arg *argv,
    size_t argc);
bool	fsm_find_silent_waiters(struct fsm *fsm, int64_t now_ms,
	    int64_t since_ms, int64_t until_ms, fsm_propose_fn *propose,
	    void *arg);

/* Is this request, or a later one of the client, done already? */
bool	fsm_is_request_done(struct fsm *fsm, const void *client, size_t len,
	    uint64_t seq);

/*
 * Run a COMMAND_READ with a valid argument count, and append its reply.  TTLs
 * are reported as of clock_ms, or as of the last entry if that is later.
 */
int	fsm_read(struct fsm *fsm, const struct resp_arg *argv, size_t argc,
	    int64_t clock_ms, struct buf *out);

/*
 * Try to answer a COMMAND_WAIT.  Return 1 if the reply is in out, 0 if the
 * command must wait for more entries, and -1 on error.  *cursor starts at 0 and
 * keeps the position between calls.  With timed_out, there is always a reply.
 */
int	fsm_poll_blocked(struct fsm *fsm, const struct resp_arg *argv,
	    size_t argc, uint64_t *cursor, bool timed_out, struct buf *out);
int64_t	fsm_parse_timeout_ms(const struct resp_arg *argv, size_t argc);

/* --- transactions -------------------------------------------------------- */

/* This limits a transaction, and separately its reply. */
#define FSM_TXN_BYTES	((size_t)16 << 20)
#define FSM_TXN_CNT	10000			/* commands and watched keys */
#define FSM_TXN_TOOBIG	"TOOBIG a transaction has at most 10000 commands and " \
			"watched keys, and 16 MiB"
/* EXEC gets this reply if a watched key has changed. */
#define FSM_TXN_CHANGED	"*-1\r\n"
/* "STAMP key ..." reads the conditions for fsm_txn_watch(). */
#define FSM_STAMP	"STAMP"

/*
 * A transaction under construction: first the watches, then the commands.
 * Initialize it with zeros, and release body afterwards.
 */
struct fsm_txn {
	struct buf body;
	size_t cnt;
	uint64_t grows;		/* The most bytes that the state can gain. */
	bool writes;
};

struct fsm_txn_request {
	struct resp_arg argv[2 + FSM_TXN_BYTES / FSM_VALUE_MAX];
	size_t argc;
	char number[24];
};

/*
 * Add the answer to FSM_STAMP of cnt keys, or a command.  Returns NULL, or the
 * error for the client; after that, the transaction must not be sent.
 */
const char	*fsm_txn_watch(struct fsm_txn *txn,
		    const struct resp_arg *stamps, size_t cnt);
const char	*fsm_txn_add(struct fsm_txn *txn, const struct resp_arg *argv,
	    size_t argc);

/* Encode the transaction as a single command, which points into txn. */
void	fsm_txn_build_request(const struct fsm_txn *txn,
	    struct fsm_txn_request *packed);

/*
 * A script works on a draft: a state of its own with copies of some keys.
 * fsm_encode_key_copy() appends the request that makes the copy, a SET or a
 * DEL; clock_ms is as for fsm_read().  fsm_run_unlogged() runs a command with
 * IN_SCRIPT on a draft, without an entry.
 */
int	fsm_encode_key_copy(struct fsm *fsm, const struct resp_arg *key,
	    int64_t clock_ms, struct buf *out);
int	fsm_run_unlogged(struct fsm *fsm, const struct resp_arg *argv,
	    size_t argc, struct buf *out);

/* --- log entries --------------------------------------------------------- */

struct fsm_batch {
	struct buf b;
	uint32_t count;
	uint64_t level;		/* The current cluster level. */
};

/*
 * Collect commands into one log entry.  client is "" for a command outside a
 * session.  After fsm_batch_end(), b.data holds the entry, padded to a multiple
 * of 8 bytes; the caller may take it and free(3) it.  An entry without commands
 * only advances the clock.
 */
int	fsm_batch_add(struct fsm_batch *batch, const void *client,
	    size_t client_len, uint64_t seq, const struct resp_arg *argv,
	    size_t argc);
int	fsm_batch_end(struct fsm_batch *batch, int64_t clock_ms,
	    uint64_t origin);
size_t	fsm_batch_size(const struct fsm_batch *batch);

/*
 * Call fsm_touch_lock_waiter() for each command of an unfinished batch.  Return
 * true if none of them needs a log entry.
 */
bool	fsm_batch_touch_lock_waiters(struct fsm *fsm,
	    const struct fsm_batch *batch, int64_t now_ms);

/* Return the id that the leader gave this entry, or 0 if it has none. */
uint64_t	fsm_get_entry_id(const void *entry, size_t len);

/*
 * Find the origin of an applied entry, even after it has left the log.  number
 * counts like fsm_info.batches; *origin is 0 for an entry that is not applied
 * yet.  Return false if the entry predates level 1, or is hundreds of leaders
 * old.
 */
bool	fsm_find_entry_id(const struct fsm *fsm, uint64_t number,
	    uint64_t *origin);

/* This receives each command's reply, which is valid only during the call. */
typedef void fsm_reply_fn(void *arg, const void *reply, size_t len);

/* Apply an entry; reply may be NULL. */
int	fsm_apply(struct fsm *fsm, const void *entry, size_t len,
	    fsm_reply_fn *reply, void *arg);

/* --- snapshots ----------------------------------------------------------- */

/*
 * Write the whole state to an empty file that is open for reading and writing.
 * The caller must sync it.  The function allocates nothing, so a forked child
 * of a threaded process may call it.  It is not reentrant.
 */
int	fsm_save_file(struct fsm *fsm, int fd);

/* Replace the state with a snapshot.  After EBADMSG the state is unchanged. */
int	fsm_load(struct fsm *fsm, const void *data, size_t len);

#endif /* CMD_RAFTNODE_STATE_FSM_H */
