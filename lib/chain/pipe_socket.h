/*
 * pipe_socket: an abstract socket that is named after a pipe.
 *
 * The programs at both ends of a pipe know its inode, so they can find each
 * other without writing to it.  Any user can reach such a socket.
 *
 * Source:  unix(7).  The sockets keep packets apart, and do not block.
 * Errors:  -1 with errno.  ESPIPE: the descriptor is no pipe; EPROTOTYPE: it is
 *          a socket, whose two ends have different inodes.
 */
#ifndef LIB_CHAIN_PIPE_SOCKET_H
#define LIB_CHAIN_PIPE_SOCKET_H

#define PIPE_SOCKET_NAME_MAX	107

/* Format the socket's name for this pipe, as "PROTOCOL/DEVICE/INODE". */
int	pipe_socket_make_name(char name[PIPE_SOCKET_NAME_MAX],
	    const char *protocol, int pipe_fd);

/* These return a socket.  EACCES means that the peer runs as another user. */
int	pipe_socket_listen(const char *name);
int	pipe_socket_accept(int listener);
/*
 * Return a connected socket.  Fail with ECONNREFUSED if nobody listens, and
 * with EAGAIN if the listener's backlog is full.
 */
int	pipe_socket_connect(const char *name);

/* Close fd after a failure, and return -1 with this errno. */
int	pipe_socket_close_and_fail(int fd, int errnum);

#endif /* LIB_CHAIN_PIPE_SOCKET_H */
