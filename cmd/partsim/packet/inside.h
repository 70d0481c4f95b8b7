/* inside: the declarations that the files of packet/ share. */
#ifndef CMD_PARTSIM_PACKET_INSIDE_H
#define CMD_PARTSIM_PACKET_INSIDE_H

#include "ip.h"
#include "packet.h"

#define UNROUTABLE_MAX	64	/* The log names this many addresses. */

struct packets {
	struct tap *tap;
	struct watch watch;
	FILE *pcap;			/* The capture file, or NULL. */
	struct loop_task flush;		/* It flushes the capture file. */
	uint64_t overflow;		/* Packets lost to a full buffer. */
	/* These destinations belong to no host, and have been logged. */
	uint32_t unroutable[UNROUTABLE_MAX];
	size_t unroutable_cnt;
};

/* A frame that a host has sent. */
struct tap_frame {
	/* The caller may change the bytes until it releases the frame. */
	unsigned char *data;
	size_t len;
	unsigned int from;		/* The index of the sending host. */
};

/* tap_sockets.c */
/* This takes over the descriptors, even if it fails. */
struct tap *tap_open(const int fds[HOST_TAPS]);
void	tap_close(struct tap *tap);	/* NULL is allowed */
/* Get the oldest unread frame; return false if there is none. */
bool	tap_peek(struct tap *tap, struct tap_frame *frame);

void	tap_release_frame(struct tap *tap);
/* Is more than an eighth of some ring waiting to be read? */
bool	tap_has_backlog(const struct tap *tap);
/* Count the frames that the kernel has dropped since the last call. */
uint64_t tap_count_dropped(const struct tap *tap);

int	tap_send(const struct tap *tap, unsigned int to,
	    const struct packet *packet);

/* link_queue.c */
void	link_queue_submit(struct net *net, struct link *link,
	    const struct packet *packet);
void	link_queue_deliver_due(struct net *net, struct link *link);
void	link_queue_free(struct net *net, struct link *link);

#endif /* CMD_PARTSIM_PACKET_INSIDE_H */
