/*
 * commit_notify: followers learn of a commit at once.
 *
 * libraft sends the commit index only with the next entry or heartbeat, and
 * clients that watch a follower would wait for that.  So the leader sends an
 * extra heartbeat that follows the committed entry.
 *
 * Under load the next entry carries the commit index anyway.  If an entry has
 * closely followed the commit before, the leader expects another one, and waits
 * for it.
 */

#include <assert.h>

#include "inside.h"
#include "lib/base/num.h"

#define HOLD_NS	(CONSENSUS_HOLD_MS * NUM_NS_PER_MS)

static void
record_new_commit_index(struct consensus *c)
{
	c->commit.is_held = c->lead.submitted_ns - c->commit.at_ns < HOLD_NS;
	c->commit.index = raft_commit_index(&c->raft);
	c->commit.at_ns = now_ns(c);
	c->commit.is_known = false;
}

/*
 * The member must be able to accept the heartbeat: libraft would take a
 * rejection for the answer to a message of its own.  If messages to the member
 * are still queued, its link has no room to spare.
 */
static bool
can_send_commit_heartbeat(const struct consensus *c, const struct peer *peer)
{
	return inflight_includes(&peer->inflight, c->lead.serving,
	    c->commit.index) &&
	    !peer->fetching && peer->sending == 0;
}

static void
free_sent_heartbeat(struct raft_io_send *req, int status)
{
	(void)status;
	raft_free(req);
}

static void
send_commit_heartbeat(struct consensus *c, const struct raft_server *member)
{
	struct raft_io_send *req = raft_calloc(1, sizeof(*req));
	/* A leader serves only once its commit index is in its own term. */
	struct raft_message heartbeat = {
		.type = RAFT_APPEND_ENTRIES,
		.server_id = member->id,
		.server_address = member->address,
		.append_entries = {
			.term = c->lead.serving,
			.prev_log_index = c->commit.index,
			.prev_log_term = c->lead.serving,
			.leader_commit = c->commit.index,
		},
	};

	assert(!c->in_step && !c->stopping);
	(void)c->raft.io->send(c->raft.io, req, &heartbeat,
	    free_sent_heartbeat);
}

bool
consensus_announce_commit(struct consensus *c)
{
	const struct raft_configuration *conf = &c->raft.configuration;
	bool is_known = true;

	if (!consensus_is_serving(c) || !works_around(c, FAULT_SILENT_COMMIT))
		return false;
	if (c->commit.index != raft_commit_index(&c->raft))
		record_new_commit_index(c);
	if (c->commit.is_known)
		return false;
	for (unsigned int i = 0; i < conf->n; i++) {
		const struct raft_server *member = &conf->servers[i];
		const struct peer *peer = members_get_peer(c, member->id);

		if (member->id == c->id ||
		    peer->inflight.commit >= c->commit.index)
			continue;
		is_known = false;
		if (!can_send_commit_heartbeat(c, peer))
			continue;
		if (c->commit.is_held && now_ns(c) - c->commit.at_ns < HOLD_NS)
			return true;
		send_commit_heartbeat(c, member);
	}
	c->commit.is_known = is_known;
	return false;
}
