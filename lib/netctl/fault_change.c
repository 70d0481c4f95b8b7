/* fault_change: see fault_change.h. */

#include "fault_change.h"

#include <stdio.h>
#include <string.h>

static const struct netctl_change no_change;

bool
netctl_set_has(const char *set, const char *node)
{
	if (strcmp(set, "all") == 0)
		return strcmp(node, "?") != 0;
	for (;;) {
		size_t len = strcspn(set, ",");

		if (len == strlen(node) && memcmp(set, node, len) == 0)
			return true;
		if (set[len] == '\0')
			return false;
		set += len + 1;
	}
}

/* Chaos has kinds of its own, so that it never ends a fault of the user. */
static unsigned int
kinds_of_chaos(unsigned int kinds)
{
	switch (kinds) {
	case 0:
		return 0;
	case FAULT_BIT(FAULT_DELAY):
		return FAULT_BIT(FAULT_CHAOS_DELAY);
	case FAULT_BIT(FAULT_RATE):
		return FAULT_BIT(FAULT_CHAOS_RATE);
	case FAULT_BIT(FAULT_RESET):
		return FAULT_BIT(FAULT_CHAOS_RESET);
	case FAULT_BLOCKS:
		return FAULT_OF_CHAOS;
	default:
		return FAULT_BIT(FAULT_CHAOS);
	}
}

struct netctl_change
netctl_change(const struct netctl *c)
{
	struct netctl_change change = netctl_table[c->verb].links;

	if (c->chaos) {
		change.begins = kinds_of_chaos(change.begins);
		change.ends = kinds_of_chaos(change.ends);
	} else if (c->connect) {
		change.begins = FAULT_BIT(FAULT_CONNECT);
	} else if (c->verb == NETCTL_FLAP && c->what != NETCTL_DOWN) {
		change.begins = 0;
	}
	return change;
}

/* The nodes that no group names form one more group. */
static size_t
find_group(const struct netctl *c, const char *node)
{
	size_t group = 0;

	while (group < c->list_cnt && !netctl_set_has(c->list[group], node))
		group++;
	return group;
}

static bool
partition_cuts(const struct netctl *c, const char *from, const char *to)
{
	char pair[2 * NETCTL_NAME_MAX + 2];

	if (!netctl_set_has("all", from) || !netctl_set_has("all", to))
		return false;
	if (c->shape == NETCTL_GROUPS)
		return find_group(c, from) != find_group(c, to);
	if (c->shape != NETCTL_PAIRS)
		return true;
	(void)snprintf(pair, sizeof(pair), "%s/%s", from, to);
	for (size_t i = 0; i < c->list_cnt; i++)
		if (strcmp(c->list[i], pair) == 0)
			return true;
	return false;
}

/* Each end has a fault of its own, which leaves that of the other as it is. */
static unsigned int
kinds_of_isolation(const char *set, const char *from, const char *to)
{
	unsigned int kinds = 0;

	if (netctl_set_has(set, from))
		kinds |= FAULT_BIT(FAULT_ISOLATE_FROM);
	if (netctl_set_has(set, to))
		kinds |= FAULT_BIT(FAULT_ISOLATE_TO);
	return kinds;
}

static bool
names_link(const struct netctl *c, const char *from, const char *to)
{
	const char *others = c->b;

	if (c->a == NULL || c->verb == NETCTL_PARTITION)
		return true;
	if (c->verb == NETCTL_ISOLATE)
		others = "all";
	else if (others == NULL)
		others = c->a;
	if (netctl_set_has(c->a, from) && netctl_set_has(others, to))
		return true;
	if (c->oneway || (netctl_table[c->verb].flags & NETCTL_DIRECTED))
		return false;
	return netctl_set_has(c->a, to) && netctl_set_has(others, from);
}

struct netctl_change
netctl_link_change(const struct netctl *c, const char *from, const char *to)
{
	struct netctl_change change = netctl_change(c);

	if (strcmp(from, to) == 0 || !names_link(c, from, to))
		return no_change;
	if (c->verb == NETCTL_ISOLATE)
		change.begins = kinds_of_isolation(c->a, from, to);
	if (c->verb == NETCTL_PARTITION && !partition_cuts(c, from, to))
		change.begins = 0;
	return change;
}

struct netctl_change
netctl_node_change(const struct netctl *c, const char *node)
{
	if (c->a == NULL || !netctl_set_has(c->a, node))
		return no_change;
	return netctl_table[c->verb].nodes;
}
