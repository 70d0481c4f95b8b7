/* packet: read packets from the hub, and pass each to the queue of its link. */

#include "packet.h"

#include <sys/epoll.h>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <unistd.h>

#include "inside.h"
#include "cmd/partsim/record/record.h"
#include "lib/base/num.h"

/* After this time, verbs and timers get a turn. */
#define TURN_NS		NUM_NS_PER_MS
/* The sleep between two turns of packets_forward_until(). */
#define REST_US		200

/* This prints no warning, because a correct program may probe any address. */
static void
log_unroutable_once(struct net *net, unsigned int from, uint32_t address)
{
	struct packets *packets = net->packets;

	if (packets->unroutable_cnt == UNROUTABLE_MAX)
		return;
	for (size_t i = 0; i < packets->unroutable_cnt; i++)
		if (packets->unroutable[i] == address)
			return;
	packets->unroutable[packets->unroutable_cnt++] = address;
	log_note(net, "unroutable", "unroutable %s from %s",
	    inet_ntoa((struct in_addr){ htonl(address) }),
	    net->nodes[from]->name);
}

static void
forward_packet(struct net *net, unsigned int from, const struct packet *packet)
{
	bool to_all = IN_MULTICAST(packet->to) ||
	    packet->to == HOST_BROADCAST || packet->to == INADDR_BROADCAST;
	bool is_routable = false;

	/* Signal congestion, or TCP would speed up until the rings overflow. */
	if (tap_has_backlog(net->packets->tap))
		packet_mark_congestion(packet);
	for (unsigned int to = 0; to < net->nodes_cnt; to++) {
		if (!to_all && packet->to != HOST_ADDR(to))
			continue;
		is_routable = true;
		if (net->links[from][to] != NULL)
			link_queue_submit(net, net->links[from][to], packet);
	}
	if (!is_routable)
		log_unroutable_once(net, from, packet->to);
}

static void
receive_frames(struct net *net, struct watch *watch, uint32_t events)
{
	int64_t until = net->loop.now_ns + TURN_NS;
	struct tap *tap = watch->owner;
	struct tap_frame frame;
	struct packet packet;

	(void)events;
	while (net->loop.now_ns < until && tap_peek(tap, &frame)) {
		loop_now(&net->loop);
		if (frame.from < net->nodes_cnt &&
		    packet_parse(&packet, frame.data, frame.len))
			forward_packet(net, frame.from, &packet);
		tap_release_frame(tap);
	}
}

void
packets_forward_until(struct net *net, struct mono deadline)
{
	do {
		(void)usleep(REST_US);
		loop_now(&net->loop);
		receive_frames(net, &net->packets->watch, EPOLLIN);
		for (size_t i = 0; i < net->nodes_cnt; i++)
			for (size_t j = 0; j < net->nodes_cnt; j++)
				if (net->links[i][j] != NULL)
					link_queue_deliver_due(net,
					    net->links[i][j]);
	} while (net->loop.now_ns < deadline.ns);
}

static void
flush_capture(struct net *net, void *pcap)
{
	(void)net;
	fflush(pcap);
}

int
packets_open(struct net *net, const int taps[HOST_TAPS], FILE *pcap)
{
	struct tap *tap = tap_open(taps);

	if (tap == NULL ||
	    (net->packets = malloc(sizeof(*net->packets))) == NULL) {
		tap_close(tap);
		return -1;
	}
	*net->packets = (struct packets){ .tap = tap, .pcap = pcap,
	    .watch = { .event = receive_frames, .owner = tap },
	    .flush = { .run = flush_capture, .arg = pcap } };
	if (pcap != NULL)
		pcap_write_header(pcap);
	for (int i = 0; i < HOST_TAPS; i++)
		if (loop_watch(net->loop.epoll, taps[i], &net->packets->watch,
		    EPOLLIN) == -1)
			return -1;
	return 0;
}

void
packets_close(struct net *net)
{
	if (net->packets == NULL)
		return;
	for (size_t i = 0; i < net->nodes_cnt; i++)
		for (size_t j = 0; j < net->nodes_cnt; j++)
			if (net->links[i][j] != NULL)
				link_queue_free(net, net->links[i][j]);
	loop_cancel_deferred(&net->loop, &net->packets->flush);
	tap_close(net->packets->tap);
	free(net->packets);
}

uint64_t
packets_count_overflow(const struct net *net)
{
	return net->packets->overflow += tap_count_dropped(net->packets->tap);
}
