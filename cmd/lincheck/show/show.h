/* show: print a verdict as text, as JSON, as a picture or as a web page. */
#ifndef CMD_LINCHECK_SHOW_SHOW_H
#define CMD_LINCHECK_SHOW_SHOW_H

#include <stdio.h>

#include "cmd/lincheck/history/faults/experiment.h"
#include "cmd/lincheck/judge/verdict.h"

struct report {
	const char *file, *format;
	const struct op_history *h;
	const struct verdict *verdict;
	const struct faults *faults;
	const struct experiment *experiment;	/* NULL unless it is a run. */
	const char *command;		/* The line of lincheck, for a shell. */
	bool names_units;		/* Scripts expect bare numbers. */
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
void	fault_table_print(const struct report *p, FILE *out);
void	fault_table_print_with_files(const struct report *p, FILE *out);

/* Print a part of that table, with room for so many bytes of victims. */
void	fault_table_print_heading(size_t victims_len, FILE *out);
void	fault_table_print_row(const struct report *p,
	    const struct injection *injection, size_t victims_len, FILE *out);
void	fault_table_print_undone(const struct injection *injection, FILE *out);

/* Print a no in one line, with its anomaly and its time of day. */
void	summary_print_violation(const struct report *p, FILE *out);

/* Print the name of a file; a terminal does not get control characters. */
void	report_file_name(const char *name, FILE *out);

/* Pass on a sentence for each thing that weakens the verdict. */
typedef void warning_taker(const char *text, void *arg);
void	warnings_each(const struct report *p, warning_taker *take, void *arg);

/* The files of --svg and --report. */
void	page_proof_svg(const struct report *p, FILE *out);
void	page_html(const struct report *p, FILE *out);

#endif /* CMD_LINCHECK_SHOW_SHOW_H */
