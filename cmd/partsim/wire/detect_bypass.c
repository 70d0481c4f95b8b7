/*
 * detect_bypass: find connections between nodes that go past the proxy.
 *
 * /proc/PID/fd shows which sockets belong to a node, and sock_diag(7) shows
 * which two of them are connected.  A connection that cannot be examined goes
 * unreported.
 */

#include <err.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "wire.h"
#include "cmd/partsim/model/socket_diag.h"
#include "lib/base/array.h"
#include "lib/proc/proc.h"

/* In /proc/PID/fd, the inode follows this text. */
#define SOCKET_LINK	"socket:["

/* A TCP socket has an address as in IPv6 and a port; a Unix one, its inode. */
struct endpoint {
	uint32_t address[4], port;
	uint32_t unix_inode;
};

struct node_socket {
	uint64_t inode;
	unsigned int node;
	bool connected;
	struct endpoint self, peer;
};

struct socket_list {
	struct node_socket *all;
	size_t cnt, cap;
	unsigned int node;	/* The node that is being examined. */
};

static int
compare_inodes(const void *a, const void *b)
{
	const struct node_socket *x = a, *y = b;

	return (x->inode > y->inode) - (x->inode < y->inode);
}

static int
compare_endpoints(const void *a, const void *b)
{
	const struct node_socket *x = a, *y = b;
	int order = memcmp(&x->self, &y->self, sizeof(x->self));

	return order != 0 ? order : memcmp(&x->peer, &y->peer, sizeof(x->peer));
}

static bool
add_fd_if_socket(void *arg, int fd, const char *target)
{
	struct socket_list *list = arg;
	uint64_t inode;

	(void)fd;
	if (strncmp(target, SOCKET_LINK, strlen(SOCKET_LINK)) != 0)
		return true;
	if (array_room(&list->all, list->cnt, &list->cap,
	    sizeof(*list->all)) == -1)
		return false;
	inode = strtoull(target + strlen(SOCKET_LINK), NULL, 10);
	list->all[list->cnt++] = (struct node_socket){ .inode = inode,
	    .node = list->node };
	return true;
}

/*
 * Add the sockets of a process and its descendants, except for partsim itself.
 */
static void
collect_sockets(const struct net *net, struct socket_list *list, pid_t pid,
    unsigned int node)
{
	struct proc_list children;

	if (pid == getpid())
		return;
	list->node = node;
	(void)proc_each_fd(pid, add_fd_if_socket, list);
	(void)proc_list_children(pid, &children);
	for (size_t i = 0; i < children.cnt; i++)
		if (find_registered_node(net, children.pids[i]) == NODE_UNKNOWN)
			collect_sockets(net, list, children.pids[i], node);
	free(children.pids);
}

static void
set_endpoints(struct socket_list *list, uint32_t inode, struct endpoint self,
    struct endpoint peer)
{
	const struct node_socket key = { .inode = inode };
	struct node_socket *socket = bsearch(&key, list->all, list->cnt,
	    sizeof(key), compare_inodes);

	if (socket != NULL)
		*socket = (struct node_socket){ inode, socket->node, true, self,
		    peer };
}

static struct endpoint
make_tcp_endpoint(int family, const uint32_t a[4], uint16_t port)
{
	return family == AF_INET ?
	    (struct endpoint){ { 0, 0, htonl(0xffff), a[0] }, port, 0 } :
	    (struct endpoint){ { a[0], a[1], a[2], a[3] }, port, 0 };
}

static enum diag_step
store_tcp_endpoints(void *arg, const struct inet_diag_msg *socket)
{
	set_endpoints(arg, socket->idiag_inode,
	    make_tcp_endpoint(socket->idiag_family, socket->id.idiag_src,
	    socket->id.idiag_sport), make_tcp_endpoint(socket->idiag_family,
	    socket->id.idiag_dst, socket->id.idiag_dport));
	return DIAG_CONTINUE;
}

static void
store_unix_endpoints(void *arg, const struct diag_unix *socket)
{
	const struct endpoint self = { .unix_inode = socket->inode };
	const struct endpoint peer = { .unix_inode = socket->peer_inode };

	set_endpoints(arg, socket->inode, self, peer);
}

/*
 * List the nodes' sockets, sorted by their endpoints.  The list is empty unless
 * at least two nodes have sockets.
 */
static void
list_node_sockets(const struct net *net, struct socket_list *list)
{
	const uint32_t states = ~(1U << TCP_LISTEN | 1U << TCP_TIME_WAIT);

	for (unsigned int i = 1; i < net->nodes_cnt; i++)
		for (size_t k = 0; k < net->nodes[i]->proxy->procs_cnt; k++)
			if (process_is_alive(&net->nodes[i]->proxy->procs[k]))
				collect_sockets(net, list,
				    net->nodes[i]->proxy->procs[k].pid, i);
	if (list->cnt == 0 ||
	    list->all[0].node == list->all[list->cnt - 1].node) {
		list->cnt = 0;
		return;
	}
	qsort(list->all, list->cnt, sizeof(*list->all), compare_inodes);
	(void)diag_each_unix(store_unix_endpoints, list);
	(void)diag_each_tcp(AF_INET, states, store_tcp_endpoints, list);
	(void)diag_each_tcp(AF_INET6, states, store_tcp_endpoints, list);
	qsort(list->all, list->cnt, sizeof(*list->all), compare_endpoints);
}

/* Hosts would not help against a Unix connection: it bypasses them too. */
static const char *
choose_advice(const struct node_socket *socket)
{
	if (socket->self.unix_inode == 0)
		return "use --hosts";
	return "connect to the sockets that partsim peers lists";
}

unsigned int
count_direct_connections(struct net *net)
{
	unsigned int found[NETCTL_NODES_MAX + 1][NETCTL_NODES_MAX + 1] = { { 0 } };
	unsigned int ends = 0;
	const struct node_socket *other;
	const char *advice = NULL;
	struct socket_list list = { 0 };
	struct link *link;

	list_node_sockets(net, &list);
	for (size_t i = 0; i < list.cnt; i++) {
		const struct node_socket *socket = &list.all[i];
		const struct node_socket key = { .self = socket->peer,
		    .peer = socket->self };

		other = bsearch(&key, list.all, list.cnt, sizeof(key),
		    compare_endpoints);
		if (!socket->connected || other == NULL)
			continue;
		found[socket->node][other->node]++;
		link = net->links[socket->node][other->node];
		if (link != NULL)
			link->direct_advice = choose_advice(socket);
	}
	free(list.all);
	for (size_t i = 1; i < net->nodes_cnt; i++)
		for (size_t j = 1; j < net->nodes_cnt; j++) {
			if (i == j || (link = net->links[i][j]) == NULL)
				continue;
			if (i < j && found[i][j] > link->direct)
				log_note(net, "direct", "%s %s direct=%u: "
				    "these connections bypass the net and its "
				    "faults; %s", link->from->name,
				    link->to->name, found[i][j],
				    link->direct_advice);
			link->direct = found[i][j];
			ends += link->direct;
			if (link->direct > 0)
				advice = link->direct_advice;
		}
	/*
	 * Warn on standard error too: the answers are not shown in a scenario,
	 * or with -q.
	 */
	if (advice != NULL && !net->warned_direct) {
		warnx("direct connections between nodes bypass the net and its "
		    "faults; %s", advice);
		net->warned_direct = true;
	}
	return ends / 2;
}
