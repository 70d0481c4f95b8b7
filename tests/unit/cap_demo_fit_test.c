/* cap_demo_fit: lines that the points support, and lines that they do not. */

#include "cmd/cap-demo/judge/latency_fit.h"

#include <math.h>

#include "tap.h"

#define MS	0.001

static bool
near(double got, double want)
{
	return fabs(got - want) < 1e-9;
}

static struct fit
two(double delay, double latency, double noise)
{
	const struct fit_point p[] = { { 0, MS, 0 }, { delay, latency, noise } };

	return fit_line(p, 2);
}

static void
lines(void)
{
	const struct fit_point bent[] = { { 0, MS, 0 },
	    { 5 * MS, 90 * MS, 0 }, { 20 * MS, 81 * MS, 0 } };
	struct fit f = two(10 * MS, 41 * MS, MS);

	ok(near(f.intercept, MS) && near(f.slope, 4) && near(f.rms, 0),
	    "a clear line");
	f = two(0.1 * MS, 2.5 * MS, 0);
	ok(isnan(f.intercept) && isnan(f.slope) && isnan(f.rms),
	    "delays too close");
	is_uint(f.points, 2, "they count as points all the same");
	ok(isnan(two(10 * MS, 60 * MS, 5 * MS).slope), "a noisy point");
	ok(isnan(fit_line(bent, 3).slope), "a point far off the line");
	is_uint(two(0, 2 * MS, 0).points, 1, "one delay, twice");
	ok(isnan(fit_line(bent, 0).slope), "no point");
}

static void
noise(void)
{
	int64_t ns[1000];

	for (int i = 0; i < 1000; i++)
		ns[i] = i * INT64_C(1000000);
	ok(near(fit_estimate_noise(ns, 5), 2 * MS),
	    "of 5: the fastest to the median");
	ok(near(fit_estimate_noise(ns, 1000), 38 * MS),
	    "of 1000: ranks 81 to 119");
}

int
main(void)
{
	lines();
	noise();
	return tap_end();
}
