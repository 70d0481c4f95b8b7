/* links: find the nodes and links of a net, and check if a link is blocked. */

#include <stdlib.h>
#include <string.h>

#include "model.h"

struct node *
node_find(struct net *net, const char *name)
{
	for (size_t i = 0; i < net->nodes_cnt; i++)
		if (strcmp(net->nodes[i]->name, name) == 0)
			return net->nodes[i];
	return NULL;
}

struct link *
link_ensure(struct net *net, unsigned int from, unsigned int to)
{
	struct link **slot = &net->links[from][to], *l;

	if (*slot != NULL)
		return *slot;
	if (timers_reserve(&net->loop, LINK_TIMERS) == -1)
		return NULL;
	if ((l = calloc(1, sizeof(*l))) == NULL) {
		timers_unreserve(&net->loop, LINK_TIMERS);
		return NULL;
	}
	l->from = net->nodes[from];
	l->to = net->nodes[to];
	if (net->traffic->open_link != NULL &&
	    net->traffic->open_link(l) == -1) {
		timers_unreserve(&net->loop, LINK_TIMERS);
		free(l);
		return NULL;
	}
	*slot = l;
	return l;
}

bool
link_has_block(const struct link *link, enum netctl_mode min_mode,
    bool entirely)
{
	const struct fault *fault;

	for (int kind = 0; link != NULL && kind < FAULT_CONNECT; kind++) {
		fault = &link->fault[kind];
		if (fault->on && fault->mode >= min_mode && (entirely ?
		    fault->p >= 1 && fault->count == 0 : fault->p > 0))
			return true;
	}
	return false;
}

bool
link_is_blocked(const struct net *net, const struct link *link)
{
	return link_has_block(link, NETCTL_MODE_HOLD, true) ||
	    link_has_block(net->links[link->to->index][link->from->index],
	    NETCTL_MODE_RESET, true);
}

bool
link_is_unblocked(const struct net *net, const struct link *link)
{
	const struct link *back =
	    net->links[link->to->index][link->from->index];
	const struct fault *connect = &link->fault[FAULT_CONNECT];

	if (connect->on && connect->p > 0)
		return false;
	return !link_has_block(link, NETCTL_MODE_HOLD, false) &&
	    !link_has_block(back, NETCTL_MODE_RESET, false);
}
