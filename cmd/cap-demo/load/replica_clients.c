/*
 * replica_clients: start and drive the load on our own replicas, and wait for
 * them to converge.
 */

#include <err.h>
#include <stdlib.h>

#include "inside.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define OPEN_MAX	65536U
#define WATCH_NS	(10 * NUM_NS_PER_MS)
#define EXPIRY_NS	(50 * NUM_NS_PER_MS)
#define CONNECT_NS	(10 * NUM_NS_PER_S)
#define CONVERGE_NS	(10 * NUM_NS_PER_S)

static bool
do_replicas_reach_each_other(struct run *run)
{
	/* Replicas are numbered from 1, so bit 0 stays clear. */
	uint32_t all = (1U << (run->recording.facts.nodes_cnt + 1)) - 2;
	int64_t now = load_now_ns(run);

	digests_request(run, now);
	while (!digests_all_received(run) &&
	    load_now_ns(run) < now + NUM_NS_PER_S)
		connections_poll(run, now + NUM_NS_PER_S);
	connections_poll(run, load_now_ns(run) + WATCH_NS);
	for (unsigned int i = 1; i <= run->recording.facts.nodes_cnt; i++)
		if (run->digests.infos[i].reachable != all)
			return false;
	return true;
}

void
clients_wait_replicas_linked(struct run *run)
{
	struct mono deadline = mono_after(CONNECT_NS);

	run->start = mono_now();
	while (!do_replicas_reach_each_other(run))
		if (mono_passed(deadline))
			errx(EX_UNAVAILABLE, "the replicas did not reach each "
			    "other within %d s; -v shows why",
			    (int)(CONNECT_NS / NUM_NS_PER_S));
}

void
clients_wait_two_round_trips(struct run *run, int64_t round_trip_ns)
{
	/* The second round trip allows for a ping that is sent late. */
	int64_t until_ns = load_now_ns(run) + 2 * round_trip_ns;

	while (load_now_ns(run) < until_ns)
		connections_poll(run, until_ns);
}

static void
await_answers(struct run *run, int64_t until_ns)
{
	int64_t now = load_now_ns(run);

	if (now >= run->clients.next_expiry_ns) {
		operation_expire_overdue(run, now);
		run->clients.next_expiry_ns = now + EXPIRY_NS;
	}
	if (is_timing_convergence(run) && now >= run->clients.next_digests_ns) {
		digests_request(run, now);
		run->clients.next_digests_ns = now + WATCH_NS;
	}
	if (run->clients.next_expiry_ns < until_ns)
		until_ns = run->clients.next_expiry_ns;
	if (is_timing_convergence(run) &&
	    run->clients.next_digests_ns < until_ns)
		until_ns = run->clients.next_digests_ns;
	connections_poll(run, until_ns);
}

void
clients_begin(struct run *run)
{
	static const struct driver driver = { OPEN_MAX, choose_operation,
	    operation_begin, await_answers };

	load_start_clock(run, &driver);
	run->clients.next_expiry_ns = run->clients.next_digests_ns = 0;
}

void
clients_record_sync_bytes(struct run *run, enum phase phase)
{
	int64_t now = load_now_ns(run);

	digests_request(run, now);
	while (!digests_all_received(run) &&
	    load_now_ns(run) < now + NUM_NS_PER_S)
		load_run_until(run, load_now_ns(run) + NUM_NS_PER_MS, phase);
	run->digests.synced_before = digests_sum_sync_bytes(run);
}

void
clients_wait_converged(struct run *run)
{
	int64_t limit = load_now_ns(run) + CONVERGE_NS, now;
	uint32_t replied = 0;

	run->recording.nodes_agree = false;
	/* Ask once more after the limit: after ^Z, earlier answers are old. */
	do {
		now = load_now_ns(run);
		digests_request(run, now);
		for (unsigned int i = 1; i <= run->recording.facts.nodes_cnt;
		    i++)
			if (run->net.conns[i].fd == -1)
				errx(EX_UNAVAILABLE, "replica n%u ended during "
				    "the run, so there is no result", i);
		while (!run->recording.nodes_agree &&
		    !digests_all_received(run) &&
		    load_now_ns(run) < now + NUM_NS_PER_S)
			connections_poll(run, now + NUM_NS_PER_S);
		if (!run->recording.nodes_agree)
			connections_poll(run, load_now_ns(run) + WATCH_NS);
		replied |= run->digests.answered;
	} while (!run->recording.nodes_agree && now < limit);
	run->digests.watch_ended = true;
	for (unsigned int i = 1; i <= run->recording.facts.nodes_cnt; i++) {
		if ((replied & 1U << i) == 0)
			errx(EX_UNAVAILABLE, "replica n%u hangs or is "
			    "overloaded, so there is no result", i);
		run->recording.declined += run->digests.infos[i].declined;
	}
	/* A replica's clock is kept in its log, and never goes back. */
	if (run->recording.declined > 0 &&
	    !(run->options->skew_node != 0 && run->options->has_max_skew))
		errx(EX_DATAERR, "%s: the clocks of the replicas are ahead, as "
		    "after a run with --skew; use another directory",
		    run->net.dir);
}

void
clients_end(struct run *run)
{
	free(run->clients.sessions);
}
