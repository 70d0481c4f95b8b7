/*
 * stream: a call tries each address of its host, and shakes hands.  It waits
 * for a lookup only if no address is known.  An accepted connection shows by
 * its first byte whether it is TLS.  The owner gets all that one read(2)
 * decrypts to, so no input waits anywhere but in the kernel.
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

#include "trust.h"
#include "cmd/raftnode/consensus/die.h"
#include "lib/os/sock.h"
#include "lib/raft/dns_cache.h"

#define READ_SIZE	65536
#define READS_MAX	32		/* before other streams have their turn */
#define KEEP_SIZE	((size_t)262144)	/* an empty buffer of more is freed */
#define STRANGER_BYTES	((size_t)131072)
#define PEER_SWEEPS	5		/* to authenticate */
#define CLIENT_SWEEPS	10
#define CROWD		64		/* unauthenticated streams */

enum step { LOOKING, CONNECTING, SHAKING, OPEN, CLOSED };

struct stream {
	TAILQ_ENTRY(stream) entry;
	const struct stream_owner *owner;
	void *arg;
	enum stream_role role;
	enum step step;
	bool tcp, stranger, paused;
	bool lost_authority;	/* Its certificate is no longer trusted. */
	int fd, events;
	uv_poll_t *poll;
	struct tls *tls;	/* NULL: plain, or not known yet */
	struct buf held;	/* written before it was open */
	struct buf out;		/* for the socket, from out_at on */
	size_t out_at, got;
	unsigned int sweeps;
	char address[SOCK_ADDRESS_MAX];	/* of the other side, over TCP */
	struct sock_places places;
};

static TAILQ_HEAD(stream_list, stream) streams = TAILQ_HEAD_INITIALIZER(streams);

static void	on_poll(uv_poll_t *h, int status, int events);

/* --- the descriptor ------------------------------------------------------ */

static void
watch(struct stream *s)
{
	int events = s->step == CONNECTING ? UV_WRITABLE :
	    (s->paused ? 0 : UV_READABLE) | (s->out.len > 0 ? UV_WRITABLE : 0);

	if (s->step != CLOSED && events != s->events)
		(void)uv_poll_start(s->poll, s->events = events, on_poll);
}

static void
use(struct stream *s, int fd, enum step step)
{
	if (s->poll != NULL) {
		uv_close((uv_handle_t *)s->poll, (uv_close_cb)free);
		(void)close(s->fd);
	}
	if ((s->poll = malloc(sizeof(*s->poll))) == NULL ||
	    uv_poll_init(uv_default_loop(), s->poll, fd) != 0)
		node_die(EX_OSERR, "out of memory");
	s->poll->data = s;
	s->fd = fd;
	s->step = step;
	s->events = 0;
}

void
stream_refuse(struct stream *s, const char *why)
{
	static const char *const events[] = { "client_refused", "peer_refused",
	    "call_failed" };

	if (why != NULL)
		trust_warn(events[s->role], why, s->address);
	s->owner->ended(s->arg, false);
}

/* --- writing ------------------------------------------------------------- */

/* Call it after read(2) or write(2) has failed. */
static bool
has_client_left(const struct stream *s)
{
	return s->role == STREAM_CLIENT &&
	    (errno == EPIPE || errno == ECONNRESET);
}

static bool
flush(struct stream *s)
{
	ssize_t n;

	if (s->out.len == 0)
		return true;
	n = write(s->fd, s->out.data + s->out_at, s->out.len - s->out_at);
	/* A client that takes no answers may still have requests to be read. */
	if (n == -1 && has_client_left(s))
		n = (ssize_t)(s->out.len - s->out_at);
	if (n == -1)
		return errno == EAGAIN || errno == EINTR;
	s->out_at += (size_t)n;
	if (s->out_at > s->out.len / 2) {
		buf_drop(&s->out, s->out_at);
		s->out_at = 0;
	}
	if (s->out.len == 0 && s->out.cap > KEEP_SIZE)
		buf_release(&s->out);
	return true;
}

bool
stream_write(struct stream *s, const void *data, size_t len)
{
	bool waits = s->out.len > 0, good;

	if (s->step != OPEN || s->tls == NULL) {
		if (buf_put(s->step == OPEN ? &s->out : &s->held, data, len) == -1)
			node_die(EX_OSERR, "out of memory");
	} else if (tls_send(s->tls, data, len, &s->out) == -1) {
		(void)shutdown(s->fd, SHUT_RDWR);
		return false;
	}
	good = waits || flush(s);
	watch(s);
	return good;
}

size_t
stream_unsent(const struct stream *s)
{
	return s->held.len + s->out.len - s->out_at;
}

size_t
stream_undelivered(const struct stream *s)
{
	int queued = 0;

	(void)ioctl(s->fd, TIOCOUTQ, &queued);
	return stream_unsent(s) + (size_t)queued;
}

static void
opened(struct stream *s)
{
	s->step = OPEN;
	s->sweeps = 0;
	(void)stream_write(s, s->held.data, s->held.len);
	buf_release(&s->held);
}

/* --- reading ------------------------------------------------------------- */

static bool
is_unproven(const struct stream *s)
{
	return s->step == SHAKING || (s->step == OPEN && s->stranger);
}

void
stream_deliver(struct stream *s, const unsigned char *data, size_t len)
{
	if (s->step == OPEN && len > 0)
		s->owner->read(s->arg, data, len);
}

static void
decrypt(struct stream *s, const unsigned char *data, size_t len)
{
	static struct buf plain;
	int rc;

	plain.len = 0;
	rc = s->tls == NULL ? -1 : tls_receive(s->tls, data, len, &plain, &s->out);
	(void)flush(s);
	if (rc == -1) {
		stream_refuse(s, tls_last_error());
		return;
	}
	if (rc == 0)		/* the end comes when the owner reads on */
		(void)shutdown(s->fd, SHUT_RD);
	if (s->step == SHAKING && tls_is_ready(s->tls))
		opened(s);
	stream_deliver(s, plain.data, plain.len);
}

/* A node would take any word for the answer to its question, so it is told nothing. */
static void
read_first(struct stream *s, const unsigned char *data, size_t len)
{
	bool plain = data[0] != TLS_FIRST_BYTE, client = s->role == STREAM_CLIENT;

	if (client && plain != trust_plain_clients()) {
		const char *why = plain ? "this port needs TLS" : "this port has no TLS";

		(void)buf_printf(&s->out, "-DENIED %s\r\n", why);
		(void)flush(s);
		stream_refuse(s, why);
	} else if (!plain) {
		s->step = SHAKING;
		s->tls = client ? tls_accept_client() : tls_accept_peer(trust_keys());
		decrypt(s, data, len);
	} else if (client || trust_plain_peers()) {
		stream_deliver(s, data, len);
	} else {
		stream_refuse(s, "the caller is plain, and this node needs a key");
	}
}

static void
read_ended(struct stream *s, bool half)
{
	stream_pause(s, true);
	if (s->role == STREAM_CALL && s->step == SHAKING)
		stream_refuse(s, "closed in the TLS handshake: stopped, or release 0.1");
	else
		s->owner->ended(s->arg, half && s->step == OPEN);
}

void
stream_read_now(struct stream *s)
{
	unsigned char data[READ_SIZE];
	ssize_t n = READ_SIZE;

	for (int i = 0; i < READS_MAX && n == READ_SIZE && !s->paused; i++) {
		bool first = s->got == 0 && s->tcp && s->role != STREAM_CALL;

		if ((n = read(s->fd, data, sizeof(data))) <= 0) {
			if (n == 0 || (errno != EAGAIN && errno != EINTR))
				read_ended(s, n == 0 || has_client_left(s));
			return;
		}
		s->got += (size_t)n;
		if (first)
			read_first(s, data, (size_t)n);
		else if (s->tls != NULL)
			decrypt(s, data, (size_t)n);
		else
			stream_deliver(s, data, (size_t)n);
		if (is_unproven(s) && s->got > STRANGER_BYTES)
			stream_refuse(s, "too many bytes before authentication");
	}
}

void
stream_pause(struct stream *s, bool paused)
{
	s->paused = paused || s->step == CLOSED;
	watch(s);
}

/* --- beginning and end --------------------------------------------------- */

/* The lookup has ended, or an attempt to connect. */
static void
dial_on(struct stream *s)
{
	const struct peer_key *key = keys_get_outgoing(trust_keys());
	struct dns_answer name = { 0 };
	int fd;

	if (s->step == LOOKING) {
		dns_cache_find(s->address, &name);
		s->places = name.places;
	}
	if (name.why != NULL) {
		stream_refuse(s, name.why);
	} else if (s->step == LOOKING || !sock_tcp_connected(s->fd)) {
		if ((fd = sock_tcp_connect(&s->places)) != -1)
			use(s, fd, CONNECTING);
		else
			s->owner->ended(s->arg, false);
	} else if (key == NULL) {
		opened(s);
	} else {
		s->step = SHAKING;
		s->tls = tls_connect_peer(key);
		decrypt(s, NULL, 0);
	}
}

static void
on_poll(uv_poll_t *h, int status, int events)
{
	struct stream *s = h->data;
	bool waited = stream_unsent(s) > 0;

	if (status != 0) {	/* libuv has stopped; read(2) or write(2) says why */
		s->events = 0;
		events = UV_READABLE | UV_WRITABLE;
	}
	if (s->step < SHAKING)
		dial_on(s);
	else if ((events & UV_READABLE) != 0)
		stream_read_now(s);
	if (s->step != CLOSED && (events & UV_WRITABLE) != 0 && !flush(s))
		s->owner->ended(s->arg, false);
	if (s->step == OPEN && waited && s->out.len == 0 && s->owner->drained != NULL)
		s->owner->drained(s->arg);
	watch(s);
}

struct stream *
stream_open(int fd, enum stream_role role, bool tcp, bool stranger)
{
	struct stream *s = malloc(sizeof(*s));

	if (s == NULL)
		node_die(EX_OSERR, "out of memory");
	*s = (struct stream){ .role = role, .tcp = tcp, .stranger = stranger };
	if (tcp && role != STREAM_CALL)
		sock_tcp_caller(fd, s->address);
	use(s, fd, tcp && role == STREAM_CLIENT && !trust_plain_clients() ? SHAKING : OPEN);
	TAILQ_INSERT_TAIL(&streams, s, entry);
	return s;
}

struct stream *
stream_dial(const char *address)
{
	struct dns_answer name;
	struct stream *s;
	int fd = -1;

	dns_cache_find(address, &name);
	if (name.why == NULL)
		fd = sock_tcp_connect(&name.places);
	else if (name.lookup_fd != -1)
		fd = fcntl(name.lookup_fd, F_DUPFD_CLOEXEC, 0);
	else
		trust_warn("call_failed", name.why, address);
	if (fd == -1)
		return NULL;
	s = stream_open(fd, STREAM_CALL, true, false);
	s->step = name.why == NULL ? CONNECTING : LOOKING;
	s->places = name.places;
	(void)strlcpy(s->address, address, sizeof(s->address));
	return s;
}

void
stream_own(struct stream *s, const struct stream_owner *owner, void *arg)
{
	s->owner = owner;
	s->arg = arg;
	watch(s);
}

static void
on_closed(uv_handle_t *h)
{
	struct stream *s = h->data;

	tls_close(s->tls);
	buf_release(&s->held);
	buf_release(&s->out);
	free(s);
	free(h);
}

void
stream_close(struct stream *s)
{
	if (s->step == OPEN && s->tls != NULL && s->out.len == 0) {
		tls_send_close_notify(s->tls, &s->out);
		(void)flush(s);
	}
	s->step = CLOSED;
	s->paused = true;
	TAILQ_REMOVE(&streams, s, entry);
	uv_close((uv_handle_t *)s->poll, on_closed);
	(void)close(s->fd);
}

bool
stream_connected(const struct stream *s)
{
	return s->step == OPEN;
}

bool
stream_input_ended(const struct stream *s)
{
	struct pollfd p = { .fd = s->fd, .events = POLLRDHUP };

	return poll(&p, 1, 0) == 1;
}

bool
stream_abandoned(const struct stream *s)
{
	struct pollfd p = { .fd = s->fd, .events = POLLRDHUP };

	return poll(&p, 1, 0) == 1 && (s->tcp || (p.revents & POLLHUP) != 0);
}

/* --- who may stay -------------------------------------------------------- */

void
stream_trust(struct stream *s)
{
	s->stranger = false;
}

void
stream_expect_client(struct stream *s)
{
	if (s->tcp)
		(void)sock_tcp_expect_client(s->fd);
}

/* "" if it needs no key, or has named none yet. */
static const char *
key_name(const struct stream *s)
{
	if (s->tls != NULL)
		return tls_get_key_name(s->tls);
	return s->tcp && (s->role == STREAM_CALL ? s->step == OPEN :
	    s->role == STREAM_GUEST && s->got > 0) ? KEYS_PLAIN : "";
}

bool
stream_outdated(const struct stream *s)
{
	return key_name(s)[0] != '\0' &&
	    strcmp(key_name(s), trust_keys()->list[0].name) != 0;
}

/* One that has named a key is probably a node in its handshake, and goes last. */
bool
stream_evict(enum stream_role role, const char *why)
{
	struct stream *s, *victim = NULL;

	for (s = TAILQ_FIRST(&streams); s != NULL; s = TAILQ_NEXT(s, entry))
		if (s->role == role && s->owner != NULL && is_unproven(s) &&
		    (victim == NULL ||
		    (key_name(victim)[0] != '\0' && key_name(s)[0] == '\0')))
			victim = s;
	if (victim != NULL)
		stream_refuse(victim, why);
	return victim != NULL;
}

static void
refuse_all(bool (*must_go)(const struct stream *), const char *why)
{
	struct stream *s = TAILQ_FIRST(&streams);

	while (s != NULL) {
		if (must_go(s)) {
			stream_refuse(s, why);	/* its owner may close others too */
			s = TAILQ_FIRST(&streams);
		} else {
			s = TAILQ_NEXT(s, entry);
		}
	}
}

static bool
is_withdrawn(const struct stream *s)
{
	return key_name(s)[0] != '\0' && keys_find(trust_keys(), key_name(s)) == NULL;
}

static bool
has_lost_authority(const struct stream *s)
{
	return s->lost_authority;
}

void
stream_end_withdrawn(void)
{
	struct stream *s;

	TAILQ_FOREACH(s, &streams, entry)
		if (s->role == STREAM_CLIENT && s->tls != NULL)
			s->lost_authority = !tls_recheck_client(s->tls);
	refuse_all(has_lost_authority, "its authority was withdrawn");
	refuse_all(is_withdrawn, "its key was withdrawn");
}

static bool
is_late(const struct stream *s)
{
	return s->sweeps > (s->role == STREAM_CLIENT ? CLIENT_SWEEPS : PEER_SWEEPS);
}

/*
 * A person may need minutes to find a password.  So a client's time begins to
 * run out only when a crowd of others has not authenticated either.
 */
static bool
has_time_limit(const struct stream *s, bool crowded)
{
	if (s->role != STREAM_CLIENT || s->step == SHAKING)
		return true;
	return crowded || s->sweeps > 0;
}

/* Sweeps are counted, so the time in which this process stood still is not. */
void
stream_sweep(void)
{
	size_t unproven_cnt = 0;
	struct stream *s;

	for (s = TAILQ_FIRST(&streams); s != NULL; s = TAILQ_NEXT(s, entry))
		unproven_cnt += is_unproven(s);
	TAILQ_FOREACH(s, &streams, entry)
		if (is_unproven(s) && has_time_limit(s, unproven_cnt > CROWD))
			s->sweeps++;
	refuse_all(is_late, "silent");
}
