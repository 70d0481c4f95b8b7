/*
 * sock: listen and connect on Unix stream sockets, even under long paths.
 *
 * A listener removes a stale socket, binds, sets the owner and mode, and only
 * then calls listen(2).  So nobody can connect while the permissions are wrong,
 * and the umask, which all threads share, need not be changed.
 */

#include "sock.h"

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "multiuser_file.h"

#define BACKLOG		SOMAXCONN

_Static_assert(sizeof("/proc/self/fd/2147483647/") - 1 + SOCK_NAME_MAX <
    sizeof(((struct sockaddr_un *)NULL)->sun_path), "SOCK_NAME_MAX");

struct address {
	struct sockaddr_un sun;
	/* The directory through which a long path is reached, or -1. */
	int dirfd;
};

static void
address_release(struct address *address)
{
	int saved = errno;

	if (address->dirfd != -1)
		(void)close(address->dirfd);
	address->dirfd = -1;
	errno = saved;
}

/* Make the address of path.  A long path goes through its opened directory. */
static int
address_init(struct address *address, const char *path)
{
	size_t len = strlen(path);
	const char *slash, *last;
	char *dir;

	memset(address, 0, sizeof(*address));
	address->sun.sun_family = AF_UNIX;
	address->dirfd = -1;
	if (len == 0) {		/* An empty path would bind an abstract name. */
		errno = ENOENT;
		return -1;
	}
	if (len < sizeof(address->sun.sun_path)) {
		memcpy(address->sun.sun_path, path, len + 1);
		return 0;
	}
	slash = strrchr(path, '/');
	last = slash == NULL ? path : slash + 1;
	if (slash == NULL || strlen(last) > SOCK_NAME_MAX) {
		errno = ENAMETOOLONG;
		return -1;
	}
	dir = strndup(path, slash == path ? 1 : (size_t)(slash - path));
	if (dir == NULL)
		return -1;
	address->dirfd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
	free(dir);
	if (address->dirfd == -1)
		return -1;
	(void)snprintf(address->sun.sun_path, sizeof(address->sun.sun_path),
	    "/proc/self/fd/%d/%s", address->dirfd, last);
	return 0;
}

static int
open_stream_socket(void)
{
	return socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
}

/* Return a connected socket, or -1. */
static int
connect_to_address(const struct address *address)
{
	int fd = open_stream_socket(), saved;

	if (fd == -1)
		return -1;
	while (connect(fd, (const struct sockaddr *)&address->sun,
	    sizeof(address->sun)) == -1) {
		if (errno == EINTR)
			continue;
		saved = errno;
		(void)close(fd);
		errno = saved;
		return -1;
	}
	return fd;
}

static int
probe_listener(const struct address *address)
{
	int fd = connect_to_address(address);

	if (fd != -1) {
		(void)close(fd);
		return 1;
	}
	if (errno == EAGAIN)		/* The listener's backlog is full. */
		return 1;
	if (errno == ECONNREFUSED || errno == ENOENT)
		return 0;
	return -1;
}

int
sock_probe(const char *path)
{
	struct address address;
	int rc;

	if (address_init(&address, path) == -1)
		return errno == ENOENT ? 0 : -1;
	rc = probe_listener(&address);
	address_release(&address);
	return rc;
}

int
sock_connect(const char *path)
{
	struct address address;
	int fd;

	if (address_init(&address, path) == -1)
		return -1;
	fd = connect_to_address(&address);
	address_release(&address);
	return fd;
}

/* Remove the socket if nobody listens at it.  A missing file is no error. */
static int
remove_stale_socket(const struct address *address)
{
	struct stat st;

	if (lstat(address->sun.sun_path, &st) == -1)
		return errno == ENOENT ? 0 : -1;
	if (!S_ISSOCK(st.st_mode)) {	/* Never unlink another kind of file. */
		errno = EADDRINUSE;
		return -1;
	}
	switch (probe_listener(address)) {
	case 0:
		if (unlink(address->sun.sun_path) == -1 && errno != ENOENT)
			return -1;
		return 0;
	case 1:
		errno = EADDRINUSE;
		return -1;
	default:
		return -1;
	}
}

int
sock_bind(const char *path, mode_t mode)
{
	struct address address;
	bool bound = false;
	int fd, saved;

	if (address_init(&address, path) == -1)
		return -1;
	fd = open_stream_socket();
	if (fd == -1 || remove_stale_socket(&address) == -1)
		goto fail;
	if (bind(fd, (const struct sockaddr *)&address.sun,
	    sizeof(address.sun)) == -1)
		goto fail;
	bound = true;
	if (share_set_socket_access(address.sun.sun_path, mode,
	    (gid_t)-1) == -1)
		goto fail;
	address_release(&address);
	return fd;

fail:
	saved = errno;
	if (bound)
		(void)unlink(address.sun.sun_path);
	if (fd != -1)
		(void)close(fd);
	errno = saved;
	address_release(&address);
	return -1;
}

int
sock_listen(const char *path, mode_t mode)
{
	int fd = sock_bind(path, mode), saved;

	if (fd == -1 || listen(fd, BACKLOG) == 0)
		return fd;
	saved = errno;
	(void)unlink(path);
	(void)close(fd);
	errno = saved;
	return -1;
}

int
sock_accept(int fd)
{
	int conn;

	do {
		conn = accept4(fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
	} while (conn == -1 && (errno == EINTR || errno == ECONNABORTED));
	return conn;
}

int
sock_get_peer_credentials(int fd, struct sock_peer *peer)
{
	struct ucred cred;
	socklen_t len = sizeof(cred);

	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &cred, &len) == -1)
		return -1;
	if (len != sizeof(cred)) {
		errno = EINVAL;
		return -1;
	}
	peer->pid = cred.pid;
	peer->uid = cred.uid;
	peer->gid = cred.gid;
	return 0;
}

int
sock_check_peer_user(int fd, bool widened, struct sock_peer *peer)
{
	struct sock_peer own;

	if (peer == NULL)
		peer = &own;
	if (sock_get_peer_credentials(fd, peer) == -1)
		return -1;
	if (widened || peer->uid == 0 || peer->uid == geteuid())
		return 0;
	errno = EACCES;
	return -1;
}
