/* partition_shapes: groups, and the shapes that are not made of groups. */

#include "partition_shapes.h"

#include <errno.h>

void
shape_separate_groups(const unsigned int *group, size_t n, bool *cut)
{
	for (size_t i = 0; i < n; i++)
		for (size_t j = 0; j < n; j++)
			cut[i * n + j] = group[i] != group[j];
}

/* The first `small` of a random order are group 0, the others 1. */
static void
split(struct rand_key key, size_t n, size_t small, unsigned int *group)
{
	size_t order[NETCTL_NODES_MAX];

	for (size_t i = 0; i < n; i++)
		order[i] = i;
	rand_shuffle(key, order, n);
	for (size_t i = 0; i < n; i++)
		group[order[i]] = i < small ? 0 : 1;
}

/*
 * Nodes on a ring in this order; each hears the majority-sized window of
 * which it is the middle.
 */
static void
majorities_ring(const size_t *order, size_t n, bool *cut)
{
	size_t m = n / 2 + 1, to;

	for (size_t i = 0; i < n * n; i++)
		cut[i] = true;
	for (size_t w = 0; w < n; w++) {
		to = order[(w + (m - 1) / 2) % n];
		for (size_t k = 0; k < m; k++)
			cut[order[(w + k) % n] * n + to] = false;
	}
}

/* The first of the order sees both halves of the rest. */
static void
bridge(const size_t *order, size_t n, bool *cut)
{
	unsigned int group[NETCTL_NODES_MAX];
	size_t middle = order[0];

	group[middle] = 2;
	for (size_t i = 1; i < n; i++)
		group[order[i]] = i <= (n - 1) / 2 ? 0 : 1;
	shape_separate_groups(group, n, cut);
	for (size_t i = 0; i < n; i++)
		cut[i * n + middle] = cut[middle * n + i] = false;
}

/* All nodes in random order, behind the first if there is one. */
static void
shuffle(struct rand_key key, size_t n, size_t *order, size_t given)
{
	size_t first = given > 0 ? order[0] : n, m = given;

	for (size_t i = 0; i < n; i++)
		if (i != first)
			order[m++] = i;
	rand_shuffle(key, order + given, n - given);
}

int
shape_make(enum netctl_shape shape, struct rand_key key, size_t n,
    size_t *order, size_t given, unsigned int *group, size_t *groups, bool *cut)
{
	size_t need = 2, chosen;

	if (shape == NETCTL_MINORITY_THIRD)
		need = 4;
	else if (shape == NETCTL_MAJORITIES_RING || shape == NETCTL_BRIDGE)
		need = 3;
	if (n < need || n > NETCTL_NODES_MAX) {
		errno = EINVAL;
		return -1;
	}
	*groups = 2;
	switch (shape) {
	case NETCTL_HALVES:
		for (size_t i = 0; i < n; i++)
			group[i] = i < n / 2 ? 0 : 1;
		break;
	case NETCTL_MAJORITY:
		split(key, n, (n - 1) / 2 > 0 ? (n - 1) / 2 : 1, group);
		break;
	case NETCTL_MINORITY_THIRD:
		split(key, n, (n - 1) / 3, group);
		break;
	case NETCTL_ONE:
		chosen = given > 0 ? order[0] : rand_draw_below(key, n);
		for (size_t i = 0; i < n; i++)
			group[i] = i == chosen ? 0 : 1;
		break;
	case NETCTL_MAJORITIES_RING:
		*groups = 0;
		if (given < n)
			shuffle(key, n, order, 0);
		majorities_ring(order, n, cut);
		return 0;
	case NETCTL_BRIDGE:
		*groups = 0;
		if (given == 0)
			order[0] = rand_draw_below(rand_mix_text(key,
			    "bridge"), n);
		if (given < n)
			shuffle(key, n, order, 1);
		bridge(order, n, cut);
		return 0;
	case NETCTL_GROUPS: case NETCTL_PAIRS: case NETCTL_PRIMARIES:
		errno = EINVAL;
		return -1;
	}
	shape_separate_groups(group, n, cut);
	return 0;
}
