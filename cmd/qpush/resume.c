/*
 * resume: prepare the queue and check the input for --resume; see qpush(1).
 *
 * The queue's window of ids is the only memory of what was stored.  The window
 * therefore must not end with time, and QUEUE_PUSH_RESUME keeps it from
 * overflowing.  content_id.c gives an id to each message that has none.
 */

#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "qpush.h"
#include "lib/base/exits.h"
#include "lib/cli/quote.h"
#include "lib/queue/admin.h"

#define WINDOW_COUNT		1000000U
#define WINDOW_COUNT_TEXT	"1000000"
#define WINDOW_TIME_TEXT	"36500d"
#define REQUEUE_STEP		4096U	/* dead letters for one sync */

void
resume_check_options(struct options *o, bool reads_input)
{
	struct stat st;

	if (o->nameless)
		errx(EX_USAGE, "--resume needs a queue with a name, as in: "
		    "qpush --resume job | qpop -a job");
	if (!queue_is_directory(o->path))
		errx(EX_USAGE, "--resume needs a queue in a directory, "
		    "because a NATS server forgets ids");
	if (reads_input && fstat(STDIN_FILENO, &st) == 0)
		o->needs_last_delimiter = S_ISFIFO(st.st_mode) ||
		    S_ISSOCK(st.st_mode);
	if (o->needs_last_delimiter && o->how.kind == FRAME_WHOLE)
		errx(EX_USAGE, "--resume with -w needs a file as input, "
		    "because a message from a pipe may have been cut short");
}

static int
fail_preparing(const struct store *s, struct failure *f)
{
	return fail(f, queue_status(errno), "%s: %s", s->o->path,
	    queue_why(errno));
}

/* The time is set last: a queue that has it is ready, whatever its count. */
static int
widen_window(struct store *s, bool is_unused, struct failure *f)
{
	bool too_few = s->limits.dedup_count < WINDOW_COUNT;

	if (s->limits.dedup_ns >= QUEUE_RESUME_NS && s->limits.dedup_count > 0)
		return 0;
	if (!is_unused)
		return fail(f, EX_CONFIG, "%s: this queue would forget what "
		    "--resume has stored; use a new queue, or first type: "
		    "qctl set %s%s dedup-time=" WINDOW_TIME_TEXT, s->o->path,
		    quote_path(s->o->path),
		    too_few ? " dedup-count=" WINDOW_COUNT_TEXT : "");
	if (too_few && queue_set(s->q, "dedup-count", WINDOW_COUNT_TEXT) == -1)
		return fail_preparing(s, f);
	if (queue_set(s->q, "dedup-time", WINDOW_TIME_TEXT) == -1)
		return fail_preparing(s, f);
	queue_limits(s->q, &s->limits);
	return 0;
}

/* Add the number of requeued messages to *total.  Returns 0, or -1. */
static int
requeue_group(struct queue *q, uint32_t group, uint64_t *total)
{
	uint64_t seqs[REQUEUE_STEP], seq = 0;
	int errnums[REQUEUE_STEP], got = 1;
	struct queue_dead dead;

	while (got == 1) {
		size_t cnt = 0;

		while (cnt < REQUEUE_STEP &&
		    (got = queue_dead_next(q, group, &seq, &dead)) == 1)
			seqs[cnt++] = seq++;
		if (got == -1 ||
		    queue_dead_many(q, group, true, seqs, errnums, cnt) == -1)
			return -1;
		for (size_t i = 0; i < cnt; i++)
			if (errnums[i] == 0)
				(*total)++;
	}
	return 0;
}

static int
requeue_dead_letters(struct store *s, const struct queue_stats *stats,
    struct failure *f)
{
	uint64_t total = 0;

	for (size_t i = 0; i < stats->groups_cnt; i++)
		if (stats->groups[i].dead > 0 &&
		    requeue_group(s->q, stats->groups[i].group, &total) == -1)
			return fail_preparing(s, f);
	if (total > 0 && reports_counts(s->o))
		warnx("%s: requeued %" PRIu64 " dead letter%s", s->o->path,
		    total, total == 1 ? "" : "s");
	return 0;
}

int
resume_prepare(struct store *s, struct failure *f)
{
	struct queue_stats stats;
	int rc;

	if (queue_push_finish(s->q) == -1 || queue_stats(s->q, &stats) == -1)
		return fail_preparing(s, f);
	/* Another --resume may have set the window and pushed meanwhile. */
	queue_limits(s->q, &s->limits);
	rc = widen_window(s, stats.pushed == 0, f);
	if (rc == 0)
		rc = requeue_dead_letters(s, &stats, f);
	free(stats.groups);
	return rc;
}
