/*
 * hosts: the traffic of a net with --hosts.  host/ runs its processes, and
 * packet/ carries its packets.
 */
#ifndef CMD_PARTSIM_VERB_HOSTS_HOSTS_H
#define CMD_PARTSIM_VERB_HOSTS_HOSTS_H

#include <stdio.h>

#include "cmd/partsim/host/host.h"

struct net;

/*
 * Set up an empty net to use hosts.  Return 0, or -1 with *error; in both cases
 * the state is freed with the net.  private is passed to hosts_open().  Packets
 * are written to pcap, unless it is NULL.
 */
int	hosts_attach(struct net *net, const char *const *private, FILE *pcap,
	    struct host_error *error);

#endif /* CMD_PARTSIM_VERB_HOSTS_HOSTS_H */
