/*
 * overview_plot: the layout that the parts of the picture of a run share.  All
 * lengths are pixels.
 */
#ifndef CMD_LINCHECK_SHOW_OVERVIEW_PLOT_H
#define CMD_LINCHECK_SHOW_OVERVIEW_PLOT_H

#include <math.h>

#include "inside.h"

#define CELL		2
#define COLUMNS		420
#define LEFT		84
#define WIDTH		(LEFT + COLUMNS * CELL + 26)
#define TOP		38		/* The first lane begins here. */
#define LINE		14
#define LANE_NAME_X	8
#define LETTER_WIDTH	7

#define LANE_ROWS	48		/* A lane is this many cells high. */
/* The last of these lanes is shared by all further nodes. */
#define LANES_MAX	9
#define OTHERS		"all others"
#define NAME_MAX_LEN	60

#define BAND_STYLE	"fill=\"#7b68a8\" fill-opacity=\"0.16\""

struct lane {
	char name[NAME_MAX_LEN + sizeof("...")];
	/* The rows of text above the dots, for its name and faults' labels. */
	int head_rows;
	uint8_t cells[LANE_ROWS][COLUMNS];
};

struct overview {
	const struct report *report;
	FILE *out;
	struct summary summary;
	struct lane lanes[LANES_MAX];
	int lanes_cnt;
	/* For each value id of a process, its lane plus 1, or 0. */
	uint8_t *lane_of_process;
	/* All latencies lie between 10^low and 10^high. */
	int low, high;
};

static inline double
run_duration(const struct overview *view)
{
	const struct summary *run = &view->summary;

	return fmax((double)run->until - (double)run->from, 1);
}

static inline int
column_of_time(const struct overview *view, int64_t time)
{
	double share = ((double)time - (double)view->summary.from) /
	    run_duration(view);

	return (int)(fmin(fmax(share, 0), 1) * (COLUMNS - 1));
}

static inline int
x_of_column(int column)
{
	return LEFT + column * CELL;
}

static inline int
lane_header_height(const struct lane *lane)
{
	return lane->head_rows * LINE + 8;
}

static inline int
top_of_lane(const struct overview *view, int lane)
{
	int y = TOP;

	for (int i = 0; i < lane; i++)
		y += lane_header_height(&view->lanes[i]) + LANE_ROWS * CELL +
		    LINE / 2;
	return y;
}

/* Give each lane the rows that the labels of its faults need. */
void	fault_bands_reserve_label_rows(struct overview *view);

/*
 * Draw each fault as a band over the lanes of its victims.  Return the number
 * of faults whose label did not fit.
 */
size_t	fault_bands_draw(const struct overview *view);

#endif /* CMD_LINCHECK_SHOW_OVERVIEW_PLOT_H */
