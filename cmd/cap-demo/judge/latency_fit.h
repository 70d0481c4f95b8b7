/*
 * latency_fit: fit latency = intercept + slope x delay to measurements.
 *
 * Source:  Least squares, and the confidence interval of a quantile by ranks.
 * Units:   Times are in seconds.  The slope is the number of one-way delays
 *          that an operation waits for.
 */
#ifndef CMD_CAP_DEMO_JUDGE_LATENCY_FIT_H
#define CMD_CAP_DEMO_JUDGE_LATENCY_FIT_H

#include <stddef.h>
#include <stdint.h>

struct fit_point {
	double delay, latency;
	double noise;			/* The uncertainty of the latency. */
};

struct fit {
	/* These are NAN if the measurements support no line. */
	double intercept, slope, rms;
	/* This is less than 2 unless two different delays were measured. */
	unsigned int points;
};

/* Estimate the uncertainty of the tenth percentile of 5 or more latencies. */
double		fit_estimate_noise(const int64_t *sorted_ns, size_t cnt);

/* Fit a line, unless noise could change its slope by 0.5 or more. */
struct fit	fit_line(const struct fit_point *points, size_t cnt);

#endif /* CMD_CAP_DEMO_JUDGE_LATENCY_FIT_H */
