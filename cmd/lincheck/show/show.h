/* show: print a verdict as text, as JSON, as a picture or as a web page. */
#ifndef CMD_LINCHECK_SHOW_SHOW_H
#define CMD_LINCHECK_SHOW_SHOW_H

#include <stdio.h>

#include "cmd/lincheck/faults/experiment.h"
#include "cmd/lincheck/verdict/verdict.h"

struct report {
	const char *file, *format;
	const struct op_history *h;
	const struct verdict *verdict;
	const struct faults *faults;
	const struct experiment *experiment;	/* NULL unless it is a run. */
};

/* The form of all functions that write a report or a part of it. */
typedef void report_writer(const struct report *p, FILE *out);

/* Print what the word of the verdict leaves out. */
void	report_text(const struct report *p, FILE *out);
void	report_order(const struct report *p, FILE *out);
void	report_json(const struct report *p, FILE *out);

/* Print a line each for the operations, the faults, the verdict, the items. */
void	summary_print(const struct report *p, FILE *out);

/* Print a row for each fault of a run's nemesis. */
void	strikes_print(const struct report *p, FILE *out);

/* Pass on a sentence for each thing that weakens the verdict. */
typedef void warning_taker(const char *text, void *arg);
void	warnings_each(const struct report *p, warning_taker *take, void *arg);

/* The files of --svg and --report. */
void	page_proof_svg(const struct report *p, FILE *out);
void	page_html(const struct report *p, FILE *out);

#endif /* CMD_LINCHECK_SHOW_SHOW_H */
