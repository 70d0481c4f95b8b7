/*
 * fault_change: which faults a parsed line begins and ends, and where.
 *
 * A directed link, or a node, has at most one fault of each kind.  A fault that
 * begins replaces the one of its kind.  The kinds in FAULT_EVENTS end as soon
 * as they begin.
 *
 * Nodes are given by name; "?" stands for callers that are no node.
 */
#ifndef LIB_NETCTL_FAULT_CHANGE_H
#define LIB_NETCTL_FAULT_CHANGE_H

#include "netctl.h"

/* What the line does to the links that it names, as sets of FAULT_BIT. */
struct netctl_change netctl_change(const struct netctl *c);

/*
 * What the line does to one link.  A log spells partitions out as groups or
 * pairs, unless they are too many for a line.  Any other shape counts as a cut
 * of all links between nodes.
 */
struct netctl_change netctl_link_change(const struct netctl *c,
	    const char *from, const char *to);

/* What the line does to one node, as sets of NETCTL_NODE_*. */
struct netctl_change netctl_node_change(const struct netctl *c,
	    const char *node);

/* Is the node in a set such as "n1,n2" or "all"? */
bool	netctl_set_has(const char *set, const char *node);

#endif /* LIB_NETCTL_FAULT_CHANGE_H */
