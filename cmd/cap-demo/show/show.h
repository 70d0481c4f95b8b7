/* show: print a recording and its results as text, JSON or an HTML report. */
#ifndef CMD_CAP_DEMO_SHOW_SHOW_H
#define CMD_CAP_DEMO_SHOW_SHOW_H

#include <stdio.h>

#include "cmd/cap-demo/judge/delay_sweep.h"
#include "cmd/cap-demo/judge/judge.h"

void	show_text(const struct recording *recording,
	    const struct results *results);
void	show_json(const struct recording *recording,
	    const struct results *results);
/* Print the last line of JSON, once the exit status is known. */
void	show_json_end(const struct recording *recording,
	    const struct results *results);
/* Print how many operations were answered too late, or were never started. */
void	show_late_and_skipped(FILE *out, const struct recording *recording,
    const struct results *results);
/*
 * Print the cut links, whether the nodes converged, the verdicts, and the
 * effect of any option that breaks an assumption.
 */
void	show_findings(FILE *out, const struct recording *recording,
    const struct results *results);
/* Print the get and put commands that the user gave to probe. */
void	show_probe_commands(FILE *out, const struct options *options);

/* Before the run, exit if the report or a history could not be written. */
void	report_validate_output_paths(const struct options *options);
/* Write the HTML report.  On failure, warn and set results->status. */
void	report_write(const struct recording *recording,
	    struct results *results);

/*
 * Open and close an HTML report, whose body the caller writes in between.  On
 * failure they warn and set *status, and report_begin() returns NULL.
 */
FILE	*report_begin(const struct options *options, const char *title,
	    int *status);
void	report_end(const struct options *options, FILE *out, int *status);

/* --- latency_bars.c ------------------------------------------------------- */

/* Print latency and stale reads against delay, in at most 14 lines. */
void	bars_print(const struct options *options, const struct sweep *sweep);

/* --- cost_summary.c ------------------------------------------------------- */

/* Print a table of what each level refused, served stale and lost. */
void	costs_print(const struct recording *recording,
	    const struct results *results);

/* --- report_plots.c ------------------------------------------------------- */

void	plots_write(FILE *out, const struct recording *recording,
    const struct results *results);

/* --- pacelc_results.c ----------------------------------------------------- */

void	pacelc_print_text(const struct options *options,
	    const struct sweep *sweep);
void	pacelc_print_json(const struct options *options,
	    const struct sweep *sweep);
void	pacelc_write_report(const struct options *options,
	    const struct sweep *sweep, int *status);

#endif /* CMD_CAP_DEMO_SHOW_SHOW_H */
