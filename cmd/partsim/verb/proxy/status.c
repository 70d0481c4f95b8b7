/* status: the proxy's part of the verb status, and the verb peers. */

#include "inside.h"
#include "cmd/partsim/verb/supervised_servers.h"

struct link_health
proxy_get_link_health(const struct net *net, const struct link *link)
{
	struct link_health health = { .open = link_is_fully_open(net, link),
	    .missing = link_count_missing_sockets(link) };

	for (const struct flow *flow = link->proxy->flows; flow != NULL;
	    flow = flow->next)
		if (flow_is_held(flow))
			health.held += flow_pending_bytes(flow);
	return health;
}

/* List a target that the last connection attempt did not reach. */
static void
add_unreachable_target(struct fields *line, const struct listener *listener)
{
	char text[NETCTL_LINE_MAX];	/* Any address fits into this. */

	(void)address_format(&listener->to, text, sizeof(text));
	fields_add_item(line, text);
}

void
proxy_list_down_targets(const struct link *link, struct fields *line)
{
	const struct listener *listener;

	fields_open_list(line, "down");
	for (listener = link->proxy->listeners; listener != NULL;
	    listener = listener->link_next)
		if (listener->down != 0)
			add_unreachable_target(line, listener);
	fields_close_list(line);
}

/* A shared listener belongs to no link, so it gets its own line. */
static void
describe_shared_listeners(const struct net *net, struct fields *line)
{
	for (const struct listener *listener = net->proxy->listeners;
	    listener != NULL; listener = listener->next) {
		if (listener->link != NULL || listener->down == 0)
			continue;
		fields_begin_subject(line, "node", listener->node->name);
		fields_open_list(line, "down");
		add_unreachable_target(line, listener);
		fields_close_list(line);
		fields_end(line);
	}
}

void
proxy_describe_nodes(struct net *net, struct fields *line)
{
	for (size_t i = 1; i < net->nodes_cnt; i++) {
		const struct node *node = net->nodes[i];

		for (size_t k = 0; k < node->proxy->procs_cnt; k++) {
			const struct process *process = &node->proxy->procs[k];
			bool lives = proxy_count_living(process) > 0;

			fields_begin_subject(line, "node", node->name);
			fields_add_number(line, "pid", process->pid);
			fields_add_bool(line, "paused",
			    lives && process->paused);
			fields_add_flag(line, "ended", !lives);
			if (node->servers_cnt > 0)
				servers_describe(net, node, line);
			fields_end(line);
		}
	}
	describe_shared_listeners(net, line);
}

void
verb_peers(struct net *net, const struct netctl *command, struct answer *answer)
{
	bool named[NETCTL_NODES_MAX + 1];
	char text[NETCTL_LINE_MAX];	/* Any address fits into this. */

	if (node_set_parse(net, command->a != NULL ? command->a : "all", named,
	    answer) == -1)
		return;
	for (size_t i = 1; i < net->nodes_cnt; i++)
		for (size_t j = 1; named[i] && j < net->nodes_cnt; j++) {
			const struct link *link = net->links[i][j];

			if (link == NULL)
				continue;
			for (const struct listener *listener =
			    link->proxy->listeners; listener != NULL;
			    listener = listener->link_next) {
				(void)address_format(&listener->listen, text,
				    sizeof(text));
				answer_add_line(answer, "%s %s %s %s",
				    net->nodes[i]->name, net->nodes[j]->name,
				    text, listener->name[0] != '\0' ?
				    listener->name : "raft");
			}
		}
	for (const struct listener *listener = net->proxy->listeners;
	    listener != NULL; listener = listener->next)
		if (listener->link == NULL) {
			(void)address_format(&listener->listen, text,
			    sizeof(text));
			answer_add_line(answer, "all %s %s shared",
			    listener->node->name, text);
		}
}
