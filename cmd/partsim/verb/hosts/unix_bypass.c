/*
 * unix_bypass: find Unix connections between hosts, which no fault affects.
 *
 * Both ends of such a connection belong to the network namespace of the host
 * that has connected, and the accepted end has the listener's file.  So that
 * file leads to the other host, without a scan of any descriptors.  Paths are
 * not compared, because one path can mean a different file on each host.
 *
 * A connection that cannot be examined goes unreported.
 *
 * Source:  sock_diag(7); unix_stream_connect() in net/unix/af_unix.c of Linux.
 */

#include <err.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "cmd/partsim/host/host.h"
#include "lib/base/array.h"

struct unix_listener {
	uint64_t file_id;
	unsigned int host;
};

struct search {
	struct net *net;
	unsigned int host;		/* The host that is being examined. */
	/* The listeners of all nodes. */
	struct unix_listener *listeners;
	size_t listeners_cnt, listeners_cap;
	unsigned int connections_cnt;
};

static void
collect_listener(void *arg, const struct diag_unix *socket)
{
	struct search *search = arg;

	/* An abstract socket has no file, and no other host can reach it. */
	if (socket->file_id == 0)
		return;
	if (array_room(&search->listeners, search->listeners_cnt,
	    &search->listeners_cap, sizeof(*search->listeners)) == -1)
		return;
	search->listeners[search->listeners_cnt++] =
	    (struct unix_listener){ socket->file_id, search->host };
}

static void
count_bypass(struct link *link, const char *path)
{
	if (link == NULL)
		return;
	link->direct++;
	link->direct_advice = "let the nodes talk over IP, not by Unix sockets";
	(void)strlcpy(link->direct_path, path, sizeof(link->direct_path));
	log_blank_control_chars(link->direct_path);
}

static void
count_if_between_hosts(void *arg, const struct diag_unix *socket)
{
	struct search *search = arg;
	unsigned int client = search->host;

	/* The client has gone, and the server has not noticed yet. */
	if (socket->peer_inode == 0)
		return;
	for (size_t i = 0; i < search->listeners_cnt; i++) {
		unsigned int server = search->listeners[i].host;

		if (search->listeners[i].file_id != socket->file_id ||
		    server == client)
			continue;
		count_bypass(search->net->links[client][server], socket->path);
		count_bypass(search->net->links[server][client], socket->path);
		search->connections_cnt++;
	}
}

/* The clients' host is left out: scripts manage servers by their sockets. */
static void
visit_sockets_of_nodes(struct search *search, unsigned int state,
    diag_unix_visitor *visit)
{
	const struct net *net = search->net;

	for (unsigned int host = HOST_CLIENT + 1; host < net->nodes_cnt;
	    host++) {
		search->host = host;
		(void)host_each_unix_socket(net->hosts, host, 1U << state,
		    visit, search);
	}
}

unsigned int
bypass_count_connections(struct net *net)
{
	struct search search = { .net = net };

	for (size_t from = 0; from < net->nodes_cnt; from++)
		for (size_t to = 0; to < net->nodes_cnt; to++)
			if (net->links[from][to] != NULL)
				net->links[from][to]->direct = 0;

	visit_sockets_of_nodes(&search, TCP_LISTEN, collect_listener);
	if (search.listeners_cnt > 0)
		visit_sockets_of_nodes(&search, TCP_ESTABLISHED,
		    count_if_between_hosts);
	free(search.listeners);
	return search.connections_cnt;
}

void
bypass_report(struct net *net, const struct link *link)
{
	log_note(net, "bypassed", "bypassed %s %s by %s", link->from->name,
	    link->to->name, link->direct_path);
	if (net->warned_direct)
		return;
	net->warned_direct = true;
	warnx("the Unix socket %s bypasses the cut between %s and %s; let the "
	    "nodes talk over IP", link->direct_path, link->from->name,
	    link->to->name);
}
