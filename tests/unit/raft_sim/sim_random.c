/*
 * sim_random: a schedule from the seed.  Each run leaves out about half of the kinds of
 * faults, so that the others go deep (Groce et al., "Swarm Testing", ISSTA 2012).
 */

#include "sim.h"

#define STEPS		50
#define ONE_OF(...)	((int64_t[]){ __VA_ARGS__ }[below( \
	sizeof((int64_t[]){ __VA_ARGS__ }) / sizeof(int64_t))])

static int64_t outage_us;	/* the longest that a fault lasts */

static struct node *
any_node(void)
{
	return &sim.nodes[1 + below(NODES)];
}

static struct node *
victim(void)
{
	struct node *n = below(3) == 0 ? leader() : NULL;

	while (n == NULL || n->disks == 0)
		n = any_node();
	return n;
}

static void
repair(struct node *none, void *arg)
{
	struct node *n = arg;

	(void)none;
	if (n->full || n->hangs || n->disk_us > 2 * MS)
		say("the disk of n%d is well", (int)n->id);
	n->disk_us = 2 * MS;
	n->hangs = n->full = false;
	n->fails_in = 0;
	node_start(n);
}

static void
revive(struct node *none, void *n)
{
	(void)none;
	resume(n);
	node_start(n);
}

static void
reconnect(struct node *none, void *arg)
{
	struct node *n = arg;

	(void)none;
	n->deaf = false;
	n->late_answers = false;
	net_isolate(n, LINK_OPEN);
}

/* --- faults -------------------------------------------------------------- */

static void
crash(struct node *n)
{
	node_crash(n, below(2) == 0);
	after(up_to(below(2) == 0 ? 20 * MS : outage_us), NULL, revive, n);
}

static void
stand_still(struct node *n)
{
	node_pause(n);
	after(up_to(outage_us), NULL, revive, n);
}

static void
isolate(struct node *n)
{
	net_isolate(n, (enum link)(1 + below(3)));
	after(up_to(outage_us), NULL, reconnect, n);
}

static void
cut_one_way(struct node *n)
{
	enum link link = (enum link)(1 + below(3));
	bool out = below(2) == 0;

	EACH(other)
		if (below(2) == 0)
			net_link(out ? n : other, out ? other : n, link);
	after(up_to(outage_us), NULL, reconnect, n);
}

/* Entries, questions and requests have separate connections. */
static void
disturb_one_channel(struct node *n)
{
	if (below(2) == 0) {
		say("n%d gets no messages of libraft", (int)n->id);
		n->deaf = true;
	} else {
		if (leader() != NULL)
			n = leader();
		say("n%d gets late answers", (int)n->id);
		n->late_answers = true;
	}
	after(up_to(outage_us), NULL, reconnect, n);
}

/* All nodes run, on two sides. */
static void
split(struct node *n)
{
	uint64_t sides = below(1U << (NODES + 1));
	enum link link = (enum link)(1 + below(3));
	int64_t us = up_to(outage_us);

	(void)n;
	EACH(a)
		EACH(b)
			net_link(a, b, (sides >> a->id ^ sides >> b->id) & 1 ? link : LINK_OPEN);
	EACH(a) {
		revive(NULL, a);
		after(us, NULL, reconnect, a);
	}
}

static void
slow_down(struct node *n)
{
	n->disk_us = ONE_OF(30, 300) * MS;
	n->hangs = below(3) == 0;
	say("the disk of n%d %s", (int)n->id, n->hangs ? "hangs" : "is slow");
	sim.counts->slow_disks++;
	after(up_to(outage_us), NULL, repair, n);
}

static void
fill(struct node *n)
{
	say("the disk of n%d is full", (int)n->id);
	n->full = true;
	n->hangs = below(2) == 0;	/* or its last segment has room */
	sim.counts->full_disks++;
	after(up_to(outage_us), NULL, repair, n);
}

static void
break_disk(struct node *n)
{
	n->fails_in = 1 + (unsigned int)below(4);
	after(up_to(outage_us), NULL, repair, n);
}

/* --- the operator -------------------------------------------------------- */

static void
snapshot(struct node *n)
{
	if (n->p.c != NULL)
		(void)consensus_request_snapshot(n->p.c);
}

static void
ask(enum consensus_verb verb, const struct node *n)
{
	struct node *l = leader();

	if (l != NULL)
		client_change(l, verb, n->id);
}

static void
transfer(struct node *n)
{
	ask(CONSENSUS_TRANSFER, n);
}

static void
demote(struct node *n)
{
	ask(CONSENSUS_DEMOTE, n);
}

static void
new_directory(struct node *n)
{
	sim.to_wipe = n;
	if (leader() != NULL)
		client_read(leader());
	run_ms(2 * sim.net_us / MS + 1);
	after(up_to(below(2) == 0 ? 20 * MS : outage_us), NULL, revive, n);
}

/* The next step of some node toward a vote.  A removed one may bring its old log. */
static void
grow(struct node *n)
{
	if (below(2) == 0)
		n = any_node();
	if (n->disks == 0)
		new_directory(n);
	if (n->disks > 0)
		ask(CONSENSUS_ADD, n);
	EACH(learner)
		ask(CONSENSUS_PROMOTE, learner);
}

static void
shrink(struct node *n)
{
	ask(CONSENSUS_REMOVE, n);
}

/* A machine is suspended and given up.  Some other step may wake it. */
static void
give_up(struct node *n)
{
	node_pause(n);
	net_isolate(n, LINK_DROPS);
	if (leader() == NULL)
		run_ms(up_to(1500));
	shrink(n);
	run_ms(2 * sim.net_us / MS + 5);
	if (leader() == NULL) {
		reconnect(NULL, n);
		revive(NULL, n);
	}
}

static void
replace(struct node *n)
{
	shrink(n);
	run_ms(2 * sim.net_us / MS + 5);
	new_directory(n);
	ask(CONSENSUS_ADD, n);
	if (n->p.c == NULL && below(2) == 0)
		split(n);
}

/* --- states that chance seldom reaches ----------------------------------- */

static void
await_change(enum consensus_verb verb, const struct node *n)
{
	const struct node *l = leader();

	ask(verb, n);
	for (int ms = 0; ms < 500 && l != NULL && l->p.tickets > 0; ms += 5)
		run_ms(5);
}

/* Returns libraft's role of n in the leader's list, or -1. */
static int
find_role(const struct node *l, const struct node *n)
{
	const struct raft_configuration *conf = &raft_of(l)->configuration;

	for (unsigned int i = 0; i < conf->n; i++)
		if (conf->servers[i].id == n->id)
			return conf->servers[i].role;
	return -1;
}

/* A node goes all the way to a vote.  The next fault may hit the last step. */
static void
enlist_voter(struct node *n)
{
	const struct node *l = leader();

	if (l == NULL)
		return;
	for (int i = 0; i < NODES && find_role(l, n) == RAFT_VOTER; i++)
		n = any_node();
	if (find_role(l, n) == RAFT_VOTER)
		await_change(CONSENSUS_DEMOTE, n);
	if (n->disks == 0)
		new_directory(n);
	if (n->disks == 0)
		return;
	reconnect(NULL, n);
	revive(NULL, n);
	await_change(CONSENSUS_ADD, n);
	run_ms(sim.heartbeat_ms + 2 * sim.net_us / MS);
	ask(CONSENSUS_PROMOTE, n);
}

/* The leader sleeps through an election, and wakes up among its learners. */
static void
replace_sleeping_leader(struct node *n)
{
	enum link link = (enum link)below(4);

	n = leader();
	if (n == NULL)
		return;
	if (below(2) == 0)
		client_read(n);
	else
		client_write(n);
	run_ms(up_to(2 * sim.net_us) / MS);
	if (n->p.c == NULL)
		return;
	node_pause(n);
	EACH(a)
		EACH(b)
			if ((a == n || find_role(n, a) != RAFT_VOTER) !=
			    (b == n || find_role(n, b) != RAFT_VOTER))
				net_link(a, b, link);
	for (int ms = 0; ms < 3 * ELECTION_MS && leader() == NULL; ms += 10)
		run_ms(10);
	if (leader() != NULL)
		client_write(leader());
	run_ms(2 * sim.net_us / MS + 5);
	client_read(n);
	n->deaf = below(2) == 0;
	resume(n);
	EACH(a)
		after(up_to(ELECTION_MS * MS), NULL, reconnect, a);
}

/* A voter restarts before the election is decided. */
static void
restart_after_vote(struct node *n)
{
	if (leader() != NULL)
		n = leader();
	crash(n);
	for (int ms = 0; ms < 3 * ELECTION_MS && leader() == NULL; ms++) {
		run_ms(1);
		EACH(voter) {
			if (voter->d.vote == 0 || voter->d.vote == voter->id ||
			    check_has_leader(voter->d.term))
				continue;
			node_crash(voter, below(2) == 0);
			node_start(voter);
			return;
		}
	}
}

/* --- a run --------------------------------------------------------------- */

void
heal(const struct node *except)
{
	say("all is healed");
	sim.mishaps = 0;
	sim.net_us = MS;
	sim.filter = NULL;
	sim.to_wipe = NULL;
	EACH(n) {
		reconnect(NULL, n);
		resume(n);
		if (n != except)
			repair(NULL, n);
	}
}

void
expect_recovery(void)
{
	heal(NULL);
	client_expect_service();
}

/* A node that is in the minority under every list of members stays down at first. */
static void
expect_majority(struct node *n)
{
	if ((sim.needed >> n->id & 1) != 0)
		return;
	node_crash(n, true);
	n->d.cluster.id = 0;
	heal(n);
	client_expect_service();
	n->d.cluster.id = n->id;
}

/* These never heal: the cluster has to serve in spite of them. */
static void
choose_slow_hardware(void)
{
	sim.byte_us = ONE_OF(0, 10, 50);
	EACH(n)
		n->vote_us = ONE_OF(0, 100, 400) * MS;
}

void
random_schedule(void)
{
	static void (*const kinds[])(struct node *) = { crash, stand_still, isolate,
	    cut_one_way, split, slow_down, fill, break_disk, snapshot, transfer, demote,
	    shrink, give_up, replace, replace, grow, grow, enlist_voter,
	    enlist_voter, enlist_voter, replace_sleeping_leader,
	    restart_after_vote, disturb_one_channel };
	unsigned int cnt = sizeof(kinds) / sizeof(kinds[0]);
	unsigned int voters = (unsigned int)ONE_OF(1, 2, 3, 3, 3, 4, 5);
	uint64_t chosen = 1 + below((1U << cnt) - 1);

	sim.heartbeat_ms = ONE_OF(50, 100, 100);
	sim.snapshot_entries = (unsigned int)ONE_OF(16, 16, 40, 8192);
	sim.net_us = ONE_OF(1, 1, 10, 60) * MS;
	sim.save_us = ONE_OF(5, 100, 1000) * MS;
	sim.fetch_us = ONE_OF(5, 100, 1000) * MS;
	sim.mishaps = (unsigned int)ONE_OF(0, 0, 5, 50);
	sim.client_us = ONE_OF(25, 60, 300) * MS;
	sim.read_percent = (unsigned int)ONE_OF(20, 35, 80);
	sim.late_turns = (unsigned int)ONE_OF(1, 1, 6);
	outage_us = ONE_OF(300, 1500, 4000) * MS;
	sim.needed = voters <= 2 ? ~0U : 0;
	if (below(8) == 0)
		choose_slow_hardware();
	cluster_begin(voters);
	for (int step = 0; step < STEPS; step++) {
		uint64_t kind;

		/* Some faults strike in the middle of what the last one began. */
		run_ms(up_to(below(2) == 0 ? 6 : leader() == NULL ? 900 : 300));
		do
			kind = below(cnt);
		while ((chosen >> kind & 1) == 0);
		kinds[kind](victim());
	}
	expect_majority(victim());
	expect_recovery();
}
