/* progress: draw and erase a progress line without disturbing other output. */

#include "progress.h"

#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/stat.h>

#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/num.h"

#define ERASE_LINE	"\r\033[K"
#define FIRST_DRAW_NS	NUM_NS_PER_S	/* Short work stays silent. */
#define USUAL_COLUMNS	80U
#define MARGIN		3U	/* The echo of ^C must not wrap the line. */

static struct {
	bool enabled;
	int64_t gap_ns;
	struct mono draw_at;
	char text[PROGRESS_TEXT_MAX];
	atomic_bool visible;
	atomic_bool in_mid_line;	/* Other output lacks its newline. */
	/* The height of the chart that is just above the cursor. */
	atomic_uint chart_lines;
} progress;

bool
progress_owns_terminal(int fd)
{
	const char *terminal_type = getenv("TERM");

	if (terminal_type == NULL || strcmp(terminal_type, "dumb") == 0)
		return false;
	return tcgetpgrp(fd) == getpgrp();
}

bool
progress_is_in_background(int fd)
{
	pid_t foreground = tcgetpgrp(fd);

	return foreground != -1 && foreground != getpgrp();
}

static bool
is_output_piped(void)
{
	struct stat st;

	if (fstat(STDOUT_FILENO, &st) == -1)
		return true;
	return S_ISFIFO(st.st_mode) || S_ISSOCK(st.st_mode);
}

/*
 * A shell without job control leaves "command &" in the foreground process
 * group, but starts it with SIGQUIT ignored.
 */
static bool
is_background_job_of_script(void)
{
	struct sigaction action;

	return sigaction(SIGQUIT, NULL, &action) == 0 &&
	    action.sa_handler == SIG_IGN;
}

void
progress_enable(int64_t gap_ns)
{
	progress.enabled = isatty(STDERR_FILENO) && !is_output_piped() &&
	    !is_background_job_of_script();
	progress.gap_ns = gap_ns;
	progress.draw_at = mono_after(FIRST_DRAW_NS);
}

bool
progress_is_enabled(void)
{
	return progress.enabled;
}

struct mono
progress_deadline(void)
{
	return progress.enabled ? progress.draw_at : MONO_NEVER;
}

bool
progress_is_due(void)
{
	return progress.enabled && mono_passed(progress.draw_at);
}

size_t
progress_width(void)
{
	struct winsize size;

	if (ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == -1 || size.ws_col == 0)
		return USUAL_COLUMNS - MARGIN;
	return MAX(size.ws_col, MARGIN) - MARGIN;
}

/* Drawing must neither disturb the shell's prompt nor block after ^S. */
static bool
may_draw(void)
{
	struct pollfd terminal = { .fd = STDERR_FILENO, .events = POLLOUT };

	if (!progress.enabled || progress.in_mid_line)
		return false;
	if (!progress_owns_terminal(STDERR_FILENO)) {
		/* The shell has written below the last drawing. */
		progress.visible = false;
		progress.chart_lines = 0;
		return false;
	}
	return poll(&terminal, 1, 0) == 1;
}

static void
draw_line(void)
{
	if (!may_draw())
		return;
	(void)dprintf(STDERR_FILENO, ERASE_LINE "%.*s", (int)progress_width(),
	    progress.text);
	progress.visible = true;
}

void
progress_show(const char *format, ...)
{
	char text[PROGRESS_TEXT_MAX];
	va_list args;

	progress.draw_at = mono_after(progress.gap_ns);
	va_start(args, format);
	(void)vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	if (progress.visible && strcmp(text, progress.text) == 0)
		return;
	(void)strlcpy(progress.text, text, sizeof(progress.text));
	draw_line();
}

void
progress_restore(void)
{
	if (!progress.visible && progress.text[0] != '\0')
		draw_line();
}

void
progress_erase(void)
{
	if (progress.visible && progress_owns_terminal(STDERR_FILENO))
		(void)!write(STDERR_FILENO, ERASE_LINE, strlen(ERASE_LINE));
	progress.visible = false;
	progress.chart_lines = 0;
}

void
progress_erase_before_output(const void *data, size_t len)
{
	if (len == 0)
		return;
	progress_erase();
	progress.in_mid_line = ((const char *)data)[len - 1] != '\n';
}

void
progress_show_chart(const char *lines)
{
	const char *end;
	unsigned int old_lines;
	size_t width;

	if (!may_draw())
		return;
	width = progress_width();
	old_lines = atomic_exchange(&progress.chart_lines, 0);
	if (old_lines > 0)
		(void)dprintf(STDERR_FILENO, "\033[%uA", old_lines);
	for (; (end = strchr(lines, '\n')) != NULL; lines = end + 1) {
		size_t len = MIN((size_t)(end - lines), width);

		(void)dprintf(STDERR_FILENO, ERASE_LINE "%.*s\n", (int)len,
		    lines);
		progress.chart_lines++;
	}
}
