/* show: print a recording and its results as text, JSON or a page. */
#ifndef CMD_CAP_DEMO_SHOW_SHOW_H
#define CMD_CAP_DEMO_SHOW_SHOW_H

#include <stdio.h>

#include "cmd/cap-demo/judge/judge.h"
#include "cmd/cap-demo/judge/sweep.h"

void	show_text(const struct recording *r, const struct results *res);
void	show_json(const struct recording *r, const struct results *res);
/* Its last line, once the exit status is known. */
void	show_json_end(const struct recording *r, const struct results *res);
/* Operations that were answered too late, or not started. */
void	show_missed(FILE *f, const struct recording *r,
    const struct results *res);
/* The cut links, whether the nodes became equal, verdicts, and lessons. */
void	show_findings(FILE *f, const struct recording *r,
    const struct results *res);
void	show_commands(FILE *f, const struct options *o);	/* of probe */

/* Can what is asked for be drawn, and be written? */
void	report_check(const struct options *o);
/* If the file fails, it warns and sets res->status. */
void	report_write(const struct recording *r, struct results *res);

/*
 * A page of something else: between these it is the caller's.  If the file
 * fails, they warn and set the exit status, and report_begin() returns NULL.
 */
FILE	*report_begin(const struct options *o, const char *title, int *status);
void	report_end(const struct options *o, FILE *f, int *status);

/* --- bars.c ---------------------------------------------------------- */

/* Print latency and stale reads against delay, in at most 14 lines. */
void	bars_print(const struct options *options, const struct sweep *sweep);

/* --- costs.c --------------------------------------------------------- */

/* Print a table of what each level refused, served stale and lost. */
void	costs_print(const struct recording *r, const struct results *res);

/* --- plots.c --------------------------------------------------------- */

void	plots_write(FILE *f, const struct recording *r,
    const struct results *res);

/* --- pacelc.c -------------------------------------------------------- */

void	pacelc_text(const struct options *o, const struct sweep *s);
void	pacelc_json(const struct options *o, const struct sweep *s);
void	pacelc_report(const struct options *o, const struct sweep *s,
	    int *status);

#endif /* CMD_CAP_DEMO_SHOW_SHOW_H */
