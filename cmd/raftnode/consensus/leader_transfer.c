/*
 * leader_transfer: hand leadership to another voter.  The leader first finishes
 * its pending requests, because it could not report their outcome afterwards.
 */

#include "inside.h"

#define DRAIN_MS	1000	/* The longest wait for pending requests. */

/* Return the healthy voter with the longest log, or 0 if there is none. */
static uint64_t
choose_successor(const struct consensus *c)
{
	const struct raft_configuration *conf = &c->raft.configuration;
	raft_index match, most = 0;
	uint64_t best = 0;
	unsigned int i;

	for (i = 0; i < conf->n; i++) {
		const struct raft_server *server = &conf->servers[i];

		if (server->role != RAFT_VOTER || server->id == c->id ||
		    members_why_ineligible(c, server->id) != NULL ||
		    members_get_peer(c, server->id)->hung_up ||
		    raft_match_index(&c->raft, server->id, &match) != 0)
			continue;
		if (best == 0 || match > most) {
			best = server->id;
			most = match;
		}
	}
	return best;
}

static void
report_result(struct consensus *c, const char *error)
{
	void *ticket = c->transfer.ticket;

	c->transfer.ticket = NULL;
	if (ticket != NULL)
		c->host.user.changed(c->host.user.arg, ticket, error);
}

static void
on_transfer_finished(struct raft_transfer *req)
{
	struct consensus *c = req->data;

	c->transfer.step = TRANSFER_IDLE;
	report_result(c, consensus_get_leader(c) == c->transfer.to ? NULL :
	    "UNKNOWN leadership was not taken over in time");
}

/* Return NULL if the transfer has started, or else the error for the client. */
static const char *
start_transfer(struct consensus *c, const struct consensus_change *change)
{
	uint64_t to = change->id == 0 ? choose_successor(c) : change->id;
	const struct raft_server *server = members_find(&c->raft.configuration,
	    to);

	if (consensus_is_transferring(c))
		return "BUSY a transfer is under way";
	if (to == 0)
		return change->hung ? CONSENSUS_TOO_NEW :
		    "ERR no other voter answers and has all "
		    "that it acknowledged";
	if (members_why_ineligible(c, to) != NULL)
		return change->hung || change->fresh ?
		    CONSENSUS_TOO_NEW : members_why_ineligible(c, to);
	/*
	 * A new leader needs disk space for its first entry, whereas the
	 * current leader can at least answer reads.
	 */
	if (members_quorum_lacks_disk(c, 0, false))
		return NO_ROOM;
	if (server == NULL || server->role != RAFT_VOTER)
		return "ERR it is not a voter";
	c->transfer.step = TRANSFER_DRAINING;
	c->transfer.to = to;
	c->transfer.ticket = change->ticket;
	c->transfer.since_ns = now_ns(c);
	return NULL;
}

void
transfer_request(struct consensus *c, const struct consensus_change *change)
{
	const char *error = NULL;

	if ((change->id == c->id && !consensus_is_transferring(c)) ||
	    (error = start_transfer(c, change)) != NULL)
		c->host.user.changed(c->host.user.arg, change->ticket, error);
}

bool
consensus_transfer_leader(struct consensus *c, uint64_t to)
{
	return consensus_is_leader(c) &&
	    start_transfer(c, &(struct consensus_change){ .id = to }) == NULL;
}

bool
consensus_is_transferring(const struct consensus *c)
{
	return c->transfer.step != TRANSFER_IDLE;
}

bool
consensus_awaits_successor(const struct consensus *c)
{
	return consensus_is_transferring(c) &&
	    !members_get_peer(c, c->transfer.to)->hung_up;
}

void
transfer_advance(struct consensus *c)
{
	int64_t ms;

	if (!consensus_is_transferring(c))
		return;
	ms = (now_ns(c) - c->transfer.since_ns) / 1000000;
	if (c->transfer.step == TRANSFER_BEGUN) {
		/*
		 * libraft waits for the next leader, which never contacts a
		 * removed node.
		 */
		if (ms > 2 * c->host.election_ms + CONSENSUS_NEW_MS)
			report_result(c,
			    "UNKNOWN this node has not heard of a new leader");
		return;
	}
	if (ms < DRAIN_MS && c->host.user.busy(c->host.user.arg))
		return;
	c->transfer.req = (struct raft_transfer){ .data = c };
	c->transfer.step = TRANSFER_BEGUN;
	if (raft_transfer(&c->raft, &c->transfer.req, c->transfer.to,
	    on_transfer_finished) != 0) {
		c->transfer.step = TRANSFER_IDLE;
		report_result(c, CHANGING);
	}
}
