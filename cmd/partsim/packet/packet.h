/*
 * packet: the switch between hosts, which carries IPv4 packets over the links
 * of the model.
 *
 * tap_sockets.c reads a packet from the hub, ip.c reads its headers, and
 * packet.c finds its link.  link_queue.c applies the faults of the link, keeps
 * the packet if it has to wait, and has tap_sockets.c write it to the other
 * host.
 *
 * Errors:  0, or -1 with errno.
 */
#ifndef CMD_PARTSIM_PACKET_PACKET_H
#define CMD_PARTSIM_PACKET_PACKET_H

#include <stdio.h>

#include "cmd/partsim/host/host.h"
#include "cmd/partsim/model/model.h"

/*
 * Set net->packets.  This takes over the sockets of hosts_open(), even if it
 * fails.  pcap may be NULL, and stays the caller's.
 */
int	packets_open(struct net *net, const int taps[HOST_TAPS], FILE *pcap);
/* Call this before the net's links are freed. */
void	packets_close(struct net *net);

/*
 * Forward packets until the deadline, but run no verbs.  A verb may call this.
 */
void	packets_forward_until(struct net *net, struct mono deadline);

/* These are operations of struct traffic. */
void	packets_set_fault(struct net *net, struct link *link,
	    enum fault_kind kind, const struct netctl *command,
	    struct fault_hits *hits);
void	packets_lift_faults(struct net *net, struct link *link,
	    unsigned int kinds, struct fault_hits *hits);

/* Count the packets that were lost to full buffers, and not to a fault. */
uint64_t packets_count_overflow(const struct net *net);

/* Count the bytes of payload that are queued on a link. */
uint64_t packets_count_queued(const struct link *link);

#endif /* CMD_PARTSIM_PACKET_PACKET_H */
