/* local_nodes: the nodes that have a directory on this machine. */
#ifndef CMD_RAFTCTL_CLIENT_LOCAL_NODES_H
#define CMD_RAFTCTL_CLIENT_LOCAL_NODES_H

#include <stdbool.h>

#include "lib/base/clock.h"
#include "lib/raft/cluster_file.h"

/* This limit also counts the directories of former members. */
#define CTL_NODES_MAX	1000

struct local_nodes {
	uint64_t ids[CTL_NODES_MAX];
	size_t cnt;
};

/*
 * List all entries named nK in dir, whatever they contain.  Return 0, or -1
 * with errno, which is E2BIG if there are too many.
 */
int	local_scan(struct local_nodes *nodes, const char *dir);

/* List the nodes as local_scan() does, but exit on an error. */
void	local_scan_or_exit(struct local_nodes *nodes, const char *dir);

/*
 * List the nodes that are not retired, sorted by id.  Exit if there are none.
 */
void	local_find_unretired(struct local_nodes *nodes, const char *dir);

/*
 * If dir has no node, wait for the node with this id, or for any if id is 0.
 * Exit if dir still has no node at the deadline.
 */
void	local_await_node_dir(const char *dir, uint64_t id,
	    struct mono deadline);

/* Is this id in the list, which must be sorted? */
bool	local_has_node(const struct local_nodes *nodes, uint64_t id);

/*
 * Does it seem that the node's directory was copied to another machine, and
 * only left behind here?
 */
bool	local_has_node_moved_away(const char *dir, const struct cluster *cl);

/* Exit if raftnode would refuse the log in dir, given this cluster file. */
void	local_verify_log_owner(const char *dir, const struct cluster *cl);

#endif /* CMD_RAFTCTL_CLIENT_LOCAL_NODES_H */
