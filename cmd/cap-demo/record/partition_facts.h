/*
 * partition_facts: what partsim reported about the partition, and about other
 * faults.
 */
#ifndef CMD_CAP_DEMO_RECORD_PARTITION_FACTS_H
#define CMD_CAP_DEMO_RECORD_PARTITION_FACTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cmd/cap-demo/store/dvv.h"

#define NET_NODES_MAX	64		/* as in partsim */

enum side { MAJORITY, MINORITY, ISOLATED, BRIDGE, SIDES };

struct link_proof {
	unsigned int from, to;
	uint64_t carried, held, dropped;	/* bytes */
	uint64_t deferred;		/* connections; refused and reset ones too */
	uint64_t vanished;		/* callers that could not be looked up */
	char from_name[40], to_name[40];
	bool registered;		/* from has a process that lives */
	bool ours;			/* in old: our partition blocked it */
	bool lifted;			/* and it was open since */
	bool blocked;
	bool was_blocked;		/* before our partition, too */
};

struct facts {
	unsigned int cnt;		/* nodes that are asked, numbered from 1 */
	char names[DVV_NODES_MAX + 1][40];	/* as the net knows them */
	struct link_proof *proofs;	/* of each link, at the end of DURING */
	size_t proofs_cnt;
	struct link_proof *old;		/* and before we cut anything */
	size_t old_cnt;
	char groups[NET_NODES_MAX * 40];	/* "n3/n1,n2", or the shape */
	bool bypassed;			/* by a direct connection */
	bool hosts;			/* so "?" is the host of the clients */
	bool partly;			/* it lets some connections pass */
	enum side side[DVV_NODES_MAX + 1];
	char left_out[40];		/* a node of a side that is not asked */
	/* Faults of others. */
	char kept[128];			/* how one may keep the nodes apart */
	char changed[16];		/* a verb that changed one under load */
};

bool	facts_bit(const struct facts *n);	/* a link we cut held something */
uint64_t	facts_unknown_bytes(const struct facts *n);	/* since the cut began */
/* A node that may have talked past the partition as the unknown caller; NULL. */
const char	*facts_leak(const struct facts *n);
/* Did callers pass the partition that were gone too soon to be recognised? */
bool	facts_slipped(const struct facts *n);
bool	facts_lifted(const struct facts *n);	/* somebody opened a cut link */

/* Set side and left_out from the proofs. */
void	facts_find_sides(struct facts *n);

#endif /* CMD_CAP_DEMO_RECORD_PARTITION_FACTS_H */
