/*
 * sim_client: clients speak Redis's protocol to any node, and send requests
 * without waiting for earlier answers.  sim_history.c judges the answers.
 */

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "sim.h"

#define PATIENCE_MS	40000
#define CLIENTS		2	/* of each node */
#define PIPELINE_MAX	8
/* A transaction may begin just below that limit. */
#define WAITING_MAX	(PIPELINE_MAX + 8)

static struct client {
	struct node *node;
	struct stream *stream;	/* or NULL */
	struct buf in;
	struct operation *waiting[WAITING_MAX];
	size_t sent_cnt, answered_cnt;
	struct operation *last_write;
	int64_t seen;		/* the counter in the last answer */
} clients[NODES + 1][CLIENTS];

#define WAITING(client, number) (client)->waiting[(number) % WAITING_MAX]

/* --- connections --------------------------------------------------------- */

static void
take_answer(struct client *client, struct resp_arg reply)
{
	const unsigned char *line_end = memchr(reply.data, '\r', reply.len);
	struct operation *op;

	if (client->answered_cnt == client->sent_cnt)
		fail("n%d answers without a request", (int)client->node->id);
	op = WAITING(client, client->answered_cnt++);
	say("n%d answers request %d: %.*s", (int)client->node->id, op->id,
	    (int)(line_end - reply.data), reply.data);
	/* Another attempt has had its answer, and the session has gone on. */
	if (op->succeeded)
		return;
	history_end(op, reply, &client->seen);
	if (op->succeeded && op->kind != OP_STATUS && client->node != leader())
		sim.counts->forwarded++;
}

static void
on_read(void *arg, const unsigned char *data, size_t len)
{
	struct client *client = arg;
	size_t used;

	if (buf_put(&client->in, data, len) == -1)
		fail("out of memory");
	while (
	    resp_measure_reply(client->in.data, client->in.len, &used) == 1) {
		take_answer(client, (struct resp_arg){ client->in.data, used });
		buf_drop(&client->in, used);
	}
}

static void
hang_up(void *arg, bool half)
{
	struct client *client = arg;

	(void)half;
	stream_close(client->stream);
	buf_release(&client->in);
	*client = (struct client){ 0 };
}

/* Returns NULL if the node is down, or the client has enough to wait for. */
static struct client *
connect_client(struct node *n, uint64_t number)
{
	static const struct stream_owner owner = { on_read, hang_up, NULL };
	struct client *client = &clients[n->id][number];

	if (n->p.c == NULL ||
	    client->sent_cnt - client->answered_cnt >= PIPELINE_MAX)
		return NULL;
	if (client->stream == NULL) {
		client->node = n;
		client->stream = streams_connect(NULL, n);
		stream_set_callbacks(client->stream, &owner, client);
	}
	return client;
}

static void __attribute__((format(printf, 3, 4)))
send_line(struct client *client, struct operation *op, const char *format, ...)
{
	char line[64];
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(line, sizeof(line), format, ap);
	va_end(ap);
	say("n%d is sent request %d: %s", (int)client->node->id, op->id, line);
	WAITING(client, client->sent_cnt++) = op;
	if (op->kind == OP_WRITE || op->kind == OP_EXEC) {
		if (client->last_write != NULL)
			client->last_write->next_write = op;
		client->last_write = op;
	}
	(void)stream_write(client->stream, line, strlen(line));
	(void)stream_write(client->stream, "\r\n", 2);
}

bool
client_waits(const struct node *n)
{
	for (int i = 0; i < CLIENTS; i++)
		if (clients[n->id][i].answered_cnt < clients[n->id][i].sent_cnt)
			return true;
	return false;
}

/* --- requests ------------------------------------------------------------ */

/* The second key names the read, and a third makes neighbours differ. */
static void
send_read(struct client *client)
{
	struct operation *op = history_begin(OP_READ);

	send_line(client, op, "MGET n %d%s", op->id, op->id % 2 ? " odd" : "");
}

static void
send_write(struct client *client)
{
	struct operation *op = history_begin(OP_WRITE);

	send_line(client, op, "INCRBY n %d", op->id);
}

/* Like raftctl, the session repeats a write at any node until it succeeds. */
static void
send_in_session(struct client *client)
{
	static struct operation *op;

	if (op == NULL || op->succeeded)
		op = history_begin(OP_SESSION);
	else if (op->result != 0)
		sim.counts->repeated_writes++;
	send_line(client, op, "REQ me %d INCRBY n %d", op->id, op->id);
}

static void
send_transaction(struct client *client)
{
	struct operation *exec = history_begin(OP_EXEC);

	send_line(client, history_begin(OP_STATUS), "WATCH n");
	send_read(client);
	exec->watched = WAITING(client, client->sent_cnt - 1);
	send_line(client, history_begin(OP_STATUS), "MULTI");
	send_line(client, history_begin(OP_STATUS), "INCRBY n %d", exec->id);
	send_line(client, exec, "EXEC");
}

static void
send_writing_script(struct client *client)
{
	struct operation *op = history_begin(OP_WRITE);

	send_line(client, op, "EVAL add 1 n %d", op->id);
}

/* It has no key to wait for, so it may overtake other scripts. */
static void
send_echo_script(struct client *client)
{
	struct operation *op = history_begin(OP_ECHO);

	send_line(client, op, "EVAL echo 0 %d", op->id);
}

static void
send_lock(struct client *client)
{
	struct operation *op = history_begin(OP_LOCK);

	send_line(client, op, "LOCK l %d %d NOWAIT", op->id, LEASE_MS);
}

void
client_write(struct node *n)
{
	struct client *client = connect_client(n, 0);

	if (client != NULL)
		send_write(client);
}

const struct operation *
client_write_value(struct node *n, size_t len)
{
	struct client *client = &clients[n->id][0];
	struct operation *op = history_begin(OP_STATUS);
	char *value = raft_calloc(1, len);

	if (connect_client(n, 0) == NULL)
		fail("n%d takes no request", (int)n->id);
	send_line(client, op, "*3\r\n$3\r\nSET\r\n$1\r\nv\r\n$%zu", len);
	(void)stream_write(client->stream, value, len);
	(void)stream_write(client->stream, "\r\n", 2);
	raft_free(value);
	return op;
}

void
client_read(struct node *n)
{
	struct client *client = connect_client(n, 1);

	if (client != NULL)
		send_read(client);
}

/* --- load ---------------------------------------------------------------- */

static void
send_some_requests(struct node *n)
{
	static void (*const senders[])(struct client *) = { send_write,
	    send_write, send_write, send_in_session, send_in_session,
	    send_transaction, send_writing_script, send_echo_script, send_lock,
	    send_lock };
	size_t senders_cnt = sizeof(senders) / sizeof(senders[0]);
	struct client *client;

	do {
		client = connect_client(n, below(CLIENTS));
		if (client == NULL)
			return;
		if (below(100) < sim.read_percent)
			send_read(client);
		else
			senders[below(senders_cnt)](client);
	} while (below(2) == 0);
	if (below(50) == 0)
		hang_up(client, false);
}

/* This counts only while the history of keys is whole, after snapshots too. */
static void
propose_old_watch(struct node *n, void *arg)
{
	struct resp_arg argv[] = { resp_str_arg("TXN"), resp_str_arg("0"),
	    resp_str_arg("*3\r\n$2\r\nIF\r\n$1\r\nx\r\n$1\r\n0\r\n"),
	    resp_str_arg("*2\r\n$4\r\nINCR\r\n$1\r\nt\r\n") };

	(void)arg;
	server_propose(n->p.server, argv, 4);
}

void
client_load(struct node *none, void *arg)
{
	if (sim.client_us == 0) {
		after(100 * MS, none, client_load, arg);
		return;
	}
	after(up_to(sim.client_us), none, client_load, arg);
	EACH(n) {
		bool serves = n->p.c != NULL && consensus_is_serving(n->p.c);

		if (below(serves ? 3 : 8) == 0)
			send_some_requests(n);
		else if (serves && below(8) == 0)
			after(0, n, propose_old_watch, NULL);
	}
}

static void
repeat_until_success(void (*send_request)(struct client *), int64_t end)
{
	const struct operation *op = NULL;

	while (op == NULL || !op->succeeded) {
		struct node *l = leader();

		if (sim.now > end)
			fail("a healed majority does not serve");
		if (l != NULL && !client_waits(l)) {
			struct client *client = connect_client(l, 0);

			send_request(client);
			op = WAITING(client, client->sent_cnt - 1);
		}
		run_ms(50);
	}
}

/* A write and a read are answered, and then all members agree. */
void
client_expect_service(void)
{
	int64_t end = sim.now + PATIENCE_MS * MS;

	sim.client_us = 0;
	repeat_until_success(send_write, end);
	repeat_until_success(send_read, end);
	for (; !check_agreed(); run_ms(50))
		if (sim.now > end)
			fail("a member does not catch up, or a request has no "
			    "answer");
}

/* --- the operator -------------------------------------------------------- */

static void
changed(void *arg, void *ticket, const char *error)
{
	struct node *n = sim.current;

	(void)arg;
	say("n%d answers the operator: %s", (int)n->id, error == NULL ? "OK" : error);
	if (n->p.tickets-- == 0)
		fail("n%d answers a change twice", (int)n->id);
	sim.changed = error == NULL;
	*(uint64_t *)ticket += sim.changed;
}

static void
on_change(struct node *n, void *change)
{
	n->p.tickets++;
	consensus_request_change(n->p.c, change);
}

/* n serves, and is not paused. */
void
client_change(struct node *n, enum consensus_verb verb, uint64_t id)
{
	static const char *const verbs[] = { "add", "promote", "demote", "remove",
	    "hand over to" };
	uint64_t *const counts[] = { &sim.counts->added, &sim.counts->promoted,
	    &sim.counts->demoted, &sim.counts->removed, &sim.counts->transfers };
	struct consensus_change change = { .verb = verb, .id = id };

	change.ticket = counts[verb];
	if (verb == CONSENSUS_ADD)
		(void)strlcpy(change.address, sim.nodes[id].address,
		    sizeof(change.address));
	say("n%d is asked to %s n%d", (int)n->id, verbs[verb], (int)id);
	sim.changes++;
	sim.changed = false;
	node_enter(n, on_change, &change);
}

static bool
lists(const struct node *n, bool committed, uint64_t id)
{
	struct consensus_members m;

	consensus_get_members(n->p.c, committed, &m);
	for (size_t i = 0; i < m.cnt; i++)
		if (m.list[i].id == id)
			return true;
	return false;
}

/* --- what the node does for clients -------------------------------------- */

static void
on_linear_read(const struct resp_arg *argv)
{
	struct node *n = sim.current, *former = sim.to_wipe;
	const struct operation *op;
	uint64_t id;

	/* A later leader may commit the entry that a read has waited for. */
	if (!consensus_is_leader(n->p.c))
		return;
	if (!resp_is(argv, "MGET") ||
	    !resp_parse_number(&argv[2], INT32_MAX, &id))
		return;
	op = history_find((int64_t)id);
	check_read_quorum(n, op);
	if (former != NULL && op->changes == sim.changes &&
	    !lists(n, true, former->id) && !lists(n, false, former->id)) {
		node_wipe(former, n->d.term);
		sim.to_wipe = NULL;
	}
}

static void
run_scripts(struct node *n, void *arg)
{
	(void)arg;
	sim.counts->script_runs++;
	server_run_scripts(n->p.server);
}

static void
on_scripts_wait(void)
{
	after(up_to(10 * MS), sim.current, run_scripts, NULL);
}

static void (*real_overdue)(void *arg);

static void
on_overdue(void *arg)
{
	sim.counts->overdue_confirmations++;
	real_overdue(arg);
}

void
client_attach(struct node *n, struct consensus_host *host)
{
	static const struct server_hooks hooks = { history_apply,
	    on_linear_read, on_scripts_wait };
	struct cluster all = { .id = n->id };

	cluster_list_nodes(&all, NODES);
	n->p.server = server_open(&all, &hooks, host);
	host->user.changed = changed;
	real_overdue = host->user.overdue;
	host->user.overdue = on_overdue;
}
