/* fd_passing: send and receive descriptors over a Unix socket. */

#include "fd_passing.h"

#include <sys/socket.h>

#include <errno.h>
#include <string.h>

union rights {
	char bytes[CMSG_SPACE(PASS_FDS_MAX * sizeof(int))];
	struct cmsghdr head;
};

int
pass_send(int sock, void *data, size_t len, const int *fds, size_t cnt)
{
	struct iovec iov = { data, len };
	struct msghdr message = { .msg_iov = &iov, .msg_iovlen = 1 };
	union rights control = { { 0 } };

	if (cnt > 0) {
		control.head.cmsg_len = CMSG_LEN(cnt * sizeof(int));
		control.head.cmsg_level = SOL_SOCKET;
		control.head.cmsg_type = SCM_RIGHTS;
		memcpy(control.bytes + CMSG_LEN(0), fds, cnt * sizeof(int));
		message.msg_control = &control;
		message.msg_controllen = CMSG_SPACE(cnt * sizeof(int));
	}
	return sendmsg(sock, &message, MSG_NOSIGNAL) == -1 ? -1 : 0;
}

int
pass_receive(int sock, void *data, size_t len, int *fds, size_t cnt)
{
	union rights control = { { 0 } };
	struct iovec iov = { data, len };
	struct msghdr message =
	    { .msg_iov = &iov, .msg_iovlen = 1, .msg_control = &control,
	    .msg_controllen = CMSG_LEN(cnt * sizeof(int)) };
	ssize_t got;

	for (size_t i = 0; i < cnt; i++)
		fds[i] = -1;
	while ((got = recvmsg(sock, &message, MSG_CMSG_CLOEXEC)) == -1)
		if (errno != EINTR)
			return -1;
	if (cnt > 0 && control.head.cmsg_type == SCM_RIGHTS)
		memcpy(fds, control.bytes + CMSG_LEN(0),
		    control.head.cmsg_len - CMSG_LEN(0));
	if ((size_t)got == len && !(message.msg_flags & MSG_CTRUNC))
		return 0;
	errno = (size_t)got == len ? EMFILE : EPIPE;
	return -1;
}
