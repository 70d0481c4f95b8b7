/*
 * find_peer_socket: look up the socket at the other end of a local connection.
 */

#include "find_peer_socket.h"

#include <sys/ioctl.h>

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <string.h>

#include "wire.h"
#include "cmd/partsim/model/socket_diag.h"
#include "lib/os/sock.h"

static void
split_address(const struct sockaddr_storage *sa, __be32 addr[4], __be16 *port)
{
	const struct sockaddr_in *in = (const void *)sa;
	const struct sockaddr_in6 *in6 = (const void *)sa;

	if (sa->ss_family == AF_INET) {
		memcpy(addr, &in->sin_addr, 4);
		memcpy(port, &in->sin_port, 2);
	} else {
		memcpy(addr, &in6->sin6_addr, 16);
		memcpy(port, &in6->sin6_port, 2);
	}
}

/* Unlike getpeername(2), SO_PEERNAME also names a peer after its reset. */
bool
peer_get_addresses(int fd, struct inet_diag_msg *peer)
{
	struct sockaddr_storage theirs = { 0 }, ours = { 0 };
	socklen_t len = sizeof(ours);

	if (getsockname(fd, (struct sockaddr *)&ours, &len) == -1 ||
	    getsockopt(fd, SOL_SOCKET, SO_PEERNAME, &theirs, &len) == -1)
		return false;
	address_unmap_ipv4(&theirs);
	address_unmap_ipv4(&ours);
	memset(peer, 0, sizeof(*peer));
	peer->idiag_family = (uint8_t)theirs.ss_family;
	split_address(&theirs, peer->id.idiag_src, &peer->id.idiag_sport);
	split_address(&ours, peer->id.idiag_dst, &peer->id.idiag_dport);
	return true;
}

bool
peer_has_ip(const struct inet_diag_msg *peer,
    const struct sockaddr_storage *host)
{
	__be32 address[4] = { 0 };
	__be16 port;

	split_address(host, address, &port);
	return host->ss_family == peer->idiag_family &&
	    memcmp(address, peer->id.idiag_src, sizeof(address)) == 0;
}

/* Our own end exists, so a kernel that cannot find it lacks sock_diag. */
static bool
can_find_own_socket(const struct inet_diag_msg *peer)
{
	struct inet_diag_msg ours = { .idiag_family = peer->idiag_family };
	const size_t address_len = sizeof(ours.id.idiag_src);

	memcpy(ours.id.idiag_src, peer->id.idiag_dst, address_len);
	memcpy(ours.id.idiag_dst, peer->id.idiag_src, address_len);
	ours.id.idiag_sport = peer->id.idiag_dport;
	ours.id.idiag_dport = peer->id.idiag_sport;
	return diag_find_tcp(&ours) == 0;
}

static enum diag_step
match_peer(void *arg, const struct inet_diag_msg *socket)
{
	struct inet_diag_msg *peer = arg;

	if (memcmp(&socket->id, &peer->id, sizeof(peer->id)) != 0)
		return DIAG_CONTINUE;
	*peer = *socket;
	return DIAG_STOP;
}

int
peer_find_socket(struct inet_diag_msg *peer)
{
	if (diag_find_tcp(peer) == 0)
		return 1;
	if (is_resource_shortage(errno))
		return -1;
	if (can_find_own_socket(peer))
		return 0;
	if (diag_each_in_proc(peer->idiag_family, match_peer, peer) == -1)
		return -1;
	return peer->idiag_state != 0;		/* The states begin at 1. */
}

static bool
find_peer(int fd, struct inet_diag_msg *peer)
{
	return peer_get_addresses(fd, peer) && peer_find_socket(peer) == 1;
}

/* A caller that has only shut its side and awaits an answer is still there. */
bool
peer_sent_and_left(int fd, bool local)
{
	struct sockaddr_storage address;
	socklen_t len = sizeof(address);
	struct inet_diag_msg peer;
	struct sock_peer cred;
	int unread;

	if (ioctl(fd, FIONREAD, &unread) == -1 || unread == 0)
		return false;
	if (local)
		return sock_get_peer_credentials(fd, &cred) == 0 &&
		    kill(cred.pid, 0) == -1 &&
		    errno == ESRCH;
	if (find_peer(fd, &peer) && peer.idiag_inode == 0)
		return true;
	/* After a reset the caller has no socket at all. */
	return getpeername(fd, (struct sockaddr *)&address, &len) == -1;
}

bool
peer_is_still_open(int fd)
{
	struct inet_diag_msg peer;

	return find_peer(fd, &peer) && peer.idiag_inode != 0;
}

bool
peer_is_closing(int fd, bool local)
{
	struct inet_diag_msg peer;

	if (local || !peer_get_addresses(fd, &peer) ||
	    diag_find_tcp(&peer) == -1)
		return false;
	return peer.idiag_state == TCP_FIN_WAIT1 ||
	    peer.idiag_state == TCP_CLOSING || peer.idiag_state == TCP_LAST_ACK;
}
