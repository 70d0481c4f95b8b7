/*
 * missing_results: when the output of -k or --into is not whole, say how many
 * results are missing, why, and what to type; see qpop-output(7).
 *
 * Each reason is said once a run, and none with -q.  No exit status depends on
 * this file.  A reason that cron meets in correct use, such as a delayed
 * message or a rotated file, is said only at a terminal.  With -v, those that
 * concern earlier runs are said everywhere.
 *
 * Errors:  If the queue cannot be read, nothing is said.
 */
#ifndef CMD_QPOP_MISSING_RESULTS_H
#define CMD_QPOP_MISSING_RESULTS_H

#include "qpop.h"

struct memo_findings;

/* Before any output: results of earlier runs that standard output lacks. */
void	missing_report_stdout(const struct consumer *consumer);

/* The same for the file of --into.  The argument is the struct consumer. */
void	missing_report_file(const void *arg,
	    const struct memo_findings *findings);

/* How long a retry may stop all new jobs before the user is told. */
#define MISSING_STALL_NS	INT64_C(10000000000)

/*
 * All output has waited that long for a retry of the message seq, and no new
 * job could start.  qpop has taken in_hand messages, this one included.
 * is_endless says that the message will never run out of tries.
 */
void	missing_report_stall(const struct consumer *consumer, uint64_t seq,
	    uint64_t in_hand, bool is_endless);

/* This run has made so many dead letters. */
void	missing_add_dead_letters(uint64_t cnt);

/* Return the end of the advice to run qpop again: -f, unless it was given. */
const char *missing_suggest_following(const struct options *options);

/* After advice to run qpop again: warn, once, that ">" would empty the file. */
void	missing_advise_appending(const struct options *options);

/* After the last acknowledgement: what is left.  status is that of qpop. */
void	missing_report_end(const struct consumer *consumer, int status);

#endif /* CMD_QPOP_MISSING_RESULTS_H */
