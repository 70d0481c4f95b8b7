/*
 * ip: the headers of a packet, as a packet socket with PACKET_VNET_HDR has it.
 *
 * Source:  RFC 791, 768, 9293; packet(7).
 * Layout:  struct virtio_net_hdr, Ethernet, IPv4, TCP or another protocol.
 *          The first header leaves two jobs to the network card: the checksum,
 *          and cutting up to 64k of TCP into segments.  The receiver needs
 *          neither, so segments are cut only for faults that count them.
 */
#ifndef CMD_PARTSIM_PACKET_IP_H
#define CMD_PARTSIM_PACKET_IP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PACKET_ETHER_AT	10U
#define PACKET_IP_AT	24U
#define PACKET_SEGMENT_MAX (PACKET_IP_AT + 1500)

struct packet {
	unsigned char *data;
	size_t len;
	size_t payload;		/* bytes after the header of TCP, UDP or ICMP */
	size_t mss;		/* payload of each segment; 0: it is only one */
	uint32_t to;		/* address */
	bool tcp;
	bool is_syn, is_syn_ack;	/* SYN; SYN with ACK */
};

/* False: it is no whole IPv4 packet.  data stays the caller's. */
bool	packet_parse(struct packet *p, unsigned char *data, size_t len);

/* Ask a TCP sender to slow down, if it understands ECN (RFC 3168). */
void	packet_mark_congestion(const struct packet *p);

/* Cut segment i, from 0, of a packet with an mss; false after the last one. */
bool	packet_segment(const struct packet *p, size_t i, struct packet *segment,
	    unsigned char data[PACKET_SEGMENT_MAX]);

#endif /* CMD_PARTSIM_PACKET_IP_H */
