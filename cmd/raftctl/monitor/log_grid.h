/*
 * log_grid: the ends of the logs as rows of text, with a column for each index.
 * A cell has the term of its entry, in brackets if the node knows it committed.
 */
#ifndef CMD_RAFTCTL_MONITOR_LOG_GRID_H
#define CMD_RAFTCTL_MONITOR_LOG_GRID_H

#include "samples.h"

#define LOG_GRID_ROW_MAX	512

struct log_grid {
	uint64_t first, last;	/* the indexes that have a column */
	int term_width;
};

/* The grid ends with the longest log, and fits into width with its legend. */
struct log_grid	log_grid_choose_columns(const struct samples *samples,
			    int width);
void	log_grid_format_heading(const struct log_grid *grid,
	    char row[LOG_GRID_ROW_MAX]);
void	log_grid_format_row(const struct log_grid *grid,
	    const struct sample *node, char row[LOG_GRID_ROW_MAX]);

#endif /* CMD_RAFTCTL_MONITOR_LOG_GRID_H */
