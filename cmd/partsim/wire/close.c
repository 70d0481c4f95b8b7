/* close: how a connection ends.  It is freed at the end of the turn. */

#include <stdlib.h>
#include <unistd.h>

#include "wire.h"
#include "lib/base/num.h"

#define LINGER_NS	(5 * NUM_NS_PER_S)

static void
conn_end(struct conn *c)
{
	struct net *n = c->net;

	c->gone = true;
	timer_disarm(&n->loop, &c->redial);
	for (unsigned int s = 0; s < 2; s++) {
		flow_release(&c->flow[s]);
		if (!c->lingers)
			flow_detach(&c->flow[s]);
		if (c->end[s].fd != -1)
			close(c->end[s].fd);
		c->end[s].fd = -1;
	}
	if (c->prev != NULL)
		c->prev->next = c->next;
	else
		n->proxy->conns = c->next;
	if (c->next != NULL)
		c->next->prev = c->prev;
	n->conns_cnt--;
	timers_release(&n->loop, CONN_TIMERS);
	c->dead_next = n->proxy->dead;
	n->proxy->dead = c;
}

void
conn_close(struct conn *c)
{
	if (c->gone)
		return;
	end_discard_input(c->net, &c->end[0]);
	end_discard_input(c->net, &c->end[1]);
	conn_end(c);
}

bool
conn_reset(struct conn *c)
{
	bool all;

	if (c->gone)
		return false;
	all = end_prepare_reset(&c->end[0]);
	all &= end_prepare_reset(&c->end[1]);
	c->link->resets++;
	trace_add_event(c->net, TRACE_RESET, flow_route(&c->flow[0]),
	    c->net->loop.now_ns, 0);
	conn_end(c);
	return all;
}

static void
linger_over(struct net *n, void *arg)
{
	struct conn *c = arg;

	if (end_count_unacked(&c->end[0]) > 0 ||
	    end_count_unacked(&c->end[1]) > 0)
		timer_arm(&n->loop, &c->redial, n->loop.now_ns + LINGER_NS);
	else
		conn_close(c);
}

/*
 * Both peers have got an end of file, which one of them has not sent.  To close
 * now would reset it when it talks on, and take away what it has not read yet.
 * No fault and no count knows the connection any more.
 */
void
conn_linger(struct conn *c)
{
	if (c->lingers)
		return;
	c->lingers = true;
	flow_detach(&c->flow[0]);
	flow_detach(&c->flow[1]);
	c->redial.fire = linger_over;
	timer_arm(&c->net->loop, &c->redial, c->net->loop.now_ns + LINGER_NS);
}

/* Has the stream begun, and would its reader still take more of it? */
static bool
is_unfinished(const struct flow *d)
{
	return d->in > 0 && !d->end_sent && !d->conn->end[!d->side].dead;
}

void
conn_abandon(struct conn *c)
{
	c->net->cut_short += is_unfinished(&c->flow[0]) +
	    is_unfinished(&c->flow[1]);
	for (unsigned int s = 0; s < 2; s++)
		if (c->flow[!s].end_sent)
			end_discard_input(c->net, &c->end[s]);
		else
			(void)end_prepare_reset(&c->end[s]);
	conn_end(c);
}

void
conn_free_closed(struct net *n)
{
	struct conn *c;

	while ((c = n->proxy->dead) != NULL) {
		n->proxy->dead = c->dead_next;
		free(c);
	}
}

void
conn_free_all(struct net *n)
{
	while (n->proxy->conns != NULL)
		conn_abandon(n->proxy->conns);
	conn_free_closed(n);
}
