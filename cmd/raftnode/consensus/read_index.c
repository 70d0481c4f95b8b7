/*
 * read_index: is this node still the leader?  It asks the other voters which
 * term they are in.  When a majority, itself included, is still in its term
 * after a read came, no newer leader can have been elected before the read came
 * (an election needs a majority in its term), so the state here holds all that
 * was acknowledged then (Ongaro's dissertation, 6.4).  Nothing is written to
 * the disk for that.
 *
 * One question is under way at a time; reads that come meanwhile wait for the
 * next.  A voter that does not answer within a heartbeat is asked again.
 *
 * The questions have connections of their own, which a firewall may refuse
 * while those of libraft go on working.  So a question may stay open for a
 * whole term.
 */

#include <assert.h>

#include "inside.h"

static bool
has_confirmed_leader(const struct consensus *c, uint64_t id)
{
	for (size_t i = 0; i < c->read_index.agreed_cnt; i++)
		if (c->read_index.agreed[i] == id)
			return true;
	return id == c->id;
}

static void
finish_if_majority(struct consensus *c)
{
	const struct raft_configuration *conf = &c->raft.configuration;
	unsigned int cnt = 0;

	for (unsigned int i = 0; i < conf->n; i++)
		cnt += conf->servers[i].role == RAFT_VOTER &&
		    has_confirmed_leader(c, conf->servers[i].id);
	if (cnt <= members_count_voters(conf) / 2 || !consensus_is_serving(c))
		return;
	c->read_index.open = false;
	c->host.user.confirmed(c->host.user.arg);
}

/* A voter in our term echoes the question's number; any other answers 0. */
void
read_index_on_answer(struct consensus *c, uint64_t from, int64_t number)
{
	if (!c->read_index.open || (uint64_t)number != c->read_index.number ||
	    has_confirmed_leader(c, from) ||
	    c->read_index.agreed_cnt == CLUSTER_NODES_MAX)
		return;
	c->read_index.agreed[c->read_index.agreed_cnt++] = from;
	finish_if_majority(c);
}

static void
ask_remaining_voters(struct consensus *c)
{
	const struct raft_configuration *conf = &c->raft.configuration;
	struct consensus_question question = { ASK_CONFIRM, c->lead.serving,
	    c->read_index.number };

	for (unsigned int i = 0; i < conf->n; i++)
		if (conf->servers[i].role == RAFT_VOTER &&
		    !has_confirmed_leader(c, conf->servers[i].id))
			(void)c->host.net.ask(c->host.net.arg,
			    conf->servers[i].id, &question);
	c->read_index.again_ns = now_ns(c) + c->host.heartbeat_ms * 1000000;
	finish_if_majority(c);	/* This node alone may be a majority. */
}

void
consensus_confirm_leadership(struct consensus *c)
{
	/* Only a leader that has committed an entry has all earlier writes. */
	assert(c->lead.serving != 0);
	assert(!c->read_index.open);
	c->read_index.late_ns = now_ns(c) + c->host.election_ms * 1000000;
	c->read_index.number++;
	c->read_index.open = true;
	c->read_index.agreed_cnt = 0;
	ask_remaining_voters(c);
}

bool
consensus_is_confirming(const struct consensus *c)
{
	return c->read_index.open;
}

void
read_index_retry(struct consensus *c)
{
	if (!c->read_index.open || now_ns(c) < c->read_index.again_ns)
		return;
	ask_remaining_voters(c);
	if (c->read_index.open && now_ns(c) > c->read_index.late_ns) {
		c->read_index.late_ns = INT64_MAX;
		log_warn("reads_unconfirmed term=%llu", c->lead.serving);
		c->host.user.overdue(c->host.user.arg);
	}
}

/* Call this when the node loses leadership. */
void
read_index_cancel(struct consensus *c)
{
	c->read_index.open = false;
	c->host.net.hang_up(c->host.net.arg, ASK_CONFIRM);
}
