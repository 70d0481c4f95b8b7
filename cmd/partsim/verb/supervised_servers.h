/*
 * supervised_servers: the net's side of host/supervisor_protocol.h.  A server
 * is a command that the net can run again, by way of its supervisor.
 */
#ifndef CMD_PARTSIM_VERB_SUPERVISED_SERVERS_H
#define CMD_PARTSIM_VERB_SUPERVISED_SERVERS_H

#include "verb.h"

/*
 * Listen for supervisors in the net's directory.  Return 0, or -1 with errno.
 */
int	servers_listen(struct net *net, const char *socket_name);
/* Make the supervisors end, and wait for them. */
void	servers_close(struct net *net);

/*
 * Mark the node's servers as killed, so that their exit is not taken for a
 * crash.
 */
void	servers_expect_kill(struct net *net, struct node *node);
/* Run the servers of a node that was killed, and return their number. */
int	servers_restart(struct net *net, const struct node *node,
	    struct answer *answer);

/*
 * If a server has ended by itself, and the node has no process left, return the
 * name of the server's output; otherwise NULL.
 */
const char *servers_find_exited_log(const struct net *net,
	    const struct node *node);

/* Add the fields about a node's servers to its line of the status. */
void	servers_describe(const struct net *net, const struct node *node,
	    struct fields *line);

#endif /* CMD_PARTSIM_VERB_SUPERVISED_SERVERS_H */
