/* format: format the statistics of queues as numbers, a table or JSON. */

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "qdepth.h"
#include "lib/base/num.h"
#include "lib/cli/column_escape.h"
#include "lib/cli/record_framing.h"
#include "lib/json/json.h"

#define TEXT_MAX	32

static int
put_path(struct buf *out, const struct view *view)
{
	if (column_put_escaped(out, view->path, strlen(view->path), true) == -1)
		return -1;
	return buf_put_byte(out, '\n');
}

/* --- numbers ------------------------------------------------------------- */

static int
format_plain_counts(struct buf *out, const struct view *views, size_t cnt)
{
	int rc = 0;

	for (size_t i = 0; i < cnt; i++) {
		if (views[i].has_failed)
			continue;
		if (cnt == 1) {
			rc |= buf_printf(out, "%" PRIu64 "\n", views[i].number);
		} else {
			rc |= buf_printf(out, "%" PRIu64 "\t", views[i].number);
			rc |= put_path(out, &views[i]);
		}
	}
	return rc;
}

/* --- a table ------------------------------------------------------------- */

/* At a terminal, these explanations follow the rows of the table. */
static const char *const legend[][2] = {
	{ "depth", "messages that are not finished" },
	{ "in", "messages pushed, over the last minute" },
	{ "out", "messages finished, over the last minute" },
	{ "drain", "time until the queue is empty" },
	{ "waiting", "producers that wait for room" },
	{ "live", "bytes of messages that are still needed" },
	{ "disk", "bytes on the disk" },
	{ "blocked", "keys with messages behind an earlier one" },
	{ "oldest", "age of the oldest unfinished message" },
};

static int
put_row(struct buf *out, const char *label, const char *value,
    const char *group)
{
	int rc = buf_printf(out, "%-9s  %12s", label, value);

	if (group != NULL)
		rc |= buf_printf(out, "  %s", group);
	for (size_t i = 0; i < sizeof(legend) / sizeof(legend[0]); i++)
		if (strcmp(legend[i][0], label) == 0 && isatty(STDOUT_FILENO))
			rc |= buf_printf(out, "  (%s)", legend[i][1]);
	return rc | buf_put_byte(out, '\n');
}

static int
put_number_row(struct buf *out, const char *label, uint64_t n,
    const char *group)
{
	char text[TEXT_MAX];

	snprintf(text, sizeof(text), "%" PRIu64, n);
	return put_row(out, label, text, group);
}

/*
 * Append a number, or "-" if the queue is on a server, which cannot report it.
 */
static int
put_number_row_or_dash(struct buf *out, const struct queue_stats *stats,
    const char *label, uint64_t n, const char *group)
{
	return stats->remote ? put_row(out, label, "-", group) :
	    put_number_row(out, label, n, group);
}

static int
put_age_row(struct buf *out, const char *label, int64_t ts_ns,
    const char *group)
{
	char text[TEXT_MAX] = "-";

	if (ts_ns != 0)
		num_format_duration(view_age_ns(ts_ns), text, sizeof(text));
	return put_row(out, label, text, group);
}

static int
put_rate_row(struct buf *out, const struct queue_stats *stats,
    const char *label, double rate)
{
	char text[TEXT_MAX];

	snprintf(text, sizeof(text), rate < 10 ? "%.1f/s" : "%.0f/s", rate);
	return put_row(out, label, stats->remote ? "-" : text, NULL);
}

static int
put_size_row(struct buf *out, const char *label, uint64_t bytes)
{
	char text[TEXT_MAX];

	return put_row(out, label, num_format_size(bytes, text, sizeof(text)),
	    NULL);
}

static int
put_drain_time_row(struct buf *out, const struct queue_stats *stats)
{
	double secs = view_drain_seconds(stats);
	char text[TEXT_MAX] = "never";

	if (secs > 1e9)
		secs = 1e9;
	if (secs >= 0)
		num_format_duration((int64_t)(secs * 1e9), text, sizeof(text));
	return put_row(out, "drain", stats->remote ? "-" : text, NULL);
}

static int
put_group_rows(struct buf *out, const struct queue_stats *stats,
    const struct queue_group_stats *group)
{
	int rc = 0;

	rc |= put_number_row(out, "ready", group->ready, group->name);
	rc |= put_number_row(out, "in-flight", group->in_flight, group->name);
	rc |= put_number_row_or_dash(out, stats, "delayed", group->delayed,
	    group->name);
	rc |= put_number_row(out, "dead", group->dead, group->name);
	rc |= put_number_row_or_dash(out, stats, "blocked", group->blocked_keys,
	    group->name);
	rc |= put_age_row(out, "oldest", group->oldest_ns, group->name);
	return rc;
}

static int
format_table(struct buf *out, const struct view *views, size_t cnt)
{
	int rc = 0;

	for (size_t i = 0; i < cnt; i++) {
		const struct queue_stats *stats = &views[i].stats;

		if (views[i].has_failed)
			continue;
		if (cnt > 1) {
			rc |= buf_printf(out, "%-9s  ", "queue");
			rc |= put_path(out, &views[i]);
		}
		rc |= put_number_row(out, "depth", view_depth(&views[i]), NULL);
		rc |= put_rate_row(out, stats, "in", stats->push_rate);
		rc |= put_rate_row(out, stats, "out", stats->finish_rate);
		rc |= put_drain_time_row(out, stats);
		rc |= put_number_row_or_dash(out, stats, "consumers",
		    stats->consumers, NULL);
		rc |= put_number_row_or_dash(out, stats, "waiting",
		    stats->producers_waiting, NULL);
		if (views[i].paused)
			rc |= put_row(out, "paused", "yes", NULL);
		if (stats->damaged > 0)
			rc |= put_number_row(out, "damaged", stats->damaged,
			    NULL);
		rc |= put_size_row(out, "live", stats->live_bytes);
		rc |= put_size_row(out, "disk", stats->disk_bytes);
		for (size_t j = 0; j < stats->groups_cnt; j++)
			if (view_includes_group(&views[i], &stats->groups[j]))
				rc |= put_group_rows(out, stats,
				    &stats->groups[j]);
	}
	return rc;
}

/* --- JSON ---------------------------------------------------------------- */

/* Add a time or rate with three decimals, or null if it is negative. */
static void
add_real_or_null(struct json_writer *writer, const char *name, double value)
{
	if (value < 0)
		json_add_null(writer, name);
	else
		json_add_real(writer, name, value, 3);
}

static double
compute_age_seconds(int64_t ts_ns)
{
	return ts_ns == 0 ? -1 : (double)view_age_ns(ts_ns) / 1e9;
}

static void
add_group_json(struct json_writer *writer,
    const struct queue_group_stats *group)
{
	json_open_object(writer, NULL);
	json_add_text(writer, "group", group->name);
	json_add_uint(writer, "depth", group->depth);
	json_add_uint(writer, "ready", group->ready);
	json_add_uint(writer, "in_flight", group->in_flight);
	json_add_uint(writer, "delayed", group->delayed);
	json_add_uint(writer, "dead", group->dead);
	json_add_uint(writer, "blocked_keys", group->blocked_keys);
	add_real_or_null(writer, "oldest_seconds",
	    compute_age_seconds(group->oldest_ns));
	add_real_or_null(writer, "oldest_ready_seconds",
	    compute_age_seconds(group->ready_since_ns));
	json_close_object(writer);
}

/* Return the greatest age of a ready message in the chosen groups, or -1. */
static double
find_oldest_ready(const struct view *view)
{
	double oldest = -1;

	for (size_t i = 0; i < view->stats.groups_cnt; i++) {
		const struct queue_group_stats *group = &view->stats.groups[i];
		double age = compute_age_seconds(group->ready_since_ns);

		if (view_includes_group(view, group) && age > oldest)
			oldest = age;
	}
	return oldest;
}

static void
add_queue_json_fields(struct json_writer *writer, const struct view *view)
{
	const struct queue_stats *stats = &view->stats;

	json_add_bytes(writer, "queue", view->path, strlen(view->path));
	json_add_uint(writer, "depth", view_depth(view));
	json_add_uint(writer, "dead", stats->dead);
	json_add_uint(writer, "damaged", stats->damaged);
	json_add_uint(writer, "pushed", stats->pushed);
	json_add_uint(writer, "finished", stats->finished);
	add_real_or_null(writer, "oldest_seconds",
	    compute_age_seconds(stats->oldest_ns));
	add_real_or_null(writer, "in_rate", stats->push_rate);
	add_real_or_null(writer, "out_rate", stats->finish_rate);
	add_real_or_null(writer, "drain_seconds", view_drain_seconds(stats));
	json_add_uint(writer, "consumers", stats->consumers);
	json_add_uint(writer, "producers_waiting", stats->producers_waiting);
	json_add_uint(writer, "live_bytes", stats->live_bytes);
	json_add_uint(writer, "disk_bytes", stats->disk_bytes);
	json_add_bool(writer, "durable", stats->durable);
	json_add_bool(writer, "paused", view->paused);
	add_real_or_null(writer, "oldest_ready_seconds",
	    find_oldest_ready(view));
	json_open_array(writer, "groups");
	for (size_t i = 0; i < stats->groups_cnt; i++)
		if (view_includes_group(view, &stats->groups[i]))
			add_group_json(writer, &stats->groups[i]);
	json_close_array(writer);
}

static int
format_json(struct buf *out, const struct view *views, size_t cnt)
{
	struct json_writer writer = { 0 };
	int rc = 0;

	for (size_t i = 0; i < cnt && rc == 0; i++) {
		if (views[i].has_failed)
			continue;
		json_start(&writer);
		add_queue_json_fields(&writer, &views[i]);
		rc = json_finish(&writer);
		if (rc == 0)
			rc = frame_put(&FRAME_LINES, out, writer.text.data,
			    writer.text.len);
	}
	json_release(&writer);
	return rc;
}

/* --- choosing the format ------------------------------------------------- */

int
format_views(struct buf *out, const struct options *options,
    const struct view *views, size_t cnt)
{
	int rc = -1;

	switch (options->format) {
	case FORMAT_NUMBER:
		rc = format_plain_counts(out, views, cnt);
		break;
	case FORMAT_TABLE:
		rc = format_table(out, views, cnt);
		break;
	case FORMAT_JSON:
		rc = format_json(out, views, cnt);
		break;
	case FORMAT_PROMETHEUS:
		rc = format_prometheus(out, views, cnt);
		break;
	}
	if (rc != 0)
		errno = ENOMEM;
	return rc == 0 ? 0 : -1;
}
