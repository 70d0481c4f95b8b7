/*
 * message_faults: hold or drop incoming bytes, and lose, corrupt, duplicate or
 * reorder single messages.
 *
 * A reordered message waits a short time for the next one.  The decisions about
 * that next message must not depend on timing, so they use flow->reordered, and
 * not whether a message still waits.
 */

#include <stdlib.h>

#include "wire.h"
#include "lib/base/num.h"

/* A reordered message waits this long for the next one. */
#define REORDER_WAIT_NS	(20 * NUM_NS_PER_MS)

static void
release_reordered(struct flow *flow)
{
	struct chunk *chunk = flow->swap;

	if (chunk == NULL)
		return;
	flow->swap = NULL;
	timer_disarm(&flow->conn->net->loop, &flow->swap_timer);
	chunk_append(flow, chunk);
}

static void
on_reorder_timeout(struct net *net, void *arg)
{
	struct flow *flow = arg;

	release_reordered(flow);
	flow->task.run(net, flow);
}

void
flow_count_lost(struct flow *flow, size_t len)
{
	struct net *net = flow->conn->net;

	flow->link->dropped += len;
	free(trace_sent(net, flow_route(flow), len));
	trace_add_event(net, TRACE_DROPPED, flow_route(flow), net->loop.now_ns,
	    len);
}

/* Queue the last message again.  The trace shows it as sent only once. */
static int
queue_duplicate(struct flow *flow, const unsigned char *data, size_t len)
{
	struct chunk *chunk;

	if (flow->conn->net->trace->file == NULL)
		return flow_enqueue(flow, data, len, 0);
	if ((chunk = chunk_new(flow, data, len, len, 0)) == NULL)
		return -1;
	chunk->clock = trace_copy_clock(flow->tail->clock);
	chunk_append(flow, chunk);
	return 0;
}

/* Draw the faults for one complete message, and queue it unless it is lost. */
static int
apply_message_faults(struct flow *flow, unsigned char *data, size_t len)
{
	struct net *net = flow->conn->net;
	bool follows_reordered = flow->reordered, is_duplicated;
	uint64_t pick;

	flow->frames++;
	if (fault_selects_message(net, flow, FAULT_LOSS)) {
		fault_count_message(flow, FAULT_LOSS);
		fault_count_effect(net, flow->link, FAULT_LOSS);
		flow_count_lost(flow, len);
		return 0;
	}
	if (fault_selects_message(net, flow, FAULT_CORRUPT)) {
		pick = rand_draw_bits(rand_mix_number(flow_make_rand_key(net,
		    flow, "bit"), flow->frames));
		if (frame_corrupt(flow->link->frame, data, len, pick) == 0) {
			fault_count_message(flow, FAULT_CORRUPT);
			fault_count_effect(net, flow->link, FAULT_CORRUPT);
		}
	}
	if ((is_duplicated = fault_selects_message(net, flow, FAULT_DUP))) {
		fault_count_message(flow, FAULT_DUP);
		fault_count_effect(net, flow->link, FAULT_DUP);
	}
	flow->reordered = !follows_reordered && !is_duplicated &&
	    fault_selects_message(net, flow, FAULT_REORDER);
	if (flow->reordered) {
		fault_count_message(flow, FAULT_REORDER);
		if ((flow->swap = chunk_new(flow, data, len, len, 0)) == NULL)
			return -1;
		flow->swap->clock = trace_sent(net, flow_route(flow), len);
		flow->swap_timer.fire = on_reorder_timeout;
		flow->swap_timer.arg = flow;
		timer_arm(&net->loop, &flow->swap_timer,
		    net->loop.now_ns + REORDER_WAIT_NS);
		return 0;
	}
	if (flow_enqueue(flow, data, len, 0) == -1 ||
	    (is_duplicated && queue_duplicate(flow, data, len) == -1))
		return -1;
	if (flow->swap != NULL)
		fault_count_effect(net, flow->link, FAULT_REORDER);
	release_reordered(flow);
	return 0;
}

int
flow_flush_partial(struct flow *flow)
{
	int rc = 0;

	release_reordered(flow);
	if (flow->partial.len > 0)
		rc = flow_enqueue(flow, flow->partial.data, flow->partial.len,
		    0);
	flow_adjust_memory(flow, -(int64_t)flow->partial.cap);
	buf_release(&flow->partial);
	return rc;
}

int
flow_reset_framing(struct flow *flow)
{
	int rc = flow_flush_partial(flow);

	free(flow->frame);
	flow->frame = NULL;
	flow->unframed = flow->in > 0;
	if (flow->unframed)
		flow->hit &= ~FAULT_FRAMED;
	return rc;
}

/*
 * The stream does not have the declared framing, so pass the rest on unchanged.
 */
static int
give_up_framing(struct flow *flow)
{
	log_note(flow->conn->net, "unframed", "%s %s conn %llu is not %s: its "
	    "messages cannot be told apart any more", flow->link->from->name,
	    flow->link->to->name, (unsigned long long)flow->conn->ordinal,
	    netctl_frame_name(flow->link->frame));
	flow->unframed = true;
	flow->hit &= ~FAULT_FRAMED;
	return flow_flush_partial(flow);
}

static int
split_into_messages(struct flow *flow, const unsigned char *data, size_t len)
{
	size_t cap = flow->partial.cap, at = 0;
	ssize_t size = 0;
	int rc;

	if (flow->frame == NULL &&
	    (flow->frame = calloc(1, sizeof(*flow->frame))) == NULL)
		return -1;
	rc = buf_put(&flow->partial, data, len);
	flow_adjust_memory(flow, (int64_t)(flow->partial.cap - cap));
	if (rc == -1)
		return -1;
	while (at < flow->partial.len &&
	    (size = frame_find_end(flow->link->frame, flow->frame,
	    flow->partial.data + at, flow->partial.len - at)) > 0) {
		if (apply_message_faults(flow, flow->partial.data + at,
		    (size_t)size) == -1)
			return -1;
		at += (size_t)size;
	}
	buf_drop(&flow->partial, at);
	if (size == -1)
		return give_up_framing(flow);
	if (flow->partial.len == 0) {
		flow_adjust_memory(flow, -(int64_t)flow->partial.cap);
		buf_release(&flow->partial);
	}
	return 0;
}

int
flow_queue_or_drop(struct flow *flow, const unsigned char *data, size_t len)
{
	struct net *net = flow->conn->net;
	struct link *link = flow->link;
	int rc;

	for (int kind = 0; flow->blocked && kind < FAULT_CONNECT; kind++)
		if (flow->hit & FAULT_BIT(kind))
			fault_count_effect(net, link, (enum fault_kind)kind);
	if (flow_drops_input(flow)) {
		flow->lost_bytes = true;
		flow_count_lost(flow, len);
		return 0;
	}
	if (link->frame != NETCTL_RAW && !flow->unframed) {
		rc = split_into_messages(flow, data, len);
	} else {
		flow->frames++;
		rc = flow_enqueue(flow, data, len, 0);
	}
	if (flow_is_held(flow)) {
		flow_count_held(flow);
		trace_add_event(net, TRACE_HELD, flow_route(flow),
		    net->loop.now_ns, len);
	}
	return rc;
}

int
flow_enqueue_end(struct flow *flow, unsigned int flag)
{
	return flow_flush_partial(flow) == -1 ? -1 :
	    flow_enqueue(flow, NULL, 0, flag);
}
