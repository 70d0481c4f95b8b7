/* confirm: see confirm.h. */

#include "confirm.h"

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

struct milestone {
	uint64_t messages;
	uint64_t position;
};

/* A part of an unfinished record. */
struct fragment {
	uint64_t begin;		/* The position of that record. */
	struct buf bytes;
};

/* The milestones of one submission, in ascending order. */
struct stretch {
	STAILQ_ENTRY(stretch) link;
	struct milestone *milestones;
	size_t cnt, cap;
	size_t passed_cnt;
	struct fragment tail;	/* Without the bytes of earlier stretches. */
};

STAILQ_HEAD(stretch_list, stretch);

static int listener = -1;
static atomic_bool is_wanted;
static struct stretch *draft;		/* It belongs to the reading thread. */
static uint64_t copied_to;		/* The last tail ended here. */

/* The lock guards the variables below it. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct ledger private_ledger;	/* It serves until a qpop joins. */
static struct ledger *ledger = &private_ledger;
static int ledger_fd = -1;
static int *qpop_fds;
static size_t qpops_cnt, qpops_cap;
static struct stretch_list stretches = STAILQ_HEAD_INITIALIZER(stretches);
static uint64_t stored_messages;
static struct fragment fragment;	/* The last one that was confirmed. */

/* --- the qpops ----------------------------------------------------------- */

/* This also forgets those that have ended.  A full socket has news already. */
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
share_ledger(void)
{
	struct ledger *shared;
	int fd;

	if (ledger_fd != -1)
		return 0;
	fd = ledger_create();
	if (fd == -1)
		return -1;
	shared = ledger_map(fd);
	if (shared == NULL)
		return endpoint_abandon(fd, errno);
	memcpy(shared, ledger, sizeof(*shared));
	ledger = shared;
	ledger_fd = fd;
	is_wanted = true;
	return 0;
}

/* A qpop that gets no ledger fails, and keeps its messages. */
static void
admit_qpop(int fd)
{
	char greeting = '\0';

	pthread_mutex_lock(&lock);
	wake_qpops();
	if (share_ledger() == 0 &&
	    array_room(&qpop_fds, qpops_cnt, &qpops_cap, sizeof(fd)) == 0 &&
	    pass_send(fd, &greeting, 1, &ledger_fd, 1) == 0)
		qpop_fds[qpops_cnt++] = fd;
	else
		(void)close(fd);
	pthread_mutex_unlock(&lock);
}

/* The listener closes only with the process, and so along with the pipe. */
static void *
serve_listener(void *unused)
{
	struct pollfd caller = { .fd = listener, .events = POLLIN };

	while (poll(&caller, 1, -1) != -1 || errno == EINTR) {
		int fd = endpoint_accept(listener);

		if (fd != -1)
			admit_qpop(fd);
		else if (errno != EACCES)
			(void)poll(NULL, 0, RETRY_MS);
	}
	return unused;
}

static bool
start_thread(void)
{
	const struct thread_options options = { .stack_size = STACK_BYTES };
	pthread_t thread;

	if (thread_start(&thread, serve_listener, NULL, &options) == -1)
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
confirm_start(void)
{
	char name[ENDPOINT_NAME_MAX];

	if (endpoint_name(name, LEDGER_PROTOCOL, STDIN_FILENO) == -1 ||
	    has_input_hung_up())
		return;
	listener = endpoint_listen(name);
	if (listener != -1 && !start_thread()) {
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
confirm_add_fragment(uint64_t messages, uint64_t position,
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
adopt_tail(struct fragment *tail)
{
	if (tail->begin != fragment.begin)
		fragment.bytes.len = 0;
	fragment.begin = tail->begin;
	if (buf_put(&fragment.bytes, tail->bytes.data, tail->bytes.len) == -1)
		err(EX_OSERR, "cannot buffer the input");
	buf_release(&tail->bytes);
}

/* Advance *position past the stored messages.  True: the stretch is done. */
static bool
pass_stretch(struct stretch *stretch, uint64_t *position)
{
	const struct milestone *milestones = stretch->milestones;
	size_t at = stretch->passed_cnt;

	while (at < stretch->cnt && milestones[at].messages <= stored_messages)
		at++;
	if (at > 0)
		*position = milestones[at - 1].position;
	stretch->passed_cnt = at;
	return at == stretch->cnt;
}

static void
publish_progress(void)
{
	uint64_t position = ledger->stored;

	while (!STAILQ_EMPTY(&stretches)) {
		struct stretch *first = STAILQ_FIRST(&stretches);

		if (!pass_stretch(first, &position))
			break;
		STAILQ_REMOVE_HEAD(&stretches, link);
		adopt_tail(&first->tail);
		free(first->milestones);
		free(first);
	}
	if (position == ledger->stored)
		return;
	ledger->stored = position;
	wake_qpops();
}

void
confirm_submit_milestones(void)
{
	if (draft == NULL)
		return;
	pthread_mutex_lock(&lock);
	STAILQ_INSERT_TAIL(&stretches, draft, link);
	draft = NULL;
	publish_progress();
	pthread_mutex_unlock(&lock);
}

/* --- the ledger ---------------------------------------------------------- */

ssize_t
confirm_read(int fd, void *data, size_t len)
{
	ssize_t got;

	pthread_mutex_lock(&lock);
	ledger->read_limit = ledger->read + len;
	pthread_mutex_unlock(&lock);
	got = read(fd, data, len);
	pthread_mutex_lock(&lock);
	if (got > 0)
		ledger->read += (uint64_t)got;
	ledger->read_limit = ledger->read;
	pthread_mutex_unlock(&lock);
	return got;
}

bool
confirm_is_torn(uint64_t position)
{
	bool is_torn;

	pthread_mutex_lock(&lock);
	is_torn = ledger->writers > 0 && ledger->relied_on <= position;
	pthread_mutex_unlock(&lock);
	return is_torn;
}

void
confirm_show_queue(uint64_t fingerprint)
{
	if (listener == -1)
		return;
	pthread_mutex_lock(&lock);
	ledger->queue = fingerprint;
	wake_qpops();
	pthread_mutex_unlock(&lock);
}

void
confirm_show_stored(uint64_t messages)
{
	pthread_mutex_lock(&lock);
	stored_messages = messages;
	publish_progress();
	pthread_mutex_unlock(&lock);
}

void
confirm_show_full(bool is_full)
{
	pthread_mutex_lock(&lock);
	ledger->is_full = is_full;
	if (is_full)
		wake_qpops();
	pthread_mutex_unlock(&lock);
}

const struct buf *
confirm_get_fragment(void)
{
	pthread_mutex_lock(&lock);
	if (ledger->stored > fragment.begin + fragment.bytes.len)
		fragment.bytes.len = 0;
	pthread_mutex_unlock(&lock);
	return &fragment.bytes;
}

void
confirm_show_refusal(void)
{
	pthread_mutex_lock(&lock);
	ledger->has_refused = true;
	pthread_mutex_unlock(&lock);
}
