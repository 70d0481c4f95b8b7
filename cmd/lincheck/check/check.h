/* check: read a history, have it judged, and show the verdict. */
#ifndef CMD_LINCHECK_CHECK_CHECK_H
#define CMD_LINCHECK_CHECK_CHECK_H

#include <stdio.h>

#include "cmd/lincheck/common/out_of_memory.h"
#include "cmd/lincheck/history/faults/experiment_record.h"
#include "cmd/lincheck/judge/choose_judge.h"

struct options {
	struct hist_conf hist;
	struct question question;
	const char *init, *svg, *report, *faults;
	char *command;		/* lincheck's own command line, shell-quoted. */
	int64_t wait_ns;
	bool quiet, verbose, json, has_many_files;
	bool explains_waits;		/* Report that a long search goes on. */
	/* Only lincheck run sets the remaining members. */
	struct experiment *experiment;
	struct verdict_doubts doubts;
	/* The terminal has already shown each fault as it ended. */
	bool omits_fault_table;
	/* If set, this copy of the history is read instead of the file. */
	FILE *copy;
	bool lacks_beginning;		/* The copy has only the last lines. */
};

void	options_init(struct options *options);

/* These two end the program if text, the argument of an option, is wrong. */
void	options_set_level(struct options *options, const char *text);
void	options_set_model(struct options *options, const char *text);

/* Return the prefix and the quoted words, as a malloc'd line for a shell. */
char	*options_quote_command(const char *prefix, char *const *words);

/* End the program if --report names the history itself. */
void	options_refuse_history_as_report(const struct options *options,
	    const char *history);

/* Read, judge and report one file; returns the exit status. */
int	judge_and_report_file(const struct options *options, const char *name);

/*
 * Judge the history of a run from fd, and print nothing.  Returns a malloc'd
 * line that names a violation, or NULL.
 */
char	*check_for_violation(const struct options *options, int fd);

#endif /* CMD_LINCHECK_CHECK_CHECK_H */
