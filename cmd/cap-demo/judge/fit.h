/*
 * fit: the line latency = a + b x delay, if the measurements support one.
 *
 * Source:  least squares; the confidence interval of a quantile by ranks.
 * Units:   seconds; b is a number of delays.
 */
#ifndef CMD_CAP_DEMO_JUDGE_FIT_H
#define CMD_CAP_DEMO_JUDGE_FIT_H

#include <stddef.h>
#include <stdint.h>

struct fit_point {
	double delay, latency;
	double noise;			/* the latency may be off by this much */
};

struct fit {
	double a, b, rms;		/* all NAN if there is no line */
	unsigned int points;		/* below 2: fewer than two delays */
};

/* How uncertain is the tenth percentile of these latencies?  cnt >= 5. */
double		fit_noise(const int64_t *sorted_ns, size_t cnt);

/* There is no line if noise could change b by half a delay or more. */
struct fit	fit_line(const struct fit_point *p, size_t cnt);

#endif /* CMD_CAP_DEMO_JUDGE_FIT_H */
