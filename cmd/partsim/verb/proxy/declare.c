/* declare: the verbs that make nodes, their processes, sockets, framing. */

#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/os/sock.h"

static bool
is_hit(const struct conn *c)
{
	return c->flow[0].hit != 0 || c->flow[1].hit != 0;
}

static bool
is_unframed(const struct flow *d)
{
	return d->unframed && d->link->frame != NETCTL_RAW;
}

/*
 * Answer with the connections that turn out to be of this node.  The result is
 * the number of those whose caller could not be looked up.
 */
static size_t
recognise(struct net *n, const struct node *b, struct answer *a)
{
	struct conn *c, *next;
	struct link *l;
	bool was_hit;
	int who;
	size_t cnt = 0, unframed = 0, unexamined = 0;

	for (c = n->proxy->conns; c != NULL; c = next) {
		next = c->next;
		if (c->lingers || c->listener->link != NULL ||
		    c->link->from == b)
			continue;
		who = identify_caller(n, c->end[0].fd, c->end[0].local, NULL);
		unexamined += who == -1;
		if (who != (int)b->index || (l = link_get(n,
		    (unsigned int)who, c->link->to->index)) == NULL)
			continue;
		was_hit = is_hit(c);
		conn_move_to_link(c, l);
		if (was_hit || is_hit(c))
			fault_note_change(n);
		cnt++;
		if (!is_unframed(&c->flow[0]) && !is_unframed(&c->flow[1]))
			continue;
		unframed++;
		log_note(n, "unframed", "%s %s conn %" PRIu64 " was recognised "
		    "in mid-stream: its messages cannot be told apart", b->name,
		    l->to->name, c->ordinal);
	}
	answer_result(a, "joined=%zu", cnt);
	if (unframed > 0)
		answer_result(a, "unframed=%zu", unframed);
	return unexamined;
}

/* Another node that the process is registered for, or NULL. */
static const struct node *
node_of_process(const struct net *n, pid_t pid, const struct node *but)
{
	const struct node *b;

	for (size_t i = 1; i < n->nodes_cnt; i++) {
		b = n->nodes[i];
		for (size_t k = 0; b != but && k < b->proxy->procs_cnt; k++)
			if (b->proxy->procs[k].pid == pid &&
			    process_is_alive(&b->proxy->procs[k]))
				return b;
	}
	return NULL;
}

static void
node_pids(struct net *n, struct node *b, const struct netctl *c,
    struct answer *a)
{
	struct process procs[PROXY_PIDS_MAX];
	const struct node *other;
	size_t cnt = 0, unexamined;
	uint64_t pid;

	if (c->list_cnt > PROXY_PIDS_MAX) {
		answer_fail(a, EX_USAGE, "a node cannot have more than %u pids",
		    PROXY_PIDS_MAX);
		return;
	}
	for (; cnt < c->list_cnt; cnt++) {
		if (num_u64(c->list[cnt], 1, INT32_MAX, &pid) == -1) {
			answer_fail(a, EX_USAGE, "\"%s\" is not a pid",
			    c->list[cnt]);
			break;
		}
		if ((other = node_of_process(n, (pid_t)pid, b)) != NULL) {
			answer_fail(a, EX_USAGE, "process %s is registered for "
			    "%s, and can be one node only", c->list[cnt],
			    other->name);
			break;
		}
		if (process_open((pid_t)pid, &procs[cnt]) == -1) {
			if (errno == ESRCH || errno == EINVAL ||
			    errno == ENOENT)	/* or only a thread */
				answer_fail(a, EX_UNAVAILABLE, "no process %s",
				    c->list[cnt]);
			else
				answer_fail(a, EX_OSERR, "process %s: %s",
				    c->list[cnt], strerror(errno));
			break;
		}
	}
	if (a->status != 0) {
		while (cnt-- > 0)
			close(procs[cnt].fd);
		return;
	}
	if (n->traffic->is_paused(n, b))
		fault_note_change(n);
	proxy_register(b->proxy, procs, cnt);
	answer_result(a, "pids=%zu", cnt);
	if ((unexamined = recognise(n, b, a)) > 0)
		answer_fail(a, EX_OSERR, "node %s: out of descriptors or "
		    "memory while looking up the processes of %zu connections; "
		    "repeat the command", b->name, unexamined);
	log_note(n, "node", "%s", c->rest);
	a->logged = true;		/* another run has other processes */
}

static void
node_addr(struct net *n, struct node *b, const struct netctl *c,
    struct answer *a)
{
	struct sockaddr_storage addr = { 0 };
	struct sockaddr_in *in = (struct sockaddr_in *)&addr;
	struct sockaddr_in6 *in6 = (struct sockaddr_in6 *)&addr;

	if (inet_pton(AF_INET, c->to, &in->sin_addr) == 1) {
		in->sin_family = AF_INET;
	} else if (inet_pton(AF_INET6, c->to, &in6->sin6_addr) == 1) {
		in6->sin6_family = AF_INET6;
		address_unmap(&addr);
	} else {
		answer_fail(a, EX_USAGE, "\"%s\" is not an IP "
		    "address", c->to);
		return;
	}
	for (size_t i = 1; i < n->nodes_cnt; i++)
		if (n->nodes[i] != b && memcmp(&n->nodes[i]->proxy->addr, &addr,
		    sizeof(addr)) == 0) {
			answer_fail(a, EX_USAGE, "%s is the address of %s, and "
			    "two nodes cannot share an address", c->to,
			    n->nodes[i]->name);
			return;
		}
	b->proxy->addr = addr;
	b->proxy->has_addr = true;
	if (in->sin_family == AF_INET ?
	    in->sin_addr.s_addr == htonl(INADDR_LOOPBACK) :
	    IN6_IS_ADDR_LOOPBACK(&in6->sin6_addr))
		log_note(n, "node", "callers that bind no source address come "
		    "from %s and count as %s", c->to, b->name);
	(void)recognise(n, b, a);	/* by its address, without a lookup */
}

static bool
address_ok(const char *text, struct address *address, struct answer *a)
{
	const char *hint = "";

	if (address_parse(text, address) == 0)
		return true;
	if (sock_tcp_named(text))
		hint = "; only the target may have a host name";
	else if (strlen(text) >= SOCK_ADDRESS_MAX)
		hint = "; use " SOCK_TCP_FORM;
	answer_fail(a, EX_USAGE, "\"%s\" is not an address, "
	    "such as tcp:127.0.0.1:7001 or unix:path%s", text, hint);
	return false;
}

/* Make a listening socket and log it with the port it got. */
static void
listen_to(struct net *n, struct link *l, struct node *shared,
    const struct netctl *c, const char *name, struct answer *a)
{
	struct address at = { 0 }, to = { 0 };
	bool same = strcmp(c->listen, c->to) == 0;	/* even if in use */
	struct listener *p;
	char text[NETCTL_LINE_MAX], line[3 * NETCTL_LINE_MAX];

	if (!address_ok(c->listen, &at, a) || !address_ok(c->to, &to, a))
		goto out;
	if (same || listener_create(n, l, shared, &at, &to, name, &p) == -1) {
		if (same || errno == EDEADLK)
			answer_fail(a, EX_USAGE, "%s would call itself: the "
			    "proxy cannot forward connections to an address at "
			    "which it listens", c->to);
		else
			answer_fail(a, EX_CANTCREAT, "%s: %s", c->listen,
			    strerror(errno));
		goto out;
	}
	listener_replace_older(n, p);
	(void)address_format(&p->listen, text, sizeof(text));
	answer_result(a, "listen=%s", text);
	if (l != NULL)
		(void)snprintf(line, sizeof(line), "link %s %s listen %s to "
		    "%s name %s", l->from->name, l->to->name, text, c->to,
		    name);
	else
		(void)snprintf(line, sizeof(line), "node %s listen %s to %s",
		    shared->name, text, c->to);
	log_verb(n, netctl_verb_name(c->verb), line, NULL, a->by);
	a->logged = true;
	return;
out:
	address_release(&at);
	address_release(&to);
}

static const struct listener *
port_named(const struct link *l, const char *name)
{
	const struct listener *p = l->proxy->listeners;

	while (p != NULL && strcmp(p->name, name) != 0)
		p = p->link_next;
	return p;
}

/* The name of a socket is free for the one that replaces it. */
static bool
name_taken(const struct link *l, const struct netctl *c)
{
	const struct listener *p = c->name != NULL ? port_named(l, c->name) :
	    NULL;

	return p != NULL && (p->listen.tcp ||
	    strncmp(c->listen, "unix:", 5) != 0 ||
	    strcmp(c->listen + 5, p->listen.path) != 0);
}

void
verb_link(struct net *n, const struct netctl *c, struct answer *a)
{
	struct node *from = node_find(n, c->a), *to = node_find(n, c->b);
	const char *kind = strncmp(c->listen, "tcp:", 4) == 0 ? "tcp" : "unix";
	char name[NETCTL_NAME_MAX + 1];
	struct link *l;

	if (from == NULL || to == NULL) {
		answer_fail(a, EX_NOINPUT, "no node \"%s\"",
		    from == NULL ? c->a : c->b);
		return;
	}
	if (from == to || from->index == NODE_UNKNOWN ||
	    to->index == NODE_UNKNOWN) {
		answer_fail(a, EX_USAGE, "there is no link from %s to %s",
		    c->a, c->b);
		return;
	}
	if ((l = link_get(n, from->index, to->index)) == NULL) {
		answer_fail(a, EX_OSERR, "%s", strerror(errno));
		return;
	}
	if (name_taken(l, c)) {
		answer_fail(a, EX_CANTCREAT, "link %s %s already has a socket "
		    "named %s", c->a, c->b, c->name);
		return;
	}
	(void)strlcpy(name, c->name != NULL ? c->name : kind, sizeof(name));
	for (unsigned int i = 2; c->name == NULL && port_named(l, name); i++)
		(void)snprintf(name, sizeof(name), "%s%u", kind, i);
	listen_to(n, l, NULL, c, name, a);
}

static void
log_made(struct net *n, const struct node *b, const char *by)
{
	char line[NETCTL_NAME_MAX + 8];

	(void)snprintf(line, sizeof(line), "node %s", b->name);
	log_verb(n, "node", line, NULL, by);
}

void
verb_node(struct net *n, const struct netctl *c, struct answer *a)
{
	struct node *b = node_find(n, c->a);
	bool fresh = b == NULL;

	if (node_make(n, c->a, &b) == -1 ||
	    (c->what == NETCTL_PLAIN && node_retry_sockets(n, b) == -1))
		answer_fail(a, EX_CANTCREAT, "node %s: %s", c->a,
		    errno == EMLINK ? "a net has at most 64 nodes" :
		    strerror(errno));
	/* It is there now, whatever becomes of the rest of the line. */
	if (fresh && b != NULL && (a->status != 0 || c->what != NETCTL_PLAIN))
		log_made(n, b, a->by);
	if (a->status != 0 || b == NULL)
		return;
	if (c->what == NETCTL_PID)
		node_pids(n, b, c, a);
	else if (c->what == NETCTL_ADDR)
		node_addr(n, b, c, a);
	else if (c->what == NETCTL_LISTEN)
		listen_to(n, NULL, b, c, "listen", a);
}

struct framing {
	enum netctl_frame frame;
	uint64_t links, unframed;
};

static void
set_frame(struct net *n, struct link *l, void *arg)
{
	struct framing *fr = arg;

	fr->links++;
	if (l->frame == fr->frame)
		return;			/* message faults go on */
	l->frame = fr->frame;
	/* Message faults end on the connections that are in use. */
	for (int k = 0; k < FAULT_KINDS; k++)
		if ((FAULT_BIT(k) & FAULT_FRAMED) && l->fault[k].on)
			fault_note_change(n);
	for (struct flow *d = l->proxy->flows, *next; d != NULL; d = next) {
		next = d->next;
		if (flow_reframe(d) == -1) {
			(void)conn_reset(d->conn);	/* bytes are lost */
			continue;
		}
		flow_run_later(d);
		if (d->unframed && fr->frame != NETCTL_RAW &&
		    d->conn->counted != n->verbs) {
			d->conn->counted = n->verbs;
			fr->unframed++;
		}
	}
	if (fr->frame == NETCTL_RAW) {
		struct fault_hits h = { 0 };

		fault_lift(n, l, FAULT_FRAMED, &h);
	}
}

void
verb_frame(struct net *n, const struct netctl *c, struct answer *a)
{
	struct framing fr = { .frame = c->frame };

	if (for_each_link(n, c->a, c->b, !c->oneway, a, set_frame, &fr) == -1)
		return;
	answer_result(a, "links=%" PRIu64, fr.links);
	if (fr.unframed > 0)
		answer_result(a, "unframed=%" PRIu64, fr.unframed);
}

void
verb_socket(struct net *n, const struct netctl *c, struct answer *a)
{
	if (net_declare_socket(n, c->name) == -1)
		answer_fail(a, EX_CANTCREAT, "socket %s: %s", c->name,
		    errno == EMLINK ? "a net has at most 64 names of "
		    "sockets" : strerror(errno));
}
