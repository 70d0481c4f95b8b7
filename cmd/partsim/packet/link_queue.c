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

#define QUEUE_TIMERS	2
/* The packets that one link delivers in a turn of the loop. */
#define TURN_PACKETS_MAX	64
/* An idle link saves up this much of its rate. */
#define BURST_NS	(10 * NUM_NS_PER_MS)
/* A reordered packet waits this long for the next one. */
#define REORDER_WAIT_NS	(20 * NUM_NS_PER_MS)

struct queued_packet {
	STAILQ_ENTRY(queued_packet) entry;
	struct packet packet;
	int64_t sent_ns, due_ns;
	/* The sender's vector clock, when tracing. */
	uint32_t *clock;
	/* It is already counted in held_ever. */
	bool held;
	unsigned char data[];
};

STAILQ_HEAD(packet_list, queued_packet);

struct link_queue {
	struct packet_list packets;
	/* A reordered packet, which will follow the next one. */
	struct queued_packet *swap;
	/* The packets that met a fault; this is part of the random key. */
	uint64_t entered;
	uint64_t payload;		/* The bytes of payload in the queue. */
	int64_t spent_ns;		/* The rate is used up to this time. */
	struct timer timer, swap_timer;
	struct loop_task more;
};

static struct route
link_route(const struct link *link)
{
	return (struct route){ .link = link };
}

/* Count an effect for each of these faults that is in force. */
static void
count_fault_effects(struct net *net, struct link *link, unsigned int kinds)
{
	for (enum fault_kind kind = 0; kind < FAULT_KINDS; kind++)
		if (link->faults & kinds & FAULT_BIT(kind))
			fault_count_effect(net, link, kind);
}

/* --- delivering, dropping and holding ------------------------------------ */

static void
deliver_packet(struct net *net, struct link *link, const struct packet *packet,
    int64_t sent_ns)
{
	struct packets *packets = net->packets;

	if (tap_send(packets->tap, link->to->index, packet) == -1) {
		packets->overflow++;
		return;
	}
	link->packets++;
	link->carried += packet->payload;
	if (packet->is_syn_ack)
		net->links[link->to->index][link->from->index]->opened++;
	trace_add_event(net, TRACE_BYTES, link_route(link), sent_ns,
	    packet->payload);
	if (packets->pcap != NULL) {
		pcap_write_frame(packets->pcap, packet->data + PACKET_ETHER_AT,
		    packet->len - PACKET_ETHER_AT);
		loop_defer(&net->loop, &packets->flush);
	}
}

static void
drop_packet(struct net *net, struct link *link, const struct packet *packet)
{
	link->dropped += packet->payload;
	trace_add_event(net, TRACE_DROPPED, link_route(link), net->loop.now_ns,
	    packet->payload);
}

/* Apply the link's blocking faults.  Return false if they drop the packet. */
static bool
apply_blocking_faults(struct net *net, struct link *link,
    const struct packet *packet)
{
	if (!(link->faults & FAULT_BLOCKS))
		return true;
	count_fault_effects(net, link, FAULT_BLOCKS);
	if (packet->tcp && !link_has_block(link, NETCTL_MODE_DROP, true))
		return true;
	drop_packet(net, link, packet);
	return false;
}

static void
count_as_held_once(struct net *net, struct link *link,
    struct queued_packet *queued)
{
	if (queued->held || !(link->faults & FAULT_BLOCKS))
		return;
	queued->held = true;
	link->held_ever += queued->packet.payload;
	trace_add_event(net, TRACE_HELD, link_route(link), queued->sent_ns,
	    queued->packet.payload);
}

/*
 * Copy a packet for the queue.  Return NULL if there is no room, so that the
 * packet is lost.  The buffer limits do not apply to an empty queue.
 */
static struct queued_packet *
copy_packet(struct net *net, struct link *link, const struct packet *packet,
    int64_t delay_ns)
{
	size_t size = sizeof(struct queued_packet) + packet->len;
	struct queued_packet *queued;

	if ((link->buffered > 0 && (link->buffered + size > net->link_buffer ||
	    net->buffered + size > net->net_buffer)) ||
	    (queued = malloc(size)) == NULL) {
		net->packets->overflow++;
		return NULL;
	}
	*queued = (struct queued_packet){ .packet = *packet, .sent_ns =
	    net->loop.now_ns, .due_ns = net->loop.now_ns + delay_ns };
	queued->packet.data = memcpy(queued->data, packet->data, packet->len);
	if (packet->payload > 0)
		queued->clock = trace_sent(net, link_route(link),
		    packet->payload);
	link->buffered += size;
	net->buffered += size;
	link->link_queue->payload += packet->payload;
	count_as_held_once(net, link, queued);
	return queued;
}

static void
free_packet(struct net *net, struct link *link, struct queued_packet *queued)
{
	link->buffered -= sizeof(*queued) + queued->packet.len;
	net->buffered -= sizeof(*queued) + queued->packet.len;
	link->link_queue->payload -= queued->packet.payload;
	free(queued->clock);
	free(queued);
}

/* --- leaving ------------------------------------------------------------- */

/*
 * Return the time at which the link's slowest rate lets this packet leave, or 0
 * if the link has no rate limit.
 */
static int64_t
compute_departure_time(const struct link *link,
    const struct queued_packet *queued)
{
	uint64_t rate = UINT64_MAX;
	int64_t from = queued->due_ns - BURST_NS;

	if (!(link->faults & FAULT_RATES))
		return 0;
	for (int kind = FAULT_RATE; kind <= FAULT_CHAOS_RATE; kind++)
		if (link->fault[kind].on && link->fault[kind].number < rate)
			rate = link->fault[kind].number;
	if (from < link->link_queue->spent_ns)
		from = link->link_queue->spent_ns;
	return from + (int64_t)((queued->packet.len -
	    PACKET_IP_AT) * NUM_NS_PER_S / rate);
}

/* Deliver the packets whose time has come. */
static void
deliver_due_packets(struct net *net, void *arg)
{
	struct link *link = arg;
	struct link_queue *queue = link->link_queue;
	struct queued_packet *queued;
	int64_t departure, at;

	for (int cnt = 0; !(link->faults & FAULT_BLOCKS) &&
	    (queued = STAILQ_FIRST(&queue->packets)) != NULL; cnt++) {
		departure = compute_departure_time(link, queued);
		at = departure > queued->due_ns ? departure : queued->due_ns;
		if (at > net->loop.now_ns) {
			timer_arm(&net->loop, &queue->timer, at);
			return;
		}
		/*
		 * Each packet provokes answers, which need room in the rings.
		 */
		if (cnt == TURN_PACKETS_MAX ||
		    (cnt > 0 && tap_has_backlog(net->packets->tap))) {
			loop_defer(&net->loop, &queue->more);
			return;
		}
		if (departure > queued->due_ns)
			count_fault_effects(net, link, FAULT_RATES);
		queue->spent_ns = departure;
		STAILQ_REMOVE_HEAD(&queue->packets, entry);
		deliver_packet(net, link, &queued->packet, queued->sent_ns);
		if (queued->packet.payload > 0)
			trace_delivered(net, link_route(link), queued->clock,
			    queued->packet.payload);
		free_packet(net, link, queued);
	}
}

static void
release_reordered(struct net *net, struct link_queue *queue)
{
	if (queue->swap != NULL)
		STAILQ_INSERT_TAIL(&queue->packets, queue->swap, entry);
	queue->swap = NULL;
	timer_disarm(&net->loop, &queue->swap_timer);
}

static void
on_reorder_timeout(struct net *net, void *link)
{
	release_reordered(net, ((struct link *)link)->link_queue);
	deliver_due_packets(net, link);
}

void
link_queue_deliver_due(struct net *net, struct link *link)
{
	if (link->link_queue != NULL)
		deliver_due_packets(net, link);
}

/* The faults have changed: apply the new ones to the packets that wait. */
static void
reapply_faults(struct net *net, struct link *link)
{
	struct link_queue *queue = link->link_queue;
	struct packet_list old = STAILQ_HEAD_INITIALIZER(old);
	int64_t now = net->loop.now_ns, latest = now;
	struct queued_packet *queued;

	for (int kind = FAULT_DELAY; kind <= FAULT_CHAOS_DELAY; kind++)
		if (link->fault[kind].on)
			latest += link->fault[kind].time_ns +
			    link->fault[kind].time2_ns;
	release_reordered(net, queue);
	STAILQ_CONCAT(&old, &queue->packets);
	while ((queued = STAILQ_FIRST(&old)) != NULL) {
		STAILQ_REMOVE_HEAD(&old, entry);
		if (!apply_blocking_faults(net, link, &queued->packet)) {
			free_packet(net, link, queued);
			continue;
		}
		count_as_held_once(net, link, queued);
		if (queued->due_ns > latest)
			queued->due_ns = latest;
		/* A link saves up no bandwidth while it is cut. */
		if (queued->due_ns < now)
			queued->due_ns = now;
		STAILQ_INSERT_TAIL(&queue->packets, queued, entry);
	}
	loop_defer(&net->loop, &queue->more);
}

void
packets_set_fault(struct net *net, struct link *link, enum fault_kind kind,
    const struct netctl *command, struct fault_hits *hits)
{
	fault_store(net, link, kind, command);
	hits->links++;
	if (link->link_queue != NULL)
		reapply_faults(net, link);
}

void
packets_lift_faults(struct net *net, struct link *link, unsigned int kinds,
    struct fault_hits *hits)
{
	if (fault_remove(net, link, kinds) == 0)
		return;
	hits->links++;
	if (link->link_queue != NULL)
		reapply_faults(net, link);
}

/* --- entering ------------------------------------------------------------ */

static struct rand_key
make_random_key(const struct net *net, const struct link *link,
    enum fault_kind kind)
{
	struct rand_key key = rand_from_seed(net->seed);

	key = rand_mix_text(rand_mix_text(key, link->from->name),
	    link->to->name);
	return rand_mix_number(rand_mix_text(key, fault_names[kind]),
	    link->link_queue->entered);
}

/* Decide whether a loss, dup or reorder hits the newest packet; count a hit. */
static bool
roll_for_fault(struct net *net, struct link *link, enum fault_kind kind)
{
	struct fault *fault = &link->fault[kind];

	if (!fault->on || (fault->count > 0 && fault->used >= fault->count) ||
	    rand_draw_unit(make_random_key(net, link, kind)) >= fault->p)
		return false;
	fault->used++;
	fault_count_effect(net, link, kind);
	log_fault_decision(net, &(struct decision){ .kind = (unsigned char)kind,
	    .from = (unsigned char)link->from->index, .socket = "",
	    .to = (unsigned char)link->to->index,
	    .frame = link->link_queue->entered });
	return true;
}

static int64_t
draw_delay(struct net *net, struct link *link)
{
	const struct fault *fault;
	int64_t sum = 0, ns;

	for (enum fault_kind kind = FAULT_DELAY; kind <= FAULT_CHAOS_DELAY;
	    kind++) {
		fault = &link->fault[kind];
		if (fault->on &&
		    (ns = rand_draw_delay(make_random_key(net, link, kind),
		    fault->time_ns, fault->time2_ns, fault->dist)) > 0) {
			sum += ns;
			fault_count_effect(net, link, kind);
		}
	}
	return sum;
}

static void
enqueue_packet(struct net *net, struct link *link, const struct packet *packet)
{
	struct link_queue *queue = link->link_queue;
	struct queued_packet *queued, *duplicate;

	queue->entered += link->faults != 0;
	if (roll_for_fault(net, link, FAULT_LOSS)) {
		drop_packet(net, link, packet);
		return;
	}
	if ((queued = copy_packet(net, link, packet,
	    draw_delay(net, link))) == NULL)
		return;
	if (roll_for_fault(net, link, FAULT_DUP)) {
		if ((duplicate = copy_packet(net, link, packet,
		    queued->due_ns - queued->sent_ns)) != NULL)
			STAILQ_INSERT_TAIL(&queue->packets, duplicate, entry);
	} else if (queue->swap == NULL &&
	    roll_for_fault(net, link, FAULT_REORDER)) {
		queue->swap = queued;
		timer_arm(&net->loop, &queue->swap_timer,
		    net->loop.now_ns + REORDER_WAIT_NS);
		return;
	}
	STAILQ_INSERT_TAIL(&queue->packets, queued, entry);
	release_reordered(net, queue);
}

static int
create_queue(struct net *net, struct link *link)
{
	if (timers_reserve(&net->loop, QUEUE_TIMERS) == -1)
		return -1;
	if ((link->link_queue = malloc(sizeof(*link->link_queue))) == NULL) {
		timers_unreserve(&net->loop, QUEUE_TIMERS);
		return -1;
	}
	*link->link_queue = (struct link_queue){ .timer =
	    { .fire = deliver_due_packets, .arg = link },
	    .swap_timer = { .fire = on_reorder_timeout, .arg = link },
	    .more = { .run = deliver_due_packets, .arg = link } };
	STAILQ_INIT(&link->link_queue->packets);
	return 0;
}

void
link_queue_submit(struct net *net, struct link *link,
    const struct packet *packet)
{
	unsigned char data[PACKET_SEGMENT_MAX];
	struct packet segment;

	if (link->faults == 0 && link->buffered == 0 &&
	    net->trace->file == NULL) {
		deliver_packet(net, link, packet, net->loop.now_ns);
		return;
	}
	link->deferred += packet->is_syn && (link->faults & FAULT_BLOCKS);
	if (!apply_blocking_faults(net, link, packet))
		return;
	if (link->link_queue == NULL && create_queue(net, link) == -1) {
		net->packets->overflow++;
		return;
	}
	if (packet->mss == 0 || !(link->faults & (FAULT_FRAMED | FAULT_RATES)))
		enqueue_packet(net, link, packet);
	else
		for (size_t i = 0;
		    packet_get_segment(packet, i, &segment, data); i++)
			enqueue_packet(net, link, &segment);
	deliver_due_packets(net, link);
}

void
link_queue_free(struct net *net, struct link *link)
{
	struct link_queue *queue = link->link_queue;
	struct queued_packet *queued;

	if (queue == NULL)
		return;
	release_reordered(net, queue);
	while ((queued = STAILQ_FIRST(&queue->packets)) != NULL) {
		STAILQ_REMOVE_HEAD(&queue->packets, entry);
		free_packet(net, link, queued);
	}
	timer_disarm(&net->loop, &queue->timer);
	timers_unreserve(&net->loop, QUEUE_TIMERS);
	loop_cancel_deferred(&net->loop, &queue->more);
	free(queue);
}

uint64_t
packets_count_queued(const struct link *link)
{
	return link->link_queue != NULL ? link->link_queue->payload : 0;
}
