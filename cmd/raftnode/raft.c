/*
 * raft: libraft and our state machine put together.  A new leader
 * serves only once an entry of its own term is committed.
 */

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/exits.h"
#include "lib/log.h"
#include "guard.h"
#include "raftnode.h"

#define INFLIGHT	128U

/* --- the state machine --------------------------------------------------- */

static int
on_fsm_apply(struct raft_fsm *rf, const struct raft_buffer *buf, void **result)
{
	struct node *n = rf->data;

	*result = NULL;
	/* A snapshot may hold more than its index says: snapshot.c. */
	if (raft_last_applied(&n->raft) < n->state_applied)
		return 0;
	n->applied_bytes += buf->len;
	round_applied(n, buf);
	compare_applied(n, raft_last_applied(&n->raft) + 1);
	if (state_due(n))
		node_snapshot_now(n);
	return 0;
}

static int
on_fsm_snapshot(struct raft_fsm *rf, struct raft_buffer *bufs[],
    unsigned int *n_bufs)
{
	return state_snapshot(rf->data, bufs, n_bufs);
}

static int
on_fsm_restore(struct raft_fsm *rf, struct raft_buffer *buf)
{
	state_restore(rf->data, buf);
	raft_free(buf->base);
	return 0;
}

/* --- following libraft's state ------------------------------------------- */

static void
on_step(struct raft *r)
{
	((struct node *)r->data)->state_changed = true;
}

struct first {
	struct raft_barrier req;
	struct raft_apply apply;	/* in its place, after recover */
	struct node *node;
	raft_term term;
};

/*
 * libraft refuses entries while it thinks that a majority has no room for them,
 * and that may be for a moment only: a new leader that gave up would never serve.
 */
static void
later(struct node *n)
{
	n->begin_at_ns = mono_now().ns + n->o.heartbeat_ms * 1000000;
}

static void
serve(struct first *f, int status)
{
	struct node *n = f->node;

	if (status == 0 && !n->serving && node_is_leader(n) &&
	    raft_current_term(&n->raft) == f->term) {
		n->serving = true;
		n->serving_term = f->term;
		n->hearing_ms = mono_now().ns / 1000000;
		n->due_at = INT64_MAX;
		log_info("leader_serves term=%llu", f->term);
		survey_sweep(n);
	} else {
		later(n);
	}
	free(f);
}

static void
on_first(struct raft_barrier *req, int status)
{
	serve((struct first *)(void *)req, status);
}

static void
write_cluster(struct node *n, enum cluster_state state)
{
	n->cluster.state = state;
	if (cluster_write(n->o.dir, &n->cluster) == -1)
		node_die(exit_status(errno), strerror(errno));
}

/*
 * raftctl finds the other members there when this node is down.  libraft has
 * them by the newest configuration, committed or not: for a hint that is good
 * enough.
 */
void
node_note_members(struct node *n)
{
	const struct raft_configuration *conf = &n->raft.configuration;
	struct cluster now = n->cluster;
	size_t i;

	if (n->cluster.state != CLUSTER_STARTED || conf->n == 0 ||
	    conf->n > CLUSTER_NODES_MAX || join_pending())
		return;
	memset(now.voters, 0, sizeof(now.voters));
	memset(now.addresses, 0, sizeof(now.addresses));
	now.voters_cnt = conf->n;
	for (i = 0; i < conf->n; i++) {
		now.voters[i] = conf->servers[i].id;
		if (strncmp(conf->servers[i].address, "tcp:", 4) == 0)
			(void)strlcpy(now.addresses[i],
			    conf->servers[i].address, CLUSTER_ADDRESS_MAX);
	}
	/* When the disk is full, a later call will do it. */
	if ((memcmp(now.voters, n->cluster.voters, sizeof(now.voters)) != 0 ||
	    memcmp(now.addresses, n->cluster.addresses,
	    sizeof(now.addresses)) != 0) && cluster_write(n->o.dir, &now) == 0)
		n->cluster = now;
}

/* The numbers have gone up for good: from now on a cluster like any other. */
static void
on_recovered(struct raft_apply *req, int status, void *result)
{
	struct first *f = req->data;

	(void)result;
	if (status == 0) {
		write_cluster(f->node, CLUSTER_STARTED);
		log_warn("recovered cluster=%s", f->node->cluster.name);
	}
	serve(f, status);
}

/* The only voter of a cluster that recover made: its first entry. */
static void
begin_again(struct node *n, struct first *f)
{
	struct resp_arg argv[1] = { { (const unsigned char *)FSM_RECOVERED,
	    strlen(FSM_RECOVERED) } };
	struct fsm_batch batch = { 0 };
	struct raft_buffer b;

	/* Its time is too early, so it does not move the clock. */
	if (fsm_batch_add(&batch, "", 0, 0, argv, 1) == -1 ||
	    fsm_batch_end(&batch, 0, 0) == -1)
		node_die(EX_OSERR, "out of memory");
	b.base = batch.b.data;
	b.len = batch.b.len;
	f->apply.data = f;
	if (raft_apply(&n->raft, &f->apply, &b, 1, on_recovered) != 0) {
		buf_release(&batch.b);
		free(f);
		later(n);
	}
}

static void
on_filled(struct raft_barrier *req, int status)
{
	(void)status;
	free(req);
}

/*
 * After recover the log may end before the last entry in the restored state.  New
 * commands under those numbers would be skipped, so empty entries take them.
 */
static bool
fill_log(struct node *n)
{
	while (raft_last_index(&n->raft) < n->state_applied) {
		struct raft_barrier *req = calloc(1, sizeof(*req));

		if (req == NULL)
			node_die(EX_OSERR, "out of memory");
		if (raft_barrier(&n->raft, req, on_filled) != 0) {
			free(req);
			return false;
		}
	}
	return true;
}

static void
begin_leading(struct node *n)
{
	struct first *f;

	if (!fill_log(n)) {
		later(n);
		return;
	}
	if ((f = calloc(1, sizeof(*f))) == NULL)
		node_die(EX_OSERR, "out of memory");
	f->node = n;
	f->term = raft_current_term(&n->raft);
	n->begin_at_ns = 0;
	if (n->cluster.state == CLUSTER_RECOVERING) {
		begin_again(n, f);
	} else if (raft_barrier(&n->raft, &f->req, on_first) != 0) {
		free(f);
		later(n);
	}
}

/* Once more, if this node still leads and could not begin. */
static void
try_again(struct node *n)
{
	if (n->begin_at_ns == 0 || mono_now().ns < n->begin_at_ns)
		return;
	n->begin_at_ns = 0;
	if (node_is_leader(n) && !n->serving && !n->closing)
		begin_leading(n);
}

static void
end_leading(struct node *n)
{
	n->serving = false;
	(void)uv_timer_stop(&n->due_timer);
	n->due_at = INT64_MAX;
	round_lost(n);
}

static const char *
state_name(unsigned short state)
{
	switch (state) {
	case RAFT_LEADER:
		return "leader";
	case RAFT_CANDIDATE:
		return "candidate";
	case RAFT_FOLLOWER:
		return "follower";
	default:
		return "unavailable";
	}
}

/* Called between libraft's steps: only here it is asked to do anything. */
void
node_raft_watch(struct node *n)
{
	raft_term term = raft_current_term(&n->raft);
	raft_id leader;

	node_io_turn(n);
	if (!n->closing)	/* libraft frees its records of terms */
		join_stored(n, guard_stored_term(&n->raft), n->raft.last_stored);
	fetch_turn(n);
	try_again(n);
	if (!n->state_changed || n->closing)
		return;
	n->state_changed = false;
	member_go_on(n);
	leader = node_leader(n);
	if (n->raft.state == RAFT_UNAVAILABLE)
		node_die(EX_SOFTWARE, raft_errmsg(&n->raft));
	if (n->raft.state != n->last_state || term != n->last_term) {
		log_info("state role=%s term=%llu was=%s",
		    state_name(n->raft.state), term, state_name(n->last_state));
		/* It may have led, and taken requests, since the last call. */
		if (n->last_state == RAFT_LEADER || !node_is_leader(n))
			end_leading(n);
		n->last_state = n->raft.state;
		n->last_term = term;
		if (node_is_leader(n))
			begin_leading(n);
	}
	if (leader != n->last_leader) {
		if (leader != 0)
			log_info("leader id=n%llu term=%llu", leader, term);
		else
			log_info("no_leader term=%llu", term);
		n->last_leader = leader;
		forward_leader(n, leader);
	}
}

/* --- beginning and end --------------------------------------------------- */

static void
must(struct node *n, int rv, const char *what)
{
	char text[512];

	if (rv == 0)
		return;
	(void)snprintf(text, sizeof(text), "%s: %s: %s", what,
	    raft_strerror(rv), n->raft.errmsg[0] != '\0' ? n->raft.errmsg :
	    n->io.errmsg);
	node_die(rv == RAFT_CORRUPT || rv == RAFT_MALFORMED ? EX_DATAERR :
	    rv == RAFT_NOSPACE ? EX_TEMPFAIL : EX_IOERR, text);
}

void
node_raft_init(struct node *n)
{
	static const struct node_io_hooks hooks = { state_put, fetch_busy };
	char address[CLUSTER_ADDRESS_MAX];

	n->raft_fsm = (struct raft_fsm){
		.version = 1,
		.data = n,
		.apply = on_fsm_apply,
		.snapshot = on_fsm_snapshot,
		.restore = on_fsm_restore,
	};
	n->tracer = (struct raft_tracer){ .impl = n, .version = 2,
	    .emit = node_trace };
	heap_init();
	peer_init(n);
	n->io.version = 1;
	must(n, raft_uv_init(&n->io, n->loop, n->log_dir, &n->transport),
	    "storage");
	raft_uv_set_segment_size(&n->io, NODE_SEGMENT);
	raft_uv_set_connect_retry_delay(&n->io, 50);
	raft_uv_set_auto_recovery(&n->io, false);
	raft_uv_set_tracer(&n->io, &n->tracer);
	node_io_wrap(n, &hooks);
	node_address(n->o.id, n->cluster.address, address);
	must(n, raft_init(&n->raft, &n->io, &n->raft_fsm, n->o.id, address),
	    "init");
	/*
	 * libraft's own seed is made of two clocks.  Nodes that start together
	 * could get the same: then they become candidates together for ever.
	 */
	raft_seed(&n->raft, arc4random());
	n->raft.data = n;
	n->raft.tracer = &n->tracer;
	n->raft.legacy.step_cb = on_step;
	raft_set_election_timeout(&n->raft, (unsigned int)n->o.election_ms);
	raft_set_heartbeat_timeout(&n->raft, (unsigned int)n->o.heartbeat_ms);
	raft_set_pre_vote(&n->raft, true);
	state_init(n);
	raft_set_max_inflight_entries(&n->raft, INFLIGHT);
	raft_set_install_snapshot_timeout(&n->raft, 10000);
	raft_set_max_catch_up_round_duration(&n->raft, 2000);
}

/* The configuration that init wrote down becomes the log's first entry. */
static void
bootstrap(struct node *n)
{
	struct raft_configuration conf;
	char address[CLUSTER_ADDRESS_MAX];
	size_t i;

	raft_configuration_init(&conf);
	for (i = 0; i < n->cluster.voters_cnt; i++) {
		node_address(n->cluster.voters[i], n->cluster.addresses[i],
		    address);
		must(n, raft_configuration_add(&conf, n->cluster.voters[i],
		    address, RAFT_VOTER), "configuration");
	}
	must(n, raft_bootstrap(&n->raft, &conf), "bootstrap");
	raft_configuration_close(&conf);
}

/*
 * Of the log only this node is a voter from here on.  Done again if we die
 * before the first entry is noted in the cluster file: that does no harm.
 */
static void
recover(struct node *n)
{
	struct raft_configuration conf;
	char address[CLUSTER_ADDRESS_MAX];

	raft_configuration_init(&conf);
	node_address(n->o.id, n->cluster.address, address);
	must(n, raft_configuration_add(&conf, n->o.id, address, RAFT_VOTER),
	    "configuration");
	must(n, raft_recover(&n->raft, &conf), "recover");
	raft_configuration_close(&conf);
	data_own(n);
}

/* As in the cluster file: a node that is reached by its socket has no address. */
static void
print_member(const char *before, uint64_t id, const char *address)
{
	printf("%sn%" PRIu64, before, id);
	if (strncmp(address, "tcp:", 4) == 0)
		printf("=%s", address);
}

/* The voters by the newest configuration in the log, committed or not. */
static void
print_voters(const struct raft_snapshot *snapshot,
    const struct raft_entry *entries, size_t cnt)
{
	struct raft_configuration decoded;
	const struct raft_configuration *conf = node_io_members(snapshot,
	    entries, cnt, &decoded);
	const char *before = "voters ";
	unsigned int i;

	for (i = 0; conf != NULL && i < conf->n; i++) {
		if (conf->servers[i].role != RAFT_VOTER)
			continue;
		print_member(before, conf->servers[i].id,
		    conf->servers[i].address);
		before = ",";
	}
	if (*before == ',')
		printf("\n");
	raft_configuration_close(&decoded);
}

/* Its log has only voters of the past; any member at its addition may vote. */
static void
print_members(const struct cluster *cl)
{
	for (size_t i = 0; i < cl->voters_cnt; i++)
		print_member(i == 0 ? "voters " : ",", cl->voters[i],
		    cl->addresses[i]);
	printf("\n");
}

void
node_raft_last(struct node *n)
{
	struct raft_snapshot *snapshot = NULL;
	struct raft_entry *entries = NULL;
	struct state_record r;
	raft_index start, last = 0;
	raft_term term, last_term = 0;
	raft_id voted_for;
	size_t cnt = 0;

	if (n->cluster.state != CLUSTER_NEW &&
	    n->cluster.state != CLUSTER_JOINING) {
		node_raft_init(n);
		must(n, node_io_load(&n->io, &term, &voted_for, &snapshot,
		    &start, &entries, &cnt), "log");
		if (snapshot != NULL) {
			last = snapshot->index;
			last_term = snapshot->term;
		}
		if (cnt > 0) {
			last = start + cnt - 1;
			last_term = entries[cnt - 1].term;
		}
	}
	if (last_lost(last) > 0)
		warnx("%s: the log is damaged, %" PRIu64 " entries are "
		    "lost", n->log_dir, last_lost(last));
	/* The term of that entry is not known; it is at least this one. */
	if (snapshot != NULL && state_record(snapshot->bufs[0].base,
	    snapshot->bufs[0].len, &r) == 0 && r.applied > last)
		last = r.applied;
	printf("%llu %llu\n", last_term, last);
	if (n->o.verbose && join_pending())
		print_members(&n->cluster);
	else if (n->o.verbose)
		print_voters(snapshot, entries, cnt);
	if (fflush(stdout) == EOF || ferror(stdout))
		node_die(EX_IOERR, "stdout");
	/* recover must not choose a node that cannot start. */
	if (snapshot != NULL)
		fsm_close(state_load(n, &snapshot->bufs[0], &r));
	_exit(EX_OK);		/* the log in memory goes with us */
}

void
node_raft_start(struct node *n)
{
	if (n->cluster.state == CLUSTER_NEW)
		bootstrap(n);
	if (n->cluster.state == CLUSTER_RECOVERING)
		recover(n);
	else if (n->cluster.state != CLUSTER_STARTED)
		write_cluster(n, CLUSTER_STARTED);
	must(n, raft_start(&n->raft), "start");
	if (!guard_layout(&n->raft, n->loaded_index))
		node_die(EX_CONFIG, GUARD_OTHER_LIBRAFT);
	must(n, guard_started(&n->raft), "start");
	/* A lone voter leads at once: that is news, too. */
	n->last_state = RAFT_FOLLOWER;
	n->last_term = raft_current_term(&n->raft);
	n->state_changed = true;
}

static void
on_raft_closed(struct raft *r)
{
	struct node *n = r->data;

	(void)uv_timer_stop(&n->sweep_timer);	/* it reads what is freed */
	raft_uv_close(&n->io);
	uv_stop(n->loop);
}

void
node_raft_close(struct node *n)
{
	raft_close(&n->raft, on_raft_closed);
	state_stop();
}
