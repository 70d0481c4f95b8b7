/*
 * sim_story: written schedules, for faults that chance seldom meets, or that only cost
 * time or an election.  The seed still decides the timing.
 */

#include <sys/wait.h>

#include <sysexits.h>
#include <unistd.h>

#include "sim.h"

#define EXPECT(cond)	do { \
	if (!(cond)) \
		fail("not true: %s", #cond); \
} while (0)
#define UNTIL(cond)	for (int64_t end = sim.now + 30000 * MS; !(cond); run_ms(1)) \
	if (sim.now > end) \
		fail("never true: %s", #cond)

static struct node *const n1 = &sim.nodes[1], *const n2 = &sim.nodes[2],
    *const n3 = &sim.nodes[3], *const n4 = &sim.nodes[4];
static unsigned int offers;	/* of snapshots */

static bool
change(enum consensus_verb verb, const struct node *n)
{
	struct node *l;

	UNTIL((l = leader()) != NULL);
	client_change(l, verb, n->id);
	UNTIL(l->p.tickets == 0);
	return sim.changed;
}

static void
write_some(int cnt)
{
	while (cnt-- > 0) {
		struct node *l;

		UNTIL((l = leader()) != NULL);
		client_write(l);
		UNTIL(!client_waits(l));
	}
}

/* The entry is on its way to the disk of n. */
static void
begin_write(struct node *n)
{
	uint64_t index = n->p.next;

	client_write(n);
	UNTIL(n->p.next > index);
}

static void
make_leader(const struct node *n)
{
	UNTIL(change(CONSENSUS_TRANSFER, n) && leader() == n);
}

static void
begin(unsigned int voters)
{
	cluster_begin(voters);
	make_leader(n1);
	client_expect_service();
}

static void
add(struct node *n)
{
	node_wipe(n, leader()->d.term);
	EXPECT(change(CONSENSUS_ADD, n));
}

static void
restart(struct node *n)
{
	node_crash(n, true);
	node_start(n);
}

static void
on_forged(struct node *n, void *m)
{
	consensus_receive(n->p.c, m);
}

/* A message of n2 that has been on its way for long. */
static void
deliver(struct node *n, struct raft_message *m)
{
	m->server_id = 2;
	m->server_address = "n2";
	node_enter(n, on_forged, m);
	run_ms(10);
}

/* --- members ------------------------------------------------------------- */

/* n1 sleeps while n3 gets a new disk, and meets the new n3 before n2 does. */
static void
reused_number(void)
{
	cluster_begin(3);
	if (below(2) == 0)
		node_crash(n3, false);
	make_leader(n1);
	write_some(2);
	node_pause(n1);
	net_isolate(n1, LINK_DROPS);
	node_start(n3);
	make_leader(n2);
	write_some(2);
	EXPECT(change(CONSENSUS_REMOVE, n1) && change(CONSENSUS_REMOVE, n3));
	add(n3);
	net_isolate(n1, LINK_OPEN);
	net_isolate(n2, LINK_DROPS);
	node_start(n3);
	resume(n1);
	sim.client_us = 20 * MS;
	run_ms(1000);
	expect_recovery();
}

static bool
keep_n1_in_the_past(const struct node *from, struct raft_message *m)
{
	(void)from;
	return m->type != RAFT_APPEND_ENTRIES || m->append_entries.n_entries == 0 ||
	    m->append_entries.prev_log_index == 0;
}

/* The new n1 gets only the part of the log in which the former one voted alone. */
static void
replayed_past(void)
{
	begin(1);
	add(n2);
	node_start(n2);
	UNTIL(change(CONSENSUS_PROMOTE, n2));
	make_leader(n2);
	EXPECT(change(CONSENSUS_REMOVE, n1));
	sim.filter = keep_n1_in_the_past;
	add(n1);
	node_start(n1);
	run_ms(500);
	net_isolate(n1, LINK_DROPS);
	run_ms(1000);
	expect_recovery();
}

static void
quick_addition(void)
{
	int64_t since;

	begin(2);
	write_some(1);
	since = sim.now;
	add(n3);
	EXPECT(sim.now - since < sim.heartbeat_ms * MS);
}

static void
promotion_without_room(void)
{
	begin(1);
	add(n2);
	node_start(n2);
	client_expect_service();
	n2->hangs = true;
	write_some(1);
	client_change(n1, CONSENSUS_PROMOTE, 2);
	run_ms(10);
	n1->full = true;
	run_ms(100);
	n2->hangs = false;
	run_ms(100);
	expect_recovery();
}

static void
unstored_demotion(void)
{
	begin(2);
	n1->hangs = true;
	client_change(n1, CONSENSUS_DEMOTE, 2);
	run_ms(100);
	node_crash(n1, true);
	expect_recovery();
}

/* --- elections ----------------------------------------------------------- */

static void
quick_failover(void)
{
	int64_t since;

	begin(3 + 2 * (unsigned int)below(2));
	since = sim.now;
	node_crash(n1, false);
	write_some(1);
	EXPECT(sim.now - since < MS * 5 * ELECTION_MS);	/* with one split vote */
}

/* Only n1 has the change, and the others are no majority without it. */
static void
leader_leaves_alone(void)
{
	begin(4);
	net_isolate(n1, LINK_DROPS);
	client_change(n1, below(2) == 0 ? CONSENSUS_REMOVE : CONSENSUS_DEMOTE, 1);
	node_crash(n4, false);
	UNTIL(!consensus_is_leader(n1->p.c));
	heal(n4);
	client_expect_service();
}

/* n3 has missed its promotion, and n2 cannot win without its vote. */
static void
missed_promotion(void)
{
	begin(2);
	add(n3);
	node_start(n3);
	client_expect_service();
	n3->hangs = true;
	EXPECT(change(CONSENSUS_PROMOTE, n3));
	node_crash(n1, false);
	run_ms(10);
	node_crash(n3, true);
	heal(n1);
	client_expect_service();
}

static void
late_vote(void)
{
	uint64_t term;

	begin(3);
	term = n1->d.term;
	deliver(n1, &(struct raft_message){ .type = RAFT_REQUEST_VOTE_RESULT,
	    .request_vote_result = { .version = 2, .term = term + 1, .pre_vote = true } });
	EXPECT(n1->d.term == term);
}

static void
crash_in_repeated_vote(void)
{
	struct raft_message request = { .type = RAFT_REQUEST_VOTE };

	begin(3);
	run_ms(ELECTION_MS);
	net_isolate(n3, LINK_DROPS);
	request.request_vote = (struct raft_request_vote){
		.version = 2,
		.term = n3->d.term + 1,
		.candidate_id = 2,
		.last_log_index = raft_last_index(raft_of(n2)),
		.last_log_term = n2->d.term,
		.disrupt_leader = true,
	};
	deliver(n3, &request);
	EXPECT(n3->d.vote == 2);
	n3->fails_in = 2;	/* a second write would end the node */
	deliver(n3, &request);
	EXPECT(n3->d.vote == 2);
}

static bool
is_candidate(const struct node *n)
{
	return raft_of(n)->state == RAFT_CANDIDATE;
}

/* Afterwards n2 and n3 have equal logs, and hear nothing of their leader. */
static void
lose_idle_leader(void)
{
	begin(3);
	run_ms(ELECTION_MS);
	net_isolate(n1, LINK_DROPS);
}

/* The last heartbeat came before the cut, and timeouts end only at a tick. */
static void
first_attempt_is_early(void)
{
	lose_idle_leader();
	net_isolate(n2, LINK_DROPS);
	run_ms(ELECTION_MS * 5 / 4 + sim.heartbeat_ms + 5);
	EXPECT(is_candidate(n2) && is_candidate(n3));
}

/* The voter does not wait for its own random timeout. */
static void
first_candidate_wins(void)
{
	lose_idle_leader();
	UNTIL(raft_of(n2)->state != RAFT_FOLLOWER ||
	    raft_of(n3)->state != RAFT_FOLLOWER);
	run_ms(30);
	EXPECT(consensus_is_leader(n2->p.c) || consensus_is_leader(n3->p.c));
}

static void
voter_with_leader_refuses(void)
{
	uint64_t term;

	begin(3);
	run_ms(ELECTION_MS);
	term = n1->d.term;
	net_link(n1, n2, LINK_DROPS);
	UNTIL(is_candidate(n2));
	run_ms(ELECTION_MS);
	EXPECT(n3->d.term == term);
}

static void
crossed_pre_votes_split_no_vote(void)
{
	lose_idle_leader();
	net_link(n2, n3, LINK_HOLDS);
	net_link(n3, n2, LINK_HOLDS);
	UNTIL(is_candidate(n2) && is_candidate(n3));
	net_link(n2, n3, LINK_OPEN);
	net_link(n3, n2, LINK_OPEN);
	run_ms(30);
	EXPECT(consensus_is_leader(n2->p.c));
}

/* n2 and n3 yield to n1, which cannot win, but only for one attempt. */
static void
deaf_rival_stops_no_election(void)
{
	lose_idle_leader();
	net_isolate(n2, LINK_DROPS);
	UNTIL(is_candidate(n1) && is_candidate(n2) && is_candidate(n3));
	net_link(n1, n2, LINK_OPEN);
	net_link(n1, n3, LINK_OPEN);
	run_ms(1000);
	net_link(n2, n3, LINK_OPEN);
	net_link(n3, n2, LINK_OPEN);
	UNTIL(leader() != NULL);
}

static bool
drop_append_results(const struct node *from, struct raft_message *m)
{
	(void)from;
	return m->type != RAFT_APPEND_ENTRIES_RESULT;
}

/* It waits neither for an answer nor for the next heartbeat. */
static void
first_entry_leaves_at_once(void)
{
	raft_index last;

	lose_idle_leader();
	last = raft_last_index(raft_of(n2));
	sim.filter = drop_append_results;
	UNTIL(consensus_is_leader(n2->p.c) || consensus_is_leader(n3->p.c));
	run_ms(10);
	EXPECT(raft_last_index(raft_of(n2)) > last);
	EXPECT(raft_last_index(raft_of(n3)) > last);
}

static void
later_term_shorter_log(void)
{
	begin(3);
	node_crash(n2, false);
	write_some(1);
	node_crash(n3, false);
	restart(n1);
	n2->d.term += 3;	/* it has lost some elections */
	node_start(n2);
	client_expect_service();
}

static void
deaf_candidate(void)
{
	uint64_t term;

	begin(3);
	term = n1->d.term;
	client_change(n1, CONSENSUS_TRANSFER, 2);
	net_link(n1, n2, LINK_DROPS);
	net_link(n3, n2, LINK_DROPS);
	run_ms(5000);
	EXPECT(n2->d.term <= term + 1);
}

static void
demoted_without_majority(void)
{
	begin(3);
	node_crash(n3, false);
	client_change(n1, CONSENSUS_DEMOTE, 1);
	UNTIL(!consensus_is_leader(n1->p.c));
	expect_recovery();
}

static void
elected_without_room(void)
{
	struct node *l;

	begin(2);
	restart(n1);
	restart(n2);
	n2->full = true;
	UNTIL(consensus_is_leader(n1->p.c) || consensus_is_leader(n2->p.c));
	n2->full = false;
	UNTIL((l = leader()) != NULL);
	net_isolate(l, LINK_DROPS);
	client_write(l);
	UNTIL(!client_waits(l));
}

static void
lagging_successor(void)
{
	begin(3);
	n2->hangs = true;
	write_some(5);
	n2->hangs = false;
	EXPECT(change(CONSENSUS_TRANSFER, n2));
}

/* --- entries ------------------------------------------------------------- */

/* Later leaders replace the last entry of n1, and bring it back. */
static void
replace_and_return(void)
{
	uint64_t term = n1->d.term, index = n1->p.next - 1, data = 0;

	for (uint64_t i = 1; i <= 3; i++) {
		struct raft_entry e = { .term = i == 1 ? term + 1 : term,
		    .type = RAFT_BARRIER, .buf = { &data, sizeof(data) } };

		deliver(n1, &(struct raft_message){ .type = RAFT_APPEND_ENTRIES,
		    .append_entries = { .term = term + i, .prev_log_index = index - 1,
		    .prev_log_term = term, .entries = copy_entries(&e, 1), .n_entries = 1 } });
		n1->hangs = n1->hangs && i < 2;
		run_ms(40);
	}
	EXPECT(disk_entry(n1, index) != NULL && disk_entry(n1, index)->term == term);
}

static void
cut_while_written(void)
{
	begin(3);
	net_isolate(n1, LINK_DROPS);
	n1->hangs = true;
	begin_write(n1);
	replace_and_return();
}

static void
cut_while_sent(void)
{
	begin(3);
	net_isolate(n1, LINK_HOLDS);
	begin_write(n1);
	run_ms(10);
	replace_and_return();
}

static bool
claims_nothing(const struct node *from, struct raft_message *m)
{
	const struct raft_append_entries_result *r = &m->append_entries_result;

	EXPECT(from != n3 || m->server_id != 2 || r->rejected + r->last_log_index == 0);
	return true;
}

static void
old_heartbeat(void)
{
	begin(3);
	sim.filter = claims_nothing;
	deliver(n3, &(struct raft_message){ .type = RAFT_APPEND_ENTRIES,
	    .append_entries = { .term = 1, .prev_log_index = 1, .prev_log_term = 1 } });
}

static void
old_rejection(void)
{
	/* An announced commit would hide the fault from this schedule. */
	n1->without = UINT64_C(1) << FAULT_SILENT_COMMIT;
	begin(2);
	/* n2 lacked the entry, or had another in its place. */
	for (int other = 0; other < 2; other++) {
		write_some(1);
		net_link(n1, n2, LINK_DROPS);
		run_ms(3 * sim.heartbeat_ms);
		deliver(n1, &(struct raft_message){ .type = RAFT_APPEND_ENTRIES_RESULT,
		    .append_entries_result = { .term = n1->d.term,
		    .rejected = n1->p.next - 1,
		    .last_log_index = other ? n1->p.next - 1 : 0 } });
		expect_recovery();
	}
}

/* A leader from a restored copy.  n3 must stop, which takes a process of its own. */
static void
other_history(void)
{
	uint64_t term;
	int status;

	begin(3);
	term = n3->d.term + 1;
	if (fork() == 0) {
		deliver(n3, &(struct raft_message){ .type = RAFT_APPEND_ENTRIES,
		    .append_entries = { .term = term, .prev_log_index = n3->p.checked,
		    .prev_log_term = term } });
		_exit(0);
	}
	EXPECT(wait(&status) != -1 && WEXITSTATUS(status) == EX_DATAERR);
}

/* The leader also contradicts an entry before the last committed one. */
static void
other_history_after_restart(void)
{
	uint64_t term;
	int status;

	begin(3);
	write_some(3);
	UNTIL(check_agreed());
	term = n3->d.term + 1;
	node_crash(n3, false);
	node_start(n3);
	if (fork() == 0) {
		struct raft_entry other = *disk_entry(n3, 2);

		other.term = term;
		deliver(n3, &(struct raft_message){ .type = RAFT_APPEND_ENTRIES,
		    .append_entries = { .term = term, .prev_log_index = 1,
		    .prev_log_term = 1, .entries = copy_entries(&other, 1),
		    .n_entries = 1 } });
		_exit(0);
	}
	EXPECT(wait(&status) != -1 && WEXITSTATUS(status) == EX_DATAERR);
}

static uint64_t
digest_of(const struct node *n)
{
	struct fsm_info info;

	fsm_get_info(consensus_get_fsm(n->p.c), &info);
	return info.digest;
}

static void
first_back_has_its_data(void)
{
	uint64_t digest;

	sim.snapshot_entries = below(2) == 0 ? 8 : 8192;
	begin(3);
	write_some(12);
	UNTIL(check_agreed());
	run_ms(2);
	digest = digest_of(n2);
	EACH(n)
		node_crash(n, false);
	node_start(n2);
	EXPECT(digest_of(n2) == digest);
	expect_recovery();
}

static void
write_after_rest(void)
{
	begin(3);
	for (int i = 0; i < 10; i++) {
		int64_t since;

		run_ms(100 + up_to(100));
		since = sim.now;
		write_some(1);
		EXPECT(sim.now - since < 10 * MS);
	}
}

static void
start_without_room(void)
{
	begin(2);
	n1->full = n2->full = true;
	restart(n1);
	restart(n2);
	expect_recovery();
}

/* --- requests ------------------------------------------------------------ */

/* n1 does not hear of its successor, though the voters answer its questions. */
static void
read_at_replaced_leader(void)
{
	begin(3);
	node_pause(n1);
	write_some(1);
	n1->deaf = true;
	client_read(n1);
	resume(n1);
	run_ms(100);
	expect_recovery();
}

/* The first read goes through the log, and its confirmation comes after all. */
static void
read_after_overdue_confirmation(void)
{
	begin(3);
	n1->late_answers = true;
	client_read(n1);
	UNTIL(!client_waits(n1));
	net_link(n1, n2, LINK_DROPS);
	net_link(n1, n3, LINK_DROPS);
	run_ms(10);
	client_read(n1);
	run_ms(ELECTION_MS);
	expect_recovery();
}

/* n2 confirms a read, and loses its vote before a majority has done so. */
static void
demotion_during_read(void)
{
	begin(4);
	net_isolate(n3, LINK_DROPS);
	net_isolate(n4, LINK_DROPS);
	client_read(n1);
	run_ms(10);
	client_change(n1, CONSENSUS_DEMOTE, 2);
	run_ms(2 * sim.heartbeat_ms);
	EXPECT(client_waits(n1));
	expect_recovery();
}

/* n1 applies entries of its successor before it gives up its own. */
static void
write_at_replaced_leader(void)
{
	begin(3);
	net_isolate(n1, LINK_DROPS);
	begin_write(n1);
	run_ms(10);
	node_pause(n1);
	net_isolate(n1, LINK_OPEN);
	write_some(2);
	run_ms(2 * sim.heartbeat_ms);
	n1->disk_us = 10;
	sim.late_turns = 8;
	resume(n1);
	expect_recovery();
}

/* New requests reach a new leader while it still holds earlier ones. */
static void
transfers_under_load(void)
{
	begin(3);
	sim.late_turns = 8;
	sim.client_us = MS;
	UNTIL(client_waits(n2));
	for (int i = 0; i < 3; i++) {
		make_leader(n2);
		make_leader(n1);
	}
	expect_recovery();
}

/* n1 returns a write of n3, leads again, and carries out the next one. */
static void
returned_write_is_overtaken(void)
{
	begin(3);
	client_write(n3);
	UNTIL(!client_waits(n3));
	n3->deaf = true;
	make_leader(n2);
	net_link(n1, n3, LINK_HOLDS);
	client_write(n3);
	run_ms(10);
	net_link(n3, n1, LINK_HOLDS);
	client_write(n3);
	net_link(n1, n3, LINK_OPEN);
	run_ms(50);
	make_leader(n1);
	if (below(2) == 0)
		net_link(n1, n3, LINK_REFUSES);
	net_link(n3, n1, LINK_OPEN);
	run_ms(60);
	expect_recovery();
}

/* --- snapshots ----------------------------------------------------------- */

/* n3 needs a snapshot, and is still cut off. */
static void
begin_far_behind(void)
{
	sim.snapshot_entries = 16;
	begin(3);
	net_isolate(n3, LINK_DROPS);
	write_some(50);
}

static bool
count_offers(const struct node *from, struct raft_message *m)
{
	(void)from;
	offers += m->type == RAFT_INSTALL_SNAPSHOT;
	return true;
}

static void
slow_fetch(void)
{
	begin_far_behind();
	heal(NULL);
	sim.fetch_us = 3000 * MS;
	sim.filter = count_offers;
	client_expect_service();
	EXPECT(offers <= 3);
}

static void
write_for_ms(int64_t ms)
{
	for (int64_t end = sim.now + ms * MS; sim.now < end; run_ms(50))
		write_some(1);
}

static uint64_t
snapshot_index(const struct node *n)
{
	return n->d.snapshot == NULL ? 0 : n->d.snapshot->index;
}

/* n3 has begun a fetch that takes this long. */
static void
begin_fetch(int64_t ms)
{
	begin_far_behind();
	run_ms(100);
	heal(NULL);
	sim.fetch_min_us = ms * MS;
	sim.filter = count_offers;
	UNTIL(offers > 0);
	run_ms(2 * sim.heartbeat_ms);
}

/* Several snapshots fall due during each fetch. */
static void
fetch_under_load(void)
{
	uint64_t fetches = sim.counts->fetches, fetched;

	begin_fetch(3000);
	fetched = snapshot_index(n1);
	write_for_ms(5000);
	EXPECT(n3->p.checked + 2 >= n1->p.checked);
	EXPECT(sim.counts->fetches == fetches + 1);
	EXPECT(snapshot_index(n1) > fetched);
}

/* n3 needs seconds for the entries after the snapshot, too. */
static void
backlog_on_slow_disk(void)
{
	uint64_t fetches = sim.counts->fetches;

	begin_fetch(20000);
	write_for_ms(19500);
	n3->disk_us = 400 * MS;
	write_for_ms(8000);
	expect_recovery();
	EXPECT(sim.counts->fetches == fetches + 1);
}

static void
dead_fetcher_keeps_no_log(void)
{
	uint64_t fetched;

	begin_fetch(3000);
	fetched = snapshot_index(n1);
	node_crash(n3, false);
	write_for_ms(11000);
	EXPECT(snapshot_index(n1) > fetched);
}

static void
snapshot_on_request_during_fetch(void)
{
	uint64_t wanted;

	begin_fetch(20000);
	write_some(1);
	wanted = consensus_request_snapshot(n1->p.c);
	run_ms(200);
	EXPECT(snapshot_index(n1) >= wanted);
}

static void
change_while_snapshot_is_read(void)
{
	begin_far_behind();
	heal(NULL);
	n1->disk_us = 1000 * MS;
	run_ms(3 * sim.heartbeat_ms);
	add(n4);
	expect_recovery();
}

static void
offer_while_snapshot_is_stored(void)
{
	begin_far_behind();
	make_leader(n2);
	write_some(1);
	sim.save_us = 1000 * MS;
	(void)consensus_request_snapshot(n2->p.c);
	UNTIL(n2->d.snapshot->term == n2->d.term);
	expect_recovery();
}

static void
fetch_while_saving(void)
{
	begin_far_behind();
	sim.save_us = 3000 * MS;
	(void)consensus_request_snapshot(n3->p.c);
	run_ms(100);
	expect_recovery();
}

/* --- nodes of the first release ------------------------------------------ */

static void
missed_change(void)
{
	begin(3);
	net_isolate(n3, LINK_DROPS);
	write_some(2);
	add(n4);
	expect_recovery();
}

static void
old_node_misses_change(void)
{
	n3->without = 1U << FAULT_CHANGE_INDEX | 1U << FAULT_CHANGE_RESENT;
	missed_change();
}

static void
old_node_sends_change(void)
{
	n1->without = UINT64_C(1) << FAULT_OLD_CHANGE_INDEX;
	missed_change();
}

static void
old_node_claims_too_much(void)
{
	begin(3);
	net_isolate(n1, LINK_DROPS);
	begin_write(n1);
	deliver(n1, &(struct raft_message){ .type = RAFT_APPEND_ENTRIES_RESULT,
	    .append_entries_result = { .term = n1->d.term, .last_log_index = 1U << 30 } });
	run_ms(3000);
	expect_recovery();
}

static bool
spoil_term(const struct node *from, struct raft_message *m)
{
	(void)from;
	if (m->type == RAFT_INSTALL_SNAPSHOT)
		m->install_snapshot.last_term--;
	return true;
}

static void
old_node_sends_wrong_term(void)
{
	begin_far_behind();
	heal(NULL);
	sim.filter = spoil_term;
	n3->misled = true;
	client_expect_service();
}

static void
old_node_left_wrong_members(void)
{
	struct raft_configuration first;

	begin(1);
	first = copy_members(&raft_of(n1)->configuration);
	write_some(20);
	add(n2);
	(void)consensus_request_snapshot(n1->p.c);
	UNTIL(n1->d.snapshot != NULL);
	n1->d.snapshot->configuration = first;
	n1->d.snapshot->configuration_index = 1;
	restart(n1);
	expect_recovery();
}

/* --- slow disks and narrow links ----------------------------------------- */

static void
set_sync_ms(struct node *n, int64_t ms)
{
	n->disk_us = ms * MS;
	n->vote_us = ms * MS;
}

/* Afterwards, the loss of a leader is noticed as soon as ever. */
static void
one_slow_voter(void)
{
	begin(3);
	set_sync_ms(n3, 300 + up_to(700));
	run_ms(ELECTION_MS);
	node_crash(n1, false);
	write_some(2);
	run_ms(ELECTION_MS);
	net_isolate(n2, LINK_DROPS);
	run_ms(ELECTION_MS * 5 / 4 + 2 * sim.heartbeat_ms);
	EXPECT(leader() == NULL && (is_candidate(n2) || is_candidate(n3)));
}

static void
equally_slow_disks_need_one_term(void)
{
	int64_t sync_ms = 200 + up_to(1000);

	lose_idle_leader();
	EACH(n)
		set_sync_ms(n, sync_ms);
	node_crash(n1, false);
	write_some(1);
	EXPECT(n2->d.term == n1->d.term + 1);
}

static void
start_on_slow_disks(void)
{
	cluster_begin(5);
	EACH(n)
		set_sync_ms(n, 200 + up_to(800));
	client_expect_service();
}

static void
long_partition_slows_no_election(void)
{
	begin(3);
	EACH(n)
		net_isolate(n, LINK_DROPS);
	run_ms(20000);
	heal(NULL);
	run_ms(5 * ELECTION_MS);
	EXPECT(leader() != NULL);
}

#define VALUE_LEN	((size_t)100000)

/* A value then needs from 1 to 8 seconds to cross a link. */
static void
begin_on_narrow_links(void)
{
	begin(3);
	run_ms(ELECTION_MS);
	sim.net_us = 20 * MS;
	sim.byte_us = 10 + up_to(70);
	sim.carried = 0;
}

static void
value_crosses_each_link_once(void)
{
	const struct operation *op;

	begin_on_narrow_links();
	op = client_write_value(n2, VALUE_LEN);
	UNTIL(!client_waits(n2));
	EXPECT(op->succeeded && sim.carried < 4 * VALUE_LEN);
}

/* n3 rejects a value all the time that it arrives, for lack of an entry. */
static void
one_loss_costs_one_copy(void)
{
	begin_on_narrow_links();
	net_link(n1, n3, LINK_DROPS);
	write_some(1);
	net_link(n1, n3, LINK_OPEN);
	(void)client_write_value(n1, VALUE_LEN);
	UNTIL(check_agreed());
	EXPECT(sim.carried < 4 * VALUE_LEN);
}

/* --- the news of a commit ------------------------------------------------ */

static int64_t heartbeats;	/* to n3 */

static bool
count_heartbeats(const struct node *from, struct raft_message *m)
{
	(void)from;
	if (m->type == RAFT_APPEND_ENTRIES && m->server_id == n3->id &&
	    m->append_entries.n_entries == 0)
		heartbeats++;
	return true;
}

/* From now on, a client's next write closely follows the last commit. */
static void
make_all_fast(void)
{
	sim.net_us = 20;
	sim.late_turns = 0;
	EACH(n)
		n->disk_us = 20;
}

static void
write_without_pause(int cnt)
{
	while (cnt-- > 0) {
		client_write(n1);
		while (client_waits(n1))
			run_us(50);
	}
}

static bool
has_applied_all(const struct node *n)
{
	return raft_last_applied(raft_of(n)) == raft_commit_index(raft_of(n1));
}

/* A single write is announced at once, and the last of several a bit later. */
static void
commit_is_announced(void)
{
	begin(3);
	add(n4);
	node_start(n4);
	make_all_fast();
	UNTIL(check_agreed());
	for (int cnt = 1; cnt <= 5; cnt++) {
		run_ms(100 + up_to(100));
		write_without_pause(cnt);
		run_us(cnt == 1 ? 100 : 3 * CONSENSUS_HOLD_MS * MS);
		EXPECT(has_applied_all(n2) && has_applied_all(n3));
		EXPECT(has_applied_all(n4));
	}
}

static void
load_and_rest_need_no_announcement(void)
{
	begin(3);
	make_all_fast();
	run_ms(100);
	sim.filter = count_heartbeats;
	write_without_pause(100);
	run_ms(10);
	EXPECT(heartbeats <= 3);
	heartbeats = 0;
	run_ms(20 * sim.heartbeat_ms);
	EXPECT(heartbeats <= 20);
}

static void
fetcher_gets_no_announcement(void)
{
	int64_t since;

	begin_far_behind();
	heal(NULL);
	sim.fetch_min_us = 5000 * MS;
	sim.filter = count_offers;
	UNTIL(offers > 0);
	sim.filter = count_heartbeats;
	for (since = sim.now; sim.now < since + 500 * MS; run_ms(5))
		write_some(1);
	EXPECT(heartbeats <= 2 + (sim.now - since) / MS / sim.heartbeat_ms);
}

#define STORY(name)	{ #name, name }
const struct story stories[] = {
	STORY(reused_number),
	STORY(replayed_past),
	STORY(quick_addition),
	STORY(promotion_without_room),
	STORY(unstored_demotion),
	STORY(quick_failover),
	STORY(leader_leaves_alone),
	STORY(missed_promotion),
	STORY(late_vote),
	STORY(crash_in_repeated_vote),
	STORY(first_attempt_is_early),
	STORY(first_candidate_wins),
	STORY(voter_with_leader_refuses),
	STORY(crossed_pre_votes_split_no_vote),
	STORY(deaf_rival_stops_no_election),
	STORY(first_entry_leaves_at_once),
	STORY(later_term_shorter_log),
	STORY(deaf_candidate),
	STORY(demoted_without_majority),
	STORY(elected_without_room),
	STORY(lagging_successor),
	STORY(cut_while_written),
	STORY(cut_while_sent),
	STORY(old_heartbeat),
	STORY(old_rejection),
	STORY(other_history),
	STORY(other_history_after_restart),
	STORY(first_back_has_its_data),
	STORY(write_after_rest),
	STORY(start_without_room),
	STORY(read_at_replaced_leader),
	STORY(read_after_overdue_confirmation),
	STORY(demotion_during_read),
	STORY(write_at_replaced_leader),
	STORY(transfers_under_load),
	STORY(returned_write_is_overtaken),
	STORY(slow_fetch),
	STORY(fetch_under_load),
	STORY(backlog_on_slow_disk),
	STORY(dead_fetcher_keeps_no_log),
	STORY(snapshot_on_request_during_fetch),
	STORY(change_while_snapshot_is_read),
	STORY(offer_while_snapshot_is_stored),
	STORY(fetch_while_saving),
	STORY(old_node_sends_change),
	STORY(old_node_misses_change),
	STORY(old_node_claims_too_much),
	STORY(old_node_sends_wrong_term),
	STORY(old_node_left_wrong_members),
	STORY(one_slow_voter),
	STORY(equally_slow_disks_need_one_term),
	STORY(start_on_slow_disks),
	STORY(long_partition_slows_no_election),
	STORY(value_crosses_each_link_once),
	STORY(one_loss_costs_one_copy),
	STORY(commit_is_announced),
	STORY(load_and_rest_need_no_announcement),
	STORY(fetcher_gets_no_announcement),
	{ NULL, NULL }
};
