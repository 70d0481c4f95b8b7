/*
 * log_grid: the ends of the logs as rows of text, with a column for each index.
 * A cell has the term of its entry, in brackets if the node knows it committed.
 */
#ifndef CMD_RAFTCTL_MONITOR_LOG_GRID_H
#define CMD_RAFTCTL_MONITOR_LOG_GRID_H

#include "samples.h"

#define ENTRIES_ROW_MAX	512

struct entry_grid {
	uint64_t first, last;	/* the indexes that have a column */
	int term_width;
};

/* The grid ends with the longest log, and fits into width with its legend. */
struct entry_grid	entries_choose_grid(const struct board *board,
			    int width);
void	entries_format_heading(const struct entry_grid *grid,
	    char row[ENTRIES_ROW_MAX]);
void	entries_format_row(const struct entry_grid *grid,
	    const struct sample *node, char row[ENTRIES_ROW_MAX]);

#endif /* CMD_RAFTCTL_MONITOR_LOG_GRID_H */
