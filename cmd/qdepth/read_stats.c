/*
 * read_stats: read the statistics of a queue, and compare them with -x and -A.
 */

#include <err.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "qdepth.h"
#include "lib/base/clock.h"
#include "lib/base/exits.h"
#include "lib/cli/quote.h"
#include "lib/qcli/diagnostics.h"

int64_t
view_age_ns(int64_t ts_ns)
{
	int64_t age;

	if (ts_ns == 0 || __builtin_sub_overflow(wall_now_ns(), ts_ns, &age) ||
	    age < 0)
		return 0;
	return age;
}

double
view_drain_seconds(const struct queue_stats *stats)
{
	if (stats->depth == 0)
		return 0;
	return stats->drain_rate > 0 ?
	    (double)stats->depth / stats->drain_rate : -1;
}

double
view_ready_age(const struct queue_group_stats *group)
{
	if (!group->ready_since_known)
		return -1;
	return (double)view_age_ns(group->ready_since_ns) / 1e9;
}

bool
view_includes_group(const struct view *view,
    const struct queue_group_stats *group)
{
	return view->group == 0 || view->group == group->group;
}

static uint64_t
get_state_count(const struct queue_group_stats *group, enum queue_state state)
{
	switch (state) {
	case QUEUE_READY:
		return group->ready;
	case QUEUE_IN_FLIGHT:
		return group->in_flight;
	case QUEUE_DELAYED:
		return group->delayed;
	case QUEUE_DEAD:
		return group->dead;
	default:
		return 0;
	}
}

uint64_t
view_depth(const struct view *view)
{
	for (size_t i = 0; i < view->stats.groups_cnt; i++)
		if (view->group != 0 &&
		    view_includes_group(view, &view->stats.groups[i]))
			return view->stats.groups[i].depth;
	return view->stats.depth;
}

/* Count the messages that are in this state, over the selected groups. */
static uint64_t
sum_state_counts(const struct view *view, enum queue_state state)
{
	uint64_t n = 0;

	for (size_t i = 0; i < view->stats.groups_cnt; i++)
		if (view_includes_group(view, &view->stats.groups[i]))
			n += get_state_count(&view->stats.groups[i], state);
	return n;
}

/* Warn once if the output may count some delayed messages as ready. */
static void
warn_if_inexact(struct view *view, const struct options *options)
{
	if (options->quiet || view->warned_inexact ||
	    (options->format == FORMAT_NUMBER &&
	    options->state != QUEUE_READY && options->state != QUEUE_DELAYED))
		return;
	for (size_t i = 0; i < view->stats.groups_cnt && !view->warned_inexact;
	    i++)
		view->warned_inexact = view_includes_group(view,
		    &view->stats.groups[i]) && view->stats.groups[i].partly;
	if (view->warned_inexact)
		queue_warn_inexact_counts(view->path);
}

/*
 * Return 1 if an unfinished message has been due for longer than age_ns, 0 if
 * none has, and -1 on error.
 */
static int
find_overdue_message(struct queue *queue, uint32_t group, int64_t age_ns)
{
	struct queue_message msg;
	enum queue_state state;
	uint64_t pos = 0;
	int got;

	while ((got = queue_browse(queue, group, &pos, &msg, &state)) == 1) {
		if (state == QUEUE_FINISHED || state == QUEUE_DEAD)
			continue;
		if (view_age_ns(msg.ts_ns) <= age_ns)
			return 0;	/* All later messages are younger. */
		if (msg.due_ns == 0 ||
		    queue_due_left(queue, msg.due_ns) < -age_ns)
			return 1;
	}
	return got;
}

static int
check_age_limit(struct view *view, const struct options *options)
{
	int got = 0;

	for (size_t i = 0; i < view->stats.groups_cnt && got == 0; i++) {
		const struct queue_group_stats *group = &view->stats.groups[i];

		if (view_includes_group(view, group) &&
		    view_age_ns(group->oldest_ns) > options->age_ns)
			got = options->state != QUEUE_READY ?
			    1 : find_overdue_message(view->queue, group->group,
			    options->age_ns);
	}
	view->is_too_old = got == 1;
	return got;
}

static int
read_statistics(struct view *view, const struct options *options)
{
	bool needs_only_depth = options->format == FORMAT_NUMBER &&
	    options->state == 0 && options->age_ns < 0 &&
	    !(options->follow && isatty(STDOUT_FILENO));
	struct queue_limits limits;

	if (options->group != NULL &&
	    queue_find_group(view->queue, options->group, &view->group) == -1)
		return -1;
	if (needs_only_depth)
		return queue_depth(view->queue, view->group, &view->number);
	free(view->stats.groups);
	memset(&view->stats, 0, sizeof(view->stats));
	if (queue_stats(view->queue, &view->stats) == -1 ||
	    (options->age_ns >= 0 && check_age_limit(view, options) == -1))
		return -1;
	if (options->format != FORMAT_NUMBER &&
	    queue_add_slow_stats(view->queue, &view->stats) == -1)
		return -1;
	queue_limits(view->queue, &limits);
	view->paused = limits.paused;
	warn_if_inexact(view, options);
	view->number = options->state == 0 ?
	    view_depth(view) : sum_state_counts(view, options->state);
	return 0;
}

int
view_refresh(struct view *view, const struct options *options)
{
	queue_warn_fn warn_slow = options->quiet ?
	    queue_print_one_time_warning : queue_print_warning;
	int status = EX_OK;

	if (queue_open(&view->queue, view->path, QUEUE_READ, warn_slow,
	    view->path) == -1 || read_statistics(view, options) == -1) {
		bool is_missing = view->queue == NULL && errno == ENOENT;

		status = queue_report_error(view->path, NULL);
		/* A user may expect -f to wait for the queue, as qpop does. */
		if (is_missing && options->follow && !view->was_seen)
			warnx("to watch a new queue, create it first: "
			    "qctl create %s", quote_path(view->path));
		if (is_missing && !options->follow && !options->quiet &&
		    isatty(STDERR_FILENO))
			warnx("the first push creates a queue, as in: "
			    "qpush %s hello", quote_path(view->path));
		view->has_failed = true;
	} else {
		view->was_seen = true;
	}
	queue_close(view->queue);
	view->queue = NULL;
	return status;
}

bool
view_exceeds_limits(const struct view *view, const struct options *options)
{
	return !view->has_failed && (view->is_too_old ||
	    (options->has_max && view->number > options->max));
}
