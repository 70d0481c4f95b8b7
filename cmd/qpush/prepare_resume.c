/*
 * prepare_resume: prepare the queue and check the input for --resume; see
 * qpush(1).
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
/* This many dead letters are requeued with one sync. */
#define REQUEUE_STEP		4096U

void
resume_check_options(struct options *options, bool reads_input)
{
	struct stat st;

	if (options->nameless)
		errx(EX_USAGE, "--resume needs a queue with a name, as in: "
		    "qpush --resume job | qpop -a job");
	if (!queue_is_directory(options->path))
		errx(EX_USAGE, "--resume needs a queue in a directory, "
		    "because a NATS server forgets ids");
	if (reads_input && fstat(STDIN_FILENO, &st) == 0)
		options->needs_last_delimiter = S_ISFIFO(st.st_mode) ||
		    S_ISSOCK(st.st_mode);
	if (options->needs_last_delimiter && options->how.kind == FRAME_WHOLE)
		errx(EX_USAGE, "--resume with -w needs a file as input, "
		    "because a message from a pipe may have been cut short");
}

static int
fail_with_queue_error(const struct store *store, struct failure *failure)
{
	return fail(failure, queue_exit_status(errno), "%s: %s",
	    store->options->path, queue_strerror(errno));
}

/*
 * Make an unused queue remember ids for as long as --resume needs them.
 * dedup-time is set last, because it marks the queue as prepared.
 */
static int
widen_dedup_window(struct store *store, bool is_unused, struct failure *failure)
{
	bool too_few = store->limits.dedup_count < WINDOW_COUNT;

	if (store->limits.dedup_ns >= QUEUE_RESUME_NS &&
	    store->limits.dedup_count > 0)
		return 0;
	if (!is_unused)
		return fail(failure, EX_CONFIG, "%s: this queue would forget "
		    "what --resume has stored; use a new queue, or first type: "
		    "qctl set %s%s dedup-time=" WINDOW_TIME_TEXT,
		    store->options->path, quote_path(store->options->path),
		    too_few ? " dedup-count=" WINDOW_COUNT_TEXT : "");
	if (too_few &&
	    queue_set_attribute(store->queue, "dedup-count",
	    WINDOW_COUNT_TEXT) == -1)
		return fail_with_queue_error(store, failure);
	if (queue_set_attribute(store->queue, "dedup-time",
	    WINDOW_TIME_TEXT) == -1)
		return fail_with_queue_error(store, failure);
	queue_limits(store->queue, &store->limits);
	return 0;
}

/* Requeue the group's dead letters, and add their number to *total. */
static int
requeue_group_dead_letters(struct queue *queue, uint32_t group, uint64_t *total)
{
	uint64_t seqs[REQUEUE_STEP], seq = 0;
	int errnums[REQUEUE_STEP], got = 1;
	struct queue_dead dead;

	while (got == 1) {
		size_t cnt = 0;

		while (cnt < REQUEUE_STEP &&
		    (got = queue_dead_next(queue, group, &seq, &dead)) == 1)
			seqs[cnt++] = seq++;
		if (got == -1 ||
		    queue_requeue_or_rm_dead(queue, group, true, seqs,
		    errnums, cnt) == -1)
			return -1;
		for (size_t i = 0; i < cnt; i++)
			if (errnums[i] == 0)
				(*total)++;
	}
	return 0;
}

static int
requeue_dead_letters(struct store *store, const struct queue_stats *stats,
    struct failure *failure)
{
	uint64_t total = 0;

	for (size_t i = 0; i < stats->groups_cnt; i++)
		if (stats->groups[i].dead > 0 &&
		    requeue_group_dead_letters(store->queue,
		    stats->groups[i].group, &total) == -1)
			return fail_with_queue_error(store, failure);
	if (total > 0 && should_report_counts(store->options))
		warnx("%s: requeued %" PRIu64 " dead letter%s",
		    store->options->path, total, total == 1 ? "" : "s");
	return 0;
}

int
resume_prepare(struct store *store, struct failure *failure)
{
	struct queue_stats stats;
	int rc;

	if (queue_commit_all(store->queue) == -1 ||
	    queue_stats(store->queue, &stats) == -1)
		return fail_with_queue_error(store, failure);
	/* Another --resume may have set the window and pushed meanwhile. */
	queue_limits(store->queue, &store->limits);
	rc = widen_dedup_window(store, stats.pushed == 0, failure);
	if (rc == 0)
		rc = requeue_dead_letters(store, &stats, failure);
	free(stats.groups);
	return rc;
}
