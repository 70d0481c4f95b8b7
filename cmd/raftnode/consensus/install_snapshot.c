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
free_snapshot_offer(struct raft_message *message)
{
	raft_configuration_close(&message->install_snapshot.conf);
	raft_free(message->install_snapshot.data.base);
}

/*
 * Take over an InstallSnapshot, and start fetching its state if it is needed.
 */
void
install_receive_offer(struct consensus *c, struct raft_message *message)
{
	const struct raft_install_snapshot *install =
	    &message->install_snapshot;
	struct state_record record;

	if (record_decode(&install->data, &record) == -1) {
		log_warn("peer_refused why=not_a_snapshot");
		free_snapshot_offer(message);
	} else if (install->term < raft_current_term(&c->raft) ||
	    install->last_index <= raft_commit_index(&c->raft)) {
		/* The offer is outdated, so libraft only sends a reply. */
		receive_message(c, message);
	} else if (c->fetch.step != FETCH_IDLE ||
	    now_ns(c) < c->fetch.retry_ns) {
		free_snapshot_offer(message);
	} else {
		c->fetch.message = *message;
		c->fetch.record = record;
		c->fetch.step = FETCH_COPYING;
		c->host.net.fetch(c->host.net.arg, message->server_id, &record);
	}
}

void
consensus_on_state_fetched(struct consensus *c, struct fsm *fsm)
{
	assert(c->fetch.step == FETCH_COPYING && c->fetch.fsm == NULL);
	c->fetch.fsm = fsm;
	c->fetch.step = fsm == NULL ? FETCH_IDLE : FETCH_READY;
	if (fsm != NULL)
		return;
	free_snapshot_offer(&c->fetch.message);
	c->fetch.retry_ns = now_ns(c) + RETRY_NS;
}

/* Discard a fetched state that the node no longer needs. */
static void
discard_fetched_state(struct consensus *c)
{
	c->host.disk.discard(c->host.disk.arg, c->fetch.fsm);
	c->fetch.fsm = NULL;
	c->fetch.step = FETCH_IDLE;
}

/*
 * Deliver the InstallSnapshot once its state is fetched and libraft is ready.
 * The message is attributed to the current leader, which may be a new one.
 * That is safe, because every leader has all committed entries.
 */
void
install_deliver_when_ready(struct consensus *c)
{
	char address[CLUSTER_ADDRESS_MAX];
	struct raft_message message;

	if (c->fetch.step != FETCH_READY)
		return;
	assert(c->fetch.fsm != NULL);
	message = c->fetch.message;
	if (consensus_is_leader(c)) {
		free_snapshot_offer(&message);
		discard_fetched_state(c);
		return;
	}
	raft_leader(&c->raft, &message.server_id, &message.server_address);
	if (message.server_id == 0 ||
	    (works_around(c, FAULT_TWO_SNAPSHOTS) &&
	    c->snapshot.step != SNAPSHOT_IDLE))
		return;
	(void)strlcpy(address, message.server_address, sizeof(address));
	message.server_address = address;
	message.install_snapshot.term = raft_current_term(&c->raft);
	divergence_verify_snapshot(c, c->fetch.fsm, c->fetch.record.applied);
	c->fetch.step = FETCH_DELIVERED;
	receive_message(c, &message);
	if (c->fetch.step == FETCH_DELIVERED && !c->raft.snapshot.installing)
		discard_fetched_state(c);
}

/*
 * Hand over the fetched state with this index, or return NULL if there is none.
 */
struct fsm *
install_take_fetched_state(struct consensus *c, uint64_t index)
{
	struct fsm *fsm = c->fetch.fsm;

	if (c->fetch.step != FETCH_DELIVERED || c->fetch.record.index != index)
		return NULL;
	c->fetch.fsm = NULL;
	c->fetch.step = FETCH_IDLE;
	return fsm;
}

void
install_release(struct consensus *c)
{
	if (c->fetch.step == FETCH_COPYING || c->fetch.step == FETCH_READY)
		free_snapshot_offer(&c->fetch.message);
	fsm_close(c->fetch.fsm);
}
