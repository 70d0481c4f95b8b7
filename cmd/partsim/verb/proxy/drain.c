/*
 * drain: deliver the last bytes before the proxy exits.  An unfinished stream
 * is reset, because its reader would take an end of file for the end of the
 * data.
 */

#include "inside.h"
#include "lib/base/num.h"

#define TURN_NS		(2 * NUM_NS_PER_MS)
/* The time for accepting callers before any bytes are moved. */
#define CALLERS_NS	(100 * NUM_NS_PER_MS)

/* Pass an incomplete message on as it is, without waiting for its rest. */
static void
flush_partial_message(struct flow *flow)
{
	if (flow->unframed)
		return;
	flow->unframed = true;
	if (flow_flush_partial(flow) == -1)
		(void)conn_reset(flow->conn);
	flow_run_later(flow);
}

/*
 * Check the sender's socket before ours, so that no bytes in transit are
 * missed.
 */
static bool
has_more_input(const struct end *src)
{
	if (end_has_input(src))		/* This check is much cheaper. */
		return true;
	return peer_is_closing(src->fd, src->local) || end_has_input(src);
}

/* Has everything that the sender has written so far been delivered? */
static bool
is_flow_drained(struct flow *flow)
{
	struct conn *conn = flow->conn;
	struct end *src = &conn->end[flow->side],
	    *dst = &conn->end[!flow->side];

	if (!flow->emptied)
		flow->emptied = dst->dead ||
		    (flow->head == NULL && dst->connected &&
		    !end_is_still_sending(dst, conn->net->loop.now_ns) &&
		    (flow->closed_in || !has_more_input(src)));
	return flow->emptied;
}

/*
 * Accept the waiting callers, and stop each listener that has none left.  This
 * comes before moving bytes, because a caller that gets a reply may connect
 * again.  The time limit is for callers that never stop.  Return true if some
 * may still be waiting.
 */
static bool
accept_waiting_callers(struct net *net, struct mono limit)
{
	bool any = false, more;

	for (struct listener *listener = net->proxy->listeners;
	    listener != NULL; listener = listener->next) {
		do
			more = listener_accept(net, listener);
		while (more && listener->shortage == 0 && !mono_passed(limit));
		if (!more && !listener->refusing)
			listener_stop(net, listener);
		any |= more;
	}
	return any;
}

static void
close_drained_connections(struct net *net)
{
	struct conn *conn, *next;

	for (conn = net->proxy->conns; conn != NULL; conn = next) {
		next = conn->next;
		flush_partial_message(&conn->flow[0]);
		flush_partial_message(&conn->flow[1]);
		if (!conn->gone && is_flow_drained(&conn->flow[0]) &&
		    is_flow_drained(&conn->flow[1]))
			conn_abort(conn);
	}
}

/*
 * Run the loop for time_ns, or until it is idle.  Return the duration of the
 * longest turn, or -1 on error.
 */
static int64_t
run_loop_until_idle(struct net *net, net_stepper *step, int64_t time_ns,
    struct mono deadline)
{
	struct mono until = mono_after(time_ns), began;
	int64_t longest = 0, took;

	do {
		began = mono_now();
		if (step(net, mono_after(TURN_NS)) == -1)
			return -1;
		if ((took = mono_now().ns - began.ns) > longest)
			longest = took;
	} while (net->loop.had_events && !mono_passed(until) &&
	    !mono_passed(deadline));
	return longest;
}

/*
 * Alternate between accepting callers and moving bytes, so that neither
 * starves.  Bytes get as much time as the rest of the round took, and callers
 * then get as much as the longest turn of the loop.
 */
void
proxy_drain(struct net *net, net_stepper *step, struct mono deadline)
{
	int64_t callers_ns = CALLERS_NS;
	struct mono began;

	while (callers_ns != -1 && !mono_passed(deadline)) {
		began = mono_now();
		if (!accept_waiting_callers(net, mono_after(callers_ns)) &&
		    net->proxy->conns == NULL)
			break;
		close_drained_connections(net);
		callers_ns = run_loop_until_idle(net, step,
		    mono_now().ns - began.ns, deadline);
	}
}
