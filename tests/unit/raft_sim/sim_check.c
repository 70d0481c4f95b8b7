/* sim_check: what must hold of all nodes together, at any time. */

#include <sys/param.h>

#include "sim.h"
#include "lib/base/crc.h"

static uint64_t leaders[INDEX_MAX];	/* by term */
static bool outlived[INDEX_MAX];	/* it led beside a later leader */
static uint64_t newest_term;		/* that has had a leader */

static struct {
	uint64_t term, hash;	/* 0: no node has stored it as committed yet */
	uint64_t digest;	/* of the state after it; 0: not seen */
	bool change;
} history[INDEX_MAX];

static void
check_leader(const struct node *n, const struct raft *r)
{
	uint64_t term = r->current_term;
	unsigned int voters = 0;

	if (term < newest_term && !outlived[term]) {
		sim.counts->replaced_leaders_awake++;
		outlived[term] = true;
	}
	if (term > newest_term)
		newest_term = term;
	if (leaders[term] == 0) {
		sim.counts->leaders++;
		leaders[term] = n->id;
	}
	if (leaders[term] != n->id)
		fail("n%d and n%d both lead term %d", (int)leaders[term], (int)n->id,
		    (int)term);
	for (unsigned int i = 0; i < r->configuration.n; i++)
		if (r->configuration.servers[i].role == RAFT_VOTER)
			voters |= 1U << r->configuration.servers[i].id;
	if (__builtin_popcount(voters) <= 2)
		sim.needed |= voters;
}

static void
check_committed(const struct node *n, uint64_t index)
{
	const struct raft_entry *e = disk_entry(n, index);
	uint64_t hash;

	if (e == NULL)		/* in a snapshot */
		return;
	/* libraft does not set the bytes of a barrier. */
	hash = hash64(e->buf.base, e->type == RAFT_BARRIER ? 0 : e->buf.len, 0);
	if (history[index].term == 0) {
		history[index].term = e->term;
		history[index].hash = hash;
		history[index].change = e->type == RAFT_CHANGE;
	}
	if (history[index].term != e->term || history[index].hash != hash)
		fail("n%d has another committed entry %d", (int)n->id, (int)index);
}

static void
check_state(const struct node *n)
{
	struct consensus_status s;
	struct fsm_info info;

	consensus_get_status(n->p.c, &s);
	fsm_get_info(consensus_get_fsm(n->p.c), &info);
	if (history[s.applied].digest == 0)
		history[s.applied].digest = info.digest | 1;
	if (history[s.applied].digest != (info.digest | 1))
		fail("n%d has another state after entry %d", (int)n->id, (int)s.applied);
}

/* A node keeps its term and its vote, whatever happens to its process. */
static void
check_vote(struct node *n, const struct raft *r)
{
	if (r->current_term < n->d.seen_term)
		fail("n%d has forgotten its term", (int)n->id);
	if (r->current_term == n->d.seen_term && n->d.seen_vote != 0 &&
	    r->voted_for != n->d.seen_vote)
		fail("n%d has forgotten its vote", (int)n->id);
	n->d.seen_term = r->current_term;
	n->d.seen_vote = r->voted_for;
}

void
check_node(struct node *n)
{
	const struct raft *r = raft_of(n);
	uint64_t end = r->commit_index < r->last_stored ? r->commit_index : r->last_stored;

	if (r->current_term >= INDEX_MAX || n->p.next >= INDEX_MAX)
		fail("n%d has run away", (int)n->id);
	check_vote(n, r);
	if (r->state == RAFT_LEADER)
		check_leader(n, r);
	if (n->p.checked >= end)
		return;
	while (n->p.checked < end)
		check_committed(n, ++n->p.checked);
	check_state(n);
}

/* With or without a leader, a restart takes no state back that was stored. */
void
check_turn(struct node *n)
{
	const struct raft *r = raft_of(n);
	uint64_t served = MIN(r->last_applied, r->last_stored);

	if (r->last_applied < n->d.served)
		fail("n%d has served entry %d, and lacks it now", (int)n->id,
		    (int)n->d.served);
	n->d.served = MAX(n->d.served, served);
}

static bool
majority_vouches(const struct node *n, const struct raft_configuration *conf,
    int64_t since)
{
	unsigned int voters = 0, vouching = 0;

	for (unsigned int i = 0; i < conf->n; i++) {
		uint64_t id = conf->servers[i].id;

		if (conf->servers[i].role != RAFT_VOTER)
			continue;
		voters++;
		if (id == n->id || n->p.vouched[id] >= since)
			vouching++;
	}
	return 2 * vouching > voters;
}

/*
 * A stale read needs a rare schedule, but its cause shows in almost any: the
 * leader answers before it can know that it still led when the read was sent.
 */
void
check_read_quorum(const struct node *n, const struct operation *op)
{
	const struct raft *r = raft_of(n);

	if (!majority_vouches(n, &r->configuration, op->sent) &&
	    !majority_vouches(n, &r->configuration_committed, op->sent))
		fail("n%d answers read %d without news from a majority",
		    (int)n->id, op->id);
	for (unsigned int i = 0; i < r->configuration.n; i++) {
		if (r->configuration.servers[i].role == RAFT_STANDBY) {
			sim.counts->reads_beside_learners++;
			break;
		}
	}
}

bool
check_has_leader(uint64_t term)
{
	return leaders[term] != 0;
}

static void
check_summary(const struct node *n, uint64_t index, uint64_t term, uint64_t members)
{
	if (n->misled)
		return;
	if (history[index].term != 0 && history[index].term != term)
		fail("snapshot %d of n%d has a wrong term", (int)index, (int)n->id);
	if (members > index)
		fail("snapshot %d of n%d has later members", (int)index, (int)n->id);
	while (++members <= index)
		if (history[members].change)
			fail("snapshot %d of n%d has old members", (int)index, (int)n->id);
}

void
check_snapshot(const struct node *n, const struct raft_snapshot *s)
{
	check_summary(n, s->index, s->term, s->configuration_index);
}

/* By the pointer: an address that was freed must not be read. */
static void
check_address(const struct node *n, const struct raft_message *m)
{
	const struct raft_configuration *conf = &raft_of(n)->configuration;

	for (unsigned int i = 0; i < conf->n; i++)
		if (conf->servers[i].id == m->server_id &&
		    conf->servers[i].address != m->server_address)
			fail("n%d sends to an address that was freed", (int)n->id);
}

void
check_message(const struct node *n, const struct raft_message *m)
{
	const struct raft_append_entries_result *r = &m->append_entries_result;
	const struct raft_install_snapshot *s = &m->install_snapshot;

	if (m->type == RAFT_INSTALL_SNAPSHOT) {
		check_summary(n, s->last_index, s->last_term, s->conf_index);
		check_address(n, m);
	}
	if (m->type == RAFT_APPEND_ENTRIES_RESULT && r->rejected == 0 &&
	    r->last_log_index > n->d.base + n->d.cnt)
		fail("n%d acknowledges entries that it has not stored", (int)n->id);
}

bool
check_agreed(void)
{
	const struct node *l = leader();
	struct consensus_members all, own;

	if (l == NULL)
		return false;
	consensus_get_members(l->p.c, false, &all);
	for (size_t i = 0; i < all.cnt; i++) {
		const struct node *n = &sim.nodes[all.list[i].id];
		struct consensus_status s;

		if (n->p.c == NULL || all.list[i].role == CONSENSUS_SPARE)
			continue;
		consensus_get_members(n->p.c, true, &own);
		consensus_get_status(n->p.c, &s);
		if (n->p.checked != raft_last_index(raft_of(l)) ||
		    s.applied != n->p.checked || s.joining || own.index != all.index)
			return false;
	}
	EACH(n)
		if (client_waits(n) || n->p.tickets != 0)
			return false;
	return true;
}
