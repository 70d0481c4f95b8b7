/*
 * empty_queue: explain at a terminal why there was nothing to take.  Scripts
 * get only the exit status.
 */

#include <err.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cmd/qpop/qpop.h"
#include "lib/base/num.h"
#include "lib/cli/quote.h"
#include "lib/queue/admin.h"

/* count_awaiting_retry() inspects at most this many messages. */
#define BROWSED_MAX	1000U
#define DAY_S		86400

/* Format a time as "18:30:05", or with its date if it is a day or more away. */
static const char *
format_clock_time(int64_t ns, char *text, size_t len)
{
	time_t at = (time_t)(ns / NUM_NS_PER_S);
	struct tm tm;

	if (localtime_r(&at, &tm) == NULL || strftime(text, len,
	    at - time(NULL) < DAY_S ? "%H:%M:%S" : "%Y-%m-%d %H:%M", &tm) == 0)
		return "later";
	return text;
}

/* Count the delayed messages that wait for a retry, not for their first try. */
static uint64_t
count_awaiting_retry(struct queue *queue, const struct options *options)
{
	struct queue_message message;
	enum queue_state state;
	uint64_t pos = 0, cnt = 0;

	for (unsigned int i = 0; i < BROWSED_MAX && queue_browse(queue,
	    options->group, &pos, &message, &state) == 1; i++)
		cnt += state == QUEUE_DELAYED && message.attempt > 1;
	return cnt;
}

/* Append a text such as ", 3 in flight", unless cnt is 0. */
static int
append_count(struct buf *text, uint64_t cnt, const char *what)
{
	if (cnt == 0)
		return 0;
	return buf_printf(text, "%s%" PRIu64 " %s",
	    text->len > 0 ? ", " : "", cnt, what);
}

/* Return the reason why messages that count as ready cannot be taken. */
static const char *
explain_blocked_messages(struct queue *queue, const struct options *options)
{
	if (queue_is_throttled(queue))
		return "held back by the queue's rate";
	if (options->parts > 0)
		return "for another part, or behind one with the same key";
	return "behind one with the same key";
}

static int
append_reasons(struct buf *text, struct queue *queue,
    const struct options *options, const struct queue_group_stats *group,
    int64_t again_ns)
{
	uint64_t retries = 0;
	char when[32];

	if (group->delayed > 0)
		retries = count_awaiting_retry(queue, options);
	if (retries > group->delayed)	/* The queue has changed meanwhile. */
		retries = group->delayed;
	if (append_count(text, group->in_flight, "in flight") == -1 ||
	    append_count(text, group->delayed - retries, "delayed") == -1 ||
	    append_count(text, retries, "waiting for a retry") == -1 ||
	    append_count(text, group->ready,
	    explain_blocked_messages(queue, options)) == -1)
		return -1;
	if (text->len == 0)
		return buf_put_str(text, "it is empty");
	if (again_ns == 0)
		return 0;
	return buf_printf(text, "; the next is due at %s",
	    format_clock_time(again_ns, when, sizeof(when)));
}

void
empty_queue_explain(struct queue *queue, const struct options *options,
    int64_t again_ns)
{
	struct queue_limits limits;
	struct queue_stats stats;
	struct buf text = { 0 };
	int rc = -1;

	if (options->quiet || !isatty(STDERR_FILENO))
		return;
	queue_limits(queue, &limits);
	if (limits.paused) {
		warnx("%s: nothing to take: it is paused; \"qctl set %s "
		    "paused=no\" resumes it", options->path,
		    quote_path(options->path));
		return;
	}
	if (queue_stats(queue, &stats) == -1)
		return;
	for (size_t i = 0; i < stats.groups_cnt; i++)
		if (stats.groups[i].group == options->group)
			rc = append_reasons(&text, queue, options,
			    &stats.groups[i], again_ns);
	if (rc == 0)
		warnx("%s: nothing to take: %.*s%s", options->path,
		    (int)text.len, (const char *)text.data,
		    limits.closed ? "; it is closed for pushes" : "");
	buf_release(&text);
	free(stats.groups);
}
