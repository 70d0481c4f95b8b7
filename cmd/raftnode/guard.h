/* guard: what libraft 0.22 must not be shown, or send. */
#ifndef CMD_RAFTNODE_GUARD_H
#define CMD_RAFTNODE_GUARD_H

#include <raft.h>
#include <stdbool.h>

#if RAFT_VERSION_NUMBER != 2201 && !defined(ANY_LIBRAFT)
#error "raftnode uses private fields of libraft 0.22.1; make ANY_LIBRAFT=1 overrides this"
#endif

#define GUARD_OTHER_LIBRAFT	"the installed libraft is not the one that raftnode " \
	"was built with; install libraft 0.22.1"

/*
 * After raft_start(): are libraft's private fields where its header said?  Its
 * releases move them under one soname, and it does not export its version.  The
 * loaded log ended with this entry.
 */
bool	guard_layout(struct raft *r, raft_index index);

/*
 * A follower that has compacted its log refuses entries whose predecessor it
 * no longer has, one by one down to the first, which has none: then libraft
 * 0.22.1 counts below zero and reads and stores what it was never sent.
 *
 * What is committed here is the same in the log of every leader of this or a
 * later term, so entries up to the commit index are taken off the message's
 * front, which then begins behind it.
 *
 * The message ends before a change of members that libraft would not note
 * rightly.  The leader sends the rest again, as after a lost message.
 *
 * While the disk is busy with entries or a snapshot, a message that would replace
 * entries keeps none of its own.  libraft can lose the request to take entries
 * back then, and it cannot store one that returns before its first write has ended.
 *
 * Changes the message in place and frees what it takes off, as libraft would.
 */
void	guard_entries(struct raft *r, struct raft_message *message, bool disk_busy);

/*
 * Does the message begin with a change of members, while the change before is not
 * applied here?  Then guard_entries() would keep none of its entries, and the leader
 * would send them again only after two heartbeats.  Its commit index applies that
 * change, so give libraft the message without its entries first.
 */
bool	guard_commit_first(struct raft *r, const struct raft_message *message);

/*
 * Give a message to libraft, so that a learner votes when it is asked to.  Only a
 * candidate that takes it for a voter asks, and may have the entry of its promotion
 * alone: without that vote no leader could ever deliver the entry (Ongaro's
 * dissertation, 4.1).  libraft refuses as a learner, and also because a learner
 * never gives up its last leader.
 *
 * A candidate whose log is not newer has missed a demotion instead, and gets no
 * answer.  Its term would reach the leader through the learner, and unseat it.
 *
 * Only a candidate is given votes.  In any other state libraft can adopt the term
 * of a late pre-vote, which nobody has begun, and that unseats the leader, too.
 */
void	guard_give(struct raft *r, struct raft_message *message,
	    raft_io_recv_cb recv);

/*
 * After each message.  If a node that voted for this one has no room, libraft may
 * fail to make the first entry of the term.  It leads anyway, but has not noted
 * that: on stepping down it would never end the requests that are under way.
 */
void	guard_elected(struct raft *r);

/*
 * Let libraft's time go on, so that each new election begins with a pre-vote.
 * libraft raises the term with every attempt after the first, and after a transfer
 * each attempt unseats the leader: for ever, if the candidate hears no answers.
 *
 * A leader whose demotion is not committed yet is hidden from the list meanwhile.
 * libraft would count it toward the majority, and it would never step down.
 */
void	guard_tick(struct raft *r, raft_io_tick_cb tick);

/*
 * A majority may have no room at the moment when a new voter has caught up.  Then
 * libraft makes no entry, and never says so.  True once for such a change.
 */
bool	guard_change_dropped(struct raft *r);

/* The term of the last entry on the disk; 0: there is none. */
raft_term	guard_stored_term(const struct raft *r);

/* The same for the last entry of the log, on the disk or not. */
raft_term	guard_last_term(struct raft *r);

/*
 * Give a snapshot that is to be sent the term and the members of its last entry;
 * false: the term is not known, and the message must not be sent.  Other messages
 * may leave.  message is a copy that owns nothing.
 */
bool	guard_snapshot(const struct raft *r, struct raft_message *message);

/*
 * A snapshot that a leader has sent is kept back until its state has been
 * fetched (fetch.c).  Would libraft install it?  If not, it may have the
 * message at once, and answers.
 */
bool	guard_wanted(const struct raft *r, const struct raft_message *message);

/*
 * Can libraft take it now?  It crashes when one comes while it takes a snapshot
 * itself.  There may be another leader by now: what was committed is in its log
 * as well, so the message becomes one of its own.  address gets a copy.
 */
bool	guard_late(const struct raft *r, struct raft_message *message,
	    char *address, size_t address_len);

/*
 * Meanwhile the leader's heartbeats go on.  Answers that entries are missing
 * would make it offer the snapshot again and again: with an index that it did
 * not ask about, they count as old ones.
 */
void	guard_missing(struct raft_append_entries_result *r);

/*
 * libraft refuses a pre-vote for an old term with that same term, so the candidate
 * never learns the present one.  If it has the longer log, nobody could be elected.
 */
void	guard_refusal(const struct raft *r, struct raft_request_vote_result *v);

/*
 * Does the leader have another entry where our last committed one is?  libraft
 * would free the message twice.
 */
bool	guard_conflict(const struct raft *r, const struct raft_message *message);

/*
 * Does it bring entries or a snapshot from an earlier term?  libraft answers in the
 * present term, often with success, and leaves the last index unset.  If the sender
 * leads again by then, it would count entries as stored that never came here.
 */
bool	guard_outdated(const struct raft *r, const struct raft_message *message);

/*
 * A node of release 0.1 still gives that answer.  No true one goes beyond the log of
 * the leader, and libraft would take it for all of the log.  A smaller number that
 * was never set cannot be told from a true one.
 */
void	guard_beyond(struct raft *r, struct raft_append_entries_result *result);

/*
 * Would a snapshot get the members of its last entry?  Not if a change has been
 * applied that libraft does not count as committed yet.  Nor after a start, until
 * the last change but one is applied: libraft counts that one from the beginning,
 * and other nodes refuse a snapshot with members from a later entry.
 */
bool	guard_members_fit(struct raft *r);

/*
 * After raft_start().  Release 0.1 took snapshots with old members, and libraft
 * never applies a change that its snapshot covers.  Returns libraft's code.
 */
int	guard_started(struct raft *r);

#endif /* CMD_RAFTNODE_GUARD_H */
