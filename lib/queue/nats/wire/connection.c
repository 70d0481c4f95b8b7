/*
 * connection: pass messages between libnats and the thread that uses the queue.
 *
 * The library's thread appends each message to a list, which the reader takes
 * over as a whole.  An eventfd wakes the reader if it sleeps.  The library's
 * threads get no signals, and commands do not inherit its sockets.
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
#define PAYLOAD_DEFAULT	(1U << 20)
#define FLUSH_MS	1000
/* We wait at most this long for a whole batch, plus 1 ms per 100 messages. */
#define GATHER_MS	2
/* Up to this many sent messages are flushed before a wait. */
#define FLUSH_AT_ONCE_MAX	64U
#define SUBSCRIPTIONS_MAX	4
/* We keep this many permission errors. */
#define DENIALS_MAX	8U

struct received_list {
	struct received **messages;
	size_t next, cnt, cap;
};

struct connection {
	/* Only connection_replace_handle() takes this lock for writing. */
	pthread_rwlock_t handle_lock;
	natsConnection *_Atomic handle;
	natsSubscription *subs[SUBSCRIPTIONS_MAX];
	char *subjects[SUBSCRIPTIONS_MAX];
	size_t subs_cnt;
	enum libnats_login login;
	bool is_encrypted;
	/* A failover could not subscribe again. */
	bool lost_subscription;
	bool is_draining;
	/* libnats may have freed the handle; see subscribe_to_subject(). */
	bool may_be_released;
	connection_filter filter;
	void *arg;
	atomic_uint reconnects;
	atomic_uint denials_cnt;	/* The number of permission errors. */
	/* The value of reconnects at the end of the last wait. */
	unsigned int seen_reconnects;
	atomic_uint sent_since_wait;
	atomic_size_t bytes_since_ping;
	struct sockets *sockets;
	/* The lock protects incoming, wake_at and denials. */
	pthread_mutex_t lock;
	struct received_list incoming;
	/* Wake the reader at this many messages; 0 means never. */
	size_t wake_at;
	/* The server's latest permission errors, in a ring. */
	char denials[DENIALS_MAX][256];
	int event_fd;
	struct received_list taken;	/* The reader has taken these over. */
};

/*
 * Keep the handle from being replaced until end_libnats_call().  Calls may
 * nest.
 */
static void
begin_libnats_call(struct connection *conn)
{
	sockets_begin_call(conn->sockets);
	(void)pthread_rwlock_rdlock(&conn->handle_lock);
}

static void
end_libnats_call(struct connection *conn)
{
	(void)pthread_rwlock_unlock(&conn->handle_lock);
	sockets_end_call(conn->sockets);
}

static natsStatus
flush_connection(struct connection *conn, int timeout_ms)
{
	natsStatus status;

	begin_libnats_call(conn);
	status = nats.natsConnection_FlushTimeout(conn->handle, timeout_ms);
	end_libnats_call(conn);
	return status;
}

/* --- receiving ----------------------------------------------------------- */

static void
queue_incoming_message(natsConnection *handle, natsSubscription *sub,
    natsMsg *message, void *arg)
{
	struct connection *conn = arg;
	bool wake = false, kept;

	(void)handle;
	(void)sub;
	(void)pthread_mutex_lock(&conn->lock);
	/*
	 * Without memory, the message is dropped as if the network had lost it.
	 */
	kept = conn->filter(conn->arg, (struct received *)message) &&
	    array_room(&conn->incoming.messages, conn->incoming.cnt,
	    &conn->incoming.cap, sizeof(void *)) == 0;
	if (kept)
		conn->incoming.messages[conn->incoming.cnt++] =
		    (struct received *)message;
	if (kept && conn->wake_at != 0 && conn->incoming.cnt >= conn->wake_at) {
		wake = true;
		conn->wake_at = 0;
	}
	(void)pthread_mutex_unlock(&conn->lock);
	if (!kept)
		nats.natsMsg_Destroy(message);
	if (wake)
		(void)eventfd_write(conn->event_fd, 1);
}

/*
 * Remember a permission error.  The server reports it only as an error of the
 * connection: Permissions Violation for Publish to "SUBJECT"
 */
static void
/* cppcheck-suppress constParameter */
record_permission_error(natsConnection *handle, natsSubscription *sub,
    natsStatus status, void *arg)
{
	struct connection *conn = arg;
	const char *text = nats.nats_GetLastError(NULL);

	(void)sub;
	if (handle != conn->handle || status != NATS_NOT_PERMITTED ||
	    text == NULL)
		return;
	(void)pthread_mutex_lock(&conn->lock);
	(void)strlcpy(conn->denials[atomic_fetch_add(&conn->denials_cnt,
	    1) % DENIALS_MAX], text, sizeof(conn->denials[0]));
	(void)pthread_mutex_unlock(&conn->lock);
	(void)eventfd_write(conn->event_fd, 1);
}

/* The subject in the server's error text may end in ">", or be cut off. */
static bool
denial_covers_subject(const char *text, const char *subject)
{
	const char *denied = strchr(text, '"');
	size_t len = denied == NULL ? 0 : strcspn(++denied, "\"");
	bool is_exact;

	if (len == 0)
		return false;
	is_exact = denied[len] != '\0' && denied[len - 1] != '>';
	if (denied[len - 1] == '>')
		len--;
	if (strncmp(denied, subject, len) != 0)
		return false;
	return !is_exact || subject[len] == '\0';
}

int
connection_check_permission(struct connection *conn, const char *subject)
{
	int rc = 0;

	if (atomic_load(&conn->denials_cnt) == 0)
		return 0;
	(void)pthread_mutex_lock(&conn->lock);
	for (size_t i = 0; i < DENIALS_MAX && rc == 0; i++)
		if (denial_covers_subject(conn->denials[i], subject))
			rc = queue_fail(EACCES, "the server: %s",
			    conn->denials[i]);
	(void)pthread_mutex_unlock(&conn->lock);
	return rc;
}

static void
/* cppcheck-suppress constParameter */
on_reconnect(natsConnection *handle, void *arg)
{
	struct connection *conn = arg;

	/* This is a spare handle of failover.c. */
	if (handle != conn->handle)
		return;
	/* The new server may grant other permissions. */
	(void)pthread_mutex_lock(&conn->lock);
	memset(conn->denials, 0, sizeof(conn->denials));
	(void)pthread_mutex_unlock(&conn->lock);
	sockets_on_connect(conn->sockets);
	atomic_fetch_add(&conn->reconnects, 1);
	(void)eventfd_write(conn->event_fd, 1);
}

struct received *
connection_next_message(struct connection *conn)
{
	struct received_list empty = { .messages = conn->taken.messages,
	    .cap = conn->taken.cap };

	if (conn->taken.next == conn->taken.cnt) {
		(void)pthread_mutex_lock(&conn->lock);
		conn->taken = conn->incoming;
		conn->incoming = empty;
		(void)pthread_mutex_unlock(&conn->lock);
	}
	return conn->taken.cnt == 0 ? NULL :
	    conn->taken.messages[conn->taken.next++];
}

/*
 * Sleep until wake_at messages have arrived.  Return 1 then or when woken, and
 * 0 after the timeout.  Return -1 if poll() fails, or with EPIPE if fd is
 * ready.
 */
static int
wait_for_messages(struct connection *conn, size_t wake_at, int fd,
    int timeout_ms)
{
	struct pollfd fds[2] = { { .fd = conn->event_fd, .events = POLLIN },
	    { .fd = fd, .events = POLLIN } };
	uint64_t count;
	bool has_enough;
	int ready_cnt;

	(void)pthread_mutex_lock(&conn->lock);
	has_enough = conn->incoming.cnt >= wake_at;
	conn->wake_at = has_enough ? 0 : wake_at;
	(void)pthread_mutex_unlock(&conn->lock);
	if (has_enough)
		return 1;
	ready_cnt = poll(fds, 2, timeout_ms);
	if (ready_cnt <= 0)
		return ready_cnt;
	if (fds[0].revents != 0)
		return read(conn->event_fd, &count, sizeof(count)) != -1;
	return fail_with_errno(EPIPE);
}

int
connection_wait(struct connection *conn, size_t expected, int fd,
    struct mono deadline)
{
	int woken = 0;

	/*
	 * libnats delays its writes by a millisecond to batch them.  If we have
	 * sent only a few messages, a ping flushes them at once.  Its answer
	 * comes no later than theirs.
	 */
	if (atomic_load(&conn->sent_since_wait) - 1 < FLUSH_AT_ONCE_MAX)
		(void)flush_connection(conn, 1);
	atomic_store(&conn->sent_since_wait, 0);
	if (connection_count_reconnects(conn) == conn->seen_reconnects &&
	    conn->taken.next == conn->taken.cnt) {
		if (expected > 1)
			woken = wait_for_messages(conn, expected, fd,
			    GATHER_MS + (int)(expected / 100));
		if (woken == 0)
			woken = wait_for_messages(conn, 1, fd,
			    mono_left_ms(deadline));
		if (woken == 0 &&
		    connection_count_reconnects(conn) == conn->seen_reconnects)
			return fail_with_errno(ETIMEDOUT);
	}
	conn->seen_reconnects = connection_count_reconnects(conn);
	return woken == -1 ? -1 : 0;
}

/* --- connecting ---------------------------------------------------------- */

int
connection_open(struct connection **result, const char *servers,
    int64_t timeout_ns, connection_filter filter, void *arg)
{
	struct libnats_target target = { .servers = servers,
	    .on_reconnect = on_reconnect,
	    .on_error = record_permission_error };
	natsConnection *handle = NULL;
	struct connection *conn;
	int rc;

	if (libnats_load() == -1 ||
	    (*result = conn = malloc(sizeof(*conn))) == NULL)
		return -1;
	*conn = (struct connection){ .filter = filter, .arg = arg,
	    .handle_lock = PTHREAD_RWLOCK_INITIALIZER,
	    .lock = PTHREAD_MUTEX_INITIALIZER };
	target.arg = conn;
	if ((conn->event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) == -1 ||
	    (conn->sockets = sockets_start_watchdog(timeout_ns)) == NULL)
		return -1;
	begin_libnats_call(conn);
	rc = libnats_dial(&handle, &target);
	end_libnats_call(conn);
	if (rc == -1)
		return -1;
	conn->handle = handle;
	conn->login = target.login;
	conn->is_encrypted = libnats_began_tls;
	sockets_on_connect(conn->sockets);
	return 0;
}

/* Signals must be blocked, because this starts a thread. */
static natsStatus
subscribe_to_subject(struct connection *conn, size_t i)
{
	natsStatus status;

	conn->subs[i] = NULL;
	status = nats.natsConnection_Subscribe(&conn->subs[i], conn->handle,
	    conn->subjects[i], queue_incoming_message, conn);
	/*
	 * If libnats 3.14 gets no thread or no memory for a subscription, it
	 * releases the connection twice.
	 */
	if (status == NATS_SYS_ERROR || status == NATS_NO_MEMORY)
		conn->may_be_released = true;
	/* Lifting the limits cannot fail here. */
	if (status == NATS_OK)
		(void)nats.natsSubscription_SetPendingLimits(conn->subs[i], -1,
		    -1);
	return status;
}

int
connection_subscribe(struct connection *conn, const char *subject)
{
	sigset_t all, saved;
	natsStatus status;

	if (conn->subs_cnt == SUBSCRIPTIONS_MAX)
		return fail_with_errno(EMFILE);
	conn->subjects[conn->subs_cnt] = strdup(subject);
	if (conn->subjects[conn->subs_cnt] == NULL)
		return -1;
	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &saved);
	begin_libnats_call(conn);
	status = subscribe_to_subject(conn, conn->subs_cnt);
	if (status == NATS_OK)
		conn->subs_cnt++;
	else
		free(conn->subjects[conn->subs_cnt]);
	end_libnats_call(conn);
	(void)pthread_sigmask(SIG_SETMASK, &saved, NULL);
	return status == NATS_OK ? 0 :
	    fail_with_errno(libnats_status_to_errno(status));
}

static void
close_handle(struct connection *conn)
{
	nats.natsConnection_Close(conn->handle);
	for (size_t i = 0; i < conn->subs_cnt; i++)
		nats.natsSubscription_Destroy(conn->subs[i]);
	if (!conn->may_be_released)
		nats.natsConnection_Destroy(conn->handle);
}

natsConnection *
connection_get_handle(struct connection *conn)
{
	return conn->handle;
}

struct sockets *
connection_get_sockets(struct connection *conn)
{
	return conn->sockets;
}

int
connection_dial_spare(struct connection *conn, struct libnats_target target,
    natsConnection **handle)
{
	int rc;

	target.login = conn->login;
	target.needs_tls = conn->is_encrypted;
	target.on_reconnect = on_reconnect;
	target.on_error = record_permission_error;
	target.arg = conn;
	sockets_begin_call(conn->sockets);
	rc = libnats_configure_and_connect(handle, &target);
	sockets_end_call(conn->sockets);
	sockets_on_connect(conn->sockets);
	return rc;
}

/* Close the old handle first, or a delivery could arrive on both. */
void
connection_replace_handle(struct connection *conn, natsConnection *handle)
{
	sockets_begin_call(conn->sockets);
	(void)pthread_rwlock_wrlock(&conn->handle_lock);
	close_handle(conn);
	conn->handle = handle;
	for (size_t i = 0; i < conn->subs_cnt; i++)
		if (subscribe_to_subject(conn, i) != NATS_OK)
			conn->lost_subscription = true;
	(void)pthread_rwlock_unlock(&conn->handle_lock);
	sockets_end_call(conn->sockets);
	on_reconnect(handle, conn);
}

void
connection_drain(struct connection *conn)
{
	conn->is_draining = true;
	begin_libnats_call(conn);
	for (size_t i = 0; i < conn->subs_cnt; i++)
		(void)nats.natsSubscription_Drain(conn->subs[i]);
	end_libnats_call(conn);
}

void
connection_close(struct connection *conn)
{
	struct received *received;

	if (conn->handle != NULL) {
		begin_libnats_call(conn);
		for (size_t i = 0; conn->is_draining && i < conn->subs_cnt; i++)
			(void)nats.natsSubscription_WaitForDrainCompletion(
			    conn->subs[i], FLUSH_MS);
		if (!nats.natsConnection_IsReconnecting(conn->handle))
			(void)flush_connection(conn, FLUSH_MS);
		close_handle(conn);
		end_libnats_call(conn);
		while ((received = connection_next_message(conn)) != NULL)
			received_free(received);
	}
	if (conn->event_fd != -1)
		(void)close(conn->event_fd);
	(void)pthread_mutex_destroy(&conn->lock);
	(void)pthread_rwlock_destroy(&conn->handle_lock);
	sockets_stop_watchdog(conn->sockets);
	for (size_t i = 0; i < conn->subs_cnt; i++)
		free(conn->subjects[i]);
	free(conn->incoming.messages);
	free(conn->taken.messages);
	free(conn);
}

/* --- sending ------------------------------------------------------------- */

/* libnats closes the connection for good if the login is no longer valid. */
static int
report_send_error(struct connection *conn, natsStatus status)
{
	const char *text = "";

	begin_libnats_call(conn);
	if (status == NATS_CONNECTION_CLOSED &&
	    nats.natsConnection_GetLastError(conn->handle,
	    &text) == NATS_CONNECTION_AUTH_FAILED)
		(void)queue_fail(EACCES, "the server: %s", text);
	else
		errno = libnats_status_to_errno(status);
	end_libnats_call(conn);
	return -1;
}

int
connection_send(struct connection *conn, const char *subject, const char *reply,
    const char *const *headers, const void *data, size_t len)
{
	natsMsg *message = NULL;
	natsStatus status;

	atomic_fetch_add(&conn->sent_since_wait, 1);
	if (reply != NULL &&
	    (connection_check_permission(conn, subject) == -1 ||
	    connection_check_permission(conn, reply) == -1))
		return -1;
	if (len > INT_MAX)
		return fail_with_errno(EMSGSIZE);
	status = nats.natsMsg_Create(&message, subject, reply, data, (int)len);
	for (; status == NATS_OK && headers != NULL && *headers != NULL;
	    headers += 2)
		status =
		    nats.natsMsgHeader_Add(message, headers[0], headers[1]);
	begin_libnats_call(conn);
	if (conn->lost_subscription)
		status = NATS_NO_MEMORY;
	if (status == NATS_OK)
		status = nats.natsConnection_PublishMsg(conn->handle, message);
	end_libnats_call(conn);
	nats.natsMsg_Destroy(message);
	/* Ping between large sends, or libnats takes a slow link for dead. */
	if (atomic_fetch_add(&conn->bytes_since_ping, len) + len > PING_BYTES &&
	    reply != NULL) {
		atomic_store(&conn->bytes_since_ping, 0);
		(void)flush_connection(conn, 1);
	}
	return status == NATS_OK ? 0 : report_send_error(conn, status);
}

int
connection_send_text(struct connection *conn, const char *subject,
    const char *reply, const char *text)
{
	return connection_send(conn, subject, reply, NULL, text, strlen(text));
}

bool
connection_ping(struct connection *conn)
{
	natsStatus status = flush_connection(conn, PONG_MS);

	/* If the connection is closed, the next send reports why. */
	return status == NATS_OK || status == NATS_CONNECTION_CLOSED;
}

unsigned int
connection_count_reconnects(struct connection *conn)
{
	return atomic_load(&conn->reconnects);
}

unsigned int
connection_count_disruptions(struct connection *conn)
{
	return connection_count_reconnects(conn) +
	    atomic_load(&conn->denials_cnt);
}

size_t
connection_get_payload_max(struct connection *conn)
{
	int64_t max;

	begin_libnats_call(conn);
	max = nats.natsConnection_GetMaxPayload(conn->handle);
	end_libnats_call(conn);
	return max <= 0 ? PAYLOAD_DEFAULT : (size_t)max;
}

bool
connection_is_encrypted(const struct connection *conn)
{
	return conn->is_encrypted;
}

void
connection_wake_reader(struct connection *conn)
{
	(void)eventfd_write(conn->event_fd, 1);
}

void
connection_set_tcp_timeout(struct connection *conn, int64_t delay_ns)
{
	sockets_set_tcp_timeout(conn->sockets, delay_ns);
}
