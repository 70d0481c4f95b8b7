/* latency_fit: fit a line to latency against delay, by least squares. */

#include "latency_fit.h"

#include <math.h>

/*
 * Assume at least this much noise, in seconds.  With any delay, timers fire and
 * processes wake up.  That costs every operation the same time, and so does not
 * show in the spread of the latencies.
 */
#define NOISE_MIN	0.00025
#define SLOPE_ERROR_MAX	0.5

double
fit_estimate_noise(const int64_t *sorted_ns, size_t cnt)
{
	/* Two standard deviations of the percentile's rank, to either side. */
	double rank = 0.1 * (double)cnt, width = 0.6 * sqrt((double)cnt);

	return (double)(sorted_ns[(size_t)ceil(rank + width)] -
	    sorted_ns[(size_t)fmax(rank - width, 0)]) / 1e9;
}

struct fit
fit_line(const struct fit_point *points, size_t cnt)
{
	struct fit fit = { (double)NAN, (double)NAN, (double)NAN, 0 };
	double mean_delay = 0, mean_latency = 0, sum_xx = 0, sum_xy = 0;
	double squares = 0, slope_error = 0;

	for (size_t i = 0; i < cnt; i++) {
		/* Measuring the first delay again does not add a point. */
		fit.points += i == 0 || points[i].delay != points[0].delay;
		mean_delay += points[i].delay / (double)cnt;
		mean_latency += points[i].latency / (double)cnt;
	}
	if (fit.points < 2)
		return fit;
	for (size_t i = 0; i < cnt; i++) {
		sum_xx += (points[i].delay - mean_delay) *
		    (points[i].delay - mean_delay);
		sum_xy += (points[i].delay - mean_delay) *
		    (points[i].latency - mean_latency);
	}
	for (size_t i = 0; i < cnt; i++) {
		double dx = points[i].delay - mean_delay;
		double residual = fabs(points[i].latency - mean_latency -
		    sum_xy / sum_xx * dx);

		squares += residual * residual;
		/* At worst, all points tilt the line the same way. */
		slope_error += fabs(dx) / sum_xx *
		    fmax(fmax(points[i].noise, residual), NOISE_MIN);
	}
	if (slope_error < SLOPE_ERROR_MAX) {
		fit.slope = sum_xy / sum_xx;
		fit.intercept = mean_latency - fit.slope * mean_delay;
		fit.rms = sqrt(squares / (double)cnt);
	}
	return fit;
}
