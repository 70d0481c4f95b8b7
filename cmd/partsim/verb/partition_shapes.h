/*
 * partition_shapes: compute which links a partition of a given shape cuts.
 *
 * Source:  blockade (groups), Jepsen's nemesis (names of the shapes).
 * Units:   nodes are numbered from 0; cut[from * nodes_cnt + to] is true
 *          when bytes from one to the other are blocked.
 */
#ifndef CMD_PARTSIM_VERB_PARTITION_SHAPES_H
#define CMD_PARTSIM_VERB_PARTITION_SHAPES_H

#include <stdbool.h>
#include <stddef.h>

#include "cmd/partsim/model/rand.h"
#include "lib/netctl/netctl.h"

/* Fill cut[] so that it separates the groups; group[i] is that of node i. */
void	shape_separate_groups(const unsigned int *group, size_t nodes_cnt,
	    bool *cut);

/*
 * Fill cut[] for a shape.  Return 0, or -1 with EINVAL if there are too few
 * nodes.
 *
 * order has room for all nodes, and begins with the `given` nodes that the user
 * named.  For a bridge or a ring it is filled completely, and passing it in
 * again gives the same partition.
 *
 * If the shape consists of groups, group[] is filled and *groups is their
 * number.  Otherwise *groups is 0.
 */
int	shape_make(enum netctl_shape shape, struct rand_key key,
	    size_t nodes_cnt, size_t *order, size_t given, unsigned int *group,
	    size_t *groups, bool *cut);

#endif /* CMD_PARTSIM_VERB_PARTITION_SHAPES_H */
