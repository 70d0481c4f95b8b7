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
	struct loop_task flush;		/* of pcap */
	uint64_t overflow;		/* packets */
	/* These destinations belong to no host, and have been logged. */
	uint32_t unroutable[UNROUTABLE_MAX];
	size_t unroutable_cnt;
};

/* A frame that a host has sent. */
struct tap_frame {
	/* may be changed, until tap_release_frame() */
	unsigned char *data;
	size_t len;
	unsigned int from;		/* index of the host */
};

/* tap.c */
struct tap *tap_open(const int fds[HOST_TAPS]);	/* which are always taken */
void	tap_close(struct tap *t);		/* NULL is allowed */
bool	tap_peek(struct tap *t, struct tap_frame *f);	/* the oldest one */
void	tap_release_frame(struct tap *t);
/* many frames wait to be read */
bool	tap_is_crowded(const struct tap *t);
/* since the last call */
uint64_t tap_count_dropped(const struct tap *t);

int	tap_send(const struct tap *t, unsigned int to, const struct packet *p);

/* link_queue.c */
void	link_queue_submit(struct net *n, struct link *l,
	    const struct packet *p);
void	link_queue_deliver_due(struct net *n, struct link *l);
void	link_queue_free(struct net *n, struct link *l);

#endif /* CMD_PARTSIM_PACKET_INSIDE_H */
