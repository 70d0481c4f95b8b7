/*
 * sim_stream: in place of net/stream.c, for clients and for forwarded requests.
 * As with TCP, bytes keep their order, come in any portions, and wait while a
 * link is cut.  A connection may break at any byte.
 */

#include <sys/param.h>

#include <stdlib.h>
#include <string.h>

#include "lib/raft/hello.h"
#include "sim.h"

#define CLIENT_US	100
#define RESEND_US	(40 * MS)

/* One end of a connection. */
struct stream {
	struct stream *other;
	struct stream *older;		/* of the same process */
	struct node *node;		/* NULL for a client */
	const struct stream_owner *owner;	/* NULL until it is accepted */
	void *arg;
	struct buf coming;
	bool delivery_due, paused, closed;
	bool broken;			/* nothing more will come */
	bool ended;			/* and the owner knows that */
};

static event_fn deliver_bytes;

static bool
joins_nodes(const struct stream *s)
{
	return s->node != NULL && s->other->node != NULL;
}

static void
schedule_delivery(struct stream *s)
{
	if (s->delivery_due || s->closed || s->ended)
		return;
	s->delivery_due = true;
	after(up_to(joins_nodes(s) ? sim.net_us : CLIENT_US), s->node,
	    deliver_bytes, s);
}

/* Bytes that are on their way in the other direction may still arrive. */
static void
break_connection(struct stream *s)
{
	sim.counts->resets += !s->broken;
	s->coming.len = 0;
	s->broken = true;
	s->other->broken = true;
	schedule_delivery(s->other);
}

/* Returns false if the bytes have to wait. */
static bool
cross_link(struct stream *s)
{
	enum link link = net_link_state(s->other->node, s->node);

	if (link == LINK_DROPS || link == LINK_HOLDS)
		return false;
	if (link == LINK_REFUSES || below(1000) < sim.mishaps)
		break_connection(s);
	return true;
}

/* The event itself gives the node a turn. */
static void
on_connected(struct node *n, void *arg)
{
	(void)n;
	(void)arg;
}

static void
accept_stream(struct stream *s)
{
	if (joins_nodes(s) && s->coming.len > 0) {
		buf_drop(&s->coming, HELLO_LEN);
		after(up_to(sim.net_us), s->other->node, on_connected, NULL);
	}
	server_accept(s->node->p.server, s, joins_nodes(s));
}

/* A delivery takes half of net_us on average. */
static size_t
limit_to_link(size_t len)
{
	if (sim.byte_us > 0)
		len = MIN(len, (size_t)(sim.net_us / 2 / sim.byte_us) + 1);
	sim.carried += len;
	return len;
}

static void
deliver_bytes(struct node *n, void *arg)
{
	struct stream *s = arg;
	size_t len;

	if (!s->closed && joins_nodes(s) && !cross_link(s)) {
		after(RESEND_US, n, deliver_bytes, s);
		return;
	}
	s->delivery_due = false;
	if (s->closed || s->paused)
		return;
	if (s->owner == NULL)
		accept_stream(s);
	len = s->coming.len;
	if (len > 0) {
		if (below(8) == 0)
			len = 1 + below(len);
		if (joins_nodes(s))
			len = limit_to_link(len);
		s->owner->read(s->arg, s->coming.data, len);
		buf_drop(&s->coming, len);
		if (s->coming.len > 0 || stream_has_remote_closed(s))
			schedule_delivery(s);
	} else if (stream_has_remote_closed(s)) {
		s->ended = true;
		s->owner->ended(s->arg, !s->broken);
	}
}

static void
init_end(struct stream *s, struct node *n, struct stream *other)
{
	*s = (struct stream){ .node = n, .other = other };
	if (n != NULL) {
		s->older = n->p.streams;
		n->p.streams = s;
	}
}

struct stream *
streams_connect(struct node *from, struct node *to)
{
	struct stream *ends = raft_malloc(2 * sizeof(*ends));

	init_end(&ends[0], from, &ends[1]);
	init_end(&ends[1], to, &ends[0]);
	return &ends[0];
}

void
streams_crash(struct node *n)
{
	for (struct stream *s = n->p.streams; s != NULL; s = s->older)
		stream_close(s);
}

/* --- net/stream.h -------------------------------------------------------- */

struct stream *
stream_dial(const char *address)
{
	EACH(to)
		if (strcmp(address, to->address) == 0 && to->p.c != NULL &&
		    net_link_state(sim.current, to) != LINK_REFUSES)
			return streams_connect(sim.current, to);
	return NULL;
}

void
stream_set_callbacks(struct stream *s, const struct stream_owner *owner,
    void *arg)
{
	s->owner = owner;
	s->arg = arg;
}

void
stream_close(struct stream *s)
{
	s->closed = true;
	schedule_delivery(s->other);
}

bool
stream_write(struct stream *s, const void *data, size_t len)
{
	if (s->broken)
		return false;
	if (buf_put(&s->other->coming, data, len) == -1)
		fail("out of memory");
	schedule_delivery(s->other);
	return true;
}

void
stream_pause(struct stream *s, bool paused)
{
	s->paused = paused;
	if (!paused)
		schedule_delivery(s);
}

bool
stream_is_connected(const struct stream *s)
{
	return s->other->owner != NULL;
}

bool
stream_input_ended(const struct stream *s)
{
	return s->broken || s->other->closed;
}

/* No simulated client half-closes. */
bool
stream_has_remote_closed(const struct stream *s)
{
	return stream_input_ended(s);
}

size_t
stream_count_unsent(const struct stream *s)
{
	(void)s;
	return 0;
}

size_t
stream_count_undelivered(const struct stream *s)
{
	return s->other->coming.len;
}

bool
stream_has_old_key(const struct stream *s)
{
	(void)s;
	return false;
}

void
stream_mark_authenticated(struct stream *s)
{
	(void)s;
}

/* Only the linker asks for the rest. */
#pragma GCC diagnostic ignored "-Wunused-parameter"
#define NOT_SIMULATED	{ fail("%s is not simulated", __func__); }
/* NOLINTBEGIN(misc-unused-parameters) */
struct stream *stream_open(int fd, enum stream_role role, bool tcp,
    bool stranger) NOT_SIMULATED
void stream_deliver(struct stream *s, const unsigned char *data,
    size_t len) NOT_SIMULATED
bool stream_evict_unauthenticated(enum stream_role role, const char *why)
    NOT_SIMULATED
void stream_use_client_timeouts(struct stream *s) NOT_SIMULATED
void stream_read_now(struct stream *s) NOT_SIMULATED
void stream_log_and_end(struct stream *s, const char *why) NOT_SIMULATED
void stream_check_auth_timeouts(void) NOT_SIMULATED
/* NOLINTEND(misc-unused-parameters) */
