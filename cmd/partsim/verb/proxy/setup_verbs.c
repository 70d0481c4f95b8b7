/*
 * setup_verbs: the verbs node, link, socket and frame, which set up the proxy.
 */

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
has_any_fault(const struct conn *conn)
{
	return conn->flow[0].hit != 0 || conn->flow[1].hit != 0;
}

static bool
has_lost_framing(const struct flow *flow)
{
	return flow->unframed && flow->link->frame != NETCTL_RAW;
}

/*
 * Move the open connections that turn out to come from this node to its links,
 * and count them in the answer.  Return the number of connections whose caller
 * could not be looked up.
 */
static size_t
reassign_connections(struct net *net, const struct node *node,
    struct answer *answer)
{
	struct conn *conn, *next;
	struct link *link;
	bool was_hit;
	int caller;
	size_t cnt = 0, unframed = 0, unexamined = 0;

	for (conn = net->proxy->conns; conn != NULL; conn = next) {
		next = conn->next;
		if (conn->lingers || conn->listener->link != NULL ||
		    conn->link->from == node)
			continue;
		caller = identify_caller(net, conn->end[0].fd,
		    conn->end[0].local, NULL);
		unexamined += caller == -1;
		if (caller != (int)node->index || (link = link_ensure(net,
		    (unsigned int)caller, conn->link->to->index)) == NULL)
			continue;
		was_hit = has_any_fault(conn);
		conn_move_to_link(conn, link);
		if (was_hit || has_any_fault(conn))
			fault_note_change(net);
		cnt++;
		if (!has_lost_framing(&conn->flow[0]) &&
		    !has_lost_framing(&conn->flow[1]))
			continue;
		unframed++;
		log_note(net, "unframed",
		    "%s %s conn %" PRIu64 " was recognised "
		    "in mid-stream: its messages cannot be told apart",
		    node->name, link->to->name, conn->ordinal);
	}
	answer_result(answer, "joined=%zu", cnt);
	if (unframed > 0)
		answer_result(answer, "unframed=%zu", unframed);
	return unexamined;
}

/* Return another node for which the process is registered, or NULL. */
static const struct node *
other_node_with_pid(const struct net *net, pid_t pid, const struct node *except)
{
	const struct node *node;

	for (size_t i = 1; i < net->nodes_cnt; i++) {
		node = net->nodes[i];
		for (size_t k = 0; node != except && k < node->proxy->procs_cnt;
		    k++)
			if (node->proxy->procs[k].pid == pid &&
			    process_is_alive(&node->proxy->procs[k]))
				return node;
	}
	return NULL;
}

static void
register_pids(struct net *net, struct node *node, const struct netctl *command,
    struct answer *answer)
{
	struct process procs[PROXY_PIDS_MAX];
	const struct node *other;
	size_t cnt = 0, unexamined;
	uint64_t pid;

	if (command->list_cnt > PROXY_PIDS_MAX) {
		answer_fail(answer, EX_USAGE,
		    "a node cannot have more than %u pids", PROXY_PIDS_MAX);
		return;
	}
	for (; cnt < command->list_cnt; cnt++) {
		if (num_u64(command->list[cnt], 1, INT32_MAX, &pid) == -1) {
			answer_fail(answer, EX_USAGE, "\"%s\" is not a pid",
			    command->list[cnt]);
			break;
		}
		if ((other =
		    other_node_with_pid(net, (pid_t)pid, node)) != NULL) {
			answer_fail(answer, EX_USAGE,
			    "process %s is registered for "
			    "%s, and can be one node only", command->list[cnt],
			    other->name);
			break;
		}
		if (process_open((pid_t)pid, &procs[cnt]) == -1) {
			/* The pid may be that of a thread. */
			if (errno == ESRCH || errno == EINVAL ||
			    errno == ENOENT)
				answer_fail(answer, EX_UNAVAILABLE,
				    "no process %s", command->list[cnt]);
			else
				answer_fail(answer, EX_OSERR, "process %s: %s",
				    command->list[cnt], strerror(errno));
			break;
		}
	}
	if (answer->status != 0) {
		while (cnt-- > 0)
			close(procs[cnt].fd);
		return;
	}
	if (net->traffic->is_paused(net, node))
		fault_note_change(net);
	proxy_replace_pids(node->proxy, procs, cnt);
	answer_result(answer, "pids=%zu", cnt);
	if ((unexamined = reassign_connections(net, node, answer)) > 0)
		answer_fail(answer, EX_OSERR, "node %s: out of descriptors or "
		    "memory while looking up the processes of %zu connections; "
		    "repeat the command", node->name, unexamined);
	log_note(net, "node", "%s", command->rest);
	/* A replay has other pids, so the verb is logged only as a comment. */
	answer->logged = true;
}

static void
set_node_source_ip(struct net *net, struct node *node,
    const struct netctl *command, struct answer *answer)
{
	struct sockaddr_storage addr = { 0 };
	struct sockaddr_in *in = (struct sockaddr_in *)&addr;
	struct sockaddr_in6 *in6 = (struct sockaddr_in6 *)&addr;

	if (inet_pton(AF_INET, command->to, &in->sin_addr) == 1) {
		in->sin_family = AF_INET;
	} else if (inet_pton(AF_INET6, command->to, &in6->sin6_addr) == 1) {
		in6->sin6_family = AF_INET6;
		address_unmap_ipv4(&addr);
	} else {
		answer_fail(answer, EX_USAGE, "\"%s\" is not an IP "
		    "address", command->to);
		return;
	}
	for (size_t i = 1; i < net->nodes_cnt; i++)
		if (net->nodes[i] != node && memcmp(&net->nodes[i]->proxy->addr,
		    &addr, sizeof(addr)) == 0) {
			answer_fail(answer, EX_USAGE,
			    "%s is the address of %s, and "
			    "two nodes cannot share an address", command->to,
			    net->nodes[i]->name);
			return;
		}
	node->proxy->addr = addr;
	node->proxy->has_addr = true;
	if (in->sin_family == AF_INET ?
	    in->sin_addr.s_addr == htonl(INADDR_LOOPBACK) :
	    IN6_IS_ADDR_LOOPBACK(&in6->sin6_addr))
		log_note(net, "node",
		    "callers that bind no source address come "
		    "from %s and count as %s", command->to, node->name);
	/* Matching an address needs no lookup that could fail. */
	(void)reassign_connections(net, node, answer);
}

static bool
parse_address_or_fail(const char *text, struct address *address,
    struct answer *answer)
{
	const char *hint = "";

	if (address_parse(text, address) == 0)
		return true;
	if (sock_tcp_has_host_name(text))
		hint = "; only the target may have a host name";
	else if (strlen(text) >= SOCK_ADDRESS_MAX)
		hint = "; use " SOCK_TCP_FORM;
	answer_fail(answer, EX_USAGE, "\"%s\" is not an address, "
	    "such as tcp:127.0.0.1:7001 or unix:path%s", text, hint);
	return false;
}

/* Make a listening socket and log it with the port it got. */
static void
open_listener(struct net *net, struct link *link, struct node *shared,
    const struct netctl *command, const char *name, struct answer *answer)
{
	struct address at = { 0 }, to = { 0 };
	/* A loop to itself is reported even if the address is in use. */
	bool same = strcmp(command->listen, command->to) == 0;
	struct listener *listener;
	char text[NETCTL_LINE_MAX], line[3 * NETCTL_LINE_MAX];

	if (!parse_address_or_fail(command->listen, &at, answer) ||
	    !parse_address_or_fail(command->to, &to, answer))
		goto out;
	if (same || listener_create(net, link, shared, &at, &to, name,
	    &listener) == -1) {
		if (same || errno == EDEADLK)
			answer_fail(answer, EX_USAGE,
			    "%s would call itself: the "
			    "proxy cannot forward connections to an address at "
			    "which it listens", command->to);
		else
			answer_fail(answer, EX_CANTCREAT, "%s: %s",
			    command->listen, strerror(errno));
		goto out;
	}
	listener_replace_older(net, listener);
	(void)address_format(&listener->listen, text, sizeof(text));
	answer_result(answer, "listen=%s", text);
	if (link != NULL)
		(void)snprintf(line, sizeof(line),
		    "link %s %s listen %s to " "%s name %s", link->from->name,
		    link->to->name, text, command->to, name);
	else
		(void)snprintf(line, sizeof(line), "node %s listen %s to %s",
		    shared->name, text, command->to);
	log_verb(net, netctl_verb_name(command->verb), line, NULL, answer->by);
	answer->logged = true;
	return;
out:
	address_release(&at);
	address_release(&to);
}

static const struct listener *
find_listener_by_name(const struct link *link, const char *name)
{
	const struct listener *listener = link->proxy->listeners;

	while (listener != NULL && strcmp(listener->name, name) != 0)
		listener = listener->link_next;
	return listener;
}

/*
 * A new Unix socket at the same path may reuse the name of the one it replaces.
 */
static bool
is_name_taken(const struct link *link, const struct netctl *command)
{
	const struct listener *listener = command->name != NULL ?
	    find_listener_by_name(link, command->name) : NULL;

	return listener != NULL && (listener->listen.tcp ||
	    strncmp(command->listen, "unix:", 5) != 0 ||
	    strcmp(command->listen + 5, listener->listen.path) != 0);
}

void
verb_link(struct net *net, const struct netctl *command, struct answer *answer)
{
	struct node *from = node_find(net, command->a),
	    *to = node_find(net, command->b);
	const char *kind = strncmp(command->listen, "tcp:", 4) == 0 ? "tcp" :
	    "unix";
	char name[NETCTL_NAME_MAX + 1];
	struct link *link;

	if (from == NULL || to == NULL) {
		answer_fail(answer, EX_NOINPUT, "no node \"%s\"",
		    from == NULL ? command->a : command->b);
		return;
	}
	if (from == to || from->index == NODE_UNKNOWN ||
	    to->index == NODE_UNKNOWN) {
		answer_fail(answer, EX_USAGE, "there is no link from %s to %s",
		    command->a, command->b);
		return;
	}
	if ((link = link_ensure(net, from->index, to->index)) == NULL) {
		answer_fail(answer, EX_OSERR, "%s", strerror(errno));
		return;
	}
	if (is_name_taken(link, command)) {
		answer_fail(answer, EX_CANTCREAT,
		    "link %s %s already has a socket " "named %s", command->a,
		    command->b, command->name);
		return;
	}
	(void)strlcpy(name, command->name != NULL ? command->name : kind,
	    sizeof(name));
	for (unsigned int i = 2;
	    command->name == NULL && find_listener_by_name(link, name); i++)
		(void)snprintf(name, sizeof(name), "%s%u", kind, i);
	open_listener(net, link, NULL, command, name, answer);
}

static void
log_new_node(struct net *net, const struct node *node, const char *by)
{
	char line[NETCTL_NAME_MAX + 8];

	(void)snprintf(line, sizeof(line), "node %s", node->name);
	log_verb(net, "node", line, NULL, by);
}

void
verb_node(struct net *net, const struct netctl *command, struct answer *answer)
{
	struct node *node = node_find(net, command->a);
	bool is_new = node == NULL;

	if (node_make(net, command->a, &node) == -1 ||
	    (command->what == NETCTL_PLAIN &&
	    node_retry_sockets(net, node) == -1))
		answer_fail(answer, EX_CANTCREAT, "node %s: %s", command->a,
		    errno == EMLINK ? "a net has at most 64 nodes" :
		    strerror(errno));
	/* The node exists now, even if the rest of the line fails. */
	if (is_new && node != NULL &&
	    (answer->status != 0 || command->what != NETCTL_PLAIN))
		log_new_node(net, node, answer->by);
	if (answer->status != 0 || node == NULL)
		return;
	if (command->what == NETCTL_PID)
		register_pids(net, node, command, answer);
	else if (command->what == NETCTL_ADDR)
		set_node_source_ip(net, node, command, answer);
	else if (command->what == NETCTL_LISTEN)
		open_listener(net, NULL, node, command, "listen", answer);
}

struct framing {
	enum netctl_frame frame;
	uint64_t links, unframed;
};

static void
set_link_framing(struct net *net, struct link *link, void *arg)
{
	struct framing *framing = arg;

	framing->links++;
	if (link->frame == framing->frame)
		/* The faults on messages stay active. */
		return;
	link->frame = framing->frame;
	/* Message faults end on the connections that are in use. */
	for (int kind = 0; kind < FAULT_KINDS; kind++)
		if ((FAULT_BIT(kind) & FAULT_FRAMED) && link->fault[kind].on)
			fault_note_change(net);
	for (struct flow *flow = link->proxy->flows, *next; flow != NULL;
	    flow = next) {
		next = flow->next;
		if (flow_reset_framing(flow) == -1) {
			/* Some of the stream's bytes were lost. */
			(void)conn_reset(flow->conn);
			continue;
		}
		flow_run_later(flow);
		if (flow->unframed && framing->frame != NETCTL_RAW &&
		    flow->conn->counted != net->verbs) {
			flow->conn->counted = net->verbs;
			framing->unframed++;
		}
	}
	if (framing->frame == NETCTL_RAW) {
		struct fault_hits hits = { 0 };

		fault_lift(net, link, FAULT_FRAMED, &hits);
	}
}

void
verb_frame(struct net *net, const struct netctl *command, struct answer *answer)
{
	struct framing framing = { .frame = command->frame };

	if (for_each_link(net, command->a, command->b, !command->oneway, answer,
	    set_link_framing, &framing) == -1)
		return;
	answer_result(answer, "links=%" PRIu64, framing.links);
	if (framing.unframed > 0)
		answer_result(answer, "unframed=%" PRIu64, framing.unframed);
}

void
verb_socket(struct net *net, const struct netctl *command,
    struct answer *answer)
{
	if (net_declare_socket(net, command->name) == -1)
		answer_fail(answer, EX_CANTCREAT, "socket %s: %s",
		    command->name, errno == EMLINK ?
		    "a net has at most 64 names of " "sockets" :
		    strerror(errno));
}
