/*
 * orchestrate: carry out a run from its load to its verdict.
 *
 * Layout:  nemesis/ makes the faults, drive/ runs the clients, and workload/
 *          chooses their operations.  live_report.c shows the run as it goes.
 */
#ifndef CMD_LINCHECK_RUN_ORCHESTRATE_H
#define CMD_LINCHECK_RUN_ORCHESTRATE_H

#include "cmd/lincheck/check/check.h"
#include "cmd/lincheck/run/nemesis/nemesis.h"

struct run {
	struct drive_plan plan;
	bool has_nemesis;
	struct nemesis_plan nemesis;
	struct options judging;
	struct experiment experiment;
	char *workload;
	const char *model, *level;
	const char *history;		/* The argument of -o, or NULL. */
	char *node_list;		/* The plan's nodes point into it. */
};

/*
 * Run the experiment, and return the exit status.  If a signal interrupts the
 * run, the program dies of that signal instead.
 */
int	orchestrate_run(struct run *run);

#endif /* CMD_LINCHECK_RUN_ORCHESTRATE_H */
