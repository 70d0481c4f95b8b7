/*
 * gnuplot: build a gnuplot script, run it, and embed the SVG in the HTML
 * report.
 */

#include "gnuplot.h"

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

#define READ_LEN	65536
#define SVG_MAX		(8U << 20)	/* bytes of one plot */

/*
 * The gnuplot style of each mark, and its line style or symbol in the
 * legend.
 */
static const struct { const char *gnuplot, *css, *sign; } marks[] = {
	[PLOT_LINE] = { "with lines lw 2 dt 1", "solid", NULL },
	[PLOT_DASHED] = { "with lines lw 2 dt 2", "dashed", NULL },
	[PLOT_DOTTED] = { "with lines lw 2 dt 3", "dotted", NULL },
	[PLOT_LINKED] = { "with linespoints lw 2 pt 7 ps 0.5", "solid", NULL },
	[PLOT_CIRCLE] = { "with points pt 6 ps 0.5", NULL, "&#9675;" },
	[PLOT_CROSS] = { "with points pt 2 ps 0.5", NULL, "&#10005;" },
	[PLOT_BOX] = { "", NULL, "&#9632;" },
};

static bool any_failed;

/* Run gnuplot on the script, collect its output, and return its exit status. */
static int
run_gnuplot(const struct buf *script, struct buf *out)
{
	char name[] = "gnuplot", dash[] = "-", *argv[] = { name, dash, NULL };
	int script_fd = memfd_create("script", MFD_CLOEXEC), status;
	int svg_fd = memfd_create("plot", MFD_CLOEXEC);
	struct child_fd fds[] = { { script_fd, STDIN_FILENO },
	    { svg_fd, STDOUT_FILENO } };
	struct child_plan plan = { .argv = argv, .fds = fds, .fds_cnt = 2,
	    .foreground = child_we_own_terminal() };
	ssize_t got;
	pid_t pid;

	if (script_fd == -1 || svg_fd == -1 ||
	    write(script_fd, script->data, script->len) !=
	    (ssize_t)script->len ||
	    lseek(script_fd, 0, SEEK_SET) == -1 ||
	    (pid = child_start(&plan)) == -1)
		err(EX_OSERR, "cannot start gnuplot");
	if (pid == 0)
		return child_exec_error_status(errno);
	do {
		if (signal_caught != 0)
			child_signal(pid, SIGKILL);
	} while (waitpid(pid, &status, 0) == -1 && errno == EINTR);
	if (lseek(svg_fd, 0, SEEK_SET) == -1)
		err(EX_OSERR, "cannot read the output of gnuplot");
	do {
		if (buf_reserve(out, READ_LEN) == -1)
			err(EX_OSERR, NULL);
		got = read(svg_fd, out->data + out->len, READ_LEN);
		out->len += got > 0 ? (size_t)got : 0;
	} while (got > 0 && out->len < SVG_MAX);
	(void)close(script_fd);
	(void)close(svg_fd);
	return child_shell_status(status);
}

void
plot_require_gnuplot(void)
{
	struct buf script = { 0 }, out = { 0 };
	int rc;

	if (buf_put_str(&script, "set terminal svg\n") == -1)
		err(EX_OSERR, NULL);
	rc = run_gnuplot(&script, &out);
	buf_release(&script);
	buf_release(&out);
	if (rc == EX_NOTFOUND)
		errx(EX_UNAVAILABLE, "--report needs gnuplot (Debian: "
		    "gnuplot-nox)");
	if (rc != 0)
		errx(EX_UNAVAILABLE,
		    "--report: gnuplot is installed, but fails when it is run");
}

/* --- a plot --------------------------------------------------------------- */

__attribute__((format(printf, 2, 0))) static void
append_formatted(struct buf *out, const char *format, va_list ap)
{
	char line[1024];
	int len = vsnprintf(line, sizeof(line), format, ap);

	if (len < 0 || (size_t)len >= sizeof(line) ||
	    buf_put(out, line, (size_t)len) == -1)
		err(EX_OSERR, NULL);
}

void
plot_append_script(struct plot *plot, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	append_formatted(&plot->script, format, ap);
	va_end(ap);
}

void
plot_begin(struct plot *plot, const char *name, const char *x_label,
    const char *y_label)
{
	plot_append_script(plot, "set terminal svg size 440,270 dynamic "
	    "font 'sans-serif,13' name '%s' background '#ffffff'\n", name);
	plot_append_script(plot, "set grid lc rgb '#dddddd'\nset border 3\n"
	    "set tics nomirror\nunset key\nset xlabel '%s'\n"
	    "set ylabel '%s'\n", x_label, y_label);
}

void
plot_add_series(struct plot *plot, enum plot_mark mark, const char *colour,
    const char *title, const char *format, ...)
{
	va_list ap;
	int rc = buf_put_str(&plot->series,
	    plot->series.len == 0 ? "plot " : ", ");

	va_start(ap, format);
	append_formatted(&plot->series, format, ap);
	va_end(ap);
	if (rc == 0)
		rc = buf_printf(&plot->series, " %s lc rgb '%s'",
		    marks[mark].gnuplot, colour);
	if (rc == 0 && title != NULL && marks[mark].css != NULL)
		rc = buf_printf(&plot->legend,
		    "<span><i style=\"border-top:3px "
		    "%s %s\"></i>%s</span> ",
		    marks[mark].css, colour, title);
	else if (rc == 0 && title != NULL)
		rc = buf_printf(&plot->legend, "<span><b style=\"color:%s\">%s"
		    "</b>%s</span> ", colour, marks[mark].sign, title);
	if (rc == -1)
		err(EX_OSERR, NULL);
}

/* Draw the plot into out.  Return its <svg> element, or NULL on failure. */
static const char *
draw_svg(struct plot *plot, struct buf *out)
{
	int rc;

	if (buf_put(&plot->script, plot->series.data, plot->series.len) == -1 ||
	    buf_put_byte(&plot->script, '\n') == -1)
		err(EX_OSERR, NULL);
	rc = run_gnuplot(&plot->script, out);
	if (buf_put_byte(out, '\0') == -1)
		err(EX_OSERR, NULL);
	return rc == 0 ? strstr((char *)out->data, "<svg") : NULL;
}

void
plot_write_html(struct plot *plot, FILE *file, const char *caption)
{
	struct buf out = { 0 };

	if (plot->series.len > 0) {
		const char *svg = draw_svg(plot, &out);

		any_failed |= svg == NULL;
		if (svg == NULL)
			fputs("<p>gnuplot could not draw this plot.</p>\n",
			    file);
		else
			fprintf(file,
			    "<figure><div class=plot>%s<p class=legend>"
			    "%.*s</p></div><figcaption>%s</figcaption>"
			    "</figure>\n",
			    svg, (int)plot->legend.len, plot->legend.data,
			    caption);
	}
	buf_release(&out);
	buf_release(&plot->script);
	buf_release(&plot->series);
	buf_release(&plot->legend);
}

bool
plot_any_failed(void)
{
	return any_failed;
}
