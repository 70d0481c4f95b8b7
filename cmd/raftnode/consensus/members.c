/* members: who they are, who leads, and what this node has heard of each. */

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "inside.h"

#define SILENT_MS	2000
#define SILENT_BEATS	4
#define STUCK_NS	INT64_C(3000000000)

unsigned int
members_voters(const struct raft_configuration *conf)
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
members_copy(const struct raft_configuration *conf, struct consensus_members *m)
{
	m->cnt = conf->n < CLUSTER_NODES_MAX ? conf->n : CLUSTER_NODES_MAX;
	for (size_t i = 0; i < m->cnt; i++) {
		const struct raft_server *s = &conf->servers[i];

		m->list[i].id = s->id;
		m->list[i].role = s->role == RAFT_VOTER ? CONSENSUS_VOTER :
		    s->role == RAFT_STANDBY ? CONSENSUS_LEARNER : CONSENSUS_SPARE;
		(void)strlcpy(m->list[i].address, s->address, CLUSTER_ADDRESS_MAX);
	}
}

void
consensus_members(const struct consensus *c, bool committed,
    struct consensus_members *m)
{
	const struct raft *r = &c->raft;

	members_copy(committed ? &r->configuration_committed : &r->configuration, m);
	m->index = committed || r->configuration_uncommitted_index == 0 ?
	    r->configuration_committed_index : r->configuration_uncommitted_index;
}

/* As the log has it: "tcp:...", or nK for "". */
void
members_address(uint64_t id, const char *address, char out[CLUSTER_ADDRESS_MAX])
{
	if (address[0] != '\0')
		(void)strlcpy(out, address, CLUSTER_ADDRESS_MAX);
	else
		(void)snprintf(out, CLUSTER_ADDRESS_MAX, "n%" PRIu64, id);
}

/* --- what was heard ------------------------------------------------------ */

/* A new one takes the place of the one that has been silent for longest. */
struct peer *
members_peer(struct consensus *c, uint64_t id)
{
	struct peer *p = c->peers, *spare = p;

	for (; p < c->peers + CLUSTER_NODES_MAX && spare->id != 0; p++) {
		if (p->id == id)
			return p;
		if (p->id == 0 || p->heard_ns < spare->heard_ns)
			spare = p;
	}
	spare->id = id;
	spare->heard_ns = 0;
	return spare;
}

/* All zeros for a node that this one has had nothing to do with. */
const struct peer *
members_known(const struct consensus *c, uint64_t id)
{
	static const struct peer stranger;

	for (size_t i = 0; i < CLUSTER_NODES_MAX; i++)
		if (c->peers[i].id == id)
			return &c->peers[i];
	return &stranger;
}

int64_t
consensus_silence_ms(const struct consensus *c, uint64_t id)
{
	int64_t heard_ns = members_known(c, id)->heard_ns;

	return heard_ns == 0 ? -1 : (now_ns(c) - heard_ns) / 1000000;
}

bool
consensus_receives_entries(const struct consensus *c, uint64_t id)
{
	int64_t since_ns = now_ns(c) - members_known(c, id)->arriving_ns;

	return since_ns / 1000000 < c->host.election_ms;
}

bool
members_hears(const struct consensus *c, uint64_t id, int64_t within_ms)
{
	int64_t ms = id == c->id ? 0 : consensus_silence_ms(c, id);

	return ms != -1 && ms < within_ms;
}

bool
consensus_leads(const struct consensus *c)
{
	return c->raft.state == RAFT_LEADER;
}

/*
 * A voter that hears no leader becomes a candidate within this time.  Others
 * stay followers for ever, and so does a learner that has been removed.
 */
uint64_t
consensus_leader(const struct consensus *c)
{
	uint64_t id = c->raft.state == RAFT_LEADER ? c->id :
	    c->raft.state == RAFT_FOLLOWER ?
	    c->raft.follower_state.current_leader.id : 0;

	return id != 0 && members_hears(c, id, 2 * c->host.election_ms) ? id : 0;
}

bool
consensus_serves(const struct consensus *c)
{
	return consensus_leads(c) && c->lead.serving == c->raft.current_term;
}

/* --- what a leader makes of it ------------------------------------------- */

/* A long election timeout must not make a dead node count for that long. */
bool
members_alive(const struct consensus *c, uint64_t id)
{
	return members_hears(c, id, c->host.election_ms) &&
	    (members_hears(c, id, SILENT_MS) ||
	    members_hears(c, id, SILENT_BEATS * c->host.heartbeat_ms));
}

/* Why it can neither vote nor lead; NULL: nothing is known against it. */
const char *
members_unfit(const struct consensus *c, uint64_t id)
{
	if (!members_alive(c, id))
		return "ERR the node does not answer";
	if (members_known(c, id)->forgot)
		return "ERR the node has lost entries that it had acknowledged; "
		    "replace it";
	return NULL;
}

/*
 * Does a majority of the voters answer, but not have room?  Then libraft makes no
 * entries, or none is committed.  The node id, unless 0, votes or not as voter says.
 */
bool
members_lack_room(const struct consensus *c, uint64_t id, bool voter)
{
	const struct raft_configuration *conf = &c->raft.configuration;
	unsigned int all = 0, up = 0, able = 0;

	for (unsigned int i = 0; i < conf->n; i++) {
		const struct raft_server *s = &conf->servers[i];

		if (s->id == id ? !voter : s->role != RAFT_VOTER)
			continue;
		all++;
		up += members_alive(c, s->id);
		able += members_alive(c, s->id) && !(s->id == c->id ?
		    c->store.full : members_known(c, s->id)->full);
	}
	return up > all / 2 && able <= all / 2;
}

static bool
is_short_of_log(const struct consensus *c, uint64_t id)
{
	if (id == c->id)
		return c->host.disk.io->capacity < CAPACITY_MIN;
	return members_known(c, id)->short_of_log;
}

static bool
is_any_short_of_log(const struct consensus *c)
{
	const struct raft_configuration *conf = &c->raft.configuration;

	for (unsigned int i = 0; i < conf->n; i++)
		if (is_short_of_log(c, conf->servers[i].id))
			return true;
	return false;
}

bool
consensus_disks_lag(const struct consensus *c)
{
	const struct raft_configuration *conf = &c->raft.configuration;
	unsigned int half = members_voters(conf) / 2, up = 0, ready = 0;

	/* This is asked for each write, so the usual answer reads no clock. */
	if (!consensus_leads(c) || !is_any_short_of_log(c))
		return false;
	for (unsigned int i = 0; i < conf->n; i++) {
		const struct raft_server *s = &conf->servers[i];

		if (s->role != RAFT_VOTER || !members_alive(c, s->id))
			continue;
		up++;
		ready += !is_short_of_log(c, s->id);
	}
	return up > half && ready <= half && !members_lack_room(c, 0, false);
}

void
members_sweep(struct consensus *c)
{
	const struct raft_configuration *conf = &c->raft.configuration;

	for (size_t i = 0; i < CLUSTER_NODES_MAX; i++) {
		struct progress now = { i < conf->n ? conf->servers[i].id : 0, 0,
		    now_ns(c) };

		if (!consensus_serves(c) ||
		    !members_hears(c, now.id, c->host.election_ms) ||
		    raft_match_index(&c->raft, now.id, &now.match) != 0 ||
		    now.match >= raft_commit_index(&c->raft))
			now.id = 0;
		if (now.id != c->progress[i].id || now.match != c->progress[i].match)
			c->progress[i] = now;
	}
}

/* A node whose disk hangs goes on answering heartbeats. */
bool
consensus_progress(const struct consensus *c, uint64_t id,
    struct consensus_progress *p)
{
	raft_index match;

	if (raft_match_index(&c->raft, id, &match) != 0)
		return false;
	*p = (struct consensus_progress){ .match = match };
	for (size_t i = 0; i < CLUSTER_NODES_MAX; i++)
		if (c->progress[i].id == id && c->progress[i].match == match)
			p->stuck = now_ns(c) - c->progress[i].since_ns > STUCK_NS;
	return true;
}
