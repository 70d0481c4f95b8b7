/*
 * serve: the parts of a node put together, and what they do in each turn of the
 * loop.
 */

#include "serve.h"

#include <stdlib.h>

#include "lib/base/random.h"

static void
on_restored(void *arg)
{
	struct node *n = arg;

	n->fsm = consensus_get_fsm(n->consensus);
	node_clock_set(n);
	n->applied_something = true;
}

static void
on_serves(void *arg)
{
	struct node *n = arg;

	n->hearing_ms = mono_now().ns / 1000000;
	survey_sweep(n);
}

static void
on_stopped(void *arg)
{
	const struct node *n = arg;

	disk_close();
	uv_stop(n->loop);
}

static void
on_guest(void *arg, struct stream *s, enum hello_kind kind)
{
	if (kind == HELLO_ASK || conn_admit(arg, s))
		(void)conn_new(arg, s, kind == HELLO_ASK);
}

void
serve_init(struct node *n, struct consensus_user *user)
{
	*user = (struct consensus_user){ .arg = n, .restored = on_restored,
	    .serves = on_serves, .snapshot = compact_stored,
	    .changed = member_changed, .stopped = on_stopped };
	if ((n->loop = uv_default_loop()) == NULL)
		node_die(EX_OSERR, "cannot start the event loop");
	n->take_request = input_take_request;
	n->read = command_read;
	TAILQ_INIT(&n->dirty);
	TAILQ_INIT(&n->stopped);
	TAILQ_INIT(&n->closed);
	(void)uv_timer_init(n->loop, &n->announce_timer);
	round_init(n, user);
	job_init(n);
	forward_init(n);
}

void
serve_open(struct node *n)
{
	struct consensus_host host = {
		.election_ms = n->o.election_ms,
		.heartbeat_ms = n->o.heartbeat_ms,
		.snapshot_entries = n->o.snapshot_entries,
		.seed = (unsigned int)random64(),
		.now = mono_now,
	};

	serve_init(n, &host.user);
	n->disk = (struct disk){ .dir = n->o.dir, .id = n->o.id,
	    .reserve = n->o.reserve, .verbose = n->o.verbose, .loop = n->loop,
	    .inspects = n->o.last, .snapshot_failed = compact_failed };
	n->peers = (struct peers){ .loop = n->loop, .disk = &n->disk,
	    .links = n->o.links, .heartbeat_ms = n->o.heartbeat_ms,
	    .guest = on_guest, .arg = n };
	disk_open(&n->disk, peer_transport(&n->peers), &host.disk);
	peer_host(&n->peers, &host);
	n->consensus = n->peers.consensus = consensus_open(&host);
	on_restored(n);
	disk_prepare(&n->disk, n->consensus);
}

static void
on_sweep(uv_timer_t *t)
{
	struct node *n = t->data;

	disk_sweep(&n->disk);
	stream_sweep();
	peer_sweep(&n->peers);
	conn_sweep(n);
	survey_sweep(n);
	job_sweep(n);
	sentinel_sweep(n);
	consensus_run_periodic(n->consensus);
	/* A client is not silent while its requests are not read, or held. */
	n->read_until_ms = forward_holds(n) ? 0 : conn_unread_since_ms(n);
}

void
serve_start(struct node *n)
{
	(void)uv_timer_init(n->loop, &n->sweep_timer);
	n->sweep_timer.data = n;
	(void)uv_timer_start(&n->sweep_timer, on_sweep, 0, CONSENSUS_SWEEP_MS);
	consensus_start(n->consensus);
	disk_started(&n->disk);
}

static void
on_announce_due(uv_timer_t *timer)
{
	(void)timer;	/* The turn that follows does the work. */
}

static void
announce_commit(struct node *n)
{
	if (consensus_announce_commit(n->consensus))
		(void)uv_timer_start(&n->announce_timer, on_announce_due,
		    CONSENSUS_HOLD_MS, 0);
	else
		(void)uv_timer_stop(&n->announce_timer);
}

void
serve_turn(struct node *n)
{
	consensus_run_pending(n->consensus);
	if (n->applied_something) {
		n->applied_something = false;
		park_look(n);
	}
	member_turn(n);
	round_due(n);
	do {
		forward_turn(n);
		job_turn(n);
		round_submit(n);
		job_turn(n);	/* before clients fill the next entry */
		conn_flush_all(n);
	} while (conn_resume_all(n));
	announce_commit(n);
	sentinel_turn(n);
}

/* Of fewer than three voters, the rest is no majority. */
void
serve_leave(struct node *n)
{
	struct consensus_status s;

	n->leaving = true;
	consensus_get_status(n->consensus, &s);
	if (s.voters_cnt > 2 && consensus_hand_over(n->consensus, 0))
		log_info("handing_over why=stopping");
}

/*
 * Another node closes its uplink once it has all answers and knows the new
 * leader.
 */
bool
serve_needed(const struct node *n)
{
	const struct conn *c;

	LIST_FOREACH(c, &n->conns, entry)
		if (c->peer ? c->uplink && !consensus_is_leader(n->consensus) :
		    c->soon_cnt > 0)
			return true;
	return consensus_awaits_successor(n->consensus);
}

void
serve_stop(struct node *n)
{
	n->closing = true;
	(void)uv_timer_stop(&n->sweep_timer);
	forward_close(n);
	job_close(n);
	peer_stop(&n->peers);
	disk_stop();
	consensus_stop(n->consensus);
}
