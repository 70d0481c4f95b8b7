/* socket_diag: query sockets over netlink, or read their table in /proc. */

#include "socket_diag.h"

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
#include <unistd.h>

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
read_unix_attribute(const struct nlattr *attr, void *arg)
{
	const void *payload = mnl_attr_get_payload(attr);
	const struct unix_diag_vfs *file = payload;
	struct diag_unix *socket = arg;

	switch (mnl_attr_get_type(attr)) {
	case UNIX_DIAG_PEER:
		socket->peer_inode = mnl_attr_get_u32(attr);
		break;
	case UNIX_DIAG_VFS:
		socket->file_id = (uint64_t)file->udiag_vfs_dev << 32 |
		    file->udiag_vfs_ino;
		break;
	case UNIX_DIAG_NAME:
		(void)snprintf(socket->path, sizeof(socket->path), "%.*s",
		    (int)mnl_attr_get_payload_len(attr), (const char *)payload);
		break;
	default:
		break;
	}
	return MNL_CB_OK;
}

static int
visit_reported_socket(const struct nlmsghdr *message, void *arg)
{
	const struct request *request = arg;
	const void *payload = mnl_nlmsg_get_payload(message);

	if (request->visit_tcp != NULL)
		return request->visit_tcp(request->arg, payload);
	if (request->visit_unix != NULL) {
		const struct unix_diag_msg *head = payload;
		struct diag_unix socket = { .inode = head->udiag_ino };

		(void)mnl_attr_parse(message, sizeof(*head),
		    read_unix_attribute, &socket);
		request->visit_unix(request->arg, &socket);
	}
	return MNL_CB_OK;
}

static int
send_and_receive(int diag_fd, struct request *request)
{
	_Alignas(struct nlmsghdr) char buffer[32768];
	struct nlmsghdr *message = mnl_nlmsg_put_header(buffer);
	int rc = MNL_CB_OK;

	message->nlmsg_type = request->type;
	message->nlmsg_flags = NLM_F_REQUEST | request->flags;
	memcpy(mnl_nlmsg_put_extra_header(message, request->body_len),
	    &request->body, request->body_len);
	if (send(diag_fd, message, message->nlmsg_len, 0) == -1)
		return -1;
	while (rc == MNL_CB_OK) {
		ssize_t len = recv(diag_fd, buffer, sizeof(buffer), 0);

		if (len == -1)
			return -1;
		rc = mnl_cb_run(buffer, (size_t)len, 0, 0,
		    visit_reported_socket, request);
	}
	return rc == MNL_CB_STOP ? 0 : -1;
}

int
diag_open(void)
{
	const struct timeval limit = { .tv_usec = ANSWER_WAIT_US };
	int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);

	if (fd != -1)
		(void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit,
		    sizeof(limit));
	return fd;
}

static int
ask_kernel(struct request *request)
{
	int diag_fd = diag_open();
	int rc, errnum;

	if (diag_fd == -1)
		return -1;
	rc = send_and_receive(diag_fd, request);
	errnum = errno;
	close(diag_fd);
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

static struct request
make_unix_request(uint32_t states, diag_unix_visitor *visit, void *arg)
{
	return (struct request){
		.type = SOCK_DIAG_BY_FAMILY,
		.flags = NLM_F_DUMP,
		.body.local.sdiag_family = AF_UNIX,
		.body.local.udiag_states = states,
		.body.local.udiag_show = UDIAG_SHOW_PEER | UDIAG_SHOW_VFS |
		    UDIAG_SHOW_NAME,
		.body_len = sizeof(struct unix_diag_req),
		.visit_unix = visit,
		.arg = arg,
	};
}

int
diag_each_unix(diag_unix_visitor *visit, void *arg)
{
	struct request request = make_unix_request(1U << TCP_ESTABLISHED,
	    visit, arg);

	return ask_kernel(&request);
}

int
diag_each_unix_in(int diag_fd, uint32_t states, diag_unix_visitor *visit,
    void *arg)
{
	struct request request = make_unix_request(states, visit, arg);

	return send_and_receive(diag_fd, &request);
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
parse_proc_tcp_row(const char *row, struct inet_diag_msg *socket)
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
diag_each_in_proc(uint8_t family, diag_tcp_visitor *visit, void *arg)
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

		if (parse_proc_tcp_row(row, &socket))
			step = visit(arg, &socket);
	}
	if (ferror(table))
		step = DIAG_FAIL;
	(void)fclose(table);
	return step == DIAG_FAIL ? -1 : 0;
}
