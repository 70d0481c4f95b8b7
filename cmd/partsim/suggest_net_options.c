/*
 * suggest_net_options: the command that starts a net in which a verb would
 * work.
 */

#include <stdio.h>
#include <string.h>

#include "partsim.h"
#include "lib/base/num.h"
#include "lib/netctl/netctl.h"

#define USUAL_NODES	3U
/*
 * There is room for one more byte, so that a name that is too long stays
 * invalid.
 */
#define NAME_LEN	(NETCTL_NAME_MAX + 2)

struct wanted {
	bool hosts;
	uint64_t highest;	/* The highest number in names such as n2. */
	bool has_other_names;
	char names[256];	/* Each name has a comma before and after it. */
};

static void
add_wanted_node(struct wanted *wanted, const char *name)
{
	char framed[NAME_LEN + 2];
	uint64_t number;

	(void)snprintf(framed, sizeof(framed), ",%s,", name);
	if (!netctl_is_node_name(name) ||
	    strstr(wanted->names, framed) != NULL ||
	    strlen(wanted->names) + strlen(framed) > sizeof(wanted->names))
		return;
	(void)strlcat(wanted->names, framed + 1, sizeof(wanted->names));
	if (name[0] != 'n' || name[1] == '0' ||
	    num_u64(name + 1, 1, NETCTL_NODES_MAX, &number) == -1)
		wanted->has_other_names = true;
	else if (number > wanted->highest)
		wanted->highest = number;
}

/* The set is like "a,b" or "a/b", or NULL. */
static void
add_wanted_nodes(struct wanted *wanted, const char *set)
{
	char name[NAME_LEN];

	while (set != NULL && *set != '\0') {
		int len = (int)strcspn(set, ",/");

		(void)snprintf(name, sizeof(name), "%.*s", len, set);
		add_wanted_node(wanted, name);
		set += len + strspn(set + len, ",/");
	}
}

/*
 * Is the verb easier with hosts?  The proxy would first need a framing, or the
 * pids of the processes.
 */
static bool
is_easier_with_hosts(const struct netctl *command)
{
	const struct netctl_row *row = &netctl_table[command->verb];

	if (row->flags & NETCTL_NEEDS_PROXY)
		return false;
	return (row->flags & NETCTL_NEEDS_HOSTS) ||
	    (row->links.begins & FAULT_FRAMED) ||
	    (row->nodes.begins != 0 || command->verb == NETCTL_RESTART) ||
	    (command->faults & NETCTL_CHAOS_POWERCUT);
}

static const char *
format_up_options(struct wanted *wanted)
{
	static char text[sizeof(wanted->names) + 32];
	const char *hosts = wanted->hosts ? "--hosts " : "";
	size_t len = strlen(wanted->names);

	if (wanted->has_other_names)
		(void)snprintf(text, sizeof(text), "%s-n %.*s", hosts,
		    (int)len - 2, wanted->names + 1);
	else
		(void)snprintf(text, sizeof(text), "%s-n %u", hosts,
		    (unsigned int)wanted->highest);
	return text;
}

const char *
suggest_net_for_node(const char *node)
{
	struct wanted wanted = { .hosts = true, .highest = USUAL_NODES,
	    .names = "," };

	add_wanted_nodes(&wanted, node);
	return format_up_options(&wanted);
}

const char *
suggest_net_for_line(const char *line)
{
	struct wanted wanted = { .highest = USUAL_NODES, .names = "," };
	char why[NETCTL_ERR_MAX];
	struct netctl command;

	if (netctl_parse(&command, line, why) != 1 ||
	    command.verb == NETCTL_NODE)
		return format_up_options(&wanted);
	wanted.hosts = is_easier_with_hosts(&command);
	add_wanted_nodes(&wanted, command.a);
	add_wanted_nodes(&wanted, command.b);
	for (size_t i = 0; i < command.list_cnt; i++)
		add_wanted_nodes(&wanted, command.list[i]);
	return format_up_options(&wanted);
}
