/*
 * fd_passing: send messages with descriptors over a Unix socket.
 *
 * Source:  unix(7) on SCM_RIGHTS.  The socket must keep messages apart.
 * Errors:  0, or -1 with errno.  EPIPE: the other process has ended.
 */
#ifndef LIB_OS_FD_PASSING_H
#define LIB_OS_FD_PASSING_H

#include <stddef.h>

#define PASS_FDS_MAX	8	/* The limit for cnt, in both functions. */

/* Send a message with cnt descriptors, which the caller still has to close. */
int	pass_send(int sock, void *data, size_t len, const int *fds, size_t cnt);

/* Wait for a message of len bytes.  Descriptors that did not come are -1. */
int	pass_receive(int sock, void *data, size_t len, int *fds, size_t cnt);

#endif /* LIB_OS_FD_PASSING_H */
