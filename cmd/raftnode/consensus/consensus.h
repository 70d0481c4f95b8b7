/*
 * consensus: one node's part in Raft: libraft, the rules that it lacks, and the
 * workarounds for its faults (libraft_bugs.h).  It has no clock, file or socket
 * of its own; host_callbacks.h says what it is given.  So tests/unit/raft_sim
 * runs this code as raftnode does.
 *
 * Source:  Ongaro, "Consensus: Bridging Theory and Practice", 2014.
 * Units:   an index counts log entries from 1; node id 0 means no node.
 * Errors:  damage, a diverged history, or lack of memory ends the process.
 * Threads: one.  Any number of instances can share it.
 * Order:   user.apply runs inside libraft, and so must make no request.
 */
#ifndef CMD_RAFTNODE_CONSENSUS_CONSENSUS_H
#define CMD_RAFTNODE_CONSENSUS_CONSENSUS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "host_callbacks.h"
#include "lib/base/buf.h"
#include "lib/raft/cluster_file.h"
#include "lib/raft/limits.h"

#define CONSENSUS_SWEEP_MS	1000
#define CONSENSUS_HOLD_MS	1

/* --- starting, running and stopping -------------------------------------- */

/*
 * Copy host, and read the small files beside the log, but not the log itself.
 */
struct consensus	*consensus_open(const struct consensus_host *host);

/* Return the last log index according to the file "last". */
uint64_t	consensus_get_saved_log_end(const struct consensus *c);

void	consensus_start(struct consensus *c);

/* Do the deferred work.  Call this after events, never from a callback. */
void	consensus_run_pending(struct consensus *c);

/*
 * Notify the followers of a new commit.  Call this last in a turn of the event
 * loop, because a newly submitted entry carries the commit index too.  If it
 * returns true, the notice was postponed: call it again in CONSENSUS_HOLD_MS.
 */
bool	consensus_announce_commit(struct consensus *c);

/* Check progress and timeouts.  Call this every CONSENSUS_SWEEP_MS. */
void	consensus_run_periodic(struct consensus *c);

/* Begin to shut down; user.stopped is called when that is complete. */
void	consensus_stop(struct consensus *c);

/* Free the instance, once user.stopped has been called. */
void	consensus_close(struct consensus *c);

/* --- status -------------------------------------------------------------- */

enum consensus_role { CONSENSUS_SPARE, CONSENSUS_LEARNER, CONSENSUS_VOTER };

struct consensus_member {
	uint64_t id;
	enum consensus_role role;
	char address[CLUSTER_ADDRESS_MAX];	/* "tcp:...", or "nK" */
};

struct consensus_members {
	uint64_t index;		/* The log entry that has this list. */
	size_t cnt;
	struct consensus_member list[CLUSTER_NODES_MAX];
};

struct consensus_status {
	bool voter, candidate;
	bool pre_vote;		/* The candidate has not raised its term yet. */
	bool term_is_led;	/* A leader is known for this term. */
	bool joining;		/* This node's member list is still outdated. */
	unsigned int members_cnt, voters_cnt;
	uint64_t term, voted_for;
	uint64_t commit, applied, last;
	int64_t disk_wait_ms;	/* How long the current write has taken. */
	bool snapshot_fresh;	/* The last snapshot has all applied entries. */
	bool snapshot_storing;	/* libraft is writing a snapshot's files. */
};

/* Entries that a node has dropped because its leader has others. */
struct consensus_drop {
	uint64_t first, last;	/* Both are 0 if none were dropped. */
	uint64_t first_term, last_term;
};

struct consensus_log_tail {
	/* The terms of the last entries, the newest first. */
	uint64_t terms[LOG_TERMS_MAX];
	size_t cnt;
	/* The last entries that this process has dropped. */
	struct consensus_drop dropped;
};

/* The replication progress of a member, as the leader sees it. */
struct consensus_progress {
	uint64_t match;		/* The member has stored the log up to here. */
	/* The member lags, and has stalled for seconds. */
	bool stuck;
};

/* Return the state machine, which is valid until user.restored is called. */
struct fsm	*consensus_get_fsm(const struct consensus *c);

bool	consensus_is_leader(const struct consensus *c);

/* Is this node the leader, and has it committed an entry of its term? */
bool	consensus_is_serving(const struct consensus *c);
uint64_t	consensus_get_leader(const struct consensus *c);
void	consensus_get_status(struct consensus *c,
	    struct consensus_status *status);
void	consensus_get_log_tail(struct consensus *c,
	    struct consensus_log_tail *end);

/* Copy the newest member list, or the newest one that is committed. */
void	consensus_get_members(const struct consensus *c, bool committed,
	    struct consensus_members *members);

/* Get a member's progress.  Return false if this node does not know it. */
bool	consensus_get_progress(const struct consensus *c, uint64_t id,
	    struct consensus_progress *progress);

/* Return the time since that node's last message, or -1 if none has arrived. */
int64_t	consensus_silence_ms(const struct consensus *c, uint64_t id);

/* Is a long message of that node arriving, part by part? */
bool	consensus_is_append_arriving(const struct consensus *c, uint64_t id);
int64_t	consensus_sync_p99_ns(const struct consensus *c);

/* The end of a stored log, damaged or not. */
struct consensus_end {
	uint64_t term, index;
	uint64_t lost;		/* The number of entries that are lost. */
	struct consensus_members members;
	bool snapshot;		/* A snapshot exists. */
	/* record.len is 0 if the snapshot is not readable. */
	struct state_record record;
};

/*
 * Load the log and describe its end.  Call this instead of consensus_start(),
 * and exit afterwards.
 */
void	consensus_load_log_end(struct consensus *c, struct consensus_end *end);

/* --- requests to a node that serves -------------------------------------- */

/*
 * Append entry to the log, and take over its bytes; user.apply or user.lost
 * follows.  Return -1 if it was not appended: errno is ENOSPC if a majority has
 * no disk space, and EAGAIN if leadership is changing.
 */
int	consensus_submit(struct consensus *c, struct buf *entry);

/*
 * Is this node the leader of a majority that has disk space, but is slow to
 * allocate the next log segment?  Entries are still accepted then, but large
 * ones would fill the current segment and stall all requests.
 */
bool	consensus_are_disks_slow(const struct consensus *c);

/*
 * Ask the voters whether this node still leads; user.confirmed follows, perhaps
 * at once.  After an election timeout user.overdue is called, and the question
 * stays open.  No other question may be open.
 */
void	consensus_confirm_leadership(struct consensus *c);
bool	consensus_is_confirming(const struct consensus *c);

enum consensus_verb { CONSENSUS_ADD, CONSENSUS_PROMOTE, CONSENSUS_DEMOTE,
    CONSENSUS_REMOVE, CONSENSUS_TRANSFER, CONSENSUS_VERBS };

/* A new leader needs this long to get a message from every member. */
#define CONSENSUS_NEW_MS	2000
#define CONSENSUS_TOO_NEW	"CLUSTERDOWN the leader is new; try again"

struct consensus_change {
	enum consensus_verb verb;
	uint64_t id;		/* For a transfer, 0 chooses the best voter. */
	/* The address of a member to add, or "". */
	char address[CLUSTER_ADDRESS_MAX];
	/* Reasons why a silent member may be alive: */
	bool hung;		/* This process was stalled a moment ago. */
	/* This node has been listening for less than CONSENSUS_NEW_MS. */
	bool fresh;
	/* The ticket is passed to user.changed, and must not be NULL. */
	void *ticket;
};

/*
 * Change the members or the leader.  user.changed is called exactly once with
 * the result, possibly before this function returns.
 */
void	consensus_request_change(struct consensus *c,
	    const struct consensus_change *change);

/*
 * Start a leadership transfer without a callback.  Return false if it is
 * refused.
 */
bool	consensus_transfer_leader(struct consensus *c, uint64_t to);
bool	consensus_is_transferring(const struct consensus *c);

/* Is a transfer in progress, to a successor that has not disconnected? */
bool	consensus_awaits_successor(const struct consensus *c);

/*
 * Take a snapshot soon, and return an index that it will include.  This works
 * on any node.
 */
uint64_t	consensus_request_snapshot(struct consensus *c);

#endif /* CMD_RAFTNODE_CONSENSUS_CONSENSUS_H */
