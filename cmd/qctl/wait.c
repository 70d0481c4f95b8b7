/* wait: until a queue is empty, or until some of its messages are finished. */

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
	uint32_t group;			/* 0: all */
	struct mono deadline;
};

static int
check(const struct waiter *w, int rc)
{
	if (rc == -1)
		die(w->path, NULL);
	return rc;
}

/* Sleep until something changes; false once the time is up. */
static bool
rest(const struct waiter *w)
{
	if (mono_passed(w->deadline))
		return false;
	if (queue_wait(w->q, 0, -1, w->deadline) == -1 && errno != ETIMEDOUT &&
	    errno != EINTR)
		die(w->path, NULL);
	return true;
}

/* Before it is 0, messages that are still being pushed are waited for. */
static uint64_t
depth(struct queue *q, uint32_t group, const char *path)
{
	uint64_t n;

	if (queue_arm(q) == -1 || queue_depth(q, group, &n) == -1 ||
	    (n == 0 && (queue_push_finish(q) == -1 ||
	    queue_depth(q, group, &n) == -1)))
		die(path, NULL);
	return n;
}

static int
wait_for_all(const struct waiter *w)
{
	uint64_t left;

	while ((left = depth(w->q, w->group, w->path)) > 0)
		if (!rest(w))
			errx(EX_TEMPFAIL, "%s: %" PRIu64 " left in the queue "
			    "when the wait timed out", w->path, left);
	return EX_OK;
}

/* An empty queue does not mean that all its jobs have succeeded. */
static void
mention_dead_letters(const struct waiter *w)
{
	struct queue_stats stats;

	if (queue_stats(w->q, &stats) == -1)
		return;
	for (size_t i = 0; i < stats.groups_cnt; i++) {
		const struct queue_group_stats *group = &stats.groups[i];

		if (w->group == 0 || w->group == group->group)
			queue_warn_dead(w->path, group->name, group->dead);
	}
	free(stats.groups);
}

/* With qpop -m, or after a cancel, a command holds a message that is finished. */
static bool
pending(const struct waiter *w, uint32_t group, uint64_t seq)
{
	struct queue_message m;
	struct queue_hold hold;
	enum queue_state state;

	check(w, queue_arm(w->q));
	return (check(w, queue_find(w->q, group, seq, &m, &state)) == 1 &&
	    (state & UNFINISHED) != 0) ||
	    check(w, queue_hold(w->q, group, seq, &hold)) == 1;
}

static int
wait_for_number(const struct waiter *w, const struct queue_group_stats *g,
    uint64_t seq)
{
	struct queue_dead d;
	uint64_t found = seq;

	while (pending(w, g->group, seq))
		if (!rest(w)) {
			warnx("%s: message %" PRIu64 " is not finished", w->path,
			    seq);
			return EX_TEMPFAIL;
		}
	if (check(w, queue_dead_next(w->q, g->group, &found, &d)) == 0 ||
	    found != seq)
		return EX_OK;
	warnx("%s: message %" PRIu64 " is dead in group %s: %s (%s %d)", w->path,
	    seq, g->name, d.reason, d.status < 0 ? "signal" : "status",
	    abs(d.status));
	return EX_NO;
}

static int
wait_for_one(const struct waiter *w, const struct queue_group_stats *g,
    uint64_t seq)
{
	int status;

	do {
		status = wait_for_number(w, g, seq);
	} while (status == EX_OK && check(w, queue_renumbered(w->q, &seq)));
	return status;
}

static int
wait_for_some(const struct waiter *w, const struct seqs *seqs)
{
	uint64_t first;
	struct queue_stats st;
	int status = EX_OK, rc;

	check(w, queue_stats(w->q, &st));
	first = st.remote ? 1 : 0;
	for (size_t i = 0; i < seqs->cnt; i++)
		if (seqs->seq[i] < first || seqs->seq[i] - first >= st.pushed) {
			warnx("%s: message %" PRIu64 " was never pushed",
			    w->path, seqs->seq[i]);
			status = EX_NOINPUT;
		}
	for (size_t g = 0; g < st.groups_cnt; g++) {
		if (w->group != 0 && w->group != st.groups[g].group)
			continue;
		for (size_t i = 0; i < seqs->cnt && status <= EX_NO; i++)
			if ((rc = wait_for_one(w, &st.groups[g],
			    seqs->seq[i])) != EX_OK)
				status = rc;
	}
	free(st.groups);
	return status;
}

int
qctl_wait(const struct options *o, int argc, char *argv[])
{
	struct waiter w = { .path = argv[0],
	    .deadline = mono_after(o->wait_ns) };
	struct seqs seqs;
	int status;

	seqs_parse(&seqs, argc - 1, argv + 1);
	w.q = open_queue(w.path, QUEUE_READ);
	/* Busy consumers must not make -W 0 fail for a finished message. */
	queue_patience(w.q, seqs.cnt > 0 && mono_left_ns(w.deadline) <
	    NUM_NS_PER_S ? mono_after(NUM_NS_PER_S) : w.deadline);
	if (o->group != NULL)
		w.group = group_number(w.q, w.path, o->group);
	status = seqs.cnt == 0 ? wait_for_all(&w) : wait_for_some(&w, &seqs);
	if (seqs.cnt == 0 && !o->quiet && isatty(STDERR_FILENO))
		mention_dead_letters(&w);
	seqs_release(&seqs);
	queue_close(w.q);
	return status;
}
