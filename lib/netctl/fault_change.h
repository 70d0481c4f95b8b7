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

/*
 * Return the faults that a verb begins and ends on its links, as FAULT_BIT
 * sets.
 */
struct netctl_change netctl_change(const struct netctl *command);

/*
 * Return the faults that a verb begins and ends on one link.  A log lists a
 * partition as groups or pairs, unless they are too many for a line.  Any other
 * shape counts as a cut of all links between nodes.
 */
struct netctl_change netctl_link_change(const struct netctl *command,
	    const char *from, const char *to);

/*
 * Return the faults that a verb begins and ends on a node, as NETCTL_NODE_*
 * sets.
 */
struct netctl_change netctl_node_change(const struct netctl *command,
	    const char *node);

/* Is the node in a set such as "n1,n2" or "all"? */
bool	netctl_set_has(const char *set, const char *node);

#endif /* LIB_NETCTL_FAULT_CHANGE_H */
