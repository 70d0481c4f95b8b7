/*
 * detect_bypass: connections between registered nodes that go past the proxy.
 * The descriptors of their processes tell which sockets are theirs, and
 * sock_diag(7) which of these are the two ends of one connection.  A connection
 * that cannot be examined goes unreported.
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

#define SOCKET_LINK	"socket:["	/* in /proc/PID/fd, before the inode */

/* A TCP socket has an address as in IPv6 and a port; a Unix one, its inode. */
struct name {
	uint32_t address[4], port;
	uint32_t unix_inode;
};

struct owned {
	uint64_t inode;
	unsigned int node;
	bool connected;
	struct name self, peer;
};

struct census {
	struct owned *all;
	size_t cnt, cap;
	unsigned int node;	/* Its sockets are being collected. */
};

static int
by_inode(const void *a, const void *b)
{
	const struct owned *x = a, *y = b;

	return (x->inode > y->inode) - (x->inode < y->inode);
}

static int
by_names(const void *a, const void *b)
{
	const struct owned *x = a, *y = b;
	int c = memcmp(&x->self, &y->self, sizeof(x->self));

	return c != 0 ? c : memcmp(&x->peer, &y->peer, sizeof(x->peer));
}

static bool
add_socket(void *census, int fd, const char *target)
{
	struct census *c = census;
	uint64_t inode;

	(void)fd;
	if (strncmp(target, SOCKET_LINK, strlen(SOCKET_LINK)) != 0)
		return true;
	if (array_room(&c->all, c->cnt, &c->cap, sizeof(*c->all)) == -1)
		return false;
	inode = strtoull(target + strlen(SOCKET_LINK), NULL, 10);
	c->all[c->cnt++] = (struct owned){ .inode = inode, .node = c->node };
	return true;
}

/* Add the sockets of a process and its descendants, which may include us. */
static void
collect(const struct net *n, struct census *c, pid_t pid, unsigned int node)
{
	struct proc_list children;

	if (pid == getpid())
		return;
	c->node = node;
	(void)proc_each_fd(pid, add_socket, c);
	(void)proc_list_children(pid, &children);
	for (size_t i = 0; i < children.cnt; i++)
		if (find_registered_node(n, children.pids[i]) == NODE_UNKNOWN)
			collect(n, c, children.pids[i], node);
	free(children.pids);
}

static void
note_names(struct census *c, uint32_t inode, struct name self, struct name peer)
{
	const struct owned key = { .inode = inode };
	struct owned *o = bsearch(&key, c->all, c->cnt, sizeof(key), by_inode);

	if (o != NULL)
		*o = (struct owned){ inode, o->node, true, self, peer };
}

static struct name
tcp_name(int family, const uint32_t a[4], uint16_t port)
{
	return family == AF_INET ?
	    (struct name){ { 0, 0, htonl(0xffff), a[0] }, port, 0 } :
	    (struct name){ { a[0], a[1], a[2], a[3] }, port, 0 };
}

static enum diag_step
note_tcp(void *census, const struct inet_diag_msg *s)
{
	note_names(census, s->idiag_inode,
	    tcp_name(s->idiag_family, s->id.idiag_src, s->id.idiag_sport),
	    tcp_name(s->idiag_family, s->id.idiag_dst, s->id.idiag_dport));
	return DIAG_CONTINUE;
}

static void
note_unix(void *census, const struct diag_unix *socket)
{
	const struct name self = { .unix_inode = socket->inode };
	const struct name peer = { .unix_inode = socket->peer_inode };

	note_names(census, socket->inode, self, peer);
}

/* The sockets of the nodes, by their names; none unless two nodes have some. */
static void
take_census(const struct net *n, struct census *c)
{
	const uint32_t states = ~(1U << TCP_LISTEN | 1U << TCP_TIME_WAIT);

	for (unsigned int i = 1; i < n->nodes_cnt; i++)
		for (size_t k = 0; k < n->nodes[i]->proxy->procs_cnt; k++)
			if (process_is_alive(&n->nodes[i]->proxy->procs[k]))
				collect(n, c,
				    n->nodes[i]->proxy->procs[k].pid, i);
	if (c->cnt == 0 || c->all[0].node == c->all[c->cnt - 1].node) {
		c->cnt = 0;
		return;
	}
	qsort(c->all, c->cnt, sizeof(*c->all), by_inode);
	(void)diag_each_unix(note_unix, c);
	(void)diag_each_tcp(AF_INET, states, note_tcp, c);
	(void)diag_each_tcp(AF_INET6, states, note_tcp, c);
	qsort(c->all, c->cnt, sizeof(*c->all), by_names);
}

/* Hosts would not help against a Unix connection: it bypasses them too. */
static const char *
choose_advice(const struct owned *socket)
{
	if (socket->self.unix_inode == 0)
		return "use --hosts";
	return "connect to the sockets that partsim peers lists";
}

unsigned int
count_direct_connections(struct net *n)
{
	unsigned int found[NETCTL_NODES_MAX + 1][NETCTL_NODES_MAX + 1] = { { 0 } };
	unsigned int ends = 0;
	const struct owned *other;
	const char *advice = NULL;
	struct census c = { 0 };
	struct link *l;

	take_census(n, &c);
	for (size_t i = 0; i < c.cnt; i++) {
		const struct owned *o = &c.all[i];
		const struct owned key = { .self = o->peer, .peer = o->self };

		other = bsearch(&key, c.all, c.cnt, sizeof(key), by_names);
		if (!o->connected || other == NULL)
			continue;
		found[o->node][other->node]++;
		l = n->links[o->node][other->node];
		if (l != NULL)
			l->direct_advice = choose_advice(o);
	}
	free(c.all);
	for (size_t i = 1; i < n->nodes_cnt; i++)
		for (size_t j = 1; j < n->nodes_cnt; j++) {
			if (i == j || (l = n->links[i][j]) == NULL)
				continue;
			if (i < j && found[i][j] > l->direct)
				log_note(n, "direct", "%s %s direct=%u: these "
				    "connections bypass the net and its faults; "
				    "%s", l->from->name, l->to->name,
				    found[i][j], l->direct_advice);
			l->direct = found[i][j];
			ends += l->direct;
			if (l->direct > 0)
				advice = l->direct_advice;
		}
	/* Nobody reads the answers to a scenario, or with -q. */
	if (advice != NULL && !n->warned_direct) {
		warnx("direct connections between nodes bypass the net and its "
		    "faults; %s", advice);
		n->warned_direct = true;
	}
	return ends / 2;
}
