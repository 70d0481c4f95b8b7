/*
 * find_listener: check whether a server listens on a TCP port of this host.  A
 * trial connection would count as traffic and appear in the server's log, so
 * the kernel's table is read instead.
 */

#include <netinet/in.h>
#include <netinet/tcp.h>

#include "inside.h"
#include "cmd/partsim/model/socket_diag.h"

struct port_search {
	int port;
	bool found;
};

static enum diag_step
match_listener(void *arg, const struct inet_diag_msg *socket)
{
	struct port_search *search = arg;

	search->found = socket->idiag_state == TCP_LISTEN &&
	    ntohs(socket->id.idiag_sport) == search->port;
	return search->found ? DIAG_STOP : DIAG_CONTINUE;
}

int
find_tcp_listener(int port)
{
	struct port_search search = { .port = port };
	int rc = diag_each_in_proc(AF_INET, match_listener, &search);

	if (rc == 0 && !search.found)
		rc = diag_each_in_proc(AF_INET6, match_listener, &search);
	return search.found ? 1 : rc;
}
