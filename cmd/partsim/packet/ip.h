/*
 * ip: the headers of a packet, as a packet socket with PACKET_VNET_HDR has it.
 *
 * Source:  RFC 791, 768, 9293; packet(7).
 * Layout:  struct virtio_net_hdr, Ethernet, IPv4, TCP or another protocol.
 *          The first header leaves two tasks to the network card: the
 *          checksum, and cutting up to 64k of TCP into segments.  The receiver
 *          needs neither, so segments are cut only for faults that count them.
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
	/* The bytes after the TCP, UDP or ICMP header. */
	size_t payload;
	/* The payload of each segment; 0 if the packet needs no cutting. */
	size_t mss;
	/* The destination address, in host byte order. */
	uint32_t to;
	bool tcp;
	bool is_syn, is_syn_ack;
};

/*
 * Return false unless data is a complete IPv4 packet.  data stays the caller's.
 */
bool	packet_parse(struct packet *packet, unsigned char *data, size_t len);

/* Ask a TCP sender to slow down, if it understands ECN (RFC 3168). */
void	packet_mark_congestion(const struct packet *packet);

/*
 * Build segment i, counted from 0, of a packet whose mss is set.  Return false
 * if there is no such segment.
 */
bool	packet_get_segment(const struct packet *packet, size_t i,
	    struct packet *segment, unsigned char data[PACKET_SEGMENT_MAX]);

#endif /* CMD_PARTSIM_PACKET_IP_H */
