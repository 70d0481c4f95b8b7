/*
 * message_rates: compute the rates of pushing, finishing and draining from the
 * samples.  Arrays are indexed by age in seconds, so 0 is the current second.
 */

#include "message_rates.h"

#include <sys/param.h>

#include "lib/base/num.h"

#define SECONDS		60
#define COUNT_BITS	40
#define COUNT_MASK	((UINT64_C(1) << COUNT_BITS) - 1)
#define SECOND_MASK	(UINT64_MAX >> COUNT_BITS)
/*
 * A fall of the depth counts as a trend once it has occurred in this many
 * different seconds.
 */
#define TREND_MIN	2

static uint64_t
get_second_number(struct mono now, int age)
{
	return (uint64_t)(now.ns / NUM_NS_PER_S - age) & SECOND_MASK;
}

void
rates_sample(_Atomic uint64_t *slots, struct mono now, uint64_t count)
{
	uint64_t second = get_second_number(now, 0);
	_Atomic uint64_t *slot = &slots[second % RATE_SLOTS];

	if (word_get(slot) >> COUNT_BITS != second)
		word_put(slot, second << COUNT_BITS | (count & COUNT_MASK));
}

/*
 * Find how much the counter changed in each second; a requeue makes it fall.
 * Returns the number of seconds since its oldest sample.
 */
static int
read_per_second_changes(const _Atomic uint64_t *slots, struct mono now,
    uint64_t count, double changes[SECONDS])
{
	int span = 1;

	for (int age = 0; age < SECONDS; age++) {
		uint64_t second = get_second_number(now, age);
		uint64_t sample = word_get(&slots[second % RATE_SLOTS]);
		uint64_t rise = (count - sample) & COUNT_MASK;
		uint64_t fall = (sample - count) & COUNT_MASK;

		changes[age] = 0;
		if (sample == 0 || sample >> COUNT_BITS != second)
			continue;
		changes[age] = rise <= fall ? (double)rise : -(double)fall;
		count = sample;
		span = age + 1;
	}
	return span;
}

/*
 * How fast has the depth fallen since its peak?  The averages of the minute
 * cannot tell: they count a burst as if it were still arriving.  Returns 0 if
 * the depth does not fall, or if bursts keep raising the peak.
 */
static double
measure_drain_rate(const double growth[SECONDS], int span, double depth)
{
	int peak_age = span, period = 0, falls = 0;
	double below_peak = 0, rate;

	for (int age = span - 1; age >= 0; age--) {
		below_peak -= growth[age];
		if (growth[age] < 0)
			falls++;
		if (below_peak > 0 || growth[age] <= 0)
			continue;
		if (peak_age < span)
			period = peak_age - age;
		peak_age = age;
		below_peak = 0;
		falls = 0;
	}
	if (falls < TREND_MIN)
		return 0;
	rate = below_peak / peak_age;
	/* The next burst is expected before the queue would be empty. */
	if (peak_age <= period && depth > rate * (period - peak_age))
		return 0;
	return rate;
}

struct rates
rates_measure(const struct control *ctl, struct mono now, uint64_t pushed,
    uint64_t finished)
{
	double in[SECONDS], out[SECONDS], growth[SECONDS], total = 0;
	int in_span = read_per_second_changes(ctl->pushed_rate, now, pushed,
	    in);
	int out_span = read_per_second_changes(ctl->finished_rate, now,
	    finished, out);
	int span = MAX(in_span, out_span);
	struct rates rates = { 0, 0, 0 };

	for (int age = 0; age < SECONDS; age++) {
		rates.pushed += MAX(in[age], 0);
		rates.finished += MAX(out[age], 0);
		growth[age] = in[age] - out[age];
		total += growth[age];
	}
	rates.pushed /= span;
	rates.finished /= span;
	rates.drained = measure_drain_rate(growth, span,
	    (double)(pushed - finished));
	if (rates.drained == 0 && total < 0)
		rates.drained = -total / span;
	return rates;
}
