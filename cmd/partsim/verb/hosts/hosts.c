/* hosts: the operations of model/traffic.h for packets. */

#include "hosts.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "cmd/partsim/host/supervisor_protocol.h"
#include "cmd/partsim/packet/packet.h"
#include "cmd/partsim/verb/servers.h"
#include "lib/base/exits.h"

static struct node *
add_node(struct net *n, const char *name, struct host_error *error)
{
	struct node *node = calloc(1, sizeof(*node));

	if (node == NULL) {
		(void)host_fail(error, "make a host");
		return NULL;
	}
	if (host_add(n->hosts, n->ctl->dir, name, error) == -1) {
		free(node);
		return NULL;
	}
	(void)strlcpy(node->name, name, sizeof(node->name));
	node->index = (unsigned int)n->nodes_cnt;
	n->nodes[n->nodes_cnt++] = node;
	return node;
}

static int
link_to_all(struct net *n, const struct node *node)
{
	for (unsigned int other = 0; other < n->nodes_cnt; other++) {
		if (other == node->index)
			continue;
		if (link_get(n, other, node->index) == NULL ||
		    link_get(n, node->index, other) == NULL)
			return -1;
	}
	return 0;
}

static void
declare_node(struct net *n, const struct netctl *c, struct answer *a)
{
	const struct node *node = node_find(n, c->a);
	struct host_error error;

	if (node == NULL && n->nodes_cnt > NETCTL_NODES_MAX) {
		answer_fail(a, EX_CANTCREAT,
		    "node %s: a net has at most 64 nodes", c->a);
		return;
	}
	if (node == NULL)
		node = add_node(n, c->a, &error);
	if (node == NULL)
		answer_fail(a, error.status, "node %s: %s", c->a, error.text);
	else if (link_to_all(n, node) == -1)
		answer_fail(a, EX_OSERR, "node %s: %s", c->a, strerror(errno));
	else
		answer_result(a, "addr=%s", host_address(node->index));
}

static void
list_peers(struct net *n, const struct netctl *c, struct answer *a)
{
	bool named[NETCTL_NODES_MAX + 1];

	if (node_set_parse(n, c->a != NULL ? c->a : "all", named, a) == -1)
		return;
	for (unsigned int from = 1; from < n->nodes_cnt; from++)
		for (unsigned int to = 1; to < n->nodes_cnt; to++)
			if (named[from] && n->links[from][to] != NULL)
				answer_add_line(a, "%s %s %s host",
				    n->nodes[from]->name, n->nodes[to]->name,
				    host_address(to));
}

/* Return the word of the line that needs streams, or NULL. */
static const char *
find_proxy_word(const struct netctl *c)
{
	const struct netctl_row *row = &netctl_table[c->verb];

	if (row->flags & NETCTL_NEEDS_PROXY)
		return row->name;
	if (c->what == NETCTL_PID)
		return "pid";
	if (c->what == NETCTL_ADDR)
		return "addr";
	if (c->what == NETCTL_LISTEN)
		return "listen";
	if (c->what == NETCTL_CONNS)
		return "conns";
	if (c->faults == NETCTL_CHAOS_RESET)
		return "reset";
	if (c->mode >= NETCTL_MODE_RESET)
		return netctl_mode_name(c->mode);
	if (c->connect)
		return "connect";
	/* These verbs choose among packets, all others among connections. */
	if (row->operands == OPERANDS_PAIR_AND_PROBABILITY)
		return NULL;
	if (c->p < 1)
		return "p";
	if (c->count > 0)
		return "count";
	return NULL;
}

static void
check_line(const struct netctl *c, struct answer *a)
{
	const char *word = find_proxy_word(c);

	if (word != NULL)
		answer_fail(a, EX_CONFIG, "\"%s\" needs the proxy: it acts on "
		    "connections, so start the net without --hosts", word);
}

static size_t
count_processes(const struct net *n, const struct node *node)
{
	return (size_t)host_signal(n->hosts, node->index, 0);
}

static bool
is_paused(const struct net *n, const struct node *node)
{
	return host_is_paused(n->hosts, node->index);
}

static void
pause_again(struct net *n, const struct node *node)
{
	if (is_paused(n, node))
		(void)host_signal(n->hosts, node->index, SIGSTOP);
}

static int
signal_node(struct net *n, struct node *node, int sig, struct answer *a)
{
	bool changes = sig != SIGCONT || is_paused(n, node);
	int sent;

	(void)a;
	sent = host_signal(n->hosts, node->index, sig);
	if (sent > 0 && changes)
		fault_note_change(n);
	return sent;
}

/* The servers run next, so a host that has lost its power returns here. */
static int
await_kill(struct net *n, const struct node *node)
{
	if (host_await_kill(n->hosts, node->index) == -1)
		return -1;
	return host_end_silence(n->hosts, node->index);
}

static int
find_port(struct net *n, const struct node *node, int port, struct answer *a)
{
	int found = host_find_listener(n->hosts, node->index, port);
	const char *output;

	if (found == -1)
		answer_fail(a, EX_OSERR, "%s: %s", node->name, strerror(errno));
	if (found != 0)
		return found;
	output = servers_find_exited(n, node);
	if (output == NULL)
		return 0;
	answer_fail(a, EX_UNAVAILABLE, "%s will not listen on port %d: its "
	    "server has exited; see %s", node->name, port, output);
	return -1;
}

static void
fail_no_process(const struct node *node, struct answer *a)
{
	answer_fail(a, EX_UNAVAILABLE, "no process runs on %s",
	    node != NULL ? node->name : "any host");
}

static struct link_health
examine_link(const struct net *n, const struct link *l)
{
	struct link_health health = { .open = link_is_unblocked(n, l) };

	if (l->faults & FAULT_BLOCKS)
		health.held = packets_count_queued(l);
	return health;
}

static void
describe_link(const struct link *l, struct fields *line)
{
	fields_open_list(line, "down");
	fields_close_list(line);
	fields_add_number(line, "packets", l->packets);
}

static void
describe_nodes(struct net *n, struct fields *line)
{
	for (unsigned int i = 1; i < n->nodes_cnt; i++) {
		fields_begin_about(line, "node", n->nodes[i]->name);
		fields_add_number(line, "pid", host_pid(n->hosts, i));
		fields_add_bool(line, "paused", host_is_paused(n->hosts, i));
		fields_add_flag(line, "ended", false);
		fields_add_text(line, "addr", host_address(i));
		servers_describe(n, n->nodes[i], line);
		if (n->nodes[i]->has_disk)
			fields_add_number(line, "syncs",
			    host_count_syncs(n->hosts, i));
		if (n->nodes[i]->is_strict)
			fields_add_flag(line, "strict", true);
		/* The fields of a line of text cannot contain spaces. */
		if (line->json && n->nodes[i]->undone[0] != '\0')
			fields_add_text(line, "undone", n->nodes[i]->undone);
		fields_end(line);
	}
}

static void
close_hosts(struct net *n)
{
	hosts_close(n->hosts);
	servers_close(n);
	packets_close(n);
}

static const struct traffic operations = {
	.handlers = {
		[NETCTL_NODE] = declare_node,
		[NETCTL_PEERS] = list_peers,
		[NETCTL_POWERCUT] = verb_powercut,
		[NETCTL_SYNC] = verb_sync,
	},
	.chaos_left_out = NETCTL_CHAOS_RESET,
	.check_line = check_line,
	.close = close_hosts,
	.set_fault = packets_set_fault,
	.lift_faults = packets_lift_faults,
	.signal_node = signal_node,
	.count_processes = count_processes,
	.is_paused = is_paused,
	.pause_again = pause_again,
	.fail_no_process = fail_no_process,
	.examine_link = examine_link,
	.describe_link = describe_link,
	.describe_nodes = describe_nodes,
	.add_disk = power_add_disk,
	.await_kill = await_kill,
	.find_port = find_port,
	.count_direct = bypass_count_connections,
	.report_bypass = bypass_report,
	.count_overflow = packets_count_overflow,
};

int
hosts_attach(struct net *n, const char *const *private, FILE *pcap,
    struct host_error *error)
{
	int taps[HOST_TAPS];

	n->traffic = &operations;
	if (hosts_open(&n->hosts, private, taps, error) == -1)
		return -1;
	if (packets_open(n, taps, pcap) == -1)
		return host_fail(error, "allocate the packet buffers");
	if (add_node(n, "?", error) == NULL)
		return -1;
	if (servers_open(n, SUPERVISOR_HOSTS_SOCKET) == -1)
		return host_fail(error, "make the socket for partsim start");
	return 0;
}
