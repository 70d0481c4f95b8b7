/*
 * node_observer: a process that asks one node for its state, again and again.  The
 * client blocks, so each node has its own: a silent one holds up no other.
 */
#ifndef CMD_RAFTCTL_CLIENT_NODE_OBSERVER_H
#define CMD_RAFTCTL_CLIENT_NODE_OBSERVER_H

#include <sys/types.h>

#include "lib/raft/limits.h"
#include "client.h"

enum node_role {
	ROLE_UNSEEN,		/* it has not been asked yet */
	ROLE_DOWN,
	ROLE_SILENT,
	ROLE_LEARNER,		/* from here on, the node answers */
	ROLE_FOLLOWER,
	ROLE_LEADER,
	ROLE_PRE_CANDIDATE,
	ROLE_CANDIDATE,
};

/* The entries that a node has last dropped, because its leader has others. */
struct drop {
	uint64_t first, last;
	uint64_t first_term, last_term;
};

/* One look at a node.  A number that the node has not given is 0. */
struct sample {
	uint64_t id;
	int64_t wall_ns;
	enum node_role role;
	uint64_t term, vote, leader;
	uint64_t commit, last;
	uint64_t terms[LOG_TERMS_MAX];	/* of the entries, the newest first */
	size_t terms_cnt;
	struct drop dropped;
	size_t members_cnt;
	uint64_t members[CLUSTER_NODES_MAX];
	bool is_voter[CLUSTER_NODES_MAX];
	bool is_unheard[CLUSTER_NODES_MAX];	/* by this node, if it leads */
	int refusal_status;		/* the exit status if the node refuses us */
	char refusal[512];
};

/* Find the nodes to begin with, and return their number; it is at least 1. */
size_t	observer_find_nodes(struct client *client, uint64_t ids[], size_t max);

/* The process writes whole samples to the pipe fd, and dies with its parent. */
pid_t	observer_start(struct client *client, uint64_t id, int fd);

#endif /* CMD_RAFTCTL_CLIENT_NODE_OBSERVER_H */
