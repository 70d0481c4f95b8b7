/*
 * divergence: has this node the same history as its leader?  After the same log
 * entry all nodes must have the same digest.  A node that was restored from an
 * older copy may have voted twice in a term; then two leaders gave the same
 * numbers to different entries, and libraft takes them for the same.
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

#define PATIENCE	5		/* seconds, for an answer */
#define LACKING		(-1)		/* an answer */

static void
note(struct consensus *c, uint64_t index)
{
	struct fsm_info info;

	fsm_get_info(c->fsm, &info);
	c->compare.recent[c->compare.newest % DIGESTS].index = index;
	c->compare.recent[c->compare.newest % DIGESTS].digest = info.digest;
}

void
compare_applied(struct consensus *c, uint64_t index)
{
	c->compare.newest++;
	note(c, index);
}

void
compare_restored(struct consensus *c, uint64_t index)
{
	c->compare.newest = 0;
	note(c, index);
}

/* A state replaces this node's, log and all: has it what is committed here? */
void
compare_fetched(struct consensus *c, const struct fsm *f, uint64_t applied)
{
	struct fsm_info info;
	uint64_t ours, theirs;

	/* It was slow, and this node has caught up by itself. */
	if (applied < raft_last_applied(&c->raft) ||
	    applied < c->last.committed)
		return;
	/* A restored state may be ahead of the log, and so of this one. */
	fsm_get_info(applied < c->snapshot.restored ? f : c->fsm, &info);
	if (fsm_find_origin(c->fsm, info.batches, &ours) &&
	    fsm_find_origin(f, info.batches, &theirs) && theirs != ours)
		node_die(EX_DATAERR, FORGOTTEN);
}

/* 63 bits of the digest after this index, never 0; 0: not known. */
static int64_t
digest_at(struct consensus *c, uint64_t index)
{
	size_t i, back;

	if (index > raft_last_applied(&c->raft))
		return 0;
	for (back = 0; back < DIGESTS && back <= c->compare.newest; back++) {
		i = (c->compare.newest - back) % DIGESTS;
		if (c->compare.recent[i].index <= index)
			return (int64_t)(c->compare.recent[i].digest >> 1 | 1);
	}
	return 0;
}

int64_t
compare_answer(struct consensus *c, uint64_t index, uint64_t committed)
{
	if (consensus_leads(c) && raft_last_index(&c->raft) < committed)
		return LACKING;
	return digest_at(c, index);
}

static void
forget(struct consensus *c)
{
	c->host.net.hang_up(c->host.net.arg, ASK_DIGEST);
	c->compare.asked = c->compare.agreed = 0;
}

void
compare_answered(struct consensus *c, int64_t theirs)
{
	int64_t ours = digest_at(c, c->compare.asked);
	bool known = ours != 0 && theirs > 0;

	if (theirs == LACKING)
		node_die(EX_DATAERR, FORGOTTEN);
	if (known && ours != theirs)
		node_die(EX_DATAERR, "the data differs from the leader's: a "
		    "node has come back from an older copy; see raftnode(8), "
		    "CAVEATS");
	if (known || theirs == ANSWER_UNKNOWN)
		c->compare.agreed = c->compare.asked;
	c->compare.asked = 0;
	if (theirs == ANSWER_LOST)
		forget(c);
}

void
compare_sweep(struct consensus *c)
{
	struct consensus_question q = { ASK_DIGEST, raft_last_applied(&c->raft),
	    c->last.committed };
	uint64_t id = consensus_leads(c) ? 0 : consensus_leader(c);

	if (q.second < c->snapshot.restored)
		q.second = c->snapshot.restored;
	if (id != c->compare.leader ||
	    (c->compare.asked != 0 && ++c->compare.waited == PATIENCE))
		forget(c);
	c->compare.leader = id;
	if (id == 0 || c->compare.asked != 0 || q.first == c->compare.agreed ||
	    !c->host.net.ask(c->host.net.arg, id, &q))
		return;
	c->compare.asked = q.first;
	c->compare.waited = 0;
}
