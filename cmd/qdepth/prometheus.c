/* prometheus: print the figures in the text format of Prometheus. */

#include <math.h>
#include <string.h>

#include "qdepth.h"
#include "lib/base/utf8.h"

/* A metric has one value for each queue, or one for each consumer group. */
struct metric {
	const char *name, *type, *help;
	double (*of_queue)(const struct view *view);
	double (*of_group)(const struct queue_group_stats *g);
	/* An extra label such as state="ready", or NULL. */
	const char *label;
};

#define OF_QUEUE(name, expr)						\
	static double							\
	name(const struct view *view)					\
	{								\
		return (double)(expr);					\
	}
#define OF_GROUP(name, expr)						\
	static double							\
	name(const struct queue_group_stats *g)				\
	{								\
		return (double)(expr);					\
	}

OF_QUEUE(q_depth, view->stats.depth)
OF_QUEUE(q_damaged, view->stats.damaged)
OF_QUEUE(q_pushed, view->stats.pushed)
OF_QUEUE(q_finished, view->stats.finished)
OF_QUEUE(q_consumers, view->stats.consumers)
OF_QUEUE(q_waiting, view->stats.producers_waiting)
OF_QUEUE(q_live, view->stats.live_bytes)
OF_QUEUE(q_disk, view->stats.disk_bytes)
OF_QUEUE(q_drain, view_drain_seconds(&view->stats))
OF_QUEUE(q_paused, view->paused)
OF_GROUP(g_ready, g->ready)
OF_GROUP(g_in_flight, g->in_flight)
OF_GROUP(g_delayed, g->delayed)
OF_GROUP(g_dead, g->dead)
OF_GROUP(g_blocked, g->blocked_keys)
OF_GROUP(g_oldest, (double)view_age_ns(g->oldest_ns) / 1e9)

#define MESSAGES	"queue_messages", "gauge", \
	"Messages by group and state."
#define BYTES		"queue_bytes", "gauge", \
	"Bytes of unfinished messages, and on disk."

static const struct metric metrics[] = {
	{ "queue_depth", "gauge", "Messages some group has not finished.",
	    q_depth, NULL, NULL },
	{ MESSAGES, NULL, g_ready, "state=\"ready\"" },
	{ MESSAGES, NULL, g_in_flight, "state=\"in_flight\"" },
	{ MESSAGES, NULL, g_delayed, "state=\"delayed\"" },
	{ MESSAGES, NULL, g_dead, "state=\"dead\"" },
	{ "queue_blocked_keys", "gauge", "Keys with messages behind another.",
	    NULL, g_blocked, NULL },
	{ "queue_oldest_message_age_seconds", "gauge",
	    "Age of the oldest unfinished message.", NULL, g_oldest, NULL },
	{ "queue_oldest_ready_age_seconds", "gauge",
	    "Longest time for which a message has been ready, -1 if unknown.",
	    NULL, view_ready_age, NULL },
	{ "queue_paused", "gauge", "1 if the queue is paused.", q_paused,
	    NULL, NULL },
	{ "queue_pushed_total", "counter", "Messages pushed.", q_pushed,
	    NULL, NULL },
	/*
	 * This is no counter: it falls when messages are requeued, or a group
	 * is reset.  But promtool rejects a gauge whose name ends in _total.
	 */
	{ "queue_finished_total", "untyped",
	    "Messages finished in every group.", q_finished, NULL, NULL },
	{ "queue_drain_seconds", "gauge",
	    "Time to drain at the rates of the last minute, -1 for never.",
	    q_drain, NULL, NULL },
	{ "queue_damaged_messages", "gauge",
	    "Messages that no longer match their checksum.", q_damaged, NULL,
	    NULL },
	{ "queue_consumers", "gauge", "Processes that take or hold messages.",
	    q_consumers, NULL, NULL },
	{ "queue_producers_waiting", "gauge", "Producers waiting for room.",
	    q_waiting, NULL, NULL },
	{ BYTES, q_live, NULL, "kind=\"live\"" },
	{ BYTES, q_disk, NULL, "kind=\"disk\"" },
};

/*
 * Append name="value".  Bytes that are not UTF-8 are escaped, because
 * Prometheus would otherwise refuse the whole text.
 */
static int
put_label(struct buf *out, const char *name, const char *value)
{
	size_t left = strlen(value), len;
	int rc = buf_printf(out, "%s=\"", name);

	for (; left > 0; value += len, left -= len) {
		if ((len = utf8_char_len(value, left)) == 0) {
			len = 1;
			rc |= buf_printf(out, "\\\\x%02x",
			    (unsigned char)*value);
		} else if (*value == '\n') {
			rc |= buf_put_str(out, "\\n");
		} else {
			if (*value == '\\' || *value == '"')
				rc |= buf_put_byte(out, '\\');
			rc |= buf_put(out, value, len);
		}
	}
	return rc | buf_put_byte(out, '"');
}

static int
put_sample(struct buf *out, const struct metric *metric, const char *path,
    const char *group, double value)
{
	int rc = buf_printf(out, "%s{", metric->name);

	rc |= put_label(out, "queue", path);
	if (group != NULL) {
		rc |= buf_put_byte(out, ',');
		rc |= put_label(out, "group", group);
	}
	if (metric->label != NULL)
		rc |= buf_printf(out, ",%s", metric->label);
	/*
	 * Print whole numbers without decimals, and times to the millisecond.
	 */
	return rc | buf_printf(out, "} %.*f\n", value == trunc(value) ? 0 : 3,
	    value);
}

int
format_prometheus(struct buf *out, const struct view *views, size_t cnt)
{
	const char *last = "";
	int rc = 0;

	for (size_t i = 0; i < sizeof(metrics) / sizeof(metrics[0]); i++) {
		const struct metric *metric = &metrics[i];

		if (strcmp(metric->name, last) != 0)
			rc |= buf_printf(out, "# HELP %s %s\n# TYPE %s %s\n",
			    metric->name, metric->help, metric->name,
			    metric->type);
		last = metric->name;
		for (size_t j = 0; j < cnt; j++) {
			const struct queue_stats *stats = &views[j].stats;

			if (views[j].has_failed)
				continue;
			if (metric->of_queue != NULL)
				rc |= put_sample(out, metric, views[j].path,
				    NULL, metric->of_queue(&views[j]));
			for (size_t k = 0; metric->of_group != NULL &&
			    k < stats->groups_cnt; k++)
				if (view_includes_group(&views[j],
				    &stats->groups[k]))
					rc |= put_sample(out, metric,
					    views[j].path,
					    stats->groups[k].name,
					    metric->of_group(
					    &stats->groups[k]));
		}
	}
	return rc;
}
