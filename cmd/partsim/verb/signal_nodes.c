/* signal_nodes: the verbs pause, resume, kill and restart. */

#include <signal.h>
#include <string.h>

#include "supervised_servers.h"
#include "lib/base/exits.h"

int
node_signal(struct net *net, struct node *node, int sig, struct answer *answer)
{
	node->chaos_paused = false;
	if (sig == SIGKILL) {
		node->chaos_killed = false;
		servers_expect_kill(net, node);
	}
	return net->traffic->signal_node(net, node, sig, answer);
}

/* No node may see the death of another, and take over from it. */
static void
stop_before_killing(struct net *net, const bool *victims)
{
	for (size_t i = 1; i < net->nodes_cnt; i++)
		if (victims[i] && net->traffic->prepare_kill != NULL)
			net->traffic->prepare_kill(net->nodes[i]);
}

/* Wait for the killed servers.  Call this after signalling all nodes. */
static void
wait_for_killed_servers(struct net *net, const bool *killed)
{
	for (size_t i = 1; i < net->nodes_cnt; i++)
		if (killed[i] && net->traffic->finish_kill != NULL)
			net->traffic->finish_kill(net->nodes[i]);
}

static int
choose_signal(enum netctl_verb verb)
{
	if (verb == NETCTL_PAUSE)
		return SIGSTOP;
	if (verb == NETCTL_RESUME)
		return SIGCONT;
	return SIGKILL;
}

/* A failure on one node does not keep the others from being signalled. */
void
verb_signal(struct net *net, const struct netctl *command,
    struct answer *answer)
{
	int sig = choose_signal(command->verb);
	bool selected[NETCTL_NODES_MAX + 1],
	    named = strcmp(command->a, "all") != 0;
	int sent = 0, signalled;

	if (node_set_parse(net, command->a, selected, answer) == -1)
		return;
	if (sig == SIGKILL)
		stop_before_killing(net, selected);
	for (size_t i = 1; i < net->nodes_cnt; i++) {
		if (!selected[i])
			continue;
		signalled = node_signal(net, net->nodes[i], sig, answer);
		sent += signalled;
		if (signalled == 0 && named && answer->status == 0)
			net->traffic->fail_no_process(net->nodes[i], answer);
	}
	if (sig == SIGKILL)
		wait_for_killed_servers(net, selected);
	if (sent == 0 && answer->status == 0)
		net->traffic->fail_no_process(NULL, answer);
	answer_result(answer, "processes=%d", sent);
	if (sent > 0)
		answer_log_as_comment(net, command, answer);
}

/* Find the nodes to restart.  "all" leaves out those without a server. */
static int
select_nodes_to_restart(struct net *net, const struct netctl *command,
    bool *named, struct answer *answer)
{
	const char *lacking = "any node";

	if (node_set_parse(net, command->a, named, answer) == -1)
		return -1;
	for (size_t i = 0; i < net->nodes_cnt; i++) {
		if (!named[i])
			continue;
		if (net->nodes[i]->servers_cnt > 0) {
			lacking = NULL;
		} else if (strcmp(command->a, "all") == 0) {
			named[i] = false;
		} else {
			lacking = net->nodes[i]->name;
			break;
		}
	}
	if (lacking == NULL)
		return 0;
	answer_fail(answer, EX_UNAVAILABLE, "no server was started on %s; use: "
	    "partsim start NODE COMMAND", lacking);
	return -1;
}

void
verb_restart(struct net *net, const struct netctl *command,
    struct answer *answer)
{
	bool named[NETCTL_NODES_MAX + 1];
	int killed = 0, started = 0;

	if (select_nodes_to_restart(net, command, named, answer) == -1)
		return;
	stop_before_killing(net, named);
	for (size_t i = 0; i < net->nodes_cnt; i++)
		if (named[i])
			killed += node_signal(net, net->nodes[i], SIGKILL,
			    answer);
	wait_for_killed_servers(net, named);
	for (size_t i = 0; i < net->nodes_cnt; i++)
		if (named[i])
			started += servers_restart(net, net->nodes[i], answer);
	fault_note_change(net);
	answer_result(answer, "processes=%d servers=%d", killed, started);
	answer_log_as_comment(net, command, answer);
}
