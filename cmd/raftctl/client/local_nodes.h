/* local_nodes: the nodes that have a directory on this machine. */
#ifndef CMD_RAFTCTL_CLIENT_LOCAL_NODES_H
#define CMD_RAFTCTL_CLIENT_LOCAL_NODES_H

#include <stdbool.h>

#include "lib/base/clock.h"
#include "lib/raft/cluster_file.h"

#define CTL_NODES_MAX	1000	/* directories, also of former members */

struct local_nodes {
	uint64_t ids[CTL_NODES_MAX];
	size_t cnt;
};

/* All dir/nK, whatever is in them.  0, or -1 with errno; E2BIG: too many. */
int	local_scan(struct local_nodes *here, const char *dir);
/* The same, or exit. */
void	local_find_all(struct local_nodes *here, const char *dir);
/* Those that are not retired, sorted; exits if there are none. */
void	local_find_active(struct local_nodes *here, const char *dir);
/*
 * If dir has no node, wait for the node with this id, or for any if id is 0.
 * Exit if dir still has no node at the deadline.
 */
void	local_await_node(const char *dir, uint64_t id, struct mono deadline);
bool	local_has_node(const struct local_nodes *here, uint64_t id);
/* Was its directory copied to another machine, and left here too? */
bool	local_is_leftover_copy(const char *dir, const struct cluster *cl);
/* Exit if raftnode would refuse the log in dir, given this cluster file. */
void	local_check_log(const char *dir, const struct cluster *cl);

#endif /* CMD_RAFTCTL_CLIENT_LOCAL_NODES_H */
