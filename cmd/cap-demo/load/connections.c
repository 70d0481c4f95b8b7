/* connections: wait for the replicas, over one connection to each. */

#include <err.h>
#include <errno.h>
#include <poll.h>

#include "inside.h"
#include "cmd/cap-demo/base/signals.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

static void
drop_connection(struct run *r, unsigned int node)
{
	conn_close(&r->net.conns[node]);
	operation_abandon(r, node);
}

static void
listen_to(struct run *r, unsigned int node)
{
	struct conn *c = &r->net.conns[node];
	struct regwire_msg m;
	size_t used;
	int rc;

	if (conn_fill(c) == -1) {
		drop_connection(r, node);
		return;
	}
	while ((rc = conn_next(c, &m, &used)) == 1) {
		if (m.type == REGWIRE_RESULT)
			answer_take(r, &m);
		else if (m.type == REGWIRE_INFO)
			digests_take(r, &m);
		regwire_release(&m);
		conn_drop(c, used);
	}
	if (rc == -1) {
		warn("cannot read the answer of n%u", node);
		drop_connection(r, node);
	}
}

void
connections_wait(struct run *r, int64_t until)
{
	struct pollfd p[DVV_NODES_MAX];
	struct timespec ts;
	int64_t left;

	for (unsigned int i = 0; i < r->seen.net.cnt; i++) {
		struct conn *c = &r->net.conns[i + 1];

		if (c->fd != -1 && c->out.len > 0 && conn_flush(c) == -1)
			drop_connection(r, i + 1);
		p[i] = (struct pollfd){ .fd = c->fd, .events = (short)(POLLIN |
		    (c->out.len > 0 ? POLLOUT : 0)) };
	}
	left = until - run_now(r);
	left = left < 0 ? 0 : left;
	ts.tv_sec = left / NUM_NS_PER_S;
	ts.tv_nsec = left % NUM_NS_PER_S;
	if (ppoll(p, r->seen.net.cnt, &ts, NULL) == -1 && errno != EINTR)
		err(EX_OSERR, "cannot wait for events");
	signals_check();
	for (unsigned int i = 0; i < r->seen.net.cnt; i++)
		if ((p[i].revents & ~POLLOUT) != 0 &&
		    r->net.conns[i + 1].fd != -1)
			listen_to(r, i + 1);
}
