/* cap_demo_outage: known values, and how often it errs on simulated stores. */

#include "cmd/cap-demo/judge/outage_significance.h"

#include <math.h>
#include <stdlib.h>

#include "tap.h"

#define RUNS	1000

struct store {				/* odds of an answer, in percent */
	int before, during, after;
	double last;			/* "during" holds for this last part */
	bool puts_only;			/* gets stay as they were before */
};

/* A node that is asked cnt times in each quarter of the run. */
static enum outage
simulate(const struct store *s, int cnt, unsigned int nodes_cnt)
{
	struct outage_counts counts[OUTAGE_KINDS] = { 0 };

	for (int i = 0; i < 4 * cnt; i++) {
		double at = (double)i / cnt, left = (3 - at) / 2;
		bool put = random() % 2 == 0;
		int odds = left > s->last || (s->puts_only && !put) ?
		    s->before : at < 3 ? s->during : s->after;
		bool good = random() % 100 < odds;

		for (int k = 0; k < OUTAGE_KINDS; k++) {
			if (k == (put ? OUTAGE_GETS : OUTAGE_PUTS))
				continue;
			if (at < 1) {
				counts[k].before.tried++;
				counts[k].before.ok += good;
			} else if (at < 3) {
				outage_count_op(counts[k].during, left, good);
			} else {
				outage_count_op(counts[k].after, 4 - at, good);
			}
		}
	}
	return outage_classify(counts, nodes_cnt);
}

static void
expect(struct store s, int cnt, enum outage want, int percent, const char *title)
{
	int hits = 0;

	for (int run = 0; run < RUNS; run++)
		hits += simulate(&s, cnt, 3) == want;
	ok(100 * hits >= percent * RUNS, "%s: %d of %d", title, hits, RUNS);
}

static void
false_alarms(int odds, int cnt, unsigned int nodes_cnt)
{
	const struct store s = { odds, odds, odds, 1, false };
	int alarms = 0;

	for (unsigned int i = 0; i < RUNS * nodes_cnt; i++)
		alarms += simulate(&s, cnt, nodes_cnt) >= OUTAGE_ENDED;
	ok(alarms <= RUNS / 100, "%u nodes always answer %d%% of %d: %d false "
	    "alarms in %d runs", nodes_cnt, odds, cnt, alarms, RUNS);
}

static bool
chance_is(struct success_rate high, struct success_rate low, double want)
{
	return fabs(outage_p_value(high, low) - want) < 1e-9;
}

static void
writes_end(void)
{
	const struct outage_counts leader = { .before = { 9, 9 },
	    .after = { { 8, 0 }, { 2, 0 } } };
	const struct outage_counts follower = { .before = { 9, 0 },
	    .after = { { 8, 0 }, { 4, 0 } } };
	const struct outage_counts unasked = { .before = { 150, 150 } };
	struct outage_counts all = { .before = { 27, 9 },
	    .after = { { 12, 0 }, { 6, 0 } } };

	ok(outage_began_after_healing(&leader, &all),
	    "the only writer stops at healing");
	ok(!outage_began_after_healing(&follower, &all),
	    "a follower has not stopped");
	all.after[0].ok = all.after[1].ok = 1;
	ok(!outage_began_after_healing(&leader, &all),
	    "another node takes over");
	ok(!outage_began_after_healing(&unasked, &unasked),
	    "no write was tried");
}

static void
few_operations(void)
{
	struct outage_counts node[OUTAGE_KINDS] = { [OUTAGE_BOTH] = {
	    .before = { 3, 3 }, .during = { { 6, 3 }, { 3, 0 } } } };
	struct outage_counts all[OUTAGE_KINDS] = {
	    [OUTAGE_BOTH].before = { 15, 10 } };

	ok(!outage_is_suspected(node, all), "failures are usual");
	all[OUTAGE_BOTH].before.ok = 15;
	ok(outage_is_suspected(node, all), "the only failures are its last");
	node[OUTAGE_BOTH].before.ok = 0;
	ok(!outage_is_suspected(node, all), "it has never answered");
}

/* The last five operations of the replica happen to be puts. */
static void
read_only_replica(void)
{
	struct outage_counts node[OUTAGE_KINDS] = {
	    [OUTAGE_GETS] = { .before = { 10, 10 }, .during = { { 5, 5 } } },
	    [OUTAGE_PUTS] = { .before = { 10, 0 },
		.during = { { 5, 0 }, { 5, 0 } } },
	    [OUTAGE_BOTH] = { .before = { 20, 10 },
		.during = { { 10, 5 }, { 5, 0 } } } };
	const struct outage_counts all[OUTAGE_KINDS] = {
	    [OUTAGE_GETS].before = { 20, 20 },
	    [OUTAGE_PUTS].before = { 20, 10 },
	    [OUTAGE_BOTH].before = { 40, 30 } };

	ok(!outage_is_suspected(node, all),
	    "it refuses puts, as it always did");
	node[OUTAGE_GETS].during[0] = (struct success_rate){ 7, 5 };
	node[OUTAGE_GETS].during[1] = (struct success_rate){ 2, 0 };
	ok(outage_is_suspected(node, all), "it refuses its last gets, too");
}

int
main(void)
{
	srandom(1);
	ok(chance_is((struct success_rate){ 4, 4 },
	    (struct success_rate){ 4, 0 }, 1.0 / 70),
	    "the lady tasting tea");
	ok(chance_is((struct success_rate){ 4, 3 },
	    (struct success_rate){ 4, 1 }, 17.0 / 70),
	    "with one mistake");
	ok(chance_is((struct success_rate){ 0, 0 },
	    (struct success_rate){ 9, 0 }, 1),
	    "nothing to compare with");
	false_alarms(83, 15, 3);
	false_alarms(50, 8, 3);
	false_alarms(50, 33, 15);
	false_alarms(20, 100, 3);
	/* By default, a probe of three nodes asks each 33 times a quarter. */
	expect((struct store){ 83, 83, 83, 1, false }, 33, OUTAGE_NONE, 97,
	    "slow now and then");
	expect((struct store){ 100, 0, 100, 1, false }, 10, OUTAGE_ENDED, 90,
	    "a stop in a short run");
	expect((struct store){ 83, 0, 83, 1, false }, 33, OUTAGE_ENDED, 99,
	    "a stop of an unreliable node");
	expect((struct store){ 100, 0, 100, 0.3, true }, 33, OUTAGE_ENDED, 95,
	    "only puts stop, and late");
	expect((struct store){ 100, 75, 100, 1, false }, 100, OUTAGE_UNCLEAR, 95,
	    "a quarter fails");
	expect((struct store){ 100, 15, 15, 1, false }, 33, OUTAGE_LASTS, 95,
	    "overload");
	expect((struct store){ 100, 0, 0, 1, true }, 33, OUTAGE_LASTS, 99,
	    "puts die for good");
	writes_end();
	few_operations();
	read_only_replica();
	return tap_end();
}
