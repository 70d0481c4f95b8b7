/* live_report: tell the user about a run while it goes on. */
#ifndef CMD_LINCHECK_RUN_LIVE_REPORT_H
#define CMD_LINCHECK_RUN_LIVE_REPORT_H

#include "cmd/lincheck/check/check.h"
#include "cmd/lincheck/run/drive/drive.h"

struct follower {
	/* The caller sets these, and zeroes the rest. */
	const struct options *judging;
	const struct drive *drive;
	const struct recorder *recorder;
	bool shows_rows;		/* on standard error, too */

	bool has_announced;
	struct mono next_judging;
};

/* Log the newest fault of the experiment, and announce a first violation. */
void	follow_strike(void *arg);

#endif /* CMD_LINCHECK_RUN_LIVE_REPORT_H */
