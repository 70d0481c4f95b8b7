/* close: close or reset a connection.  It is freed at the end of the turn. */

#include <stdlib.h>
#include <unistd.h>

#include "wire.h"
#include "lib/base/num.h"

#define LINGER_NS	(5 * NUM_NS_PER_S)

static void
tear_down_connection(struct conn *conn)
{
	struct net *net = conn->net;

	conn->gone = true;
	timer_disarm(&net->loop, &conn->redial);
	for (unsigned int side = 0; side < 2; side++) {
		flow_release(&conn->flow[side]);
		if (!conn->lingers)
			flow_detach(&conn->flow[side]);
		if (conn->end[side].fd != -1)
			close(conn->end[side].fd);
		conn->end[side].fd = -1;
	}
	if (conn->prev != NULL)
		conn->prev->next = conn->next;
	else
		net->proxy->conns = conn->next;
	if (conn->next != NULL)
		conn->next->prev = conn->prev;
	net->conns_cnt--;
	timers_unreserve(&net->loop, CONN_TIMERS);
	conn->dead_next = net->proxy->dead;
	net->proxy->dead = conn;
}

void
conn_close(struct conn *conn)
{
	if (conn->gone)
		return;
	end_discard_input(conn->net, &conn->end[0]);
	end_discard_input(conn->net, &conn->end[1]);
	tear_down_connection(conn);
}

bool
conn_reset(struct conn *conn)
{
	bool both_see_reset;

	if (conn->gone)
		return false;
	both_see_reset = end_prepare_reset(&conn->end[0]);
	both_see_reset &= end_prepare_reset(&conn->end[1]);
	conn->link->resets++;
	trace_add_event(conn->net, TRACE_RESET, flow_route(&conn->flow[0]),
	    conn->net->loop.now_ns, 0);
	tear_down_connection(conn);
	return both_see_reset;
}

static void
on_linger_timeout(struct net *net, void *arg)
{
	struct conn *conn = arg;

	if (end_count_unacked(&conn->end[0]) > 0 ||
	    end_count_unacked(&conn->end[1]) > 0)
		timer_arm(&net->loop, &conn->redial,
		    net->loop.now_ns + LINGER_NS);
	else
		conn_close(conn);
}

/*
 * A fault has sent an end of file on behalf of a peer that may still be
 * writing.  Closing now would reset that peer, and discard what it has not read
 * yet.  The connection leaves its links, so faults and their counters ignore
 * it.
 */
void
conn_linger(struct conn *conn)
{
	if (conn->lingers)
		return;
	conn->lingers = true;
	flow_detach(&conn->flow[0]);
	flow_detach(&conn->flow[1]);
	conn->redial.fire = on_linger_timeout;
	timer_arm(&conn->net->loop, &conn->redial,
	    conn->net->loop.now_ns + LINGER_NS);
}

/* Has the stream begun, and would its reader still take more of it? */
static bool
is_mid_stream(const struct flow *flow)
{
	return flow->in > 0 && !flow->end_sent &&
	    !flow->conn->end[!flow->side].dead;
}

void
conn_abort(struct conn *conn)
{
	conn->net->cut_short += is_mid_stream(&conn->flow[0]) +
	    is_mid_stream(&conn->flow[1]);
	for (unsigned int side = 0; side < 2; side++)
		if (conn->flow[!side].end_sent)
			end_discard_input(conn->net, &conn->end[side]);
		else
			(void)end_prepare_reset(&conn->end[side]);
	tear_down_connection(conn);
}

void
conn_free_closed(struct net *net)
{
	struct conn *conn;

	while ((conn = net->proxy->dead) != NULL) {
		net->proxy->dead = conn->dead_next;
		free(conn);
	}
}

void
conn_free_all(struct net *net)
{
	while (net->proxy->conns != NULL)
		conn_abort(net->proxy->conns);
	conn_free_closed(net);
}
