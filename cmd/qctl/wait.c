/* wait: wait until a queue is empty, or until certain messages are finished. */

#include "qctl.h"

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/qcli/diagnostics.h"

struct waiter {
	struct queue *q;
	const char *path;
	uint32_t group;			/* 0 stands for all groups. */
	struct mono deadline;
};

static int
exit_on_error(const struct waiter *waiter, int rc)
{
	if (rc == -1)
		exit_with_queue_error(waiter->path, NULL);
	return rc;
}

/* Sleep until the queue changes.  Return false if the deadline has passed. */
static bool
wait_for_change(const struct waiter *waiter)
{
	if (mono_passed(waiter->deadline))
		return false;
	if (queue_wait(waiter->q, 0, -1, waiter->deadline) == -1 &&
	    errno != ETIMEDOUT && errno != EINTR)
		exit_with_queue_error(waiter->path, NULL);
	return true;
}

/* Before reporting an empty queue, wait for the pushes that are under way. */
static uint64_t
count_unfinished(struct queue *q, uint32_t group, const char *path)
{
	uint64_t depth;

	if (queue_prepare_wait(q) == -1 ||
	    queue_depth(q, group, &depth) == -1 ||
	    (depth == 0 && (queue_commit_all(q) == -1 ||
	    queue_depth(q, group, &depth) == -1)))
		exit_with_queue_error(path, NULL);
	return depth;
}

static int
wait_until_empty(const struct waiter *waiter)
{
	uint64_t left;

	while ((left = count_unfinished(waiter->q, waiter->group,
	    waiter->path)) > 0)
		if (!wait_for_change(waiter))
			errx(EX_TEMPFAIL, "%s: %" PRIu64 " left in the queue "
			    "when the wait timed out", waiter->path, left);
	return EX_OK;
}

/* An empty queue does not mean that all its jobs have succeeded. */
static void
mention_dead_letters(const struct waiter *waiter)
{
	struct queue_stats stats;

	if (queue_stats(waiter->q, &stats) == -1)
		return;
	for (size_t i = 0; i < stats.groups_cnt; i++) {
		const struct queue_group_stats *group = &stats.groups[i];

		if (waiter->group == 0 || waiter->group == group->group)
			queue_warn_dead(waiter->path, group->name, group->dead);
	}
	free(stats.groups);
}

/*
 * With qpop -m, or after a cancel, a command can still hold a finished message.
 */
static bool
is_unfinished_or_held(const struct waiter *waiter, uint32_t group, uint64_t seq)
{
	struct queue_message message;
	struct queue_hold hold;
	enum queue_state state;

	exit_on_error(waiter, queue_prepare_wait(waiter->q));
	return (exit_on_error(waiter,
	    queue_find(waiter->q, group, seq, &message, &state)) == 1 &&
	    (state & UNFINISHED) != 0) ||
	    exit_on_error(waiter,
	    queue_get_hold_info(waiter->q, group, seq, &hold)) == 1;
}

static int
wait_until_seq_finished(const struct waiter *waiter,
    const struct queue_group_stats *group, uint64_t seq)
{
	struct queue_dead dead;
	uint64_t found = seq;

	while (is_unfinished_or_held(waiter, group->group, seq))
		if (!wait_for_change(waiter)) {
			warnx("%s: message %" PRIu64 " is not finished",
			    waiter->path, seq);
			return EX_TEMPFAIL;
		}
	if (exit_on_error(waiter,
	    queue_dead_next(waiter->q, group->group, &found, &dead)) == 0 ||
	    found != seq)
		return EX_OK;
	warnx("%s: message %" PRIu64 " is dead in group %s: %s (%s %d)",
	    waiter->path, seq, group->name, dead.reason,
	    dead.status < 0 ? "signal" : "status", abs(dead.status));
	return EX_NO;
}

/* On a server, a requeued message gets a new number, which is followed. */
static int
wait_following_requeues(const struct waiter *waiter,
    const struct queue_group_stats *group, uint64_t seq)
{
	int status;

	do {
		status = wait_until_seq_finished(waiter, group, seq);
	} while (status == EX_OK &&
	    exit_on_error(waiter, queue_find_new_seq(waiter->q, &seq)));
	return status;
}

static int
wait_for_messages(const struct waiter *waiter, const struct seqs *seqs)
{
	uint64_t first;
	struct queue_stats stats;
	int status = EX_OK, rc;

	exit_on_error(waiter, queue_stats(waiter->q, &stats));
	/* A server numbers its messages from 1, and a directory from 0. */
	first = stats.remote ? 1 : 0;
	for (size_t i = 0; i < seqs->cnt; i++)
		if (seqs->seq[i] < first ||
		    seqs->seq[i] - first >= stats.pushed) {
			warnx("%s: message %" PRIu64 " was never pushed",
			    waiter->path, seqs->seq[i]);
			status = EX_NOINPUT;
		}
	for (size_t g = 0; g < stats.groups_cnt; g++) {
		if (waiter->group != 0 &&
		    waiter->group != stats.groups[g].group)
			continue;
		for (size_t i = 0; i < seqs->cnt && status <= EX_NO; i++)
			if ((rc = wait_following_requeues(waiter,
			    &stats.groups[g], seqs->seq[i])) != EX_OK)
				status = rc;
	}
	free(stats.groups);
	return status;
}

int
qctl_wait(const struct options *options, int argc, char *argv[])
{
	struct waiter waiter = { .path = argv[0],
	    .deadline = mono_after(options->wait_ns) };
	struct seqs seqs;
	int status;

	seqs_parse(&seqs, argc - 1, argv + 1);
	waiter.q = open_queue(waiter.path, QUEUE_READ);
	/* Busy consumers must not make -W 0 fail for a finished message. */
	queue_set_deadline(waiter.q, seqs.cnt > 0 &&
	    mono_left_ns(waiter.deadline) < NUM_NS_PER_S ?
	    mono_after(NUM_NS_PER_S) : waiter.deadline);
	if (options->group != NULL)
		waiter.group = find_group_or_exit(waiter.q, waiter.path,
		    options->group);
	status = seqs.cnt == 0 ? wait_until_empty(&waiter) :
	    wait_for_messages(&waiter, &seqs);
	if (seqs.cnt == 0 && !options->quiet && isatty(STDERR_FILENO))
		mention_dead_letters(&waiter);
	seqs_release(&seqs);
	queue_close(waiter.q);
	return status;
}
