/*
 * node_lifecycle: assemble the parts of a node, and drive them from the event
 * loop.
 */

#include "serve.h"

#include <stdlib.h>

#include "lib/base/random.h"

static void
adopt_restored_state(void *arg)
{
	struct node *node = arg;

	node->fsm = consensus_get_fsm(node->consensus);
	node_set_clock_from_log(node);
	node->applied_something = true;
}

static void
on_serving_started(void *arg)
{
	struct node *node = arg;

	node->listening_since_ms = mono_now().ns / 1000000;
	poll_member_levels_and_space(node);
}

static void
close_disk_and_stop_loop(void *arg)
{
	const struct node *node = arg;

	disk_close();
	uv_stop(node->loop);
}

static void
on_peer_port_client(void *arg, struct stream *stream, enum hello_kind kind)
{
	if (kind == HELLO_ASK || conn_admit_within_limit(arg, stream))
		(void)conn_new(arg, stream, kind == HELLO_ASK);
}

void
serve_init(struct node *node, struct consensus_user *user)
{
	*user = (struct consensus_user){ .arg = node,
	    .restored = adopt_restored_state, .serves = on_serving_started,
	    .snapshot = snapshot_command_on_stored,
	    .changed = member_report_result,
	    .stopped = close_disk_and_stop_loop };
	if ((node->loop = uv_default_loop()) == NULL)
		node_die(EX_OSERR, "cannot start the event loop");
	node->take_request = input_run_next_request;
	node->read = dispatch_local_read;
	TAILQ_INIT(&node->dirty);
	TAILQ_INIT(&node->stopped);
	TAILQ_INIT(&node->closed);
	(void)uv_timer_init(node->loop, &node->announce_timer);
	round_init(node, user);
	script_txn_init(node);
	forward_init(node);
}

void
serve_open(struct node *node)
{
	struct consensus_host host = {
		.election_ms = node->options.election_ms,
		.heartbeat_ms = node->options.heartbeat_ms,
		.snapshot_entries = node->options.snapshot_entries,
		.seed = (unsigned int)random64(),
		.now = mono_now,
	};

	serve_init(node, &host.user);
	node->disk = (struct disk){ .dir = node->options.dir,
	    .id = node->options.id, .reserve = node->options.reserve,
	    .verbose = node->options.verbose, .loop = node->loop,
	    .inspects = node->options.last,
	    .snapshot_failed = snapshot_command_on_failed };
	node->peers = (struct peers){ .loop = node->loop, .disk = &node->disk,
	    .links = node->options.links,
	    .heartbeat_ms = node->options.heartbeat_ms,
	    .guest = on_peer_port_client, .arg = node };
	disk_open(&node->disk, peer_init_transport(&node->peers), &host.disk);
	peer_init_callbacks(&node->peers, &host);
	node->consensus = node->peers.consensus = consensus_open(&host);
	adopt_restored_state(node);
	disk_clean_up_before_load(&node->disk, node->consensus);
}

static void
on_periodic_timer(uv_timer_t *t)
{
	struct node *node = t->data;

	disk_run_periodic(&node->disk);
	stream_check_auth_timeouts();
	peer_run_periodic(&node->peers);
	conn_close_stalled(node);
	poll_member_levels_and_space(node);
	script_txn_stop_hung_runner(node);
	sentinel_publish_if_member_lost(node);
	consensus_run_periodic(node->consensus);
	/* A client is not silent while its requests are not read, or held. */
	node->read_until_ms = forward_has_held_requests(node) ?
	    0 : conn_unread_since_ms(node);
}

void
serve_start(struct node *node)
{
	(void)uv_timer_init(node->loop, &node->sweep_timer);
	node->sweep_timer.data = node;
	(void)uv_timer_start(&node->sweep_timer, on_periodic_timer, 0,
	    CONSENSUS_SWEEP_MS);
	consensus_start(node->consensus);
	disk_mark_loaded(&node->disk);
}

static void
wake_event_loop(uv_timer_t *timer)
{
	(void)timer;	/* The turn that follows does the work. */
}

static void
announce_commit(struct node *node)
{
	if (consensus_announce_commit(node->consensus))
		(void)uv_timer_start(&node->announce_timer, wake_event_loop,
		    CONSENSUS_HOLD_MS, 0);
	else
		(void)uv_timer_stop(&node->announce_timer);
}

void
serve_run_pending(struct node *node)
{
	consensus_run_pending(node->consensus);
	if (node->applied_something) {
		node->applied_something = false;
		blocked_poll_all(node);
	}
	member_advance_changes(node);
	round_set_ttl_timer(node);
	do {
		forward_advance(node);
		script_txn_advance_all(node);
		round_submit(node);
		/* Scripts go first, before clients fill the next entry. */
		script_txn_advance_all(node);
		conn_flush_all(node);
	} while (conn_resume_all(node));
	announce_commit(node);
	sentinel_disconnect_if_leaderless(node);
}

/* With one or two voters no majority would remain, so a handover is useless. */
void
serve_begin_shutdown(struct node *node)
{
	struct consensus_status status;

	node->leaving = true;
	consensus_get_status(node->consensus, &status);
	if (status.voters_cnt > 2 &&
	    consensus_transfer_leader(node->consensus, 0))
		log_info("handing_over why=stopping");
}

/*
 * Another node closes its uplink once it has all answers and knows the new
 * leader.
 */
bool
serve_is_draining(const struct node *node)
{
	const struct conn *conn;

	LIST_FOREACH(conn, &node->conns, entry)
		if (conn->peer ?
		    conn->uplink && !consensus_is_leader(node->consensus) :
		    conn->active_cnt > 0)
			return true;
	return consensus_awaits_successor(node->consensus);
}

void
serve_stop(struct node *node)
{
	node->closing = true;
	(void)uv_timer_stop(&node->sweep_timer);
	forward_close(node);
	script_txn_close(node);
	peer_stop(&node->peers);
	disk_stop_snapshot_writer();
	consensus_stop(node->consensus);
}
