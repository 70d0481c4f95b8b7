/*
 * partition_shapes: who cannot hear whom.
 *
 * Source:  blockade (groups), Jepsen's nemesis (names of the shapes).
 * Units:   nodes are numbers below n; cut[from * n + to] is true when bytes
 *          from one to the other are blocked.
 */
#ifndef CMD_PARTSIM_VERB_PARTITION_SHAPES_H
#define CMD_PARTSIM_VERB_PARTITION_SHAPES_H

#include <stdbool.h>
#include <stddef.h>

#include "cmd/partsim/model/rand.h"
#include "lib/netctl/netctl.h"

/*
 * group[i] is the group of node i.  Fill cut[] so that groups are apart.
 */
void	shape_separate_groups(const unsigned int *group, size_t n, bool *cut);

/*
 * One of the random shapes.  order has room for n nodes, and begins with the
 * given ones that were asked for: none, one (bridge, one) or all (bridge,
 * majorities-ring).  For the last two it is filled: with all of it given, they
 * are the same again.  *groups is set to the number of groups and group[] filled
 * where the shape is made of groups, else *groups is 0.
 * 0, or -1 with EINVAL: not with so few nodes.
 */
int	shape_make(enum netctl_shape shape, struct rand_key key,
	    size_t n, size_t *order, size_t given, unsigned int *group,
	    size_t *groups, bool *cut);

#endif /* CMD_PARTSIM_VERB_PARTITION_SHAPES_H */
