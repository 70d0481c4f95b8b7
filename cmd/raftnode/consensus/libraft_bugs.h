/*
 * libraft_bugs: the list of bugs in libraft 0.22.1, and in older nodes that
 * lack the workarounds.  To find a workaround, search for its constant.
 * tests/unit/raft_sim_test.c disables each in turn, and checks that the
 * simulation then fails.
 */
#ifndef CMD_RAFTNODE_CONSENSUS_LIBRAFT_BUGS_H
#define CMD_RAFTNODE_CONSENSUS_LIBRAFT_BUGS_H

enum workaround {
	/* --- members --- */

	/*
	 * A new node starts in term 0, and follows a deposed leader that takes
	 * it for a former voter with its number.
	 */
	FAULT_REUSED_NUMBER,
	/* A new node acts on old lists of members in which its number votes. */
	FAULT_PAST_VOTER,
	/*
	 * A follower notes a change under the index of the first new entry of
	 * its message, and remembers only one, so the change never counts as
	 * committed.
	 */
	FAULT_CHANGE_INDEX,
	/*
	 * A change of members that a follower skips to avoid FAULT_CHANGE_INDEX
	 * is sent again only after two heartbeats.
	 */
	FAULT_CHANGE_RESENT,
	/*
	 * If a majority has no room when a new voter has caught up, libraft
	 * makes no entry and reports no error.
	 */
	FAULT_CHANGE_DROPPED,
	/*
	 * A lone voter leads again in its old term after a start, and its
	 * learners take new entries for those that it had sent but not stored.
	 */
	FAULT_LONE_RESTART,
	/*
	 * A follower that becomes the lone voter leads in the term of its
	 * leader.
	 */
	FAULT_LONE_HEIR,
	/*
	 * If only the demoted one of two voters has stored its demotion, it
	 * neither stands for election nor votes for the shorter log.
	 */
	FAULT_LONE_DEMOTION,

	/* --- elections --- */

	/*
	 * A learner never votes, so no leader can bring it the promotion that
	 * it missed (Ongaro, 4.1).
	 */
	FAULT_LEARNER_VOTE,
	/*
	 * A voter takes no part in elections from the moment it has stored its
	 * demotion or removal, though the others may lack that entry and need
	 * it (Ongaro, 4.2.2).
	 */
	FAULT_LEAVING_VOTER,
	/*
	 * A node that is no candidate can adopt the term of a late pre-vote,
	 * and unseat the leader.
	 */
	FAULT_LATE_VOTE,
	/* A voter that is asked twice stores its term again, which erases the
	 * vote on the disk.  After a crash at that moment it can vote twice. */
	FAULT_ERASED_VOTE,
	/*
	 * A pre-vote is refused with the candidate's own term, so a candidate
	 * with the longest log never learns the present one.
	 */
	FAULT_REFUSAL_TERM,
	/*
	 * Only the first attempt has a pre-vote, so a candidate that receives
	 * no answers raises the term for ever.
	 */
	FAULT_ONE_PRE_VOTE,
	/*
	 * A leader whose demotion is not committed counts itself toward the
	 * majority, and never steps down.
	 */
	FAULT_DEMOTED_LEADER,
	/*
	 * A leader that finds no room for its first entry does not note that it
	 * leads, and never ends its requests when it steps down.
	 */
	FAULT_ELECTED_FULL,
	/*
	 * A successor is told to take over before it has all entries, ignores
	 * that, and is not told again.
	 */
	FAULT_EARLY_TRANSFER,
	/* If a vote takes longer than the timeout, no election ever ends. */
	FAULT_FIXED_TIMEOUT,

	/* --- entries --- */

	/*
	 * A follower refuses entries whose predecessor it has compacted, down
	 * to the first, and then stores what it was never sent.
	 */
	FAULT_COMPACTED,
	/*
	 * While the disk is busy, a truncation of the log can be lost.  An
	 * entry that is truncated and received again during its first write
	 * cannot be stored.
	 */
	FAULT_BUSY_CUT,
	/*
	 * An entry that leaves the log while it is being sent is freed twice,
	 * or cannot be stored when a later leader brings it back.
	 */
	FAULT_LENT_ENTRIES,
	/*
	 * A message of an old term is answered in the present term, with a last
	 * index that was never set.
	 */
	FAULT_OUTDATED,
	/*
	 * A late rejection sets a leader back to entries that the follower has
	 * acknowledged since, and then it never sends that follower any again.
	 */
	FAULT_LATE_REJECTION,
	/*
	 * An idle leader takes a follower for unreachable after a tick in which
	 * it sent nothing, and the next entry waits for a heartbeat.
	 */
	FAULT_IDLE_PROBE,
	/* Entries that are in flight are sent again with each heartbeat. */
	FAULT_SENT_AGAIN,
	/*
	 * A message that contradicts the last committed entry is freed twice.
	 */
	FAULT_CONFLICT,
	/*
	 * After a start on a full disk, libraft checks for space again only
	 * when it gets entries.  It gets none while a majority reports full
	 * disks.
	 */
	FAULT_STARTED_FULL,
	/* After a start, no entry counts as committed until a leader says so,
	 * and the node denies data that it has served. */
	FAULT_FORGOTTEN_COMMIT,
	/* Followers learn of a commit only with the next entry or heartbeat. */
	FAULT_SILENT_COMMIT,

	/* --- snapshots --- */

	/*
	 * The newest snapshot on the disk is sent with the term of the one in
	 * memory.
	 */
	FAULT_SNAPSHOT_TERM,
	/*
	 * A snapshot is sent to a freed address if the members change while it
	 * is read.
	 */
	FAULT_SNAPSHOT_ADDRESS,
	/*
	 * A snapshot gets the members that count as committed, which can be
	 * older or newer than its last entry.
	 */
	FAULT_SNAPSHOT_MEMBERS,
	/*
	 * A snapshot that arrives while another is being taken crashes the
	 * node.
	 */
	FAULT_TWO_SNAPSHOTS,
	/* Each refused heartbeat makes the leader offer its snapshot again. */
	FAULT_OFFERED_AGAIN,
	/* The leader cuts its log while a snapshot travels, so the follower
	 * needs the next one, and perhaps never catches up. */
	FAULT_ENDLESS_FETCH,

	/* --- nodes of the first release, without workarounds --- */

	FAULT_OLD_CHANGE_INDEX,
	FAULT_OLD_OUTDATED,
	FAULT_OLD_SNAPSHOT_TERM,
	FAULT_OLD_SNAPSHOT_MEMBERS,

	FAULTS
};

#endif /* CMD_RAFTNODE_CONSENSUS_LIBRAFT_BUGS_H */
