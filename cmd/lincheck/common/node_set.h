/* node_set: a set of nodes is a uint64_t, in which bit i is node i of -n. */
#ifndef CMD_LINCHECK_COMMON_NODE_SET_H
#define CMD_LINCHECK_COMMON_NODE_SET_H

#include <stddef.h>
#include <stdint.h>

#define NODE_SET_MAX	64
#define NODE_BIT(node)	(UINT64_C(1) << (node))

static inline size_t
count_nodes(uint64_t nodes)
{
	return (size_t)__builtin_popcountll(nodes);
}

#endif /* CMD_LINCHECK_COMMON_NODE_SET_H */
