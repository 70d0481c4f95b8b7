/* pipe_socket: connect the two ends of a pipe through an abstract socket. */

#include "pipe_socket.h"

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define SOCKET_FLAGS	(SOCK_CLOEXEC | SOCK_NONBLOCK)

int
pipe_socket_close_and_fail(int fd, int errnum)
{
	(void)close(fd);
	errno = errnum;
	return -1;
}

int
pipe_socket_make_name(char name[PIPE_SOCKET_NAME_MAX], const char *protocol,
    int pipe_fd)
{
	struct stat st;

	if (fstat(pipe_fd, &st) == -1)
		return -1;
	if (!S_ISFIFO(st.st_mode)) {
		errno = S_ISSOCK(st.st_mode) ? EPROTOTYPE : ESPIPE;
		return -1;
	}
	(void)snprintf(name, PIPE_SOCKET_NAME_MAX, "%s/%ju/%ju", protocol,
	    (uintmax_t)st.st_dev, (uintmax_t)st.st_ino);
	return 0;
}

/* The NULs that fill the address are a part of the name. */
static int
open_socket(const char *name, struct sockaddr_un *address)
{
	*address = (struct sockaddr_un){ .sun_family = AF_UNIX };
	(void)strlcpy(address->sun_path + 1, name, PIPE_SOCKET_NAME_MAX);
	return socket(AF_UNIX, SOCK_SEQPACKET | SOCKET_FLAGS, 0);
}

/*
 * Return fd if the peer runs as our user, and otherwise close it.  Even root is
 * refused, because a temporary queue is private to its user.
 */
static int
require_same_user(int fd)
{
	struct ucred peer;
	socklen_t len = sizeof(peer);

	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) == -1 ||
	    peer.uid != geteuid())
		return pipe_socket_close_and_fail(fd, EACCES);
	return fd;
}

int
pipe_socket_listen(const char *name)
{
	struct sockaddr_un address;
	int fd = open_socket(name, &address);

	if (fd == -1)
		return -1;
	if (bind(fd, (struct sockaddr *)&address, sizeof(address)) == -1 ||
	    listen(fd, SOMAXCONN) == -1)
		return pipe_socket_close_and_fail(fd, errno);
	return fd;
}

int
pipe_socket_accept(int listener)
{
	int fd = accept4(listener, NULL, NULL, SOCKET_FLAGS);

	if (fd == -1)
		return -1;
	return require_same_user(fd);
}

int
pipe_socket_connect(const char *name)
{
	struct sockaddr_un address;
	int fd = open_socket(name, &address);

	if (fd == -1)
		return -1;
	if (connect(fd, (struct sockaddr *)&address, sizeof(address)) == -1)
		return pipe_socket_close_and_fail(fd, errno);
	return require_same_user(fd);
}
