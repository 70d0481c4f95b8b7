/*
 * peer: connections of other nodes to this one.  Each begins with a hello; for Raft it
 * then belongs to receive.c, for questions it becomes a connection like a client's.
 */

#include <sys/queue.h>

#include <stdlib.h>
#include <unistd.h>

#include "lib/exits.h"
#include "lib/log.h"
#include "lib/sock.h"
#include "inside.h"

#define HELLO_MS	5000
#define GUESTS_MAX	64

/* Somebody connected and has not said hello yet. */
struct guest {
	LIST_ENTRY(guest) entry;
	struct peers *peers;
	uv_pipe_t *pipe;
	unsigned char hello[HELLO_LEN];
	size_t have;
	int64_t since_ns;
};

static LIST_HEAD(guest_set, guest) guests = LIST_HEAD_INITIALIZER(guests);
static size_t guests_cnt;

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
	uv_close((uv_handle_t *)pipe, (uv_close_cb)free);
}

static void
guest_welcome(struct guest *g)
{
	struct peers *p = g->peers;
	uv_pipe_t *pipe = g->pipe;
	struct hello h = { .cluster = p->disk->cluster.name, .to = p->disk->id };
	const char *why = hello_read(g->hello, &h);

	if (why != NULL) {
		guest_refuse(g, why);
		return;
	}
	guest_leave(g);
	if (h.kind == HELLO_RAFT)
		receive_new(p, h.from, pipe);
	else
		p->guest(p->arg, pipe, h.kind);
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
		uv_close((uv_handle_t *)g->pipe, (uv_close_cb)free);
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
welcome(int fd, bool tcp)
{
	struct sock_peer who;

	if (tcp)
		return sock_tcp_accepted(fd) == 0;
	if (sock_check(fd, false, &who) == 0)
		return true;
	log_warn("peer_refused uid=%ju", (uintmax_t)who.uid);
	return false;
}

void
peer_accept(struct peers *p, int listener, bool tcp)
{
	struct guest *g;
	int fd, i;

	for (i = 0; i < 16 && (fd = sock_accept(listener)) != -1; i++) {
		if (!welcome(fd, tcp) || guests_cnt >= GUESTS_MAX) {
			(void)close(fd);
			continue;
		}
		if ((g = calloc(1, sizeof(*g))) == NULL ||
		    (g->pipe = malloc(sizeof(*g->pipe))) == NULL)
			node_die(EX_OSERR, "out of memory");
		g->peers = p;
		g->since_ns = mono_now().ns;
		(void)uv_pipe_init(p->loop, g->pipe, 0);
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
peer_sweep(struct peers *p)
{
	struct guest *g, *next;
	int64_t now = mono_now().ns;

	for (g = LIST_FIRST(&guests); g != NULL; g = next) {
		next = LIST_NEXT(g, entry);
		if (now - g->since_ns > HELLO_MS * INT64_C(1000000))
			guest_refuse(g, "silent");
	}
	copy_sweep();
	announce_sweep(p);
}

void
peer_stop(struct peers *p)
{
	struct guest *g, *next;

	for (g = LIST_FIRST(&guests); g != NULL; g = next) {
		next = LIST_NEXT(g, entry);
		guest_refuse(g, "closing");
	}
	receive_stop();
	for (enum consensus_topic t = 0; t < ASK_TOPICS; t++)
		ask_hang_up(p, t);
}

void
peer_host(struct peers *p, struct consensus_host *host)
{
	transport_wrap(host->disk.io);
	host->net = (struct consensus_net){ p, ask_peer, ask_hang_up, copy_begin };
}
