/*
 * raft_fixture: our state machine on libraft, many nodes in one process, in
 * virtual time.  Four schedules that have broken Raft libraries (old-term
 * entries committed by counting, a stale suffix that counts as replicated, a
 * commit index that never moves under load, a follower that stays stuck), then
 * random ones.
 *
 *	RAFT_SEED=N	only this seed		RAFT_SEEDS=N	how many,
 *						from RAFT_SEED if both
 *
 * Snapshots take the node's own ways.  They are written while the state goes on,
 * and may hold more than their index says; what is on the disk is newer than what
 * libraft knows; who gets one needs time to fetch the state, and hears the leader
 * meanwhile.  All messages pass the guard.
 *
 * Checked all the time: never two leaders in a term, never two entries at one
 * index, commit indexes do not go back.  At the end, with all faults lifted:
 * one leader, equal digests, and every write that was acknowledged is there.
 */

#include <raft.h>
#include <raft/fixture.h>
#include <sys/wait.h>

#include "cmd/raftnode/guard.h"
#include "cmd/raftnode/state/fsm.h"
#include "lib/crc.h"
#include "tap.h"

#define NODES_MAX	5
#define INDEX_MAX	20000
#define WRITES_MAX	4000
#ifdef __SANITIZE_ADDRESS__
#define SNAPSHOTS	100000
#define BEHIND		2000U
#else
#define SNAPSHOTS	3
#define BEHIND		100000U
#endif

struct sim_node {
	struct raft_fsm raft_fsm;
	struct raft_tracer tracer;
	struct fsm *fsm;
	unsigned int i;
	raft_index commit, state_applied;

	/* A snapshot on its way to the disk, then back to libraft. */
	struct raft_io_snapshot_put put, *put_req;
	const struct raft_snapshot *snapshot;
	raft_io_snapshot_put_cb put_cb;
	unsigned int trailing;
	bool stored;
	raft_time put_due;

	/* One that a leader sent, and of which the state is being fetched. */
	struct raft_message held;
	bool holding;
	raft_time held_due;
};

struct write {
	struct raft_apply req;
	unsigned int id;
	bool acked;
};

static struct raft_fixture fx;
static struct sim_node nodes[NODES_MAX];
static unsigned int nodes_cnt;
static uint64_t entry_at[INDEX_MAX];	/* what any node applied there */
static raft_id leader_of[10000];	/* by term */
static struct write *writes[WRITES_MAX];
static unsigned int writes_cnt, acked_cnt, installed_cnt;
static struct raft_change change;
static bool changing;
static const char *broken;

/* --- the state machine under libraft ------------------------------------- */

static int
on_apply(struct raft_fsm *rf, const struct raft_buffer *b, void **result)
{
	struct sim_node *n = rf->data;
	raft_index index = raft_last_applied(raft_fixture_get(&fx, n->i)) + 1;
	uint64_t h = hash64(b->base, b->len, 1);

	*result = NULL;
	if (index > n->state_applied && fsm_apply(n->fsm, b->base, b->len, NULL, NULL) == -1)
		broken = "an entry that cannot be read";
	if (index < INDEX_MAX) {
		if (entry_at[index] != 0 && entry_at[index] != h)
			broken = "two entries at one index";
		entry_at[index] = h;
	}
	return 0;
}

/* The state as it is now, behind the last entry that is in it. */
static struct raft_buffer
state_now(const struct sim_node *n)
{
	unsigned char applied[8];
	struct buf out = { 0 };

	le_put64(applied, raft_last_applied(raft_fixture_get(&fx, n->i)));
	if (buf_put(&out, applied, sizeof(applied)) == -1 ||
	    fsm_save(n->fsm, &out) == -1)
		tap_bail("out of memory");
	return (struct raft_buffer){ out.data, out.len };
}

static int
on_snapshot(struct raft_fsm *rf, struct raft_buffer *bufs[], unsigned int *cnt)
{
	const struct sim_node *n = rf->data;

	if (n->put_req != NULL || n->holding)
		return RAFT_BUSY;
	if ((*bufs = raft_malloc(sizeof(**bufs))) == NULL)
		tap_bail("out of memory");
	(*bufs)[0] = state_now(n);
	*cnt = 1;
	return 0;
}

static int
on_restore(struct raft_fsm *rf, struct raft_buffer *b)
{
	struct sim_node *n = rf->data;

	n->state_applied = le_get64(b->base);
	if (fsm_load(n->fsm, (unsigned char *)b->base + 8, b->len - 8) == -1)
		broken = "a snapshot that cannot be read";
	raft_free(b->base);
	return 0;
}

static void
on_trace(struct raft_tracer *t, int type, const void *info)
{
	const struct raft_tracer_info *i = info;

	if (type == RAFT_TRACER_DIAGNOSTIC && getenv("RAFT_TRACE") != NULL)
		fprintf(stderr, "[%4llu] %u: %s\n", raft_fixture_time(&fx),
		    ((struct sim_node *)t->impl)->i + 1,
		    i->diagnostic.message);
}

static uint64_t rnd;

static unsigned int
below(unsigned int n)
{
	rnd = rnd * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
	return n == 0 ? 0 : (unsigned int)(rnd >> 33) % n;
}

/* --- what the node does between libraft and the world -------------------- */

static struct raft_io real;	/* the fixture's own functions */
static raft_io_recv_cb real_recv;

static struct sim_node *
node_of(const struct raft_io *io)
{
	const struct raft *r = io->data;

	return &nodes[r->id - 1];
}

static void
drop_snapshot(struct raft_message *m)
{
	raft_configuration_close(&m->install_snapshot.conf);
	raft_free(m->install_snapshot.data.base);
}

static void
guarded_recv(struct raft_io *io, struct raft_message *m)
{
	struct sim_node *n = node_of(io);

	if (m->type != RAFT_INSTALL_SNAPSHOT || !guard_wanted(io->data, m)) {
		guard_entries(io->data, m, false);
		real_recv(io, m);
	} else if (n->holding) {
		drop_snapshot(m);
	} else {
		n->holding = true;
		n->held = *m;
		n->held_due = raft_fixture_time(&fx) + below(200);
	}
}

static int
guarded_start(struct raft_io *io, unsigned int ms, raft_io_tick_cb tick,
    raft_io_recv_cb recv)
{
	real_recv = recv;
	return real.start(io, ms, tick, guarded_recv);
}

static int
guarded_send(struct raft_io *io, struct raft_io_send *req,
    const struct raft_message *message, raft_io_send_cb cb)
{
	struct raft_message m = *message;

	if (!guard_snapshot(io->data, &m))
		m.server_id = 0;	/* to nobody */
	if (m.type == RAFT_APPEND_ENTRIES_RESULT && node_of(io)->holding)
		guard_missing(&m.append_entries_result);
	return real.send(io, req, &m, cb);
}

static int
slow_put(struct raft_io *io, unsigned int trailing,
    struct raft_io_snapshot_put *req, const struct raft_snapshot *snapshot,
    raft_io_snapshot_put_cb cb)
{
	struct sim_node *n = node_of(io);

	n->put_req = req;
	n->put_cb = cb;
	n->snapshot = snapshot;
	n->trailing = trailing;
	n->stored = false;
	n->put_due = raft_fixture_time(&fx) + below(100);
	return 0;
}

/* It is on the disk, but libraft hears of that later. */
static void
on_stored(struct raft_io_snapshot_put *put, int status)
{
	struct sim_node *n = put->data;

	(void)status;
	n->stored = true;
	n->put_due = raft_fixture_time(&fx) + below(100);
}

static void
go_on_putting(struct sim_node *n)
{
	struct raft_io_snapshot_put *req = n->put_req;
	struct raft_buffer *b = n->snapshot->bufs;

	n->put_due = UINT64_MAX;
	if (n->stored) {
		installed_cnt += n->trailing == 0;
		n->put_req = NULL;
		n->put_cb(req, 0);
		return;
	}
	if (n->trailing > 0 && below(2) == 0) {	/* saved at the second try */
		raft_free(b->base);
		*b = state_now(n);
	}
	n->put.data = n;
	(void)real.snapshot_put(raft_fixture_get(&fx, n->i)->io, n->trailing,
	    &n->put, n->snapshot, on_stored);
}

/* What is due on this node, between libraft's steps. */
static void
turn(struct sim_node *n)
{
	struct raft *r = raft_fixture_get(&fx, n->i);
	raft_time now = raft_fixture_time(&fx);
	struct raft_message m = n->held;
	char address[64];

	if (!raft_fixture_alive(&fx, n->i))
		return;
	if (n->put_req != NULL && now >= n->put_due)
		go_on_putting(n);
	if (n->holding && now >= n->held_due &&
	    guard_late(r, &m, address, sizeof(address))) {
		n->holding = false;
		real_recv(r->io, &m);
	}
}

/* --- a cluster ----------------------------------------------------------- */

static void
begin(unsigned int cnt, bool pre_vote)
{
	struct raft_configuration conf;
	unsigned int i;

	memset(entry_at, 0, sizeof(entry_at));
	memset(leader_of, 0, sizeof(leader_of));
	broken = NULL;
	writes_cnt = acked_cnt = 0;
	changing = false;
	nodes_cnt = cnt;
	if (raft_fixture_initialize(&fx) != 0)
		tap_bail("fixture");
	for (i = 0; i < cnt; i++) {
		nodes[i] = (struct sim_node){ .i = i };
		if (fsm_open(&nodes[i].fsm, NULL) == -1)
			tap_bail("fsm");
		nodes[i].raft_fsm = (struct raft_fsm){ .version = 1,
		    .data = &nodes[i], .apply = on_apply,
		    .snapshot = on_snapshot, .restore = on_restore };
		if (raft_fixture_grow(&fx, &nodes[i].raft_fsm) != 0)
			tap_bail("grow");
	}
	if (raft_fixture_configuration(&fx, cnt, &conf) != 0 ||
	    raft_fixture_bootstrap(&fx, &conf) != 0)
		tap_bail("bootstrap");
	raft_configuration_close(&conf);
	for (i = 0; i < cnt; i++) {
		nodes[i].tracer = (struct raft_tracer){ .impl = &nodes[i],
		    .version = 2, .emit = on_trace };
		raft_fixture_get(&fx, i)->tracer = &nodes[i].tracer;
		raft_set_pre_vote(raft_fixture_get(&fx, i), pre_vote);
	}
	for (i = 0; i < cnt; i++) {
		struct raft_io *io = raft_fixture_get(&fx, i)->io;

		real = *io;
		io->start = guarded_start;
		io->send = guarded_send;
		io->snapshot_put = slow_put;
	}
	if (raft_fixture_start(&fx) != 0)
		tap_bail("start");
}

static void
end(void)
{
	unsigned int i;

	raft_fixture_close(&fx);
	for (i = 0; i < nodes_cnt; i++)
		fsm_close(nodes[i].fsm);
	for (i = 0; i < writes_cnt; i++)
		free(writes[i]);
}

static bool
leads(unsigned int i)
{
	return raft_fixture_alive(&fx, i) &&
	    raft_state(raft_fixture_get(&fx, i)) == RAFT_LEADER;
}

static void
check(void)
{
	unsigned int i;

	for (i = 0; i < nodes_cnt; i++) {
		struct raft *r = raft_fixture_get(&fx, i);
		raft_term term = raft_current_term(r);

		if (raft_state(r) == RAFT_LEADER &&
		    term < sizeof(leader_of) / sizeof(leader_of[0])) {
			if (leader_of[term] != 0 && leader_of[term] != r->id)
				broken = "two leaders in a term";
			leader_of[term] = r->id;
		}
		if (raft_commit_index(r) < nodes[i].commit)
			broken = "a commit index went back";
		nodes[i].commit = raft_commit_index(r);
	}
}

/* Let ms pass, checking after every event. */
static void
pass(unsigned int ms)
{
	raft_time until = raft_fixture_time(&fx) + ms;
	unsigned int i;

	while (raft_fixture_time(&fx) < until && broken == NULL) {
		(void)raft_fixture_step(&fx);
		for (i = 0; i < nodes_cnt; i++)
			turn(&nodes[i]);
		check();
	}
}

static void
on_written(struct raft_apply *req, int status, void *result)
{
	struct write *w = req->data;

	(void)result;
	if (status == 0) {
		w->acked = true;
		acked_cnt++;
	}
}

/* A write to node i, if it believes that it leads. */
static bool
put(unsigned int i)
{
	struct raft *r = raft_fixture_get(&fx, i);
	struct fsm_batch b = { 0 };
	struct raft_buffer buf;
	struct resp_arg argv[3];
	struct write *w;
	char key[16];

	if (!leads(i) || writes_cnt == WRITES_MAX)
		return false;
	if ((w = calloc(1, sizeof(*w))) == NULL)
		tap_bail("out of memory");
	w->id = writes_cnt;
	w->req.data = w;
	(void)snprintf(key, sizeof(key), "w%u", w->id);
	argv[0] = (struct resp_arg){ (const unsigned char *)"SET", 3 };
	argv[1] = (struct resp_arg){ (unsigned char *)key, strlen(key) };
	argv[2] = argv[1];
	if (fsm_batch_add(&b, "", 0, 0, argv, 3) == -1 ||
	    fsm_batch_end(&b, (int64_t)raft_fixture_time(&fx), 1) == -1)
		tap_bail("out of memory");
	buf = (struct raft_buffer){ b.b.data, b.b.len };
	if (raft_apply(r, &w->req, &buf, 1, on_written) != 0) {
		buf_release(&b.b);
		free(w);
		return false;
	}
	writes[writes_cnt++] = w;
	return true;
}

static bool
has(unsigned int i, unsigned int id)
{
	struct buf out = { 0 };
	struct resp_arg argv[2];
	char key[16];
	bool found;

	(void)snprintf(key, sizeof(key), "w%u", id);
	argv[0] = (struct resp_arg){ (const unsigned char *)"EXISTS", 6 };
	argv[1] = (struct resp_arg){ (unsigned char *)key, strlen(key) };
	(void)fsm_read(nodes[i].fsm, argv, 2, 0, &out);
	found = out.len == 4 && out.data[1] == '1';
	buf_release(&out);
	return found;
}

static void
link_set(unsigned int a, unsigned int b, bool up)
{
	if (up) {
		raft_fixture_reconnect(&fx, a, b);
		raft_fixture_reconnect(&fx, b, a);
	} else {
		raft_fixture_disconnect(&fx, a, b);
		raft_fixture_disconnect(&fx, b, a);
	}
}

static void
isolate(unsigned int i, bool cut)
{
	unsigned int j;

	for (j = 0; j < nodes_cnt; j++)
		if (j != i)
			link_set(i, j, !cut);
}

static void
heal(void)
{
	unsigned int i, j;

	for (i = 0; i < nodes_cnt; i++) {
		if (!raft_fixture_alive(&fx, i))
			raft_fixture_revive(&fx, i);
		raft_fixture_set_network_latency(&fx, i, 5);
		raft_fixture_set_disk_latency(&fx, i, 5);
		for (j = 0; j < nodes_cnt; j++) {
			if (i == j)
				continue;
			raft_fixture_reconnect(&fx, i, j);
			raft_fixture_desaturate(&fx, i, j);
		}
	}
}

static unsigned int
leader_now(void)
{
	unsigned int i, best = nodes_cnt;

	for (i = 0; i < nodes_cnt; i++)
		if (leads(i) && (best == nodes_cnt ||
		    raft_current_term(raft_fixture_get(&fx, i)) >
		    raft_current_term(raft_fixture_get(&fx, best))))
			best = i;
	return best;
}

static bool
voter(unsigned int i)
{
	return raft_role(raft_fixture_get(&fx, i)) == RAFT_VOTER;
}

static bool
equal_states(void)
{
	struct fsm_info a, b;
	unsigned int i;

	fsm_info(nodes[0].fsm, &a);
	for (i = 1; i < nodes_cnt; i++) {
		fsm_info(nodes[i].fsm, &b);
		if (memcmp(&a, &b, sizeof(a)) != 0)
			return false;
	}
	return true;
}

/* One leader, a write that goes through, equal states. */
static void
converge(void)
{
	const struct write *mark = NULL;
	unsigned int tries, i;

	heal();
	for (tries = 0; tries < 200 && broken == NULL; tries++) {
		/* The fixture does not draw timeouts anew; equal ones block. */
		for (i = 0; i < nodes_cnt && tries % 20 == 0; i++)
			raft_fixture_set_randomized_election_timeout(&fx, i,
			    1000 + below(1000));
		if (mark != NULL && mark->acked && equal_states())
			return;
		if (tries % 20 == 10 && (mark == NULL || !mark->acked) &&
		    leader_now() < nodes_cnt && put(leader_now()))
			mark = writes[writes_cnt - 1];
		pass(100);
	}
	if (broken == NULL)
		broken = mark == NULL || !mark->acked ?
		    "no write after healing" : "no equal states after healing";
}

static void
check_acked(void)
{
	unsigned int i, w;

	for (w = 0; w < writes_cnt && broken == NULL; w++)
		for (i = 0; i < nodes_cnt; i++)
			if (writes[w]->acked && !has(i, w))
				broken = "an acknowledged write is lost";
}

static void
finish(const char *what)
{
	if (broken == NULL)
		converge();
	if (broken == NULL)
		check_acked();
	is_str(broken, NULL, "%s (%u writes, %u acknowledged)", what,
	    writes_cnt, acked_cnt);
	end();
}

/* Only node i may start an election for a while. */
static void
prefer(unsigned int i)
{
	unsigned int j;

	for (j = 0; j < nodes_cnt; j++)
		raft_fixture_set_randomized_election_timeout(&fx, j,
		    j == i ? 1000 : 1900);
}

static void
until_leads(unsigned int i)
{
	unsigned int k;

	prefer(i);
	for (k = 0; k < 200 && !leads(i) && broken == NULL; k++)
		pass(50);
	if (!leads(i) && broken == NULL)
		broken = "the wanted leader was not elected";
}

/* --- the named schedules ------------------------------------------------- */

/* T1, Figure 8: an entry of an old term on a majority is not yet committed. */
static void
test_figure8(void)
{
	begin(5, false);
	until_leads(0);
	pass(500);
	/* S0 writes A, which reaches S1 only, and dies. */
	link_set(0, 2, false);
	link_set(0, 3, false);
	link_set(0, 4, false);
	(void)put(0);
	pass(60);
	raft_fixture_kill(&fx, 0);
	/* S4 leads with the votes of S2 and S3, writes B for itself, dies. */
	link_set(4, 1, false);
	until_leads(4);
	link_set(4, 2, false);
	link_set(4, 3, false);
	(void)put(4);
	pass(30);
	raft_fixture_kill(&fx, 4);
	/* S0 leads again and brings A to S1 and S2, then dies. */
	raft_fixture_revive(&fx, 0);
	link_set(0, 2, true);
	until_leads(0);
	pass(200);
	raft_fixture_kill(&fx, 0);
	/* S4 comes back and may overwrite A, unless A was committed. */
	raft_fixture_revive(&fx, 4);
	link_set(4, 1, true);
	link_set(4, 2, true);
	link_set(4, 3, true);
	prefer(4);
	pass(5000);
	finish("T1: old-term entries are not committed by counting");
}

/* T2: what an isolated leader wrote does not count for the next leader. */
static void
test_stale_suffix(void)
{
	unsigned int i;

	begin(3, false);
	until_leads(0);
	pass(300);
	isolate(0, true);
	for (i = 0; i < 5; i++)
		(void)put(0);
	pass(50);
	until_leads(1);
	pass(200);
	/* S0 is back with a longer log; S2 is away: only S0 can confirm. */
	isolate(2, true);
	link_set(0, 1, true);
	for (i = 0; i < 3; i++) {
		(void)put(1);
		pass(10);
	}
	pass(40);
	/* S1 dies at once; what it acknowledged must be on S0. */
	raft_fixture_kill(&fx, 1);
	link_set(0, 2, true);
	pass(5000);
	finish("T2: a stale suffix does not count as replicated");
}

/* T3: writes that do not wait for each other are committed. */
static void
test_open_loop(void)
{
	raft_index before;
	unsigned int i;

	begin(3, false);
	until_leads(0);
	pass(300);
	before = raft_commit_index(raft_fixture_get(&fx, 0));
	for (i = 0; i < 2000 && broken == NULL; i++) {
		if (i % 5 == 0)
			(void)put(0);
		pass(1);
	}
	ok(raft_commit_index(raft_fixture_get(&fx, 0)) > before + 50,
	    "T3: the commit index moves under load");
	ok(acked_cnt > 50, "T3: and writes are acknowledged");
	finish("T3: all is well afterwards");
}

/* T4: a follower with a suffix of its own catches up. */
static void
test_stuck(void)
{
	struct raft *r;
	unsigned int i;

	begin(3, false);
	until_leads(0);
	pass(300);
	isolate(0, true);
	for (i = 0; i < 20; i++)
		(void)put(0);
	until_leads(1);
	(void)put(1);
	pass(200);
	isolate(0, false);
	pass(3000);
	r = raft_fixture_get(&fx, 1);
	is_uint(raft_last_applied(raft_fixture_get(&fx, 0)),
	    raft_last_applied(r), "T4: without a further write");
	finish("T4: a follower with a suffix of its own catches up");
}

/*
 * How long after a fault is over, or the leader is dead, until a write that is
 * tried every 10 ms is acknowledged?  In election timeouts: 1 s at the node's
 * 300 ms is 3.3 of them.
 */
static unsigned int
until_written(unsigned int limit_ms)
{
	raft_time start = raft_fixture_time(&fx);
	unsigned int before = acked_cnt;

	while (broken == NULL && acked_cnt == before &&
	    raft_fixture_time(&fx) - start < limit_ms) {
		if (leader_now() < nodes_cnt)
			(void)put(leader_now());
		pass(10);
	}
	return (unsigned int)(raft_fixture_time(&fx) - start);
}

static void
draw_timeouts(void)
{
	unsigned int i;

	for (i = 0; i < nodes_cnt; i++)
		raft_fixture_set_randomized_election_timeout(&fx, i,
		    1000 + below(1000));
}

static void
test_soon(void)
{
	unsigned int run, killed = 0, healed = 0, l;

	rnd = 1;
	for (run = 0; run < 20 && broken == NULL; run++) {
		begin(run % 2 == 0 ? 3 : 5, true);
		until_leads(0);
		(void)until_written(5000);
		draw_timeouts();
		raft_fixture_kill(&fx, 0);
		killed += until_written(10000) <= 3300;
		raft_fixture_revive(&fx, 0);
		pass(3000);
		/* Nobody hears anybody, until all do. */
		for (l = 0; l < nodes_cnt; l++)
			isolate(l, true);
		pass(5000);
		heal();
		draw_timeouts();
		healed += until_written(10000) <= 5000;
		end();
	}
	is_str(broken, NULL, "soon: no harm done");
	ok(killed >= 19, "soon: %u of 20 times a write within 3.3 election "
	    "timeouts of the leader's death", killed);
	ok(healed >= 19, "soon: %u of 20 times within 5 of healing", healed);
}

static void
on_one(struct raft_apply *req, int status, void *result)
{
	(void)status;
	(void)result;
	free(req);
}

/* So many entries that only move the clock, of which nobody keeps count. */
static void
append(unsigned int cnt)
{
	struct raft_apply *req;
	struct raft_buffer buf;

	for (; cnt > 0 && leads(0); cnt--) {
		struct fsm_batch b = { 0 };

		if ((req = malloc(sizeof(*req))) == NULL ||
		    fsm_batch_end(&b, (int64_t)raft_fixture_time(&fx), 1) == -1)
			tap_bail("out of memory");
		buf = (struct raft_buffer){ b.b.data, b.b.len };
		if (raft_apply(raft_fixture_get(&fx, 0), req, &buf, 1,
		    on_one) != 0)
			tap_bail("apply");
	}
}

/*
 * A node that was away for 100,000 entries.  The fixture copies its whole disk
 * for each, so that is kept short.
 */
static void
test_behind(void)
{
	unsigned int i;

	begin(3, true);
	until_leads(0);
	for (i = 0; i < nodes_cnt; i++) {
		raft_set_snapshot_threshold(raft_fixture_get(&fx, i),
		    SNAPSHOTS * 150);
		raft_set_snapshot_trailing(raft_fixture_get(&fx, i), 100);
	}
	isolate(2, true);
	for (i = 0; i < BEHIND / 4 && broken == NULL; i++) {
		append(4);
		pass(10);
	}
	pass(100);
	ok(raft_last_applied(raft_fixture_get(&fx, 0)) >
	    raft_last_applied(raft_fixture_get(&fx, 2)) + BEHIND - 10,
	    "behind: %u entries", BEHIND);
	finish("behind: and caught up");
}

/* --- random schedules ---------------------------------------------------- */

static void
on_changed(struct raft_change *req, int status)
{
	(void)req;
	(void)status;
	changing = false;
}

/* A voter becomes a learner or the other way; the leader has committed. */
static void
change_member(void)
{
	unsigned int l = leader_now(), i = below(nodes_cnt), k, voters = 0;

	if (l == nodes_cnt || changing || i == l)
		return;
	for (k = 0; k < nodes_cnt; k++)
		voters += voter(k);
	if (voter(i) && voters <= 3)
		return;
	memset(&change, 0, sizeof(change));
	changing = raft_assign(raft_fixture_get(&fx, l), &change,
	    raft_fixture_get(&fx, i)->id, voter(i) ? RAFT_STANDBY : RAFT_VOTER,
	    on_changed) == 0;
}

static void
fault(void)
{
	unsigned int a = below(nodes_cnt), b = below(nodes_cnt);

	switch (below(14)) {
	case 0: case 1:
		if (a != b)
			link_set(a, b, false);
		break;
	case 2:
		if (a != b)
			link_set(a, b, true);
		break;
	case 3:
		isolate(a, true);
		break;
	case 4:
		isolate(a, false);
		break;
	case 5:
		if (a != b)
			raft_fixture_saturate(&fx, a, b);
		break;
	case 6:
		if (a != b)
			raft_fixture_desaturate(&fx, a, b);
		break;
	case 7:
		if (raft_fixture_alive(&fx, a))
			raft_fixture_kill(&fx, a);
		break;
	case 8:
		if (!raft_fixture_alive(&fx, a))
			raft_fixture_revive(&fx, a);
		break;
	case 9:
		raft_fixture_set_network_latency(&fx, a, 1 + below(80));
		break;
	case 10:
		raft_fixture_set_disk_latency(&fx, a, 1 + below(80));
		break;
	case 11:
		raft_fixture_set_randomized_election_timeout(&fx, a,
		    1000 + below(1000));
		break;
	case 12:
		change_member();
		break;
	default:
		heal();
		break;
	}
}

static void
test_random(uint64_t seed)
{
	unsigned int steps, i;

	rnd = seed;
	(void)below(2);
	begin(below(2) == 0 ? 3 : 5, below(4) != 0);
	for (i = 0; i < nodes_cnt; i++)
		raft_set_snapshot_threshold(raft_fixture_get(&fx, i),
		    SNAPSHOTS + below(10));
	for (i = 0; i < nodes_cnt; i++)
		raft_set_snapshot_trailing(raft_fixture_get(&fx, i),
		    1 + below(6));
	for (steps = 0; steps < 60 && broken == NULL; steps++) {
		for (i = below(6); i > 0; i--)
			(void)put(below(nodes_cnt));
		if (below(2) == 0)
			fault();
		pass(below(3) == 0 ? below(1500) : below(60));
	}
	if (broken == NULL)
		converge();
	if (broken == NULL)
		check_acked();
}

/*
 * One seed in a process of its own: a crash is a failure like any other.  What
 * it found comes back through a pipe.  raft_fixture_close() is not called: the
 * fixture's own disk reads beyond its end when a log is cut after a snapshot
 * (libraft 0.22.1), which is also why there are no snapshots under ASan.
 */
struct verdict {
	unsigned int writes, acked, installed;
	char broken[80];
};

static void
run_seed(uint64_t seed, struct verdict *v)
{
	int fd[2], status;
	pid_t pid;

	memset(v, 0, sizeof(*v));
	(void)fflush(stdout);
	if (pipe(fd) == -1 || (pid = fork()) == -1)
		tap_bail("fork");
	if (pid == 0) {
		test_random(seed);
		v->writes = writes_cnt;
		v->acked = acked_cnt;
		v->installed = installed_cnt;
		(void)strlcpy(v->broken, broken == NULL ? "" : broken,
		    sizeof(v->broken));
		_exit(write(fd[1], v, sizeof(*v)) != (ssize_t)sizeof(*v));
	}
	(void)close(fd[1]);
	if (read(fd[0], v, sizeof(*v)) != (ssize_t)sizeof(*v))
		(void)strlcpy(v->broken, "crashed", sizeof(v->broken));
	(void)close(fd[0]);
	if (waitpid(pid, &status, 0) != pid || status != 0)
		(void)strlcpy(v->broken, "crashed", sizeof(v->broken));
}

static uint64_t writes_all, acked_all, installed_all;

static void
try_seed(uint64_t seed)
{
	struct verdict v;

	run_seed(seed, &v);
	writes_all += v.writes;
	acked_all += v.acked;
	installed_all += v.installed;
	if (v.broken[0] == '\0')
		return;
	printf("# seed %" PRIu64 ": %s; again with RAFT_SEED=%" PRIu64
	    " raft_fixture_test\n", seed, v.broken, seed);
	ok(false, "random: seed %" PRIu64, seed);
}

int
main(void)
{
	/* These break libraft 0.22.1 without the guard. */
	static const uint64_t hard[] = { 19, 32, 52, 147, 153, 186, 190,
	    381 };
	const char *one = getenv("RAFT_SEED"), *many = getenv("RAFT_SEEDS");
	uint64_t first = 1, cnt = tap_trials(100), seed;

	if (many != NULL)
		cnt = strtoull(many, NULL, 10);
	if (one != NULL) {
		first = strtoull(one, NULL, 10);
		cnt = many != NULL ? cnt : 1;
	} else {
		test_figure8();
		test_stale_suffix();
		test_open_loop();
		test_stuck();
		test_soon();
		test_behind();
		for (size_t i = 0; i < sizeof(hard) / sizeof(hard[0]); i++)
			try_seed(hard[i]);
	}
	for (seed = first; seed < first + cnt; seed++)
		try_seed(seed);
	ok(acked_all > 0, "random: %" PRIu64 " seeds from %" PRIu64 ", %" PRIu64
	    " writes, %" PRIu64 " acknowledged, %" PRIu64 " snapshots sent", cnt,
	    first, writes_all, acked_all, installed_all);
	return tap_end();
}
