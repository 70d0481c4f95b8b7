/*
 * log_grid: format the last entries of each node's log as a row of text, with a
 * column for each index.  A cell shows the entry's term, in brackets if the
 * node knows that the entry is committed.
 */
#ifndef CMD_RAFTCTL_MONITOR_LOG_GRID_H
#define CMD_RAFTCTL_MONITOR_LOG_GRID_H

#include "node_state_samples.h"

#define LOG_GRID_ROW_MAX	512

struct log_grid {
	uint64_t first, last;	/* The range of log indexes that are shown. */
	int term_width;
};

/*
 * Choose as many indexes as fit into width, up to the end of the longest log.
 */
struct log_grid	log_grid_choose_columns(const struct samples *samples,
			    int width);
void	log_grid_format_heading(const struct log_grid *grid,
	    char row[LOG_GRID_ROW_MAX]);
void	log_grid_format_row(const struct log_grid *grid,
	    const struct sample *node, char row[LOG_GRID_ROW_MAX]);

#endif /* CMD_RAFTCTL_MONITOR_LOG_GRID_H */
