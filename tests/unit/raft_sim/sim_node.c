/* sim_node: the process of a node: its start, the turns of its loop, and its death. */

#include <setjmp.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "sim.h"
#include "lib/service/log.h"

static jmp_buf death;

struct raft *
raft_of(const struct node *n)
{
	return n->p.io.data;
}

struct node *
leader(void)
{
	struct node *best = NULL;

	EACH(n)
		if (n->p.c != NULL && !n->p.paused &&
		    consensus_is_serving(n->p.c) &&
		    (best == NULL || n->d.term > best->d.term))
			best = n;
	return best;
}

/* A raft_io must call back finished requests, but libraft keeps its function hidden. */
static void
finish_requests(struct raft *r)
{
	void **head = r->legacy.requests, **link;

	while ((link = head[0]) != head) {
		void *req = (char *)link - offsetof(struct raft_apply, queue);
		struct raft_apply *any = req;

		head[0] = link[0];
		((void **)link[0])[1] = head;
		if (any->type == RAFT_COMMAND)
			any->cb(req, any->status, any->result);
		else if (any->type == RAFT_BARRIER)
			((struct raft_barrier *)req)->cb(req, any->status);
		else if (any->type == RAFT_CHANGE)
			((struct raft_change *)req)->cb(req, any->status);
		else
			((struct raft_transfer *)req)->cb(req);
	}
}

static void
on_timer(struct node *n, void *arg)
{
	(void)arg;
	n->p.timer_set = false;
}

static void
turn(struct node *n, void *arg)
{
	(void)arg;
	n->p.turn_due = false;
	n->p.io.capacity = n->full || n->p.started_full ? 0 : 2 * CONSENSUS_SEGMENT / 1024;
	finish_requests(raft_of(n));
	if (server_turn(n->p.server) && !n->p.timer_set) {
		n->p.timer_set = true;
		after(CONSENSUS_HOLD_MS * MS, n, on_timer, NULL);
	}
	check_turn(n);
}

/* As in a real loop, several events may come before the next turn. */
void
node_enter(struct node *n, event_fn *fn, void *arg)
{
	sim.current = n;
	if (sim.tracing)
		log_init((char[]){ 'n', (char)('0' + n->id), '\0' }, LOG_LEVEL_INFO);
	if (setjmp(death) != 0) {	/* NOLINT(cert-err52-cpp) */
		sim.blocked_us = 0;
		node_crash(n, false);
		return;
	}
	fn(n, arg);
	if (fn != turn && !n->p.turn_due) {
		n->p.turn_due = below(8) < sim.late_turns;
		if (n->p.turn_due)
			after(up_to(MS), n, turn, NULL);
		else
			turn(n, NULL);
	}
	n->p.blocked_until = sim.now + sim.blocked_us;
	sim.blocked_us = 0;
	check_node(n);
}

static void
on_failed(void *arg)
{
	(void)arg;
	sim.counts->disk_errors++;
	longjmp(death, 1);
}

static void
on_tick(struct node *n, void *arg)
{
	after(sim.heartbeat_ms * MS + up_to(MS), n, on_tick, arg);
	n->p.tick(&n->p.io);
}

static void
on_sweep(struct node *n, void *arg)
{
	after(CONSENSUS_SWEEP_MS * MS, n, on_sweep, arg);
	consensus_run_periodic(n->p.c);
}

/* In place of libc's.  The clocks of the nodes are hours apart. */
int
clock_gettime(clockid_t id, struct timespec *ts)
{
	(void)id;
	ts->tv_sec = sim.now / (1000 * MS);
	ts->tv_nsec = sim.now % (1000 * MS) * 1000;
	if (sim.current != NULL)
		ts->tv_sec += 3600 * (time_t)(sim.current->id - 1);
	return 0;
}

/* In place of libc's, so that the seed decides. */
int
getentropy(void *buffer, size_t length)
{
	for (size_t i = 0; i < length; i++)
		((unsigned char *)buffer)[i] = (unsigned char)below(256);
	return 0;
}

/* The schedules ask any node for its status, so these clocks agree. */
static struct mono
now(void)
{
	return (struct mono){ (sim.now + sim.blocked_us) * 1000 };
}

static raft_time
io_time(struct raft_io *io)
{
	(void)io;
	return (raft_time)(sim.now / MS);
}

static int
io_random(struct raft_io *io, int min, int max)
{
	(void)io;
	return min + (int)below((uint64_t)(max - min));
}

static int
io_init(struct raft_io *io, raft_id id, const char *address)
{
	(void)io;
	(void)id;
	(void)address;
	return 0;
}

static int
io_start(struct raft_io *io, unsigned int ms, raft_io_tick_cb tick, raft_io_recv_cb recv)
{
	struct node *n = io->impl;

	(void)recv;
	n->p.tick = tick;
	after(ms * MS, n, on_tick, NULL);
	after(0, n, on_sweep, NULL);
	return 0;
}

static void
on_trace(struct raft_tracer *t, int type, const void *info)
{
	const struct raft_tracer_info *i = info;

	if (type == RAFT_TRACER_DIAGNOSTIC)
		say("  n%d %s", (int)((struct node *)t->impl)->id, i->diagnostic.message);
}

static void
boot(struct node *n, void *arg)
{
	struct consensus_host host = { .election_ms = ELECTION_MS,
	    .heartbeat_ms = sim.heartbeat_ms, .snapshot_entries = sim.snapshot_entries,
	    .seed = (unsigned int)below(UINT32_MAX), .now = now,
	    .without = sim.without | n->without };

	(void)arg;
	n->p.io = (struct raft_io){ .version = 1, .impl = n, .init = io_init,
	    .start = io_start, .time = io_time, .random = io_random };
	n->p.tracer = (struct raft_tracer){ .impl = n, .version = 2, .emit = on_trace };
	disk_attach(n, &host.disk);
	net_attach(n, &host.net);
	client_attach(n, &host);
	host.disk.failed = on_failed;
	host.disk.tracer = sim.tracing ? &n->p.tracer : NULL;
	host.disk.trace_all = true;
	n->p.c = consensus_open(&host);
	server_start(n->p.server, n->p.c);
}

void
node_start(struct node *n)
{
	if (n->p.c != NULL || n->d.cluster.id == 0)
		return;
	say("n%d starts", (int)n->id);
	if (n->d.vote != 0 && !check_has_leader(n->d.term))
		sim.counts->restarts_in_election++;
	n->life++;
	node_enter(n, boot, NULL);
	net_release();
}

void
node_crash(struct node *n, bool power)
{
	if (n->p.c == NULL)
		return;
	say("n%d %s", (int)n->id, power ? "loses power" : "crashes");
	*(power ? &sim.counts->power_cuts : &sim.counts->crashes) += 1;
	disk_crash(n, power);
	streams_crash(n);
	n->life++;
	n->p = (struct process){ 0 };
}

void
node_pause(struct node *n)
{
	if (n->p.c == NULL || n->p.paused)
		return;
	say("n%d is paused", (int)n->id);
	sim.counts->pauses++;
	n->p.paused = true;
}

/* A new directory, as raftctl member add makes it. */
void
node_wipe(struct node *n, uint64_t added_term)
{
	node_crash(n, false);
	say("n%d gets an empty directory in term %d", (int)n->id, (int)added_term);
	sim.counts->reused += n->d.base + n->d.cnt > 0;
	if (n->disks++ > 0)
		sim.needed = ~0U;
	n->d = (struct stored){ .added_term = added_term,
	    .cluster = { .id = n->id, .state = CLUSTER_JOINING } };
}

void
cluster_list_nodes(struct cluster *cluster, unsigned int cnt)
{
	cluster->voters_cnt = cnt;
	for (unsigned int i = 0; i < cnt; i++) {
		cluster->voters[i] = i + 1;
		(void)strlcpy(cluster->addresses[i], sim.nodes[i + 1].address,
		    CLUSTER_ADDRESS_MAX);
	}
}

void
cluster_begin(unsigned int voters)
{
	EACH(n) {
		n->id = (uint64_t)(n - sim.nodes);
		(void)snprintf(n->address, sizeof(n->address), "tcp:n%c:1",
		    (char)('0' + n->id));
		n->disk_us = 2 * MS;
	}
	for (struct node *n = &sim.nodes[1]; n <= &sim.nodes[voters]; n++) {
		node_wipe(n, 0);
		n->d.cluster.state = CLUSTER_NEW;
		cluster_list_nodes(&n->d.cluster, voters);
		node_start(n);
	}
	client_load(NULL, NULL);
}
