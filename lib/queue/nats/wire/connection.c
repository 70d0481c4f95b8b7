/*
 * connection: the connection to a NATS server.
 *
 * Everything that comes is for one subscription.  The library's thread puts it
 * into a list, which the reader takes over as a whole; a descriptor wakes the
 * reader if it sleeps.  The library's threads see no signals, and a command
 * that is started does not inherit its sockets.
 */

#include "connection.h"

#include <sys/eventfd.h>

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "libnats.h"
#include "socket_watchdog.h"
#include "lib/base/array.h"
#include "lib/queue/ops.h"

#define PONG_MS		2000
#define PING_BYTES	(256U << 10)
#define FLUSH_MS	1000
#define MOMENT_MS	2		/* for a few, and one for each hundred */
#define FEW		64U		/* messages that are not worth a wait */
#define LISTENS_MAX	4
#define REFUSALS	8U		/* that are remembered */

struct list {
	struct line_msg **m;
	size_t at, cnt, cap;
};

struct line {
	pthread_rwlock_t in_use;	/* Only line_replace() is a writer. */
	natsConnection *_Atomic nc;
	natsSubscription *subs[LISTENS_MAX];
	char *subjects[LISTENS_MAX];
	size_t subs_cnt;
	enum libnats_login login;
	bool is_encrypted;
	bool is_deaf;			/* A move has lost a subscription. */
	bool drains;
	/* libnats may have freed the connection; see subscribe(). */
	bool may_be_released;
	line_arrived arrived;
	void *arg;
	atomic_uint number;
	atomic_uint refusals;		/* so far */
	unsigned int seen;		/* number when last waited for */
	atomic_uint fresh;		/* messages sent since then */
	atomic_size_t unpinged;		/* bytes sent since the last such ping */
	struct sockets *sockets;
	/* what came, under the lock */
	pthread_mutex_t lock;
	struct list in;
	size_t wake_at;			/* so many wake the reader; 0: awake */
	char refused[REFUSALS][256];	/* the server's words */
	int event_fd;
	struct list got;		/* what the reader took over */
};

/* The connection is not replaced between these two, which may be nested. */
static void
enter_library(struct line *l)
{
	sockets_enter(l->sockets);
	(void)pthread_rwlock_rdlock(&l->in_use);
}

static void
leave_library(struct line *l)
{
	(void)pthread_rwlock_unlock(&l->in_use);
	sockets_leave(l->sockets);
}

static natsStatus
flush_line(struct line *l, int timeout_ms)
{
	natsStatus s;

	enter_library(l);
	s = nats.natsConnection_FlushTimeout(l->nc, timeout_ms);
	leave_library(l);
	return s;
}

/* --- receiving ----------------------------------------------------------- */

static void
on_message(natsConnection *nc, natsSubscription *sub, natsMsg *m, void *arg)
{
	struct line *l = arg;
	bool wake = false, kept;

	(void)nc;
	(void)sub;
	(void)pthread_mutex_lock(&l->lock);
	/* Without memory it is as good as lost on its way. */
	kept = l->arrived(l->arg, (struct line_msg *)m) &&
	    array_room(&l->in.m, l->in.cnt, &l->in.cap, sizeof(void *)) == 0;
	if (kept)
		l->in.m[l->in.cnt++] = (struct line_msg *)m;
	if (kept && l->wake_at != 0 && l->in.cnt >= l->wake_at) {
		wake = true;
		l->wake_at = 0;
	}
	(void)pthread_mutex_unlock(&l->lock);
	if (!kept)
		nats.natsMsg_Destroy(m);
	if (wake)
		(void)eventfd_write(l->event_fd, 1);
}

/*
 * The server says only with an error of the connection what this user may not
 * send or hear: Permissions Violation for Publish to "SUBJECT"
 */
static void
/* cppcheck-suppress constParameter */
on_error(natsConnection *nc, natsSubscription *sub, natsStatus s, void *arg)
{
	struct line *l = arg;
	const char *text = nats.nats_GetLastError(NULL);

	(void)sub;
	if (nc != l->nc || s != NATS_NOT_PERMITTED || text == NULL)
		return;
	(void)pthread_mutex_lock(&l->lock);
	(void)strlcpy(l->refused[atomic_fetch_add(&l->refusals, 1) % REFUSALS],
	    text, sizeof(l->refused[0]));
	(void)pthread_mutex_unlock(&l->lock);
	(void)eventfd_write(l->event_fd, 1);
}

/* Does this text name the subject, which may end in ">" or be cut off? */
static bool
is_refused(const char *text, const char *subject)
{
	const char *p = strchr(text, '"');
	size_t len = p == NULL ? 0 : strcspn(++p, "\"");
	bool whole;

	if (len == 0)
		return false;
	whole = p[len] != '\0' && p[len - 1] != '>';
	return strncmp(p, subject, p[len - 1] == '>' ? len - 1 : len) == 0 &&
	    (!whole || subject[len] == '\0');
}

int
line_permits(struct line *l, const char *subject)
{
	int rc = 0;

	if (atomic_load(&l->refusals) == 0)
		return 0;
	(void)pthread_mutex_lock(&l->lock);
	for (size_t i = 0; i < REFUSALS && rc == 0; i++)
		if (is_refused(l->refused[i], subject))
			rc = queue_fail(EACCES, "the server: %s",
			    l->refused[i]);
	(void)pthread_mutex_unlock(&l->lock);
	return rc;
}

static void
/* cppcheck-suppress constParameter */
on_reconnect(natsConnection *nc, void *arg)
{
	struct line *l = arg;

	if (nc != l->nc)		/* It is still the scout's. */
		return;
	/* Another server, or other permissions. */
	(void)pthread_mutex_lock(&l->lock);
	memset(l->refused, 0, sizeof(l->refused));
	(void)pthread_mutex_unlock(&l->lock);
	sockets_connected(l->sockets);
	atomic_fetch_add(&l->number, 1);
	(void)eventfd_write(l->event_fd, 1);
}

struct line_msg *
line_next(struct line *l)
{
	struct list empty = { .m = l->got.m, .cap = l->got.cap };

	if (l->got.at == l->got.cnt) {
		(void)pthread_mutex_lock(&l->lock);
		l->got = l->in;
		l->in = empty;
		(void)pthread_mutex_unlock(&l->lock);
	}
	return l->got.cnt == 0 ? NULL : l->got.m[l->got.at++];
}

/* Sleep until there are so many: 1, 0 not yet, -1 as poll(2) does or EPIPE. */
static int
sleep_for(struct line *l, size_t wake_at, int fd, int timeout_ms)
{
	struct pollfd p[2] = { { .fd = l->event_fd, .events = POLLIN },
	    { .fd = fd, .events = POLLIN } };
	uint64_t count;
	bool there;
	int n;

	(void)pthread_mutex_lock(&l->lock);
	there = l->in.cnt >= wake_at;
	l->wake_at = there ? 0 : wake_at;
	(void)pthread_mutex_unlock(&l->lock);
	if (there)
		return 1;
	n = poll(p, 2, timeout_ms);
	if (n <= 0)
		return n;
	if (p[0].revents != 0)
		return read(l->event_fd, &count, sizeof(count)) != -1;
	return fail_with(EPIPE);
}

int
line_wait(struct line *l, size_t expected, int fd, struct mono deadline)
{
	int n = 0;

	/*
	 * The library sends what it was given after a millisecond, to have
	 * more of it.  A ping pushes few messages out at once, and its answer
	 * comes no later than theirs.
	 */
	if (atomic_load(&l->fresh) - 1 < FEW)
		(void)flush_line(l, 1);
	atomic_store(&l->fresh, 0);
	if (line_number(l) == l->seen && l->got.at == l->got.cnt) {
		if (expected > 1)
			n = sleep_for(l, expected, fd, MOMENT_MS +
			    (int)(expected / 100));
		if (n == 0)
			n = sleep_for(l, 1, fd, mono_left_ms(deadline));
		if (n == 0 && line_number(l) == l->seen)
			return fail_with(ETIMEDOUT);
	}
	l->seen = line_number(l);
	return n == -1 ? -1 : 0;
}

/* --- connecting ---------------------------------------------------------- */

int
line_open(struct line **lp, const char *servers, int64_t silence_ns,
    line_arrived arrived, void *arg)
{
	struct libnats_target target = { .servers = servers,
	    .reconnected = on_reconnect, .failed = on_error };
	natsConnection *nc = NULL;
	struct line *l;
	int rc;

	if (libnats_load() == -1 || (*lp = l = malloc(sizeof(*l))) == NULL)
		return -1;
	*l = (struct line){ .arrived = arrived, .arg = arg,
	    .in_use = PTHREAD_RWLOCK_INITIALIZER,
	    .lock = PTHREAD_MUTEX_INITIALIZER };
	target.arg = l;
	if ((l->event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) == -1 ||
	    (l->sockets = sockets_open(silence_ns)) == NULL)
		return -1;
	enter_library(l);
	rc = libnats_dial(&nc, &target);
	leave_library(l);
	if (rc == -1)
		return -1;
	l->nc = nc;
	l->login = target.login;
	l->is_encrypted = libnats_began_tls;
	sockets_connected(l->sockets);
	return 0;
}

/* Signals must be blocked, because this starts a thread. */
static natsStatus
subscribe(struct line *l, size_t i)
{
	natsStatus s;

	l->subs[i] = NULL;
	s = nats.natsConnection_Subscribe(&l->subs[i], l->nc, l->subjects[i],
	    on_message, l);
	/*
	 * If libnats 3.14 gets no thread or no memory for a subscription, it
	 * releases the connection twice.
	 */
	if (s == NATS_SYS_ERROR || s == NATS_NO_MEMORY)
		l->may_be_released = true;
	if (s == NATS_OK)		/* This fails only on a closed one. */
		(void)nats.natsSubscription_SetPendingLimits(l->subs[i],
		    -1, -1);
	return s;
}

int
line_listen(struct line *l, const char *subject)
{
	sigset_t all, saved;
	natsStatus s;

	if (l->subs_cnt == LISTENS_MAX)
		return fail_with(EMFILE);
	l->subjects[l->subs_cnt] = strdup(subject);
	if (l->subjects[l->subs_cnt] == NULL)
		return -1;
	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &saved);
	enter_library(l);
	s = subscribe(l, l->subs_cnt);
	if (s == NATS_OK)
		l->subs_cnt++;
	else
		free(l->subjects[l->subs_cnt]);
	leave_library(l);
	(void)pthread_sigmask(SIG_SETMASK, &saved, NULL);
	return s == NATS_OK ? 0 : fail_with(libnats_errno(s));
}

static void
close_connection(struct line *l)
{
	nats.natsConnection_Close(l->nc);
	for (size_t i = 0; i < l->subs_cnt; i++)
		nats.natsSubscription_Destroy(l->subs[i]);
	if (!l->may_be_released)
		nats.natsConnection_Destroy(l->nc);
}

natsConnection *
line_connection(struct line *l)
{
	return l->nc;
}

struct sockets *
line_sockets(struct line *l)
{
	return l->sockets;
}

int
line_dial(struct line *l, struct libnats_target target, natsConnection **nc)
{
	int rc;

	target.login = l->login;
	target.needs_tls = l->is_encrypted;
	target.reconnected = on_reconnect;
	target.failed = on_error;
	target.arg = l;
	sockets_enter(l->sockets);
	rc = libnats_redial(nc, &target);
	sockets_leave(l->sockets);
	sockets_connected(l->sockets);
	return rc;
}

/* Close first: while both connections listen, a delivery would come twice. */
void
line_replace(struct line *l, natsConnection *nc)
{
	sockets_enter(l->sockets);
	(void)pthread_rwlock_wrlock(&l->in_use);
	close_connection(l);
	l->nc = nc;
	for (size_t i = 0; i < l->subs_cnt; i++)
		if (subscribe(l, i) != NATS_OK)
			l->is_deaf = true;
	(void)pthread_rwlock_unlock(&l->in_use);
	sockets_leave(l->sockets);
	on_reconnect(nc, l);
}

void
line_drain(struct line *l)
{
	l->drains = true;
	enter_library(l);
	for (size_t i = 0; i < l->subs_cnt; i++)
		(void)nats.natsSubscription_Drain(l->subs[i]);
	leave_library(l);
}

void
line_close(struct line *l)
{
	struct line_msg *m;

	if (l->nc != NULL) {
		enter_library(l);
		for (size_t i = 0; l->drains && i < l->subs_cnt; i++)
			(void)nats.natsSubscription_WaitForDrainCompletion(
			    l->subs[i], FLUSH_MS);
		if (!nats.natsConnection_IsReconnecting(l->nc))
			(void)flush_line(l, FLUSH_MS);
		close_connection(l);
		leave_library(l);
		while ((m = line_next(l)) != NULL)
			line_free(m);
	}
	if (l->event_fd != -1)
		(void)close(l->event_fd);
	(void)pthread_mutex_destroy(&l->lock);
	(void)pthread_rwlock_destroy(&l->in_use);
	sockets_close(l->sockets);
	for (size_t i = 0; i < l->subs_cnt; i++)
		free(l->subjects[i]);
	free(l->in.m);
	free(l->got.m);
	free(l);
}

/* --- sending ------------------------------------------------------------- */

/* The library gives up for good where the user is not known any more. */
static int
send_failed(struct line *l, natsStatus s)
{
	const char *text = "";

	enter_library(l);
	if (s == NATS_CONNECTION_CLOSED && nats.natsConnection_GetLastError(
	    l->nc, &text) == NATS_CONNECTION_AUTH_FAILED)
		(void)queue_fail(EACCES, "the server: %s", text);
	else
		errno = libnats_errno(s);
	leave_library(l);
	return -1;
}

int
line_send(struct line *l, const char *subject, const char *reply,
    const char *const *headers, const void *data, size_t len)
{
	natsMsg *m = NULL;
	natsStatus s;

	atomic_fetch_add(&l->fresh, 1);
	if (reply != NULL && (line_permits(l, subject) == -1 ||
	    line_permits(l, reply) == -1))
		return -1;
	if (len > INT_MAX)
		return fail_with(EMSGSIZE);
	s = nats.natsMsg_Create(&m, subject, reply, data, (int)len);
	for (; s == NATS_OK && headers != NULL && *headers != NULL; headers += 2)
		s = nats.natsMsgHeader_Add(m, headers[0], headers[1]);
	enter_library(l);
	if (l->is_deaf)
		s = NATS_NO_MEMORY;
	if (s == NATS_OK)
		s = nats.natsConnection_PublishMsg(l->nc, m);
	leave_library(l);
	nats.natsMsg_Destroy(m);
	/* Without answers to pings the library takes a slow line for a dead one. */
	if (atomic_fetch_add(&l->unpinged, len) + len > PING_BYTES &&
	    reply != NULL) {
		atomic_store(&l->unpinged, 0);
		(void)flush_line(l, 1);
	}
	return s == NATS_OK ? 0 : send_failed(l, s);
}

int
line_say(struct line *l, const char *subject, const char *reply, const char *text)
{
	return line_send(l, subject, reply, NULL, text, strlen(text));
}

bool
line_ping(struct line *l)
{
	natsStatus s = flush_line(l, PONG_MS);

	/* If the connection is closed, the next send reports why. */
	return s == NATS_OK || s == NATS_CONNECTION_CLOSED;
}

unsigned int
line_number(struct line *l)
{
	return atomic_load(&l->number);
}

unsigned int
line_losses(struct line *l)
{
	return line_number(l) + atomic_load(&l->refusals);
}

size_t
line_payload_max(struct line *l)
{
	int64_t max;

	enter_library(l);
	max = nats.natsConnection_GetMaxPayload(l->nc);
	leave_library(l);
	return max <= 0 ? 1U << 20 : (size_t)max;
}

bool
line_is_encrypted(const struct line *l)
{
	return l->is_encrypted;
}

void
line_wake(struct line *l)
{
	(void)eventfd_write(l->event_fd, 1);
}

void
line_limit_delay(struct line *l, int64_t delay_ns)
{
	sockets_limit_delay(l->sockets, delay_ns);
}
