/* progress_meter: compute the rate of jobs, and format the progress line. */

#include "progress_meter.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/num.h"
#include "lib/cli/progress.h"

#define DRAW_GAP_NS	NUM_NS_PER_S
#define SAMPLES_MAX	16U

struct sample {
	struct mono at;
	uint64_t ended;		/* How many jobs were done or had failed. */
};

static struct {
	/* The rate is the average since the first of these samples. */
	struct sample samples[SAMPLES_MAX];
	size_t samples_cnt;
} meter;

/* Returns recent jobs a second, or 0 if that is not known. */
static double
measure_rate(const struct meter_counts *counts)
{
	struct sample now = { mono_now(), counts->done + counts->failed };
	struct sample *samples = meter.samples;

	/* Time without work says nothing about the speed of the next jobs. */
	if (counts->running == 0 && counts->left == 0) {
		samples[0] = now;
		meter.samples_cnt = 1;
	}
	if (meter.samples_cnt == SAMPLES_MAX) {
		meter.samples_cnt--;
		memmove(samples, samples + 1,
		    meter.samples_cnt * sizeof(*samples));
	}
	/* Only changes are sampled, so slow jobs get a longer average. */
	if (now.ended != samples[meter.samples_cnt - 1].ended)
		samples[meter.samples_cnt++] = now;
	if (now.ended <= samples[0].ended)
		return 0;
	return (double)(now.ended - samples[0].ended) * NUM_NS_PER_S /
	    (double)(now.at.ns - samples[0].at.ns);
}

static void
format_rate(double rate, char *text, size_t size)
{
	if (rate >= 10)
		(void)snprintf(text, size, "%.0f/s", rate);
	else if (rate >= 1)
		(void)snprintf(text, size, "%.1f/s", rate);
	else if (rate * 60 >= 1)
		(void)snprintf(text, size, "%.1f/min", rate * 60);
	else
		(void)snprintf(text, size, "%.1f/h", rate * 3600);
}

static void
format_time_to_go(double seconds, char *text, size_t size)
{
	if (seconds < 99)
		(void)snprintf(text, size, "%.0fs to go", seconds + 0.5);
	else if (seconds < 99 * 60)
		(void)snprintf(text, size, "%.0fmin to go", seconds / 60);
	else
		(void)snprintf(text, size, "%.1fh to go", seconds / 3600);
}

enum field { DONE, RUNNING, FAILED, LEFT, RATE, TIME_TO_GO, FIELDS_CNT };
#define FIELD_MAX	32U

/* Join the fields that are not empty. */
static void
join_fields(char fields[FIELDS_CNT][FIELD_MAX], char text[PROGRESS_TEXT_MAX])
{
	text[0] = '\0';
	for (int i = 0; i < FIELDS_CNT; i++) {
		if (fields[i][0] != '\0' && text[0] != '\0')
			(void)strlcat(text, ", ", PROGRESS_TEXT_MAX);
		(void)strlcat(text, fields[i], PROGRESS_TEXT_MAX);
	}
}

static void
format_count(uint64_t cnt, const char *label, char field[FIELD_MAX])
{
	(void)snprintf(field, FIELD_MAX, "%" PRIu64 " %s", cnt, label);
}

/* On a narrow terminal, the least important fields are left out. */
static void
format_line(const struct meter_counts *counts, char text[PROGRESS_TEXT_MAX])
{
	const enum field drop_order[] = { RATE, RUNNING,
	    counts->failed == 0 ? FAILED : DONE, DONE, TIME_TO_GO, FAILED,
	    LEFT };
	char fields[FIELDS_CNT][FIELD_MAX] = { "" };
	double remaining = (double)(counts->left + counts->running);
	double rate = measure_rate(counts);
	size_t width = progress_width();

	format_count(counts->done, "done", fields[DONE]);
	format_count(counts->running, "running", fields[RUNNING]);
	format_count(counts->failed, "failed", fields[FAILED]);
	format_count(counts->left, "left", fields[LEFT]);
	if (rate > 0) {
		format_rate(rate, fields[RATE], FIELD_MAX);
		format_time_to_go(remaining / rate, fields[TIME_TO_GO],
		    FIELD_MAX);
	}
	join_fields(fields, text);
	for (size_t i = 0; i < sizeof(drop_order) / sizeof(*drop_order); i++) {
		if (strlen(text) <= width)
			break;
		fields[drop_order[i]][0] = '\0';
		join_fields(fields, text);
	}
}

void
meter_start(void)
{
	progress_enable(DRAW_GAP_NS);
	meter.samples[0].at = mono_now();
	meter.samples_cnt = 1;
}

void
meter_show(const struct meter_counts *counts)
{
	char text[PROGRESS_TEXT_MAX];

	format_line(counts, text);
	progress_show("%s", text);
}
