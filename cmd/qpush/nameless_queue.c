/*
 * nameless_queue: create and finish the temporary queue of "qpush | qpop",
 * where the user names no queue.  lib/qpipe/handshake.h describes the protocol.
 */

#include <err.h>
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "qpush.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/os/durable_file.h"
#include "lib/qpipe/handshake.h"
#include "lib/queue/admin.h"

static int qpop_fd = -1;
static struct resume_words resume;
static struct handshake_packet created;
/* This is set once dead letters fill the queue. */
static struct failure dead_letter_failure;
static bool has_read_all;

void
nameless_await_qpop(const struct opt_set *set)
{
	qpop_fd = handshake_await_qpop(&resume);
	if (qpop_fd != -1)
		return;
	/*
	 * The next program has printed its own error, which our usage text
	 * would bury.
	 */
	if (errno == EPIPE)
		errx(EX_USAGE, "no queue is named, and the next program in the "
		    "pipeline has exited; no input was read");
	if (errno == EPROTOTYPE)
		opt_usage_because(set, "no queue is named; standard output "
		    HANDSHAKE_SOCKET_HINT);
	if (errno == ESPIPE)
		opt_usage_because(set, "no queue is named, and standard output "
		    "is not a pipe to qpop");
	if (errno == ESRCH || errno == EADDRINUSE)
		opt_usage_because(set, "no queue is named, and no qpop has "
		    "joined" HANDSHAKE_USAGE_HINT);
	if (errno == EACCES)
		errx(EX_NOPERM, "qpop runs as another user; name a queue that "
		    "both users may use");
	err(EX_OSERR, "cannot connect to the qpop in this pipeline");
}

int
nameless_create_queue(struct options *options, struct failure *failure)
{
	if (tempqueue_create(created.path, !options->nosync) == -1) {
		created.path[0] = '\0';
		return fail(failure, exit_status_for_create(errno),
		    "cannot create a "
		    "queue in %s: %s; set TMPDIR to another directory",
		    fsdur_get_temp_dir(), strerror(errno));
	}
	options->path = created.path;
	/*
	 * EPIPE means that qpop has ended; source_fill_buffer() notices that
	 * before it reads any input.
	 */
	if (handshake_send(qpop_fd, &created, sizeof(created)) == -1 &&
	    errno != EPIPE)
		return fail_errno(failure, "cannot reach qpop", errno);
	return 0;
}

int
nameless_qpop_fd(void)
{
	return qpop_fd;
}

void
nameless_note_end_of_input(void)
{
	has_read_all = true;
}

static bool
has_qpop_ended(void)
{
	struct pollfd hangup = { .fd = qpop_fd, .events = POLLIN };

	return poll(&hangup, 1, 0) == 1;
}

/* Return the number of dead letters, or 0 if other messages are left, too. */
static uint64_t
count_dead_if_only_dead_left(struct queue *queue)
{
	struct queue_stats stats;
	uint64_t depth;

	if (queue_depth(queue, 0, &depth) == -1 || depth > 0)
		return 0;
	if (queue_stats(queue, &stats) == -1)
		return 0;
	free(stats.groups);
	return stats.dead;
}

/* Read no more input, and let the queue take all that has been read. */
static int
stop_input_and_lift_limit(struct store *store)
{
	qpush_wake_reader();
	if (queue_set_attribute(store->queue, "max-bytes", "0") == -1)
		return -1;
	store->bound_lifted = true;
	return 1;
}

int
nameless_make_room(struct store *store)
{
	uint64_t freed;
	char bound[24];

	/*
	 * The queue is still full without max-bytes, so a user has set another
	 * limit.
	 */
	if (store->bound_lifted) {
		errno = EAGAIN;
		return -1;
	}
	if (qpush_caught_signal() != 0 || has_qpop_ended())
		return stop_input_and_lift_limit(store);
	if (count_dead_if_only_dead_left(store->queue) == 0)
		return 0;
	/* Finished messages between the dead ones may still take up space. */
	if (!store->compacted) {
		store->compacted = true;
		if (queue_compact(store->queue, &freed) == -1)
			return -1;
		return 1;
	}
	(void)fail(&dead_letter_failure, EX_TEMPFAIL, "%s: dead letters fill "
	    "the queue (%s); reading no more input", created.path,
	    num_format_size(store->limits.max_bytes, bound, sizeof(bound)));
	return stop_input_and_lift_limit(store);
}

bool
nameless_finish(struct failure *failure)
{
	struct handshake_packet end = { 0 };

	if (failure->status == 0)
		*failure = dead_letter_failure;
	end.status = (unsigned char)failure->status;
	if (qpush_caught_signal() != 0)
		end.status = EX_IOERR;
	if (handshake_send(qpop_fd, &end, sizeof(end)) == 0)
		return false;
	if (created.path[0] != '\0')
		tempqueue_remove_or_report(created.path, &resume,
		    has_read_all && end.status == 0);
	return true;
}
