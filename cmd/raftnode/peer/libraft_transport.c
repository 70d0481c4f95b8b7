/*
 * libraft_transport: the connections on which libraft sends.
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

#define RETRY_MS		50
/* Two nodes may share a counter, which only causes extra reconnects. */
#define DISCONNECT_COUNTERS	251

struct connection {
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

static LIST_HEAD(attempt_set, attempt) attempts =
    LIST_HEAD_INITIALIZER(attempts);
static raft_uv_transport_close_cb close_cb;
static struct raft_uv_transport transport;
static struct raft_io real_io;
static unsigned int disconnects[DISCONNECT_COUNTERS];

static void
provide_discard_buffer(uv_handle_t *h, size_t suggested, uv_buf_t *b)
{
	static char nothing[64];

	(void)h;
	(void)suggested;
	*b = uv_buf_init(nothing, sizeof(nothing));
}

static void
detect_disconnect(uv_stream_t *stream, ssize_t nread, const uv_buf_t *b)
{
	const struct peers *peers = transport.impl;
	uint64_t to = ((struct connection *)stream)->to;

	(void)b;
	if (nread >= 0)
		return;
	(void)uv_read_stop(stream);
	disconnects[to % DISCONNECT_COUNTERS]++;
	consensus_on_disconnect(peers->consensus, to);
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
	    disconnects[m.server_id % DISCONNECT_COUNTERS]);
	m.server_address = label;
	rv = real_io.send(io, req, &m, cb);
	bridge_forward_now(m.server_id);
	return rv;
}

void
transport_wrap_io(struct raft_io *io)
{
	raft_uv_set_connect_retry_delay(io, RETRY_MS);
	real_io = *io;
	io->send = io_send;
}

static void
free_attempt(uv_handle_t *h)
{
	free(h->data);
}

static void
report_connect_result(struct attempt *attempt, int status)
{
	uv_pipe_t *pipe = attempt->pipe;

	LIST_REMOVE(attempt, entry);
	if (status != 0 && pipe != NULL) {
		uv_close((uv_handle_t *)pipe, (uv_close_cb)free);
		pipe = NULL;
	}
	if (pipe != NULL)
		(void)uv_read_start((uv_stream_t *)pipe, provide_discard_buffer,
		    detect_disconnect);
	attempt->cb(attempt->req, (struct uv_stream_s *)pipe, status);
	uv_close((uv_handle_t *)&attempt->timer, free_attempt);
}

static void
on_connect_result_due(uv_timer_t *t)
{
	struct attempt *attempt = t->data;

	report_connect_result(attempt,
	    attempt->pipe == NULL ? RAFT_NOCONNECTION : 0);
}

static uv_pipe_t *
open_connection(const struct peers *peers, uint64_t to)
{
	int fd = call_open_raft_socket(peers, to);
	struct connection *connection;

	if (fd == -1)
		return NULL;
	if ((connection = calloc(1, sizeof(*connection))) == NULL ||
	    uv_pipe_init(peers->loop, &connection->pipe, 0) != 0 ||
	    uv_pipe_open(&connection->pipe, fd) != 0)
		node_die(EX_OSERR, "out of memory");
	connection->to = to;
	return &connection->pipe;
}

static int
transport_connect(struct raft_uv_transport *t, struct raft_uv_connect *req,
    raft_id id, const char *address, raft_uv_connect_cb cb)
{
	struct peers *peers = t->impl;
	struct attempt *attempt = calloc(1, sizeof(*attempt));

	(void)address;
	if (attempt == NULL)
		return RAFT_NOMEM;
	attempt->req = req;
	attempt->cb = cb;
	attempt->pipe = open_connection(peers, id);
	LIST_INSERT_HEAD(&attempts, attempt, entry);
	(void)uv_timer_init(peers->loop, &attempt->timer);
	attempt->timer.data = attempt;
	(void)uv_timer_start(&attempt->timer, on_connect_result_due, 0, 0);
	return 0;
}

static int
transport_init_noop(struct raft_uv_transport *t, raft_id id,
    const char *address)
{
	(void)t;
	(void)id;
	(void)address;
	return 0;
}

/* libraft accepts no connections; accept_peers.c and receive.c handle them. */
static int
transport_listen_noop(struct raft_uv_transport *t, raft_uv_accept_cb cb)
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
	struct peers *peers = t->impl;
	uv_timer_t *timer = malloc(sizeof(*timer));
	struct attempt *attempt;

	while ((attempt = LIST_FIRST(&attempts)) != NULL)
		report_connect_result(attempt, RAFT_CANCELED);
	if (timer == NULL)
		node_die(EX_OSERR, "out of memory");
	close_cb = cb;
	(void)uv_timer_init(peers->loop, timer);
	(void)uv_timer_start(timer, on_transport_closed, 0, 0);
}

struct raft_uv_transport *
peer_init_transport(struct peers *peers)
{
	transport = (struct raft_uv_transport){
		.version = 1,
		.impl = peers,
		.init = transport_init_noop,
		.listen = transport_listen_noop,
		.connect = transport_connect,
		.close = transport_close,
	};
	return &transport;
}
