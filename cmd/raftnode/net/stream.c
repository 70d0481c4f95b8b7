/*
 * stream: non-blocking connections, with or without TLS.  An outgoing one tries
 * each address of its host, and waits for DNS only if none is cached.  An
 * accepted one shows by its first byte whether it uses TLS.  All decrypted
 * input is delivered at once, so unread input waits only in the kernel.
 */

#include "stream.h"

#include <sys/ioctl.h>
#include <sys/queue.h>
#include <sys/socket.h>

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>
#include <uv.h>

#include "trust_store.h"
#include "cmd/raftnode/consensus/die.h"
#include "lib/os/sock.h"
#include "lib/raft/dns_cache.h"

#define READ_SIZE		65536
/* After this many reads in a row, other streams get their turn. */
#define READS_MAX		32
/* A buffer that is larger than this is freed once it is empty. */
#define KEEP_SIZE		((size_t)262144)
#define PRE_AUTH_BYTES_MAX	((size_t)131072)
/* A peer and a client have this many seconds to authenticate. */
#define PEER_SWEEPS		5
#define CLIENT_SWEEPS		10
/* With more unauthenticated streams than this, clients get a time limit. */
#define CROWD			64

enum step { RESOLVING, CONNECTING, HANDSHAKING, OPEN, CLOSED };

struct stream {
	TAILQ_ENTRY(stream) entry;
	const struct stream_owner *owner;
	void *arg;
	enum stream_role role;
	enum step step;
	bool tcp, needs_auth, paused;
	bool lost_authority;	/* Its certificate is no longer trusted. */
	int fd, events;
	uv_poll_t *poll;
	/* NULL if the stream is plain, or if that is not known yet. */
	struct tls *tls;
	struct buf held;	/* Output that waits for the handshake. */
	struct buf out;		/* Output for the socket, from out_at on. */
	size_t out_at, received_len;
	unsigned int sweeps;
	/* The address of the other side, if this is a TCP stream. */
	char address[SOCK_ADDRESS_MAX];
	struct sock_places places;
};

static TAILQ_HEAD(stream_list, stream) streams =
    TAILQ_HEAD_INITIALIZER(streams);

static void	on_poll(uv_poll_t *h, int status, int events);

/* --- the descriptor ------------------------------------------------------ */

static void
update_poll_events(struct stream *stream)
{
	int events = stream->step == CONNECTING ?
	    UV_WRITABLE :
	    (stream->paused ? 0 : UV_READABLE) |
	    (stream->out.len > 0 ? UV_WRITABLE : 0);

	if (stream->step != CLOSED && events != stream->events)
		(void)uv_poll_start(stream->poll, stream->events = events,
		    on_poll);
}

static void
attach_fd(struct stream *stream, int fd, enum step step)
{
	if (stream->poll != NULL) {
		uv_close((uv_handle_t *)stream->poll, (uv_close_cb)free);
		(void)close(stream->fd);
	}
	if ((stream->poll = malloc(sizeof(*stream->poll))) == NULL ||
	    uv_poll_init(uv_default_loop(), stream->poll, fd) != 0)
		node_die(EX_OSERR, "out of memory");
	stream->poll->data = stream;
	stream->fd = fd;
	stream->step = step;
	stream->events = 0;
}

void
stream_log_and_end(struct stream *stream, const char *why)
{
	static const char *const events[] = { "client_refused", "peer_refused",
	    "call_failed" };

	if (why != NULL)
		trust_log_refusal(events[stream->role], why, stream->address);
	stream->owner->ended(stream->arg, false);
}

/* --- writing ------------------------------------------------------------- */

/* Did the last read(2) or write(2) fail because a client has disconnected? */
static bool
has_client_left(const struct stream *stream)
{
	return stream->role == STREAM_CLIENT &&
	    (errno == EPIPE || errno == ECONNRESET);
}

static bool
flush_output(struct stream *stream)
{
	ssize_t n;

	if (stream->out.len == 0)
		return true;
	n = write(stream->fd, stream->out.data + stream->out_at,
	    stream->out.len - stream->out_at);
	/* A client that takes no answers may still have requests to be read. */
	if (n == -1 && has_client_left(stream))
		n = (ssize_t)(stream->out.len - stream->out_at);
	if (n == -1)
		return errno == EAGAIN || errno == EINTR;
	stream->out_at += (size_t)n;
	if (stream->out_at > stream->out.len / 2) {
		buf_drop(&stream->out, stream->out_at);
		stream->out_at = 0;
	}
	if (stream->out.len == 0 && stream->out.cap > KEEP_SIZE)
		buf_release(&stream->out);
	return true;
}

bool
stream_write(struct stream *stream, const void *data, size_t len)
{
	bool has_backlog = stream->out.len > 0, good;

	if (stream->step != OPEN || stream->tls == NULL) {
		if (buf_put(stream->step == OPEN ? &stream->out : &stream->held,
		    data, len) == -1)
			node_die(EX_OSERR, "out of memory");
	} else if (tls_send(stream->tls, data, len, &stream->out) == -1) {
		(void)shutdown(stream->fd, SHUT_RDWR);
		return false;
	}
	good = has_backlog || flush_output(stream);
	update_poll_events(stream);
	return good;
}

size_t
stream_count_unsent(const struct stream *stream)
{
	return stream->held.len + stream->out.len - stream->out_at;
}

size_t
stream_count_undelivered(const struct stream *stream)
{
	int queued = 0;

	(void)ioctl(stream->fd, TIOCOUTQ, &queued);
	return stream_count_unsent(stream) + (size_t)queued;
}

static void
mark_open_and_send_queued(struct stream *stream)
{
	stream->step = OPEN;
	stream->sweeps = 0;
	(void)stream_write(stream, stream->held.data, stream->held.len);
	buf_release(&stream->held);
}

/* --- reading ------------------------------------------------------------- */

static bool
is_unauthenticated(const struct stream *stream)
{
	return stream->step == HANDSHAKING ||
	    (stream->step == OPEN && stream->needs_auth);
}

void
stream_deliver(struct stream *stream, const unsigned char *data, size_t len)
{
	if (stream->step == OPEN && len > 0)
		stream->owner->read(stream->arg, data, len);
}

static void
decrypt_and_deliver(struct stream *stream, const unsigned char *data,
    size_t len)
{
	static struct buf plain;
	int rc;

	plain.len = 0;
	rc = stream->tls == NULL ?
	    -1 : tls_receive(stream->tls, data, len, &plain, &stream->out);
	(void)flush_output(stream);
	if (rc == -1) {
		stream_log_and_end(stream, tls_last_error());
		return;
	}
	/* TLS was closed, so make the next read return end of file. */
	if (rc == 0)
		(void)shutdown(stream->fd, SHUT_RD);
	if (stream->step == HANDSHAKING && tls_is_ready(stream->tls))
		mark_open_and_send_queued(stream);
	stream_deliver(stream, plain.data, plain.len);
}

/* A refused node gets no error text, which it would take for an answer. */
static void
detect_tls_and_deliver(struct stream *stream, const unsigned char *data,
    size_t len)
{
	bool plain = data[0] != TLS_FIRST_BYTE,
	    client = stream->role == STREAM_CLIENT;

	if (client && plain != trust_allows_plain_clients()) {
		const char *why = plain ? "this port needs TLS" :
		    "this port has no TLS";

		(void)buf_printf(&stream->out, "-DENIED %s\r\n", why);
		(void)flush_output(stream);
		stream_log_and_end(stream, why);
	} else if (!plain) {
		stream->step = HANDSHAKING;
		stream->tls = client ? tls_accept_client() :
		    tls_accept_peer(trust_get_keys());
		decrypt_and_deliver(stream, data, len);
	} else if (client || trust_allows_plain_peers()) {
		stream_deliver(stream, data, len);
	} else {
		stream_log_and_end(stream,
		    "the caller is plain, and this node needs a key");
	}
}

static void
report_end_of_input(struct stream *stream, bool half_closed)
{
	stream_pause(stream, true);
	if (stream->role == STREAM_CALL && stream->step == HANDSHAKING)
		stream_log_and_end(stream,
		    "closed in the TLS handshake: stopped, or release 0.1");
	else
		stream->owner->ended(stream->arg,
		    half_closed && stream->step == OPEN);
}

void
stream_read_now(struct stream *stream)
{
	unsigned char data[READ_SIZE];
	ssize_t n = READ_SIZE;

	for (int i = 0; i < READS_MAX && n == READ_SIZE && !stream->paused;
	    i++) {
		bool first = stream->received_len == 0 && stream->tcp &&
		    stream->role != STREAM_CALL;

		if ((n = read(stream->fd, data, sizeof(data))) <= 0) {
			if (n == 0 || (errno != EAGAIN && errno != EINTR))
				report_end_of_input(stream,
				    n == 0 || has_client_left(stream));
			return;
		}
		stream->received_len += (size_t)n;
		if (first)
			detect_tls_and_deliver(stream, data, (size_t)n);
		else if (stream->tls != NULL)
			decrypt_and_deliver(stream, data, (size_t)n);
		else
			stream_deliver(stream, data, (size_t)n);
		if (is_unauthenticated(stream) &&
		    stream->received_len > PRE_AUTH_BYTES_MAX)
			stream_log_and_end(stream,
			    "too many bytes before authentication");
	}
}

void
stream_pause(struct stream *stream, bool paused)
{
	stream->paused = paused || stream->step == CLOSED;
	update_poll_events(stream);
}

/* --- opening and closing ------------------------------------------------- */

/* Take the next step after a DNS lookup or a connection attempt has ended. */
static void
continue_connecting(struct stream *stream)
{
	const struct peer_key *key = keys_get_outgoing(trust_get_keys());
	struct dns_answer name = { 0 };
	int fd;

	if (stream->step == RESOLVING) {
		dns_cache_find(stream->address, &name);
		stream->places = name.places;
	}
	if (name.why != NULL) {
		stream_log_and_end(stream, name.why);
	} else if (stream->step == RESOLVING ||
	    !sock_tcp_connected(stream->fd)) {
		if ((fd = sock_tcp_connect(&stream->places)) != -1)
			attach_fd(stream, fd, CONNECTING);
		else
			stream->owner->ended(stream->arg, false);
	} else if (key == NULL) {
		mark_open_and_send_queued(stream);
	} else {
		stream->step = HANDSHAKING;
		stream->tls = tls_connect_peer(key);
		decrypt_and_deliver(stream, NULL, 0);
	}
}

static void
on_poll(uv_poll_t *h, int status, int events)
{
	struct stream *stream = h->data;
	bool had_backlog = stream_count_unsent(stream) > 0;

	/*
	 * After an error libuv stops polling; read(2) or write(2) finds the
	 * cause.
	 */
	if (status != 0) {
		stream->events = 0;
		events = UV_READABLE | UV_WRITABLE;
	}
	if (stream->step < HANDSHAKING)
		continue_connecting(stream);
	else if ((events & UV_READABLE) != 0)
		stream_read_now(stream);
	if (stream->step != CLOSED && (events & UV_WRITABLE) != 0 &&
	    !flush_output(stream))
		stream->owner->ended(stream->arg, false);
	if (stream->step == OPEN && had_backlog && stream->out.len == 0 &&
	    stream->owner->drained != NULL)
		stream->owner->drained(stream->arg);
	update_poll_events(stream);
}

struct stream *
stream_open(int fd, enum stream_role role, bool tcp, bool needs_auth)
{
	struct stream *stream = malloc(sizeof(*stream));

	if (stream == NULL)
		node_die(EX_OSERR, "out of memory");
	*stream = (struct stream){ .role = role, .tcp = tcp,
	    .needs_auth = needs_auth };
	if (tcp && role != STREAM_CALL)
		sock_tcp_format_peer_ip(fd, stream->address);
	attach_fd(stream, fd,
	    tcp && role == STREAM_CLIENT && !trust_allows_plain_clients() ?
	    HANDSHAKING : OPEN);
	TAILQ_INSERT_TAIL(&streams, stream, entry);
	return stream;
}

struct stream *
stream_dial(const char *address)
{
	struct dns_answer name;
	struct stream *stream;
	int fd = -1;

	dns_cache_find(address, &name);
	if (name.why == NULL)
		fd = sock_tcp_connect(&name.places);
	else if (name.lookup_fd != -1)
		fd = fcntl(name.lookup_fd, F_DUPFD_CLOEXEC, 0);
	else
		trust_log_refusal("call_failed", name.why, address);
	if (fd == -1)
		return NULL;
	stream = stream_open(fd, STREAM_CALL, true, false);
	stream->step = name.why == NULL ? CONNECTING : RESOLVING;
	stream->places = name.places;
	(void)strlcpy(stream->address, address, sizeof(stream->address));
	return stream;
}

void
stream_set_callbacks(struct stream *stream, const struct stream_owner *owner,
    void *arg)
{
	stream->owner = owner;
	stream->arg = arg;
	update_poll_events(stream);
}

static void
free_closed_stream(uv_handle_t *h)
{
	struct stream *stream = h->data;

	tls_close(stream->tls);
	buf_release(&stream->held);
	buf_release(&stream->out);
	free(stream);
	free(h);
}

void
stream_close(struct stream *stream)
{
	if (stream->step == OPEN && stream->tls != NULL &&
	    stream->out.len == 0) {
		tls_send_close_notify(stream->tls, &stream->out);
		(void)flush_output(stream);
	}
	stream->step = CLOSED;
	stream->paused = true;
	TAILQ_REMOVE(&streams, stream, entry);
	uv_close((uv_handle_t *)stream->poll, free_closed_stream);
	(void)close(stream->fd);
}

bool
stream_is_connected(const struct stream *stream)
{
	return stream->step == OPEN;
}

bool
stream_input_ended(const struct stream *stream)
{
	struct pollfd p = { .fd = stream->fd, .events = POLLRDHUP };

	return poll(&p, 1, 0) == 1;
}

bool
stream_has_remote_closed(const struct stream *stream)
{
	struct pollfd p = { .fd = stream->fd, .events = POLLRDHUP };

	return poll(&p, 1, 0) == 1 &&
	    (stream->tcp || (p.revents & POLLHUP) != 0);
}

/* --- authentication ------------------------------------------------------ */

void
stream_mark_authenticated(struct stream *stream)
{
	stream->needs_auth = false;
}

void
stream_use_client_timeouts(struct stream *stream)
{
	if (stream->tcp)
		(void)sock_tcp_set_client_timeouts(stream->fd);
}

/*
 * Return the name of the stream's key, or "" if it needs none or has none yet.
 */
static const char *
get_key_name(const struct stream *stream)
{
	if (stream->tls != NULL)
		return tls_get_key_name(stream->tls);
	return stream->tcp &&
	    (stream->role == STREAM_CALL ? stream->step == OPEN :
	    stream->role == STREAM_GUEST &&
	    stream->received_len > 0) ?
	    KEYS_PLAIN : "";
}

bool
stream_has_old_key(const struct stream *stream)
{
	return get_key_name(stream)[0] != '\0' &&
	    strcmp(get_key_name(stream), trust_get_keys()->list[0].name) != 0;
}

/* A stream that has named a key is probably a node, so it is evicted last. */
bool
stream_evict_unauthenticated(enum stream_role role, const char *why)
{
	struct stream *stream, *victim = NULL;

	for (stream = TAILQ_FIRST(&streams); stream != NULL;
	    stream = TAILQ_NEXT(stream, entry))
		if (stream->role == role && stream->owner != NULL &&
		    is_unauthenticated(stream) &&
		    (victim == NULL ||
		    (get_key_name(victim)[0] != '\0' &&
		    get_key_name(stream)[0] == '\0')))
			victim = stream;
	if (victim != NULL)
		stream_log_and_end(victim, why);
	return victim != NULL;
}

static void
end_matching_streams(bool (*must_go)(const struct stream *), const char *why)
{
	struct stream *stream = TAILQ_FIRST(&streams);

	while (stream != NULL) {
		if (must_go(stream)) {
			/*
			 * The owner may close other streams too, so start over.
			 */
			stream_log_and_end(stream, why);
			stream = TAILQ_FIRST(&streams);
		} else {
			stream = TAILQ_NEXT(stream, entry);
		}
	}
}

static bool
is_key_revoked(const struct stream *stream)
{
	return get_key_name(stream)[0] != '\0' &&
	    keys_find(trust_get_keys(), get_key_name(stream)) == NULL;
}

static bool
is_certificate_untrusted(const struct stream *stream)
{
	return stream->lost_authority;
}

void
stream_end_all_revoked(void)
{
	struct stream *stream;

	TAILQ_FOREACH(stream, &streams, entry)
		if (stream->role == STREAM_CLIENT && stream->tls != NULL)
			stream->lost_authority =
			    !tls_recheck_client(stream->tls);
	end_matching_streams(is_certificate_untrusted,
	    "its authority was withdrawn");
	end_matching_streams(is_key_revoked, "its key was withdrawn");
}

static bool
has_auth_timed_out(const struct stream *stream)
{
	return stream->sweeps >
	    (stream->role == STREAM_CLIENT ? CLIENT_SWEEPS : PEER_SWEEPS);
}

/*
 * A person may need minutes to find a password.  So a client's time begins to
 * run out only when a crowd of others has not authenticated either.
 */
static bool
has_auth_time_limit(const struct stream *stream, bool crowded)
{
	if (stream->role != STREAM_CLIENT || stream->step == HANDSHAKING)
		return true;
	return crowded || stream->sweeps > 0;
}

/*
 * Timeouts count calls instead of time, so a stall of this process is excluded.
 */
void
stream_check_auth_timeouts(void)
{
	size_t unauthenticated_cnt = 0;
	struct stream *stream;

	for (stream = TAILQ_FIRST(&streams); stream != NULL;
	    stream = TAILQ_NEXT(stream, entry))
		unauthenticated_cnt += is_unauthenticated(stream);
	TAILQ_FOREACH(stream, &streams, entry)
		if (is_unauthenticated(stream) &&
		    has_auth_time_limit(stream, unauthenticated_cnt > CROWD))
			stream->sweeps++;
	end_matching_streams(has_auth_timed_out, "silent");
}
