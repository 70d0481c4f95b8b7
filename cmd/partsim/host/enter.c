/* enter: move the calling process into the namespaces of a host. */

#include <sys/stat.h>
#include <sys/syscall.h>

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "cmd/partsim/disk/seccomp_filter.h"
#include "lib/base/exits.h"
#include "lib/netctl/netctl.h"
#include "lib/os/sock.h"

#define NEEDED_CAPS	(1U << CAP_SYS_ADMIN | 1U << CAP_SYS_CHROOT | \
		    1U << CAP_NET_ADMIN | 1U << CAP_NET_RAW)

bool
host_is_privileged(void)
{
	struct __user_cap_header_struct head = {
	    .version = _LINUX_CAPABILITY_VERSION_3 };
	struct __user_cap_data_struct caps[2] = { { 0 } };

	return syscall(SYS_capget, &head, caps) == 0 &&
	    (caps[0].effective & NEEDED_CAPS) == NEEDED_CAPS;
}

uint64_t
host_netns_inode(void)
{
	struct stat st;

	return stat("/proc/self/ns/net", &st) == 0 ? st.st_ino : 0;
}

static int
set_error(struct host_error *error, int status, const char *text)
{
	error->status = status;
	(void)strlcpy(error->text, text, sizeof(error->text));
	return -1;
}

/*
 * setns(2) changes to the root directory.  Return to the working directory by
 * its path, which may now lead to a private directory.  If that fails, use its
 * descriptor.
 */
static int
join_namespaces(int init, int namespaces, struct host_error *error)
{
	int cwd_fd = open(".", O_PATH | O_CLOEXEC), rc = 0;
	char *path = getcwd(NULL, 0);

	if (setns(init, namespaces) == -1)
		rc = errno == ESRCH ? set_error(error, EX_UNAVAILABLE,
		    "the host has ended") : set_error(error, EX_NOPERM,
		    "the host cannot be entered from another host or container");
	else if ((path == NULL || chdir(path) == -1) && fchdir(cwd_fd) == -1)
		rc = set_error(error, EX_NOPERM,
		    "cannot enter the working directory");
	free(path);
	if (cwd_fd != -1)
		close(cwd_fd);
	return rc;
}

/* Let the init of a host with a disk see the writes of our children. */
static int
start_intercepting(int inbox, bool strict, struct host_error *error)
{
	int listener = filter_install(strict);
	char byte = 0;

	if (listener == -1 && errno == EBUSY)
		return set_error(error, EX_NOPERM,
		    "cannot watch writes to the disk: "
		    "another program supervises system calls here");
	if (listener == -1)
		return host_fail(error,
		    "watch writes to the disk with seccomp");
	/*
	 * Until the init has the seccomp listener, even writing an error would
	 * hang.
	 */
	if (pass_send(inbox, &byte, 1, &listener, 1) == -1)
		_exit(EX_UNAVAILABLE);
	close(listener);
	return 0;
}

int
host_enter(const char *entry_socket, struct host_error *error)
{
	struct host_key key = { 0 };
	int fds[KEY_FDS] = { -1, -1 };
	int sock, rc;

	if ((sock = sock_connect(entry_socket)) == -1 && errno == ENOENT)
		return set_error(error, EX_CONFIG, "the node has no host; "
		    NETCTL_HOSTS_ADVICE);
	if (sock == -1 || fcntl(sock, F_SETFL, 0) == -1 ||
	    pass_receive(sock, &key, sizeof(key), fds, KEY_FDS) == -1)
		rc = set_error(error, EX_UNAVAILABLE,
		    "the host does not answer");
	else if (key.net == host_netns_inode())
		rc = 0;
	else if ((rc = join_namespaces(fds[KEY_INIT], (int)key.namespaces |
	    (host_is_privileged() ? 0 : CLONE_NEWUSER), error)) == 0)
		rc = (key.namespaces & CLONE_NEWPID) != 0;
	if (rc == 1 && fds[KEY_INBOX] != -1 &&
	    start_intercepting(fds[KEY_INBOX], key.strict, error) == -1)
		rc = -1;
	for (int i = 0; i < KEY_FDS; i++)
		if (fds[i] != -1)
			close(fds[i]);
	if (sock != -1)
		close(sock);
	return rc;
}
