/* show: print the figures as numbers, a table or JSON; see qdepth(1). */

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "qdepth.h"
#include "lib/base/num.h"
#include "lib/cli/column_escape.h"
#include "lib/cli/frame.h"
#include "lib/json/json.h"

#define TEXT_MAX	32

static int
put_path(struct buf *out, const struct view *v)
{
	return column_put(out, v->path, strlen(v->path), true) |
	    buf_put_byte(out, '\n');
}

/* --- numbers ------------------------------------------------------------- */

static int
show_numbers(struct buf *out, const struct view *v, size_t cnt)
{
	int rc = 0;

	for (size_t i = 0; i < cnt; i++) {
		if (v[i].bad)
			continue;
		if (cnt == 1)
			rc |= buf_printf(out, "%" PRIu64 "\n", v[i].number);
		else
			rc |= buf_printf(out, "%" PRIu64 "\t", v[i].number) |
			    put_path(out, &v[i]);
	}
	return rc;
}

/* --- a table ------------------------------------------------------------- */

/* What a row means, for a person at a terminal. */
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
row(struct buf *out, const char *what, const char *value, const char *group)
{
	int rc = buf_printf(out, "%-9s  %12s", what, value);

	if (group != NULL)
		rc |= buf_printf(out, "  %s", group);
	for (size_t i = 0; i < sizeof(legend) / sizeof(legend[0]); i++)
		if (strcmp(legend[i][0], what) == 0 && isatty(STDOUT_FILENO))
			rc |= buf_printf(out, "  (%s)", legend[i][1]);
	return rc | buf_put_byte(out, '\n');
}

static int
row_number(struct buf *out, const char *what, uint64_t n, const char *group)
{
	char text[TEXT_MAX];

	snprintf(text, sizeof(text), "%" PRIu64, n);
	return row(out, what, text, group);
}

/* A number that a server cannot give. */
static int
row_local(struct buf *out, const struct queue_stats *st, const char *what,
    uint64_t n, const char *group)
{
	return st->remote ? row(out, what, "-", group) :
	    row_number(out, what, n, group);
}

static int
row_age(struct buf *out, const char *what, int64_t ts_ns, const char *group)
{
	char text[TEXT_MAX] = "-";

	if (ts_ns != 0)
		num_format_duration(view_age_ns(ts_ns), text, sizeof(text));
	return row(out, what, text, group);
}

static int
row_rate(struct buf *out, const struct queue_stats *st, const char *what,
    double rate)
{
	char text[TEXT_MAX];

	snprintf(text, sizeof(text), rate < 10 ? "%.1f/s" : "%.0f/s", rate);
	return row(out, what, st->remote ? "-" : text, NULL);
}

static int
row_size(struct buf *out, const char *what, uint64_t bytes)
{
	char text[TEXT_MAX];

	return row(out, what, num_format_size(bytes, text, sizeof(text)),
	    NULL);
}

static int
row_drain(struct buf *out, const struct queue_stats *st)
{
	double secs = view_drain(st);
	char text[TEXT_MAX] = "never";

	if (secs > 1e9)
		secs = 1e9;
	if (secs >= 0)
		num_format_duration((int64_t)(secs * 1e9), text, sizeof(text));
	return row(out, "drain", st->remote ? "-" : text, NULL);
}

static int
table_group(struct buf *out, const struct queue_stats *st,
    const struct queue_group_stats *g)
{
	int rc = 0;

	rc |= row_number(out, "ready", g->ready, g->name);
	rc |= row_number(out, "in-flight", g->in_flight, g->name);
	rc |= row_local(out, st, "delayed", g->delayed, g->name);
	rc |= row_number(out, "dead", g->dead, g->name);
	rc |= row_local(out, st, "blocked", g->blocked_keys, g->name);
	rc |= row_age(out, "oldest", g->oldest_ns, g->name);
	return rc;
}

static int
show_table(struct buf *out, const struct view *v, size_t cnt)
{
	int rc = 0;

	for (size_t i = 0; i < cnt; i++) {
		const struct queue_stats *st = &v[i].st;

		if (v[i].bad)
			continue;
		if (cnt > 1)
			rc |= buf_printf(out, "%-9s  ", "queue") |
			    put_path(out, &v[i]);
		rc |= row_number(out, "depth", view_depth(&v[i]), NULL);
		rc |= row_rate(out, st, "in", st->push_rate);
		rc |= row_rate(out, st, "out", st->finish_rate);
		rc |= row_drain(out, st);
		rc |= row_local(out, st, "consumers", st->consumers, NULL);
		rc |= row_local(out, st, "waiting", st->producers_waiting, NULL);
		if (v[i].paused)
			rc |= row(out, "paused", "yes", NULL);
		if (st->damaged > 0)
			rc |= row_number(out, "damaged", st->damaged, NULL);
		rc |= row_size(out, "live", st->live_bytes);
		rc |= row_size(out, "disk", st->disk_bytes);
		for (size_t j = 0; j < st->groups_cnt; j++)
			if (view_wants(&v[i], &st->groups[j]))
				rc |= table_group(out, st, &st->groups[j]);
	}
	return rc;
}

/* --- JSON ---------------------------------------------------------------- */

/* Add a time or rate with three decimals, or null if it is negative. */
static void
add_measure(struct json_writer *writer, const char *name, double value)
{
	if (value < 0)
		json_add_null(writer, name);
	else
		json_add_real(writer, name, value, 3);
}

static double
age_secs(int64_t ts_ns)
{
	return ts_ns == 0 ? -1 : (double)view_age_ns(ts_ns) / 1e9;
}

static void
add_group(struct json_writer *writer, const struct queue_group_stats *g)
{
	json_open_object(writer, NULL);
	json_add_text(writer, "group", g->name);
	json_add_uint(writer, "depth", g->depth);
	json_add_uint(writer, "ready", g->ready);
	json_add_uint(writer, "in_flight", g->in_flight);
	json_add_uint(writer, "delayed", g->delayed);
	json_add_uint(writer, "dead", g->dead);
	json_add_uint(writer, "blocked_keys", g->blocked_keys);
	add_measure(writer, "oldest_seconds", age_secs(g->oldest_ns));
	add_measure(writer, "oldest_ready_seconds",
	    age_secs(g->ready_since_ns));
	json_close_object(writer);
}

/* The greatest age of a ready message in the chosen groups, or -1. */
static double
find_oldest_ready(const struct view *v)
{
	double oldest = -1;

	for (size_t i = 0; i < v->st.groups_cnt; i++) {
		const struct queue_group_stats *g = &v->st.groups[i];
		double age = age_secs(g->ready_since_ns);

		if (view_wants(v, g) && age > oldest)
			oldest = age;
	}
	return oldest;
}

static void
add_queue_members(struct json_writer *writer, const struct view *v)
{
	const struct queue_stats *st = &v->st;

	json_add_bytes(writer, "queue", v->path, strlen(v->path));
	json_add_uint(writer, "depth", view_depth(v));
	json_add_uint(writer, "dead", st->dead);
	json_add_uint(writer, "damaged", st->damaged);
	json_add_uint(writer, "pushed", st->pushed);
	json_add_uint(writer, "finished", st->finished);
	add_measure(writer, "oldest_seconds", age_secs(st->oldest_ns));
	add_measure(writer, "in_rate", st->push_rate);
	add_measure(writer, "out_rate", st->finish_rate);
	add_measure(writer, "drain_seconds", view_drain(st));
	json_add_uint(writer, "consumers", st->consumers);
	json_add_uint(writer, "producers_waiting", st->producers_waiting);
	json_add_uint(writer, "live_bytes", st->live_bytes);
	json_add_uint(writer, "disk_bytes", st->disk_bytes);
	json_add_bool(writer, "durable", st->durable);
	json_add_bool(writer, "paused", v->paused);
	add_measure(writer, "oldest_ready_seconds", find_oldest_ready(v));
	json_open_array(writer, "groups");
	for (size_t i = 0; i < st->groups_cnt; i++)
		if (view_wants(v, &st->groups[i]))
			add_group(writer, &st->groups[i]);
	json_close_array(writer);
}

static int
show_json(struct buf *out, const struct view *v, size_t cnt)
{
	struct json_writer writer = { 0 };
	int rc = 0;

	for (size_t i = 0; i < cnt && rc == 0; i++) {
		if (v[i].bad)
			continue;
		json_start(&writer);
		add_queue_members(&writer, &v[i]);
		rc = json_finish(&writer);
		if (rc == 0)
			rc = frame_put(&FRAME_LINES, out, writer.text.data,
			    writer.text.len);
	}
	json_release(&writer);
	return rc;
}

/* ------------------------------------------------------------------------- */

int
show(struct buf *out, const struct options *o, const struct view *v,
    size_t cnt)
{
	int rc = -1;

	switch (o->form) {
	case FORM_NUMBER:
		rc = show_numbers(out, v, cnt);
		break;
	case FORM_TABLE:
		rc = show_table(out, v, cnt);
		break;
	case FORM_JSON:
		rc = show_json(out, v, cnt);
		break;
	case FORM_PROM:
		rc = metrics_show(out, v, cnt);
		break;
	}
	if (rc != 0)
		errno = ENOMEM;
	return rc == 0 ? 0 : -1;
}
