/* packet: each packet from the hub is put on its link; see packet.h. */

#include "packet.h"

#include <sys/epoll.h>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <unistd.h>

#include "inside.h"
#include "cmd/partsim/record/record.h"
#include "lib/base/num.h"

#define TURN_NS		NUM_NS_PER_MS	/* then verbs and timers have a turn */
#define REST_US		200		/* between turns outside the loop */

/* This prints no warning, because a correct program may probe any address. */
static void
log_unroutable_once(struct net *n, unsigned int from, uint32_t address)
{
	struct packets *packets = n->packets;

	if (packets->unroutable_cnt == UNROUTABLE_MAX)
		return;
	for (size_t i = 0; i < packets->unroutable_cnt; i++)
		if (packets->unroutable[i] == address)
			return;
	packets->unroutable[packets->unroutable_cnt++] = address;
	log_note(n, "unroutable", "unroutable %s from %s",
	    inet_ntoa((struct in_addr){ htonl(address) }),
	    n->nodes[from]->name);
}

static void
forward(struct net *n, unsigned int from, const struct packet *p)
{
	bool to_all = IN_MULTICAST(p->to) || p->to == HOST_BROADCAST ||
	    p->to == INADDR_BROADCAST;
	bool is_routable = false;

	/* Otherwise TCP sends ever more, until the rings lose packets. */
	if (tap_is_crowded(n->packets->tap))
		packet_mark_congestion(p);
	for (unsigned int to = 0; to < n->nodes_cnt; to++) {
		if (!to_all && p->to != HOST_ADDR(to))
			continue;
		is_routable = true;
		if (n->links[from][to] != NULL)
			link_queue_submit(n, n->links[from][to], p);
	}
	if (!is_routable)
		log_unroutable_once(n, from, p->to);
}

static void
receive(struct net *n, struct watch *w, uint32_t events)
{
	int64_t until = n->loop.now_ns + TURN_NS;
	struct tap *t = w->owner;
	struct tap_frame f;
	struct packet p;

	(void)events;
	while (n->loop.now_ns < until && tap_peek(t, &f)) {
		loop_now(&n->loop);
		if (f.from < n->nodes_cnt && packet_parse(&p, f.data, f.len))
			forward(n, f.from, &p);
		tap_release_frame(t);
	}
}

void
packets_carry_until(struct net *n, struct mono deadline)
{
	do {
		(void)usleep(REST_US);
		loop_now(&n->loop);
		receive(n, &n->packets->watch, EPOLLIN);
		for (size_t i = 0; i < n->nodes_cnt; i++)
			for (size_t j = 0; j < n->nodes_cnt; j++)
				if (n->links[i][j] != NULL)
					link_queue_deliver_due(n,
					    n->links[i][j]);
	} while (n->loop.now_ns < deadline.ns);
}

static void
flush(struct net *n, void *pcap)
{
	(void)n;
	fflush(pcap);
}

int
packets_open(struct net *n, const int taps[HOST_TAPS], FILE *pcap)
{
	struct tap *t = tap_open(taps);

	if (t == NULL || (n->packets = malloc(sizeof(*n->packets))) == NULL) {
		tap_close(t);
		return -1;
	}
	*n->packets = (struct packets){ .tap = t, .pcap = pcap,
	    .watch = { .event = receive, .owner = t },
	    .flush = { .run = flush, .arg = pcap } };
	if (pcap != NULL)
		pcap_write_header(pcap);
	for (int i = 0; i < HOST_TAPS; i++)
		if (loop_watch(n->loop.epoll, taps[i], &n->packets->watch,
		    EPOLLIN) == -1)
			return -1;
	return 0;
}

void
packets_close(struct net *n)
{
	if (n->packets == NULL)
		return;
	for (size_t i = 0; i < n->nodes_cnt; i++)
		for (size_t j = 0; j < n->nodes_cnt; j++)
			if (n->links[i][j] != NULL)
				link_queue_free(n, n->links[i][j]);
	loop_cancel_deferred(&n->loop, &n->packets->flush);
	tap_close(n->packets->tap);
	free(n->packets);
}

uint64_t
packets_count_overflow(const struct net *n)
{
	return n->packets->overflow += tap_count_dropped(n->packets->tap);
}
