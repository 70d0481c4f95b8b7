/*
 * client_operation: begin and end the operations of clients.
 *
 * A client has one operation open at a time.  Half of the clients stay with one
 * replica, and half use any.  A client that does not know the outcome of a
 * write continues under a new process number in the history.
 */

#include <sys/param.h>

#include <err.h>
#include <inttypes.h>
#include <string.h>

#include "inside.h"
#include "lib/base/array.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

/* Wait this long after the timeout for the replica to report the outcome. */
#define GRACE_NS	(500 * NUM_NS_PER_MS)

struct session {
	/* The client's replica, or 0 for any. */
	unsigned int node;
	bool busy;
	uint32_t process;
};

/*
 * Return an idle client of this replica, or a roaming one if node is 0.  Create
 * a client if none is idle.
 */
static uint32_t
find_or_add_idle_session(struct run *run, unsigned int node)
{
	struct clients *clients = &run->clients;

	for (uint32_t i = 0; i < run->recording.sessions_cnt; i++)
		if (!clients->sessions[i].busy &&
		    clients->sessions[i].node == node)
			return i;
	if (array_room(&clients->sessions, run->recording.sessions_cnt,
	    &clients->sessions_cap, sizeof(*clients->sessions)) == -1)
		err(EX_OSERR, NULL);
	clients->sessions[run->recording.sessions_cnt] = (struct session){
	    .node = node, .process = clients->next_process++ };
	return run->recording.sessions_cnt++;
}

void
operation_end(struct run *run, struct op *op, enum abd_outcome outcome,
    uint8_t reason)
{
	struct session *session = &run->clients.sessions[op->session];
	int64_t resumed_ns;

	load_mark_op_done(run, op);
	resumed_ns = load_last_sigcont_ns(run);
	/*
	 * A success after the timeout counts as a timeout.  We wait longer only
	 * to learn why an operation failed.
	 */
	if (outcome == ABD_OK &&
	    op->end - MAX(op->start, resumed_ns) > run->options->timeout_ns) {
		outcome = op->is_put ? ABD_UNKNOWN : ABD_REFUSED;
		reason = REGWIRE_TIMEOUT;
	}
	op->outcome = (uint8_t)outcome;
	op->reason = reason;
	run->open_cnt--;
	session->busy = false;
	if (outcome == ABD_UNKNOWN)
		session->process = run->clients.next_process++;
}

/* If we cannot connect, nothing is sent, so the operation counts as refused. */
void
operation_send(struct run *run, struct op *op, const struct buf *value,
    const uint64_t *context)
{
	struct conn *conn = &run->net.conns[op->node];
	char text[24];
	struct regwire_msg msg = {
		.type = op->is_put ? REGWIRE_PUT : REGWIRE_GET,
		.id = (uint64_t)(op - run->recording.ops) + 1,
		.level = op->level,
		.wait_ms = (uint32_t)(run->options->timeout_ns / NUM_NS_PER_MS)
	};

	op->process = run->clients.sessions[op->session].process;
	run->clients.sessions[op->session].busy = true;
	run->open_cnt++;
	if (conn->fd == -1)
		net_connect_node(&run->net, op->node);
	op->start = load_now_ns(run);
	if (conn->fd == -1) {
		operation_end(run, op, ABD_REFUSED, REGWIRE_NO_REASON);
		return;
	}
	msg.key = (const unsigned char *)run->recording.keys[op->key].stored;
	msg.key_len = strlen(run->recording.keys[op->key].stored);
	if (op->is_put)
		op->value = (uint32_t)msg.id;
	if (value != NULL) {
		msg.value = value->data;
		msg.value_len = value->len;
	} else if (op->is_put) {
		(void)snprintf(text, sizeof(text), "v%" PRIu64, msg.id);
		msg.value = (const unsigned char *)text;
		msg.value_len = strlen(text);
	}
	if (context != NULL) {
		msg.has_context = true;
		memcpy(msg.context, context, sizeof(msg.context));
	}
	conn_queue_message(conn, &msg);
	if (conn_flush(conn) == -1)
		conn_close(conn);
}

void
operation_begin(struct run *run, struct op *op)
{
	op->session = find_or_add_idle_session(run, op->roaming ? 0 : op->node);
	operation_send(run, op, NULL, NULL);
}

void
operation_fail_all_on_node(struct run *run, unsigned int node)
{
	for (size_t i = run->clients.first_open; i < run->recording.ops_cnt;
	    i++) {
		struct op *op = &run->recording.ops[i];

		/* The replica may have carried out an unanswered write. */
		if (!op->done && op->node == node)
			operation_end(run, op,
			    op->is_put ? ABD_UNKNOWN : ABD_REFUSED,
			    REGWIRE_NO_REASON);
	}
}

void
operation_expire_overdue(struct run *run, int64_t now)
{
	int64_t resumed_ns = load_last_sigcont_ns(run);
	bool all_done = true;

	for (size_t i = run->clients.first_open; i < run->recording.ops_cnt;
	    i++) {
		struct op *op = &run->recording.ops[i];

		if (!op->done &&
		    now - MAX(op->start, resumed_ns) >
		    run->options->timeout_ns + GRACE_NS)
			operation_end(run, op,
			    op->is_put ? ABD_UNKNOWN : ABD_REFUSED,
			    REGWIRE_TIMEOUT);
		all_done &= op->done;
		if (all_done)
			run->clients.first_open = i + 1;
	}
}
