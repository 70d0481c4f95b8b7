/*
 * link_queue: the packets of one directed link, and what its faults do to them.
 *
 * Loss, dup, reorder and delay apply when a packet enters, the rate when it
 * leaves.  A blocked link holds TCP, because after a long loss TCP takes almost
 * as long again to notice the healing.  Other packets would be stale by then.
 */

#include <sys/queue.h>

#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "cmd/partsim/record/record.h"
#include "lib/base/num.h"

#define LANE_TIMERS	2
#define RUN_MAX		64			/* packets in a turn */
#define BURST_NS	(10 * NUM_NS_PER_MS)	/* that an idle link saves up */
#define SWAP_NS		(20 * NUM_NS_PER_MS)	/* reorder waits for a packet */

struct waiter {
	STAILQ_ENTRY(waiter) entry;
	struct packet packet;
	int64_t sent_ns, due_ns;
	uint32_t *clock;		/* of the sender, when tracing */
	bool held;			/* and counted in held_ever */
	unsigned char data[];
};

STAILQ_HEAD(waiters, waiter);

struct link_queue {
	struct waiters queue;
	struct waiter *swap;		/* reorder: goes after the next packet */
	uint64_t entered;		/* packets that met a fault: the dice */
	uint64_t payload;		/* bytes that wait */
	int64_t spent_ns;		/* the rate is used up to here */
	struct timer timer, swap_timer;
	struct loop_task more;
};

static struct route
route_of(const struct link *l)
{
	return (struct route){ .link = l };
}

/* Count an effect for each of these faults that is in force. */
static void
bite(struct net *n, struct link *l, unsigned int kinds)
{
	for (enum fault_kind k = 0; k < FAULT_KINDS; k++)
		if (l->faults & kinds & FAULT_BIT(k))
			fault_count_effect(n, l, k);
}

/* --- the fates of a packet ----------------------------------------------- */

static void
deliver(struct net *n, struct link *l, const struct packet *p,
    int64_t sent_ns)
{
	struct packets *all = n->packets;

	if (tap_send(all->tap, l->to->index, p) == -1) {
		all->overflow++;
		return;
	}
	l->packets++;
	l->carried += p->payload;
	if (p->is_syn_ack)
		n->links[l->to->index][l->from->index]->opened++;
	trace_add_event(n, TRACE_BYTES, route_of(l), sent_ns, p->payload);
	if (all->pcap != NULL) {
		pcap_write_frame(all->pcap, p->data + PACKET_ETHER_AT,
		    p->len - PACKET_ETHER_AT);
		loop_defer(&n->loop, &all->flush);
	}
}

static void
lose(struct net *n, struct link *l, const struct packet *p)
{
	l->dropped += p->payload;
	trace_add_event(n, TRACE_DROPPED, route_of(l), n->loop.now_ns,
	    p->payload);
}

/* Meet the faults that block the link, if any; false: the packet is lost. */
static bool
survives_block(struct net *n, struct link *l, const struct packet *p)
{
	if (!(l->faults & FAULT_BLOCKS))
		return true;
	bite(n, l, FAULT_BLOCKS);
	if (p->tcp && !link_has_block(l, NETCTL_MODE_DROP, true))
		return true;
	lose(n, l, p);
	return false;
}

static void
count_held(struct net *n, struct link *l, struct waiter *w)
{
	if (w->held || !(l->faults & FAULT_BLOCKS))
		return;
	w->held = true;
	l->held_ever += w->packet.payload;
	trace_add_event(n, TRACE_HELD, route_of(l), w->sent_ns,
	    w->packet.payload);
}

/* NULL: there is no room, and the packet is lost.  An empty lane has room. */
static struct waiter *
waiter_new(struct net *n, struct link *l, const struct packet *p,
    int64_t delay_ns)
{
	size_t size = sizeof(struct waiter) + p->len;
	struct waiter *w;

	if ((l->buffered > 0 && (l->buffered + size > n->link_buffer ||
	    n->buffered + size > n->net_buffer)) || (w = malloc(size)) == NULL) {
		n->packets->overflow++;
		return NULL;
	}
	*w = (struct waiter){ .packet = *p, .sent_ns = n->loop.now_ns,
	    .due_ns = n->loop.now_ns + delay_ns };
	w->packet.data = memcpy(w->data, p->data, p->len);
	if (p->payload > 0)
		w->clock = trace_sent(n, route_of(l), p->payload);
	l->buffered += size;
	n->buffered += size;
	l->link_queue->payload += p->payload;
	count_held(n, l, w);
	return w;
}

static void
waiter_free(struct net *n, struct link *l, struct waiter *w)
{
	l->buffered -= sizeof(*w) + w->packet.len;
	n->buffered -= sizeof(*w) + w->packet.len;
	l->link_queue->payload -= w->packet.payload;
	free(w->clock);
	free(w);
}

/* --- leaving ------------------------------------------------------------- */

/* When the slowest rate of the link has carried the first packet; 0: no rate. */
static int64_t
paid_at(const struct link *l, const struct waiter *w)
{
	uint64_t rate = UINT64_MAX;
	int64_t from = w->due_ns - BURST_NS;

	if (!(l->faults & FAULT_RATES))
		return 0;
	for (int k = FAULT_RATE; k <= FAULT_CHAOS_RATE; k++)
		if (l->fault[k].on && l->fault[k].number < rate)
			rate = l->fault[k].number;
	if (from < l->link_queue->spent_ns)
		from = l->link_queue->spent_ns;
	return from + (int64_t)((w->packet.len - PACKET_IP_AT) * NUM_NS_PER_S /
	    rate);
}

/* Deliver the packets whose time has come. */
static void
run(struct net *n, void *link)
{
	struct link *l = link;
	struct link_queue *q = l->link_queue;
	struct waiter *w;
	int64_t paid, at;

	for (int cnt = 0; !(l->faults & FAULT_BLOCKS) &&
	    (w = STAILQ_FIRST(&q->queue)) != NULL; cnt++) {
		paid = paid_at(l, w);
		at = paid > w->due_ns ? paid : w->due_ns;
		if (at > n->loop.now_ns) {
			timer_arm(&n->loop, &q->timer, at);
			return;
		}
		/* Each packet provokes answers, which need room in the rings. */
		if (cnt == RUN_MAX ||
		    (cnt > 0 && tap_is_crowded(n->packets->tap))) {
			loop_defer(&n->loop, &q->more);
			return;
		}
		if (paid > w->due_ns)
			bite(n, l, FAULT_RATES);
		q->spent_ns = paid;
		STAILQ_REMOVE_HEAD(&q->queue, entry);
		deliver(n, l, &w->packet, w->sent_ns);
		if (w->packet.payload > 0)
			trace_delivered(n, route_of(l), w->clock,
			    w->packet.payload);
		waiter_free(n, l, w);
	}
}

static void
queue_swap(struct net *n, struct link_queue *q)
{
	if (q->swap != NULL)
		STAILQ_INSERT_TAIL(&q->queue, q->swap, entry);
	q->swap = NULL;
	timer_disarm(&n->loop, &q->swap_timer);
}

static void
swap_ran_out(struct net *n, void *link)
{
	queue_swap(n, ((struct link *)link)->link_queue);
	run(n, link);
}

void
link_queue_deliver_due(struct net *n, struct link *l)
{
	if (l->link_queue != NULL)
		run(n, l);
}

/* The faults have changed: apply the new ones to the packets that wait. */
static void
refresh(struct net *n, struct link *l)
{
	struct link_queue *q = l->link_queue;
	struct waiters old = STAILQ_HEAD_INITIALIZER(old);
	int64_t now = n->loop.now_ns, latest = now;
	struct waiter *w;

	for (int k = FAULT_DELAY; k <= FAULT_CHAOS_DELAY; k++)
		if (l->fault[k].on)
			latest += l->fault[k].time_ns + l->fault[k].time2_ns;
	queue_swap(n, q);
	STAILQ_CONCAT(&old, &q->queue);
	while ((w = STAILQ_FIRST(&old)) != NULL) {
		STAILQ_REMOVE_HEAD(&old, entry);
		if (!survives_block(n, l, &w->packet)) {
			waiter_free(n, l, w);
			continue;
		}
		count_held(n, l, w);
		if (w->due_ns > latest)
			w->due_ns = latest;
		if (w->due_ns < now)	/* the time of a cut pays for no bytes */
			w->due_ns = now;
		STAILQ_INSERT_TAIL(&q->queue, w, entry);
	}
	loop_defer(&n->loop, &q->more);
}

void
packets_set_fault(struct net *n, struct link *l, enum fault_kind kind,
    const struct netctl *c, struct fault_hits *hits)
{
	fault_store(n, l, kind, c);
	hits->links++;
	if (l->link_queue != NULL)
		refresh(n, l);
}

void
packets_lift_faults(struct net *n, struct link *l, unsigned int kinds,
    struct fault_hits *hits)
{
	if (fault_remove(n, l, kinds) == 0)
		return;
	hits->links++;
	if (l->link_queue != NULL)
		refresh(n, l);
}

/* --- entering ------------------------------------------------------------ */

static struct rand_key
dice(const struct net *n, const struct link *l, enum fault_kind k)
{
	struct rand_key key = rand_from_seed(n->seed);

	key = rand_mix_text(rand_mix_text(key, l->from->name), l->to->name);
	return rand_mix_number(rand_mix_text(key, fault_names[k]),
	    l->link_queue->entered);
}

/* Is the newest packet drawn for a loss, a dup or a reorder? */
static bool
is_drawn(struct net *n, struct link *l, enum fault_kind k)
{
	struct fault *f = &l->fault[k];

	if (!f->on || (f->count > 0 && f->used >= f->count) ||
	    rand_draw_unit(dice(n, l, k)) >= f->p)
		return false;
	f->used++;
	fault_count_effect(n, l, k);
	log_decision(n, &(struct decision){ .kind = (unsigned char)k,
	    .from = (unsigned char)l->from->index, .socket = "", .to =
	    (unsigned char)l->to->index, .frame = l->link_queue->entered });
	return true;
}

static int64_t
draw_delay(struct net *n, struct link *l)
{
	const struct fault *f;
	int64_t sum = 0, ns;

	for (enum fault_kind k = FAULT_DELAY; k <= FAULT_CHAOS_DELAY; k++) {
		f = &l->fault[k];
		if (f->on && (ns = rand_draw_delay(dice(n, l, k), f->time_ns,
		    f->time2_ns, f->dist)) > 0) {
			sum += ns;
			fault_count_effect(n, l, k);
		}
	}
	return sum;
}

static void
enter(struct net *n, struct link *l, const struct packet *p)
{
	struct link_queue *q = l->link_queue;
	struct waiter *w, *twin;

	q->entered += l->faults != 0;
	if (is_drawn(n, l, FAULT_LOSS)) {
		lose(n, l, p);
		return;
	}
	if ((w = waiter_new(n, l, p, draw_delay(n, l))) == NULL)
		return;
	if (is_drawn(n, l, FAULT_DUP)) {
		if ((twin = waiter_new(n, l, p, w->due_ns - w->sent_ns)) != NULL)
			STAILQ_INSERT_TAIL(&q->queue, twin, entry);
	} else if (q->swap == NULL && is_drawn(n, l, FAULT_REORDER)) {
		q->swap = w;
		timer_arm(&n->loop, &q->swap_timer, n->loop.now_ns + SWAP_NS);
		return;
	}
	STAILQ_INSERT_TAIL(&q->queue, w, entry);
	queue_swap(n, q);
}

static int
lane_new(struct net *n, struct link *l)
{
	if (timers_reserve(&n->loop, LANE_TIMERS) == -1)
		return -1;
	if ((l->link_queue = malloc(sizeof(*l->link_queue))) == NULL) {
		timers_release(&n->loop, LANE_TIMERS);
		return -1;
	}
	*l->link_queue = (struct link_queue){ .timer = { .fire = run,
	    .arg = l }, .swap_timer = { .fire = swap_ran_out, .arg = l },
	    .more = { .run = run, .arg = l } };
	STAILQ_INIT(&l->link_queue->queue);
	return 0;
}

void
link_queue_submit(struct net *n, struct link *l, const struct packet *p)
{
	unsigned char data[PACKET_SEGMENT_MAX];
	struct packet segment;

	if (l->faults == 0 && l->buffered == 0 && n->trace->file == NULL) {
		deliver(n, l, p, n->loop.now_ns);
		return;
	}
	l->deferred += p->is_syn && (l->faults & FAULT_BLOCKS);
	if (!survives_block(n, l, p))
		return;
	if (l->link_queue == NULL && lane_new(n, l) == -1) {
		n->packets->overflow++;
		return;
	}
	if (p->mss == 0 || !(l->faults & (FAULT_FRAMED | FAULT_RATES)))
		enter(n, l, p);
	else
		for (size_t i = 0; packet_segment(p, i, &segment, data); i++)
			enter(n, l, &segment);
	run(n, l);
}

void
link_queue_free(struct net *n, struct link *l)
{
	struct link_queue *q = l->link_queue;
	struct waiter *w;

	if (q == NULL)
		return;
	queue_swap(n, q);
	while ((w = STAILQ_FIRST(&q->queue)) != NULL) {
		STAILQ_REMOVE_HEAD(&q->queue, entry);
		waiter_free(n, l, w);
	}
	timer_disarm(&n->loop, &q->timer);
	timers_release(&n->loop, LANE_TIMERS);
	loop_cancel_deferred(&n->loop, &q->more);
	free(q);
}

uint64_t
packets_count_queued(const struct link *l)
{
	return l->link_queue != NULL ? l->link_queue->payload : 0;
}
