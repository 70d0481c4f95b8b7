/*
 * partition_facts: partsim's evidence about our partition, and about other
 * faults.  partsim gives the name "?" to a caller that it cannot identify.
 */
#ifndef CMD_CAP_DEMO_RECORD_PARTITION_FACTS_H
#define CMD_CAP_DEMO_RECORD_PARTITION_FACTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cmd/cap-demo/store/dotted_version_vector.h"

#define NET_NODES_MAX	64		/* This is partsim's own limit. */

/*
 * A node is on a BRIDGE side if it reaches a majority whose members do not all
 * reach the same nodes.
 */
enum side { MAJORITY, MINORITY, ISOLATED, BRIDGE, SIDES };

/* The state and the traffic of the link from one node to another. */
struct link_facts {
	unsigned int from, to;
	uint64_t carried, held, dropped;	/* These three count bytes. */
	/* The number of connections that were deferred, refused or reset. */
	uint64_t deferred;
	/* The number of callers that exited before partsim identified them. */
	uint64_t vanished;
	char from_name[40], to_name[40];
	/* partsim knows a running process of the sending node. */
	bool registered;
	/* Our partition blocked the link.  This is set in links_before only. */
	bool cut_by_us;
	/* The link was opened again while our partition should have held. */
	bool lifted;
	bool blocked;
	/* The link was already blocked before our partition. */
	bool was_blocked;
};

struct facts {
	/* The load goes to this many nodes, which are numbered from 1. */
	unsigned int nodes_cnt;
	char names[DVV_NODES_MAX + 1][40];	/* Their names in partsim. */
	/* The links at the end of the phase DURING, counted from the cut. */
	struct link_facts *links;
	size_t links_cnt;
	/* The links just before the cut, or NULL if we made no partition. */
	struct link_facts *links_before;
	size_t links_before_cnt;
	/* The sides, such as "n3/n1,n2", or else the partition's operands. */
	char groups[NET_NODES_MAX * 40];
	/* A direct connection between nodes avoided the partition. */
	bool bypassed;
	/* The net uses partsim --hosts, where "?" is the clients' host. */
	bool has_hosts;
	/* The partition lets some connections pass. */
	bool is_partial;
	enum side side[DVV_NODES_MAX + 1];
	/* The name of a node on a side that gets no load, or "". */
	char left_out[40];
	/* A description of another fault that may keep nodes apart, or "". */
	char other_fault[128];
	/*
	 * The verb with which another user changed a fault under load,
	 * or "".
	 */
	char foreign_verb[16];
};

/* Did our partition hold up or drop traffic on any link? */
bool	facts_cut_blocked_traffic(const struct facts *facts);
/* Count the bytes to and from unidentified callers since the cut. */
uint64_t	facts_count_anonymous_bytes(const struct facts *facts);
/*
 * Return the name of a node that may have crossed the partition as an
 * unidentified caller, or NULL.
 */
const char	*facts_find_leaking_node(const struct facts *facts);
/*
 * Did traffic cross the partition from callers that exited before partsim could
 * identify them?
 */
bool	facts_exited_callers_crossed(const struct facts *facts);
/* Did another user of the net open a link that we had cut? */
bool	facts_cut_was_lifted(const struct facts *facts);

/* Work out each node's side, and left_out, from the blocked links. */
void	facts_find_sides(struct facts *facts);

#endif /* CMD_CAP_DEMO_RECORD_PARTITION_FACTS_H */
