/* queue_rates_test: the rates of a queue, on a clock that the test moves. */

#include <string.h>

#include "tap.h"
#include "lib/base/num.h"
#include "lib/queue/dir/disk/message_rates.h"

static struct control page;
static struct mono now;
static uint64_t pushed, finished;

static void
begin_with_depth(uint64_t depth)
{
	memset(&page, 0, sizeof(page));
	/* Both the seconds and the counts of the slots are about to wrap. */
	now.ns = ((INT64_C(1) << 24) - 80) * NUM_NS_PER_S;
	finished = (UINT64_C(1) << 40) - 25;
	pushed = finished + depth;
}

/* In each of these seconds, push `in` messages and finish `out`. */
static struct rates
run_for(int seconds, int in, int out)
{
	for (int i = 0; i < seconds; i++) {
		now.ns += NUM_NS_PER_S;
		if (in != 0)
			rates_sample(page.pushed_rate, now, pushed);
		if (out != 0)
			rates_sample(page.finished_rate, now, finished);
		pushed += in;
		finished += out;
	}
	return rates_measure(&page, now, pushed, finished);
}

static void
test_steady_rates(void)
{
	struct rates rates;

	begin_with_depth(10000);
	rates = run_for(100, 30, 50);
	ok(rates.pushed == 30 && rates.finished == 50 && rates.drained == 20,
	    "steady rates are exact");
	ok(run_for(100, 50, 30).drained == 0, "a growing queue never drains");
	rates = run_for(60, 0, 0);
	ok(rates.pushed == 0 && rates.finished == 0, "rates last for a minute");
	run_for(59, 0, 1);
	ok(run_for(1, 120, 1).pushed == 2, "both rates cover the same time");
}

static void
test_bursts(void)
{
	begin_with_depth(0);
	run_for(1, 150, 0);
	ok(run_for(1, 0, 10).drained == 0, "one second is no trend");
	ok(run_for(9, 0, 10).drained == 10, "a burst drains");

	begin_with_depth(0);
	run_for(5, 1000, 10);
	ok(run_for(10, 2, 10).drained == 8, "a long burst and a trickle drain");

	begin_with_depth(0);
	for (int i = 0; i < 3; i++) {
		run_for(9, 0, i == 0 ? 0 : 5);
		run_for(1, 100, 5);
	}
	ok(run_for(8, 0, 5).drained == 0, "bursts that pile up never drain");
	ok(run_for(8, 0, 5).drained == 5, "they drain once they have stopped");
}

static void
test_requeue(void)
{
	struct rates rates;

	begin_with_depth(100);
	run_for(9, 0, 10);
	rates = run_for(1, 0, -500);
	ok(rates.finished == 9 && rates.drained == 0,
	    "a requeue does not count as finished work");
}

int
main(void)
{
	test_steady_rates();
	test_bursts();
	test_requeue();
	return tap_end();
}
