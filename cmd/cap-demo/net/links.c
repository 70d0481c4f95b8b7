/*
 * links: make the partition, and ask partsim what it did to the links
 * and which other faults there were.
 */

#include <err.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "net.h"
#include "status.h"
#include "lib/base/exits.h"

/* --- what the net tells -------------------------------------------------- */

/* Its number with us, 0 for a node that is none of ours. */
static unsigned int
node_id(const struct net *n, const char *name)
{
	for (unsigned int i = 1; i <= n->facts->cnt; i++)
		if (strcmp(n->facts->names[i], name) == 0)
			return i;
	return 0;
}

/* The net counts from its start: an earlier partition proves nothing. */
static void
since_cut(struct net *n, struct link_proof *p)
{
	for (size_t i = 0; i < n->facts->old_cnt; i++) {
		struct link_proof *old = &n->facts->old[i];

		if (strcmp(old->from_name, p->from_name) != 0 ||
		    strcmp(old->to_name, p->to_name) != 0)
			continue;
		p->was_blocked = old->blocked;
		p->held -= old->held;
		p->carried -= old->carried;
		p->dropped -= old->dropped;
		p->deferred -= old->deferred;
		p->vanished -= old->vanished;
		p->lifted = old->ours && (!p->blocked || p->carried > 0);
		old->ours = p->blocked && !old->blocked;
		/* What it carried until the cut was in force is no leak. */
		if (old->ours)
			old->carried += p->carried;
	}
}

static void
add_proof(struct net *n, const struct link_status *link)
{
	struct link_proof *proof = &n->facts->proofs[n->facts->proofs_cnt++];

	*proof = (struct link_proof){
		.from = node_id(n, link->from),
		.to = node_id(n, link->to),
		.blocked = link->blocked || link->partly_cut,
		.carried = link->carried,
		.held = link->held,
		.dropped = link->dropped,
		.deferred = link->deferred,
		.vanished = link->vanished,
	};
	(void)strlcpy(proof->from_name, link->from, sizeof(proof->from_name));
	(void)strlcpy(proof->to_name, link->to, sizeof(proof->to_name));
	if (link->partly_cut)
		n->facts->partly = true;
	if (n->cut && proof->blocked && link->bypassed)
		n->facts->bypassed = true;
	since_cut(n, proof);
}

static void
note_node(struct facts *facts, const struct node_status *node)
{
	if (node->is_host)
		facts->hosts = true;
	for (size_t i = 0; node->has_process && i < facts->proofs_cnt; i++)
		if (strcmp(node->name, facts->proofs[i].from_name) == 0)
			facts->proofs[i].registered = true;
}

/* The net counts the verbs that changed a fault: are there more than ours? */
static struct net_status
read_status(struct net *n)
{
	struct netctl_reply reply = net_tell(n, "status json");
	struct net_status status = net_status_decode(reply.body);

	if (n->watched && n->facts->changed[0] == '\0' &&
	    status.changes > n->changes)
		(void)strlcpy(n->facts->changed, status.changed_by,
		    sizeof(n->facts->changed));
	n->changes = status.changes;
	return status;
}

void
net_look(struct net *n, bool sides)
{
	struct net_status status = read_status(n);
	struct facts *facts = n->facts;

	free(facts->proofs);
	facts->proofs = calloc(status.links_cnt + 1, sizeof(*facts->proofs));
	if (facts->proofs == NULL)
		err(EX_OSERR, NULL);
	facts->proofs_cnt = 0;
	facts->partly = false;
	for (size_t i = 0; i < status.links_cnt; i++)
		add_proof(n, &status.links[i]);
	for (size_t i = 0; i < status.nodes_cnt; i++)
		note_node(facts, &status.nodes[i]);
	net_status_release(&status);
	if (sides)
		facts_find_sides(facts);
}

/* The groups are in the answer: "ok links=4 conns=4 groups=n3/n1,n2". */
void
net_cut(struct net *n, const char *words)
{
	struct netctl_reply reply;
	const char *groups;

	net_look(n, false);
	n->facts->old = n->facts->proofs;
	n->facts->old_cnt = n->facts->proofs_cnt;
	n->facts->proofs = NULL;
	n->facts->proofs_cnt = 0;
	n->cut = true;
	n->changes++;
	reply = net_tell(n, "partition %s", words);
	groups = strstr(reply.text, "groups=");
	if (groups != NULL) {
		groups += strlen("groups=");
		(void)snprintf(n->facts->groups, sizeof(n->facts->groups),
		    "%.*s", (int)strcspn(groups, " \n"), groups);
	} else {
		(void)snprintf(n->facts->groups, sizeof(n->facts->groups), "%s",
		    words);
	}
	net_look(n, true);
}

/* A name that the net does not know would be on no side of its partition. */
void
net_check_names(const struct net *n)
{
	for (unsigned int i = 1; i <= n->facts->cnt; i++) {
		bool known = false;

		if (node_id(n, n->facts->names[i]) != i)
			errx(EX_USAGE, "--node %s: given twice",
			    n->facts->names[i]);
		for (size_t k = 0; k < n->facts->proofs_cnt; k++)
			known |= n->facts->proofs[k].from == i;
		if (!known)
			errx(EX_NOINPUT, "--node %s: no such node in the net "
			    "%s", n->facts->names[i], n->dir);
	}
}

/* --- faults that are not ours -------------------------------------------- */

void
net_note_load(struct net *n)
{
	net_look(n, false);
	n->watched = true;
}

/* Describe a fault that keeps the nodes apart, if there is one. */
static void
note_kept(struct facts *facts, const struct net_status *status)
{
	for (size_t i = 0; i < status->nodes_cnt; i++)
		if (status->nodes[i].paused)
			(void)snprintf(facts->kept, sizeof(facts->kept),
			    "pauses %s (see partsim status)",
			    status->nodes[i].name);
	for (size_t i = 0; i < status->links_cnt; i++) {
		const struct link_status *link = &status->links[i];

		if (facts->kept[0] == '\0' && (link->blocked || link->hindered))
			(void)snprintf(facts->kept, sizeof(facts->kept),
			    "%s the link %s>%s (see partsim status)",
			    link->blocked ? "blocks" : "hinders", link->from,
			    link->to);
	}
}

void
net_look_changes(struct net *n)
{
	struct net_status status = read_status(n);

	net_status_release(&status);
}

/* Look on both sides: a verb that changes nothing must not cover for another. */
void
net_set_fault(struct net *n, const char *format, ...)
{
	char *verb;
	va_list ap;

	va_start(ap, format);
	if (vasprintf(&verb, format, ap) == -1)
		err(EX_OSERR, NULL);
	va_end(ap);
	net_look_changes(n);
	n->changes++;
	(void)net_tell(n, "%s", verb);
	net_look_changes(n);
	free(verb);
}

void
net_look_others(struct net *n)
{
	struct net_status status = read_status(n);

	note_kept(n->facts, &status);
	net_status_release(&status);
	/* What a loss or a kill has destroyed is missing after it, too. */
	if (n->facts->kept[0] == '\0' && n->facts->changed[0] != '\0')
		(void)snprintf(n->facts->kept, sizeof(n->facts->kept),
		    "began or ended "
		    "during the probe (see \"%s\" in partsim log)",
		    n->facts->changed);
}
