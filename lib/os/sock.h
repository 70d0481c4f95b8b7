/*
 * sock: listen and connect on Unix and TCP stream sockets, and identify peers.
 *
 * Source:  unix(7); the order of steps after OpenBSD bgpd's control.c.
 * Paths:   a path longer than sun_path is reached through /proc/self/fd/N of
 *          its directory; then only the last component is bounded, by
 *          SOCK_NAME_MAX bytes.
 * Errors:  a descriptor or 0, or -1 with errno.  ENAMETOOLONG: the last
 *          component is too long; print strlen() beside SOCK_NAME_MAX.
 *          EADDRINUSE: a process listens at the path, or the file is not a
 *          socket.
 * Sockets: all are non-blocking and close-on-exec.
 * Threads: safe, but sock_listen() sets modes without a race only where the
 *          directory keeps others out until it returns.
 */
#ifndef LIB_OS_SOCK_H
#define LIB_OS_SOCK_H

#include <sys/socket.h>
#include <sys/types.h>

#include <stdbool.h>

/* A name of this length fits into sun_path after "/proc/self/fd/N/". */
#define SOCK_NAME_MAX	82

/*
 * Listen at path with this mode whatever the umask.  A socket left by a dead
 * process is replaced; one that answers is not: EADDRINUSE.  Two processes
 * that start at once over the same stale socket must be kept apart by the
 * caller, by a lock.  mode 0600 is the usual one.
 */
int	sock_listen(const char *path, mode_t mode);

/* Like sock_listen(), but connections are refused until listen(2) is called. */
int	sock_bind(const char *path, mode_t mode);

/*
 * Connect to a Unix socket, which succeeds or fails at once.  EAGAIN means that
 * the listener's backlog is full; ECONNREFUSED and ENOENT mean that nobody
 * listens.
 */
int	sock_connect(const char *path);

/*
 * Return 1 if a process listens at path, 0 if the socket is stale or missing,
 * and -1 on error.
 */
int	sock_probe(const char *path);

/*
 * Accept the next connection, or return -1 with EAGAIN if none waits.  After
 * EMFILE, ENFILE, ENOBUFS or ENOMEM the connection stays in the backlog, and
 * the caller should pause.  ECONNABORTED and EINTR are retried.
 */
int	sock_accept(int fd);

struct sock_peer {
	/* This is 0 if the peer is outside our PID namespace. */
	pid_t pid;
	uid_t uid;
	gid_t gid;
};

/* Get the credentials of the peer from SO_PEERCRED. */
int	sock_get_peer_credentials(int fd, struct sock_peer *peer);

/*
 * Return 0 if the peer runs as our effective user or as root, and otherwise
 * fail with EACCES.  If widened is true, accept any user: the socket's mode
 * admits others on purpose, and the kernel has checked it.  peer may be NULL.
 */
int	sock_check_peer_user(int fd, bool widened, struct sock_peer *peer);

/* --- TCP ------------------------------------------------------------- */

#define SOCK_ADDRESS_MAX	80	/* This size includes the NUL. */
#define SOCK_PLACES_MAX		8
#define SOCK_TCP_FORM		"tcp:HOST:PORT, in at most 79 bytes"

/*
 * Is the address "tcp:HOST:PORT"?  HOST is a name, or like 127.0.0.1 or [::1].
 */
bool	sock_tcp_is_valid_address(const char *address);
/* Is the address valid, with a host name instead of an IP address? */
bool	sock_tcp_has_host_name(const char *address);
/* Copy HOST without its brackets.  Return PORT, or NULL for a bad address. */
const char	*sock_tcp_split(const char *address,
	    char host[SOCK_ADDRESS_MAX]);

/* The IP addresses that a lookup has found. */
struct sock_places {
	struct sockaddr_storage list[SOCK_PLACES_MAX];
	size_t cnt, tried;
	int error;		/* The result of getaddrinfo(3). */
};

/*
 * Start to resolve an address.  Return a descriptor that becomes readable when
 * the lookup ends, and that may be closed at any time.
 */
int	sock_tcp_start_lookup(const char *address);
/*
 * Wait for the result of a lookup.  Return NULL on success, or an error text.
 */
const char	*sock_tcp_await_lookup(int fd, struct sock_places *resolved);

/* Listen at the first usable IP address.  The errors are those of bind(2). */
int	sock_tcp_listen(struct sock_places *resolved);
/*
 * Is the socket bound to a loopback address, which only this machine reaches?
 */
bool	sock_tcp_is_loopback(int fd);

/*
 * Start to connect to the next IP address, and return the socket, or -1 if no
 * address is left.  Within a few seconds the socket becomes writable, and
 * sock_tcp_connected() has the outcome.  The connection also ends if its data
 * stays unacknowledged for that long.
 */
int	sock_tcp_connect(struct sock_places *resolved);
bool	sock_tcp_connected(int fd);

/*
 * Set the timeouts of a connection that was accepted.  A node gets those of
 * sock_tcp_connect().  A client may pause for any time; its idle connection
 * ends when its machine has been silent for a minute.
 */
int	sock_tcp_set_node_timeouts(int fd);
int	sock_tcp_set_client_timeouts(int fd);
/* Format the IP address of the peer, or "" if the peer has gone. */
void	sock_tcp_format_peer_ip(int fd, char ip[SOCK_ADDRESS_MAX]);

#endif /* LIB_OS_SOCK_H */
