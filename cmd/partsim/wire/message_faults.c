/*
 * message_faults: bytes that come from a socket are held, thrown away, or cut
 * into messages of which each has its own fate.
 *
 * A message that is to change places waits for the next one; whether the next
 * one is drawn for anything must not depend on how long that takes, so it is
 * the decision that is remembered and not the waiting.
 */

#include <stdlib.h>

#include "wire.h"
#include "lib/base/num.h"

#define SWAP_NS		(20 * NUM_NS_PER_MS)	/* reorder waits so long */

static void
swap_flush(struct flow *d)
{
	struct chunk *ck = d->swap;

	if (ck == NULL)
		return;
	d->swap = NULL;
	timer_disarm(&d->conn->net->loop, &d->swap_timer);
	chunk_append(d, ck);
}

static void
swap_timer(struct net *n, void *arg)
{
	struct flow *d = arg;

	swap_flush(d);
	d->task.run(n, d);
}

void
flow_count_lost(struct flow *d, size_t len)
{
	struct net *n = d->conn->net;

	d->link->dropped += len;
	free(trace_sent(n, flow_route(d), len));
	trace_add_event(n, TRACE_DROPPED, flow_route(d), n->loop.now_ns, len);
}

/* The message that was queued last: in the trace it is sent only once. */
static int
repeat(struct flow *d, const unsigned char *data, size_t len)
{
	struct chunk *ck;

	if (d->conn->net->trace->file == NULL)
		return flow_enqueue(d, data, len, 0);
	if ((ck = chunk_new(d, data, len, len, 0)) == NULL)
		return -1;
	ck->clock = trace_copy_clock(d->tail->clock);
	chunk_append(d, ck);
	return 0;
}

/* One whole message: lost, changed, doubled, held back, or just passed on. */
static int
message(struct flow *d, unsigned char *data, size_t len)
{
	struct net *n = d->conn->net;
	bool second = d->reordered, again;
	uint64_t pick;

	d->frames++;
	if (fault_selects_message(n, d, FAULT_LOSS)) {
		fault_count_message(d, FAULT_LOSS);
		fault_count_effect(n, d->link, FAULT_LOSS);
		flow_count_lost(d, len);
		return 0;
	}
	if (fault_selects_message(n, d, FAULT_CORRUPT)) {
		pick = rand_draw_bits(rand_mix_number(flow_make_rand_key(n, d,
		    "bit"), d->frames));
		if (frame_corrupt(d->link->frame, data, len, pick) == 0) {
			fault_count_message(d, FAULT_CORRUPT);
			fault_count_effect(n, d->link, FAULT_CORRUPT);
		}
	}
	if ((again = fault_selects_message(n, d, FAULT_DUP))) {
		fault_count_message(d, FAULT_DUP);
		fault_count_effect(n, d->link, FAULT_DUP);
	}
	d->reordered = !second && !again &&
	    fault_selects_message(n, d, FAULT_REORDER);
	if (d->reordered) {
		fault_count_message(d, FAULT_REORDER);
		if ((d->swap = chunk_new(d, data, len, len, 0)) == NULL)
			return -1;
		d->swap->clock = trace_sent(n, flow_route(d), len);
		d->swap_timer.fire = swap_timer;
		d->swap_timer.arg = d;
		timer_arm(&n->loop, &d->swap_timer, n->loop.now_ns + SWAP_NS);
		return 0;
	}
	if (flow_enqueue(d, data, len, 0) == -1 ||
	    (again && repeat(d, data, len) == -1))
		return -1;
	if (d->swap != NULL)
		fault_count_effect(n, d->link, FAULT_REORDER);
	swap_flush(d);
	return 0;
}

/* What there is of a message goes on as it is. */
int
flow_flush_partial(struct flow *d)
{
	int rc = 0;

	swap_flush(d);
	if (d->partial.len > 0)
		rc = flow_enqueue(d, d->partial.data, d->partial.len, 0);
	flow_count_memory(d, -(int64_t)d->partial.cap);
	buf_release(&d->partial);
	return rc;
}

int
flow_reframe(struct flow *d)
{
	int rc = flow_flush_partial(d);

	free(d->frame);
	d->frame = NULL;
	d->unframed = d->in > 0;
	if (d->unframed)
		d->hit &= ~FAULT_FRAMED;
	return rc;
}

/* The stream is not what was declared: from here on it passes as it is. */
static int
unframe(struct flow *d)
{
	log_note(d->conn->net, "unframed", "%s %s conn %llu is not %s: its "
	    "messages cannot be told apart any more", d->link->from->name,
	    d->link->to->name, (unsigned long long)d->conn->ordinal,
	    netctl_frame_name(d->link->frame));
	d->unframed = true;
	d->hit &= ~FAULT_FRAMED;
	return flow_flush_partial(d);
}

static int
framed(struct flow *d, const unsigned char *data, size_t len)
{
	size_t cap = d->partial.cap, at = 0;
	ssize_t size = 0;
	int rc;

	if (d->frame == NULL &&
	    (d->frame = calloc(1, sizeof(*d->frame))) == NULL)
		return -1;
	rc = buf_put(&d->partial, data, len);
	flow_count_memory(d, (int64_t)(d->partial.cap - cap));
	if (rc == -1)
		return -1;
	while (at < d->partial.len && (size = frame_find_end(d->link->frame,
	    d->frame, d->partial.data + at, d->partial.len - at)) > 0) {
		if (message(d, d->partial.data + at, (size_t)size) == -1)
			return -1;
		at += (size_t)size;
	}
	buf_drop(&d->partial, at);
	if (size == -1)
		return unframe(d);
	if (d->partial.len == 0) {
		flow_count_memory(d, -(int64_t)d->partial.cap);
		buf_release(&d->partial);
	}
	return 0;
}

int
flow_ingest(struct flow *d, const unsigned char *data, size_t len)
{
	struct net *n = d->conn->net;
	struct link *l = d->link;
	int rc;

	for (int k = 0; d->blocked && k < FAULT_CONNECT; k++)
		if (d->hit & FAULT_BIT(k))
			fault_count_effect(n, l, (enum fault_kind)k);
	if (flow_drops_input(d)) {
		d->lost_bytes = true;
		flow_count_lost(d, len);
		return 0;
	}
	if (l->frame != NETCTL_RAW && !d->unframed) {
		rc = framed(d, data, len);
	} else {
		d->frames++;
		rc = flow_enqueue(d, data, len, 0);
	}
	if (flow_is_held(d)) {
		flow_count_held(d);
		trace_add_event(n, TRACE_HELD, flow_route(d), n->loop.now_ns,
		    len);
	}
	return rc;
}

int
flow_enqueue_end(struct flow *d, unsigned int flag)
{
	return flow_flush_partial(d) == -1 ? -1 :
	    flow_enqueue(d, NULL, 0, flag);
}
