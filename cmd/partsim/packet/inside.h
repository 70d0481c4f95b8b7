/* inside: what the files of packet/ share. */
#ifndef CMD_PARTSIM_PACKET_INSIDE_H
#define CMD_PARTSIM_PACKET_INSIDE_H

#include "ip.h"
#include "packet.h"

#define UNROUTABLE_MAX	64	/* The log names this many addresses. */

struct packets {
	struct tap *tap;
	struct watch watch;
	FILE *pcap;			/* or NULL */
	struct later flush;		/* of pcap */
	uint64_t overflow;		/* packets */
	/* These destinations belong to no host, and have been logged. */
	uint32_t unroutable[UNROUTABLE_MAX];
	size_t unroutable_cnt;
};

/* A frame that a host has sent. */
struct tap_frame {
	unsigned char *data;		/* may be changed, until tap_done() */
	size_t len;
	unsigned int from;		/* index of the host */
};

/* tap.c */
struct tap *tap_open(const int fds[HOST_TAPS]);	/* which are always taken */
void	tap_close(struct tap *t);		/* NULL is allowed */
bool	tap_peek(struct tap *t, struct tap_frame *f);	/* the oldest one */
void	tap_done(struct tap *t);
bool	tap_crowded(const struct tap *t);	/* many frames wait to be read */
uint64_t tap_dropped(const struct tap *t);	/* since the last call */
int	tap_send(const struct tap *t, unsigned int to, const struct packet *p);

/* link_queue.c */
void	lane_take(struct net *n, struct link *l, const struct packet *p);
void	lane_deliver_due(struct net *n, struct link *l);
void	lane_free(struct net *n, struct link *l);

#endif /* CMD_PARTSIM_PACKET_INSIDE_H */
