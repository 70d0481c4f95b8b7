/* partition_shapes: split nodes into groups, a bridge or a ring. */

#include "partition_shapes.h"

#include <errno.h>

void
shape_separate_groups(const unsigned int *group, size_t nodes_cnt, bool *cut)
{
	for (size_t i = 0; i < nodes_cnt; i++)
		for (size_t j = 0; j < nodes_cnt; j++)
			cut[i * nodes_cnt + j] = group[i] != group[j];
}

/* Put `small` random nodes into group 0, and the others into group 1. */
static void
split_at_random(struct rand_key key, size_t nodes_cnt, size_t small,
    unsigned int *group)
{
	size_t order[NETCTL_NODES_MAX];

	for (size_t i = 0; i < nodes_cnt; i++)
		order[i] = i;
	rand_shuffle(key, order, nodes_cnt);
	for (size_t i = 0; i < nodes_cnt; i++)
		group[order[i]] = i < small ? 0 : 1;
}

/*
 * Place the nodes on a ring in this order.  Each node receives only from its
 * nearest neighbours, with which it forms a majority.
 */
static void
make_majorities_ring(const size_t *order, size_t nodes_cnt, bool *cut)
{
	size_t cnt = nodes_cnt / 2 + 1, to;

	for (size_t i = 0; i < nodes_cnt * nodes_cnt; i++)
		cut[i] = true;
	for (size_t window = 0; window < nodes_cnt; window++) {
		to = order[(window + (cnt - 1) / 2) % nodes_cnt];
		for (size_t k = 0; k < cnt; k++)
			cut[order[(window + k) % nodes_cnt] * nodes_cnt + to] =
			    false;
	}
}

/* Split the nodes into two halves, and let only order[0] reach both. */
static void
make_bridge(const size_t *order, size_t nodes_cnt, bool *cut)
{
	unsigned int group[NETCTL_NODES_MAX];
	size_t middle = order[0];

	group[middle] = 2;
	for (size_t i = 1; i < nodes_cnt; i++)
		group[order[i]] = i <= (nodes_cnt - 1) / 2 ? 0 : 1;
	shape_separate_groups(group, nodes_cnt, cut);
	for (size_t i = 0; i < nodes_cnt; i++)
		cut[i * nodes_cnt + middle] = cut[middle * nodes_cnt + i] =
		    false;
}

/* Fill order with all nodes at random.  If given is 1, order[0] stays first. */
static void
shuffle_nodes(struct rand_key key, size_t nodes_cnt, size_t *order,
    size_t given)
{
	size_t first = given > 0 ? order[0] : nodes_cnt, cnt = given;

	for (size_t i = 0; i < nodes_cnt; i++)
		if (i != first)
			order[cnt++] = i;
	rand_shuffle(key, order + given, nodes_cnt - given);
}

int
shape_make(enum netctl_shape shape, struct rand_key key, size_t nodes_cnt,
    size_t *order, size_t given, unsigned int *group, size_t *groups, bool *cut)
{
	size_t need = 2, chosen;

	if (shape == NETCTL_MINORITY_THIRD)
		need = 4;
	else if (shape == NETCTL_MAJORITIES_RING || shape == NETCTL_BRIDGE)
		need = 3;
	if (nodes_cnt < need || nodes_cnt > NETCTL_NODES_MAX) {
		errno = EINVAL;
		return -1;
	}
	*groups = 2;
	switch (shape) {
	case NETCTL_HALVES:
		for (size_t i = 0; i < nodes_cnt; i++)
			group[i] = i < nodes_cnt / 2 ? 0 : 1;
		break;
	case NETCTL_MAJORITY:
		split_at_random(key, nodes_cnt, (nodes_cnt - 1) / 2 > 0 ?
		    (nodes_cnt - 1) / 2 : 1, group);
		break;
	case NETCTL_MINORITY_THIRD:
		split_at_random(key, nodes_cnt, (nodes_cnt - 1) / 3, group);
		break;
	case NETCTL_ONE:
		chosen = given > 0 ? order[0] : rand_draw_below(key, nodes_cnt);
		for (size_t i = 0; i < nodes_cnt; i++)
			group[i] = i == chosen ? 0 : 1;
		break;
	case NETCTL_MAJORITIES_RING:
		*groups = 0;
		if (given < nodes_cnt)
			shuffle_nodes(key, nodes_cnt, order, 0);
		make_majorities_ring(order, nodes_cnt, cut);
		return 0;
	case NETCTL_BRIDGE:
		*groups = 0;
		if (given == 0)
			order[0] = rand_draw_below(rand_mix_text(key,
			    "bridge"), nodes_cnt);
		if (given < nodes_cnt)
			shuffle_nodes(key, nodes_cnt, order, 1);
		make_bridge(order, nodes_cnt, cut);
		return 0;
	case NETCTL_GROUPS: case NETCTL_PAIRS: case NETCTL_PRIMARIES:
		errno = EINVAL;
		return -1;
	}
	shape_separate_groups(group, nodes_cnt, cut);
	return 0;
}
