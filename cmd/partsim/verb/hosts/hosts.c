/* hosts: the operations of model/traffic.h for packets. */

#include "hosts.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "cmd/partsim/host/supervisor_protocol.h"
#include "cmd/partsim/packet/packet.h"
#include "cmd/partsim/verb/supervised_servers.h"
#include "lib/base/exits.h"

static struct node *
add_node(struct net *net, const char *name, struct host_error *error)
{
	struct node *node = calloc(1, sizeof(*node));

	if (node == NULL) {
		(void)host_fail(error, "make a host");
		return NULL;
	}
	if (host_add(net->hosts, net->ctl->dir, name, error) == -1) {
		free(node);
		return NULL;
	}
	(void)strlcpy(node->name, name, sizeof(node->name));
	node->index = (unsigned int)net->nodes_cnt;
	net->nodes[net->nodes_cnt++] = node;
	return node;
}

static int
link_to_all(struct net *net, const struct node *node)
{
	for (unsigned int other = 0; other < net->nodes_cnt; other++) {
		if (other == node->index)
			continue;
		if (link_ensure(net, other, node->index) == NULL ||
		    link_ensure(net, node->index, other) == NULL)
			return -1;
	}
	return 0;
}

static void
declare_node(struct net *net, const struct netctl *command,
    struct answer *answer)
{
	const struct node *node = node_find(net, command->a);
	struct host_error error;

	if (node == NULL && net->nodes_cnt > NETCTL_NODES_MAX) {
		answer_fail(answer, EX_CANTCREAT,
		    "node %s: a net has at most 64 nodes", command->a);
		return;
	}
	if (node == NULL)
		node = add_node(net, command->a, &error);
	if (node == NULL)
		answer_fail(answer, error.status, "node %s: %s", command->a,
		    error.text);
	else if (link_to_all(net, node) == -1)
		answer_fail(answer, EX_OSERR, "node %s: %s", command->a,
		    strerror(errno));
	else
		answer_result(answer, "addr=%s", host_address(node->index));
}

static void
list_peers(struct net *net, const struct netctl *command, struct answer *answer)
{
	bool named[NETCTL_NODES_MAX + 1];

	if (node_set_parse(net, command->a != NULL ? command->a : "all", named,
	    answer) == -1)
		return;
	for (unsigned int from = 1; from < net->nodes_cnt; from++)
		for (unsigned int to = 1; to < net->nodes_cnt; to++)
			if (named[from] && net->links[from][to] != NULL)
				answer_add_line(answer, "%s %s %s host",
				    net->nodes[from]->name,
				    net->nodes[to]->name, host_address(to));
}

/* Return a word of the line that only the proxy supports, or NULL. */
static const char *
find_proxy_only_word(const struct netctl *command)
{
	const struct netctl_row *row = &netctl_table[command->verb];

	if (row->flags & NETCTL_NEEDS_PROXY)
		return row->name;
	if (command->what == NETCTL_PID)
		return "pid";
	if (command->what == NETCTL_ADDR)
		return "addr";
	if (command->what == NETCTL_LISTEN)
		return "listen";
	if (command->what == NETCTL_CONNS)
		return "conns";
	if (command->faults == NETCTL_CHAOS_RESET)
		return "reset";
	if (command->mode >= NETCTL_MODE_RESET)
		return netctl_mode_name(command->mode);
	if (command->connect)
		return "connect";
	/*
	 * For loss, dup and reorder, p and count select packets.  For all other
	 * verbs they select connections.
	 */
	if (row->operands == OPERANDS_PAIR_AND_PROBABILITY)
		return NULL;
	if (command->p < 1)
		return "p";
	if (command->count > 0)
		return "count";
	return NULL;
}

static void
refuse_proxy_only_line(const struct netctl *command, struct answer *answer)
{
	const char *word = find_proxy_only_word(command);

	if (word != NULL)
		answer_fail(answer, EX_CONFIG,
		    "\"%s\" needs the proxy: it acts on "
		    "connections, so start the net without --hosts", word);
}

static size_t
count_processes(const struct net *net, const struct node *node)
{
	return (size_t)host_signal(net->hosts, node->index, 0);
}

static bool
is_paused(const struct net *net, const struct node *node)
{
	return host_is_paused(net->hosts, node->index);
}

static void
reapply_pause(struct net *net, const struct node *node)
{
	if (is_paused(net, node))
		(void)host_signal(net->hosts, node->index, SIGSTOP);
}

static int
signal_node(struct net *net, struct node *node, int sig, struct answer *answer)
{
	bool changes = sig != SIGCONT || is_paused(net, node);
	int sent;

	(void)answer;
	sent = host_signal(net->hosts, node->index, sig);
	if (sent > 0 && changes)
		fault_note_change(net);
	return sent;
}

/*
 * The servers are restarted next, so reconnect a host that a power cut
 * silenced.
 */
static int
await_kill_and_reconnect(struct net *net, const struct node *node)
{
	if (host_await_kill(net->hosts, node->index) == -1)
		return -1;
	return host_go_online(net->hosts, node->index);
}

static int
check_port_listening(struct net *net, const struct node *node, int port,
    struct answer *answer)
{
	int found = host_find_listener(net->hosts, node->index, port);
	const char *output;

	if (found == -1)
		answer_fail(answer, EX_OSERR, "%s: %s", node->name,
		    strerror(errno));
	if (found != 0)
		return found;
	output = servers_find_exited_log(net, node);
	if (output == NULL)
		return 0;
	answer_fail(answer, EX_UNAVAILABLE,
	    "%s will not listen on port %d: its " "server has exited; see %s",
	    node->name, port, output);
	return -1;
}

static void
fail_no_process(const struct node *node, struct answer *answer)
{
	answer_fail(answer, EX_UNAVAILABLE, "no process runs on %s",
	    node != NULL ? node->name : "any host");
}

static struct link_health
get_link_health(const struct net *net, const struct link *link)
{
	struct link_health health = { .open = link_is_unblocked(net, link) };

	if (link->faults & FAULT_BLOCKS)
		health.held = packets_count_queued(link);
	return health;
}

static void
add_link_status(const struct link *link, struct fields *line)
{
	fields_open_list(line, "down");
	fields_close_list(line);
	fields_add_number(line, "packets", link->packets);
}

static void
add_nodes_status(struct net *net, struct fields *line)
{
	for (unsigned int i = 1; i < net->nodes_cnt; i++) {
		fields_begin_subject(line, "node", net->nodes[i]->name);
		fields_add_number(line, "pid", host_init_pid(net->hosts, i));
		fields_add_bool(line, "paused", host_is_paused(net->hosts, i));
		fields_add_flag(line, "ended", false);
		fields_add_text(line, "addr", host_address(i));
		servers_describe(net, net->nodes[i], line);
		if (net->nodes[i]->has_disk)
			fields_add_number(line, "syncs",
			    host_count_syncs(net->hosts, i));
		if (net->nodes[i]->is_strict)
			fields_add_flag(line, "strict", true);
		/* The fields of a line of text cannot contain spaces. */
		if (line->json && net->nodes[i]->undone[0] != '\0')
			fields_add_text(line, "undone", net->nodes[i]->undone);
		fields_end(line);
	}
}

static void
close_hosts(struct net *net)
{
	hosts_close(net->hosts);
	servers_close(net);
	packets_close(net);
}

static const struct traffic operations = {
	.handlers = {
		[NETCTL_NODE] = declare_node,
		[NETCTL_PEERS] = list_peers,
		[NETCTL_POWERCUT] = verb_powercut,
		[NETCTL_SYNC] = verb_sync,
	},
	.chaos_left_out = NETCTL_CHAOS_RESET,
	.check_line = refuse_proxy_only_line,
	.close = close_hosts,
	.set_fault = packets_set_fault,
	.lift_faults = packets_lift_faults,
	.signal_node = signal_node,
	.count_processes = count_processes,
	.is_paused = is_paused,
	.pause_again = reapply_pause,
	.fail_no_process = fail_no_process,
	.examine_link = get_link_health,
	.describe_link = add_link_status,
	.describe_nodes = add_nodes_status,
	.add_disk = power_add_disk,
	.await_kill = await_kill_and_reconnect,
	.find_port = check_port_listening,
	.count_direct = bypass_count_connections,
	.report_bypass = bypass_report,
	.count_overflow = packets_count_overflow,
};

int
hosts_attach(struct net *net, const char *const *private, FILE *pcap,
    struct host_error *error)
{
	int taps[HOST_TAPS];

	net->traffic = &operations;
	if (hosts_open(&net->hosts, private, taps, error) == -1)
		return -1;
	if (packets_open(net, taps, pcap) == -1)
		return host_fail(error, "allocate the packet buffers");
	if (add_node(net, "?", error) == NULL)
		return -1;
	if (servers_listen(net, SUPERVISOR_HOSTS_SOCKET) == -1)
		return host_fail(error, "make the socket for partsim start");
	return 0;
}
