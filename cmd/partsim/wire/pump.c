/*
 * pump: move the bytes of a flow from its sender to its receiver.
 *
 * Bytes that no fault hits go straight from socket to socket, through a shared
 * buffer or pipe.  All others, and those that the receiver does not take at
 * once, go through a queue of chunks.  message_faults.c decides which bytes are
 * queued and which are dropped.
 */

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "wire.h"
#include "lib/base/num.h"

#define SLICE_GAP_NS	(100 * NUM_NS_PER_US)
/* A receiver may stall this long merely because the machine is busy. */
#define STUCK_NS	(50 * NUM_NS_PER_MS)
/* The interval for checking a socket again. */
#define UNSENT_NS	(2 * NUM_NS_PER_MS)

/* --- out of the net ---------------------------------------------------- */

/*
 * Return how many bytes of the first chunk may be written now.  If that is 0,
 * the flow will be run again later.
 */
static size_t
count_writable_bytes(struct flow *flow)
{
	const struct fault *faults = flow->link->fault;
	size_t want = flow->head->len, piece;
	uint64_t most = UINT64_MAX;

	if (flow->hit & FAULT_BIT(FAULT_SLICE)) {
		if (flow->conn->net->loop.now_ns < flow->not_before_ns) {
			flow_wake_at(flow, flow->not_before_ns);
			return 0;
		}
		if (want > faults[FAULT_SLICE].number) {
			want = faults[FAULT_SLICE].number;
			fault_count_effect(flow->conn->net, flow->link,
			    FAULT_SLICE);
		}
	}
	if (flow->hit & FAULT_BIT(FAULT_LIMIT))
		most = faults[FAULT_LIMIT].number -
		    (flow->out - flow->limit_from);
	if (flow->hit & FAULT_RATES) {
		piece = rate_request_bytes(flow, most);
		most = piece < most ? piece : most;
	}
	return want < most ? want : most;
}

static void
drop_queued_bytes(struct flow *flow)
{
	struct net *net = flow->conn->net;
	uint64_t len = flow_pending_bytes(flow);

	flow->link->dropped += len;
	trace_add_event(net, TRACE_DROPPED, flow_route(flow), net->loop.now_ns,
	    len);
	flow_discard_queue(flow);
}

/*
 * Give both peers an end of file, for limit-bytes, and discard their further
 * input.  Closing the sockets would reset the peers, which would lose their
 * unread bytes.
 */
static void
close_at_byte_limit(struct flow *flow)
{
	struct conn *conn = flow->conn;

	drop_queued_bytes(flow);
	for (unsigned int side = 0; side < 2; side++) {
		/*
		 * The opposite flow may have its end already.  This flow always
		 * needs one, because its queue was just dropped.
		 */
		if (&conn->flow[side] != flow &&
		    (conn->flow[side].closed_in || conn->flow[side].discard))
			continue;
		conn->flow[side].discard = true;
		if (flow_enqueue_end(&conn->flow[side], CHUNK_END) == -1) {
			(void)conn_reset(conn);
			return;
		}
		flow_run_later(&conn->flow[side]);
	}
}

/*
 * Reset the connection for limit-bytes, but only after the allowed bytes have
 * arrived.  Nothing more is read meanwhile.
 */
static void
reset_at_byte_limit(struct flow *flow)
{
	struct conn *conn = flow->conn;

	for (unsigned int side = 0; side < 2; side++) {
		drop_queued_bytes(&conn->flow[side]);
		conn->flow[side].closed_in = true;
	}
	if (flow_enqueue_end(flow, CHUNK_RESET) == -1)
		(void)conn_reset(conn);
	else
		/*
		 * The reset needs no delay: the bytes before it have had
		 * theirs.
		 */
		flow->head->at_ns = 0;
}

/* Count len written bytes.  Return false if that has ended the connection. */
static bool
account_for_write(struct flow *flow, size_t len)
{
	struct net *net = flow->conn->net;
	const struct fault *faults = flow->link->fault;

	flow->out += len;
	flow->link->carried += len;
	if (flow->hit & FAULT_RATES)
		flow->piece -= len;
	if (flow->hit & FAULT_BIT(FAULT_SLICE))
		flow->not_before_ns = loop_now(&net->loop) +
		    (faults[FAULT_SLICE].time2_ns > 0 ?
		    faults[FAULT_SLICE].time2_ns : SLICE_GAP_NS);
	if ((flow->hit & FAULT_BIT(FAULT_LIMIT)) &&
	    flow->out - flow->limit_from >= faults[FAULT_LIMIT].number) {
		fault_count_effect(net, flow->link, FAULT_LIMIT);
		if (faults[FAULT_LIMIT].mode < NETCTL_MODE_RESET)
			close_at_byte_limit(flow);
		else
			reset_at_byte_limit(flow);
	}
	return !flow->conn->gone;
}

/*
 * Handle a write that was short or failed.  An error ends only the writing to
 * this peer; the bytes that it has sent are still read.
 */
static void
wait_writable_or_mark_dead(struct flow *flow, int errnum)
{
	struct conn *conn = flow->conn;
	struct end *dst = &conn->end[!flow->side];

	if (is_resource_shortage(errnum)) {
		dst->want_out = false;	/* Force EPOLLOUT to be armed again. */
	} else if (errnum != EAGAIN && errnum != EINTR) {
		dst->dead = dst->hangup = dst->readable = true;
		dst->reset = errnum != EPIPE;
		flow_run_later(&conn->flow[!flow->side]);
		return;
	}
	dst->writable = false;
	end_watch_writable(conn, !flow->side, true);
}

static size_t
write_to_receiver(struct flow *flow, const unsigned char *data, size_t len)
{
	const struct end *dst = &flow->conn->end[!flow->side];
	ssize_t written = send(dst->fd, data, len, MSG_NOSIGNAL | MSG_DONTWAIT);

	if (written == -1 || (size_t)written < len)
		wait_writable_or_mark_dead(flow,
		    written == -1 ? errno : EAGAIN);
	return written == -1 ? 0 : (size_t)written;
}

/*
 * Deliver the end of file or reset at the head of the queue.  Return true if
 * the caller can go on to the next chunk.
 */
static bool
deliver_end_or_reset(struct flow *flow)
{
	struct conn *conn = flow->conn;
	struct end *dst = &conn->end[!flow->side];

	if (flow->head->flags & CHUNK_RESET) {
		if (end_is_still_sending(dst, conn->net->loop.now_ns)) {
			flow_wake_at(flow, conn->net->loop.now_ns + UNSENT_NS);
			return false;
		}
		(void)conn_reset(conn);
		return false;
	}
	(void)shutdown(dst->fd, SHUT_WR);
	chunk_pop(flow);
	flow->end_sent = true;
	return true;
}

static void
deliver_due_chunks(struct flow *flow, bool *moved)
{
	struct conn *conn = flow->conn;
	struct end *dst = &conn->end[!flow->side];
	struct chunk *chunk;
	size_t want, written;

	while ((chunk = flow->head) != NULL && !flow->blocked &&
	    dst->connected) {
		if (dst->dead && chunk->flags == 0) {
			chunk_pop(flow);
			continue;
		}
		if (chunk->at_ns > conn->net->loop.now_ns &&
		    chunk->at_ns > loop_now(&conn->net->loop)) {
			flow_wake_at(flow, chunk->at_ns);
			return;
		}
		if (chunk->flags != 0) {
			if (!deliver_end_or_reset(flow))
				return;
			continue;
		}
		if (!dst->writable || (want = count_writable_bytes(flow)) == 0)
			return;
		if ((written = write_to_receiver(flow, chunk->data + chunk->off,
		    want)) == 0)
			continue;
		*moved = true;
		chunk->off += written;
		chunk->len -= written;
		flow->queued -= written;
		trace_add_event(conn->net, TRACE_BYTES, flow_route(flow),
		    chunk->sent_ns, written);
		trace_delivered(conn->net, flow_route(flow), chunk->clock,
		    written);
		if (chunk->len == 0)
			chunk_pop(flow);
		if (!account_for_write(flow, written))
			return;
	}
}

/* --- into the net ------------------------------------------------------ */

/* May bytes skip the queue, because no fault, framing or trace needs them? */
static bool
can_forward_directly(const struct flow *flow)
{
	const struct end *dst = &flow->conn->end[!flow->side];

	return (flow->hit & ~FAULT_BIT(FAULT_CONNECT)) == 0 &&
	    flow->link->frame == NETCTL_RAW && dst->connected && !dst->dead &&
	    !flow->discard && flow->conn->net->trace->file == NULL;
}

/* Move the bytes that the receiver did not take from the pipe to the queue. */
static int
queue_from_pipe(struct flow *flow, size_t len)
{
	struct net *net = flow->conn->net;
	int rc = 0;
	ssize_t got;

	for (; len > 0; len -= (size_t)got) {
		got = read(net->proxy->pipe[0], net->proxy->buf,
		    len < FLOW_READ_MAX ? len : FLOW_READ_MAX);
		assert(got > 0);	/* The pipe holds len bytes. */
		if (rc == 0 && !flow->conn->end[!flow->side].dead)
			rc = flow_enqueue(flow, net->proxy->buf, (size_t)got,
			    0);
	}
	return rc;
}

/*
 * Forward bulk data through a pipe, so that the kernel need not copy it.
 * Return the number of bytes read, -1 on error, or 0 if the caller must use
 * recv(2).
 */
static ssize_t
splice_to_receiver(struct flow *flow)
{
	size_t cap = flow_measure_room(flow, FLOW_SPLICE_MAX);
	struct net *net = flow->conn->net;
	struct end *src = &flow->conn->end[flow->side];
	const struct end *dst = &flow->conn->end[!flow->side];
	ssize_t got, written = 0;
	size_t done = 0;

	got = splice(src->fd, NULL, net->proxy->pipe[1], NULL, cap,
	    SPLICE_F_NONBLOCK);
	/*
	 * splice(2) finds no data at an urgent byte, which recv(2) can read.  A
	 * stream's error must be returned now, because recv(2) would then see
	 * only an end of file.
	 */
	if (got <= 0)
		return got == 0 || errno == EAGAIN || errno == EINVAL ? 0 : -1;
	src->bulk = got >= BULK_MIN;
	while (done < (size_t)got &&
	    (written = splice(net->proxy->pipe[0], NULL, dst->fd, NULL,
	    (size_t)got - done, SPLICE_F_NONBLOCK)) > 0)
		done += (size_t)written;
	flow->in += (size_t)got;
	flow->out += done;
	flow->link->carried += done;
	flow->frames++;
	trace_add_event(net, TRACE_BYTES, flow_route(flow), net->loop.now_ns,
	    done);
	if (done == (size_t)got)
		return got;
	/*
	 * A splice that has written some bytes swallows the error that stops
	 * it.  The next one fails as if the peer had finished its stream.
	 */
	if (written == -1 && errno == EPIPE && done > 0 && !dst->local &&
	    !dst->hangup)
		errno = ECONNRESET;
	wait_writable_or_mark_dead(flow, written == -1 ? errno : EAGAIN);
	if (queue_from_pipe(flow, (size_t)got - done) == -1)
		(void)conn_reset(flow->conn);
	return got;
}

static int
forward_directly(struct flow *flow, const unsigned char *data, size_t len)
{
	size_t written = write_to_receiver(flow, data, len);

	if (flow->conn->end[!flow->side].dead)
		return 0;
	flow->out += written;
	flow->link->carried += written;
	flow->frames++;
	trace_add_event(flow->conn->net, TRACE_BYTES, flow_route(flow),
	    flow->conn->net->loop.now_ns, written);
	return written == len ? 0 :
	    flow_enqueue(flow, data + written, len - written, 0);
}

/*
 * Handle the data, end of file or error that a read has returned.  Return -1 if
 * it could not be queued.
 */
static int
forward_data_or_eof(struct flow *flow, const unsigned char *data, ssize_t got,
    bool direct)
{
	struct end *src = &flow->conn->end[flow->side];

	if (got > 0) {
		flow->in += (size_t)got;
		if (direct)
			return forward_directly(flow, data, (size_t)got);
		if (!flow->discard)
			return flow_queue_or_drop(flow, data, (size_t)got);
		flow_count_lost(flow, (size_t)got);
		return 0;
	}
	flow->closed_in = true;
	src->readable = false;
	if (got == -1)
		src->dead = src->reset = true;
	if (flow->discard)
		return 0;
	return flow_enqueue_end(flow, src->reset ? CHUNK_RESET : CHUNK_END);
}

/*
 * Return true if reading should wait for a slow receiver.  Queueing costs
 * copies, so it begins only when the receiver has taken nothing for a while.
 */
static bool
pause_for_slow_receiver(struct flow *flow)
{
	int64_t now = flow->conn->net->loop.now_ns;

	if (flow->stuck_out != flow->out) {
		flow->stuck_out = flow->out;
		flow->stuck_ns = now + STUCK_NS;
	}
	if (now >= flow->stuck_ns)
		return false;
	flow_wake_at(flow, flow->stuck_ns);
	return true;
}

/* Read once, and forward, queue or drop the bytes. */
static void
read_from_sender(struct flow *flow, bool *moved, size_t *budget)
{
	struct conn *conn = flow->conn;
	struct end *src = &conn->end[flow->side];
	const struct end *dst = &conn->end[!flow->side];
	bool direct = can_forward_directly(flow);
	bool drops_input = flow->discard || (!direct && flow_drops_input(flow));
	size_t cap = drops_input ? FLOW_READ_MAX :
	    flow_measure_room(flow, FLOW_READ_MAX);
	size_t peeked = 0;
	unsigned char *data = NULL;
	ssize_t got = 0;

	if (!src->readable || flow->closed_in || src->fd == -1 || cap == 0 ||
	    !src->connected)
		return;
	if (direct && (flow->head != NULL || !dst->writable)) {
		if (pause_for_slow_receiver(flow))
			return;
		/* The bytes must follow the queued ones. */
		direct = false;
	}
	if (direct && src->bulk && conn->net->proxy->pipe[0] != -1)
		got = splice_to_receiver(flow);
	if (got > 0) {
		*moved = true;
		*budget -= (size_t)got < *budget ? (size_t)got : *budget;
		return;
	}
	if (got == 0)
		got = end_read(src, conn->net->proxy->buf, cap, &data, &peeked);
	if (got == -1 && errno == EAGAIN) {
		src->readable = src->urgent = false;
		return;
	}
	if (got == -1 && (errno == EINTR || is_resource_shortage(errno))) {
		flow_wake_at(flow, conn->net->loop.now_ns + UNSENT_NS);
		return;
	}
	*moved = true;
	/*
	 * After a short read of bulk data, let more input collect until the
	 * next turn.
	 */
	if (got > 0)
		*budget -= (size_t)got < *budget ? (size_t)got : *budget;
	if (src->bulk && src->readable && got > 0 && (size_t)got < cap)
		*budget = 0;
	if (forward_data_or_eof(flow, data, got, direct) == -1 ||
	    (peeked > 0 &&
	    end_consume_peeked(src, conn->net->proxy->buf, cap, peeked) == -1))
		(void)conn_reset(conn);
}

/*
 * Close the connection once both flows have ended, unless that would discard
 * bytes on their way to a peer.  If a fault has ended a stream whose sender may
 * still write, linger instead.
 */
static void
close_if_finished(struct flow *flow)
{
	struct conn *conn = flow->conn;
	bool dead = conn->end[0].dead ||
	    conn->end[1].dead, may_still_send = false;

	for (unsigned int side = 0; side < 2; side++) {
		if (!conn->flow[side].end_sent && !conn->end[!side].dead)
			return;
		may_still_send |= !conn->flow[side].closed_in &&
		    conn->flow[side].end_sent;
	}
	if (may_still_send)
		conn_linger(conn);
	else if (dead &&
	    (end_is_still_sending(&conn->end[0], conn->net->loop.now_ns) ||
	    end_is_still_sending(&conn->end[1], conn->net->loop.now_ns)))
		flow_wake_at(flow, conn->net->loop.now_ns + UNSENT_NS);
	else
		conn_close(conn);
}

void
flow_pump(struct flow *flow)
{
	size_t budget = FLOW_TURN_MAX;
	bool moved = true;

	while (moved && !flow->conn->gone) {
		moved = false;
		deliver_due_chunks(flow, &moved);
		if (!flow->conn->gone)
			read_from_sender(flow, &moved, &budget);
		if (moved && budget == 0) {
			flow_run_later(flow);
			return;
		}
	}
	if (!flow->conn->gone)
		close_if_finished(flow);
}

void
flow_pump_callback(struct net *net, void *arg)
{
	(void)net;
	flow_pump(arg);
}
