/*
 * servers: the net's side of host/supervisor_protocol.h.  A server is a command
 * that the net can run again, by way of its keeper.
 */
#ifndef CMD_PARTSIM_VERB_SERVERS_H
#define CMD_PARTSIM_VERB_SERVERS_H

#include "verb.h"

/* Listen for keepers in the net's directory: 0, or -1 with errno. */
int	servers_open(struct net *n, const char *socket_name);
/* Make the keepers end, and wait for them. */
void	servers_close(struct net *n);

/* The coming end of the node's servers is not of their own making. */
void	servers_expect_kill(struct net *n, struct node *node);
/* Run the servers of a node that was killed, and return their number. */
int	servers_run(struct net *n, const struct node *node, struct answer *a);

/*
 * If a server has ended by itself, and the node has no process left, return the
 * name of the server's output; otherwise NULL.
 */
const char *servers_find_exited(const struct net *n, const struct node *node);

/* Add to a node's line of the status. */
void	servers_describe(const struct net *n, const struct node *node,
	    struct fields *line);

#endif /* CMD_PARTSIM_VERB_SERVERS_H */
