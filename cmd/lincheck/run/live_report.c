/* live_report: see live_report.h. */

#include "live_report.h"

#include <sys/param.h>

#include <stdlib.h>
#include <string.h>

#include "cmd/lincheck/show/show.h"

#define VICTIMS_LEN_MAX	30	/* A longer list shifts its row. */
#define SEARCH_NS	(500 * NUM_NS_PER_MS)
#define REST_FACTOR	10	/* The load rests while we judge. */

/* The rows come one by one, so there is room for all nodes. */
static size_t
measure_victims(const struct drive_plan *plan)
{
	size_t len = plan->nodes_cnt - 1;

	for (size_t i = 0; i < plan->nodes_cnt; i++)
		len += strlen(plan->nodes[i]);
	return MIN(len, VICTIMS_LEN_MAX);
}

static void
print_newest_row(const struct follower *follower, FILE *out)
{
	const struct experiment *experiment = follower->judging->experiment;
	const struct report report = { .experiment = experiment };
	size_t victims_len = measure_victims(follower->drive->plan);
	size_t newest = experiment->strikes_cnt - 1;

	if (newest == 0)
		strikes_print_heading(victims_len, out);
	strikes_print_row(&report, &experiment->strikes[newest], victims_len,
	    out);
	strikes_print_undone(&experiment->strikes[newest], out);
	(void)fflush(out);
}

static void
announce_violation(struct follower *follower, const char *violation)
{
	const struct recorder *recorder = follower->recorder;

	fprintf(recorder->log, "lincheck: %s\n", violation);
	(void)fflush(recorder->log);
	if (!follower->judging->quiet)
		warnx("%s: %s; the run goes on", recorder->history_path,
		    violation);
	follower->has_announced = true;
}

/* Errors do not matter here, because the whole history is judged at the end. */
static void
judge_so_far(struct follower *follower)
{
	struct options judging = *follower->judging;
	struct mono start = mono_now();
	FILE *history = drive_copy_history(follower->drive, 0);
	char *violation;

	if (history == NULL)
		return;
	judging.wait_ns = MIN(judging.wait_ns, SEARCH_NS);
	violation = check_for_violation(&judging, fileno(history));
	(void)fclose(history);
	if (violation != NULL)
		announce_violation(follower, violation);
	free(violation);
	follower->next_judging = mono_after(REST_FACTOR *
	    (mono_now().ns - start.ns));
}

void
follow_strike(void *arg)
{
	struct follower *follower = arg;
	const struct drive *drive = follower->drive;

	print_newest_row(follower, follower->recorder->log);
	if (follower->shows_rows)
		print_newest_row(follower, stderr);
	if (drive->plan->workload.type->is_judged_after_faults &&
	    !follower->has_announced && !drive_is_aborted(drive) &&
	    mono_passed(follower->next_judging))
		judge_so_far(follower);
}
