/*
 * leader: a node becomes the leader, takes entries, and steps down.  A new
 * leader serves only once an entry of its own term is committed.
 */

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "inside.h"

struct first_entry {
	struct raft_barrier barrier;
	/* This replaces the barrier after a recovery. */
	struct raft_apply apply;
	struct consensus *consensus;
	raft_term term;
};

/*
 * libraft refuses entries while it thinks that a majority has no room for them,
 * and that may be for a moment only: a new leader that gave up would never
 * serve.
 */
static void
schedule_first_entry_retry(struct consensus *c)
{
	c->lead.begin_ns = now_ns(c) + c->host.heartbeat_ms * 1000000;
}

static void
start_serving_or_retry(struct first_entry *first, int status)
{
	struct consensus *c = first->consensus;

	if (status == 0 && c->lead.serving == 0 && consensus_is_leader(c) &&
	    raft_current_term(&c->raft) == first->term && !c->stopping) {
		c->lead.serving = first->term;
		log_info("leader_serves term=%llu", first->term);
		c->host.user.serves(c->host.user.arg);
	} else {
		schedule_first_entry_retry(c);
	}
	raft_free(first);
}

static void
on_barrier_done(struct raft_barrier *req, int status)
{
	start_serving_or_retry(req->data, status);
}

/* Once RECOVERED is committed, the cluster leaves the state "recovering". */
static void
on_recovery_entry_done(struct raft_apply *req, int status, void *result)
{
	struct first_entry *first = req->data;
	const struct consensus_disk *disk = &first->consensus->host.disk;

	(void)result;
	if (status == 0) {
		disk->started(disk->arg);
		log_warn("recovered cluster=%s", disk->cluster->name);
	}
	start_serving_or_retry(first, status);
}

/* Return libraft's error code.  On success, libraft owns the entry's bytes. */
static int
submit_entry(struct consensus *c, struct raft_apply *req, struct buf *entry,
    raft_apply_cb cb)
{
	struct raft_buffer b = { entry->data, entry->len };
	int64_t now = now_ns(c);
	int rv;

	/* After an idle period, make libraft send to every member at once. */
	if (works_around(c, FAULT_IDLE_PROBE) &&
	    now - c->lead.submitted_ns >= c->host.heartbeat_ms * 1000000)
		raft_set_heartbeat_timeout(&c->raft, 0);
	begin_step(c, true);
	rv = raft_apply(&c->raft, req, &b, 1, cb);
	end_step(c);
	raft_set_heartbeat_timeout(&c->raft,
	    (unsigned int)c->host.heartbeat_ms);
	c->lead.submitted_ns = now;
	if (rv == 0)
		*entry = (struct buf){ 0 };
	return rv;
}

/* Submit RECOVERED, the first entry after raftctl recover. */
static int
submit_recovery_entry(struct consensus *c, struct first_entry *first)
{
	struct resp_arg argv[1] = { { (const unsigned char *)FSM_RECOVERED,
	    strlen(FSM_RECOVERED) } };
	struct fsm_batch batch = { 0 };
	int rv;

	/*
	 * The entry has the time 0, so it does not advance the cluster clock.
	 */
	if (fsm_batch_add(&batch, "", 0, 0, argv, 1) == -1 ||
	    fsm_batch_end(&batch, 0, 0) == -1)
		node_die(EX_OSERR, "out of memory");
	rv = submit_entry(c, &first->apply, &batch.b, on_recovery_entry_done);
	buf_release(&batch.b);
	return rv;
}

static void
free_padding_request(struct raft_barrier *req, int status)
{
	(void)status;
	raft_free(req);
}

/*
 * After raftctl recover, the log may end before the last entry in the restored
 * state.  New commands at those indexes would be skipped, so fill the gap with
 * empty entries.
 */
static bool
pad_log_to_snapshot_index(struct consensus *c)
{
	while (raft_last_index(&c->raft) < c->snapshot.restored) {
		struct raft_barrier *req = raft_calloc(1, sizeof(*req));

		if (raft_barrier(&c->raft, req, free_padding_request) != 0) {
			raft_free(req);
			return false;
		}
	}
	return true;
}

/*
 * Submit an empty entry, and have it sent at once.  libraft has just sent its
 * first heartbeat, and would otherwise keep the entry back until that is
 * answered or the next one is due.
 */
static int
submit_barrier(struct consensus *c, struct first_entry *first)
{
	unsigned int heartbeat_ms = (unsigned int)c->host.heartbeat_ms;
	int rv;

	raft_set_heartbeat_timeout(&c->raft, 0);
	rv = raft_barrier(&c->raft, &first->barrier, on_barrier_done);
	raft_set_heartbeat_timeout(&c->raft, heartbeat_ms);
	return rv;
}

static void
submit_first_entry(struct consensus *c)
{
	struct first_entry *first = raft_malloc(sizeof(*first));

	*first = (struct first_entry){ { .data = first }, { .data = first }, c,
	    raft_current_term(&c->raft) };
	if (pad_log_to_snapshot_index(c) &&
	    (c->host.disk.cluster->state == CLUSTER_RECOVERING ?
	    submit_recovery_entry(c, first) :
	    submit_barrier(c, first)) == 0)
		return;
	raft_free(first);
	schedule_first_entry_retry(c);
}

void
leader_stop_serving(struct consensus *c)
{
	c->lead.serving = 0;
	read_index_cancel(c);
	c->host.user.deposed(c->host.user.arg);
}

/*
 * React to a change of role, term or leader.  This polls between libraft's
 * steps, because libraft is not reentrant.
 */
void
leader_react_to_role_change(struct consensus *c)
{
	raft_term term = raft_current_term(&c->raft);
	uint64_t leader = consensus_get_leader(c);

	if (c->raft.state != c->lead.state || term != c->lead.term) {
		log_info("state role=%s term=%llu was=%s",
		    raft_state_name(c->raft.state), term,
		    raft_state_name(c->lead.state));
		/*
		 * The node may have led briefly since the last turn, and
		 * accepted requests.
		 */
		if (c->lead.state == RAFT_LEADER || !consensus_is_leader(c))
			leader_stop_serving(c);
		c->lead.state = c->raft.state;
		c->lead.term = term;
		c->lead.begin_ns = now_ns(c);
	}
	if (c->lead.begin_ns != 0 && now_ns(c) >= c->lead.begin_ns) {
		c->lead.begin_ns = 0;
		if (consensus_is_leader(c) && c->lead.serving == 0)
			submit_first_entry(c);
	}
	if (leader == c->lead.leader)
		return;
	c->lead.leader = leader;
	if (leader != 0)
		log_info("leader id=n%" PRIu64 " term=%llu", leader, term);
	else
		log_info("no_leader term=%llu", term);
}

static void
report_entry_if_lost(struct raft_apply *req, int status, void *result)
{
	struct consensus *c = req->data;

	(void)result;
	raft_free(req);
	if (status != 0)
		c->host.user.lost(c->host.user.arg);
}

int
consensus_submit(struct consensus *c, struct buf *entry)
{
	struct raft_apply *req = raft_calloc(1, sizeof(*req));
	int rv;

	assert(c->lead.serving != 0);
	*req = (struct raft_apply){ .data = c };
	if ((rv = submit_entry(c, req, entry, report_entry_if_lost)) == 0)
		return 0;
	raft_free(req);
	errno = EAGAIN;
	if (rv == RAFT_NOSPACE && members_quorum_lacks_disk(c, 0, false))
		errno = ENOSPC;
	return -1;
}
