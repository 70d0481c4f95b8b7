/*
 * links: the nodes of a net and the links between them, found by name, by
 * number, and in sets.
 */

#include <stdlib.h>
#include <string.h>

#include "wire.h"

const char *const fault_names[FAULT_KINDS] = {
	"partition", "cut", "cut", "cut",
	"oneway", "hold", "flap", "chaos", "connect",
	"delay", "chaos-delay", "rate", "chaos-rate", "slice", "limit-bytes",
	"loss", "dup", "reorder", "corrupt", "reset", "reset", "half-close"
};

enum fault_kind
fault_shown_as(enum fault_kind k)
{
	return k == FAULT_ISOLATE_FROM || k == FAULT_ISOLATE_TO ? FAULT_CUT : k;
}

enum fault_kind
fault_counted_as(enum fault_kind k)
{
	return (FAULT_BIT(k) & FAULT_OF_CHAOS) ? FAULT_CHAOS :
	    fault_shown_as(k);
}

struct node *
node_find(struct link_net *n, const char *name)
{
	for (size_t i = 0; i < n->nodes_cnt; i++)
		if (strcmp(n->nodes[i]->name, name) == 0)
			return n->nodes[i];
	return NULL;
}

struct link *
link_get(struct link_net *n, unsigned int from, unsigned int to)
{
	struct link **lp = &n->links[from][to], *l;

	if (*lp != NULL)
		return *lp;
	if (timers_reserve(n, LINK_TIMERS) == -1)
		return NULL;
	if ((l = calloc(1, sizeof(*l))) == NULL) {
		timers_release(n, LINK_TIMERS);
		return NULL;
	}
	l->from = n->nodes[from];
	l->to = n->nodes[to];
	TAILQ_INIT(&l->rate_line.flows);
	*lp = l;
	return l;
}

struct flow *
oldest_flow(struct link *l)
{
	struct flow *d = l->flows;

	while (d != NULL && d->next != NULL)
		d = d->next;
	return d;
}

/* Faults that keep bytes from going this way; all: of every connection. */
static bool
stopped(const struct link *l, enum netctl_mode least, bool all)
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
link_blocked(const struct link_net *n, const struct link *l)
{
	return stopped(l, NETCTL_MODE_HOLD, true) || stopped(
	    n->links[l->to->index][l->from->index], NETCTL_MODE_RESET, true);
}

size_t
link_missing(const struct link *l)
{
	size_t cnt = l->unmade.len / SOCKET_NAME_LEN;

	for (const struct port *p = l->ports; p != NULL; p = p->link_next)
		cnt += !p->listen.tcp && !made_stands(&p->made, p->listen.path);
	return cnt;
}

bool
link_open_to_all(const struct link_net *n, const struct link *l)
{
	if (stopped(l, NETCTL_MODE_HOLD, false) || stopped(
	    n->links[l->to->index][l->from->index], NETCTL_MODE_RESET,
	    false) || (l->fault[FAULT_CONNECT].on &&
	    l->fault[FAULT_CONNECT].p > 0))
		return false;
	for (const struct port *p = l->ports; p != NULL; p = p->link_next)
		if (p->deaf)
			return false;
	return link_missing(l) == 0;
}

void
flow_link(struct flow *d, struct link *l)
{
	d->link = l;
	d->prev = NULL;
	if ((d->next = l->flows) != NULL)
		d->next->prev = d;
	l->flows = d;
	l->conns++;
}

void
flow_unlink(struct flow *d)
{
	if (d->prev != NULL)
		d->prev->next = d->next;
	else
		d->link->flows = d->next;
	if (d->next != NULL)
		d->next->prev = d->prev;
	d->link->conns--;
}
