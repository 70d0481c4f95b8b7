/* links: the listeners and the flows of a link. */

#include "wire.h"

struct flow *
find_oldest_flow(struct link *l)
{
	struct flow *d = l->proxy->flows;

	while (d != NULL && d->next != NULL)
		d = d->next;
	return d;
}

size_t
link_count_missing_sockets(const struct link *l)
{
	size_t cnt = l->proxy->unmade.len / SOCKET_NAME_LEN;

	for (const struct listener *p = l->proxy->listeners; p != NULL;
	    p = p->link_next)
		cnt += !p->listen.tcp &&
		    !owned_file_is_at(&p->file, p->listen.path);
	return cnt;
}

bool
link_is_open_to_all(const struct net *n, const struct link *l)
{
	if (!link_is_unblocked(n, l))
		return false;
	for (const struct listener *p = l->proxy->listeners; p != NULL;
	    p = p->link_next)
		if (p->cannot_listen)
			return false;
	return link_count_missing_sockets(l) == 0;
}

void
flow_attach(struct flow *d, struct link *l)
{
	d->link = l;
	d->prev = NULL;
	if ((d->next = l->proxy->flows) != NULL)
		d->next->prev = d;
	l->proxy->flows = d;
	l->conns++;
	if (d->side == 0)
		l->calls++;
}

void
flow_detach(struct flow *d)
{
	if (d->prev != NULL)
		d->prev->next = d->next;
	else
		d->link->proxy->flows = d->next;
	if (d->next != NULL)
		d->next->prev = d->prev;
	d->link->conns--;
	if (d->side == 0)
		d->link->calls--;
}

struct route
flow_route(const struct flow *d)
{
	return (struct route){ d->link, d->conn->ordinal };
}
