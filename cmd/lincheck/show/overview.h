/*
 * overview: the layout that the parts of the picture of a run share.  All
 * lengths are pixels.
 */
#ifndef CMD_LINCHECK_SHOW_OVERVIEW_H
#define CMD_LINCHECK_SHOW_OVERVIEW_H

#include <math.h>

#include "inside.h"

#define CELL		2
#define COLUMNS		420
#define LEFT		84
#define WIDTH		(LEFT + COLUMNS * CELL + 26)
#define TOP		38		/* Where the first lane begins. */
#define LINE		14
#define LANE_NAME_X	8
#define LETTER_WIDTH	7

#define LANE_ROWS	48		/* cells in the height of a lane */
#define LANES_MAX	9		/* The last takes all further nodes. */
#define OTHERS		"all others"
#define NAME_MAX_LEN	60

#define SHADE_STYLE	"fill=\"#7b68a8\" fill-opacity=\"0.16\""

struct lane {
	char name[NAME_MAX_LEN + sizeof("...")];
	int head_rows;			/* for its name and those of faults */
	uint8_t cells[LANE_ROWS][COLUMNS];
};

struct overview {
	const struct report *report;
	FILE *out;
	struct summary summary;
	struct lane lanes[LANES_MAX];
	int lanes_cnt;
	uint8_t *lane_of_process;	/* by value id: its lane + 1, or 0 */
	int low, high;			/* The decades of all latencies. */
};

static inline double
run_length(const struct overview *view)
{
	const struct summary *run = &view->summary;

	return fmax((double)run->until - (double)run->from, 1);
}

static inline int
column_of_time(const struct overview *view, int64_t time)
{
	double share = ((double)time - (double)view->summary.from) /
	    run_length(view);

	return (int)(fmin(fmax(share, 0), 1) * (COLUMNS - 1));
}

static inline int
x_of_column(int column)
{
	return LEFT + column * CELL;
}

static inline int
height_of_head(const struct lane *lane)
{
	return lane->head_rows * LINE + 8;
}

static inline int
top_of_lane(const struct overview *view, int lane)
{
	int y = TOP;

	for (int i = 0; i < lane; i++)
		y += height_of_head(&view->lanes[i]) + LANE_ROWS * CELL +
		    LINE / 2;
	return y;
}

/* Give each lane the rows that the labels of its faults need. */
void	shades_make_room(struct overview *view);

/* Shade the faults in the lanes of their victims.  Counts unlabelled ones. */
size_t	shades_draw(const struct overview *view);

#endif /* CMD_LINCHECK_SHOW_OVERVIEW_H */
