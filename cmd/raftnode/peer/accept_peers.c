/*
 * accept_peers: connections of other nodes to this one.  Each begins with a
 * hello; for Raft it then belongs to receive.c, for questions it becomes a
 * connection like a client's.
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

/* A guest is an incoming connection whose hello is not complete yet. */
struct guest {
	struct peers *peers;
	struct stream *stream;
	unsigned char hello[HELLO_LEN];
	size_t have;
};

static size_t guests_cnt;

static void
close_before_hello(void *arg, bool half_closed)
{
	struct guest *guest = arg;

	(void)half_closed;
	stream_close(guest->stream);
	guests_cnt--;
	free(guest);
}

static void
on_hello_bytes(void *arg, const unsigned char *data, size_t len)
{
	struct guest *guest = arg;
	struct peers *peers = guest->peers;
	struct stream *stream = guest->stream;
	struct hello hello = { .cluster = peers->disk->cluster.name,
	    .to = peers->disk->id };
	size_t used = len < HELLO_LEN - guest->have ? len :
	    HELLO_LEN - guest->have;
	const char *why;

	memcpy(guest->hello + guest->have, data, used);
	if ((guest->have += used) < HELLO_LEN)
		return;
	if ((why = hello_decode(guest->hello, &hello)) != NULL) {
		stream_log_and_end(stream, why);
		return;
	}
	guests_cnt--;
	free(guest);
	stream_mark_authenticated(stream);
	if (hello.kind == HELLO_CLIENT)
		stream_use_client_timeouts(stream);
	if (hello.kind == HELLO_RAFT)
		receive_adopt_connection(peers, hello.from, stream);
	else
		peers->guest(peers->arg, stream, hello.kind);
	stream_deliver(stream, data + used, len - used);
}

/*
 * On a Unix socket, check the peer's user.  On TCP, the stream checks the key.
 */
static bool
admit_socket(int fd, bool tcp)
{
	struct sock_peer who;

	if (tcp)
		return sock_tcp_set_node_timeouts(fd) == 0;
	if (sock_check_peer_user(fd, false, &who) == 0)
		return true;
	log_warn("peer_refused uid=%ju", (uintmax_t)who.uid);
	return false;
}

void
peer_accept(struct peers *peers, int listener, bool tcp)
{
	static const struct stream_owner owner = { on_hello_bytes,
	    close_before_hello, NULL };
	struct guest *guest;
	int fd, i;

	for (i = 0; i < 16 && (fd = sock_accept(listener)) != -1; i++) {
		if (!admit_socket(fd, tcp)) {
			(void)close(fd);
			continue;
		}
		if (guests_cnt >= GUESTS_MAX)
			(void)stream_evict_unauthenticated(STREAM_GUEST,
			    "too_many");
		if ((guest = calloc(1, sizeof(*guest))) == NULL)
			node_die(EX_OSERR, "out of memory");
		guests_cnt++;
		guest->peers = peers;
		guest->stream = stream_open(fd, STREAM_GUEST, tcp, true);
		stream_set_callbacks(guest->stream, &owner, guest);
	}
}

/*
 * Warn if partsim runs here, but this node does not use its links.  A node with
 * a TCP address gets no warning, because partsim may control it in other ways.
 */
static void
warn_if_partsim_is_bypassed(const struct peers *peers)
{
	static bool warned;
	char control[PATH_MAX];

	if (warned || peers->links || peers->disk->cluster.address[0] != '\0')
		return;
	(void)snprintf(control, sizeof(control), "%s/control",
	    peers->disk->dir);
	if (sock_probe(control) != 1)
		return;
	log_warn("net_bypassed advice=\"partsim runs in this directory, but "
	    "cannot cut this node off; start it with --links\"");
	warned = true;
}

void
peer_run_periodic(struct peers *peers)
{
	warn_if_partsim_is_bypassed(peers);
	snapshot_transfer_check_timeouts();
	announce_to_silent_members(peers);
	call_preconnect_to_voters(peers);
}

void
peer_stop(struct peers *peers)
{
	while (stream_evict_unauthenticated(STREAM_GUEST, NULL))
		;
	receive_stop();
	standby_close_all();
	for (enum consensus_topic t = 0; t < ASK_TOPICS; t++)
		peer_query_cancel(peers, t);
}

void
peer_init_callbacks(struct peers *peers, struct consensus_host *host)
{
	transport_wrap_io(host->disk.io);
	host->net = (struct consensus_net){ peers, peer_query_send,
	    peer_query_cancel, snapshot_transfer_fetch };
}
