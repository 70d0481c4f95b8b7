/* consensus: its beginning and end, and where each event goes. */

#include <assert.h>
#include <stdio.h>

#include "inside.h"

#define INFLIGHT	128U

static void
must(struct consensus *c, int rv, const char *what)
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

	heap_init();
	c = raft_calloc(1, sizeof(*c));
	c->host = *host;
	c->id = host->disk.cluster->id;
	if (fsm_open(&c->fsm, NULL) == -1)
		node_die(EX_OSERR, "out of memory");
	last_open(c);
	join_open(c);
	return c;
}

static void
init_raft(struct consensus *c)
{
	struct raft_io *io = c->host.disk.io;
	char address[CLUSTER_ADDRESS_MAX];

	c->real = *io;
	store_wrap(io);
	send_wrap(c, io);
	give_wrap(io);
	snapshot_wrap(c, io);
	members_address(c->id, c->host.disk.cluster->address, address);
	must(c, raft_init(&c->raft, io, &c->raft_fsm, c->id, address), "init");
	/*
	 * libraft's own seed is made of two clocks.  Nodes that start together
	 * could get the same: then they become candidates together for ever.
	 */
	raft_seed(&c->raft, c->host.seed);
	c->raft.data = c;
	c->raft.tracer = c->host.disk.tracer;
	raft_set_election_timeout(&c->raft, (unsigned int)c->host.election_ms);
	raft_set_heartbeat_timeout(&c->raft, (unsigned int)c->host.heartbeat_ms);
	raft_set_pre_vote(&c->raft, true);
	raft_set_max_inflight_entries(&c->raft, INFLIGHT);
	raft_set_install_snapshot_timeout(&c->raft, 10000);
	raft_set_max_catch_up_round_duration(&c->raft, 2000);
	snapshot_schedule(c, 0);
}

/* The configuration that init wrote down becomes the log's first entry. */
static void
bootstrap(struct consensus *c)
{
	const struct cluster *cl = c->host.disk.cluster;
	struct raft_configuration conf;
	char address[CLUSTER_ADDRESS_MAX];
	size_t i;

	raft_configuration_init(&conf);
	for (i = 0; i < cl->voters_cnt; i++) {
		members_address(cl->voters[i], cl->addresses[i],
		    address);
		must(c, raft_configuration_add(&conf, cl->voters[i],
		    address, RAFT_VOTER), "configuration");
	}
	must(c, raft_bootstrap(&c->raft, &conf), "bootstrap");
	raft_configuration_close(&conf);
}

/*
 * Of the log only this node is a voter from here on.  Done again if we die
 * before the first entry is noted in the cluster file: that does no harm.
 */
static void
recover(struct consensus *c)
{
	const struct cluster *cl = c->host.disk.cluster;
	struct raft_configuration conf;
	char address[CLUSTER_ADDRESS_MAX];

	raft_configuration_init(&conf);
	members_address(c->id, cl->address, address);
	must(c, raft_configuration_add(&conf, c->id, address, RAFT_VOTER),
	    "configuration");
	must(c, raft_recover(&c->raft, &conf), "recover");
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
		bootstrap(c);
	if (state == CLUSTER_RECOVERING)
		recover(c);
	else if (state != CLUSTER_STARTED)
		c->host.disk.started(c->host.disk.arg);
	if (cures(c, FAULT_FORGOTTEN_COMMIT))
		guard_restore_commit(&c->raft);
	must(c, raft_start(&c->raft), "start");
	if (!guard_layout(&c->raft, c->store.loaded))
		node_die(EX_CONFIG, "the installed libraft is not the one that "
		    "raftnode was built with; install libraft 0.22.1");
	if (cures(c, FAULT_OLD_SNAPSHOT_MEMBERS))
		must(c, guard_started(&c->raft), "start");
	/* A lone voter leads at once: that is news, too. */
	c->lead.state = RAFT_FOLLOWER;
	c->lead.term = raft_current_term(&c->raft);
}

void
consensus_inspect(struct consensus *c, struct consensus_end *end)
{
	const struct cluster *cl = c->host.disk.cluster;
	struct loaded l = { 0 };

	assert(!c->started);
	*end = (struct consensus_end){ 0 };
	if (cl->state != CLUSTER_NEW && cl->state != CLUSTER_JOINING) {
		init_raft(c);
		must(c, store_load(c, &l, end), "log");
	}
	end->lost = end->index < c->last.end ? c->last.end - end->index : 0;
	end->snapshot = l.snapshot != NULL;
	if (end->snapshot && record_decode(l.snapshot->bufs, &end->record) == -1)
		end->record = (struct state_record){ 0 };
	/* The term of that entry is not known; it is at least the log's. */
	if (end->record.applied > end->index)
		end->index = end->record.applied;
	if (!c->join.pending)
		return;
	/* Its log has only voters of the past; any member at its addition may vote. */
	end->members.cnt = cl->voters_cnt;
	for (size_t i = 0; i < cl->voters_cnt; i++) {
		struct consensus_member *m = &end->members.list[i];

		m->id = cl->voters[i];
		m->role = CONSENSUS_VOTER;
		members_address(m->id, cl->addresses[i], m->address);
	}
}

static void
on_closed(struct raft *r)
{
	struct consensus *c = r->data;

	c->host.user.stopped(c->host.user.arg);
}

void
consensus_stop(struct consensus *c)
{
	assert(c->started && !c->stopping);
	c->stopping = true;
	lead_end(c);
	raft_close(&c->raft, on_closed);
	snapshot_stop(c);
}

void
consensus_close(struct consensus *c)
{
	assert(c->stopping);
	fetch_release(c);
	fsm_close(c->fsm);
	raft_free(c);
}

/* --- events -------------------------------------------------------------- */

void
consensus_turn(struct consensus *c)
{
	assert(c->started && !c->in_step);
	send_turn(c);
	/* The commit index is noted before any client is told. */
	last_stored(c, c->raft.last_stored);
	if (c->stopping)
		return;
	store_turn(c);
	if (c->join.pending)
		join_stored(c, guard_stored_term(&c->raft), c->raft.last_stored);
	fetch_turn(c);
	snapshot_turn(c);
	change_turn(c);
	lead_turn(c);
	confirm_turn(c);
	transfer_turn(c);
}

void
consensus_sweep(struct consensus *c)
{
	members_sweep(c);
	change_sweep(c);
	compare_sweep(c);
}

static void
heard(struct consensus *c, uint64_t id)
{
	struct peer *p = members_peer(c, id);

	p->heard_ns = now_ns(c);
	p->away = p->hung_up = false;
}

void
consensus_hung_up(struct consensus *c, uint64_t id)
{
	members_peer(c, id)->hung_up = true;
}

void
consensus_receive(struct consensus *c, struct raft_message *m)
{
	/* A node that nobody can reach asks for votes all the time. */
	if (m->type != RAFT_REQUEST_VOTE)
		heard(c, m->server_id);
	if (m->type == RAFT_INSTALL_SNAPSHOT)
		fetch_offer(c, m);
	else
		give_message(c, m);
}

void
consensus_receive_header(struct consensus *c, const struct raft_message *m)
{
	heard(c, m->server_id);
	members_peer(c, m->server_id)->arriving_ns = now_ns(c);
	give_header(c, m);
}

int64_t
consensus_answer(struct consensus *c, const struct consensus_question *q)
{
	switch (q->topic) {
	case ASK_CONFIRM:
		return raft_current_term(&c->raft) == q->first ? (int64_t)q->second : 0;
	case ASK_DIGEST:
		return compare_answer(c, q->first, q->second);
	default:
		return FSM_LEVEL;
	}
}

void
consensus_answered(struct consensus *c, uint64_t from, enum consensus_topic topic,
    int64_t answer)
{
	if (topic == ASK_CONFIRM)
		confirm_answered(c, from, answer);
	else if (topic == ASK_DIGEST)
		compare_answered(c, answer);
	else
		change_answered(c, answer);
}

/* --- status -------------------------------------------------------------- */

struct fsm *
consensus_state(const struct consensus *c)
{
	return c->fsm;
}

void
consensus_status(struct consensus *c, struct consensus_status *s)
{
	struct raft *r = &c->raft;

	*s = (struct consensus_status){
		.voter = raft_role(r) == RAFT_VOTER,
		.candidate = raft_state(r) == RAFT_CANDIDATE,
		.pre_vote = raft_state(r) == RAFT_CANDIDATE &&
		    r->candidate_state.in_pre_vote,
		.term_is_led = consensus_leads(c) || c->backoff.has_leader,
		.joining = c->join.pending,
		.members_cnt = r->configuration.n,
		.voters_cnt = members_voters(&r->configuration),
		.term = raft_current_term(r),
		.voted_for = raft_voted_for(r),
		.commit = raft_commit_index(r),
		.applied = snapshot_applied(c),
		.last = raft_last_index(r),
		.disk_wait_ms = c->store.writing == 0 ? 0 :
		    (now_ns(c) - c->store.writing_ns) / 1000000,
		.snapshot_fresh = raft_last_applied(r) == c->snapshot.index &&
		    !r->legacy.snapshot_taking,
		.snapshot_storing = c->snapshot.step == SNAPSHOT_STORING,
	};
}
