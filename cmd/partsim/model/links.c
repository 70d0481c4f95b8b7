/*
 * links: the nodes of a net and the links between them, found by name, by
 * number, and in sets.
 */

#include <stdlib.h>
#include <string.h>

#include "model.h"

struct node *
node_find(struct net *n, const char *name)
{
	for (size_t i = 0; i < n->nodes_cnt; i++)
		if (strcmp(n->nodes[i]->name, name) == 0)
			return n->nodes[i];
	return NULL;
}

struct link *
link_get(struct net *n, unsigned int from, unsigned int to)
{
	struct link **lp = &n->links[from][to], *l;

	if (*lp != NULL)
		return *lp;
	if (timers_reserve(&n->loop, LINK_TIMERS) == -1)
		return NULL;
	if ((l = calloc(1, sizeof(*l))) == NULL) {
		timers_release(&n->loop, LINK_TIMERS);
		return NULL;
	}
	l->from = n->nodes[from];
	l->to = n->nodes[to];
	if (n->traffic->open_link != NULL && n->traffic->open_link(l) == -1) {
		timers_release(&n->loop, LINK_TIMERS);
		free(l);
		return NULL;
	}
	*lp = l;
	return l;
}

bool
link_has_block(const struct link *l, enum netctl_mode least, bool all)
{
	const struct fault *f;

	for (int k = 0; l != NULL && k < FAULT_CONNECT; k++) {
		f = &l->fault[k];
		if (f->on && f->mode >= least && (all ? f->p >= 1 &&
		    f->count == 0 : f->p > 0))
			return true;
	}
	return false;
}

bool
link_is_blocked(const struct net *n, const struct link *l)
{
	return link_has_block(l, NETCTL_MODE_HOLD, true) || link_has_block(
	    n->links[l->to->index][l->from->index], NETCTL_MODE_RESET, true);
}

bool
link_is_unblocked(const struct net *n, const struct link *l)
{
	const struct link *back = n->links[l->to->index][l->from->index];
	const struct fault *connect = &l->fault[FAULT_CONNECT];

	if (connect->on && connect->p > 0)
		return false;
	return !link_has_block(l, NETCTL_MODE_HOLD, false) &&
	    !link_has_block(back, NETCTL_MODE_RESET, false);
}
