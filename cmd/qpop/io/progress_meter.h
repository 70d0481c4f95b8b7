/*
 * progress_meter: the text of the progress line, which shows how the jobs go.
 * lib/cli/progress.h says when it is due, and draws it.
 */
#ifndef CMD_QPOP_IO_PROGRESS_METER_H
#define CMD_QPOP_IO_PROGRESS_METER_H

#include <stdint.h>

/* These are numbers of messages. */
struct meter_counts {
	uint64_t done;
	uint64_t running;
	uint64_t failed;	/* They are dead, or wait for a retry. */
	uint64_t left;		/* In the queue or in the reorder buffer. */
};

void	meter_start(void);
void	meter_show(const struct meter_counts *counts);

#endif /* CMD_QPOP_IO_PROGRESS_METER_H */
