/*
 * missing_results: when the output of -k or --into is not whole, say how many
 * results are missing, why, and what to type; see qpop-output(7).
 *
 * Each reason is reported once a run, and none with -q.  No exit status depends
 * on this file.  A reason that cron meets in correct use, such as a delayed
 * message or a rotated file, is reported only at a terminal.  With -v, those
 * that concern earlier runs are reported everywhere.
 *
 * Errors:  If the queue cannot be read, nothing is reported.
 */
#ifndef CMD_QPOP_MISSING_RESULTS_H
#define CMD_QPOP_MISSING_RESULTS_H

#include "qpop.h"

struct memo_findings;

/* Before any output, warn if stdout lacks the results of earlier runs. */
void	missing_warn_of_new_stdout(const struct consumer *consumer);

/* Warn if the file of --into lacks results.  arg is the struct consumer. */
void	missing_warn_of_into_file(const void *arg,
	    const struct memo_findings *findings);

/* qpop warns when a retry has stopped all new jobs for this long. */
#define MISSING_STALL_NS	INT64_C(10000000000)

/*
 * Warn that all output has waited for a retry of the message seq, and no new
 * job could start.  qpop has taken in_hand messages, this one included.
 * is_endless says that the message will never run out of tries.
 */
void	missing_report_stall(const struct consumer *consumer, uint64_t seq,
	    uint64_t in_hand, bool is_endless);

/* Count dead letters that this run has made. */
void	missing_count_dead_letters(uint64_t cnt);

/* Return the end of the advice to run qpop again: -f, unless it was given. */
const char *missing_follow_option_hint(const struct options *options);

/* After advice to run qpop again: warn, once, that ">" would empty the file. */
void	missing_advise_appending(const struct options *options);

/*
 * After the last acknowledgement, report the results that are missing.  status
 * is qpop's exit status.
 */
void	missing_report_end(const struct consumer *consumer, int status);

#endif /* CMD_QPOP_MISSING_RESULTS_H */
