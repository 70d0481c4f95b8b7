/*
 * accept: set up an accepted connection, on the link from the caller's node to
 * the target.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "wire.h"

#define CONN_FILES	2
/* These descriptors are kept for verbs, and to identify callers. */
#define OTHER_FILES	24

static void
on_redial_timer(struct net *net, void *arg)
{
	(void)net;
	conn_dial(arg);
}

/*
 * Some descriptors are kept in reserve, so that an accepted connection can
 * reach its target, and the control socket can answer.
 */
static bool
has_spare_descriptors(const struct net *net)
{
	size_t used = net->proxy->listeners_cnt + net->clients_cnt +
	    OTHER_FILES;

	for (size_t i = 0; i < net->nodes_cnt; i++)
		used += net->nodes[i]->proxy->procs_cnt +
		    net->nodes[i]->servers_cnt;
	return net->conns_cnt == 0 ||
	    used + CONN_FILES * (net->conns_cnt + 1) <= net->proxy->files_max;
}

static void
log_unknown_caller(const struct conn *conn, pid_t unreadable)
{
	char why[64] = "";

	if (peer_sent_and_left(conn->end[0].fd, conn->end[0].local)) {
		conn->link->vanished++;
		(void)strlcpy(why, ": gone before it could be looked up",
		    sizeof(why));
	} else if (unreadable != 0) {
		(void)snprintf(why, sizeof(why), ": no permission to examine "
		    "process %d", (int)unreadable);
	}
	log_note(conn->net, "unknown", "caller ? of %s conn %llu%s",
	    conn->listener->node->name, (unsigned long long)conn->ordinal, why);
}

int
conn_accept(struct net *net, struct listener *listener, int fd)
{
	struct link *link = listener->link, *back;
	int caller = NODE_UNKNOWN;
	struct conn *conn = NULL;
	pid_t unreadable = 0;

	if (net->conns_cnt == PROXY_CONNS_MAX || !has_spare_descriptors(net)) {
		errno = EMFILE;
		return -1;
	}
	if (link == NULL) {
		caller = identify_caller(net, fd, !listener->listen.tcp,
		    &unreadable);
		if (caller == -1)
			return -1;
		link = link_ensure(net, (unsigned int)caller,
		    listener->node->index);
	}
	back = link != NULL ?
	    link_ensure(net, link->to->index, link->from->index) : NULL;
	if (back == NULL || timers_reserve(&net->loop, CONN_TIMERS) == -1)
		return -1;
	if ((conn = calloc(1, sizeof(*conn))) == NULL) {
		timers_unreserve(&net->loop, CONN_TIMERS);
		return -1;
	}
	conn->net = net;
	conn->listener = listener;
	conn->link = link;
	for (unsigned int side = 0; side < 2; side++) {
		conn->end[side].fd = -1;
		conn->end[side].watch = (struct watch){ .event =
		    conn_handle_event, .side = side, .owner = conn };
	}
	if (end_attach_socket(net, conn, 0, fd, !listener->listen.tcp) == -1) {
		timers_unreserve(&net->loop, CONN_TIMERS);
		free(conn);
		return -1;
	}
	conn->end[0].connected = true;
	conn->ordinal = ++listener->ordinals[listener->link == NULL ? caller :
	    0];
	conn->redial.fire = on_redial_timer;
	conn->redial.arg = conn;
	for (unsigned int side = 0; side < 2; side++) {
		conn->flow[side].conn = conn;
		conn->flow[side].side = side;
		conn->flow[side].task.run = conn->flow[side].timer.fire =
		    flow_pump_callback;
		conn->flow[side].task.arg = conn->flow[side].timer.arg =
		    &conn->flow[side];
		flow_attach(&conn->flow[side], side == 0 ? link : back);
	}
	if ((conn->next = net->proxy->conns) != NULL)
		conn->next->prev = conn;
	net->proxy->conns = conn;
	net->conns_cnt++;
	link->opened++;
	if (listener->link == NULL && caller == NODE_UNKNOWN)
		log_unknown_caller(conn, unreadable);
	conn_select_faults(conn);
	conn_dial(conn);
	return 0;
}

void
conn_move_to_link(struct conn *conn, struct link *link)
{
	struct link *back = link_ensure(conn->net, link->to->index,
	    link->from->index);
	enum netctl_frame frame;
	int64_t memory;
	bool whole = true;

	if (back == NULL)
		return;
	conn->ordinal = ++conn->listener->ordinals[link->from->index];
	for (unsigned int side = 0; side < 2; side++) {
		frame = conn->flow[side].link->frame;
		memory = (int64_t)conn->flow[side].buffered;
		flow_adjust_memory(&conn->flow[side], -memory);
		rate_cancel_request(&conn->flow[side]);
		flow_detach(&conn->flow[side]);
		flow_attach(&conn->flow[side], side == 0 ? link : back);
		flow_adjust_memory(&conn->flow[side], memory);
		conn->flow[side].hit = 0;
		conn->flow[side].held_to = 0;
		if (conn->flow[side].link->frame != frame)
			whole &= flow_reset_framing(&conn->flow[side]) == 0;
	}
	conn->link->opened--;
	conn->link = link;
	link->opened++;
	conn->deferred = false;		/* The new link has not held it yet. */
	conn_select_faults(conn);
	for (unsigned int side = 0; side < 2; side++)
		if (conn->flow[side].blocked)
			flow_count_block_effects(&conn->flow[side]);
	/* Bytes that a fault of the old link has thrown away stay missing. */
	if (conn_find_block_mode(conn) >= (int)NETCTL_MODE_RESET)
		conn_refuse(conn);
	else if (!whole ||
	    (conn->flow[0].lost_bytes && !conn->flow[0].blocked) ||
	    (conn->flow[1].lost_bytes && !conn->flow[1].blocked))
		(void)conn_reset(conn);
	else if (!conn->end[1].connected)
		conn_dial(conn);
	else
		conn_pump(conn);
}
