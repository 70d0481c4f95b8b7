/*
 * install_snapshot: a node that is far behind gets the state.  The leader's
 * InstallSnapshot carries only the record that names a file.  The message is
 * kept back while the host copies the file and reads it into a new state.  Then
 * libraft gets the message, and all that is left to do is to change a pointer.
 */

#include <assert.h>
#include <string.h>

#include "inside.h"

static void
drop_message(struct raft_message *m)
{
	raft_configuration_close(&m->install_snapshot.conf);
	raft_free(m->install_snapshot.data.base);
}

/* An InstallSnapshot has come; it is ours now. */
void
fetch_offer(struct consensus *c, struct raft_message *m)
{
	const struct raft_install_snapshot *s = &m->install_snapshot;
	struct state_record r;

	if (record_decode(&s->data, &r) == -1) {
		log_warn("peer_refused why=not_a_snapshot");
		drop_message(m);
	} else if (s->term < raft_current_term(&c->raft) ||
	    s->last_index <= raft_commit_index(&c->raft)) {
		give_message(c, m);	/* libraft only answers */
	} else if (c->fetch.step != FETCH_IDLE || now_ns(c) < c->fetch.retry_ns) {
		drop_message(m);
	} else {
		c->fetch.message = *m;
		c->fetch.record = r;
		c->fetch.step = FETCH_COPYING;
		c->host.net.fetch(c->host.net.arg, m->server_id, &r);
	}
}

void
consensus_fetched(struct consensus *c, struct fsm *f)
{
	assert(c->fetch.step == FETCH_COPYING && c->fetch.fsm == NULL);
	c->fetch.fsm = f;
	c->fetch.step = f == NULL ? FETCH_IDLE : FETCH_READY;
	if (f != NULL)
		return;
	drop_message(&c->fetch.message);
	c->fetch.retry_ns = now_ns(c) + RETRY_NS;
}

/* The node has caught up by itself meanwhile. */
static void
drop_state(struct consensus *c)
{
	c->host.disk.discard(c->host.disk.arg, c->fetch.fsm);
	c->fetch.fsm = NULL;
	c->fetch.step = FETCH_IDLE;
}

/*
 * Give the message to libraft once it can take it.  There may be another leader by now.
 * What was committed is in its log as well, so the message becomes one of its own.
 */
void
fetch_turn(struct consensus *c)
{
	char address[CLUSTER_ADDRESS_MAX];
	struct raft_message m;

	if (c->fetch.step != FETCH_READY)
		return;
	assert(c->fetch.fsm != NULL);
	m = c->fetch.message;
	if (consensus_leads(c)) {
		drop_message(&m);
		drop_state(c);
		return;
	}
	raft_leader(&c->raft, &m.server_id, &m.server_address);
	if (m.server_id == 0 ||
	    (cures(c, FAULT_TWO_SNAPSHOTS) && c->snapshot.step != SNAPSHOT_IDLE))
		return;
	(void)strlcpy(address, m.server_address, sizeof(address));
	m.server_address = address;
	m.install_snapshot.term = raft_current_term(&c->raft);
	compare_fetched(c, c->fetch.fsm, c->fetch.record.applied);
	c->fetch.step = FETCH_GIVEN;
	give_message(c, &m);
	if (c->fetch.step == FETCH_GIVEN && !c->raft.snapshot.installing)
		drop_state(c);
}

/* The state that libraft is installing; NULL: it was not fetched. */
struct fsm *
fetch_take(struct consensus *c, uint64_t index)
{
	struct fsm *f = c->fetch.fsm;

	if (c->fetch.step != FETCH_GIVEN || c->fetch.record.index != index)
		return NULL;
	c->fetch.fsm = NULL;
	c->fetch.step = FETCH_IDLE;
	return f;
}

void
fetch_release(struct consensus *c)
{
	if (c->fetch.step == FETCH_COPYING || c->fetch.step == FETCH_READY)
		drop_message(&c->fetch.message);
	fsm_close(c->fetch.fsm);
}
