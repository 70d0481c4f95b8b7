/*
 * progress_report: tell a person at a terminal how the jobs go, and how they
 * went.
 */
#ifndef CMD_QPOP_RUN_PROGRESS_REPORT_H
#define CMD_QPOP_RUN_PROGRESS_REPORT_H

#include "cmd/qpop/run/delivery/input_queues.h"
#include "cmd/qpop/run/output/reorder_buffer.h"

/* Enable the progress line, unless the jobs' output could mix with it. */
void	report_start_progress_meter(const struct options *options);

/* Bring the progress line up to date, if that is due. */
void	report_progress(const struct input_queues *inputs,
	    const struct reorder_buffer *reorder);

/* After the first signal, report that qpop waits for busy_cnt commands. */
void	report_interrupt(const struct options *options, size_t busy_cnt);

/*
 * After source_sync_at_exit(), report the remaining jobs and how to run them.
 */
void	report_summary(const struct input_queues *inputs, bool halted);

#endif /* CMD_QPOP_RUN_PROGRESS_REPORT_H */
