/*
 * flow_queue: buffer the bytes of a flow in chunks, each with a time of
 * delivery.  All memory is counted for the flow, its link and the net, and
 * reading stops at their limits.
 */

#include <stdlib.h>
#include <string.h>

#include "wire.h"

/* Small reads share a chunk of this size. */
#define CHUNK_MIN	2048U

void
flow_adjust_memory(struct flow *flow, int64_t memory)
{
	int holders = (flow->buffered + memory > FLOW_LITTLE) -
	    (flow->buffered > FLOW_LITTLE);

	flow->link->proxy->holders += holders;
	flow->conn->net->proxy->holders += holders;
	flow->buffered += memory;
	flow->link->buffered += memory;
	flow->conn->net->buffered += memory;
}

static int64_t
chunk_memory_size(const struct chunk *chunk)
{
	return (int64_t)(sizeof(*chunk) + chunk->cap);
}

void
chunk_pop(struct flow *flow)
{
	struct chunk *chunk = flow->head;

	if ((flow->head = chunk->next) == NULL)
		flow->tail = NULL;
	flow->queued -= chunk->len;
	flow_adjust_memory(flow, -chunk_memory_size(chunk));
	free(chunk->clock);
	free(chunk);
}

struct chunk *
chunk_new(struct flow *flow, const void *data, size_t len, size_t cap,
    unsigned int flags)
{
	struct chunk *chunk;

	if ((chunk = malloc(sizeof(*chunk) + cap)) == NULL)
		return NULL;
	memset(chunk, 0, sizeof(*chunk));
	chunk->cap = cap;
	chunk->len = len;
	chunk->flags = flags;
	chunk->sent_ns = flow->conn->net->loop.now_ns;
	if (len > 0)
		memcpy(chunk->data, data, len);
	flow_adjust_memory(flow, chunk_memory_size(chunk));
	return chunk;
}

/*
 * Return the earliest time at which a chunk that arrives now may be delivered.
 */
static int64_t
draw_delivery_time(struct flow *flow, const struct chunk *chunk)
{
	struct net *net = flow->conn->net;
	const struct fault *fault;
	struct rand_key key;
	int64_t at = loop_now(&net->loop), delay;

	for (int kind = FAULT_DELAY; kind <= FAULT_CHAOS_DELAY; kind++) {
		if (!(flow->hit & FAULT_BIT(kind)))
			continue;
		fault = &flow->link->fault[kind];
		key = rand_mix_number(flow_make_rand_key(net, flow,
		    fault_names[kind]), flow->frames);
		delay = rand_draw_delay(key, fault->time_ns, fault->time2_ns,
		    fault->dist);
		at += delay;
		if (delay > 0 && chunk->len > 0)
			fault_count_effect(net, flow->link,
			    (enum fault_kind)kind);
	}
	return at;
}

void
chunk_append(struct flow *flow, struct chunk *chunk)
{
	chunk->at_ns = draw_delivery_time(flow, chunk);
	chunk->next = NULL;
	if (flow->tail != NULL)
		flow->tail->next = chunk;
	else
		flow->head = chunk;
	flow->tail = chunk;
	flow->queued += chunk->len;
}

int
flow_enqueue(struct flow *flow, const void *data, size_t len,
    unsigned int flags)
{
	struct net *net = flow->conn->net;
	bool delayed = flow->hit & FAULT_DELAYS;
	struct chunk *chunk = flow->tail;
	size_t cap = len;

	if (chunk != NULL && flags == 0 && chunk->flags == 0 && !delayed &&
	    net->trace->file == NULL && chunk->at_ns <= net->loop.now_ns &&
	    chunk->cap - chunk->off - chunk->len >= len) {
		memcpy(chunk->data + chunk->off + chunk->len, data, len);
		chunk->len += len;
		flow->queued += len;
		return 0;
	}
	if (flags == 0 && !delayed && cap < CHUNK_MIN)
		cap = CHUNK_MIN;
	if ((chunk = chunk_new(flow, data, len, cap, flags)) == NULL)
		return -1;
	if (len > 0)
		chunk->clock = trace_sent(net, flow_route(flow), len);
	chunk_append(flow, chunk);
	return 0;
}

/*
 * A flow can use its part of a rate only if it has bytes ready, so the second
 * half of a buffer is kept for the flows that hold less than an equal part.
 */
static bool
exceeds_fair_share(const struct flow *flow)
{
	const struct net *net = flow->conn->net;
	const struct link *link = flow->link;

	return (link->buffered > net->link_buffer / 2 &&
	    flow->buffered * link->proxy->holders > net->link_buffer) ||
	    (net->buffered > net->net_buffer / 2 &&
	    flow->buffered * net->proxy->holders > net->net_buffer);
}

size_t
flow_measure_room(const struct flow *flow, size_t most)
{
	const struct net *net = flow->conn->net;
	uint64_t left;

	if (flow->link->buffered < net->link_buffer &&
	    net->buffered < net->net_buffer &&
	    !((flow->hit & FAULT_RATES) && exceeds_fair_share(flow))) {
		left = net->link_buffer - flow->link->buffered;
		if (left > most)
			return most;
		return left > FLOW_MIN ? left : FLOW_MIN;
	}
	if (flow->buffered < FLOW_MIN)
		return FLOW_MIN;
	/*
	 * An incomplete message may exceed the limits, or it could never be
	 * delivered.
	 */
	if (flow->partial.len > 0 && flow->head == NULL && flow->swap == NULL)
		return most;
	return 0;
}

void
flow_discard_queue(struct flow *flow)
{
	rate_cancel_request(flow);
	while (flow->head != NULL)
		chunk_pop(flow);
	if (flow->swap != NULL) {
		flow_adjust_memory(flow, -chunk_memory_size(flow->swap));
		free(flow->swap->clock);
		free(flow->swap);
		flow->swap = NULL;
	}
	timer_disarm(&flow->conn->net->loop, &flow->swap_timer);
	flow_adjust_memory(flow, -(int64_t)flow->partial.cap);
	buf_release(&flow->partial);
}

void
flow_release(struct flow *flow)
{
	struct net *net = flow->conn->net;

	flow_discard_queue(flow);
	timer_disarm(&net->loop, &flow->timer);
	free(flow->frame);
	flow->frame = NULL;
	loop_cancel_deferred(&net->loop, &flow->task);
}

void
flow_run_later(struct flow *flow)
{
	if (!flow->conn->gone)
		loop_defer(&flow->conn->net->loop, &flow->task);
}

void
flow_wake_at(struct flow *flow, int64_t at_ns)
{
	timer_arm(&flow->conn->net->loop, &flow->timer, at_ns);
}

bool
flow_is_held(const struct flow *flow)
{
	return flow->blocked || (flow->side == 0 && flow->conn->deferred);
}

bool
flow_drops_input(const struct flow *flow)
{
	return (flow->blocked && flow->mode != NETCTL_MODE_HOLD) ||
	    ((flow->hit & FAULT_BIT(FAULT_CONNECT)) && flow->conn->deferred &&
	    flow->link->fault[FAULT_CONNECT].mode == NETCTL_MODE_DROP);
}

uint64_t
flow_pending_bytes(const struct flow *flow)
{
	return flow->queued + flow->partial.len +
	    (flow->swap != NULL ? flow->swap->len : 0);
}

void
flow_count_held(struct flow *flow)
{
	uint64_t from = flow->held_to > flow->out ? flow->held_to : flow->out;

	flow->held_to = flow->out + flow_pending_bytes(flow);
	if (flow->held_to > from)
		flow->link->held_ever += flow->held_to - from;
}

/* Bytes that were queued before the link was blocked are held too. */
void
flow_count_block_effects(struct flow *flow)
{
	flow_count_held(flow);
	if (flow->queued == 0)
		return;
	for (int kind = 0; kind < FAULT_CONNECT; kind++)
		if (flow->hit & FAULT_BIT(kind))
			fault_count_effect(flow->conn->net, flow->link,
			    (enum fault_kind)kind);
}
