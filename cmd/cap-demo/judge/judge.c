/*
 * judge: count a run's successes, stale reads, lost writes and violations of
 * session guarantees.
 */

#include "judge.h"

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/exits.h"

/* --- times ---------------------------------------------------------------- */

int64_t
judge_percentile(const int64_t *times, size_t cnt, unsigned int percent)
{
	if (cnt == 0)
		return -1;
	/* Use the nearest rank: below 100 samples, p99 is the maximum. */
	return times[percent == 0 ? 0 : (cnt * percent + 99) / 100 - 1];
}

/* --- availability --------------------------------------------------------- */

static void
compute_op_stats(const struct recording *recording, struct op_stats *stats,
    enum phase phase, enum side side, enum regwire_level level,
    const int64_t *age, const unsigned int *behind)
{
	int64_t *latencies = calloc(recording->ops_cnt + 1, sizeof(*latencies));
	int64_t *refusal_latencies = calloc(recording->ops_cnt + 1,
	    sizeof(*latencies));

	if (latencies == NULL || refusal_latencies == NULL)
		err(EX_OSERR, NULL);
	for (size_t i = 0; i < recording->ops_cnt; i++) {
		const struct op *op = &recording->ops[i];

		if (op->phase != phase || op->level != level ||
		    recording->facts.side[op->node] != side)
			continue;
		stats->tried++;
		if (op_succeeded(op)) {
			latencies[stats->ok++] = op->end - op->due;
			stats->late += op->late;
			stats->reads += op_is_valid_read(recording, op);
			stats->stale += age[i] > 0;
			if (age[i] > stats->stale_max_ns)
				stats->stale_max_ns = age[i];
			if (behind[i] > stats->stale_max_versions)
				stats->stale_max_versions = behind[i];
		} else if (op->done && op->outcome == ABD_REFUSED) {
			refusal_latencies[stats->refused++] = op->end - op->due;
			stats->timed_out += op->reason == REGWIRE_TIMEOUT;
		} else {
			stats->unknown++;
		}
	}
	judge_sort_times(latencies, stats->ok);
	judge_sort_times(refusal_latencies, stats->refused);
	stats->p50 = judge_percentile(latencies, stats->ok, 50);
	stats->p99 = judge_percentile(latencies, stats->ok, 99);
	stats->refusal_p50 = judge_percentile(refusal_latencies, stats->refused,
	    50);
	/*
	 * Late answers count as unknown, because their outcome was not known
	 * while the partition lasted.
	 */
	stats->ok -= stats->late;
	stats->unknown += stats->late;
	free(latencies);
	free(refusal_latencies);
}

static void
compute_all_op_stats(const struct recording *recording, struct results *results)
{
	int64_t *age = calloc(recording->ops_cnt + 1, sizeof(*age));
	unsigned int *behind = calloc(recording->ops_cnt + 1, sizeof(*behind));

	if (age == NULL || behind == NULL)
		err(EX_OSERR, NULL);
	judge_measure_staleness(recording, age, behind);
	for (enum phase phase = BEFORE; phase < FINAL; phase++)
		for (enum side side = MAJORITY; side < SIDES; side++)
			for (unsigned int level = 0; level < LEVELS; level++)
				compute_op_stats(recording,
				    &results->op_stats[phase][side][level],
				    phase, side, (enum regwire_level)level, age,
				    behind);
	for (size_t i = 0; i < recording->ops_cnt; i++) {
		const struct op *op = &recording->ops[i];

		if (op->siblings > results->siblings_max)
			results->siblings_max = op->siblings;
		results->corrupt_reads[op->level] +=
		    op_read_value_of_other_key(recording, op) || op->torn;
		if (op->phase == FINAL && op_is_valid_read(recording, op))
			results->ended_stale[op->key] = op->value != 0 &&
			    age[i] > 0;
	}
	free(age);
	free(behind);
}

/* --- the outcome of writes ------------------------------------------------ */

/* Count an acknowledged write as current, replaced, unmeasured or lost. */
static void
count_acked_write(struct write_stats *stats, const struct op *write,
    bool has_final_read, bool overlapped, bool overtaken, bool undone)
{
	/*
	 * A concurrent strong write with a newer stamp may replace a strong
	 * write without having seen it.  That is not a loss.
	 */
	overlapped &= write->level == REGWIRE_STRONG;
	stats->acked++;
	if (write->is_final)
		stats->current++;
	else if (write->replaced || overlapped)
		stats->replaced++;
	else if (!has_final_read)
		stats->unmeasured++;
	else if (write->was_read)
		stats->lost_read++;
	else
		stats->lost_unread++;
	if (write->is_final || write->replaced || overlapped || !has_final_read)
		return;
	stats->undone += write->level == REGWIRE_STRONG && undone;
	stats->overtaken += overtaken;
}

static void
count_write_outcomes(struct recording *recording, struct results *results)
{
	/* One allocation holds four arrays, with a flag for each operation. */
	bool *read_before_heal = calloc(4 * recording->ops_cnt + 1,
	    sizeof(*read_before_heal));
	bool *overlapped, *overtaken, *undone;
	bool has_final_read[KEYS_MAX] = { false };

	if (read_before_heal == NULL)
		err(EX_OSERR, NULL);
	overlapped = read_before_heal + recording->ops_cnt;
	overtaken = overlapped + recording->ops_cnt;
	undone = overtaken + recording->ops_cnt;
	judge_find_losing_writes(recording, overlapped, overtaken);
	judge_find_undone_writes(recording, undone);
	for (size_t i = 0; i < recording->ops_cnt; i++) {
		const struct op *op = &recording->ops[i];

		if (!op_is_valid_read(recording, op))
			continue;
		has_final_read[op->key] |= op->phase == FINAL;
		if (op->value == 0)
			continue;
		recording->ops[op->value - 1].was_read = true;
		if (recording->healed_ns == -1 ||
		    op->start < recording->healed_ns)
			read_before_heal[op->value - 1] = true;
	}
	for (size_t i = 0; i < recording->ops_cnt; i++) {
		const struct op *write = &recording->ops[i];
		enum key_class class = recording->keys[write->key].class;
		struct write_stats *stats;

		if (!write->is_put || class >= REGISTERS)
			continue;
		stats = &results->write_stats[class][write->level];
		if (op_succeeded(write)) {
			count_acked_write(stats, write,
			    has_final_read[write->key], overlapped[i],
			    overtaken[i], undone[i]);
		} else if (write->done && write->outcome == ABD_REFUSED) {
			stats->refused++;
			stats->refused_but_read += write->was_read ||
			    write->is_final;
		} else {
			stats->unknown++;
			stats->appeared += write->was_read || write->is_final;
			stats->revived += (write->was_read ||
			    write->is_final) &&
			    !read_before_heal[i] &&
			    write->start < recording->healed_ns;
		}
	}
	free(read_before_heal);
}

/*
 * Parse a list such as "3,15,40", and mark the operation that added each
 * element as present.  Return the highest element.
 */
static unsigned int
mark_adds_in_final_set(const struct recording *recording, const char *list,
    bool *present)
{
	unsigned long element, highest = 0;
	char *end;

	for (; *list != '\0'; list = end + (*end == ',')) {
		element = strtoul(list, &end, 10);
		if (end == list)
			break;
		if (element > 0 && element <= recording->ops_cnt)
			present[element - 1] = true;
		highest = element > highest ? element : highest;
	}
	return (unsigned int)highest;
}

/* Compare the final sets and counters with their acknowledged updates. */
static void
count_lost_updates(const struct recording *recording, struct results *results)
{
	bool *present = calloc(recording->ops_cnt + 1, sizeof(*present));

	if (present == NULL)
		err(EX_OSERR, NULL);
	for (size_t key = 0; key < recording->keys_cnt; key++) {
		bool is_set = recording->keys[key].class == SET_KEYS;
		struct rmw_stats *stats = is_set ?
		    &results->sets[recording->keys[key].level] :
		    &results->counters[recording->keys[key].level];
		unsigned int highest;

		if (recording->keys[key].class < REGISTERS)
			continue;
		memset(present, 0, recording->ops_cnt * sizeof(*present));
		highest = mark_adds_in_final_set(recording,
		    recording->final_values[key] != NULL ?
		    recording->final_values[key] : "", present);
		for (size_t i = 0; i < recording->ops_cnt; i++) {
			const struct op *op = &recording->ops[i];

			stats->measured |= op->key == key &&
			    op->phase == FINAL && op_succeeded(op);
			if (!op->is_put || op->key != key)
				continue;
			stats->acked += op_succeeded(op);
			stats->present += op_succeeded(op) && present[i];
			stats->unknown += !op_succeeded(op) &&
			    !(op->done && op->outcome == ABD_REFUSED);
		}
		/* A counter may include increments with an unknown outcome. */
		if (!is_set)
			stats->present = highest;
		stats->lost = stats->acked > stats->present ?
		    stats->acked - stats->present : 0;
	}
	free(present);
}

/* --- sessions ------------------------------------------------------------- */

/* The versions that a session has read, or has written, so far. */
struct past {
	struct stamp newest;
	uint32_t context[DVV_NODES_MAX + 1];
};

/* The past of one session on one key. */
struct session_past {
	struct past read, written;
};

/*
 * Does the operation miss a version in this past?  With --siblings the contexts
 * must be compared too, since a newer stamp does not replace a concurrent
 * write.
 */
static bool
misses_version_session_saw(const struct recording *recording,
    const struct op *op, const struct past *past)
{
	for (unsigned int i = 1;
	    recording->options->siblings && i <= recording->facts.nodes_cnt;
	    i++)
		if (op->context[i] < past->context[i])
			return true;
	return stamp_cmp(&op->stamp, &past->newest) < 0;
}

/* Count the guarantees that an operation violates, then add it to the past. */
static void
count_op_session_violations(const struct recording *recording,
    const struct op *op,
    struct session_past *pasts, unsigned int violations[GUARANTEES][2])
{
	struct past *past = op->is_put ? &pasts->written : &pasts->read;
	bool misses_write =
	    misses_version_session_saw(recording, op, &pasts->written);
	bool misses_read =
	    misses_version_session_saw(recording, op, &pasts->read);

	if (op->is_put) {
		violations[MONOTONIC_WRITES][op->roaming] += misses_write;
		violations[WRITES_FOLLOW_READS][op->roaming] += misses_read;
	} else {
		violations[READ_YOUR_WRITES][op->roaming] += misses_write;
		violations[MONOTONIC_READS][op->roaming] += misses_read;
	}
	if (stamp_cmp(&op->stamp, &past->newest) > 0)
		past->newest = op->stamp;
	for (unsigned int i = 1; i <= recording->facts.nodes_cnt; i++)
		if (op->context[i] > past->context[i])
			past->context[i] = op->context[i];
}

static void
count_session_violations(const struct recording *recording,
    struct results *results)
{
	struct session_past *pasts =
	    calloc((size_t)recording->sessions_cnt * KEYS_MAX + 1,
	    sizeof(*pasts));

	if (pasts == NULL)
		err(EX_OSERR, NULL);
	for (size_t i = 0;
	    i < recording->ops_cnt && recording->sessions_cnt > 0; i++) {
		const struct op *op = &recording->ops[i];

		if (op_succeeded(op) && op->phase != FINAL &&
		    recording->keys[op->key].class == EVENTUAL_KEYS)
			count_op_session_violations(recording, op,
			    &pasts[op->session * KEYS_MAX + op->key],
			    results->session_violations);
	}
	free(pasts);
}

void
judge_recording(struct recording *recording, struct results *results)
{
	judge_mark_late_answers(recording);
	count_write_outcomes(recording, results);
	compute_all_op_stats(recording, results);
	count_lost_updates(recording, results);
	count_session_violations(recording, results);
	results->cut_blocked_traffic =
	    facts_cut_blocked_traffic(&recording->facts);
	results->converged = recording->nodes_agree;
	for (unsigned int level = 0; level < LEVELS; level++) {
		judge_availability(recording, &results->availability[level],
		    level);
		results->verdict[level] = judge_choose_verdict(recording,
		    results, level);
	}
	results->status = judge_exit_status(recording, results);
}
