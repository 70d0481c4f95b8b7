/*
 * leader_transfer: leadership is handed over.  The leader first finishes the requests that it
 * has taken, because it could not say afterwards what became of them.
 */

#include "inside.h"

#define DRAIN_MS	1000	/* the longest wait for those requests */

/* Of the voters that can lead, the one that has most of the log; 0: none can. */
static uint64_t
successor(const struct consensus *c)
{
	const struct raft_configuration *conf = &c->raft.configuration;
	raft_index match, most = 0;
	uint64_t best = 0;
	unsigned int i;

	for (i = 0; i < conf->n; i++) {
		const struct raft_server *s = &conf->servers[i];

		if (s->role != RAFT_VOTER || s->id == c->id ||
		    members_unfit(c, s->id) != NULL ||
		    members_known(c, s->id)->hung_up ||
		    raft_match_index(&c->raft, s->id, &match) != 0)
			continue;
		if (best == 0 || match > most) {
			best = s->id;
			most = match;
		}
	}
	return best;
}

static void
answer(struct consensus *c, const char *error)
{
	void *ticket = c->transfer.ticket;

	c->transfer.ticket = NULL;
	if (ticket != NULL)
		c->host.user.changed(c->host.user.arg, ticket, error);
}

static void
on_transfer(struct raft_transfer *req)
{
	struct consensus *c = req->data;

	c->transfer.step = TRANSFER_IDLE;
	answer(c, consensus_leader(c) == c->transfer.to ? NULL :
	    "UNKNOWN leadership was not taken over in time");
}

/* NULL, or why the transfer is refused. */
static const char *
begin(struct consensus *c, const struct consensus_change *q)
{
	uint64_t to = q->id == 0 ? successor(c) : q->id;
	const struct raft_server *s = members_find(&c->raft.configuration, to);

	if (consensus_transferring(c))
		return "BUSY a transfer is under way";
	if (to == 0)
		return q->hung ? CONSENSUS_TOO_NEW :
		    "ERR no other voter answers and has all that it acknowledged";
	if (members_unfit(c, to) != NULL)
		return q->hung || q->fresh ? CONSENSUS_TOO_NEW : members_unfit(c, to);
	/* A new leader needs room for an entry; this one can at least answer reads. */
	if (members_lack_room(c, 0, false))
		return NO_ROOM;
	if (s == NULL || s->role != RAFT_VOTER)
		return "ERR it is not a voter";
	c->transfer.step = TRANSFER_DRAINING;
	c->transfer.to = to;
	c->transfer.ticket = q->ticket;
	c->transfer.since_ns = now_ns(c);
	return NULL;
}

void
transfer_request(struct consensus *c, const struct consensus_change *q)
{
	const char *error = NULL;

	if ((q->id == c->id && !consensus_transferring(c)) ||
	    (error = begin(c, q)) != NULL)
		c->host.user.changed(c->host.user.arg, q->ticket, error);
}

bool
consensus_hand_over(struct consensus *c, uint64_t to)
{
	return consensus_leads(c) &&
	    begin(c, &(struct consensus_change){ .id = to }) == NULL;
}

bool
consensus_transferring(const struct consensus *c)
{
	return c->transfer.step != TRANSFER_IDLE;
}

bool
consensus_awaits_successor(const struct consensus *c)
{
	return consensus_transferring(c) && !members_known(c, c->transfer.to)->hung_up;
}

void
transfer_turn(struct consensus *c)
{
	int64_t ms;

	if (!consensus_transferring(c))
		return;
	ms = (now_ns(c) - c->transfer.since_ns) / 1000000;
	if (c->transfer.step == TRANSFER_BEGUN) {
		/* libraft waits for the next leader, of which a removed node never hears. */
		if (ms > 2 * c->host.election_ms + CONSENSUS_NEW_MS)
			answer(c, "UNKNOWN this node has not heard of a new leader");
		return;
	}
	if (ms < DRAIN_MS && c->host.user.busy(c->host.user.arg))
		return;
	c->transfer.req = (struct raft_transfer){ .data = c };
	c->transfer.step = TRANSFER_BEGUN;
	if (raft_transfer(&c->raft, &c->transfer.req, c->transfer.to, on_transfer) != 0) {
		c->transfer.step = TRANSFER_IDLE;
		answer(c, CHANGING);
	}
}
