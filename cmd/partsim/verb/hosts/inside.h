/*
 * inside: the declarations that the files of hosts/ share.
 *
 * hosts.c        the table of operations; the verbs node and peers
 * unix_bypass.c  Unix connections between hosts, which no fault affects
 * powercut.c     the directories of "partsim disk"; powercut and sync
 */
#ifndef CMD_PARTSIM_VERB_HOSTS_INSIDE_H
#define CMD_PARTSIM_VERB_HOSTS_INSIDE_H

#include "cmd/partsim/host/host.h"
#include "cmd/partsim/verb/verb.h"

verb_handler verb_powercut, verb_sync;

/* unix_bypass.c: these are operations of struct traffic. */
unsigned int bypass_count_connections(struct net *net);
void	bypass_report(struct net *net, const struct link *link);

/* powercut.c */
void	power_add_disk(struct net *net, struct node *node,
	    const char *directory, bool strict, struct answer *answer);

#endif /* CMD_PARTSIM_VERB_HOSTS_INSIDE_H */
