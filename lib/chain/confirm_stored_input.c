/*
 * confirm_stored_input: track how much input is stored, and publish that offset
 * to qpop.
 */

#include "confirm_stored_input.h"

#include <sys/param.h>
#include <sys/queue.h>
#include <sys/socket.h>

#include <err.h>
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "confirmed_offset.h"
#include "pipe_socket.h"
#include "lib/base/array.h"
#include "lib/base/exits.h"
#include "lib/os/fd_passing.h"
#include "lib/os/thread.h"

#define STACK_BYTES	(256U << 10)
#define RETRY_MS	100

/* Once this many messages are stored, the input is safe up to position. */
struct milestone {
	uint64_t messages;
	uint64_t position;
};

/* A part of an unfinished record. */
struct fragment {
	uint64_t begin;		/* The offset at which the record begins. */
	struct buf bytes;
};

/* The milestones of one submission, in ascending order. */
struct submission {
	STAILQ_ENTRY(submission) link;
	struct milestone *milestones;
	size_t cnt, cap;
	size_t passed_cnt;
	/*
	 * The unfinished record at the end, without the bytes of earlier
	 * submissions.
	 */
	struct fragment tail;
};

STAILQ_HEAD(submission_list, submission);

static int listener = -1;
static atomic_bool is_wanted;
/* The reading thread collects its next submission here. */
static struct submission *draft;
static uint64_t copied_to;	/* The offset at which the last tail ended. */

/* The lock guards the variables below it. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
/* This replaces the shared memory until a qpop connects. */
static struct confirmed_offsets private_offsets;
static struct confirmed_offsets *offsets = &private_offsets;
static int offsets_fd = -1;
static int *qpop_fds;
static size_t qpops_cnt, qpops_cap;
static struct submission_list submissions =
    STAILQ_HEAD_INITIALIZER(submissions);
static uint64_t stored_messages;
/* The last fragment that was confirmed. */
static struct fragment fragment;

/* --- the qpops ----------------------------------------------------------- */

/*
 * Send a byte to each qpop, and forget the qpops that have ended.  A full
 * socket is no error, because it is readable already.
 */
static void
wake_qpops(void)
{
	size_t kept = 0;

	for (size_t i = 0; i < qpops_cnt; i++) {
		if (send(qpop_fds[i], "", 1, MSG_NOSIGNAL) == -1 &&
		    (errno == EPIPE || errno == ECONNRESET))
			(void)close(qpop_fds[i]);
		else
			qpop_fds[kept++] = qpop_fds[i];
	}
	qpops_cnt = kept;
}

static int
move_offsets_to_shared_memory(void)
{
	struct confirmed_offsets *shared;
	int fd;

	if (offsets_fd != -1)
		return 0;
	fd = confirmed_offsets_create();
	if (fd == -1)
		return -1;
	shared = confirmed_offsets_map(fd);
	if (shared == NULL)
		return pipe_socket_close_and_fail(fd, errno);
	memcpy(shared, offsets, sizeof(*shared));
	offsets = shared;
	offsets_fd = fd;
	is_wanted = true;
	return 0;
}

/*
 * Send the shared memory to a new qpop.  If that fails, the qpop fails too, and
 * keeps its messages.
 */
static void
send_offsets_to_new_qpop(int fd)
{
	char greeting = '\0';

	pthread_mutex_lock(&lock);
	wake_qpops();
	if (move_offsets_to_shared_memory() == 0 &&
	    array_room(&qpop_fds, qpops_cnt, &qpops_cap, sizeof(fd)) == 0 &&
	    pass_send(fd, &greeting, 1, &offsets_fd, 1) == 0)
		qpop_fds[qpops_cnt++] = fd;
	else
		(void)close(fd);
	pthread_mutex_unlock(&lock);
}

/*
 * This thread accepts connections for as long as the process lives, so the
 * socket and the pipe close together.
 */
static void *
accept_qpops(void *unused)
{
	struct pollfd caller = { .fd = listener, .events = POLLIN };

	while (poll(&caller, 1, -1) != -1 || errno == EINTR) {
		int fd = pipe_socket_accept(listener);

		if (fd != -1)
			send_offsets_to_new_qpop(fd);
		else if (errno != EACCES)
			(void)poll(NULL, 0, RETRY_MS);
	}
	return unused;
}

static bool
start_accept_thread(void)
{
	const struct thread_options options = { .stack_size = STACK_BYTES };
	pthread_t thread;

	if (thread_start(&thread, accept_qpops, NULL, &options) == -1)
		return false;
	(void)pthread_detach(thread);
	return true;
}

static bool
has_input_hung_up(void)
{
	struct pollfd input = { .fd = STDIN_FILENO };

	return poll(&input, 1, 0) == 1;
}

void
confirm_start_listening(void)
{
	char name[PIPE_SOCKET_NAME_MAX];

	if (pipe_socket_make_name(name, CONFIRMED_PROTOCOL,
	    STDIN_FILENO) == -1 || has_input_hung_up())
		return;
	listener = pipe_socket_listen(name);
	if (listener != -1 && !start_accept_thread()) {
		(void)close(listener);
		listener = -1;
	}
}

bool
confirm_is_wanted(void)
{
	return is_wanted;
}

/* --- milestones ---------------------------------------------------------- */

int
confirm_add_milestone(uint64_t messages, uint64_t position)
{
	if (listener == -1)
		return 0;
	if (draft == NULL)
		draft = calloc(1, sizeof(*draft));
	if (draft == NULL)
		return -1;
	if (draft->cnt == draft->cap && array_room(&draft->milestones,
	    draft->cnt, &draft->cap, sizeof(*draft->milestones)) == -1)
		return -1;
	draft->milestones[draft->cnt++] =
	    (struct milestone){ messages, position };
	return 0;
}

int
confirm_add_partial_record(uint64_t messages, uint64_t position,
    const unsigned char *data, size_t len)
{
	size_t new_len = MIN(len, position - copied_to);

	if (confirm_add_milestone(messages, position) == -1)
		return -1;
	if (!is_wanted || draft == NULL)
		return 0;
	copied_to = position;
	draft->tail.begin = position - len;
	return buf_put(&draft->tail.bytes, data + len - new_len, new_len);
}

static void
keep_confirmed_partial_record(struct fragment *tail)
{
	if (tail->begin != fragment.begin)
		fragment.bytes.len = 0;
	fragment.begin = tail->begin;
	if (buf_put(&fragment.bytes, tail->bytes.data, tail->bytes.len) == -1)
		err(EX_OSERR, "cannot buffer the input");
	buf_release(&tail->bytes);
}

/*
 * Advance *position past the stored messages.  Return true if all milestones of
 * the submission are passed.
 */
static bool
pass_stored_milestones(struct submission *submission, uint64_t *position)
{
	const struct milestone *milestones = submission->milestones;
	size_t at = submission->passed_cnt;

	while (at < submission->cnt &&
	    milestones[at].messages <= stored_messages)
		at++;
	if (at > 0)
		*position = milestones[at - 1].position;
	submission->passed_cnt = at;
	return at == submission->cnt;
}

static void
publish_progress(void)
{
	uint64_t position = offsets->stored;

	while (!STAILQ_EMPTY(&submissions)) {
		struct submission *first = STAILQ_FIRST(&submissions);

		if (!pass_stored_milestones(first, &position))
			break;
		STAILQ_REMOVE_HEAD(&submissions, link);
		keep_confirmed_partial_record(&first->tail);
		free(first->milestones);
		free(first);
	}
	if (position == offsets->stored)
		return;
	offsets->stored = position;
	wake_qpops();
}

void
confirm_submit_milestones(void)
{
	if (draft == NULL)
		return;
	pthread_mutex_lock(&lock);
	STAILQ_INSERT_TAIL(&submissions, draft, link);
	draft = NULL;
	publish_progress();
	pthread_mutex_unlock(&lock);
}

/* --- the shared offsets -------------------------------------------------- */

ssize_t
confirm_read_and_count_input(int fd, void *data, size_t len)
{
	ssize_t got;

	pthread_mutex_lock(&lock);
	offsets->read_limit = offsets->read + len;
	pthread_mutex_unlock(&lock);
	got = read(fd, data, len);
	pthread_mutex_lock(&lock);
	if (got > 0)
		offsets->read += (uint64_t)got;
	offsets->read_limit = offsets->read;
	pthread_mutex_unlock(&lock);
	return got;
}

bool
confirm_is_last_record_torn(uint64_t position)
{
	bool is_torn;

	pthread_mutex_lock(&lock);
	is_torn = offsets->writers > 0 && offsets->relied_on <= position;
	pthread_mutex_unlock(&lock);
	return is_torn;
}

void
confirm_publish_queue_id(uint64_t fingerprint)
{
	if (listener == -1)
		return;
	pthread_mutex_lock(&lock);
	offsets->queue = fingerprint;
	wake_qpops();
	pthread_mutex_unlock(&lock);
}

void
confirm_publish_stored(uint64_t messages)
{
	pthread_mutex_lock(&lock);
	stored_messages = messages;
	publish_progress();
	pthread_mutex_unlock(&lock);
}

void
confirm_publish_queue_full(bool is_full)
{
	pthread_mutex_lock(&lock);
	offsets->is_full = is_full;
	if (is_full)
		wake_qpops();
	pthread_mutex_unlock(&lock);
}

const struct buf *
confirm_get_partial_record(void)
{
	pthread_mutex_lock(&lock);
	if (offsets->stored > fragment.begin + fragment.bytes.len)
		fragment.bytes.len = 0;
	pthread_mutex_unlock(&lock);
	return &fragment.bytes;
}

void
confirm_publish_bad_record(void)
{
	pthread_mutex_lock(&lock);
	offsets->has_refused = true;
	pthread_mutex_unlock(&lock);
}
