/* link_flows: the listeners and the flows of a link. */

#include "wire.h"

struct flow *
find_oldest_flow(struct link *link)
{
	struct flow *flow = link->proxy->flows;

	while (flow != NULL && flow->next != NULL)
		flow = flow->next;
	return flow;
}

size_t
link_count_missing_sockets(const struct link *link)
{
	size_t cnt = link->proxy->unmade.len / SOCKET_NAME_LEN;

	for (const struct listener *listener = link->proxy->listeners;
	    listener != NULL; listener = listener->link_next)
		cnt += !listener->listen.tcp &&
		    !owned_file_is_at(&listener->file, listener->listen.path);
	return cnt;
}

bool
link_is_fully_open(const struct net *net, const struct link *link)
{
	if (!link_is_unblocked(net, link))
		return false;
	for (const struct listener *listener = link->proxy->listeners;
	    listener != NULL; listener = listener->link_next)
		if (listener->cannot_listen)
			return false;
	return link_count_missing_sockets(link) == 0;
}

void
flow_attach(struct flow *flow, struct link *link)
{
	flow->link = link;
	flow->prev = NULL;
	if ((flow->next = link->proxy->flows) != NULL)
		flow->next->prev = flow;
	link->proxy->flows = flow;
	link->conns++;
	if (flow->side == 0)
		link->calls++;
}

void
flow_detach(struct flow *flow)
{
	if (flow->prev != NULL)
		flow->prev->next = flow->next;
	else
		flow->link->proxy->flows = flow->next;
	if (flow->next != NULL)
		flow->next->prev = flow->prev;
	flow->link->conns--;
	if (flow->side == 0)
		flow->link->calls--;
}

struct route
flow_route(const struct flow *flow)
{
	return (struct route){ flow->link, flow->conn->ordinal };
}
