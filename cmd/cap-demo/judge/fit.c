/* fit: see fit.h. */

#include "fit.h"

#include <math.h>

/* Any delay makes timers fire and processes wake up.  That takes time which
 * repeats in every operation, and so does not show in their spread. */
#define NOISE_MIN	0.00025
#define B_ERROR_MAX	0.5

double
fit_noise(const int64_t *sorted_ns, size_t cnt)
{
	/* Two standard deviations of the percentile's rank, to either side. */
	double rank = 0.1 * (double)cnt, width = 0.6 * sqrt((double)cnt);

	return (double)(sorted_ns[(size_t)ceil(rank + width)] -
	    sorted_ns[(size_t)fmax(rank - width, 0)]) / 1e9;
}

struct fit
fit_line(const struct fit_point *p, size_t cnt)
{
	struct fit f = { (double)NAN, (double)NAN, (double)NAN, 0 };
	double x = 0, y = 0, xx = 0, xy = 0, squares = 0, error = 0;

	for (size_t i = 0; i < cnt; i++) {
		/* No line goes through one point, measured twice. */
		f.points += i == 0 || p[i].delay != p[0].delay;
		x += p[i].delay / (double)cnt;
		y += p[i].latency / (double)cnt;
	}
	if (f.points < 2)
		return f;
	for (size_t i = 0; i < cnt; i++) {
		xx += (p[i].delay - x) * (p[i].delay - x);
		xy += (p[i].delay - x) * (p[i].latency - y);
	}
	for (size_t i = 0; i < cnt; i++) {
		double dx = p[i].delay - x;
		double rest = fabs(p[i].latency - y - xy / xx * dx);

		squares += rest * rest;
		/* At worst, all points tilt the line the same way. */
		error += fabs(dx) / xx * fmax(fmax(p[i].noise, rest), NOISE_MIN);
	}
	if (error < B_ERROR_MAX) {
		f.b = xy / xx;
		f.a = y - f.b * x;
		f.rms = sqrt(squares / (double)cnt);
	}
	return f;
}
