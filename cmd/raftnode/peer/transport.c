/*
 * transport: the connections on which libraft sends.
 *
 * libraft learns that one has ended only by losing a message on it.  Followers
 * send each other nothing, so after a node's restart that message would be a
 * vote, or the first of a new leader.  But libraft connects again when an
 * address changes.  So the end of a connection is noticed here, and changes the
 * address that libraft sees.
 */

#include <sys/queue.h>

#include <raft.h>
#include <raft/uv.h>
#include <stdio.h>
#include <stdlib.h>

#include "inside.h"

#define RETRY_MS	50
/* nodes that share a counter only reconnect too often */
#define ENDS		251

struct line {
	uv_pipe_t pipe;		/* must be first: libraft frees it */
	uint64_t to;
};

/* A connect request of libraft, answered on the next turn of the loop. */
struct attempt {
	uv_timer_t timer;
	struct raft_uv_connect *req;
	raft_uv_connect_cb cb;
	uv_pipe_t *pipe;
	LIST_ENTRY(attempt) entry;
};

static LIST_HEAD(attempt_set,
    attempt) attempts = LIST_HEAD_INITIALIZER(attempts);
static raft_uv_transport_close_cb close_cb;
static struct raft_uv_transport transport;
static struct raft_io real;
static unsigned int ends[ENDS];

static void
on_alloc(uv_handle_t *h, size_t suggested, uv_buf_t *b)
{
	static char nothing[64];

	(void)h;
	(void)suggested;
	*b = uv_buf_init(nothing, sizeof(nothing));
}

static void
on_read(uv_stream_t *stream, ssize_t nread, const uv_buf_t *b)
{
	const struct peers *p = transport.impl;
	uint64_t to = ((struct line *)stream)->to;

	(void)b;
	if (nread >= 0)
		return;
	(void)uv_read_stop(stream);
	ends[to % ENDS]++;
	consensus_on_disconnect(p->consensus, to);
}

/*
 * The address in the message is not used: it differs between a request and a
 * reply to the same node, and each difference would cost a new connection.
 */
static int
io_send(struct raft_io *io, struct raft_io_send *req,
    const struct raft_message *message, raft_io_send_cb cb)
{
	char address[CLUSTER_ADDRESS_MAX], label[CLUSTER_ADDRESS_MAX + 16];
	struct raft_message m = *message;
	int rv;

	call_find_address(transport.impl, m.server_id, address);
	(void)snprintf(label, sizeof(label), "%s %u", address,
	    ends[m.server_id % ENDS]);
	m.server_address = label;
	rv = real.send(io, req, &m, cb);
	bridge_hurry(m.server_id);
	return rv;
}

void
transport_wrap(struct raft_io *io)
{
	raft_uv_set_connect_retry_delay(io, RETRY_MS);
	real = *io;
	io->send = io_send;
}

static void
attempt_free(uv_handle_t *h)
{
	free(h->data);
}

static void
attempt_end(struct attempt *a, int status)
{
	uv_pipe_t *pipe = a->pipe;

	LIST_REMOVE(a, entry);
	if (status != 0 && pipe != NULL) {
		uv_close((uv_handle_t *)pipe, (uv_close_cb)free);
		pipe = NULL;
	}
	if (pipe != NULL)
		(void)uv_read_start((uv_stream_t *)pipe, on_alloc, on_read);
	a->cb(a->req, (struct uv_stream_s *)pipe, status);
	uv_close((uv_handle_t *)&a->timer, attempt_free);
}

static void
on_attempt(uv_timer_t *t)
{
	struct attempt *a = t->data;

	attempt_end(a, a->pipe == NULL ? RAFT_NOCONNECTION : 0);
}

static uv_pipe_t *
open_line(const struct peers *p, uint64_t to)
{
	int fd = call_raft(p, to);
	struct line *line;

	if (fd == -1)
		return NULL;
	if ((line = calloc(1, sizeof(*line))) == NULL ||
	    uv_pipe_init(p->loop, &line->pipe, 0) != 0 ||
	    uv_pipe_open(&line->pipe, fd) != 0)
		node_die(EX_OSERR, "out of memory");
	line->to = to;
	return &line->pipe;
}

static int
transport_connect(struct raft_uv_transport *t, struct raft_uv_connect *req,
    raft_id id, const char *address, raft_uv_connect_cb cb)
{
	struct peers *p = t->impl;
	struct attempt *a = calloc(1, sizeof(*a));

	(void)address;
	if (a == NULL)
		return RAFT_NOMEM;
	a->req = req;
	a->cb = cb;
	a->pipe = open_line(p, id);
	LIST_INSERT_HEAD(&attempts, a, entry);
	(void)uv_timer_init(p->loop, &a->timer);
	a->timer.data = a;
	(void)uv_timer_start(&a->timer, on_attempt, 0, 0);
	return 0;
}

static int
transport_init(struct raft_uv_transport *t, raft_id id, const char *address)
{
	(void)t;
	(void)id;
	(void)address;
	return 0;
}

/* Who connects is heard by receive.c, not by libraft. */
static int
transport_listen(struct raft_uv_transport *t, raft_uv_accept_cb cb)
{
	(void)t;
	(void)cb;
	return 0;
}

static void
on_transport_closed(uv_timer_t *timer)
{
	uv_close((uv_handle_t *)timer, (uv_close_cb)free);
	close_cb(&transport);
}

static void
transport_close(struct raft_uv_transport *t, raft_uv_transport_close_cb cb)
{
	struct peers *p = t->impl;
	uv_timer_t *timer = malloc(sizeof(*timer));
	struct attempt *a;

	while ((a = LIST_FIRST(&attempts)) != NULL)
		attempt_end(a, RAFT_CANCELED);
	if (timer == NULL)
		node_die(EX_OSERR, "out of memory");
	close_cb = cb;
	(void)uv_timer_init(p->loop, timer);
	(void)uv_timer_start(timer, on_transport_closed, 0, 0);
}

struct raft_uv_transport *
peer_transport(struct peers *p)
{
	transport = (struct raft_uv_transport){
		.version = 1,
		.impl = p,
		.init = transport_init,
		.listen = transport_listen,
		.connect = transport_connect,
		.close = transport_close,
	};
	return &transport;
}
