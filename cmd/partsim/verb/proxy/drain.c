/*
 * drain: the last bytes before the proxy ends.  A stream whose sender has not
 * finished it is reset: an end of file would pass for the end of the data.
 */

#include "inside.h"
#include "lib/base/num.h"

#define TURN_NS		(2 * NUM_NS_PER_MS)
#define CALLERS_NS	(100 * NUM_NS_PER_MS)	/* before the first bytes */

/* Half a message has nothing to wait for any more. */
static void
unframe(struct flow *d)
{
	if (d->unframed)
		return;
	d->unframed = true;
	if (flow_flush_partial(d) == -1)
		(void)conn_reset(d->conn);
	flow_run_later(d);
}

/* The source's kernel is asked before ours, since bytes move that way. */
static bool
has_more(const struct end *src)
{
	if (end_has_input(src))		/* much cheaper to learn */
		return true;
	return peer_is_ending(src->fd, src->local) || end_has_input(src);
}

/* Everything has gone on that came from the source before now. */
static bool
flow_empty(struct flow *d)
{
	struct conn *c = d->conn;
	struct end *src = &c->end[d->side], *dst = &c->end[!d->side];

	if (!d->emptied)
		d->emptied = dst->dead || (d->head == NULL && dst->connected &&
		    !end_is_still_sending(dst, c->net->loop.now_ns) &&
		    (d->closed_in || !has_more(src)));
	return d->emptied;
}

/*
 * A listener is closed when nobody waits at it.  Callers come before bytes,
 * since a caller that is answered may call again; but only until the limit,
 * since some never stop calling.  True: somebody may still wait.
 */
static bool
take_callers(struct net *n, struct mono limit)
{
	bool any = false, more;

	for (struct listener *p = n->proxy->listeners; p != NULL; p = p->next) {
		do
			more = listener_accept(n, p);
		while (more && p->shortage == 0 && !mono_passed(limit));
		if (!more && !p->refusing)
			listener_stop(n, p);
		any |= more;
	}
	return any;
}

static void
leave_emptied(struct net *n)
{
	struct conn *c, *next;

	for (c = n->proxy->conns; c != NULL; c = next) {
		next = c->next;
		unframe(&c->flow[0]);
		unframe(&c->flow[1]);
		if (!c->gone && flow_empty(&c->flow[0]) &&
		    flow_empty(&c->flow[1]))
			conn_abandon(c);
	}
}

/* Take turns for time_ns or until all is quiet; return the longest, or -1. */
static int64_t
move_bytes(struct net *n, net_stepper *step, int64_t time_ns,
    struct mono deadline)
{
	struct mono until = mono_after(time_ns), began;
	int64_t longest = 0, took;

	do {
		began = mono_now();
		if (step(n, mono_after(TURN_NS)) == -1)
			return -1;
		if ((took = mono_now().ns - began.ns) > longest)
			longest = took;
	} while (n->loop.had_events && !mono_passed(until) &&
	    !mono_passed(deadline));
	return longest;
}

/*
 * Neither callers nor bytes may starve the others.  Bytes may take as much time
 * as all else has taken, and then callers as much as one turn of bytes.
 */
void
proxy_drain(struct net *n, net_stepper *step, struct mono deadline)
{
	int64_t callers_ns = CALLERS_NS;
	struct mono began;

	while (callers_ns != -1 && !mono_passed(deadline)) {
		began = mono_now();
		if (!take_callers(n, mono_after(callers_ns)) &&
		    n->proxy->conns == NULL)
			break;
		leave_emptied(n);
		callers_ns = move_bytes(n, step, mono_now().ns - began.ns,
		    deadline);
	}
}
