/*
 * delay_sweep: compute the latency and staleness at each delay that pacelc
 * tries.
 *
 * The slope of latency against delay is the number of one-way delays that an
 * operation waits for.  The fit uses the tenth percentile, because a busy
 * machine disturbs the fastest operations least.
 */

#include "delay_sweep.h"

#include <err.h>
#include <stdlib.h>

#include "lib/base/exits.h"
#include "lib/base/num.h"

#define SAMPLES_MIN	5	/* Fewer latencies give no percentiles. */

const int64_t pbs_steps_ms[PBS_STEPS] = { 1, 2, 5, 10, 20, 50, 100 };

static int
get_operation_kind(const struct op *op)
{
	if (op->level == REGWIRE_EVENTUAL)
		return op->is_put ? WRITE_EVENTUAL : READ_EVENTUAL;
	return op->is_put ? WRITE_STRONG : op->rounds > 1 ? READ_WRITTEN_BACK :
	    READ_STRONG;
}

/* --- one delay ------------------------------------------------------------ */

static void
compute_latency_percentiles(const struct recording *recording,
    struct sweep *sweep, size_t delay)
{
	size_t cnt = sweep->first_op[delay + 1] - sweep->first_op[delay],
	    samples;
	int64_t *latencies = calloc(cnt + 1, sizeof(*latencies));

	if (latencies == NULL)
		err(EX_OSERR, NULL);
	for (int row = 0; row < ROWS; row++) {
		samples = 0;
		for (size_t i = sweep->first_op[delay];
		    i < sweep->first_op[delay + 1]; i++) {
			const struct op *op = &recording->ops[i];

			if (op_succeeded(op) && !op->suspended &&
			    get_operation_kind(op) == row)
				latencies[samples++] = op->end - op->due;
		}
		judge_sort_times(latencies, samples);
		sweep->points[delay][row].noise = samples < SAMPLES_MIN ? 0 :
		    fit_estimate_noise(latencies, samples);
		sweep->points[delay][row].p10 = samples < SAMPLES_MIN ? -1 :
		    judge_percentile(latencies, samples, 10);
		sweep->points[delay][row].p50 = samples < SAMPLES_MIN ? -1 :
		    judge_percentile(latencies, samples, 50);
	}
	free(latencies);
}

/*
 * Count whether a read returned the latest write of its key, in the PBS step
 * for the time since that write's acknowledgement.  Ignore the read if that
 * write failed or overlaps it.  puts lists the key's writes in order of their
 * start.
 */
static void
count_read_freshness(const struct recording *recording, struct sweep *sweep,
    size_t delay, const struct op *read, const uint32_t *puts, size_t cnt)
{
	const struct op *write;
	int64_t since;
	size_t lo = 0;
	int step = 0;

	/* Find the last write that began before the read ended. */
	while (lo < cnt) {
		size_t mid = lo + (cnt - lo) / 2;

		if (recording->ops[puts[mid]].start <= read->end)
			lo = mid + 1;
		else
			cnt = mid;
	}
	if (lo == 0)
		return;
	write = &recording->ops[puts[lo - 1]];
	if (!op_succeeded(write) || write->end > read->start)
		return;
	since = read->start - write->end;
	while (step < PBS_STEPS && since > pbs_steps_ms[step] * NUM_NS_PER_MS)
		step++;
	if (step == PBS_STEPS)
		return;
	sweep->pbs_reads[delay][step]++;
	sweep->pbs_fresh[delay][step] +=
	    read->value == (uint32_t)(write - recording->ops) + 1;
}

/* Count the stale reads of one key at one delay.  puts is scratch space. */
static void
count_stale_reads_of_key(const struct recording *recording, struct sweep *sweep,
    size_t delay, size_t key, const int64_t *age, uint32_t *puts)
{
	size_t cnt = 0;

	for (size_t i = sweep->first_op[delay]; i < sweep->first_op[delay + 1];
	    i++)
		if (recording->ops[i].is_put && recording->ops[i].key == key)
			puts[cnt++] = (uint32_t)i;
	for (size_t i = sweep->first_op[delay]; i < sweep->first_op[delay + 1];
	    i++) {
		const struct op *op = &recording->ops[i];

		if (op->key != key || !op_is_valid_read(recording, op))
			continue;
		sweep->reads[delay][op->level]++;
		sweep->stale[delay][op->level] += age[i] > 0;
		if (op->level == REGWIRE_EVENTUAL)
			count_read_freshness(recording, sweep, delay, op, puts,
			    cnt);
	}
}

static void
count_stale_reads(const struct recording *recording, struct sweep *sweep,
    size_t cnt)
{
	int64_t *age = calloc(recording->ops_cnt + 1, sizeof(*age));
	unsigned int *behind = calloc(recording->ops_cnt + 1, sizeof(*behind));
	uint32_t *puts = calloc(recording->ops_cnt + 1, sizeof(*puts));

	if (age == NULL || behind == NULL || puts == NULL)
		err(EX_OSERR, NULL);
	judge_measure_staleness(recording, age, behind);
	for (size_t delay = 0; delay < cnt; delay++)
		for (size_t key = 0; key < recording->keys_cnt; key++)
			if (recording->keys[key].class < MIXED_KEYS)
				count_stale_reads_of_key(recording, sweep,
				    delay, key, age, puts);
	free(puts);
	free(age);
	free(behind);
}

static void
fit_latency_line(const struct options *options, struct sweep *sweep, int row)
{
	struct fit_point points[DELAYS_MAX] = { 0 };
	size_t cnt = 0;

	for (size_t delay = 0; delay < options->delays_cnt; delay++)
		if (sweep->points[delay][row].p10 >= 0)
			points[cnt++] = (struct fit_point){
			    (double)options->delays_ns[delay] / 1e9,
			    (double)sweep->points[delay][row].p10 / 1e9,
			    sweep->points[delay][row].noise };
	sweep->fits[row] = fit_line(points, cnt);
}

void
sweep_compute_figures(const struct recording *recording, struct sweep *sweep)
{
	for (size_t delay = 0; delay < recording->options->delays_cnt; delay++)
		compute_latency_percentiles(recording, sweep, delay);
	count_stale_reads(recording, sweep, recording->options->delays_cnt);
	for (int row = 0; row < ROWS; row++)
		fit_latency_line(recording->options, sweep, row);
}
