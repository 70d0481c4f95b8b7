/* show: print a verdict as text, as JSON, as a picture or as a web page. */
#ifndef CMD_LINCHECK_SHOW_SHOW_H
#define CMD_LINCHECK_SHOW_SHOW_H

#include <stdio.h>

#include "cmd/lincheck/history/faults/experiment_record.h"
#include "cmd/lincheck/judge/verdict.h"

struct report {
	const char *file, *format;
	const struct op_history *history;
	const struct verdict *verdict;
	const struct faults *faults;
	/* The facts about the run, or NULL outside lincheck run. */
	const struct experiment *experiment;
	const char *command;	/* lincheck's own command line, shell-quoted. */
	/*
	 * Print units after times.  Only the web page does so, because scripts
	 * expect bare numbers.
	 */
	bool names_units;
};

/* This is the type of all functions that write a report or a part of it. */
typedef void report_writer(const struct report *report, FILE *out);

/* Print the explanation that follows the verdict's first line. */
void	report_text(const struct report *report, FILE *out);
/* Print the order of operations that the judge found, for -v. */
void	report_valid_order(const struct report *report, FILE *out);
/* Print the whole report as one line of JSON. */
void	report_json(const struct report *report, FILE *out);

/* Print a line each for the operations, the faults, the verdict, the items. */
void	summary_print(const struct report *report, FILE *out);

/* Print a row for each fault of a run's nemesis. */
void	fault_table_print(const struct report *report, FILE *out);
void	fault_table_print_with_files(const struct report *report, FILE *out);

/*
 * Print a part of the table.  victims_len is the width of the victims' column.
 */
void	fault_table_print_heading(size_t victims_len, FILE *out);
void	fault_table_print_row(const struct report *report,
	    const struct injection *injection, size_t victims_len, FILE *out);
void	fault_table_print_damaged_files(const struct injection *injection,
	    FILE *out);

/* Print a violation in one line, with its anomaly and its time of day. */
void	summary_print_violation(const struct report *report, FILE *out);

/* Print the name of a file; a terminal does not get control characters. */
void	print_safe_file_name(const char *name, FILE *out);

/* Call a function with the text of each warning about the verdict. */
typedef void warning_handler(const char *text, void *arg);
void	warnings_for_each(const struct report *report, warning_handler *handle,
	    void *arg);

/* Write the picture of --svg, or the web page of --report. */
void	page_write_proof_svg(const struct report *report, FILE *out);
void	page_write_html(const struct report *report, FILE *out);

#endif /* CMD_LINCHECK_SHOW_SHOW_H */
