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
 * The questions have connections of their own, which a firewall may refuse while
 * those of libraft go on working.  So a question may stay open for a whole term.
 */

#include <assert.h>

#include "inside.h"

static bool
agreed(const struct consensus *c, uint64_t id)
{
	for (size_t i = 0; i < c->confirm.agreed_cnt; i++)
		if (c->confirm.agreed[i] == id)
			return true;
	return id == c->id;
}

static void
count(struct consensus *c)
{
	const struct raft_configuration *conf = &c->raft.configuration;
	unsigned int cnt = 0;

	for (unsigned int i = 0; i < conf->n; i++)
		cnt += conf->servers[i].role == RAFT_VOTER &&
		    agreed(c, conf->servers[i].id);
	if (cnt <= members_voters(conf) / 2 || !consensus_serves(c))
		return;
	c->confirm.open = false;
	c->host.user.confirmed(c->host.user.arg);
}

/* The answer is the number of the question that it agrees with, or 0. */
void
confirm_answered(struct consensus *c, uint64_t from, int64_t number)
{
	if (!c->confirm.open || (uint64_t)number != c->confirm.number ||
	    agreed(c, from) || c->confirm.agreed_cnt == CLUSTER_NODES_MAX)
		return;
	c->confirm.agreed[c->confirm.agreed_cnt++] = from;
	count(c);
}

static void
ask_all(struct consensus *c)
{
	const struct raft_configuration *conf = &c->raft.configuration;
	struct consensus_question q = { ASK_CONFIRM, c->lead.serving,
	    c->confirm.number };

	for (unsigned int i = 0; i < conf->n; i++)
		if (conf->servers[i].role == RAFT_VOTER &&
		    !agreed(c, conf->servers[i].id))
			(void)c->host.net.ask(c->host.net.arg, conf->servers[i].id, &q);
	c->confirm.again_ns = now_ns(c) + c->host.heartbeat_ms * 1000000;
	count(c);		/* this node may be enough by now */
}

void
consensus_confirm(struct consensus *c)
{
	/* Only a leader that has committed an entry has all earlier writes. */
	assert(c->lead.serving != 0);
	assert(!c->confirm.open);
	c->confirm.late_ns = now_ns(c) + c->host.election_ms * 1000000;
	c->confirm.number++;
	c->confirm.open = true;
	c->confirm.agreed_cnt = 0;
	ask_all(c);
}

bool
consensus_confirming(const struct consensus *c)
{
	return c->confirm.open;
}

void
confirm_turn(struct consensus *c)
{
	if (!c->confirm.open || now_ns(c) < c->confirm.again_ns)
		return;
	ask_all(c);
	if (c->confirm.open && now_ns(c) > c->confirm.late_ns) {
		c->confirm.late_ns = INT64_MAX;
		log_warn("reads_unconfirmed term=%llu", c->lead.serving);
		c->host.user.overdue(c->host.user.arg);
	}
}

/* No longer the leader. */
void
confirm_end(struct consensus *c)
{
	c->confirm.open = false;
	c->host.net.hang_up(c->host.net.arg, ASK_CONFIRM);
}
