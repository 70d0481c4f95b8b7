/*
 * rate: the flows of a link stand in line, each with one small piece of its
 * bytes.  The link's time pays for the piece of the first one that is not
 * blocked.  That flow then writes its piece, and joins the line again.
 *
 * Nothing is promised ahead.  A flow that ends leaves the line, and one that is
 * blocked keeps its place and what has been paid.  So the link is never idle
 * while a flow could use it, whatever other faults do meanwhile.
 */

#include "wire.h"
#include "lib/base/num.h"

#define BURST_NS	(10 * NUM_NS_PER_MS)	/* of unused time is kept */
#define ROUNDS		200	/* a second, unless pieces would be too small */
#define PIECE_MIN	256.0

/* The slower of the rates that hit it. */
static enum fault_kind
kind_of(const struct flow *d)
{
	const struct fault *f = d->link->fault;

	return !(d->hit & FAULT_BIT(FAULT_RATE)) ||
	    ((d->hit & FAULT_BIT(FAULT_CHAOS_RATE)) &&
	    f[FAULT_CHAOS_RATE].number < f[FAULT_RATE].number) ?
	    FAULT_CHAOS_RATE : FAULT_RATE;
}

static double
rate_of(const struct flow *d)
{
	return (double)d->link->fault[kind_of(d)].number;
}

/* The length of its piece, if it has so many bytes. */
static size_t
piece_of(const struct flow *d, uint64_t most)
{
	uint64_t holders = d->link->proxy->holders > 0 ?
	    d->link->proxy->holders : 1;
	double piece = rate_of(d) / ROUNDS / (double)holders;

	if (piece < PIECE_MIN)
		piece = PIECE_MIN;
	return piece < (double)most ? (size_t)piece : most;
}

/* Bytes whose delay is over, however many chunks they are in; at most `most`. */
static size_t
due_bytes(const struct flow *d, size_t most)
{
	size_t sum = 0;

	for (const struct chunk *ck = d->head; ck != NULL && sum < most &&
	    ck->at_ns <= d->conn->net->loop.now_ns; ck = ck->next)
		sum += ck->len;
	return sum < most ? sum : most;
}

/* The time that its piece still costs. */
static int64_t
owed_ns(const struct flow *d)
{
	double bytes = (double)d->piece - d->paid;

	return bytes > 0 ? (int64_t)(bytes / rate_of(d) * 1e9) : 0;
}

static void
step_out(struct flow *d)
{
	struct rate_queue *q = &d->link->proxy->rate_queue;

	if (q->turn == d)
		q->turn = TAILQ_NEXT(d, rate_entry);
	TAILQ_REMOVE(&q->flows, d, rate_entry);
	d->awaits_rate = false;
}

/* Spend the time up to now.  Returns the first flow that still waits, or NULL. */
static struct flow *
pay(struct net *n, struct rate_queue *q)
{
	struct flow *d;

	while ((d = q->turn) != NULL) {
		if (d->blocked) {
			q->turn = TAILQ_NEXT(d, rate_entry);
		} else if (q->spent_ns + owed_ns(d) <= n->loop.now_ns) {
			q->spent_ns += owed_ns(d);
			step_out(d);
			loop_defer(&n->loop, &d->task);
		} else {
			d->paid += (double)(n->loop.now_ns -
			    q->spent_ns) / 1e9 *
			    rate_of(d);
			q->spent_ns = n->loop.now_ns;
			break;
		}
	}
	return d;
}

static void
serve(struct net *n, void *arg)
{
	struct rate_queue *q = arg;
	const struct flow *d = pay(n, q);

	if (d == NULL)
		return;
	fault_count_effect(n, d->link, kind_of(d));
	timer_arm(&n->loop, &q->timer, n->loop.now_ns + owed_ns(d));
}

static void
serve_soon(struct net *n, struct rate_queue *q)
{
	q->timer.fire = serve;
	q->timer.arg = q;
	timer_arm(&n->loop, &q->timer, n->loop.now_ns);
}

size_t
rate_request_bytes(struct flow *d, uint64_t most)
{
	struct net *n = d->conn->net;
	struct rate_queue *q = &d->link->proxy->rate_queue;

	if (d->awaits_rate)
		return 0;
	if (d->piece > 0)
		return d->piece;
	d->piece = due_bytes(d, piece_of(d, most));
	d->paid = 0;
	d->awaits_rate = true;
	TAILQ_INSERT_TAIL(&q->flows, d, rate_entry);
	if (q->turn == NULL) {
		q->turn = d;
		if (q->spent_ns < n->loop.now_ns - BURST_NS)
			q->spent_ns = n->loop.now_ns - BURST_NS;
		serve_soon(n, q);
	}
	return 0;
}

void
rate_catch_up(struct net *n, struct link *l)
{
	struct rate_queue *q = &l->proxy->rate_queue;

	(void)pay(n, q);
	q->spent_ns = n->loop.now_ns;	/* a link that is blocked saves nothing */
	if ((q->turn = TAILQ_FIRST(&q->flows)) != NULL)
		serve_soon(n, q);
}

void
rate_refresh(struct flow *d)
{
	if (d->hit & FAULT_RATES)
		d->piece = piece_of(d, d->piece);
	else
		rate_cancel_request(d);
}

void
rate_cancel_request(struct flow *d)
{
	struct rate_queue *q = &d->link->proxy->rate_queue;

	d->piece = 0;
	if (!d->awaits_rate)
		return;
	if (q->turn == d) {		/* the time was spent on it */
		q->spent_ns = d->conn->net->loop.now_ns;
		serve_soon(d->conn->net, q);
	}
	step_out(d);
}
