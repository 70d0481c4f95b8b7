/*
 * find_peer_socket: the socket at the other end of a connection, if it is on
 * this machine.  With local, fd is a Unix socket; otherwise it is one of TCP.
 */
#ifndef CMD_PARTSIM_WIRE_FIND_PEER_SOCKET_H
#define CMD_PARTSIM_WIRE_FIND_PEER_SOCKET_H

#include <sys/socket.h>

#include <linux/inet_diag.h>
#include <stdbool.h>

/* Set the family, addresses and ports as the peer sees them; clear the rest. */
bool	peer_get_addresses(int fd, struct inet_diag_msg *peer);
bool	peer_has_ip(const struct inet_diag_msg *peer,
	    const struct sockaddr_storage *host);

/*
 * After peer_get_addresses(), add the state and the inode, which is 0 if no
 * process has the socket.  Return 1, 0 if it is not on this machine, or -1 with
 * errno.
 */
int	peer_find_socket(struct inet_diag_msg *peer);

/* Has the caller sent bytes, and gone too soon to be looked up? */
bool	peer_sent_and_left(int fd, bool local);
/* Is a TCP peer on this machine, and has it not closed its socket? */
bool	peer_is_still_open(int fd);
/* Has the peer ended its stream, while its kernel still sends the rest? */
bool	peer_is_closing(int fd, bool local);

#endif /* CMD_PARTSIM_WIRE_FIND_PEER_SOCKET_H */
