/*
 * links: make the partition, and ask partsim what it did to the links
 * and which other faults there were.
 */

#include <err.h>
#include <json-c/json.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/exits.h"
#include "lib/num.h"
#include "net.h"

#define LONG_DELAY_NS	NUM_NS_PER_S

typedef void (*note_fn)(struct net *n, struct json_object *o);

/* --- what the net tells -------------------------------------------------- */

static uint64_t
member(struct json_object *o, const char *name)
{
	struct json_object *v;

	return json_object_object_get_ex(o, name, &v) ?
	    json_object_get_uint64(v) : 0;
}

static const char *
text(struct json_object *o, const char *name)
{
	struct json_object *v;

	return json_object_object_get_ex(o, name, &v) ?
	    json_object_get_string(v) : "";
}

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

/* Does a partition block only some connections of this link? */
static bool
is_partly_cut(struct json_object *link)
{
	struct json_object *faults;

	if (strcmp(text(link, "state"), "partly") != 0 ||
	    !json_object_object_get_ex(link, "faults", &faults))
		return false;
	for (size_t i = 0; i < json_object_array_length(faults); i++)
		if (strcmp(text(json_object_array_get_idx(faults, i), "fault"),
		    "partition") == 0)
			return true;
	return false;
}

static void
add_proof(struct net *n, struct json_object *o)
{
	struct link_proof *p;

	if (text(o, "from")[0] == '\0')
		return;
	p = reallocarray(n->facts->proofs, n->facts->proofs_cnt + 1,
	    sizeof(*p));
	if (p == NULL)
		err(EX_OSERR, NULL);
	n->facts->proofs = p;
	p += n->facts->proofs_cnt++;
	memset(p, 0, sizeof(*p));
	(void)snprintf(p->from_name, sizeof(p->from_name), "%s",
	    text(o, "from"));
	(void)snprintf(p->to_name, sizeof(p->to_name), "%s",
	    text(o, "to"));
	p->from = node_id(n, p->from_name);
	p->to = node_id(n, p->to_name);
	p->blocked = strcmp(text(o, "state"), "blocked") == 0;
	if (is_partly_cut(o))
		n->facts->partly = p->blocked = true;
	n->facts->bypassed |= n->cut && p->blocked && member(o, "direct") > 0;
	p->carried = member(o, "carried");
	p->held = member(o, "held_ever");
	p->dropped = member(o, "dropped");
	p->deferred = member(o, "deferred") + member(o, "refused") +
	    member(o, "reset");
	p->vanished = member(o, "vanished");
	since_cut(n, p);
}

static void
note_process(struct net *n, struct json_object *o)
{
	n->facts->hosts |= text(o, "addr")[0] != '\0';
	if (member(o, "pid") != 0 && member(o, "ended") == 0)
		for (size_t i = 0; i < n->facts->proofs_cnt; i++)
			n->facts->proofs[i].registered |= strcmp(text(o,
			    "node"), n->facts->proofs[i].from_name) == 0;
}

/* The net counts the verbs that changed a fault: are there more than ours? */
static void
note_changes(struct net *n, struct json_object *o)
{
	if (text(o, "net")[0] == '\0')
		return;
	if (n->watched && n->facts->changed[0] == '\0' &&
	    member(o, "changes") > n->changes)
		(void)strlcpy(n->facts->changed, text(o, "changed_by"),
		    sizeof(n->facts->changed));
	n->changes = member(o, "changes");
}

/* Pass all lines of one status to each of the notes, which end with NULL. */
static void
read_status(struct net *n, const note_fn *notes)
{
	struct buf answer = { 0 };
	struct json_object *o;

	net_tell(n, &answer, "status json");
	for (; *notes != NULL; notes++)
		for (const char *line = (char *)answer.data; line[0] == ' ';
		    line = strchr(line, '\n') + 1) {
			o = json_tokener_parse(line);
			(*notes)(n, o);
			json_object_put(o);
		}
	buf_release(&answer);
}

void
net_look(struct net *n, bool sides)
{
	n->facts->proofs_cnt = 0;
	n->facts->partly = false;
	read_status(n, (note_fn[]){ note_changes, add_proof, note_process,
	    NULL });
	if (sides)
		facts_find_sides(n->facts);
}

/* The groups are in the answer: "ok links=4 conns=4 groups=n3/n1,n2". */
void
net_cut(struct net *n, const char *words)
{
	struct buf answer = { 0 };
	const char *groups;

	net_look(n, false);
	n->facts->old = n->facts->proofs;
	n->facts->old_cnt = n->facts->proofs_cnt;
	n->facts->proofs = NULL;
	n->facts->proofs_cnt = 0;
	n->cut = true;
	n->changes++;
	net_tell(n, &answer, "partition %s", words);
	groups = strstr((char *)answer.data, "groups=");
	if (groups != NULL) {
		groups += strlen("groups=");
		(void)snprintf(n->facts->groups, sizeof(n->facts->groups),
		    "%.*s", (int)strcspn(groups, " \n"), groups);
	} else {
		(void)snprintf(n->facts->groups, sizeof(n->facts->groups), "%s",
		    words);
	}
	buf_release(&answer);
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

/* A short delay leaves the nodes enough time to agree. */
static bool
hinders(struct json_object *fault)
{
	int64_t ns, jitter_ns;

	if (num_duration(text(fault, "jitter"), &jitter_ns) == -1)
		jitter_ns = 0;
	if (strstr(text(fault, "fault"), "delay") != NULL &&
	    num_duration(text(fault, "with"), &ns) == 0 &&
	    ns + jitter_ns < LONG_DELAY_NS)
		return false;
	/* A socket that refuses its callers cannot count them. */
	return member(fault, "bites") > 0 ||
	    (strcmp(text(fault, "fault"), "connect") == 0 &&
	    strcmp(text(fault, "with"), "refuse") == 0);
}

static void
note_kept(struct net *n, struct json_object *o)
{
	struct json_object *faults;
	bool blocked = strcmp(text(o, "state"), "blocked") == 0;
	bool any = blocked || member(o, "missing") > 0;

	if (member(o, "paused") != 0)
		(void)snprintf(n->facts->kept, sizeof(n->facts->kept),
		    "pauses %s (see " "partsim status)", text(o, "node"));
	if (n->facts->kept[0] != '\0' ||
	    !json_object_object_get_ex(o, "faults", &faults))
		return;
	for (size_t i = 0; i < json_object_array_length(faults); i++)
		any |= hinders(json_object_array_get_idx(faults, i));
	if (any)
		(void)snprintf(n->facts->kept, sizeof(n->facts->kept),
		    "%s the link %s>%s "
		    "(see partsim status)", blocked ? "blocks" : "hinders",
		    text(o, "from"), text(o, "to"));
}

void
net_look_changes(struct net *n)
{
	read_status(n, (note_fn[]){ note_changes, NULL });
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
	net_tell(n, NULL, "%s", verb);
	net_look_changes(n);
	free(verb);
}

void
net_look_others(struct net *n)
{
	read_status(n, (note_fn[]){ note_changes, note_kept, NULL });
	/* What a loss or a kill has destroyed is missing after it, too. */
	if (n->facts->kept[0] == '\0' && n->facts->changed[0] != '\0')
		(void)snprintf(n->facts->kept, sizeof(n->facts->kept),
		    "began or ended "
		    "during the probe (see \"%s\" in partsim log)",
		    n->facts->changed);
}
