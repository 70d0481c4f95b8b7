/*
 * partition: make the partition, and collect partsim's evidence of its effect
 * on the links, and of other faults.
 */

#include <err.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "net.h"
#include "partsim_status.h"
#include "lib/base/exits.h"

/* --- the state of the links ----------------------------------------------- */

/* Return our number for the named node, or 0 if it gets no operations. */
static unsigned int
find_node_id(const struct net *net, const char *name)
{
	for (unsigned int i = 1; i <= net->facts->nodes_cnt; i++)
		if (strcmp(net->facts->names[i], name) == 0)
			return i;
	return 0;
}

/*
 * Make a link's counters relative to our cut, and detect a lifted cut.  partsim
 * counts from its own start, which may include earlier partitions.
 */
static void
subtract_counters_before_cut(struct net *net, struct link_facts *link)
{
	for (size_t i = 0; i < net->facts->links_before_cnt; i++) {
		struct link_facts *before = &net->facts->links_before[i];

		if (strcmp(before->from_name, link->from_name) != 0 ||
		    strcmp(before->to_name, link->to_name) != 0)
			continue;
		link->was_blocked = before->blocked;
		link->held -= before->held;
		link->carried -= before->carried;
		link->dropped -= before->dropped;
		link->deferred -= before->deferred;
		link->vanished -= before->vanished;
		link->lifted = before->cut_by_us &&
		    (!link->blocked || link->carried > 0);
		before->cut_by_us = link->blocked && !before->blocked;
		/* Bytes carried before the cut took effect are not a leak. */
		if (before->cut_by_us)
			before->carried += link->carried;
	}
}

static void
record_link(struct net *net, const struct link_status *link)
{
	struct link_facts *added = &net->facts->links[net->facts->links_cnt++];

	*added = (struct link_facts){
		.from = find_node_id(net, link->from),
		.to = find_node_id(net, link->to),
		.blocked = link->blocked || link->partly_cut,
		.carried = link->carried,
		.held = link->held,
		.dropped = link->dropped,
		.deferred = link->deferred,
		.vanished = link->vanished,
	};
	(void)strlcpy(added->from_name, link->from, sizeof(added->from_name));
	(void)strlcpy(added->to_name, link->to, sizeof(added->to_name));
	if (link->partly_cut)
		net->facts->is_partial = true;
	if (net->is_cut && added->blocked && link->bypassed)
		net->facts->bypassed = true;
	subtract_counters_before_cut(net, added);
}

static void
record_node_registration(struct facts *facts, const struct node_status *node)
{
	if (node->is_host)
		facts->has_hosts = true;
	for (size_t i = 0; node->has_process && i < facts->links_cnt; i++)
		if (strcmp(node->name, facts->links[i].from_name) == 0)
			facts->links[i].registered = true;
}

/*
 * Fetch partsim's status.  partsim counts the verbs that changed a fault; if
 * there are more than we sent, record that another user has interfered.
 */
static struct net_status
fetch_partsim_status(struct net *net)
{
	struct netctl_reply reply = net_send_verb(net, "status json");
	struct net_status status = net_status_decode(reply.body);

	if (net->watches_faults && net->facts->foreign_verb[0] == '\0' &&
	    status.changes > net->expected_changes)
		(void)strlcpy(net->facts->foreign_verb, status.changed_by,
		    sizeof(net->facts->foreign_verb));
	net->expected_changes = status.changes;
	return status;
}

void
net_refresh_links(struct net *net, bool find_sides)
{
	struct net_status status = fetch_partsim_status(net);
	struct facts *facts = net->facts;

	free(facts->links);
	facts->links = calloc(status.links_cnt + 1, sizeof(*facts->links));
	if (facts->links == NULL)
		err(EX_OSERR, NULL);
	facts->links_cnt = 0;
	facts->is_partial = false;
	for (size_t i = 0; i < status.links_cnt; i++)
		record_link(net, &status.links[i]);
	for (size_t i = 0; i < status.nodes_cnt; i++)
		record_node_registration(facts, &status.nodes[i]);
	net_status_release(&status);
	if (find_sides)
		facts_find_sides(facts);
}

/* partsim's reply names the sides: "ok links=4 conns=4 groups=n3/n1,n2". */
void
net_partition(struct net *net, const char *operands)
{
	struct netctl_reply reply;
	const char *groups;

	net_refresh_links(net, false);
	net->facts->links_before = net->facts->links;
	net->facts->links_before_cnt = net->facts->links_cnt;
	net->facts->links = NULL;
	net->facts->links_cnt = 0;
	net->is_cut = true;
	net->expected_changes++;
	reply = net_send_verb(net, "partition %s", operands);
	groups = strstr(reply.text, "groups=");
	if (groups != NULL) {
		groups += strlen("groups=");
		(void)snprintf(net->facts->groups, sizeof(net->facts->groups),
		    "%.*s", (int)strcspn(groups, " \n"), groups);
	} else {
		(void)snprintf(net->facts->groups, sizeof(net->facts->groups),
		    "%s", operands);
	}
	net_refresh_links(net, true);
}

/* A name that the net does not know would be on no side of its partition. */
void
net_validate_node_names(const struct net *net)
{
	for (unsigned int i = 1; i <= net->facts->nodes_cnt; i++) {
		bool known = false;

		if (find_node_id(net, net->facts->names[i]) != i)
			errx(EX_USAGE, "--node %s: given twice",
			    net->facts->names[i]);
		for (size_t k = 0; k < net->facts->links_cnt; k++)
			known |= net->facts->links[k].from == i;
		if (!known)
			errx(EX_NOINPUT, "--node %s: no such node in the net "
			    "%s", net->facts->names[i], net->dir);
	}
}

/* --- faults that are not ours --------------------------------------------- */

void
net_track_foreign_faults(struct net *net)
{
	net_refresh_links(net, false);
	net->watches_faults = true;
}

/* Describe a fault that keeps the nodes apart, if there is one. */
static void
describe_other_fault(struct facts *facts, const struct net_status *status)
{
	for (size_t i = 0; i < status->nodes_cnt; i++)
		if (status->nodes[i].paused)
			(void)snprintf(facts->other_fault,
			    sizeof(facts->other_fault),
			    "pauses %s (see partsim status)",
			    status->nodes[i].name);
	for (size_t i = 0; i < status->links_cnt; i++) {
		const struct link_status *link = &status->links[i];

		if (facts->other_fault[0] == '\0' &&
		    (link->blocked || link->hindered))
			(void)snprintf(facts->other_fault,
			    sizeof(facts->other_fault),
			    "%s the link %s>%s (see partsim status)",
			    link->blocked ? "blocks" : "hinders", link->from,
			    link->to);
	}
}

void
net_detect_fault_changes(struct net *net)
{
	struct net_status status = fetch_partsim_status(net);

	net_status_release(&status);
}

/*
 * Check the count of changes both before and after our verb.  If the verb
 * changes nothing, it could otherwise hide a change by another user.
 */
void
net_set_fault(struct net *net, const char *format, ...)
{
	char *verb;
	va_list ap;

	va_start(ap, format);
	if (vasprintf(&verb, format, ap) == -1)
		err(EX_OSERR, NULL);
	va_end(ap);
	net_detect_fault_changes(net);
	net->expected_changes++;
	(void)net_send_verb(net, "%s", verb);
	net_detect_fault_changes(net);
	free(verb);
}

void
net_find_other_faults(struct net *net)
{
	struct net_status status = fetch_partsim_status(net);

	describe_other_fault(net->facts, &status);
	net_status_release(&status);
	/* A fault that has ended may have destroyed data, so it counts too. */
	if (net->facts->other_fault[0] == '\0' &&
	    net->facts->foreign_verb[0] != '\0')
		(void)snprintf(net->facts->other_fault,
		    sizeof(net->facts->other_fault),
		    "began or ended "
		    "during the probe (see \"%s\" in partsim log)",
		    net->facts->foreign_verb);
}
