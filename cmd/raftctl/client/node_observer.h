/*
 * node_observer: a child process that polls the state of one node, for status
 * -f.  Requests block, so each node has its own observer, and a silent node
 * delays no other.
 */
#ifndef CMD_RAFTCTL_CLIENT_NODE_OBSERVER_H
#define CMD_RAFTCTL_CLIENT_NODE_OBSERVER_H

#include <sys/types.h>

#include "lib/raft/limits.h"
#include "client.h"

enum node_role {
	ROLE_UNSEEN,		/* The node has not been queried yet. */
	ROLE_DOWN,
	ROLE_SILENT,
	/* The remaining roles mean that the node has answered. */
	ROLE_LEARNER,
	ROLE_FOLLOWER,
	ROLE_LEADER,
	ROLE_PRE_CANDIDATE,
	ROLE_CANDIDATE,
};

/* The log entries that a node last discarded in favour of its leader's. */
struct drop {
	uint64_t first, last;
	uint64_t first_term, last_term;
};

/* A sample is one node's state at one time.  Unreported numbers are 0. */
struct sample {
	uint64_t id;
	int64_t wall_ns;
	enum node_role role;
	uint64_t term, vote, leader;
	uint64_t commit, last;
	/* The terms of the last log entries, the newest first. */
	uint64_t terms[LOG_TERMS_MAX];
	size_t terms_cnt;
	struct drop dropped;
	size_t members_cnt;
	uint64_t members[CLUSTER_NODES_MAX];
	bool is_voter[CLUSTER_NODES_MAX];
	/*
	 * A leader sets this for each member that it has not heard from lately.
	 */
	bool is_unheard[CLUSTER_NODES_MAX];
	/* The exit status if access was refused, or 0. */
	int refusal_status;
	char refusal[512];
};

/* Find the nodes to begin with, and return their number; it is at least 1. */
size_t	observer_find_nodes(struct client *client, uint64_t ids[], size_t max);

/*
 * Fork an observer, which writes samples to the pipe fd until its parent dies.
 */
pid_t	observer_start(struct client *client, uint64_t id, int fd);

#endif /* CMD_RAFTCTL_CLIENT_NODE_OBSERVER_H */
