/* ready: announce readiness on stdout, on a descriptor, and to systemd. */

#include "ready.h"

#include <sys/socket.h>
#include <sys/un.h>

#include <err.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

void
ready_notify_systemd(const char *state)
{
	const char *path = getenv("NOTIFY_SOCKET");
	struct sockaddr_un sun = { .sun_family = AF_UNIX };
	size_t len;
	int fd;

	if (path == NULL || (len = strlen(path)) < 2 ||
	    len >= sizeof(sun.sun_path))
		return;
	memcpy(sun.sun_path, path, len);
	if (path[0] == '@')
		sun.sun_path[0] = '\0';
	fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd == -1)
		return;
	(void)sendto(fd, state, strlen(state), MSG_NOSIGNAL,
	    (const struct sockaddr *)&sun,
	    (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len));
	(void)close(fd);
}

/*
 * Close fd.  A standard stream is replaced by /dev/null instead, so that the
 * next file that is opened does not get its number.
 */
static void
close_ready_fd(int fd)
{
	int null = fd > STDERR_FILENO ? -1 : open("/dev/null", O_RDWR |
	    O_CLOEXEC);

	if (null == -1 || dup2(null, fd) == -1)
		(void)close(fd);
	if (null != -1)
		(void)close(null);
}

void
ready_announce(bool quiet, int fd)
{
	if (!quiet)
		puts("ready");
	if (fflush(stdout) == EOF) {
		warn("stdout");
		/* The service runs despite the error. */
		clearerr(stdout);
	}
	if (fd != -1) {
		if (write(fd, "\n", 1) == -1)
			warn("--ready-fd %d", fd);
		close_ready_fd(fd);
	}
	ready_notify_systemd("READY=1");
}
