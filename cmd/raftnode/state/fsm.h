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
 * What entries mean may change from release to release.  A cluster is at a
 * level of which every member has said that it understands it; the command
 * LEVEL, which older nodes take as an unknown one without effect, raises it.
 * From then on entries bear another mark, at which nodes of older releases stop
 * rather than apply them in their own way.
 * 0	release 0.1
 * 1	who waits for a lock has no lease: waiting needs no entries; the state
 *	knows who made the entries
 * 2	transactions, more commands on strings; host names in the addresses of members
 */
#define FSM_LEVEL	2		/* the highest that is understood here */
#define FSM_RAISE	"LEVEL"		/* n */

struct fsm;

/* All nodes must have the same ones: they decide what commands answer. */
struct fsm_limits {
	uint64_t state_bytes;	/* keys, values, locks; then -NOSPACE */
	uint64_t watch_bytes;	/* history for RWATCH */
	uint64_t tail_bytes;	/* records for TAIL */
	size_t watch_cnt;	/* revisions of history */
	size_t session_cnt;
	int64_t session_ms;	/* an idle session ends */
};

struct fsm_info {
	uint64_t level;
	int64_t clock_ms;
	uint64_t rev;		/* of the last change */
	uint64_t keys, locks, sessions;
	uint64_t expiring;	/* keys that have a TTL */
	uint64_t bytes;		/* that count towards state_bytes */
	uint64_t token;		/* the last fencing token given */
	uint64_t watch_first;	/* oldest revision in the history */
	uint64_t tail_first, tail_next;
	uint64_t batches;	/* entries applied since the beginning */
	uint64_t digest;	/* of all of them */
};

int	fsm_open(struct fsm **fp, const struct fsm_limits *limits); /* or NULL */
void	fsm_close(struct fsm *f);
void	fsm_info(const struct fsm *f, struct fsm_info *info);

/* When something expires next, or INT64_MAX: then an entry is wanted. */
int64_t	fsm_next_due(const struct fsm *f);

/* Let end what is over at the time of the entry that is to be applied next. */
void	fsm_expire(struct fsm *f, int64_t clock_ms);

/* The cluster level that a write needs; for a transaction, its highest. */
unsigned int	fsm_level_needed(const struct command *c,
		    const struct resp_arg *argv, size_t argc);

/* Has it a condition or a time twice?  Then it must not enter the log. */
bool	fsm_repeats(const struct resp_arg *argv, size_t argc);
#define FSM_REPEATS	"ERR syntax error: a condition or a time is given twice"

/*
 * A command against the quota: may it add bytes?  Deletions, unlocks and
 * renewals may go on when a disk is nearly full.  A repeated LOCK is a renewal.
 */
bool	fsm_grows(struct fsm *f, const struct command *c,
	    const struct resp_arg *argv);

/*
 * Is this a request of somebody who waits in line for a lock, and would change
 * nothing?  Then it needs no entry: the answer is 0.  A client in line counts as
 * heard at now_ms, a time of this machine, even when its request changes the TTL.
 */
bool	fsm_waits(struct fsm *f, const struct resp_arg *argv, size_t argc,
	    int64_t now_ms);

/*
 * Find the clients in line that were silent for as long as their lease would be,
 * between since_ms and until_ms.  For each, propose gets the command that removes
 * it, and returns false to end the search; then the result is false, too.  A client
 * that was found counts as heard at now_ms.
 */
typedef bool fsm_propose_fn(void *arg, const struct resp_arg *argv, size_t argc);
bool	fsm_gone(struct fsm *f, int64_t now_ms, int64_t since_ms,
	    int64_t until_ms, fsm_propose_fn *propose, void *arg);

/* Is this request, or a later one of the client, done already? */
bool	fsm_answered(struct fsm *f, const void *client, size_t len,
	    uint64_t seq);

/*
 * Append the reply; argv is a COMMAND_READ that fits.  What is left of
 * a TTL counts from clock_ms, or from the last entry if that is later.
 */
int	fsm_read(struct fsm *f, const struct resp_arg *argv, size_t argc,
	    int64_t clock_ms, struct buf *out);

/*
 * A COMMAND_WAIT: 1 the reply is in out, 0 not yet, ask again when more was
 * applied, -1.  *cursor is 0 the first time and remembers how far we looked.
 * last: time is up, answer now.
 */
int	fsm_wait(struct fsm *f, const struct resp_arg *argv, size_t argc,
	    uint64_t *cursor, bool last, struct buf *out);
int64_t	fsm_wait_ms(const struct resp_arg *argv, size_t argc);

/* --- transactions ---------------------------------------------------- */

#define FSM_TXN_BYTES	((size_t)16 << 20)	/* and again of its answer */
#define FSM_TXN_CNT	10000			/* commands and watched keys */
#define FSM_TXN_TOOBIG	"TOOBIG a transaction has at most 10000 commands and " \
			"watched keys, and 16 MiB"
#define FSM_TXN_CHANGED	"*-1\r\n"		/* the answer if a watched key did */
#define FSM_STAMP	"STAMP"			/* key ...: a read, for fsm_txn_watch() */

/* One that is being put together, watches first.  Begins as zeros; release body. */
struct fsm_txn {
	struct buf body;
	size_t cnt;
	uint64_t grows;		/* the state, by at most so many bytes */
	bool writes;
};

struct fsm_txn_request {
	struct resp_arg argv[2 + FSM_TXN_BYTES / FSM_VALUE_MAX];
	size_t argc;
	char number[24];
};

/*
 * Add the answer to FSM_STAMP of cnt keys, or a command.  Returns NULL, or the error
 * for the client; after that, the transaction must not be sent.
 */
const char	*fsm_txn_watch(struct fsm_txn *t, const struct resp_arg *stamps,
		    size_t cnt);
const char	*fsm_txn_add(struct fsm_txn *t, const struct resp_arg *argv, size_t argc);
/* All of it as one command, a write if t->writes.  It points into t. */
void	fsm_txn_request(const struct fsm_txn *t, struct fsm_txn_request *r);

/*
 * A script works on a draft: a state of its own with copies of some keys.  fsm_copy()
 * appends the request that makes the copy, a SET or a DEL; clock_ms is as for fsm_read().
 * fsm_try() runs a command with IN_SCRIPT on a draft, without an entry.
 */
int	fsm_copy(struct fsm *f, const struct resp_arg *key, int64_t clock_ms,
	    struct buf *out);
int	fsm_try(struct fsm *f, const struct resp_arg *argv, size_t argc, struct buf *out);

/* --- log entries ----------------------------------------------------- */

struct fsm_batch {
	struct buf b;
	uint32_t count;
	uint64_t level;		/* of the cluster, from fsm_info() */
};

/*
 * An empty batch may be ended too; it moves the clock.  client: "" for a
 * command that is not part of a session.  After fsm_batch_end() the bytes in
 * b.data, a multiple of 8, are the entry and may be taken away (free(3)).
 */
int	fsm_batch_add(struct fsm_batch *batch, const void *client,
	    size_t client_len, uint64_t seq, const struct resp_arg *argv,
	    size_t argc);
int	fsm_batch_end(struct fsm_batch *batch, int64_t clock_ms,
	    uint64_t origin);
size_t	fsm_batch_size(const struct fsm_batch *batch);
/* fsm_waits() for every command, before fsm_batch_end(): is it true of all? */
bool	fsm_batch_waits(struct fsm *f, const struct fsm_batch *batch,
	    int64_t now_ms);
uint64_t	fsm_entry_origin(const void *entry, size_t len); /* 0: none */

/*
 * The origin of the entry with this number, counted as fsm_info() does, also
 * after it has left the log; 0 if there is none yet.  False: not known, because
 * it was made before level 1, or hundreds of leaders ago.
 */
bool	fsm_origin(const struct fsm *f, uint64_t number, uint64_t *origin);

/* Called once a command, in order; the reply is gone after the call. */
typedef void fsm_reply_fn(void *arg, const void *reply, size_t len);

/* Apply an entry; reply may be NULL. */
int	fsm_apply(struct fsm *f, const void *entry, size_t len,
	    fsm_reply_fn *reply, void *arg);

/* --- snapshots ------------------------------------------------------- */

/*
 * Write all state to an empty file open for reading and writing; not synced,
 * but most of it on the disk already.  Changes nothing and allocates nothing,
 * so a child of a process with threads may call it; one call at a time.
 */
int	fsm_save_file(struct fsm *f, int fd);

/* Replace all state; after EBADMSG it is as before. */
int	fsm_load(struct fsm *f, const void *data, size_t len);

#endif /* CMD_RAFTNODE_STATE_FSM_H */
