/*
 * fault_change: work out which faults a verb begins and ends on a link or node.
 */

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
map_to_chaos_kinds(unsigned int kinds)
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
netctl_change(const struct netctl *command)
{
	struct netctl_change change = netctl_table[command->verb].links;

	if (command->chaos) {
		change.begins = map_to_chaos_kinds(change.begins);
		change.ends = map_to_chaos_kinds(change.ends);
	} else if (command->connect) {
		change.begins = FAULT_BIT(FAULT_CONNECT);
	} else if (command->verb == NETCTL_FLAP &&
	    command->what != NETCTL_DOWN) {
		change.begins = 0;
	}
	return change;
}

/* The nodes that no group names form one more group. */
static size_t
find_group(const struct netctl *command, const char *node)
{
	size_t group = 0;

	while (group < command->list_cnt &&
	    !netctl_set_has(command->list[group], node))
		group++;
	return group;
}

static bool
is_cut_by_partition(const struct netctl *command, const char *from,
    const char *to)
{
	char pair[2 * NETCTL_NAME_MAX + 2];

	if (!netctl_set_has("all", from) || !netctl_set_has("all", to))
		return false;
	if (command->shape == NETCTL_GROUPS)
		return find_group(command, from) != find_group(command, to);
	if (command->shape != NETCTL_PAIRS)
		return true;
	(void)snprintf(pair, sizeof(pair), "%s/%s", from, to);
	for (size_t i = 0; i < command->list_cnt; i++)
		if (strcmp(command->list[i], pair) == 0)
			return true;
	return false;
}

/*
 * Each end of a link has its own kind of isolation, so isolating one node does
 * not replace the isolation of the other.
 */
static unsigned int
find_isolation_kinds(const char *set, const char *from, const char *to)
{
	unsigned int kinds = 0;

	if (netctl_set_has(set, from))
		kinds |= FAULT_BIT(FAULT_ISOLATE_FROM);
	if (netctl_set_has(set, to))
		kinds |= FAULT_BIT(FAULT_ISOLATE_TO);
	return kinds;
}

static bool
applies_to_link(const struct netctl *command, const char *from, const char *to)
{
	const char *others = command->b;

	if (command->a == NULL || command->verb == NETCTL_PARTITION)
		return true;
	if (command->verb == NETCTL_ISOLATE)
		others = "all";
	else if (others == NULL)
		others = command->a;
	if (netctl_set_has(command->a, from) && netctl_set_has(others, to))
		return true;
	if (command->oneway ||
	    (netctl_table[command->verb].flags & NETCTL_DIRECTED))
		return false;
	return netctl_set_has(command->a, to) && netctl_set_has(others, from);
}

struct netctl_change
netctl_link_change(const struct netctl *command, const char *from,
    const char *to)
{
	struct netctl_change change = netctl_change(command);

	if (strcmp(from, to) == 0 || !applies_to_link(command, from, to))
		return no_change;
	if (command->verb == NETCTL_ISOLATE)
		change.begins = find_isolation_kinds(command->a, from, to);
	if (command->verb == NETCTL_PARTITION &&
	    !is_cut_by_partition(command, from, to))
		change.begins = 0;
	return change;
}

struct netctl_change
netctl_node_change(const struct netctl *command, const char *node)
{
	if (command->a == NULL || !netctl_set_has(command->a, node))
		return no_change;
	return netctl_table[command->verb].nodes;
}
