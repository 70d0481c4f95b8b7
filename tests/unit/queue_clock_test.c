/*
 * queue_clock_test: delays when the wall clock is set back.  Setting it takes
 * more than a test may do; so the page is told that the clock was an hour ahead
 * when it was made, which looks the same.
 */

#include <sys/syscall.h>

#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "tap.h"
#include "lib/base/clock.h"
#include "lib/base/crc.h"
#include "lib/queue/dir/verbs/verbs.h"
#include "lib/queue/queue.h"

#define HOUR	(INT64_C(3600) * 1000000000)

static struct queue *q;
static uint32_t group;
static bool held_up;

/* Stands in for the C library's: a busy machine pauses between two clocks. */
int
clock_gettime(clockid_t id, struct timespec *ts)
{
	static const struct timespec gap = { 0, 5000000 };

	if (held_up)
		(void)nanosleep(&gap, NULL);
	return (int)syscall(SYS_clock_gettime, id, ts);
}

/* False: it has an id that is remembered. */
static bool
push_one(const struct queue_message *m)
{
	struct queue_pushed pushed;
	struct queue_batch b;

	queue_batch_init(&b);
	if (queue_batch_add(&b, m) == -1 ||
	    queue_push(q, &b, 0, &pushed, NULL) == -1 ||
	    queue_push_commit(q, &pushed) == -1)
		tap_bail("push");
	queue_batch_release(&b);
	return pushed.stored == 1;
}

static void
push(const char *text, int64_t due_ns)
{
	struct queue_message m = { .payload = text, .payload_len = strlen(text),
		.due_ns = due_ns };

	(void)push_one(&m);
}

/* The number of the next message, which is to be tried again then; or -1. */
static int
next(int64_t again_ns)
{
	const struct queue_take how = { .max_messages = 1,
		.taker = QUEUE_COMMAND,
		.max_bytes = 1 };
	struct queue_disposition f =
	    { .kind = QUEUE_RETRY, .due_ns = again_ns };
	struct queue_claim c;
	int64_t again;
	int got = queue_take(q, group, &how, &c, &again);

	if (got != 1)
		return got == 0 ? -1 : -2;
	f.seq = c.extents[0].seq;
	if (queue_settle_each(q, &c, &f, 1) == -1)
		tap_bail("settle");
	queue_claim_release(&c);
	return (int)f.seq;
}

static bool
push_id(const char *id, int64_t ts_ns)
{
	struct queue_message m = { .payload = id, .payload_len = strlen(id),
		.id = id, .id_len = strlen(id), .ts_ns = ts_ns };

	return push_one(&m);
}

/* The age of the oldest message, in minutes. */
static int
oldest(void)
{
	struct queue_stats st;

	if (queue_stats(q, &st) == -1)
		tap_bail("stats");
	free(st.groups);
	return (int)((wall_now_ns() - st.oldest_ns) / (HOUR / 60));
}

static void
set_back(int64_t ns)
{
	struct witness *w = q->disk.page.witness;

	w->wall_ns += (uint64_t)ns;
	w->sum = hash64(w, offsetof(struct witness, sum), 0);
}

int
main(void)
{
	struct queue_limits l;
	uint64_t purged;
	char path[512];
	int64_t now;

	(void)snprintf(path, sizeof(path), "%s/q", tap_tmpdir());
	held_up = true;
	if (queue_open(&q, path, QUEUE_MAKE, NULL, NULL) == -1 ||
	    queue_find_group(q, "main", &group) == -1)
		tap_bail("open");
	queue_limits(q, &l);
	is_int(l.ahead_ns, 0, "a pause is not taken for a clock that was set");
	held_up = false;
	queue_limits(q, &l);
	is_int(l.ahead_ns, 0, "nor is one while the queue was made");
	now = wall_now_ns();
	push("in an hour", queue_due_after(q, HOUR));
	push("at a time", now + HOUR / 2);
	push("in two hours", queue_due_after(q, 2 * HOUR));
	is_int(next(0), -1, "nothing is due");
	set_back(HOUR + HOUR / 120);
	queue_limits(q, &l);
	ok(l.ahead_ns > HOUR, "it was set back by an hour");
	is_int(next(queue_due_after(q, HOUR)), 0,
	    "a duration does not grow by that");
	is_int(next(0), -1, "a time of day does, nor is a retry due at once");
	set_back(HOUR);
	is_int(next(0), 0, "the retry, an hour later");
	if (queue_purge(q, group, &purged) == -1)
		tap_bail("purge");
	/* The clock is two hours behind what it was. */
	now = wall_now_ns() + 2 * HOUR;
	ok(push_id("a", now), "an id, pushed before the clock was set back");
	ok(!push_id("a", now), "it is remembered");
	ok(push_id("b", now - 2 * HOUR), "another one, pushed afterwards");
	set_back(HOUR / 3);
	is_int(oldest(), 20, "a message ages whatever the clock says");
	ok(push_id("a", now), "its id is remembered no longer than that");
	ok(!push_id("b", now - 2 * HOUR), "the other one still is");
	queue_close(q);
	return tap_end();
}
