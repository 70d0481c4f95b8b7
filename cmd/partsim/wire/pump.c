/*
 * pump: bytes that no fault hits go from socket to socket, by way of a buffer
 * or a pipe that all share.  What the destination does not take at once, and
 * everything on a faulted link, goes through a queue of chunks;
 * message_faults.c decides what of it is queued and what is dropped.
 */

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "wire.h"
#include "lib/base/num.h"

#define SLICE_GAP_NS	(100 * NUM_NS_PER_US)
#define STUCK_NS	(50 * NUM_NS_PER_MS)	/* a busy machine */
#define UNSENT_NS	(2 * NUM_NS_PER_MS)	/* look again so soon */

/* --- out of the net ---------------------------------------------------- */

/* How much of the head may be written now, 0: not yet, and it will be woken. */
static size_t
out_allowed(struct flow *d)
{
	const struct fault *f = d->link->fault;
	size_t want = d->head->len, piece;
	uint64_t most = UINT64_MAX;

	if (d->hit & FAULT_BIT(FAULT_SLICE)) {
		if (d->conn->net->loop.now_ns < d->not_before_ns) {
			flow_wake_at(d, d->not_before_ns);
			return 0;
		}
		if (want > f[FAULT_SLICE].number) {
			want = f[FAULT_SLICE].number;
			fault_count_effect(d->conn->net, d->link, FAULT_SLICE);
		}
	}
	if (d->hit & FAULT_BIT(FAULT_LIMIT))
		most = f[FAULT_LIMIT].number - (d->out - d->limit_from);
	if (d->hit & FAULT_RATES) {
		piece = rate_request_bytes(d, most);
		most = piece < most ? piece : most;
	}
	return want < most ? want : most;
}

static void
throw_away(struct flow *d)
{
	struct net *n = d->conn->net;
	uint64_t len = flow_len(d);

	d->link->dropped += len;
	trace_add_event(n, TRACE_DROPPED, flow_route(d), n->loop.now_ns, len);
	flow_discard_queue(d);
}

/*
 * So many bytes were allowed: both ends see an end of file.  They may talk on
 * into the void; if we closed instead, that would reset them, and take away
 * what they have not read yet.
 */
static void
limit_reached(struct flow *d)
{
	struct conn *c = d->conn;

	throw_away(d);
	for (unsigned int s = 0; s < 2; s++) {
		/* An end that was dropped with the rest is made again. */
		if (&c->flow[s] != d &&
		    (c->flow[s].closed_in || c->flow[s].discard))
			continue;
		c->flow[s].discard = true;
		if (flow_enqueue_end(&c->flow[s], CHUNK_END) == -1) {
			(void)conn_reset(c);
			return;
		}
		flow_run_later(&c->flow[s]);
	}
}

/*
 * The same with a reset, which must not overtake the bytes that were allowed.
 * Nothing more is read while it waits for them.
 */
static void
limit_reset(struct flow *d)
{
	struct conn *c = d->conn;

	for (unsigned int s = 0; s < 2; s++) {
		throw_away(&c->flow[s]);
		c->flow[s].closed_in = true;
	}
	if (flow_enqueue_end(d, CHUNK_RESET) == -1)
		(void)conn_reset(c);
	else
		d->head->at_ns = 0;	/* those bytes have had the delay */
}

/* After n bytes went out; false if that ended the connection. */
static bool
out_done(struct flow *d, size_t len)
{
	struct net *n = d->conn->net;
	const struct fault *f = d->link->fault;

	d->out += len;
	d->link->carried += len;
	if (d->hit & FAULT_RATES)
		d->piece -= len;
	if (d->hit & FAULT_BIT(FAULT_SLICE))
		d->not_before_ns = loop_now(&n->loop) +
		    (f[FAULT_SLICE].time2_ns > 0 ?
		    f[FAULT_SLICE].time2_ns : SLICE_GAP_NS);
	if ((d->hit & FAULT_BIT(FAULT_LIMIT)) &&
	    d->out - d->limit_from >= f[FAULT_LIMIT].number) {
		fault_count_effect(n, d->link, FAULT_LIMIT);
		if (f[FAULT_LIMIT].mode < NETCTL_MODE_RESET)
			limit_reached(d);
		else
			limit_reset(d);
	}
	return !d->conn->gone;
}

/*
 * The destination takes no more now.  A failure ends writing to this peer only:
 * what it has sent is still read, up to its end.
 */
static void
out_stuck(struct flow *d, int errnum)
{
	struct conn *c = d->conn;
	struct end *dst = &c->end[!d->side];

	if (is_resource_shortage(errnum)) {
		dst->want_out = false;	/* so that it is asked for again */
	} else if (errnum != EAGAIN && errnum != EINTR) {
		dst->dead = dst->hangup = dst->readable = true;
		dst->reset = errnum != EPIPE;
		flow_run_later(&c->flow[!d->side]);
		return;
	}
	dst->writable = false;
	end_watch_writable(c, !d->side, true);
}

static size_t
out_write(struct flow *d, const unsigned char *data, size_t len)
{
	const struct end *dst = &d->conn->end[!d->side];
	ssize_t w = send(dst->fd, data, len, MSG_NOSIGNAL | MSG_DONTWAIT);

	if (w == -1 || (size_t)w < len)
		out_stuck(d, w == -1 ? errno : EAGAIN);
	return w == -1 ? 0 : (size_t)w;
}

/* An end or a reset has come to the head of the queue; false: not yet. */
static bool
out_flag(struct flow *d)
{
	struct conn *c = d->conn;
	struct end *dst = &c->end[!d->side];

	if (d->head->flags & CHUNK_RESET) {
		if (end_is_still_sending(dst, c->net->loop.now_ns)) {
			flow_wake_at(d, c->net->loop.now_ns + UNSENT_NS);
			return false;
		}
		(void)conn_reset(c);
		return false;
	}
	(void)shutdown(dst->fd, SHUT_WR);
	chunk_pop(d);
	d->end_sent = true;
	return true;
}

/* Deliver what is due. */
static void
flow_out(struct flow *d, bool *moved)
{
	struct conn *c = d->conn;
	struct end *dst = &c->end[!d->side];
	struct chunk *ck;
	size_t want, w;

	while ((ck = d->head) != NULL && !d->blocked && dst->connected) {
		if (dst->dead && ck->flags == 0) {
			chunk_pop(d);
			continue;
		}
		if (ck->at_ns > c->net->loop.now_ns &&
		    ck->at_ns > loop_now(&c->net->loop)) {
			flow_wake_at(d, ck->at_ns);
			return;
		}
		if (ck->flags != 0) {
			if (!out_flag(d))
				return;
			continue;
		}
		if (!dst->writable || (want = out_allowed(d)) == 0)
			return;
		if ((w = out_write(d, ck->data + ck->off, want)) == 0)
			continue;
		*moved = true;
		ck->off += w;
		ck->len -= w;
		d->queued -= w;
		trace_add_event(c->net, TRACE_BYTES, flow_route(d), ck->sent_ns,
		    w);
		trace_delivered(c->net, flow_route(d), ck->clock, w);
		if (ck->len == 0)
			chunk_pop(d);
		if (!out_done(d, w))
			return;
	}
}

/* --- into the net ------------------------------------------------------ */

/* True when bytes may go straight through: nothing happens to them. */
static bool
plain(const struct flow *d)
{
	const struct end *dst = &d->conn->end[!d->side];

	return (d->hit & ~FAULT_BIT(FAULT_CONNECT)) == 0 &&
	    d->link->frame == NETCTL_RAW && dst->connected && !dst->dead &&
	    !d->discard && d->conn->net->trace->file == NULL;
}

/* What the destination did not take is read from the pipe, and queued. */
static int
queue_rest(struct flow *d, size_t len)
{
	struct net *n = d->conn->net;
	int rc = 0;
	ssize_t r;

	for (; len > 0; len -= (size_t)r) {
		r = read(n->proxy->pipe[0], n->proxy->buf,
		    len < FLOW_READ_MAX ? len : FLOW_READ_MAX);
		assert(r > 0);		/* so much is in it */
		if (rc == 0 && !d->conn->end[!d->side].dead)
			rc = flow_enqueue(d, n->proxy->buf, (size_t)r, 0);
	}
	return rc;
}

/*
 * Many bytes go by way of a pipe, in which the kernel need not copy them.  As
 * recv(2); 0 when that has to be asked.
 */
static ssize_t
through(struct flow *d)
{
	size_t cap = flow_measure_room(d, FLOW_SPLICE_MAX);
	struct net *n = d->conn->net;
	struct end *src = &d->conn->end[d->side];
	const struct end *dst = &d->conn->end[!d->side];
	ssize_t r, w = 0;
	size_t done = 0;

	r = splice(src->fd, NULL, n->proxy->pipe[1], NULL, cap,
	    SPLICE_F_NONBLOCK);
	/*
	 * An urgent byte passes for no data here, but not in recv(2).  An error
	 * of the stream is told only once: recv(2) would find an end.
	 */
	if (r <= 0)
		return r == 0 || errno == EAGAIN || errno == EINVAL ? 0 : -1;
	src->bulk = r >= BULK_MIN;
	while (done < (size_t)r &&
	    (w = splice(n->proxy->pipe[0], NULL, dst->fd, NULL,
	    (size_t)r - done, SPLICE_F_NONBLOCK)) > 0)
		done += (size_t)w;
	d->in += (size_t)r;
	d->out += done;
	d->link->carried += done;
	d->frames++;
	trace_add_event(n, TRACE_BYTES, flow_route(d), n->loop.now_ns, done);
	if (done == (size_t)r)
		return r;
	/*
	 * A splice that has written some bytes swallows the error that stops it.
	 * The next one fails as if the peer had finished its stream.
	 */
	if (w == -1 && errno == EPIPE && done > 0 && !dst->local && !dst->hangup)
		errno = ECONNRESET;
	out_stuck(d, w == -1 ? errno : EAGAIN);
	if (queue_rest(d, (size_t)r - done) == -1)
		(void)conn_reset(d->conn);
	return r;
}

static int
straight(struct flow *d, const unsigned char *data, size_t len)
{
	size_t w = out_write(d, data, len);

	if (d->conn->end[!d->side].dead)
		return 0;
	d->out += w;
	d->link->carried += w;
	d->frames++;
	trace_add_event(d->conn->net, TRACE_BYTES, flow_route(d),
	    d->conn->net->loop.now_ns, w);
	return w == len ? 0 : flow_enqueue(d, data + w, len - w, 0);
}

/* Bytes, or what ended the stream: -1 if they could not be kept. */
static int
came_in(struct flow *d, const unsigned char *data, ssize_t r, bool direct)
{
	struct end *src = &d->conn->end[d->side];

	if (r > 0) {
		d->in += (size_t)r;
		if (direct)
			return straight(d, data, (size_t)r);
		if (!d->discard)
			return flow_ingest(d, data, (size_t)r);
		flow_count_lost(d, (size_t)r);
		return 0;
	}
	d->closed_in = true;
	src->readable = false;
	if (r == -1)
		src->dead = src->reset = true;
	if (d->discard)
		return 0;
	return flow_enqueue_end(d, src->reset ? CHUNK_RESET : CHUNK_END);
}

/*
 * The sockets hold what they can.  To hold more costs copies, so that is left
 * until the destination has taken nothing for a while.
 */
static bool
pause_in(struct flow *d)
{
	int64_t now = d->conn->net->loop.now_ns;

	if (d->stuck_out != d->out) {
		d->stuck_out = d->out;
		d->stuck_ns = now + STUCK_NS;
	}
	if (now >= d->stuck_ns)
		return false;
	flow_wake_at(d, d->stuck_ns);
	return true;
}

/* One read. */
static void
flow_in(struct flow *d, bool *moved, size_t *budget)
{
	struct conn *c = d->conn;
	struct end *src = &c->end[d->side];
	const struct end *dst = &c->end[!d->side];
	bool direct = plain(d);
	bool away = d->discard || (!direct && flow_drops_input(d));
	size_t cap = away ? FLOW_READ_MAX : flow_measure_room(d, FLOW_READ_MAX);
	size_t peeked = 0;
	unsigned char *data = NULL;
	ssize_t r = 0;

	if (!src->readable || d->closed_in || src->fd == -1 || cap == 0 ||
	    !src->connected)
		return;
	if (direct && (d->head != NULL || !dst->writable)) {
		if (pause_in(d))
			return;
		direct = false;		/* behind what is queued */
	}
	if (direct && src->bulk && c->net->proxy->pipe[0] != -1)
		r = through(d);
	if (r > 0) {
		*moved = true;
		*budget -= (size_t)r < *budget ? (size_t)r : *budget;
		return;
	}
	if (r == 0)
		r = end_read(src, c->net->proxy->buf, cap, &data, &peeked);
	if (r == -1 && errno == EAGAIN) {
		src->readable = src->urgent = false;
		return;
	}
	if (r == -1 && (errno == EINTR || is_resource_shortage(errno))) {
		flow_wake_at(d, c->net->loop.now_ns + UNSENT_NS);
		return;
	}
	*moved = true;
	/* After a short read there is little yet: let it grow for a turn. */
	if (r > 0)
		*budget -= (size_t)r < *budget ? (size_t)r : *budget;
	if (src->bulk && src->readable && r > 0 && (size_t)r < cap)
		*budget = 0;
	if (came_in(d, data, r, direct) == -1 ||
	    (peeked > 0 &&
	    end_consume_peeked(src, c->net->proxy->buf, cap, peeked) == -1))
		(void)conn_reset(c);
}

/*
 * Close what is over, but not on top of bytes that a peer has still to get.  An
 * end that was made for a peer who has not ended is told to it first.
 */
static void
conn_done(struct flow *d)
{
	struct conn *c = d->conn;
	bool dead = c->end[0].dead || c->end[1].dead, talks = false;

	for (unsigned int s = 0; s < 2; s++) {
		if (!c->flow[s].end_sent && !c->end[!s].dead)
			return;
		talks |= !c->flow[s].closed_in && c->flow[s].end_sent;
	}
	if (talks)
		conn_linger(c);
	else if (dead &&
	    (end_is_still_sending(&c->end[0], c->net->loop.now_ns) ||
	    end_is_still_sending(&c->end[1], c->net->loop.now_ns)))
		flow_wake_at(d, c->net->loop.now_ns + UNSENT_NS);
	else
		conn_close(c);
}

void
flow_pump(struct flow *d)
{
	size_t budget = FLOW_TURN_MAX;
	bool moved = true;

	while (moved && !d->conn->gone) {
		moved = false;
		flow_out(d, &moved);
		if (!d->conn->gone)
			flow_in(d, &moved, &budget);
		if (moved && budget == 0) {
			flow_run_later(d);
			return;
		}
	}
	if (!d->conn->gone)
		conn_done(d);
}

void
flow_pump_callback(struct net *n, void *arg)
{
	(void)n;
	flow_pump(arg);
}
