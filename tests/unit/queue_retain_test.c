/* queue_retain_test: retain=DURATION, with clocks that the test advances. */

#include <sys/syscall.h>

#include <time.h>
#include <unistd.h>

#include "lib/queue/admin.h"
#include "tap.h"

/* A segment has room for one such message, and not for two. */
#define SEGMENT_SIZE	65536
#define LARGE_SIZE	40000

static struct queue *queue;
static uint32_t group;
static time_t minutes_passed;

/* This stands in for the function of the C library. */
int
clock_gettime(clockid_t id, struct timespec *ts)
{
	if (syscall(SYS_clock_gettime, id, ts) == -1)
		return -1;
	ts->tv_sec += 60 * minutes_passed;
	return 0;
}

static void
push_at(time_t minute, size_t len)
{
	static const char payload[LARGE_SIZE];
	struct queue_message message = { .payload = payload,
	    .payload_len = len };
	struct queue_pushed pushed;
	struct queue_batch batch;

	minutes_passed = minute;
	queue_batch_init(&batch);
	if (queue_batch_add(&batch, &message) == -1 ||
	    queue_push(queue, &batch, 0, &pushed, NULL) == -1 ||
	    queue_push_commit(queue, &pushed) == -1)
		tap_bail("push");
	queue_batch_release(&batch);
}

/* Finish all messages, free their space, and return the oldest that remains. */
static uint64_t
oldest_kept_at(time_t minute)
{
	uint64_t purged, freed, first;

	minutes_passed = minute;
	if (queue_purge(queue, group, &purged) == -1 ||
	    queue_compact(queue, &freed) == -1 ||
	    queue_group_reset(queue, group, QUEUE_OLDEST, 0, &first) == -1)
		tap_bail("compact");
	return first;
}

int
main(void)
{
	static const char *const attributes[] = { "retain=1h", NULL };
	const struct queue_create how = { .mode = 0600, .gid = (gid_t)-1,
		.segment = SEGMENT_SIZE, .attributes = attributes };
	char path[512];

	(void)snprintf(path, sizeof(path), "%s/q", tap_tmpdir());
	if (queue_create(path, &how) == -1 ||
	    queue_open(&queue, path, 0, NULL, NULL) == -1 ||
	    queue_find_group(queue, "main", &group) == -1)
		tap_bail("open");

	/* The segments have the messages 0 and 1, then 2 and 3, then 4. */
	push_at(0, LARGE_SIZE);
	push_at(40, 1);
	push_at(41, LARGE_SIZE);
	push_at(50, 1);
	push_at(51, LARGE_SIZE);
	is_uint(oldest_kept_at(59), 0, "a message is kept for its time");
	ok(oldest_kept_at(99) <= 1, "also if an older one shares its segment");
	is_uint(oldest_kept_at(102), 2, "only the expired segment is freed");
	ok(oldest_kept_at(200) >= 4, "in the end, so are the others");
	queue_close(queue);
	return tap_end();
}
