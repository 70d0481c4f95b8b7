/*
 * election_backoff: how long an election may take.  The candidate and then each
 * voter write to the disk twice, so with a fixed timeout slow disks never elect
 * a leader.  Each term that fails therefore doubles the timeout of the next.
 *
 * A pre-vote writes nothing and keeps the configured timeout.  So a node that
 * was cut off for long is as quick as ever when the network heals.
 */

#include <sys/param.h>

#include "inside.h"

#define BACKOFF_MAX_MS	5000

void
backoff_double_for_new_term(struct consensus *c)
{
	int64_t doubled_ms = MIN(2 * c->backoff.term_ms, BACKOFF_MAX_MS);

	c->backoff.term_ms = MAX(doubled_ms, c->host.election_ms);
	c->backoff.writing_ms = 0;
	c->backoff.has_leader = false;
}

void
backoff_add_write_time(struct consensus *c, int64_t took_ms)
{
	c->backoff.writing_ms += took_ms;
	c->backoff.blocked_ms += took_ms;
}

void
backoff_detect_leader(struct consensus *c, const struct raft_message *message)
{
	if (message->type == RAFT_APPEND_ENTRIES &&
	    message->append_entries.term == raft_current_term(&c->raft))
		c->backoff.has_leader = true;
}

/*
 * Extend the timeout by the time that our own vote took to store, because the
 * other disks are probably as slow.
 */
static int64_t
choose_timeout_ms(const struct consensus *c)
{
	const struct raft *raft = &c->raft;
	int64_t wanted_ms = c->backoff.term_ms + c->backoff.writing_ms;

	if (c->backoff.term_ms == 0 || c->backoff.has_leader)
		return c->host.election_ms;
	if (raft->state == RAFT_CANDIDATE && raft->candidate_state.in_pre_vote)
		return c->host.election_ms;
	return MAX(MIN(wanted_ms, BACKOFF_MAX_MS), c->host.election_ms);
}

/* Set the election timeout, and scale libraft's randomized timeout with it. */
static void
set_timeout(struct raft *raft, int64_t ms)
{
	unsigned int *drawn = &raft->follower_state.randomized_election_timeout;

	if (raft->state == RAFT_CANDIDATE)
		drawn = &raft->candidate_state.randomized_election_timeout;
	if (raft->state != RAFT_LEADER)
		*drawn = (unsigned int)(*drawn * ms / raft->election_timeout);
	raft->election_timeout = (unsigned int)ms;
}

void
backoff_update_timeout(struct consensus *c, raft_term committed_term)
{
	struct raft *raft = &c->raft;
	raft_time now = raft->io->time(raft->io);
	raft_time start = raft->election_timer_start + c->backoff.blocked_ms;

	/* Do not count the time for which storing a vote blocked this node. */
	if (raft->state != RAFT_LEADER)
		raft->election_timer_start = MIN(start, now);
	c->backoff.blocked_ms = 0;
	if (committed_term == raft_current_term(raft))
		c->backoff.term_ms = 0;
	set_timeout(raft, choose_timeout_ms(c));
}
