/* plot: see plot.h. */

#include "plot.h"

#include <sys/mman.h>
#include <sys/wait.h>

#include <err.h>
#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/cap-demo/base/signals.h"
#include "lib/base/exits.h"
#include "lib/proc/child.h"

#define SVG_MAX		(8U << 20)	/* bytes of one plot */

/* How gnuplot draws a mark, and how the legend does. */
static const struct { const char *gnuplot, *css, *sign; } marks[] = {
	[PLOT_LINE] = { "with lines lw 2 dt 1", "solid", NULL },
	[PLOT_DASHED] = { "with lines lw 2 dt 2", "dashed", NULL },
	[PLOT_DOTTED] = { "with lines lw 2 dt 3", "dotted", NULL },
	[PLOT_LINKED] = { "with linespoints lw 2 pt 7 ps 0.5", "solid", NULL },
	[PLOT_CIRCLE] = { "with points pt 6 ps 0.5", NULL, "&#9675;" },
	[PLOT_CROSS] = { "with points pt 2 ps 0.5", NULL, "&#10005;" },
	[PLOT_BOX] = { "", NULL, "&#9632;" },
};

static bool failed;

/* What gnuplot makes of the script: its exit status. */
static int
gnuplot(const struct buf *script, struct buf *out)
{
	char name[] = "gnuplot", dash[] = "-", *argv[] = { name, dash, NULL };
	int in = memfd_create("script", MFD_CLOEXEC), status;
	int result = memfd_create("plot", MFD_CLOEXEC);
	struct child_fd fds[] = { { in, STDIN_FILENO },
	    { result, STDOUT_FILENO } };
	struct child_plan plan = { .argv = argv, .fds = fds, .fds_cnt = 2,
	    .foreground = child_foreground() };
	ssize_t got;
	pid_t pid;

	if (in == -1 || result == -1 || write(in, script->data, script->len) !=
	    (ssize_t)script->len || lseek(in, 0, SEEK_SET) == -1 ||
	    (pid = child_start(&plan)) == -1)
		err(EX_OSERR, "cannot start gnuplot");
	if (pid == 0)
		return child_status_of(errno);
	do {
		if (signal_caught != 0)
			child_signal(pid, SIGKILL);
	} while (waitpid(pid, &status, 0) == -1 && errno == EINTR);
	if (lseek(result, 0, SEEK_SET) == -1)
		err(EX_OSERR, "cannot read the output of gnuplot");
	do {
		if (buf_reserve(out, 65536) == -1)
			err(EX_OSERR, NULL);
		got = read(result, out->data + out->len, 65536);
		out->len += got > 0 ? (size_t)got : 0;
	} while (got > 0 && out->len < SVG_MAX);
	(void)close(in);
	(void)close(result);
	return child_shell_status(status);
}

void
plot_check(void)
{
	struct buf script = { 0 }, out = { 0 };
	int rc;

	if (buf_put_str(&script, "set terminal svg\n") == -1)
		err(EX_OSERR, NULL);
	rc = gnuplot(&script, &out);
	buf_release(&script);
	buf_release(&out);
	if (rc == EX_NOTFOUND)
		errx(EX_UNAVAILABLE, "--report needs gnuplot (Debian: "
		    "gnuplot-nox)");
	if (rc != 0)
		errx(EX_UNAVAILABLE,
		    "--report: gnuplot is installed, but fails when it is run");
}

/* --- a plot -------------------------------------------------------------- */

__attribute__((format(printf, 2, 0))) static void
put(struct buf *b, const char *format, va_list ap)
{
	char line[1024];
	int len = vsnprintf(line, sizeof(line), format, ap);

	if (len < 0 || (size_t)len >= sizeof(line) || buf_put(b, line,
	    (size_t)len) == -1)
		err(EX_OSERR, NULL);
}

void
plot_put(struct plot *p, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	put(&p->script, format, ap);
	va_end(ap);
}

void
plot_begin(struct plot *p, const char *name, const char *x, const char *y)
{
	plot_put(p, "set terminal svg size 440,270 dynamic "
	    "font 'sans-serif,13' name '%s' background '#ffffff'\n", name);
	plot_put(p, "set grid lc rgb '#dddddd'\nset border 3\n"
	    "set tics nomirror\nunset key\nset xlabel '%s'\n"
	    "set ylabel '%s'\n", x, y);
}

void
plot_series(struct plot *p, enum plot_mark mark, const char *colour,
    const char *title, const char *format, ...)
{
	va_list ap;
	int rc = buf_put_str(&p->series, p->series.len == 0 ? "plot " : ", ");

	va_start(ap, format);
	put(&p->series, format, ap);
	va_end(ap);
	if (rc == 0)
		rc = buf_printf(&p->series, " %s lc rgb '%s'",
		    marks[mark].gnuplot, colour);
	if (rc == 0 && title != NULL && marks[mark].css != NULL)
		rc = buf_printf(&p->legend, "<span><i style=\"border-top:3px "
		    "%s %s\"></i>%s</span> ", marks[mark].css, colour, title);
	else if (rc == 0 && title != NULL)
		rc = buf_printf(&p->legend, "<span><b style=\"color:%s\">%s"
		    "</b>%s</span> ", colour, marks[mark].sign, title);
	if (rc == -1)
		err(EX_OSERR, NULL);
}

/* The plot, in out; NULL if gnuplot failed. */
static const char *
draw_svg(struct plot *p, struct buf *out)
{
	int rc;

	if (buf_put(&p->script, p->series.data, p->series.len) == -1 ||
	    buf_put_byte(&p->script, '\n') == -1)
		err(EX_OSERR, NULL);
	rc = gnuplot(&p->script, out);
	if (buf_put_byte(out, '\0') == -1)
		err(EX_OSERR, NULL);
	return rc == 0 ? strstr((char *)out->data, "<svg") : NULL;
}

void
plot_end(struct plot *p, FILE *f, const char *caption)
{
	struct buf out = { 0 };

	if (p->series.len > 0) {
		const char *svg = draw_svg(p, &out);

		failed |= svg == NULL;
		if (svg == NULL)
			fputs("<p>gnuplot could not draw this plot.</p>\n", f);
		else
			fprintf(f, "<figure><div class=plot>%s<p class=legend>"
			    "%.*s</p></div><figcaption>%s</figcaption>"
			    "</figure>\n", svg, (int)p->legend.len,
			    p->legend.data, caption);
	}
	buf_release(&out);
	buf_release(&p->script);
	buf_release(&p->series);
	buf_release(&p->legend);
}

bool
plot_failed(void)
{
	return failed;
}
