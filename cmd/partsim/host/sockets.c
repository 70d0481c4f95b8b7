/*
 * sockets: end all TCP sockets of this host at once, as "ss -K" does.
 *
 * A socket that is merely closed lives on in the kernel, and sends its FIN as
 * soon as it can.  SO_LINGER would prevent that, but cannot be set on a socket
 * that its process has closed already.
 *
 * Source:  sock_diag(7); tcp_abort() in net/ipv4/tcp.c of Linux.
 */

#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "lib/array.h"
#include "inside.h"

#define TIMER_TIME_WAIT	3	/* A value of idiag_timer. */

struct socket_list {
	struct inet_diag_msg *sockets;
	size_t cnt, cap;
};

static int
add_socket(const struct nlmsghdr *message, void *arg)
{
	struct socket_list *list = arg;

	if (array_room(&list->sockets, list->cnt, &list->cap,
	    sizeof(*list->sockets)) == -1)
		return MNL_CB_ERROR;
	memcpy(&list->sockets[list->cnt++], mnl_nlmsg_get_payload(message),
	    sizeof(*list->sockets));
	return MNL_CB_OK;
}

/* With a list, add the sockets of the family to it; otherwise destroy one. */
static int
ask_kernel(struct mnl_socket *netlink, const struct inet_diag_msg *which,
    struct socket_list *list)
{
	_Alignas(struct nlmsghdr) char buffer[32768];
	struct nlmsghdr *message = mnl_nlmsg_put_header(buffer);
	const struct inet_diag_req_v2 request = {
		.sdiag_family = which->idiag_family,
		.sdiag_protocol = IPPROTO_TCP,
		.idiag_states = ~0U,
		.id = which->id,
	};
	int rc = MNL_CB_OK;

	message->nlmsg_type = list != NULL ? SOCK_DIAG_BY_FAMILY : SOCK_DESTROY;
	message->nlmsg_flags = NLM_F_REQUEST;
	message->nlmsg_flags |= list != NULL ? NLM_F_DUMP : NLM_F_ACK;
	memcpy(mnl_nlmsg_put_extra_header(message, sizeof(request)), &request,
	    sizeof(request));
	if (mnl_socket_sendto(netlink, message, message->nlmsg_len) == -1)
		return -1;
	while (rc == MNL_CB_OK) {
		ssize_t len = mnl_socket_recvfrom(netlink, buffer,
		    sizeof(buffer));

		if (len == -1)
			return -1;
		rc = mnl_cb_run(buffer, (size_t)len, 0, 0, add_socket, list);
	}
	return rc == MNL_CB_STOP ? 0 : -1;
}

static int
destroy_all(struct mnl_socket *netlink, struct socket_list *list)
{
	const struct inet_diag_msg ipv4 = { .idiag_family = AF_INET };
	const struct inet_diag_msg ipv6 = { .idiag_family = AF_INET6 };

	/* A socket of IPv6 also takes connections of IPv4. */
	if (ask_kernel(netlink, &ipv4, list) == -1 ||
	    ask_kernel(netlink, &ipv6, list) == -1)
		return -1;
	for (size_t i = 0; i < list->cnt; i++) {
		const struct inet_diag_msg *socket = &list->sockets[i];

		if (ask_kernel(netlink, socket, NULL) == 0)
			continue;
		/* It may have ended; and in TIME_WAIT it has no more to say. */
		if (errno != ENOENT && errno != ESTALE &&
		    socket->idiag_timer != TIMER_TIME_WAIT)
			return -1;
	}
	return 0;
}

int
sockets_destroy(void)
{
	struct mnl_socket *netlink = mnl_socket_open(NETLINK_SOCK_DIAG);
	struct socket_list list = { 0 };
	int rc, errnum;

	if (netlink == NULL)
		return -1;
	rc = destroy_all(netlink, &list);
	errnum = errno;
	mnl_socket_close(netlink);
	free(list.sockets);
	errno = errnum;
	return rc;
}
