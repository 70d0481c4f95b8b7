/*
 * inside: what the files of proxy/ share.
 *
 * proxy.c    the table of operations, and signals for registered processes
 * declare.c  the verbs node, link, socket and frame
 * event.c    the verbs reset and half-close
 * node.c     the directories and sockets of a node
 * status.c   the proxy's part of status, and peers
 * drain.c    the last bytes before the net ends
 */
#ifndef CMD_PARTSIM_VERB_PROXY_INSIDE_H
#define CMD_PARTSIM_VERB_PROXY_INSIDE_H

#include "cmd/partsim/verb/verb.h"
#include "cmd/partsim/wire/wire.h"

verb_handler verb_end, verb_frame, verb_link, verb_node, verb_socket;
verb_handler show_peers;

/* node.c */
int	nodes_open(struct net *n);
/*
 * *np is set as soon as the node is there; -1: something of it is missing, and
 * is tried again when it is asked for again.
 */
int	node_make(struct net *n, const char *name, struct node **np);
/* Try again the sockets from and to b that could not be made. */
int	node_retry(struct net *n, const struct node *b);
void	node_remove(struct net *n, struct node *b);	/* its files */
int	net_socket(struct net *n, const char *name);

/* These are operations of struct traffic. */
struct link_health proxy_examine_link(const struct net *n,
	    const struct link *l);
void	proxy_describe_link(const struct link *l, struct fields *line);
void	proxy_describe_nodes(struct net *n, struct fields *line);
void	proxy_drain(struct net *n, net_stepper *step, struct mono deadline);

#endif /* CMD_PARTSIM_VERB_PROXY_INSIDE_H */
