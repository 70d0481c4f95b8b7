/* status: the proxy's part of the verb status, and the verb peers. */

#include "cmd/partsim/verb/servers.h"
#include "inside.h"

struct link_health
proxy_examine_link(const struct net *n, const struct link *l)
{
	struct link_health health = { .open = link_is_open_to_all(n, l),
	    .missing = link_count_missing_sockets(l) };

	for (const struct flow *d = l->proxy->flows; d != NULL; d = d->next)
		if (flow_is_held(d))
			health.held += flow_len(d);
	return health;
}

/* A destination that did not answer the last call. */
static void
add_down(struct fields *line, const struct listener *listener)
{
	char text[NETCTL_LINE_MAX];	/* no address is longer */

	(void)address_format(&listener->to, text, sizeof(text));
	fields_add_item(line, text);
}

void
proxy_describe_link(const struct link *l, struct fields *line)
{
	const struct listener *listener;

	fields_open_list(line, "down");
	for (listener = l->proxy->listeners; listener != NULL;
	    listener = listener->link_next)
		if (listener->down != 0)
			add_down(line, listener);
	fields_close_list(line);
}

/* Shared listeners are on no single link. */
static void
describe_shared(const struct net *n, struct fields *line)
{
	for (const struct listener *p = n->proxy->listeners; p != NULL;
	    p = p->next) {
		if (p->link != NULL || p->down == 0)
			continue;
		fields_begin_about(line, "node", p->node->name);
		fields_open_list(line, "down");
		add_down(line, p);
		fields_close_list(line);
		fields_end(line);
	}
}

void
proxy_describe_nodes(struct net *n, struct fields *line)
{
	for (size_t i = 1; i < n->nodes_cnt; i++) {
		const struct node *node = n->nodes[i];

		for (size_t k = 0; k < node->proxy->procs_cnt; k++) {
			const struct process *process = &node->proxy->procs[k];
			bool lives = proxy_count_living(process) > 0;

			fields_begin_about(line, "node", node->name);
			fields_add_number(line, "pid", process->pid);
			fields_add_bool(line, "paused",
			    lives && process->paused);
			fields_add_flag(line, "ended", !lives);
			if (node->servers_cnt > 0)
				servers_describe(n, node, line);
			fields_end(line);
		}
	}
	describe_shared(n, line);
}

void
verb_peers(struct net *n, const struct netctl *c, struct answer *a)
{
	bool in[NETCTL_NODES_MAX + 1];
	char text[NETCTL_LINE_MAX];	/* no address is longer */

	if (node_set_parse(n, c->a != NULL ? c->a : "all", in, a) == -1)
		return;
	for (size_t i = 1; i < n->nodes_cnt; i++)
		for (size_t j = 1; in[i] && j < n->nodes_cnt; j++) {
			const struct link *l = n->links[i][j];

			if (l == NULL)
				continue;
			for (const struct listener *p = l->proxy->listeners;
			    p != NULL; p = p->link_next) {
				(void)address_format(&p->listen, text,
				    sizeof(text));
				answer_add_line(a, "%s %s %s %s",
				    n->nodes[i]->name, n->nodes[j]->name, text,
				    p->name[0] != '\0' ? p->name : "raft");
			}
		}
	for (const struct listener *p = n->proxy->listeners; p != NULL;
	    p = p->next)
		if (p->link == NULL) {
			(void)address_format(&p->listen, text, sizeof(text));
			answer_add_line(a, "all %s %s shared", p->node->name,
			    text);
		}
}
