/*
 * accept: a caller is accepted at once, and its connection put on the link from
 * its node to the one that is called.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "wire.h"

#define CONN_FILES	2
#define OTHER_FILES	24		/* for verbs, and to see who calls */

static void
redial(struct net *n, void *arg)
{
	(void)n;
	conn_dial(arg);
}

/*
 * A connection that is accepted must be able to reach its destination, and the
 * control socket to answer, so some descriptors are never given away.
 */
static bool
files_left(const struct net *n)
{
	size_t used = n->proxy->listeners_cnt + n->clients_cnt + OTHER_FILES;

	for (size_t i = 0; i < n->nodes_cnt; i++)
		used += n->nodes[i]->proxy->procs_cnt +
		    n->nodes[i]->servers_cnt;
	return n->conns_cnt == 0 ||
	    used + CONN_FILES * (n->conns_cnt + 1) <= n->proxy->files_max;
}

static void
note_unknown(const struct conn *c, pid_t unreadable)
{
	char why[64] = "";

	if (peer_has_vanished(c->end[0].fd, c->end[0].local)) {
		c->link->vanished++;
		(void)strlcpy(why, ": gone before it could be looked up",
		    sizeof(why));
	} else if (unreadable != 0) {
		(void)snprintf(why, sizeof(why), ": no permission to examine "
		    "process %d", (int)unreadable);
	}
	log_note(c->net, "unknown", "caller ? of %s conn %llu%s",
	    c->listener->node->name, (unsigned long long)c->ordinal, why);
}

int
conn_accept(struct net *n, struct listener *p, int fd)
{
	struct link *l = p->link, *back;
	int who = NODE_UNKNOWN;
	struct conn *c = NULL;
	pid_t unreadable = 0;

	if (n->conns_cnt == PROXY_CONNS_MAX || !files_left(n)) {
		errno = EMFILE;
		return -1;
	}
	if (l == NULL) {
		who = identify_caller(n, fd, !p->listen.tcp, &unreadable);
		if (who == -1)
			return -1;
		l = link_get(n, (unsigned int)who, p->node->index);
	}
	back = l != NULL ? link_get(n, l->to->index, l->from->index) : NULL;
	if (back == NULL || timers_reserve(&n->loop, CONN_TIMERS) == -1)
		return -1;
	if ((c = calloc(1, sizeof(*c))) == NULL) {
		timers_release(&n->loop, CONN_TIMERS);
		return -1;
	}
	c->net = n;
	c->listener = p;
	c->link = l;
	for (unsigned int s = 0; s < 2; s++) {
		c->end[s].fd = -1;
		c->end[s].watch = (struct watch){ .event = conn_handle_event,
		    .side = s, .owner = c };
	}
	if (end_open(n, c, 0, fd, !p->listen.tcp) == -1) {
		timers_release(&n->loop, CONN_TIMERS);
		free(c);
		return -1;
	}
	c->end[0].connected = true;
	c->ordinal = ++p->ordinals[p->link == NULL ? who : 0];
	c->redial.fire = redial;
	c->redial.arg = c;
	for (unsigned int s = 0; s < 2; s++) {
		c->flow[s].conn = c;
		c->flow[s].side = s;
		c->flow[s].task.run = c->flow[s].timer.fire =
		    flow_pump_callback;
		c->flow[s].task.arg = c->flow[s].timer.arg = &c->flow[s];
		flow_attach(&c->flow[s], s == 0 ? l : back);
	}
	if ((c->next = n->proxy->conns) != NULL)
		c->next->prev = c;
	n->proxy->conns = c;
	n->conns_cnt++;
	l->opened++;
	if (p->link == NULL && who == NODE_UNKNOWN)
		note_unknown(c, unreadable);
	conn_select_faults(c);
	conn_dial(c);
	return 0;
}

/* Move a connection to the node it turned out to be of. */
void
conn_move_to_link(struct conn *c, struct link *l)
{
	struct link *back = link_get(c->net, l->to->index, l->from->index);
	enum netctl_frame frame;
	int64_t memory;
	bool whole = true;

	if (back == NULL)
		return;
	c->ordinal = ++c->listener->ordinals[l->from->index];
	for (unsigned int s = 0; s < 2; s++) {
		frame = c->flow[s].link->frame;
		memory = (int64_t)c->flow[s].buffered;
		flow_count_memory(&c->flow[s], -memory);
		rate_cancel_request(&c->flow[s]);
		flow_detach(&c->flow[s]);
		flow_attach(&c->flow[s], s == 0 ? l : back);
		flow_count_memory(&c->flow[s], memory);
		c->flow[s].hit = 0;
		c->flow[s].held_to = 0;
		if (c->flow[s].link->frame != frame)
			whole &= flow_reframe(&c->flow[s]) == 0;
	}
	c->link->opened--;
	c->link = l;
	l->opened++;
	c->deferred = false;		/* not on this link, so far */
	conn_select_faults(c);
	for (unsigned int s = 0; s < 2; s++)
		if (c->flow[s].blocked)
			flow_hold(&c->flow[s]);
	/* Bytes that a fault of the old link has thrown away stay missing. */
	if (conn_find_block_mode(c) >= (int)NETCTL_MODE_RESET)
		conn_refuse(c);
	else if (!whole || (c->flow[0].lost_bytes && !c->flow[0].blocked) ||
	    (c->flow[1].lost_bytes && !c->flow[1].blocked))
		(void)conn_reset(c);
	else if (!c->end[1].connected)
		conn_dial(c);
	else
		conn_pump(c);
}
