/*
 * abort_sockets: end all TCP sockets of this host at once, as "ss -K" does.
 *
 * A socket that is merely closed lives on in the kernel, and sends its FIN as
 * soon as it can.  SO_LINGER would prevent that, but cannot be set on a socket
 * that its process has closed already.
 *
 * Source:  sock_diag(7); tcp_abort() in net/ipv4/tcp.c of Linux.
 */

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>

#include "inside.h"
#include "cmd/partsim/model/socket_diag.h"
#include "lib/base/array.h"

#define TIMER_TIME_WAIT	3	/* A value of idiag_timer. */

struct socket_list {
	struct inet_diag_msg *sockets;
	size_t cnt, cap;
};

static enum diag_step
add_socket(void *arg, const struct inet_diag_msg *socket)
{
	struct socket_list *list = arg;

	if (array_room(&list->sockets, list->cnt, &list->cap,
	    sizeof(*list->sockets)) == -1)
		return DIAG_FAIL;
	list->sockets[list->cnt++] = *socket;
	return DIAG_CONTINUE;
}

static int
destroy_all(struct socket_list *list)
{
	/* A socket of IPv6 also takes connections of IPv4. */
	if (diag_each_tcp(AF_INET, DIAG_ALL_STATES, add_socket, list) == -1 ||
	    diag_each_tcp(AF_INET6, DIAG_ALL_STATES, add_socket, list) == -1)
		return -1;
	for (size_t i = 0; i < list->cnt; i++) {
		const struct inet_diag_msg *socket = &list->sockets[i];

		if (diag_destroy_tcp(socket) == 0)
			continue;
		/*
		 * The socket may be gone already, and one in TIME_WAIT has
		 * nothing left to send.
		 */
		if (errno != ENOENT && errno != ESTALE &&
		    socket->idiag_timer != TIMER_TIME_WAIT)
			return -1;
	}
	return 0;
}

int
abort_tcp_sockets(void)
{
	struct socket_list list = { 0 };
	int rc = destroy_all(&list);

	free(list.sockets);
	return rc;
}
