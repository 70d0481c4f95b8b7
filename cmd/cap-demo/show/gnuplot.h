/*
 * gnuplot: draw a figure for the HTML report with gnuplot(1), and give it a
 * legend and a caption.
 *
 * Colours are chosen for a light page; the style sheet inverts them for a dark
 * one.  Errors end the program, except that a plot which gnuplot fails to draw
 * is left out.
 */
#ifndef CMD_CAP_DEMO_SHOW_GNUPLOT_H
#define CMD_CAP_DEMO_SHOW_GNUPLOT_H

#include <stdbool.h>
#include <stdio.h>

#include "lib/base/buf.h"

/* A plot under construction.  A zeroed one is empty. */
struct plot {
	/* gnuplot's settings and data blocks. */
	struct buf script;
	struct buf series;		/* gnuplot's final "plot" command. */
	struct buf legend;		/* The legend, in HTML. */
};

enum plot_mark { PLOT_LINE, PLOT_DASHED, PLOT_DOTTED, PLOT_LINKED, PLOT_CIRCLE,
    PLOT_CROSS, PLOT_BOX };

/* Exit unless gnuplot is installed and works. */
void	plot_require_gnuplot(void);

/* Begin a plot.  The labels of the axes include their units. */
void	plot_begin(struct plot *plot, const char *name, const char *x_label,
	    const char *y_label);

/* Append settings or data to the gnuplot script. */
void	plot_append_script(struct plot *plot, const char *format, ...)
	    __attribute__((format(printf, 2, 3)));

/*
 * Add a series, such as "$d1 using 1:2", with this mark and colour (#rrggbb).
 * Its title goes into the legend, unless it is NULL.
 */
void	plot_add_series(struct plot *plot, enum plot_mark mark,
	    const char *colour, const char *title, const char *format, ...)
	    __attribute__((format(printf, 5, 6)));

/* Write the plot as an HTML figure, unless it has no series, and empty it. */
void	plot_write_html(struct plot *plot, FILE *file, const char *caption);

/* Was a plot left out because gnuplot failed? */
bool	plot_any_failed(void);

#endif /* CMD_CAP_DEMO_SHOW_GNUPLOT_H */
