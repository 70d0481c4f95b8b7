/*
 * peer: connections of other nodes to this one.  Each begins with a hello; for Raft it
 * then belongs to receive.c, for questions it becomes a connection like a client's.
 */

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "lib/base/exits.h"
#include "lib/os/sock.h"
#include "lib/service/log.h"

#define GUESTS_MAX	64

/* Somebody connected and has not said hello yet. */
struct guest {
	struct peers *peers;
	struct stream *stream;
	unsigned char hello[HELLO_LEN];
	size_t have;
};

static size_t guests_cnt;

static void
on_ended(void *arg, bool half)
{
	struct guest *g = arg;

	(void)half;
	stream_close(g->stream);
	guests_cnt--;
	free(g);
}

static void
on_read(void *arg, const unsigned char *data, size_t len)
{
	struct guest *g = arg;
	struct peers *p = g->peers;
	struct stream *s = g->stream;
	struct hello h = { .cluster = p->disk->cluster.name, .to = p->disk->id };
	size_t used = len < HELLO_LEN - g->have ? len : HELLO_LEN - g->have;
	const char *why;

	memcpy(g->hello + g->have, data, used);
	if ((g->have += used) < HELLO_LEN)
		return;
	if ((why = hello_read(g->hello, &h)) != NULL) {
		stream_refuse(s, why);
		return;
	}
	guests_cnt--;
	free(g);
	stream_trust(s);
	if (h.kind == HELLO_CLIENT)
		stream_expect_client(s);
	if (h.kind == HELLO_RAFT)
		receive_new(p, h.from, s);
	else
		p->guest(p->arg, s, h.kind);
	stream_deliver(s, data + used, len - used);
}

/* In the file system: our own user only.  Over TCP the stream checks the key. */
static bool
welcome(int fd, bool tcp)
{
	struct sock_peer who;

	if (tcp)
		return sock_tcp_expect_node(fd) == 0;
	if (sock_check(fd, false, &who) == 0)
		return true;
	log_warn("peer_refused uid=%ju", (uintmax_t)who.uid);
	return false;
}

void
peer_accept(struct peers *p, int listener, bool tcp)
{
	static const struct stream_owner owner = { on_read, on_ended, NULL };
	struct guest *g;
	int fd, i;

	for (i = 0; i < 16 && (fd = sock_accept(listener)) != -1; i++) {
		if (!welcome(fd, tcp)) {
			(void)close(fd);
			continue;
		}
		if (guests_cnt >= GUESTS_MAX)
			(void)stream_evict(STREAM_GUEST, "too_many");
		if ((g = calloc(1, sizeof(*g))) == NULL)
			node_die(EX_OSERR, "out of memory");
		guests_cnt++;
		g->peers = p;
		g->stream = stream_open(fd, STREAM_GUEST, tcp, true);
		stream_own(g->stream, &owner, g);
	}
}

/* A node with a TCP address may be behind partsim in other ways. */
static void
warn_if_net_is_bypassed(const struct peers *p)
{
	static bool warned;
	char control[PATH_MAX];

	if (warned || p->links || p->disk->cluster.address[0] != '\0')
		return;
	(void)snprintf(control, sizeof(control), "%s/control", p->disk->dir);
	if (sock_probe(control) != 1)
		return;
	log_warn("net_bypassed advice=\"partsim runs in this directory, but "
	    "cannot cut this node off; start it with --links\"");
	warned = true;
}

void
peer_sweep(struct peers *p)
{
	warn_if_net_is_bypassed(p);
	copy_sweep();
	announce_sweep(p);
	call_sweep(p);
}

void
peer_stop(struct peers *p)
{
	while (stream_evict(STREAM_GUEST, NULL))
		;
	receive_stop();
	standby_close_all();
	for (enum consensus_topic t = 0; t < ASK_TOPICS; t++)
		ask_hang_up(p, t);
}

void
peer_host(struct peers *p, struct consensus_host *host)
{
	transport_wrap(host->disk.io);
	host->net = (struct consensus_net){ p, ask_peer, ask_hang_up, copy_begin };
}
