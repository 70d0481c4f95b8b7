/* live_report: show each fault and the first violation while a run goes on. */
#ifndef CMD_LINCHECK_RUN_LIVE_REPORT_H
#define CMD_LINCHECK_RUN_LIVE_REPORT_H

#include "cmd/lincheck/check/check.h"
#include "cmd/lincheck/run/drive/drive.h"

struct live_report {
	/* The caller sets these, and zeroes the rest. */
	const struct options *judging;
	const struct drive *drive;
	const struct recorder *recorder;
	/* Print the rows on standard error, and not only in the log. */
	bool shows_rows;

	bool has_announced;
	struct mono next_judging;
};

/* Log the newest fault of the experiment, and announce a first violation. */
void	live_report_fault(void *arg);

#endif /* CMD_LINCHECK_RUN_LIVE_REPORT_H */
