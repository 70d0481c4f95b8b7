/*
 * progress: draw a progress line on the terminal of standard error.
 *
 * Programs only format their text.  This module decides whether to draw it: on
 * a terminal that can erase a line, in the foreground, and not after ^S.  If
 * standard output is a pipe, nothing is drawn, because its reader may use the
 * terminal.  The text is ASCII, and is cut to the terminal's width.
 *
 * standard_streams() arranges that stdio's stderr, and so warn(3), erases the
 * line first.  Without progress_enable(), nothing is drawn.
 *
 * Threads: one thread draws; any thread may print diagnostics.
 */
#ifndef LIB_CLI_PROGRESS_H
#define LIB_CLI_PROGRESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/clock.h"

#define PROGRESS_TEXT_MAX	200U

/* The line is first due a second from now, and then every gap_ns. */
void	progress_enable(int64_t gap_ns);
bool	progress_is_enabled(void);

/* Return when progress_show() should next be called, or MONO_NEVER. */
struct mono progress_deadline(void);
bool	progress_is_due(void);

/* Return the number of characters that fit into the progress line. */
size_t	progress_width(void);

void	progress_show(const char *format, ...)
	    __attribute__((format(printf, 1, 2)));

/* Call this before printing whole lines to stdout, and when the work ends. */
void	progress_erase(void);

/* Call this before writing these bytes to the terminal with write(2). */
void	progress_erase_before_output(const void *data, size_t len);

/* Draw the line again if other output has erased it. */
void	progress_restore(void);

/*
 * Draw several lines, each with its newline, over those of the previous call.
 * They are never erased: after other output, the next chart begins below it.
 */
void	progress_show_chart(const char *lines);

/*
 * Is fd a terminal that can erase a line, with this process in the foreground?
 * A view that redraws standard output asks this.
 */
bool	progress_owns_terminal(int fd);

/* Is fd the controlling terminal, with another job in the foreground? */
bool	progress_is_in_background(int fd);

#endif /* LIB_CLI_PROGRESS_H */
