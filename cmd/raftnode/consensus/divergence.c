/*
 * divergence: detect that this node's history differs from its leader's.  After
 * the same log entry all nodes must have the same digest.  A node that was
 * restored from an older copy may have voted twice in a term; then two leaders
 * gave the same numbers to different entries, and libraft takes them for the
 * same.
 *
 * Not every entry changes the state, and the two histories may have different
 * ones of that kind.  So the question is for the digest after a log index, and
 * the answer is that of the last change up to there.
 *
 * A node that is so far behind that it gets a whole state looks there for the
 * newest entry that it knows to be committed.
 *
 * A follower asks each new leader, and then once a second, if it has applied
 * something since.  One that differs stops, and keeps its log: it may be the
 * one that is right.
 */

#include "inside.h"

#define ANSWER_TIMEOUT_SWEEPS	5	/* There is one sweep a second. */
/* The leader answers this if its log lacks committed entries. */
#define ANSWER_LACKS_ENTRIES	(-1)

static void
store_digest(struct consensus *c, uint64_t index)
{
	struct fsm_info info;

	fsm_get_info(c->fsm, &info);
	c->divergence.recent[c->divergence.newest % DIGESTS].index = index;
	c->divergence.recent[c->divergence.newest % DIGESTS].digest =
	    info.digest;
}

void
divergence_record_digest(struct consensus *c, uint64_t index)
{
	c->divergence.newest++;
	store_digest(c, index);
}

void
divergence_reset_digests(struct consensus *c, uint64_t index)
{
	c->divergence.newest = 0;
	store_digest(c, index);
}

/*
 * A fetched state is about to replace this node's state and log.  Exit if it
 * lacks an entry that is committed here.
 */
void
divergence_verify_snapshot(struct consensus *c, const struct fsm *fsm,
    uint64_t applied)
{
	struct fsm_info info;
	uint64_t ours, theirs;

	/* This node has overtaken the snapshot while fetching it. */
	if (applied < raft_last_applied(&c->raft) ||
	    applied < c->end_file.committed)
		return;
	/* Compare at the older state, which may be the fetched one. */
	fsm_get_info(applied < c->snapshot.restored ? fsm : c->fsm, &info);
	if (fsm_find_entry_id(c->fsm, info.batches, &ours) &&
	    fsm_find_entry_id(fsm, info.batches, &theirs) && theirs != ours)
		node_die(EX_DATAERR, LEADER_LOST_COMMITS);
}

/* Return the digest after this index as a positive number, or 0 if unknown. */
static int64_t
find_digest_at(struct consensus *c, uint64_t index)
{
	size_t i, back;

	if (index > raft_last_applied(&c->raft))
		return 0;
	for (back = 0; back < DIGESTS && back <= c->divergence.newest; back++) {
		i = (c->divergence.newest - back) % DIGESTS;
		if (c->divergence.recent[i].index <= index)
			return
			    (int64_t)(c->divergence.recent[i].digest >> 1 | 1);
	}
	return 0;
}

int64_t
divergence_answer_query(struct consensus *c, uint64_t index, uint64_t committed)
{
	if (consensus_is_leader(c) && raft_last_index(&c->raft) < committed)
		return ANSWER_LACKS_ENTRIES;
	return find_digest_at(c, index);
}

static void
cancel_digest_query(struct consensus *c)
{
	c->host.net.hang_up(c->host.net.arg, ASK_DIGEST);
	c->divergence.asked = c->divergence.agreed = 0;
}

void
divergence_die_on_mismatch(struct consensus *c, int64_t theirs)
{
	int64_t ours = find_digest_at(c, c->divergence.asked);
	bool known = ours != 0 && theirs > 0;

	if (theirs == ANSWER_LACKS_ENTRIES)
		node_die(EX_DATAERR, LEADER_LOST_COMMITS);
	if (known && ours != theirs)
		node_die(EX_DATAERR, "the data differs from the leader's: a "
		    "node has come back from an older copy; see raftnode(8), "
		    "CAVEATS");
	if (known || theirs == ANSWER_UNKNOWN)
		c->divergence.agreed = c->divergence.asked;
	c->divergence.asked = 0;
	if (theirs == ANSWER_LOST)
		cancel_digest_query(c);
}

void
divergence_query_leader(struct consensus *c)
{
	struct consensus_question question = { ASK_DIGEST,
	    raft_last_applied(&c->raft), c->end_file.committed };
	uint64_t id = consensus_is_leader(c) ? 0 : consensus_get_leader(c);

	if (question.second < c->snapshot.restored)
		question.second = c->snapshot.restored;
	if (id != c->divergence.leader ||
	    (c->divergence.asked != 0 &&
	    ++c->divergence.waited == ANSWER_TIMEOUT_SWEEPS))
		cancel_digest_query(c);
	c->divergence.leader = id;
	if (id == 0 || c->divergence.asked != 0 ||
	    question.first == c->divergence.agreed ||
	    !c->host.net.ask(c->host.net.arg, id, &question))
		return;
	c->divergence.asked = question.first;
	c->divergence.waited = 0;
}
