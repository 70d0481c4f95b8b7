/*
 * plot: a picture that gnuplot(1) draws, with a legend and a caption, as
 * part of a page.
 *
 * Colours are those of a light page; the page's style turns them for a dark
 * one.  Errors end the program, except that a plot which gnuplot fails to draw
 * is left out.
 */
#ifndef CMD_CAP_DEMO_SHOW_PLOT_H
#define CMD_CAP_DEMO_SHOW_PLOT_H

#include <stdbool.h>
#include <stdio.h>

#include "lib/base/buf.h"

struct plot {				/* zeroed: nothing yet */
	struct buf script;		/* axes and data */
	struct buf series;		/* what the plot command draws */
	struct buf legend;		/* HTML */
};

enum plot_mark { PLOT_LINE, PLOT_DASHED, PLOT_DOTTED, PLOT_LINKED, PLOT_CIRCLE,
    PLOT_CROSS, PLOT_BOX };

/* Exits unless gnuplot is there and works. */
void	plot_check(void);

/* Axes with these names, units included. */
void	plot_begin(struct plot *p, const char *name, const char *x,
	    const char *y);

/* More of the script: settings, data blocks. */
void	plot_put(struct plot *p, const char *format, ...)
	    __attribute__((format(printf, 2, 3)));

/*
 * Draw what format says, such as "$d1 using 1:2", with this mark and colour
 * (#rrggbb).  title goes into the legend; NULL: into none.
 */
void	plot_series(struct plot *p, enum plot_mark mark, const char *colour,
	    const char *title, const char *format, ...)
	    __attribute__((format(printf, 5, 6)));

/* The picture, unless it has no series; then p is empty again. */
void	plot_end(struct plot *p, FILE *f, const char *caption);

/* Was a plot left out because gnuplot failed? */
bool	plot_failed(void);

#endif /* CMD_CAP_DEMO_SHOW_PLOT_H */
