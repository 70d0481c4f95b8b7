/*
 * sock: stream sockets in the file system, and who is at the other end; and
 * those of TCP, for those who ask for them.
 *
 * Source:  unix(7); the order of steps after OpenBSD bgpd's control.c.
 * Paths:   a path longer than sun_path is reached through /proc/self/fd/N of
 *          its directory; then only the last component is bounded, by
 *          SOCK_NAME_MAX bytes.
 * Errors:  a descriptor or 0, or -1 with errno.  ENAMETOOLONG: the last
 *          component is too long; print strlen() beside SOCK_NAME_MAX.
 *          EADDRINUSE: somebody answers there, or it is not a socket.
 * Sockets: all are non-blocking and close-on-exec.
 * Threads: safe, but sock_listen() sets modes without a race only where the
 *          directory keeps others out until it returns.
 */
#ifndef LIB_OS_SOCK_H
#define LIB_OS_SOCK_H

#include <sys/socket.h>
#include <sys/types.h>

#include <stdbool.h>

/* "/proc/self/fd/" and ten digits and "/" before it, a NUL after it. */
#define SOCK_NAME_MAX	82

/*
 * Listen at path with this mode whatever the umask.  A socket left by a dead
 * process is replaced; one that answers is not: EADDRINUSE.  Two processes
 * that start at once over the same stale socket must be kept apart by the
 * caller, by a lock.  mode 0600 is the usual one.
 */
int	sock_listen(const char *path, mode_t mode);

/* The same, but callers are refused until listen(2). */
int	sock_bind(const char *path, mode_t mode);

/*
 * Begin to connect: a local connection is there at once or fails.  EAGAIN: the
 * listener's backlog is full; ECONNREFUSED, ENOENT: nobody is there.
 */
int	sock_connect(const char *path);

/*
 * 1 somebody listens at path, 0 nobody does (a stale socket, or nothing),
 * -1 cannot tell.
 */
int	sock_probe(const char *path);

/*
 * The next connection, or -1: EAGAIN none now; EMFILE, ENFILE, ENOBUFS,
 * ENOMEM: stop accepting for a while, the connection stays in the backlog.
 * What went wrong with one peer (ECONNABORTED, EINTR) is stepped over.
 */
int	sock_accept(int fd);

struct sock_peer {
	pid_t pid;			/* 0: not in our PID namespace */
	uid_t uid;
	gid_t gid;
};

int	sock_peer(int fd, struct sock_peer *peer);	/* SO_PEERCRED */

/*
 * 0 if the peer may talk to us: our own effective uid or root, anybody when
 * widened (the socket's mode was widened on purpose, and the kernel checked
 * it).  EACCES: it may not.  peer may be NULL.
 */
int	sock_check(int fd, bool widened, struct sock_peer *peer);

/* --- TCP ------------------------------------------------------------- */

#define SOCK_ADDRESS_MAX	80	/* with its NUL */
#define SOCK_PLACES_MAX		8
#define SOCK_TCP_FORM		"tcp:HOST:PORT, in at most 79 bytes"

/* An address is "tcp:HOST:PORT"; HOST is a name, 127.0.0.1 or [::1]. */
bool	sock_tcp_valid(const char *address);
bool	sock_tcp_named(const char *address);	/* valid, and HOST is a name */
/* Copy HOST, without brackets; returns PORT, or NULL if the address is not valid. */
const char	*sock_tcp_split(const char *address, char host[SOCK_ADDRESS_MAX]);

/* What an address stands for at the moment. */
struct sock_places {
	struct sockaddr_storage list[SOCK_PLACES_MAX];
	size_t cnt, tried;
	int error;		/* of getaddrinfo(3) */
};

/*
 * Begin to look an address up.  Returns a descriptor, which is readable when that has
 * ended and may be closed at any time.
 */
int	sock_tcp_lookup(const char *address);
/* Wait for the result: NULL, or why there are no places. */
const char	*sock_tcp_found(int fd, struct sock_places *p);

/* At the first place where that is possible; errors as bind(2). */
int	sock_tcp_listen(struct sock_places *p);
bool	sock_tcp_loopback(int fd);	/* can only this machine reach it? */

/*
 * Begin to connect to the next place; -1 if none is left.  After some seconds at most
 * the socket is writable, and sock_tcp_connected() has the outcome.  A connection over
 * which nothing is acknowledged for that long ends, too.
 */
int	sock_tcp_connect(struct sock_places *p);
bool	sock_tcp_connected(int fd);

/*
 * Set the timeouts of a connection that was accepted.  A node gets those of
 * sock_tcp_connect().  A client may pause for any time; its idle connection
 * ends when its machine has been silent for a minute.
 */
int	sock_tcp_expect_node(int fd);
int	sock_tcp_expect_client(int fd);
void	sock_tcp_caller(int fd, char ip[SOCK_ADDRESS_MAX]);	/* "" if it has gone */

#endif /* LIB_OS_SOCK_H */
