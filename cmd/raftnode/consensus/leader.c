/*
 * leader: a node becomes the leader, takes entries, and steps down.  A new leader serves
 * only once an entry of its own term is committed.
 */

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "inside.h"

struct first {
	struct raft_barrier barrier;
	struct raft_apply apply;	/* in its place, after recover */
	struct consensus *consensus;
	raft_term term;
};

/*
 * libraft refuses entries while it thinks that a majority has no room for them,
 * and that may be for a moment only: a new leader that gave up would never serve.
 */
static void
later(struct consensus *c)
{
	c->lead.begin_ns = now_ns(c) + c->host.heartbeat_ms * 1000000;
}

static void
serve(struct first *f, int status)
{
	struct consensus *c = f->consensus;

	if (status == 0 && c->lead.serving == 0 && consensus_leads(c) &&
	    raft_current_term(&c->raft) == f->term && !c->stopping) {
		c->lead.serving = f->term;
		log_info("leader_serves term=%llu", f->term);
		c->host.user.serves(c->host.user.arg);
	} else {
		later(c);
	}
	raft_free(f);
}

static void
on_first(struct raft_barrier *req, int status)
{
	serve(req->data, status);
}

/* The numbers have gone up for good: from now on a cluster like any other. */
static void
on_recovered(struct raft_apply *req, int status, void *result)
{
	struct first *f = req->data;
	const struct consensus_disk *d = &f->consensus->host.disk;

	(void)result;
	if (status == 0) {
		d->started(d->arg);
		log_warn("recovered cluster=%s", d->cluster->name);
	}
	serve(f, status);
}

/* Returns libraft's code; with 0 the bytes are libraft's. */
static int
submit(struct consensus *c, struct raft_apply *req, struct buf *entry,
    raft_apply_cb cb)
{
	struct raft_buffer b = { entry->data, entry->len };
	int64_t now = now_ns(c);
	int rv;

	/* After a rest, a heartbeat to every member is due at once. */
	if (cures(c, FAULT_IDLE_PROBE) &&
	    now - c->lead.submitted_ns >= c->host.heartbeat_ms * 1000000)
		raft_set_heartbeat_timeout(&c->raft, 0);
	begin_step(c, true);
	rv = raft_apply(&c->raft, req, &b, 1, cb);
	end_step(c);
	raft_set_heartbeat_timeout(&c->raft, (unsigned int)c->host.heartbeat_ms);
	c->lead.submitted_ns = now;
	if (rv == 0)
		*entry = (struct buf){ 0 };
	return rv;
}

/* The only voter of a cluster that recover made: its first entry. */
static int
submit_recovered(struct consensus *c, struct first *f)
{
	struct resp_arg argv[1] = { { (const unsigned char *)FSM_RECOVERED,
	    strlen(FSM_RECOVERED) } };
	struct fsm_batch batch = { 0 };
	int rv;

	/* Its time is too early, so it does not move the clock. */
	if (fsm_batch_add(&batch, "", 0, 0, argv, 1) == -1 ||
	    fsm_batch_end(&batch, 0, 0) == -1)
		node_die(EX_OSERR, "out of memory");
	rv = submit(c, &f->apply, &batch.b, on_recovered);
	buf_release(&batch.b);
	return rv;
}

static void
on_filled(struct raft_barrier *req, int status)
{
	(void)status;
	raft_free(req);
}

/*
 * After recover the log may end before the last entry in the restored state.  New
 * commands under those numbers would be skipped, so empty entries take them.
 */
static bool
fill_log(struct consensus *c)
{
	while (raft_last_index(&c->raft) < c->snapshot.restored) {
		struct raft_barrier *req = raft_calloc(1, sizeof(*req));

		if (raft_barrier(&c->raft, req, on_filled) != 0) {
			raft_free(req);
			return false;
		}
	}
	return true;
}

/*
 * libraft has just sent its first heartbeat, and would keep the entry back
 * until that is answered or the next one is due.
 */
static int
submit_barrier(struct consensus *c, struct first *f)
{
	unsigned int heartbeat_ms = (unsigned int)c->host.heartbeat_ms;
	int rv;

	raft_set_heartbeat_timeout(&c->raft, 0);
	rv = raft_barrier(&c->raft, &f->barrier, on_first);
	raft_set_heartbeat_timeout(&c->raft, heartbeat_ms);
	return rv;
}

static void
begin(struct consensus *c)
{
	struct first *f = raft_malloc(sizeof(*f));

	*f = (struct first){ { .data = f }, { .data = f }, c,
	    raft_current_term(&c->raft) };
	if (fill_log(c) && (c->host.disk.cluster->state == CLUSTER_RECOVERING ?
	    submit_recovered(c, f) : submit_barrier(c, f)) == 0)
		return;
	raft_free(f);
	later(c);
}

void
lead_end(struct consensus *c)
{
	c->lead.serving = 0;
	confirm_end(c);
	c->host.user.deposed(c->host.user.arg);
}

/* Follow libraft's state.  It is asked to do things only between its own steps. */
void
lead_turn(struct consensus *c)
{
	raft_term term = raft_current_term(&c->raft);
	uint64_t leader = consensus_leader(c);

	if (c->raft.state != c->lead.state || term != c->lead.term) {
		log_info("state role=%s term=%llu was=%s",
		    raft_state_name(c->raft.state), term,
		    raft_state_name(c->lead.state));
		/* It may have led, and taken requests, since the last turn. */
		if (c->lead.state == RAFT_LEADER || !consensus_leads(c))
			lead_end(c);
		c->lead.state = c->raft.state;
		c->lead.term = term;
		c->lead.begin_ns = now_ns(c);
	}
	if (c->lead.begin_ns != 0 && now_ns(c) >= c->lead.begin_ns) {
		c->lead.begin_ns = 0;
		if (consensus_leads(c) && c->lead.serving == 0)
			begin(c);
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
on_submitted(struct raft_apply *req, int status, void *result)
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
	if ((rv = submit(c, req, entry, on_submitted)) == 0)
		return 0;
	raft_free(req);
	errno = EAGAIN;
	if (rv == RAFT_NOSPACE && members_lack_room(c, 0, false))
		errno = ENOSPC;
	return -1;
}
