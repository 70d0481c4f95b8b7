/*
 * queue: what a direction holds, in chunks, each with the time of its
 * delivery.  Every byte of memory is accounted to the direction, its link and
 * the net, and reading stops where their bounds are reached.
 */

#include <stdlib.h>
#include <string.h>

#include "wire.h"

#define CHUNK_MIN	2048U		/* small pieces share a chunk */

void
flow_count_memory(struct flow *d, int64_t memory)
{
	int holders = (d->buffered + memory > FLOW_LITTLE) -
	    (d->buffered > FLOW_LITTLE);

	d->link->proxy->holders += holders;
	d->conn->net->proxy->holders += holders;
	d->buffered += memory;
	d->link->buffered += memory;
	d->conn->net->buffered += memory;
}

static int64_t
chunk_cost(const struct chunk *ck)
{
	return (int64_t)(sizeof(*ck) + ck->cap);
}

void
chunk_pop(struct flow *d)
{
	struct chunk *ck = d->head;

	if ((d->head = ck->next) == NULL)
		d->tail = NULL;
	d->queued -= ck->len;
	flow_count_memory(d, -chunk_cost(ck));
	free(ck->clock);
	free(ck);
}

struct chunk *
chunk_new(struct flow *d, const void *data, size_t len, size_t cap,
    unsigned int flags)
{
	struct chunk *ck;

	if ((ck = malloc(sizeof(*ck) + cap)) == NULL)
		return NULL;
	memset(ck, 0, sizeof(*ck));
	ck->cap = cap;
	ck->len = len;
	ck->flags = flags;
	ck->sent_ns = d->conn->net->loop.now_ns;
	if (len > 0)
		memcpy(ck->data, data, len);
	flow_count_memory(d, chunk_cost(ck));
	return ck;
}

/* When what arrives now is to be delivered, once what came earlier has been. */
static int64_t
delivery(struct flow *d, const struct chunk *ck)
{
	struct net *n = d->conn->net;
	const struct fault *f;
	struct rand_key key;
	int64_t at = loop_now(&n->loop), delay;

	for (int k = FAULT_DELAY; k <= FAULT_CHAOS_DELAY; k++) {
		if (!(d->hit & FAULT_BIT(k)))
			continue;
		f = &d->link->fault[k];
		key = rand_mix_number(flow_make_rand_key(n, d, fault_names[k]),
		    d->frames);
		delay = rand_draw_delay(key, f->time_ns, f->time2_ns, f->dist);
		at += delay;
		if (delay > 0 && ck->len > 0)
			fault_count_effect(n, d->link, (enum fault_kind)k);
	}
	return at;
}

void
chunk_append(struct flow *d, struct chunk *ck)
{
	ck->at_ns = delivery(d, ck);
	ck->next = NULL;
	if (d->tail != NULL)
		d->tail->next = ck;
	else
		d->head = ck;
	d->tail = ck;
	d->queued += ck->len;
}

int
flow_enqueue(struct flow *d, const void *data, size_t len, unsigned int flags)
{
	struct net *n = d->conn->net;
	bool delayed = d->hit & FAULT_DELAYS;
	struct chunk *ck = d->tail;
	size_t cap = len;

	if (ck != NULL && flags == 0 && ck->flags == 0 && !delayed &&
	    n->trace->file == NULL && ck->at_ns <= n->loop.now_ns &&
	    ck->cap - ck->off - ck->len >= len) {
		memcpy(ck->data + ck->off + ck->len, data, len);
		ck->len += len;
		d->queued += len;
		return 0;
	}
	if (flags == 0 && !delayed && cap < CHUNK_MIN)
		cap = CHUNK_MIN;
	if ((ck = chunk_new(d, data, len, cap, flags)) == NULL)
		return -1;
	if (len > 0)
		ck->clock = trace_sent(n, flow_route(d), len);
	chunk_append(d, ck);
	return 0;
}

/*
 * A flow can use its part of a rate only if it has bytes ready, so the second
 * half of a buffer is kept for the flows that hold less than an equal part.
 */
static bool
has_its_part(const struct flow *d)
{
	const struct net *n = d->conn->net;
	const struct link *l = d->link;

	return (l->buffered > n->link_buffer / 2 &&
	    d->buffered * l->proxy->holders > n->link_buffer) ||
	    (n->buffered > n->net_buffer / 2 &&
	    d->buffered * n->proxy->holders > n->net_buffer);
}

size_t
flow_measure_room(const struct flow *d, size_t most)
{
	const struct net *n = d->conn->net;
	uint64_t left;

	if (d->link->buffered < n->link_buffer &&
	    n->buffered < n->net_buffer &&
	    !((d->hit & FAULT_RATES) && has_its_part(d))) {
		left = n->link_buffer - d->link->buffered;
		if (left > most)
			return most;
		return left > FLOW_MIN ? left : FLOW_MIN;
	}
	if (d->buffered < FLOW_MIN)
		return FLOW_MIN;
	/* A message must be able to become whole, or it would never leave. */
	if (d->partial.len > 0 && d->head == NULL && d->swap == NULL)
		return most;
	return 0;
}

void
flow_discard_queue(struct flow *d)
{
	rate_cancel_request(d);
	while (d->head != NULL)
		chunk_pop(d);
	if (d->swap != NULL) {
		flow_count_memory(d, -chunk_cost(d->swap));
		free(d->swap->clock);
		free(d->swap);
		d->swap = NULL;
	}
	timer_disarm(&d->conn->net->loop, &d->swap_timer);
	flow_count_memory(d, -(int64_t)d->partial.cap);
	buf_release(&d->partial);
}

void
flow_release(struct flow *d)
{
	struct net *n = d->conn->net;

	flow_discard_queue(d);
	timer_disarm(&n->loop, &d->timer);
	free(d->frame);
	d->frame = NULL;
	loop_cancel_deferred(&n->loop, &d->task);
}

void
flow_run_later(struct flow *d)
{
	if (!d->conn->gone)
		loop_defer(&d->conn->net->loop, &d->task);
}

void
flow_wake_at(struct flow *d, int64_t at_ns)
{
	timer_arm(&d->conn->net->loop, &d->timer, at_ns);
}

bool
flow_is_held(const struct flow *d)
{
	return d->blocked || (d->side == 0 && d->conn->deferred);
}

bool
flow_drops_input(const struct flow *d)
{
	return (d->blocked && d->mode != NETCTL_MODE_HOLD) ||
	    ((d->hit & FAULT_BIT(FAULT_CONNECT)) && d->conn->deferred &&
	    d->link->fault[FAULT_CONNECT].mode == NETCTL_MODE_DROP);
}

uint64_t
flow_len(const struct flow *d)
{
	return d->queued + d->partial.len +
	    (d->swap != NULL ? d->swap->len : 0);
}

void
flow_count_held(struct flow *d)
{
	uint64_t from = d->held_to > d->out ? d->held_to : d->out;

	d->held_to = d->out + flow_len(d);
	if (d->held_to > from)
		d->link->held_ever += d->held_to - from;
}

/* What is under way when the link is blocked waits with the rest. */
void
flow_hold(struct flow *d)
{
	flow_count_held(d);
	if (d->queued == 0)
		return;
	for (int k = 0; k < FAULT_CONNECT; k++)
		if (d->hit & FAULT_BIT(k))
			fault_count_effect(d->conn->net, d->link,
			    (enum fault_kind)k);
}
