/* consensus: start and stop libraft, and dispatch each event to its handler. */

#include <assert.h>
#include <stdio.h>

#include "inside.h"

#define INFLIGHT_ENTRIES_MAX	128U
#define INSTALL_TIMEOUT_MS	10000
#define CATCH_UP_ROUND_MS	2000

static void
die_on_raft_error(struct consensus *c, int rv, const char *what)
{
	char text[512];

	if (rv == 0)
		return;
	(void)snprintf(text, sizeof(text), "%s: %s: %s", what,
	    raft_strerror(rv), c->raft.errmsg[0] != '\0' ? c->raft.errmsg :
	    c->host.disk.io->errmsg);
	node_die(rv == RAFT_CORRUPT || rv == RAFT_MALFORMED ? EX_DATAERR :
	    rv == RAFT_NOSPACE ? EX_TEMPFAIL : EX_IOERR, text);
}

struct consensus *
consensus_open(const struct consensus_host *host)
{
	struct consensus *c;

	heap_install_allocator();
	c = raft_calloc(1, sizeof(*c));
	c->host = *host;
	c->id = host->disk.cluster->id;
	if (fsm_open(&c->fsm, NULL) == -1)
		node_die(EX_OSERR, "out of memory");
	end_file_read(c);
	join_load_catch_up_target(c);
	return c;
}

static void
init_raft(struct consensus *c)
{
	struct raft_io *io = c->host.disk.io;
	char address[CLUSTER_ADDRESS_MAX];

	c->real_io = *io;
	store_wrap_io(io);
	send_wrap_io(c, io);
	receive_wrap_io(io);
	snapshot_wrap_io(c, io);
	members_format_address(c->id, c->host.disk.cluster->address, address);
	die_on_raft_error(c,
	    raft_init(&c->raft, io, &c->raft_fsm, c->id, address), "init");
	/*
	 * libraft's own seed is made of two clocks.  Nodes that start together
	 * could get the same: then they become candidates together for ever.
	 */
	raft_seed(&c->raft, c->host.seed);
	c->raft.data = c;
	c->raft.tracer = c->host.disk.tracer;
	raft_set_election_timeout(&c->raft, (unsigned int)c->host.election_ms);
	raft_set_heartbeat_timeout(&c->raft,
	    (unsigned int)c->host.heartbeat_ms);
	raft_set_pre_vote(&c->raft, true);
	raft_set_max_inflight_entries(&c->raft, INFLIGHT_ENTRIES_MAX);
	raft_set_install_snapshot_timeout(&c->raft, INSTALL_TIMEOUT_MS);
	raft_set_max_catch_up_round_duration(&c->raft, CATCH_UP_ROUND_MS);
	snapshot_set_thresholds(c, 0);
}

/* Store the members from raftctl init as the first entry of the log. */
static void
bootstrap_log(struct consensus *c)
{
	const struct cluster *cl = c->host.disk.cluster;
	struct raft_configuration conf;
	char address[CLUSTER_ADDRESS_MAX];
	size_t i;

	raft_configuration_init(&conf);
	for (i = 0; i < cl->voters_cnt; i++) {
		members_format_address(cl->voters[i], cl->addresses[i],
		    address);
		die_on_raft_error(c,
		    raft_configuration_add(&conf, cl->voters[i], address,
		    RAFT_VOTER),
		    "configuration");
	}
	die_on_raft_error(c, raft_bootstrap(&c->raft, &conf), "bootstrap");
	raft_configuration_close(&conf);
}

/*
 * Make this node the only voter.  After a crash this may run again, which is
 * harmless.
 */
static void
recover_as_only_voter(struct consensus *c)
{
	const struct cluster *cl = c->host.disk.cluster;
	struct raft_configuration conf;
	char address[CLUSTER_ADDRESS_MAX];

	raft_configuration_init(&conf);
	members_format_address(c->id, cl->address, address);
	die_on_raft_error(c,
	    raft_configuration_add(&conf, c->id, address, RAFT_VOTER),
	    "configuration");
	die_on_raft_error(c, raft_recover(&c->raft, &conf), "recover");
	raft_configuration_close(&conf);
	c->host.disk.adopted(c->host.disk.arg);
}

void
consensus_start(struct consensus *c)
{
	enum cluster_state state = c->host.disk.cluster->state;

	assert(!c->started);
	c->started = true;
	init_raft(c);
	if (state == CLUSTER_NEW)
		bootstrap_log(c);
	if (state == CLUSTER_RECOVERING)
		recover_as_only_voter(c);
	else if (state != CLUSTER_STARTED)
		c->host.disk.started(c->host.disk.arg);
	if (works_around(c, FAULT_FORGOTTEN_COMMIT))
		libraft_restore_commit_at_start(&c->raft);
	die_on_raft_error(c, raft_start(&c->raft), "start");
	if (!libraft_is_abi_compatible(&c->raft, c->store.loaded))
		node_die(EX_CONFIG, "the installed libraft is not the one that "
		    "raftnode was built with; install libraft 0.22.1");
	if (works_around(c, FAULT_OLD_SNAPSHOT_MEMBERS))
		die_on_raft_error(c, libraft_repair_loaded_members(&c->raft),
		    "start");
	/*
	 * Start as a follower, so that a lone voter's immediate leadership is
	 * noticed as a change.
	 */
	c->lead.state = RAFT_FOLLOWER;
	c->lead.term = raft_current_term(&c->raft);
}

void
consensus_load_log_end(struct consensus *c, struct consensus_end *end)
{
	const struct cluster *cl = c->host.disk.cluster;
	struct loaded loaded = { 0 };

	assert(!c->started);
	*end = (struct consensus_end){ 0 };
	if (cl->state != CLUSTER_NEW && cl->state != CLUSTER_JOINING) {
		init_raft(c);
		die_on_raft_error(c, store_load(c, &loaded, end), "log");
	}
	end->lost = end->index < c->end_file.end ?
	    c->end_file.end - end->index : 0;
	end->snapshot = loaded.snapshot != NULL;
	if (end->snapshot &&
	    record_decode(loaded.snapshot->bufs, &end->record) == -1)
		end->record = (struct state_record){ 0 };
	/*
	 * The state may be ahead of the log.  The log's term is then a lower
	 * bound.
	 */
	if (end->record.applied > end->index)
		end->index = end->record.applied;
	if (!c->join.pending)
		return;
	/*
	 * A joining node's log lists outdated voters.  Any node that was a
	 * member when this one was added may be a voter.
	 */
	end->members.cnt = cl->voters_cnt;
	for (size_t i = 0; i < cl->voters_cnt; i++) {
		struct consensus_member *m = &end->members.list[i];

		m->id = cl->voters[i];
		m->role = CONSENSUS_VOTER;
		members_format_address(m->id, cl->addresses[i], m->address);
	}
}

static void
on_libraft_closed(struct raft *raft)
{
	struct consensus *c = raft->data;

	c->host.user.stopped(c->host.user.arg);
}

void
consensus_stop(struct consensus *c)
{
	assert(c->started && !c->stopping);
	c->stopping = true;
	leader_stop_serving(c);
	raft_close(&c->raft, on_libraft_closed);
	snapshot_stop(c);
}

void
consensus_close(struct consensus *c)
{
	assert(c->stopping);
	install_release(c);
	fsm_close(c->fsm);
	raft_free(c);
}

/* --- events -------------------------------------------------------------- */

void
consensus_run_pending(struct consensus *c)
{
	assert(c->started && !c->in_step);
	send_report_dropped(c);
	/* Record the commit index before any client gets its reply. */
	end_file_record_log_end(c, c->raft.last_stored);
	if (c->stopping)
		return;
	store_update_capacity(c);
	if (c->join.pending)
		join_finish_if_caught_up(c, libraft_last_stored_term(&c->raft),
		    c->raft.last_stored);
	install_deliver_when_ready(c);
	snapshot_retry_failed(c);
	change_assign_learner(c);
	leader_react_to_role_change(c);
	read_index_retry(c);
	transfer_advance(c);
}

void
consensus_run_periodic(struct consensus *c)
{
	members_update_progress(c);
	change_fail_if_stuck(c);
	divergence_query_leader(c);
}

static void
mark_peer_seen(struct consensus *c, uint64_t id)
{
	struct peer *peer = members_find_or_add_peer(c, id);

	peer->received_ns = now_ns(c);
	peer->unreachable = peer->hung_up = false;
}

void
consensus_on_disconnect(struct consensus *c, uint64_t id)
{
	members_find_or_add_peer(c, id)->hung_up = true;
}

void
consensus_receive(struct consensus *c, struct raft_message *message)
{
	/*
	 * A vote request does not show that its sender works: a node that
	 * receives nothing sends them all the time.
	 */
	if (message->type != RAFT_REQUEST_VOTE)
		mark_peer_seen(c, message->server_id);
	if (message->type == RAFT_INSTALL_SNAPSHOT)
		install_receive_offer(c, message);
	else
		receive_message(c, message);
}

void
consensus_receive_header(struct consensus *c,
    const struct raft_message *message)
{
	mark_peer_seen(c, message->server_id);
	members_find_or_add_peer(c, message->server_id)->arriving_ns =
	    now_ns(c);
	receive_as_heartbeat(c, message);
}

int64_t
consensus_answer_question(struct consensus *c,
    const struct consensus_question *question)
{
	switch (question->topic) {
	case ASK_CONFIRM:
		return raft_current_term(&c->raft) == question->first ?
		    (int64_t)question->second : 0;
	case ASK_DIGEST:
		return divergence_answer_query(c, question->first,
		    question->second);
	default:
		return FSM_LEVEL;
	}
}

void
consensus_on_answer(struct consensus *c, uint64_t from,
    enum consensus_topic topic, int64_t answer)
{
	if (topic == ASK_CONFIRM)
		read_index_on_answer(c, from, answer);
	else if (topic == ASK_DIGEST)
		divergence_die_on_mismatch(c, answer);
	else
		change_promote_if_compatible(c, answer);
}

/* --- status -------------------------------------------------------------- */

struct fsm *
consensus_get_fsm(const struct consensus *c)
{
	return c->fsm;
}

void
consensus_get_status(struct consensus *c, struct consensus_status *status)
{
	struct raft *raft = &c->raft;

	*status = (struct consensus_status){
		.voter = raft_role(raft) == RAFT_VOTER,
		.candidate = raft_state(raft) == RAFT_CANDIDATE,
		.pre_vote = raft_state(raft) == RAFT_CANDIDATE &&
		    raft->candidate_state.in_pre_vote,
		.term_is_led = consensus_is_leader(c) || c->backoff.has_leader,
		.joining = c->join.pending,
		.members_cnt = raft->configuration.n,
		.voters_cnt = members_count_voters(&raft->configuration),
		.term = raft_current_term(raft),
		.voted_for = raft_voted_for(raft),
		.commit = raft_commit_index(raft),
		.applied = snapshot_get_applied_index(c),
		.last = raft_last_index(raft),
		.disk_wait_ms = c->store.writing == 0 ?
		    0 : (now_ns(c) - c->store.writing_ns) / 1000000,
		.snapshot_fresh = raft_last_applied(raft) ==
		    c->snapshot.index &&
		    !raft->legacy.snapshot_taking,
		.snapshot_storing = c->snapshot.step == SNAPSHOT_STORING,
	};
}
