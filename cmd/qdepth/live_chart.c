/* live_chart: draw the charts of qdepth -f on a terminal, once a second. */

#include <sys/ioctl.h>
#include <sys/param.h>

#include <errno.h>
#include <inttypes.h>
#include <langinfo.h>
#include <locale.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "qdepth.h"
#include "lib/base/clock.h"
#include "lib/base/num.h"
#include "lib/cli/column_escape.h"

#define SAMPLES		60
#define LABEL_COLUMNS		24	/* The width of a sparkline's label. */
#define LEVELS		8	/* A sparkline has this many heights. */
#define USUAL_COLUMNS	80

enum { LINE_DEPTH, LINE_IN, LINE_OUT, LINES };

struct history {
	double sample[LINES][SAMPLES];	/* The newest sample is the last. */
	uint64_t pushed, finished;
	struct mono at;
	bool begun;
};

static struct {
	struct history *histories;	/* There is one for each queue. */
	size_t lines;			/* The height of the last drawing. */
	sigset_t sigcont;
	bool utf8, begun;
} live;

static size_t
get_terminal_width(void)
{
	struct winsize ws;

	if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &ws) == -1 || ws.ws_col == 0)
		return USUAL_COLUMNS;
	return ws.ws_col;
}

/* A count falls after a requeue, or when the queue was created again. */
static double
measure_increase(uint64_t before, uint64_t after)
{
	return after > before ? (double)(after - before) : 0;
}

static void
add_sample(struct history *history, const struct view *view)
{
	struct mono now = mono_now();
	double secs = (double)(now.ns - history->at.ns) / 1e9;
	double in = view->stats.push_rate, out = view->stats.finish_rate;

	if (history->begun && secs > 0) {
		in = measure_increase(history->pushed, view->stats.pushed) /
		    secs;
		out = measure_increase(history->finished,
		    view->stats.finished) / secs;
	}
	for (size_t i = 0; i < LINES; i++)
		memmove(&history->sample[i][0], &history->sample[i][1],
		    (SAMPLES - 1) * sizeof(history->sample[i][0]));
	history->sample[LINE_DEPTH][SAMPLES - 1] = (double)view->number;
	history->sample[LINE_IN][SAMPLES - 1] = in;
	history->sample[LINE_OUT][SAMPLES - 1] = out;
	history->pushed = view->stats.pushed;
	history->finished = view->stats.finished;
	history->at = now;
	history->begun = true;
}

/* Draw the newest samples that fit, scaled from 0 to the largest of them. */
static int
draw_sparkline(struct buf *out, const double *sample, size_t columns)
{
	static const char *const blocks[] = { "▁", "▂", "▃", "▄", "▅", "▆",
	    "▇", "█" };
	static const char *const plain[] = { "_", ".", "-", "~", "=", "+",
	    "*", "#" };
	const char *const *marks = live.utf8 ? blocks : plain;
	size_t first = columns < SAMPLES ? SAMPLES - columns : 0;
	double top = 0;
	int rc = 0;

	for (size_t i = first; i < SAMPLES; i++)
		if (sample[i] > top)
			top = sample[i];
	for (size_t i = first; i < SAMPLES; i++) {
		size_t level = 0;

		if (top > 0 && sample[i] > 0)
			level = (size_t)(sample[i] / top * (LEVELS - 1));
		rc |= buf_put_str(out, sample[i] > 0 ? marks[level] : " ");
	}
	return rc;
}

static int
end_line(struct buf *out)
{
	live.lines++;
	return buf_put_str(out, "\033[K\n");
}

/* Begin a line with the text, cut to the width of the terminal. */
static int
put_truncated_text(struct buf *out, const char *text)
{
	size_t len_max = out->len + get_terminal_width() - 1;
	int rc = column_put_escaped(out, text, strlen(text), false);

	out->len = MIN(out->len, len_max);
	return rc;
}

static int
draw_text_line(struct buf *out, const char *text)
{
	int rc = put_truncated_text(out, text);

	return rc | end_line(out);
}

static int
draw_chart_line(struct buf *out, const char *what, double now, const char *unit,
    const double *sample)
{
	char number[32], label[64];
	int rc;

	snprintf(number, sizeof(number), "%.0f%s", now, unit);
	snprintf(label, sizeof(label), "  %-6s%14s  ", what, number);
	rc = put_truncated_text(out, label);
	rc |= draw_sparkline(out, sample,
	    MAX(get_terminal_width() - 1, LABEL_COLUMNS) - LABEL_COLUMNS);
	return rc | end_line(out);
}

static int
draw_group_states(struct buf *out, const struct view *view)
{
	char text[256], age[24], delayed[24] = "or";
	int rc = 0;

	for (size_t i = 0; i < view->stats.groups_cnt; i++) {
		const struct queue_group_stats *group = &view->stats.groups[i];

		if (!view_includes_group(view, group))
			continue;
		if (!view->stats.remote)
			snprintf(delayed, sizeof(delayed), "%" PRIu64,
			    group->delayed);
		snprintf(text, sizeof(text), "  %s: %" PRIu64 " ready, %" PRIu64
		    " in flight, %s delayed, %" PRIu64 " dead, oldest %s",
		    group->name, group->ready, group->in_flight, delayed,
		    group->dead, group->oldest_ns == 0 ? "-" :
		    num_format_duration(view_age_ns(group->oldest_ns), age,
		    sizeof(age)));
		rc |= draw_text_line(out, text);
	}
	return rc;
}

static int
draw_queue(struct buf *out, const struct view *view,
    const struct history *history)
{
	double in = history->sample[LINE_IN][SAMPLES - 1],
	    done = history->sample[LINE_OUT][SAMPLES - 1],
	    secs = view_drain_seconds(&view->stats);
	char text[256], drain[24] = "never";
	int rc;

	if (secs >= 0 && secs < 1e9)
		num_format_duration((int64_t)(secs * 1e9), drain,
		    sizeof(drain));
	snprintf(text, sizeof(text), "%s: drained in: %s, consumers: %u, "
	    "waiting producers: %u", view->path, drain, view->stats.consumers,
	    view->stats.producers_waiting);
	rc = draw_text_line(out, view->stats.remote ? view->path : text);
	rc |= draw_chart_line(out, "depth", (double)view->number, "",
	    history->sample[LINE_DEPTH]);
	rc |= draw_chart_line(out, "in", in, "/s", history->sample[LINE_IN]);
	rc |= draw_chart_line(out, "out", done, "/s",
	    history->sample[LINE_OUT]);
	return rc | draw_group_states(out, view);
}

void
live_watch_for_suspension(void)
{
	(void)sigemptyset(&live.sigcont);
	(void)sigaddset(&live.sigcont, SIGCONT);
	(void)sigprocmask(SIG_BLOCK, &live.sigcont, NULL);
}

static bool
was_suspended(void)
{
	static const struct timespec no_wait;

	return sigtimedwait(&live.sigcont, NULL, &no_wait) == SIGCONT;
}

int
live_draw(struct buf *out, const struct view *views, size_t cnt)
{
	int rc = 0;

	if (!live.begun) {
		if ((live.histories = calloc(cnt,
		    sizeof(*live.histories))) == NULL)
			return -1;
		live.begun = true;
		setlocale(LC_CTYPE, "");
		live.utf8 = strcmp(nl_langinfo(CODESET), "UTF-8") == 0;
	}
	/*
	 * Move up to overwrite the last drawing, unless the shell has written
	 * below it after ^Z.
	 */
	if (!was_suspended() && live.lines > 0)
		rc |= buf_printf(out, "\033[%zuA", live.lines);
	live.lines = 0;
	for (size_t i = 0; i < cnt; i++) {
		if (views[i].has_failed)
			continue;
		add_sample(&live.histories[i], &views[i]);
		rc |= draw_queue(out, &views[i], &live.histories[i]);
	}
	rc |= buf_put_str(out, "\033[J");
	if (rc != 0)
		errno = ENOMEM;
	return rc == 0 ? 0 : -1;
}

void
live_release(void)
{
	free(live.histories);
	live.histories = NULL;
}
