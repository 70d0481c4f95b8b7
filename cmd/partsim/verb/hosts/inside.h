/*
 * inside: what the files of hosts/ share.
 *
 * hosts.c    the table of operations; the verbs node and peers
 * power.c    the directories of "partsim disk"; powercut and sync
 */
#ifndef CMD_PARTSIM_VERB_HOSTS_INSIDE_H
#define CMD_PARTSIM_VERB_HOSTS_INSIDE_H

#include "cmd/partsim/host/host.h"
#include "cmd/partsim/verb/verb.h"

verb_handler verb_powercut, verb_sync;

/* power.c */
void	power_add_disk(struct net *n, struct node *node, const char *directory,
	    bool strict, struct answer *a);

#endif /* CMD_PARTSIM_VERB_HOSTS_INSIDE_H */
