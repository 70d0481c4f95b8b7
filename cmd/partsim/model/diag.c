/* diag: see diag.h. */

#include "diag.h"

#include <sys/time.h>

#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/sock_diag.h>
#include <linux/unix_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The kernel answers within our own calls, so this is only a safeguard. */
#define ANSWER_WAIT_US	100000
#define WORD_DIGITS	8	/* The table has addresses in 32-bit words. */

_Static_assert(DIAG_FAIL == MNL_CB_ERROR && DIAG_STOP == MNL_CB_STOP &&
    DIAG_CONTINUE == MNL_CB_OK, "libmnl gets the result of a visitor");

struct request {
	uint16_t type, flags;
	union {
		struct inet_diag_req_v2 tcp;
		struct unix_diag_req local;
	} body;
	size_t body_len;
	diag_tcp_visitor *visit_tcp;
	diag_unix_visitor *visit_unix;
	void *arg;
};

static int
find_unix_peer(const struct nlattr *attr, void *inode)
{
	if (mnl_attr_get_type(attr) == UNIX_DIAG_PEER)
		*(uint32_t *)inode = mnl_attr_get_u32(attr);
	return MNL_CB_OK;
}

static int
on_answer(const struct nlmsghdr *message, void *arg)
{
	const struct request *request = arg;
	const void *payload = mnl_nlmsg_get_payload(message);

	if (request->visit_tcp != NULL)
		return request->visit_tcp(request->arg, payload);
	if (request->visit_unix != NULL) {
		const struct unix_diag_msg *socket = payload;
		uint32_t peer_inode = 0;

		(void)mnl_attr_parse(message, sizeof(*socket), find_unix_peer,
		    &peer_inode);
		request->visit_unix(request->arg, socket->udiag_ino,
		    peer_inode);
	}
	return MNL_CB_OK;
}

static int
exchange(const struct mnl_socket *netlink, struct request *request)
{
	_Alignas(struct nlmsghdr) char buffer[32768];
	struct nlmsghdr *message = mnl_nlmsg_put_header(buffer);
	int rc = MNL_CB_OK;

	message->nlmsg_type = request->type;
	message->nlmsg_flags = NLM_F_REQUEST | request->flags;
	memcpy(mnl_nlmsg_put_extra_header(message, request->body_len),
	    &request->body, request->body_len);
	if (mnl_socket_sendto(netlink, message, message->nlmsg_len) == -1)
		return -1;
	while (rc == MNL_CB_OK) {
		ssize_t len = mnl_socket_recvfrom(netlink, buffer,
		    sizeof(buffer));

		if (len == -1)
			return -1;
		rc = mnl_cb_run(buffer, (size_t)len, 0, 0, on_answer, request);
	}
	return rc == MNL_CB_STOP ? 0 : -1;
}

static int
ask_kernel(struct request *request)
{
	const struct timeval limit = { .tv_usec = ANSWER_WAIT_US };
	struct mnl_socket *netlink;
	int rc, errnum;

	netlink = mnl_socket_open2(NETLINK_SOCK_DIAG, SOCK_CLOEXEC);
	if (netlink == NULL)
		return -1;
	(void)setsockopt(mnl_socket_get_fd(netlink), SOL_SOCKET, SO_RCVTIMEO,
	    &limit, sizeof(limit));
	rc = exchange(netlink, request);
	errnum = errno;
	mnl_socket_close(netlink);
	errno = errnum;
	return rc;
}

static struct request
make_tcp_request(uint8_t family, diag_tcp_visitor *visit, void *arg)
{
	return (struct request){
		.type = SOCK_DIAG_BY_FAMILY,
		.body.tcp.sdiag_family = family,
		.body.tcp.sdiag_protocol = IPPROTO_TCP,
		.body.tcp.idiag_states = DIAG_ALL_STATES,
		.body_len = sizeof(struct inet_diag_req_v2),
		.visit_tcp = visit,
		.arg = arg,
	};
}

int
diag_each_tcp(uint8_t family, uint32_t states, diag_tcp_visitor *visit,
    void *arg)
{
	struct request request = make_tcp_request(family, visit, arg);

	request.flags = NLM_F_DUMP;
	request.body.tcp.idiag_states = states;
	return ask_kernel(&request);
}

static enum diag_step
copy_socket(void *copy, const struct inet_diag_msg *socket)
{
	memcpy(copy, socket, sizeof(*socket));
	return DIAG_STOP;
}

int
diag_find_tcp(struct inet_diag_msg *socket)
{
	struct request request = make_tcp_request(socket->idiag_family,
	    copy_socket, socket);

	request.body.tcp.id = socket->id;
	request.body.tcp.id.idiag_cookie[0] = INET_DIAG_NOCOOKIE;
	request.body.tcp.id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
	return ask_kernel(&request);
}

int
diag_destroy_tcp(const struct inet_diag_msg *socket)
{
	struct request request = make_tcp_request(socket->idiag_family, NULL,
	    NULL);

	request.type = SOCK_DESTROY;
	request.flags = NLM_F_ACK;
	request.body.tcp.id = socket->id;
	return ask_kernel(&request);
}

int
diag_each_unix(diag_unix_visitor *visit, void *arg)
{
	struct request request = {
		.type = SOCK_DIAG_BY_FAMILY,
		.flags = NLM_F_DUMP,
		.body.local.sdiag_family = AF_UNIX,
		.body.local.udiag_states = 1U << TCP_ESTABLISHED,
		.body.local.udiag_show = UDIAG_SHOW_PEER,
		.body_len = sizeof(struct unix_diag_req),
		.visit_unix = visit,
		.arg = arg,
	};

	return ask_kernel(&request);
}

/* --- the table in /proc -------------------------------------------------- */

static void
parse_address(const char *digits, __be32 address[4])
{
	for (size_t i = 0; i < strlen(digits) / WORD_DIGITS; i++) {
		char word[WORD_DIGITS + 1] = "";

		memcpy(word, digits + i * WORD_DIGITS, WORD_DIGITS);
		address[i] = (__be32)strtoul(word, NULL, 16);
	}
}

/*
 * A row begins with "0: 0100007F:1F90 00000000:0000 0A", in hexadecimal.  The
 * inode follows after five more columns.
 */
static bool
parse_row(const char *row, struct inet_diag_msg *socket)
{
	char self[33], self_port[5], peer[33], peer_port[5];
	char state[3], inode[21];

	if (sscanf(row, "%*s %32[^:]:%4s %32[^:]:%4s %2s %*s %*s %*s %*s %*s "
	    "%20s", self, self_port, peer, peer_port, state, inode) != 6)
		return false;
	parse_address(self, socket->id.idiag_src);
	parse_address(peer, socket->id.idiag_dst);
	socket->id.idiag_sport = htons((uint16_t)strtoul(self_port, NULL, 16));
	socket->id.idiag_dport = htons((uint16_t)strtoul(peer_port, NULL, 16));
	socket->idiag_state = (uint8_t)strtoul(state, NULL, 16);
	socket->idiag_inode = (uint32_t)strtoul(inode, NULL, 10);
	return true;
}

int
diag_each_in_table(uint8_t family, diag_tcp_visitor *visit, void *arg)
{
	FILE *table = fopen(family == AF_INET ? "/proc/net/tcp" :
	    "/proc/net/tcp6", "re");
	enum diag_step step = DIAG_CONTINUE;
	char row[512];

	/* A kernel without IPv6 has no table for it. */
	if (table == NULL)
		return errno == ENOENT ? 0 : -1;
	while (step == DIAG_CONTINUE &&
	    fgets(row, sizeof(row), table) != NULL) {
		struct inet_diag_msg socket = { .idiag_family = family };

		if (parse_row(row, &socket))
			step = visit(arg, &socket);
	}
	if (ferror(table))
		step = DIAG_FAIL;
	(void)fclose(table);
	return step == DIAG_FAIL ? -1 : 0;
}
