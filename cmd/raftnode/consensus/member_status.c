/*
 * member_status: the member list, and the liveness and progress of each member.
 */

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "inside.h"

#define SILENT_MS	2000
#define SILENT_BEATS	4
#define STUCK_NS	INT64_C(3000000000)

unsigned int
members_count_voters(const struct raft_configuration *conf)
{
	unsigned int i, n = 0;

	for (i = 0; i < conf->n; i++)
		n += conf->servers[i].role == RAFT_VOTER;
	return n;
}

const struct raft_server *
members_find(const struct raft_configuration *conf, uint64_t id)
{
	for (unsigned int i = 0; i < conf->n; i++)
		if (conf->servers[i].id == id)
			return &conf->servers[i];
	return NULL;
}

void
members_copy(const struct raft_configuration *conf,
    struct consensus_members *members)
{
	members->cnt = conf->n < CLUSTER_NODES_MAX ? conf->n :
	    CLUSTER_NODES_MAX;
	for (size_t i = 0; i < members->cnt; i++) {
		const struct raft_server *server = &conf->servers[i];

		members->list[i].id = server->id;
		members->list[i].role = server->role == RAFT_VOTER ?
		    CONSENSUS_VOTER :
		    server->role == RAFT_STANDBY ? CONSENSUS_LEARNER :
		    CONSENSUS_SPARE;
		(void)strlcpy(members->list[i].address, server->address,
		    CLUSTER_ADDRESS_MAX);
	}
}

void
consensus_get_members(const struct consensus *c, bool committed,
    struct consensus_members *members)
{
	const struct raft *raft = &c->raft;

	members_copy(committed ? &raft->configuration_committed :
	    &raft->configuration,
	    members);
	members->index = committed ||
	    raft->configuration_uncommitted_index == 0 ?
	    raft->configuration_committed_index :
	    raft->configuration_uncommitted_index;
}

/* Format an address for the log: "tcp:...", or "nID" if address is empty. */
void
members_format_address(uint64_t id, const char *address,
    char out[CLUSTER_ADDRESS_MAX])
{
	if (address[0] != '\0')
		(void)strlcpy(out, address, CLUSTER_ADDRESS_MAX);
	else
		(void)snprintf(out, CLUSTER_ADDRESS_MAX, "n%" PRIu64, id);
}

/* --- contact with peers -------------------------------------------------- */

/*
 * Find or create a peer's record.  In a full table, replace the peer that has
 * been silent for longest.
 */
struct peer *
members_find_or_add_peer(struct consensus *c, uint64_t id)
{
	struct peer *peer = c->peers, *spare = peer;

	for (; peer < c->peers + CLUSTER_NODES_MAX && spare->id != 0; peer++) {
		if (peer->id == id)
			return peer;
		if (peer->id == 0 || peer->received_ns < spare->received_ns)
			spare = peer;
	}
	spare->id = id;
	spare->received_ns = 0;
	return spare;
}

/* Return a peer's record, which is all zeros for an unknown node. */
const struct peer *
members_get_peer(const struct consensus *c, uint64_t id)
{
	static const struct peer unknown_peer;

	for (size_t i = 0; i < CLUSTER_NODES_MAX; i++)
		if (c->peers[i].id == id)
			return &c->peers[i];
	return &unknown_peer;
}

int64_t
consensus_silence_ms(const struct consensus *c, uint64_t id)
{
	int64_t received_ns = members_get_peer(c, id)->received_ns;

	return received_ns == 0 ? -1 : (now_ns(c) - received_ns) / 1000000;
}

bool
consensus_is_append_arriving(const struct consensus *c, uint64_t id)
{
	int64_t since_ns = now_ns(c) - members_get_peer(c, id)->arriving_ns;

	return since_ns / 1000000 < c->host.election_ms;
}

bool
members_seen_within(const struct consensus *c, uint64_t id, int64_t within_ms)
{
	int64_t ms = id == c->id ? 0 : consensus_silence_ms(c, id);

	return ms != -1 && ms < within_ms;
}

bool
consensus_is_leader(const struct consensus *c)
{
	return c->raft.state == RAFT_LEADER;
}

/*
 * Return the leader's id, or 0 if it has been silent for two election timeouts.
 * A voter becomes a candidate by then, but other nodes would name the old
 * leader for ever.
 */
uint64_t
consensus_get_leader(const struct consensus *c)
{
	uint64_t id = c->raft.state == RAFT_LEADER ? c->id :
	    c->raft.state == RAFT_FOLLOWER ?
	    c->raft.follower_state.current_leader.id : 0;

	return id != 0 && members_seen_within(c, id, 2 * c->host.election_ms) ?
	    id : 0;
}

bool
consensus_is_serving(const struct consensus *c)
{
	return consensus_is_leader(c) &&
	    c->lead.serving == c->raft.current_term;
}

/* --- the health of members ----------------------------------------------- */

/* A long election timeout must not make a dead node count for that long. */
bool
members_is_alive(const struct consensus *c, uint64_t id)
{
	return members_seen_within(c, id, c->host.election_ms) &&
	    (members_seen_within(c, id, SILENT_MS) ||
	    members_seen_within(c, id, SILENT_BEATS * c->host.heartbeat_ms));
}

/* Return the reason why a node can neither vote nor lead, or NULL. */
const char *
members_why_ineligible(const struct consensus *c, uint64_t id)
{
	if (!members_is_alive(c, id))
		return "ERR the node does not answer";
	if (members_get_peer(c, id)->lost_entries)
		return "ERR the node has lost entries that it had "
		    "acknowledged; replace it";
	return NULL;
}

/*
 * Does a majority of the voters respond, while too few have disk space to
 * commit an entry?  Unless id is 0, that node counts as a voter only if voter
 * is true.
 */
bool
members_quorum_lacks_disk(const struct consensus *c, uint64_t id, bool voter)
{
	const struct raft_configuration *conf = &c->raft.configuration;
	unsigned int all = 0, up = 0, with_room = 0;

	for (unsigned int i = 0; i < conf->n; i++) {
		const struct raft_server *server = &conf->servers[i];

		if (server->id == id ? !voter : server->role != RAFT_VOTER)
			continue;
		all++;
		up += members_is_alive(c, server->id);
		with_room += members_is_alive(c, server->id) &&
		    !(server->id == c->id ?
		    c->store.full : members_get_peer(c, server->id)->full);
	}
	return up > all / 2 && with_room <= all / 2;
}

static bool
lacks_preallocated_log(const struct consensus *c, uint64_t id)
{
	if (id == c->id)
		return c->host.disk.io->capacity < CAPACITY_MIN;
	return members_get_peer(c, id)->short_of_log;
}

static bool
any_lacks_preallocated_log(const struct consensus *c)
{
	const struct raft_configuration *conf = &c->raft.configuration;

	for (unsigned int i = 0; i < conf->n; i++)
		if (lacks_preallocated_log(c, conf->servers[i].id))
			return true;
	return false;
}

bool
consensus_are_disks_slow(const struct consensus *c)
{
	const struct raft_configuration *conf = &c->raft.configuration;
	unsigned int half = members_count_voters(conf) / 2, up = 0, ready = 0;

	/*
	 * This runs for each write, so the common case avoids reading the
	 * clock.
	 */
	if (!consensus_is_leader(c) || !any_lacks_preallocated_log(c))
		return false;
	for (unsigned int i = 0; i < conf->n; i++) {
		const struct raft_server *server = &conf->servers[i];

		if (server->role != RAFT_VOTER ||
		    !members_is_alive(c, server->id))
			continue;
		up++;
		ready += !lacks_preallocated_log(c, server->id);
	}
	return up > half && ready <= half &&
	    !members_quorum_lacks_disk(c, 0, false);
}

void
members_update_progress(struct consensus *c)
{
	const struct raft_configuration *conf = &c->raft.configuration;

	for (size_t i = 0; i < CLUSTER_NODES_MAX; i++) {
		struct progress now = { i < conf->n ? conf->servers[i].id : 0,
		    0, now_ns(c) };

		if (!consensus_is_serving(c) ||
		    !members_seen_within(c, now.id, c->host.election_ms) ||
		    raft_match_index(&c->raft, now.id, &now.match) != 0 ||
		    now.match >= raft_commit_index(&c->raft))
			now.id = 0;
		if (now.id != c->progress[i].id ||
		    now.match != c->progress[i].match)
			c->progress[i] = now;
	}
}

/*
 * Detect a stuck member by its match index, because a node whose disk hangs
 * goes on answering heartbeats.
 */
bool
consensus_get_progress(const struct consensus *c, uint64_t id,
    struct consensus_progress *progress)
{
	raft_index match;

	if (raft_match_index(&c->raft, id, &match) != 0)
		return false;
	*progress = (struct consensus_progress){ .match = match };
	for (size_t i = 0; i < CLUSTER_NODES_MAX; i++)
		if (c->progress[i].id == id && c->progress[i].match == match)
			progress->stuck =
			    now_ns(c) - c->progress[i].since_ns > STUCK_NS;
	return true;
}
