/*
 * plain_pipe: a pipe or a terminal, in which output is safe once it is written.
 *
 * Few people expect that of a pipe.  So at a terminal we warn them once, if the
 * reader is slow enough for it to matter.
 */

#include <err.h>
#include <time.h>

#include "inside.h"
#include "read_position.h"
#include "lib/base/num.h"

#define SLOW_NS			(200 * NUM_NS_PER_MS)
#define POLL_GAP_FIRST_NS	INT64_C(50000)
#define POLL_GAP_MAX_NS		(10 * NUM_NS_PER_MS)

static struct read_position position;
/* The reader counts as slow unless it reads awaited_len bytes by overdue_at. */
static uint64_t awaited_len;
static struct mono overdue_at;

static void
report_all_safe(struct sink *sink, struct chain_link *link,
    struct sink_progress *progress)
{
	(void)sink;
	(void)link;
	*progress = (struct sink_progress){ .safe = UINT64_MAX };
}

static void
warn_if_reader_is_slow(struct sink *sink)
{
	if (!sink->watches_reader)
		return;
	read_position_measure(&position, sink->written);
	if (position.read >= awaited_len) {
		awaited_len = sink->written;
		overdue_at = mono_after(SLOW_NS);
	} else if (mono_passed(overdue_at)) {
		warnx("the reader is slow, and the messages in the pipe count "
		    "as done; with -u they stay in the queue until it has "
		    "read them");
		sink->watches_reader = false;
	}
}

static struct mono
find_next_check(const struct sink *sink, bool marks_wait)
{
	(void)marks_wait;
	if (!sink->watches_reader || position.read >= awaited_len)
		return MONO_NEVER;
	return overdue_at;
}

/* A quick reader delays our exit only until it has emptied the pipe. */
static void
warn_of_slow_reader_at_close(struct sink *sink)
{
	struct timespec gap = { .tv_nsec = POLL_GAP_FIRST_NS };
	struct mono give_up_at = mono_after(SLOW_NS);

	warn_if_reader_is_slow(sink);
	while (sink->watches_reader && position.read < sink->written &&
	    !position.is_closed) {
		(void)nanosleep(&gap, NULL);
		if (gap.tv_nsec < POLL_GAP_MAX_NS)
			gap.tv_nsec *= 2;
		overdue_at = mono_earlier(overdue_at, give_up_at);
		warn_if_reader_is_slow(sink);
	}
}

const struct sink_operations plain_operations = {
	.close = warn_of_slow_reader_at_close,
	.step = warn_if_reader_is_slow,
	.poll_safe_mark = report_all_safe,
	.deadline = find_next_check,
};
