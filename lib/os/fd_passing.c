/* fd_passing: see fd_passing.h. */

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
	struct msghdr m = { .msg_iov = &iov, .msg_iovlen = 1 };
	union rights r = { { 0 } };

	if (cnt > 0) {
		r.head.cmsg_len = CMSG_LEN(cnt * sizeof(int));
		r.head.cmsg_level = SOL_SOCKET;
		r.head.cmsg_type = SCM_RIGHTS;
		memcpy(r.bytes + CMSG_LEN(0), fds, cnt * sizeof(int));
		m.msg_control = &r;
		m.msg_controllen = CMSG_SPACE(cnt * sizeof(int));
	}
	return sendmsg(sock, &m, MSG_NOSIGNAL) == -1 ? -1 : 0;
}

int
pass_receive(int sock, void *data, size_t len, int *fds, size_t cnt)
{
	union rights r = { { 0 } };
	struct iovec iov = { data, len };
	struct msghdr m = { .msg_iov = &iov, .msg_iovlen = 1, .msg_control = &r,
	    .msg_controllen = CMSG_LEN(cnt * sizeof(int)) };
	ssize_t got;

	for (size_t i = 0; i < cnt; i++)
		fds[i] = -1;
	while ((got = recvmsg(sock, &m, MSG_CMSG_CLOEXEC)) == -1)
		if (errno != EINTR)
			return -1;
	if (cnt > 0 && r.head.cmsg_type == SCM_RIGHTS)
		memcpy(fds, r.bytes + CMSG_LEN(0),
		    r.head.cmsg_len - CMSG_LEN(0));
	if ((size_t)got == len && !(m.msg_flags & MSG_CTRUNC))
		return 0;
	errno = (size_t)got == len ? EMFILE : EPIPE;
	return -1;
}
