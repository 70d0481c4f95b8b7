/*
 * packet: the switch between hosts, which carries IPv4 packets over the links
 * of the model.
 *
 * tap.c reads a packet from the hub, ip.c reads its headers, and packet.c finds
 * its link.  link_queue.c applies the faults of the link, keeps the packet if
 * it has to wait, and has tap.c write it to the other host.
 *
 * Errors:  0, or -1 with errno.
 */
#ifndef CMD_PARTSIM_PACKET_PACKET_H
#define CMD_PARTSIM_PACKET_PACKET_H

#include <stdio.h>

#include "cmd/partsim/host/host.h"
#include "cmd/partsim/model/model.h"

/*
 * Set n->packets.  The sockets of hosts_open() are taken, even on failure.
 * pcap may be NULL, and stays the caller's.
 */
int	packets_open(struct net *n, const int taps[HOST_TAPS], FILE *pcap);
void	packets_close(struct net *n);	/* before its links are freed */

/* Carry packets for a while, but obey no verb.  A verb itself may call this. */
void	packets_carry_until(struct net *n, struct mono deadline);

/* These are operations of struct traffic. */
void	packets_set_fault(struct net *n, struct link *l, enum fault_kind kind,
	    const struct netctl *c, struct fault_hits *hits);
void	packets_lift_faults(struct net *n, struct link *l, unsigned int kinds,
	    struct fault_hits *hits);

/* Packets that were lost for want of room, and not by a fault. */
uint64_t packets_count_overflow(const struct net *n);

/* Bytes of payload that wait on a link. */
uint64_t packets_count_queued(const struct link *l);

#endif /* CMD_PARTSIM_PACKET_PACKET_H */
