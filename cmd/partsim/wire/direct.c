/*
 * direct: connections between registered nodes that go past the proxy.  The
 * descriptors of their processes tell which sockets are theirs, and
 * sock_diag(7) which of these are the two ends of one connection.
 */

#include <dirent.h>
#include <err.h>
#include <libmnl/libmnl.h>
#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <linux/unix_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/array.h"
#include "wire.h"

#define SOCKET_LINK	"socket:["	/* in /proc/PID/fd, before the inode */

/* Of TCP, an address as in IPv6 and a port; of a Unix socket, its inode. */
struct name {
	uint32_t words[6];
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

static DIR *
open_proc(pid_t pid, const char *what)
{
	char path[32];

	(void)snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, what);
	return opendir(path);
}

/* Add the sockets of a process and its descendants, which may include us. */
static void
collect(const struct net *n, struct census *c, pid_t pid, unsigned int node)
{
	pid_t pids[WHO_CHILDREN_MAX];
	const struct dirent *de;
	DIR *d;

	if (pid == getpid() || (d = open_proc(pid, "fd")) == NULL)
		return;
	while ((de = readdir(d)) != NULL) {
		char text[32] = "";

		if (readlinkat(dirfd(d), de->d_name, text, sizeof(text) - 1) > 0 &&
		    strncmp(text, SOCKET_LINK, strlen(SOCKET_LINK)) == 0 &&
		    array_room(&c->all, c->cnt, &c->cap, sizeof(*c->all)) == 0)
			c->all[c->cnt++] = (struct owned){ .node = node, .inode =
			    strtoull(text + strlen(SOCKET_LINK), NULL, 10) };
	}
	closedir(d);
	if ((d = open_proc(pid, "task")) == NULL)
		return;
	while ((de = readdir(d)) != NULL)
		for (int i = who_children(dirfd(d), de->d_name, pids,
		    WHO_CHILDREN_MAX); i-- > 0;)
			if (who_registered(n, pids[i]) == LINK_UNKNOWN)
				collect(n, c, pids[i], node);
	closedir(d);
}

static int
note_names(struct census *c, uint32_t inode, struct name self, struct name peer)
{
	const struct owned key = { .inode = inode };
	struct owned *o = bsearch(&key, c->all, c->cnt, sizeof(key), by_inode);

	if (o != NULL)
		*o = (struct owned){ inode, o->node, true, self, peer };
	return MNL_CB_OK;
}

static struct name
tcp_name(int family, const uint32_t a[4], uint16_t port)
{
	return family == AF_INET ?
	    (struct name){ { 0, 0, htonl(0xffff), a[0], port } } :
	    (struct name){ { a[0], a[1], a[2], a[3], port } };
}

static int
note_tcp(const struct nlmsghdr *m, void *census)
{
	const struct inet_diag_msg *s = mnl_nlmsg_get_payload(m);

	return note_names(census, s->idiag_inode,
	    tcp_name(s->idiag_family, s->id.idiag_src, s->id.idiag_sport),
	    tcp_name(s->idiag_family, s->id.idiag_dst, s->id.idiag_dport));
}

static int
find_peer(const struct nlattr *attr, void *inode)
{
	if (mnl_attr_get_type(attr) == UNIX_DIAG_PEER)
		*(uint32_t *)inode = mnl_attr_get_u32(attr);
	return MNL_CB_OK;
}

static int
note_unix(const struct nlmsghdr *m, void *census)
{
	const struct unix_diag_msg *s = mnl_nlmsg_get_payload(m);
	struct name self = { .words[5] = s->udiag_ino }, peer = { { 0 } };

	(void)mnl_attr_parse(m, sizeof(*s), find_peer, &peer.words[5]);
	return note_names(census, s->udiag_ino, self, peer);
}

/* A kernel may lack the module for a family, which then goes unreported. */
static void
dump(struct census *c, const void *request, size_t len, mnl_cb_t note)
{
	_Alignas(struct nlmsghdr) char buf[32768];
	struct mnl_socket *nl = mnl_socket_open(NETLINK_SOCK_DIAG);
	struct nlmsghdr *m = mnl_nlmsg_put_header(buf);
	ssize_t got;

	if (nl == NULL)
		return;
	m->nlmsg_type = SOCK_DIAG_BY_FAMILY;
	m->nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP;
	memcpy(mnl_nlmsg_put_extra_header(m, len), request, len);
	if (mnl_socket_sendto(nl, m, m->nlmsg_len) != -1)
		while ((got = mnl_socket_recvfrom(nl, buf, sizeof(buf))) > 0 &&
		    mnl_cb_run(buf, (size_t)got, 0, 0, note, c) == MNL_CB_OK)
			;
	mnl_socket_close(nl);
}

/* The sockets of the nodes, by their names; none unless two nodes have some. */
static void
take_census(const struct net *n, struct census *c)
{
	struct inet_diag_req_v2 tcp = { .sdiag_family = AF_INET,
	    .sdiag_protocol = IPPROTO_TCP, .idiag_states = ~(1U << TCP_LISTEN |
	    1U << TCP_TIME_WAIT) };
	struct unix_diag_req local = { .sdiag_family = AF_UNIX,
	    .udiag_states = 1U << TCP_ESTABLISHED, .udiag_show = UDIAG_SHOW_PEER };

	for (unsigned int i = 1; i < n->nodes_cnt; i++)
		for (size_t k = 0; k < n->nodes[i]->proxy->procs_cnt; k++)
			if (process_lives(&n->nodes[i]->proxy->procs[k]))
				collect(n, c,
				    n->nodes[i]->proxy->procs[k].pid, i);
	if (c->cnt == 0 || c->all[0].node == c->all[c->cnt - 1].node) {
		c->cnt = 0;
		return;
	}
	qsort(c->all, c->cnt, sizeof(*c->all), by_inode);
	dump(c, &local, sizeof(local), note_unix);
	dump(c, &tcp, sizeof(tcp), note_tcp);
	tcp.sdiag_family = AF_INET6;
	dump(c, &tcp, sizeof(tcp), note_tcp);
	qsort(c->all, c->cnt, sizeof(*c->all), by_names);
}

unsigned int
direct_look(struct net *n)
{
	unsigned int found[NETCTL_NODES_MAX + 1][NETCTL_NODES_MAX + 1] = { { 0 } };
	unsigned int ends = 0;
	const struct owned *other;
	struct census c = { 0 };
	struct link *l;

	take_census(n, &c);
	for (size_t i = 0; i < c.cnt; i++) {
		const struct owned *o = &c.all[i];
		const struct owned key = { .self = o->peer, .peer = o->self };

		other = bsearch(&key, c.all, c.cnt, sizeof(key), by_names);
		if (o->connected && other != NULL)
			found[o->node][other->node]++;
	}
	free(c.all);
	for (size_t i = 1; i < n->nodes_cnt; i++)
		for (size_t j = 1; j < n->nodes_cnt; j++) {
			if (i == j || (l = n->links[i][j]) == NULL)
				continue;
			if (i < j && found[i][j] > l->direct)
				log_note(n, "direct", "%s %s direct=%u: these "
				    "connections bypass the net and its faults; "
				    "use --hosts", l->from->name, l->to->name,
				    found[i][j]);
			l->direct = found[i][j];
			ends += l->direct;
		}
	/* Nobody reads the answers to a scenario, or with -q. */
	if (ends > 0 && !n->warned_direct) {
		warnx("direct connections between nodes bypass the net and its "
		    "faults; use --hosts");
		n->warned_direct = true;
	}
	return ends / 2;
}
