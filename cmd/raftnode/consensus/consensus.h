/*
 * consensus: one node's part in Raft: libraft, the rules that it lacks, and the cures
 * for its faults (workaround.h).  It has no clock, file or socket of its own; host.h
 * says what it is given.  So tests/unit/raft_sim runs this code as raftnode does.
 *
 * Source:  Ongaro, "Consensus: Bridging Theory and Practice", 2014.
 * Units:   an index counts log entries from 1; node 0 is nobody.
 * Errors:  damage, another history, or no memory end the process with a message.
 * Threads: one.  Any number of instances can share it.
 * Order:   user.apply runs inside libraft, and so must make no request.
 */
#ifndef CMD_RAFTNODE_CONSENSUS_CONSENSUS_H
#define CMD_RAFTNODE_CONSENSUS_CONSENSUS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "host.h"
#include "lib/base/buf.h"
#include "lib/raft/cluster_file.h"
#include "lib/raft/limits.h"

#define CONSENSUS_SWEEP_MS	1000
#define CONSENSUS_HOLD_MS	1

/* --- life ---------------------------------------------------------------- */

/* Copies host and reads the notes.  The log is not touched yet. */
struct consensus	*consensus_open(const struct consensus_host *host);
uint64_t	consensus_noted_end(const struct consensus *c);	/* of the log */
void	consensus_start(struct consensus *c);
void	consensus_turn(struct consensus *c);	/* after any events, not inside one */
/*
 * Tell the followers of a new commit.  Call this last in a turn, since an entry
 * that was just submitted tells them too.  True: the news is held back, and
 * another turn must follow in CONSENSUS_HOLD_MS.
 */
bool	consensus_announce(struct consensus *c);
void	consensus_sweep(struct consensus *c);	/* every CONSENSUS_SWEEP_MS */
void	consensus_stop(struct consensus *c);	/* ends with user.stopped */
void	consensus_close(struct consensus *c);	/* after that */

/* --- status -------------------------------------------------------------- */

enum consensus_role { CONSENSUS_SPARE, CONSENSUS_LEARNER, CONSENSUS_VOTER };

struct consensus_member {
	uint64_t id;
	enum consensus_role role;
	char address[CLUSTER_ADDRESS_MAX];	/* "tcp:...", or "nK" */
};

struct consensus_members {
	uint64_t index;			/* of the entry that lists them */
	size_t cnt;
	struct consensus_member list[CLUSTER_NODES_MAX];
};

struct consensus_status {
	bool voter, candidate;
	bool pre_vote;			/* the candidate has begun no term */
	bool term_is_led;		/* as far as this node has heard */
	bool joining;			/* its members are those of the past */
	unsigned int members_cnt, voters_cnt;
	uint64_t term, voted_for;
	uint64_t commit, applied, last;
	int64_t disk_wait_ms;		/* for the write that is under way */
	bool snapshot_fresh;		/* the last one has all that is applied */
	bool snapshot_storing;		/* libraft is writing its files */
};

/* Entries that a node has dropped because its leader has others. */
struct consensus_drop {
	uint64_t first, last;		/* 0: there are none */
	uint64_t first_term, last_term;
};

struct consensus_log_end {
	uint64_t terms[LOG_TERMS_MAX];	/* of the entries, the newest first */
	size_t cnt;
	struct consensus_drop dropped;	/* the latest drop of this process */
};

/* What a leader knows of another member. */
struct consensus_progress {
	uint64_t match;			/* it has stored the log up to here */
	bool stuck;			/* and no more for seconds */
};

struct fsm	*consensus_state(const struct consensus *c); /* until user.restored */
bool	consensus_leads(const struct consensus *c);
/* Does it lead, and has it committed an entry of its term? */
bool	consensus_serves(const struct consensus *c);
uint64_t	consensus_leader(const struct consensus *c);
void	consensus_status(struct consensus *c, struct consensus_status *s);
void	consensus_log_end(struct consensus *c, struct consensus_log_end *end);
/* The newest list in the log, or the newest that cannot be lost any more. */
void	consensus_members(const struct consensus *c, bool committed,
	    struct consensus_members *m);
bool	consensus_progress(const struct consensus *c, uint64_t id,
	    struct consensus_progress *p);	/* false: not known */
/* Since the last message of that node; -1: none has come. */
int64_t	consensus_silence_ms(const struct consensus *c, uint64_t id);
/* Is a long message of that node arriving, part by part? */
bool	consensus_receives_entries(const struct consensus *c, uint64_t id);
int64_t	consensus_sync_p99_ns(const struct consensus *c);

/* The end of a stored log, damaged or not. */
struct consensus_end {
	uint64_t term, index;
	uint64_t lost;			/* entries that were there once */
	struct consensus_members members;
	bool snapshot;			/* there is one */
	struct state_record record;	/* its len is 0 if it is not readable */
};

/* Instead of consensus_start(), in a process that ends afterwards. */
void	consensus_inspect(struct consensus *c, struct consensus_end *end);

/* --- requests to a node that serves -------------------------------------- */

/*
 * Take the bytes of entry for the log; user.apply or user.lost follows.  With -1 it is
 * not in the log: ENOSPC, a majority has no room; EAGAIN, leadership is moving.
 */
int	consensus_submit(struct consensus *c, struct buf *entry);

/*
 * Does this node lead a majority whose disks have room, but are late with the
 * next file of the log?  Entries are still taken then.  Large ones would use up
 * what is left of the log, and all requests would wait behind them.
 */
bool	consensus_disks_lag(const struct consensus *c);

/*
 * Ask the voters whether this node still leads; user.confirmed follows, perhaps at
 * once.  After an election timeout user.overdue is called, and the question stays open.
 * No other question may be open.
 */
void	consensus_confirm(struct consensus *c);
bool	consensus_confirming(const struct consensus *c);

enum consensus_verb { CONSENSUS_ADD, CONSENSUS_PROMOTE, CONSENSUS_DEMOTE,
    CONSENSUS_REMOVE, CONSENSUS_TRANSFER, CONSENSUS_VERBS };

#define CONSENSUS_NEW_MS	2000	/* for a leader to hear from all members */
#define CONSENSUS_TOO_NEW	"CLUSTERDOWN the leader is new; try again"

struct consensus_change {
	enum consensus_verb verb;
	uint64_t id;			/* for a transfer, 0 is the fittest voter */
	char address[CLUSTER_ADDRESS_MAX];	/* of a new member, or "" */
	/* Reasons why a silent member may be alive: */
	bool hung;			/* this process has just stood still */
	bool fresh;			/* it has not listened for CONSENSUS_NEW_MS */
	void *ticket;			/* not NULL; for user.changed */
};

/* user.changed follows exactly once, perhaps at once. */
void	consensus_change(struct consensus *c, const struct consensus_change *q);

/* A transfer for which nobody waits; false: it is not possible. */
bool	consensus_hand_over(struct consensus *c, uint64_t to);
bool	consensus_transferring(const struct consensus *c);
/* The same, and the successor has not hung up. */
bool	consensus_awaits_successor(const struct consensus *c);

/* On any node: take a snapshot soon.  It will have the entry that is returned. */
uint64_t	consensus_snapshot(struct consensus *c);

#endif /* CMD_RAFTNODE_CONSENSUS_CONSENSUS_H */
