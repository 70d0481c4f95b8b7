/* clients: the stages of the load on our own replicas; see inside.h. */

#include <err.h>
#include <stdlib.h>

#include "inside.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

#define OPEN_MAX	65536U
#define WATCH_NS	(10 * NUM_NS_PER_MS)
#define SWEEP_NS	(50 * NUM_NS_PER_MS)
#define SEEN_NS		(10 * NUM_NS_PER_S)
#define CONVERGE_NS	(10 * NUM_NS_PER_S)

static bool
all_seen(struct run *r)
{
	uint32_t all = (1U << (r->seen.net.cnt + 1)) - 2;
	int64_t now = run_now(r);

	digests_ask(r, now);
	while (!digests_are_complete(r) && run_now(r) < now + NUM_NS_PER_S)
		connections_wait(r, now + NUM_NS_PER_S);
	connections_wait(r, run_now(r) + WATCH_NS);
	for (unsigned int i = 1; i <= r->seen.net.cnt; i++)
		if (r->digests.infos[i].seen != all)
			return false;
	return true;
}

void
clients_wait_seen(struct run *r)
{
	struct mono deadline = mono_after(SEEN_NS);

	r->zero = mono_now();
	while (!all_seen(r))
		if (mono_passed(deadline))
			errx(EX_UNAVAILABLE, "the replicas did not reach each "
			    "other within %d s; -v shows why",
			    (int)(SEEN_NS / NUM_NS_PER_S));
}

void
clients_wait_settled(struct run *r, int64_t round_trip_ns)
{
	/* The second round trip allows for a ping that is sent late. */
	int64_t until = run_now(r) + 2 * round_trip_ns;

	while (run_now(r) < until)
		connections_wait(r, until);
}

static void
turn(struct run *r, int64_t until)
{
	int64_t now = run_now(r);

	if (now >= r->clients.next_sweep) {
		operation_expire(r, now);
		r->clients.next_sweep = now + SWEEP_NS;
	}
	if (digests_are_watched(r) && now >= r->clients.next_watch) {
		digests_ask(r, now);
		r->clients.next_watch = now + WATCH_NS;
	}
	if (r->clients.next_sweep < until)
		until = r->clients.next_sweep;
	if (digests_are_watched(r) && r->clients.next_watch < until)
		until = r->clients.next_watch;
	connections_wait(r, until);
}

void
clients_begin(struct run *r)
{
	static const struct driver driver = { OPEN_MAX, choice_draw,
	    operation_begin, turn };

	load_begin(r, &driver);
	r->clients.next_sweep = r->clients.next_watch = 0;
}

void
clients_before_heal(struct run *r, enum phase phase)
{
	int64_t now = run_now(r);

	digests_ask(r, now);
	while (!digests_are_complete(r) && run_now(r) < now + NUM_NS_PER_S)
		load_until(r, run_now(r) + NUM_NS_PER_MS, phase);
	r->digests.synced_before = digests_synced_bytes(r);
}

void
clients_converge(struct run *r)
{
	int64_t limit = run_now(r) + CONVERGE_NS, now;
	uint32_t heard = 0;

	r->seen.equal_digests = false;
	/* The last question comes after the limit: ^Z makes answers old. */
	do {
		now = run_now(r);
		digests_ask(r, now);
		for (unsigned int i = 1; i <= r->seen.net.cnt; i++)
			if (r->net.conns[i].fd == -1)
				errx(EX_UNAVAILABLE, "replica n%u ended during "
				    "the run, so there is no result", i);
		while (!r->seen.equal_digests && !digests_are_complete(r) &&
		    run_now(r) < now + NUM_NS_PER_S)
			connections_wait(r, now + NUM_NS_PER_S);
		if (!r->seen.equal_digests)
			connections_wait(r, run_now(r) + WATCH_NS);
		heard |= r->digests.answered;
	} while (!r->seen.equal_digests && now < limit);
	r->digests.watched = true;
	for (unsigned int i = 1; i <= r->seen.net.cnt; i++) {
		if ((heard & 1U << i) == 0)
			errx(EX_UNAVAILABLE, "replica n%u hangs or is "
			    "overloaded, so there is no result", i);
		r->seen.declined += r->digests.infos[i].declined;
	}
	/* A replica's clock is kept in its log, and never goes back. */
	if (r->seen.declined > 0 &&
	    !(r->o->skew_node != 0 && r->o->has_max_skew))
		errx(EX_DATAERR, "%s: the clocks of the replicas are ahead, as "
		    "after a run with --skew; use another directory",
		    r->net.dir);
}

void
clients_end(struct run *r)
{
	free(r->clients.sessions);
}
