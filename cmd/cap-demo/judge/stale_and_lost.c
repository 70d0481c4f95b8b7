/*
 * stale_and_lost: find stale reads, and writes that lost to others, by the
 * times and stamps of the operations.
 *
 * Each written value is unique, so a read names the write that it saw.
 */

#include <err.h>
#include <stdlib.h>

#include "judge.h"
#include "writes_in_time_window.h"
#include "lib/base/exits.h"

/* A batch of window queries about the writes of one key. */
struct query {
	const struct recording *recording;
	uint8_t key;
	bool only_strong;		/* Ignore the eventual writes. */
	struct window_write *writes;	/* This has room for all operations. */
	struct window *windows;
	size_t writes_cnt, windows_cnt;
};

static void
init_query(struct query *query, const struct recording *recording)
{
	*query = (struct query){ .recording = recording };
	query->writes = calloc(recording->ops_cnt + 1, sizeof(*query->writes));
	query->windows = calloc(recording->ops_cnt + 1,
	    sizeof(*query->windows));
	if (query->writes == NULL || query->windows == NULL)
		err(EX_OSERR, NULL);
}

static void
release_query(struct query *query)
{
	free(query->writes);
	free(query->windows);
}

/* Empty the query, so that it can be used for another key or level. */
static void
reset_query(struct query *query, size_t key, bool only_strong)
{
	query->key = (uint8_t)key;
	query->only_strong = only_strong;
	query->writes_cnt = query->windows_cnt = 0;
}

static bool
is_write_matching_query(const struct query *query, const struct op *op)
{
	return op->is_put && op->key == query->key &&
	    (!query->only_strong || op->level == REGWIRE_STRONG);
}

static void
add_write_to_query(struct query *query, const struct op *op, int64_t first_ns,
    int64_t second_ns)
{
	query->writes[query->writes_cnt++] = (struct window_write){ first_ns,
	    second_ns, op->stamp };
}

static void
add_time_range(struct query *query, size_t id, int64_t above, int64_t below)
{
	query->windows[query->windows_cnt++] = (struct window){ .above = above,
	    .below = below, .id = id };
}

static void
summarize_writes_in_ranges(struct query *query)
{
	if (window_summarize_writes(query->writes, query->writes_cnt,
	    query->windows, query->windows_cnt) == -1)
		err(EX_OSERR, NULL);
}

/* --- stale reads ---------------------------------------------------------- */

/*
 * Add a window for the writes that read i has missed: those that began after
 * its value was known, and were acknowledged before the read began.  known[v]
 * is the time when value v was acknowledged or first read.  Reads must be added
 * in the order of their start.
 */
static void
add_missed_writes_range(struct query *query, size_t i, int64_t *known)
{
	const struct op *op = &query->recording->ops[i];

	add_time_range(query, i, known[op->value], op->start);
	if (op->end < known[op->value])
		known[op->value] = op->end;
}

void
judge_measure_staleness(const struct recording *recording, int64_t *age,
    unsigned int *behind)
{
	int64_t *known = calloc(recording->ops_cnt + 1, sizeof(*known));
	struct query query;

	if (known == NULL)
		err(EX_OSERR, NULL);
	/* Value 0 is the empty key, which is older than every write. */
	known[0] = INT64_MIN;
	init_query(&query, recording);
	for (size_t i = 0; i < recording->ops_cnt; i++) {
		age[i] = 0;
		behind[i] = 0;
	}
	/*
	 * Each key gets two passes, one for each level of read, because a
	 * strong read need not see eventual writes.
	 */
	for (size_t pass = 0; pass < 2 * recording->keys_cnt; pass++) {
		reset_query(&query, pass / 2, pass % 2 != 0);
		for (size_t i = 0; i < recording->ops_cnt; i++) {
			const struct op *op = &recording->ops[i];

			known[i + 1] = NEVER;
			if (is_write_matching_query(&query, op) &&
			    op_succeeded(op)) {
				add_write_to_query(&query, op, op->start,
				    op->end);
				known[i + 1] = op->end;
			}
		}
		for (size_t i = 0; i < recording->ops_cnt; i++) {
			const struct op *op = &recording->ops[i];

			if (op->key == query.key &&
			    op_is_valid_read(recording, op) &&
			    (op->level == REGWIRE_STRONG) == query.only_strong)
				add_missed_writes_range(&query, i, known);
		}
		summarize_writes_in_ranges(&query);
		for (size_t i = 0; i < query.windows_cnt; i++) {
			const struct window *window = &query.windows[i];

			behind[window->id] = window->cnt;
			if (window->cnt > 0)
				age[window->id] =
				    recording->ops[window->id].start -
				    window->earliest_ns;
		}
	}
	release_query(&query);
	free(known);
}

/* --- writes that lost ----------------------------------------------------- */

/* Mark each write whose window contains a write with a newer stamp. */
static void
mark_losing_writes(struct query *query, bool *marks)
{
	summarize_writes_in_ranges(query);
	for (size_t i = 0; i < query->windows_cnt; i++) {
		const struct window *window = &query->windows[i];

		marks[window->id] = stamp_cmp(&window->newest,
		    &query->recording->ops[window->id].stamp) > 0;
	}
}

void
judge_find_losing_writes(const struct recording *recording, bool *overlapped,
    bool *overtaken)
{
	struct query query;

	init_query(&query, recording);
	for (size_t key = 0; key < recording->keys_cnt; key++) {
		/*
		 * With end and start swapped, a window finds overlapping
		 * writes.
		 */
		reset_query(&query, key, true);
		for (size_t i = 0; i < recording->ops_cnt; i++) {
			const struct op *op = &recording->ops[i];

			if (is_write_matching_query(&query, op) && op->done &&
			    op->outcome != ABD_REFUSED)
				add_write_to_query(&query, op,
				    op->outcome == ABD_UNKNOWN ?
				    NEVER : op->end, op->start);
			if (op->is_put && op->key == key && op_succeeded(op))
				add_time_range(&query, i, op->start, op->end);
		}
		mark_losing_writes(&query, overlapped);
		/*
		 * Now find the writes that had ended before each write
		 * began.
		 */
		reset_query(&query, key, false);
		for (size_t i = 0; i < recording->ops_cnt; i++) {
			const struct op *op = &recording->ops[i];

			if (!is_write_matching_query(&query, op) ||
			    !op_succeeded(op))
				continue;
			add_write_to_query(&query, op, 0, op->end);
			add_time_range(&query, i, INT64_MIN, op->start);
		}
		mark_losing_writes(&query, overtaken);
	}
	release_query(&query);
}

static int
compare_key_and_stamp(const void *a, const void *b, void *ops)
{
	const struct op *x = (struct op *)ops + *(const size_t *)a;
	const struct op *y = (struct op *)ops + *(const size_t *)b;

	return x->key != y->key ?
	    x->key - y->key : stamp_cmp(&x->stamp, &y->stamp);
}

void
judge_find_undone_writes(const struct recording *recording, bool *undone)
{
	size_t *puts = calloc(recording->ops_cnt + 1, sizeof(*puts)), cnt = 0;

	if (puts == NULL)
		err(EX_OSERR, NULL);
	for (size_t i = 0; i < recording->ops_cnt; i++)
		if (recording->ops[i].is_put &&
		    recording->ops[i].outcome != ABD_REFUSED)
			puts[cnt++] = i;
	qsort_r(puts, cnt, sizeof(*puts), compare_key_and_stamp,
	    recording->ops);
	for (size_t i = 0; i + 1 < cnt; i++) {
		const struct op *next = &recording->ops[puts[i + 1]];

		undone[puts[i]] = next->key == recording->ops[puts[i]].key &&
		    next->level == REGWIRE_EVENTUAL;
	}
	free(puts);
}

static int
compare_times(const void *a, const void *b)
{
	const int64_t *x = a, *y = b;

	return *x < *y ? -1 : *x > *y;
}

void
judge_sort_times(int64_t *times, size_t cnt)
{
	qsort(times, cnt, sizeof(*times), compare_times);
}
