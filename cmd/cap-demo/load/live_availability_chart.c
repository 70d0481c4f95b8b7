/*
 * live_availability_chart: the chart that a terminal shows while the load runs.
 */

#include <sys/param.h>

#include <stdio.h>
#include <string.h>

#include "load.h"
#include "lib/base/num.h"
#include "lib/cli/progress.h"

#define SLOTS_MAX	56U
#define LABELS_WIDTH	20U	/* The columns of a row that are not slots. */
#define CHART_MAX	((size_t)(SIDES * LEVELS + 2) * PROGRESS_TEXT_MAX)

/*
 * Return the character for the time slot that ends at to, and advance *at past
 * its operations: '#' if all succeeded, '+' if some, '.' if none, and a space
 * if there were no operations.
 */
static char
choose_time_slot_symbol(const struct run *run, size_t *at, enum side side,
    unsigned int level, int64_t to)
{
	unsigned int asked = 0, ok = 0;

	for (;
	    *at < run->recording.ops_cnt && run->recording.ops[*at].start < to;
	    (*at)++) {
		const struct op *op = &run->recording.ops[*at];

		if (!op->done || op->level != level ||
		    run->recording.facts.side[op->node] != side)
			continue;
		asked++;
		ok += op_succeeded_in_time(op);
	}
	if (asked == 0)
		return ' ';
	if (ok == 0)
		return '.';
	return ok == asked ? '#' : '+';
}

/* A side and level that has had no operation gets no row. */
static void
append_row(char chart[CHART_MAX], const struct run *run, enum side side,
    unsigned int level, int64_t now)
{
	size_t room = MAX(progress_width(), LABELS_WIDTH + 1) - LABELS_WIDTH;
	size_t slots = MIN(room, SLOTS_MAX), at = 0, len = 0;
	int64_t slot_ns = run->recording.end_ns / (int64_t)slots + 1;
	char marks[SLOTS_MAX + 1] = "", row[PROGRESS_TEXT_MAX];

	for (int64_t from = 0; from < now && len < slots; from += slot_ns)
		marks[len++] = choose_time_slot_symbol(run, &at, side, level,
		    from + slot_ns);
	if (strspn(marks, " ") == len)
		return;
	(void)snprintf(row, sizeof(row), "%-8s %-8s |%-*s|\n", side_names[side],
	    level_names[level], (int)slots, marks);
	(void)strlcat(chart, row, CHART_MAX);
}

static const char *
name_phase(const struct run *run)
{
	if (run->phase == BEFORE)
		return "before the partition";
	if (run->phase == AFTER)
		return "healed";
	return "partition";
}

void
timeline_draw(const struct run *run, int64_t now)
{
	char chart[CHART_MAX] = "side     level     "
	    "answered over time: # all, + some, . none, blank: idle\n";
	char footer[PROGRESS_TEXT_MAX];

	if (!progress_is_enabled() || run->recording.end_ns == 0)
		return;
	for (int side = 0; side < SIDES; side++)
		for (unsigned int level = 0; level < LEVELS; level++)
			append_row(chart, run, (enum side)side, level, now);
	(void)snprintf(footer, sizeof(footer),
	    "%.1f s of %.1f, %s, %zu operations, %zu open\n", (double)now / 1e9,
	    (double)run->recording.end_ns / 1e9, name_phase(run),
	    run->recording.ops_cnt, run->open_cnt);
	(void)strlcat(chart, footer, sizeof(chart));
	progress_show_chart(chart);
}
