/* hosts: nodes that are hosts, and the verbs that do not apply to packets. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/exits.h"
#include "verb.h"

int
hosts_node(struct link_net *n, const char *name, struct answer *a)
{
	unsigned int index = (unsigned int)n->nodes_cnt;
	struct host_error e;
	struct node *b = node_find(n, name);

	if (b == NULL) {
		if (index > NETCTL_NODES_MAX) {
			answer_fail(a, EX_CANTCREAT, "node %s: a net has at "
			    "most 64 nodes", name);
			return -1;
		}
		if ((b = calloc(1, sizeof(*b))) == NULL)
			goto no_memory;
		if (host_add(n->hosts, n->ctl->dir, name, &e) == -1) {
			answer_fail(a, e.status, "node %s: %s", name, e.text);
			free(b);
			return -1;
		}
		(void)strlcpy(b->name, name, sizeof(b->name));
		b->index = index;
		n->nodes[n->nodes_cnt++] = b;
	}
	for (unsigned int i = 0; i < n->nodes_cnt; i++)
		if (i != b->index && (link_get(n, i, b->index) == NULL ||
		    link_get(n, b->index, i) == NULL))
			goto no_memory;
	answer_result(a, "addr=%s", host_address(b->index));
	return 0;
no_memory:
	answer_fail(a, EX_OSERR, "node %s: %s", name, strerror(errno));
	return -1;
}

/* The word of the line that needs streams, or NULL. */
static const char *
needs_proxy(const struct netctl *c)
{
	switch (c->verb) {
	case NETCTL_LINK: case NETCTL_SOCKET: case NETCTL_FRAME:
	case NETCTL_SLICE: case NETCTL_LIMIT: case NETCTL_CORRUPT:
	case NETCTL_RESET: case NETCTL_HALFCLOSE:
		return netctl_verb_name(c->verb);
	case NETCTL_NODE:
		return c->what == NETCTL_PID ? "pid" : c->what == NETCTL_ADDR ?
		    "addr" : c->what == NETCTL_LISTEN ? "listen" : NULL;
	case NETCTL_CHAOS:
		return c->faults == NETCTL_CHAOS_RESET ? "reset" : NULL;
	case NETCTL_LOSS: case NETCTL_DUP: case NETCTL_REORDER:
		return NULL;		/* their p and count are of packets */
	default:
		break;
	}
	if (c->mode >= NETCTL_MODE_RESET)
		return netctl_mode_name(c->mode);
	if (c->what == NETCTL_CONNS)
		return "conns";
	return c->connect ? "connect" : c->p < 1 ? "p" : c->count > 0 ?
	    "count" : NULL;
}

bool
hosts_refuse(const struct link_net *n, const struct netctl *c, struct answer *a)
{
	const char *word = n->hosts != NULL ? needs_proxy(c) : NULL;

	if (word != NULL)
		answer_fail(a, EX_CONFIG, "\"%s\" needs the proxy, a net without "
		    "--hosts: this net carries packets, not streams", word);
	return word != NULL;
}
