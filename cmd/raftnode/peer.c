/*
 * peer: libraft's connections to other nodes, and theirs to this one.  One that
 * comes in begins with a hello; for Raft it then belongs to receive.c, for
 * questions it becomes a connection like a client's.
 */

#include <stdlib.h>
#include <unistd.h>

#include "lib/exits.h"
#include "lib/log.h"
#include "lib/sock.h"
#include "raftnode.h"

#define HELLO_MS	5000
#define GUESTS_MAX	64

/* Somebody connected and has not said hello yet. */
struct guest {
	LIST_ENTRY(guest) entry;
	struct node *node;
	uv_pipe_t *pipe;
	unsigned char hello[HELLO_LEN];
	size_t have;
	int64_t since_ns;
};

/* A connect request of libraft, answered on the next turn of the loop. */
struct attempt {
	uv_timer_t timer;
	struct node *node;
	struct raft_uv_connect *req;
	raft_uv_connect_cb cb;
	uv_pipe_t *pipe;
	LIST_ENTRY(attempt) entry;
};

static LIST_HEAD(guest_set, guest) guests = LIST_HEAD_INITIALIZER(guests);
static LIST_HEAD(attempt_set, attempt) attempts = LIST_HEAD_INITIALIZER(attempts);
static size_t guests_cnt;
static raft_uv_transport_close_cb close_cb;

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
		uv_close((uv_handle_t *)pipe, (uv_close_cb)raft_free);
		pipe = NULL;
	}
	a->cb(a->req, (struct uv_stream_s *)pipe, status);
	uv_close((uv_handle_t *)&a->timer, attempt_free);
}

static void
on_attempt(uv_timer_t *t)
{
	struct attempt *a = t->data;

	attempt_end(a, a->pipe == NULL ? RAFT_NOCONNECTION : 0);
}

static int
transport_connect(struct raft_uv_transport *t, struct raft_uv_connect *req,
    raft_id id, const char *address, raft_uv_connect_cb cb)
{
	struct node *n = t->impl;
	struct attempt *a = calloc(1, sizeof(*a));

	(void)address;
	if (a == NULL)
		return RAFT_NOMEM;
	a->node = n;
	a->req = req;
	a->cb = cb;
	a->pipe = call_connect(n, id, HELLO_RAFT);
	LIST_INSERT_HEAD(&attempts, a, entry);
	(void)uv_timer_init(n->loop, &a->timer);
	a->timer.data = a;
	(void)uv_timer_start(&a->timer, on_attempt, 0, 0);
	return 0;
}

/* --- being connected to -------------------------------------------------- */

static void
guest_leave(struct guest *g)
{
	LIST_REMOVE(g, entry);
	guests_cnt--;
	free(g);
}

static void
guest_refuse(struct guest *g, const char *why)
{
	uv_pipe_t *pipe = g->pipe;

	log_warn("peer_refused why=%s", why);
	guest_leave(g);
	uv_close((uv_handle_t *)pipe, (uv_close_cb)raft_free);
}

static void
guest_welcome(struct guest *g)
{
	struct node *n = g->node;
	uv_pipe_t *pipe = g->pipe;
	struct hello h = { .cluster = n->cluster.name, .to = n->o.id };
	const char *why = hello_read(g->hello, &h);
	int fd = -1;

	(void)uv_fileno((uv_handle_t *)pipe, &fd);
	if (why != NULL) {
		guest_refuse(g, why);
		return;
	}
	guest_leave(g);
	if (h.kind == HELLO_RAFT)
		receive_new(n, h.from, pipe);
	else if (h.kind == HELLO_ASK || conn_admit(n, fd))
		(void)conn_new(n, pipe, h.kind == HELLO_ASK);
	else
		uv_close((uv_handle_t *)pipe, (uv_close_cb)raft_free);
}

static void
on_guest_alloc(uv_handle_t *h, size_t suggested, uv_buf_t *b)
{
	struct guest *g = h->data;

	(void)suggested;	/* not a byte more: the rest is not for us */
	*b = uv_buf_init((char *)g->hello + g->have,
	    (unsigned int)(HELLO_LEN - g->have));
}

static void
on_guest_read(uv_stream_t *stream, ssize_t nread, const uv_buf_t *b)
{
	struct guest *g = stream->data;

	(void)b;
	if (nread < 0) {
		uv_close((uv_handle_t *)g->pipe, (uv_close_cb)raft_free);
		guest_leave(g);
		return;
	}
	g->have += (size_t)nread;
	if (g->have == HELLO_LEN) {
		(void)uv_read_stop(stream);
		guest_welcome(g);
	}
}

/* In the file system: our own user only.  TCP knows nobody. */
static bool
welcome(const struct node *n, int from, int fd)
{
	struct sock_peer who;

	if (from != n->peer_fd)
		return sock_tcp_accepted(fd) == 0;
	if (sock_check(fd, false, &who) == 0)
		return true;
	log_warn("peer_refused uid=%ju", (uintmax_t)who.uid);
	return false;
}

void
peer_accept(struct node *n, int from)
{
	struct guest *g;
	int fd, i;

	for (i = 0; i < 16 && (fd = sock_accept(from)) != -1; i++) {
		if (!welcome(n, from, fd)) {
			(void)close(fd);
			continue;
		}
		if (guests_cnt >= GUESTS_MAX || n->closing) {
			(void)close(fd);
			continue;
		}
		if ((g = calloc(1, sizeof(*g))) == NULL ||
		    (g->pipe = raft_malloc(sizeof(*g->pipe))) == NULL)
			node_die(EX_OSERR, "out of memory");
		g->node = n;
		g->since_ns = mono_now().ns;
		(void)uv_pipe_init(n->loop, g->pipe, 0);
		g->pipe->data = g;
		LIST_INSERT_HEAD(&guests, g, entry);
		guests_cnt++;
		if (uv_pipe_open(g->pipe, fd) != 0) {
			(void)close(fd);
			guest_refuse(g, "open");
		} else if (uv_read_start((uv_stream_t *)g->pipe,
		    on_guest_alloc, on_guest_read) != 0) {
			guest_refuse(g, "read");
		}
	}
}

void
peer_sweep(struct node *n)
{
	struct guest *g, *next;
	int64_t now = mono_now().ns;

	(void)n;
	for (g = LIST_FIRST(&guests); g != NULL; g = next) {
		next = LIST_NEXT(g, entry);
		if (now - g->since_ns > HELLO_MS * INT64_C(1000000))
			guest_refuse(g, "silent");
	}
}

/* --- the transport ------------------------------------------------------- */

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
	struct node *n = timer->data;

	uv_close((uv_handle_t *)timer, (uv_close_cb)free);
	close_cb(&n->transport);
}

static void
transport_close(struct raft_uv_transport *t, raft_uv_transport_close_cb cb)
{
	struct node *n = t->impl;
	uv_timer_t *timer = malloc(sizeof(*timer));
	struct attempt *a;

	while ((a = LIST_FIRST(&attempts)) != NULL)
		attempt_end(a, RAFT_CANCELED);
	if (timer == NULL)
		node_die(EX_OSERR, "out of memory");
	close_cb = cb;
	(void)uv_timer_init(n->loop, timer);
	timer->data = n;
	(void)uv_timer_start(timer, on_transport_closed, 0, 0);
}

void
peer_init(struct node *n)
{
	n->transport = (struct raft_uv_transport){
		.version = 1,
		.impl = n,
		.init = transport_init,
		.listen = transport_listen,
		.connect = transport_connect,
		.close = transport_close,
	};
}

void
peer_stop(struct node *n)
{
	struct guest *g, *next;

	(void)n;
	for (g = LIST_FIRST(&guests); g != NULL; g = next) {
		next = LIST_NEXT(g, entry);
		guest_refuse(g, "closing");
	}
	receive_stop();
}
