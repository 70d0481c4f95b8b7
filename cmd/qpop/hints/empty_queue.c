/*
 * empty_queue: "nothing to take" has many causes, and a person at a terminal
 * wants to know which.  Scripts have the exit status, and get no word.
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

#define LOOK_MAX	1000U		/* messages, for one that is delayed */
#define DAY_S		86400

/* "18:30:05", or with its date when that is a day or more away. */
static const char *
clock_time(int64_t ns, char *text, size_t len)
{
	time_t at = (time_t)(ns / NUM_NS_PER_S);
	struct tm tm;

	if (localtime_r(&at, &tm) == NULL || strftime(text, len,
	    at - time(NULL) < DAY_S ? "%H:%M:%S" : "%Y-%m-%d %H:%M", &tm) == 0)
		return "later";
	return text;
}

/* How many of the delayed ones wait for a retry, and not for the time they were
 * pushed for? */
static uint64_t
retries(struct queue *q, const struct options *o)
{
	struct queue_message m;
	enum queue_state state;
	uint64_t pos = 0, cnt = 0;

	for (unsigned int i = 0; i < LOOK_MAX &&
	    queue_browse(q, o->group, &pos, &m, &state) == 1; i++)
		cnt += state == QUEUE_DELAYED && m.attempt > 1;
	return cnt;
}

/* ", 3 in flight"; nothing if there are none. */
static int
put_cause(struct buf *text, uint64_t cnt, const char *what)
{
	return cnt == 0 ? 0 : buf_printf(text, "%s%" PRIu64 " %s",
	    text->len > 0 ? ", " : "", cnt, what);
}

static int
put_causes(struct buf *text, struct queue *q, const struct options *o,
    const struct queue_group_stats *g, int64_t again_ns)
{
	uint64_t again = g->delayed > 0 ? retries(q, o) : 0;
	char when[32];

	if (again > g->delayed)		/* it has changed meanwhile */
		again = g->delayed;
	if (put_cause(text, g->in_flight, "in flight") == -1 ||
	    put_cause(text, g->delayed - again, "delayed") == -1 ||
	    put_cause(text, again, "waiting for a retry") == -1 ||
	    put_cause(text, g->ready, queue_paced(q) ? "held back by the "
	    "queue's rate" : o->parts > 0 ? "for another part, or behind one "
	    "with the same key" : "behind one with the same key") == -1)
		return -1;
	if (text->len == 0)
		return buf_put_str(text, "it is empty");
	return again_ns == 0 ? 0 : buf_printf(text, "; the next is due at %s",
	    clock_time(again_ns, when, sizeof(when)));
}

void
empty_tell(struct queue *q, const struct options *o, int64_t again_ns)
{
	struct queue_limits limits;
	struct queue_stats st;
	struct buf text = { 0 };
	int rc = -1;

	if (o->quiet || !isatty(STDERR_FILENO))
		return;
	queue_limits(q, &limits);
	if (limits.paused) {
		warnx("%s: nothing to take: it is paused; \"qctl set %s "
		    "paused=no\" resumes it", o->path, quote_path(o->path));
		return;
	}
	if (queue_stats(q, &st) == -1)
		return;
	for (size_t i = 0; i < st.groups_cnt; i++)
		if (st.groups[i].group == o->group)
			rc = put_causes(&text, q, o, &st.groups[i], again_ns);
	if (rc == 0)
		warnx("%s: nothing to take: %.*s%s", o->path, (int)text.len,
		    (const char *)text.data, limits.closed ?
		    "; it is closed for pushes" : "");
	buf_release(&text);
	free(st.groups);
}
