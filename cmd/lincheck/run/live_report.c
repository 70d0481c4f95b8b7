/* live_report: print each fault as it ends, and judge the history so far. */

#include "live_report.h"

#include <sys/param.h>

#include <stdlib.h>
#include <string.h>

#include "cmd/lincheck/show/show.h"

/* The victims' column is at most this wide.  A longer list shifts its row. */
#define VICTIMS_LEN_MAX	30
#define SEARCH_NS	(500 * NUM_NS_PER_MS)
/*
 * Judging pauses the load, so the next judging waits this many times as long as
 * the last one took.
 */
#define REST_FACTOR	10

/*
 * Return the width of the victims' column.  Later rows are not yet known, so it
 * has room for all nodes.
 */
static size_t
measure_victims_column(const struct drive_plan *plan)
{
	size_t len = plan->nodes_cnt - 1;

	for (size_t i = 0; i < plan->nodes_cnt; i++)
		len += strlen(plan->nodes[i]);
	return MIN(len, VICTIMS_LEN_MAX);
}

static void
print_latest_fault_row(const struct live_report *live, FILE *out)
{
	const struct experiment *experiment = live->judging->experiment;
	const struct report report = { .experiment = experiment };
	size_t victims_len = measure_victims_column(live->drive->plan);
	size_t newest = experiment->injections_cnt - 1;

	if (newest == 0)
		fault_table_print_heading(victims_len, out);
	fault_table_print_row(&report, &experiment->injections[newest],
	    victims_len, out);
	fault_table_print_damaged_files(&experiment->injections[newest], out);
	(void)fflush(out);
}

static void
announce_violation(struct live_report *live, const char *violation)
{
	const struct recorder *recorder = live->recorder;

	fprintf(recorder->log, "lincheck: %s\n", violation);
	(void)fflush(recorder->log);
	if (!live->judging->quiet)
		warnx("%s: %s; the run goes on", recorder->history_path,
		    violation);
	live->has_announced = true;
}

/* Errors do not matter here, because the whole history is judged at the end. */
static void
judge_so_far(struct live_report *live)
{
	struct options judging = *live->judging;
	struct mono start = mono_now();
	FILE *history = drive_copy_history(live->drive, 0);
	char *violation;

	if (history == NULL)
		return;
	judging.wait_ns = MIN(judging.wait_ns, SEARCH_NS);
	violation = check_for_violation(&judging, fileno(history));
	(void)fclose(history);
	if (violation != NULL)
		announce_violation(live, violation);
	free(violation);
	live->next_judging = mono_after(REST_FACTOR *
	    (mono_now().ns - start.ns));
}

void
live_report_fault(void *arg)
{
	struct live_report *live = arg;
	const struct drive *drive = live->drive;

	print_latest_fault_row(live, live->recorder->log);
	if (live->shows_rows)
		print_latest_fault_row(live, stderr);
	if (drive->plan->workload.type->is_judged_after_faults &&
	    !live->has_announced && !drive_is_aborted(drive) &&
	    mono_passed(live->next_judging))
		judge_so_far(live);
}
