/*
 * poll_connections: poll the connections to the replicas, and dispatch replies.
 */

#include <err.h>
#include <errno.h>
#include <poll.h>

#include "inside.h"
#include "cmd/cap-demo/base/signals.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

static void
drop_connection(struct run *run, unsigned int node)
{
	conn_close(&run->net.conns[node]);
	operation_fail_all_on_node(run, node);
}

static void
read_replies(struct run *run, unsigned int node)
{
	struct conn *conn = &run->net.conns[node];
	struct regwire_msg msg;
	size_t used;
	int rc;

	if (conn_read_input(conn) == -1) {
		drop_connection(run, node);
		return;
	}
	while ((rc = conn_peek_message(conn, &msg, &used)) == 1) {
		if (msg.type == REGWIRE_RESULT)
			record_answer(run, &msg);
		else if (msg.type == REGWIRE_INFO)
			digests_on_reply(run, &msg);
		regwire_release(&msg);
		conn_drop_input(conn, used);
	}
	if (rc == -1) {
		warn("cannot read the answer of n%u", node);
		drop_connection(run, node);
	}
}

void
connections_poll(struct run *run, int64_t until_ns)
{
	struct pollfd watches[DVV_NODES_MAX];
	struct timespec timeout;
	int64_t left_ns;

	for (unsigned int i = 0; i < run->recording.facts.nodes_cnt; i++) {
		struct conn *conn = &run->net.conns[i + 1];

		if (conn->fd != -1 && conn->out.len > 0 &&
		    conn_flush(conn) == -1)
			drop_connection(run, i + 1);
		watches[i] = (struct pollfd){ .fd = conn->fd,
		    .events = (short)(POLLIN |
		    (conn->out.len > 0 ? POLLOUT : 0)) };
	}
	left_ns = until_ns - load_now_ns(run);
	left_ns = left_ns < 0 ? 0 : left_ns;
	timeout.tv_sec = left_ns / NUM_NS_PER_S;
	timeout.tv_nsec = left_ns % NUM_NS_PER_S;
	if (ppoll(watches, run->recording.facts.nodes_cnt, &timeout,
	    NULL) == -1 && errno != EINTR)
		err(EX_OSERR, "cannot wait for events");
	signals_exit_if_caught();
	for (unsigned int i = 0; i < run->recording.facts.nodes_cnt; i++)
		if ((watches[i].revents & ~POLLOUT) != 0 &&
		    run->net.conns[i + 1].fd != -1)
			read_replies(run, i + 1);
}
