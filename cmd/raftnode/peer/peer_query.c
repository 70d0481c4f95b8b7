/*
 * peer_query: send the questions of consensus/ to other nodes, and answer
 * theirs.  Each topic has its own connection to each node, so that topics do
 * not delay each other.
 */

#include "inside.h"

#define UNSENT_MAX	4096	/* bytes of questions on their way */

static const char *const words[ASK_TOPICS] = { "CONFIRM", "LEVEL", "DIGEST" };

static struct query_conn {
	/* Callbacks cast this member to its struct, so it must be first. */
	struct call call;
	enum consensus_topic topic;
	uint64_t last_used;	/* The number of its latest question. */
} query_conns[ASK_TOPICS][CLUSTER_NODES_MAX];

static void
on_answer(struct call *call, const unsigned char *data, size_t len)
{
	consensus_on_answer(call->peers->consensus, call->to,
	    ((struct query_conn *)call)->topic, call_parse_number(data, len));
}

static void
report_answer_lost(struct call *call, const char *why)
{
	(void)why;
	consensus_on_answer(call->peers->consensus, call->to,
	    ((struct query_conn *)call)->topic, ANSWER_LOST);
}

/* For a new node, reuse the least recently used connection record. */
static struct query_conn *
find_query_conn(enum consensus_topic topic, uint64_t to)
{
	struct query_conn *all = query_conns[topic], *spare = all;

	for (size_t i = 0; i < CLUSTER_NODES_MAX; i++) {
		if (all[i].call.to == to)
			return &all[i];
		if (all[i].last_used < spare->last_used)
			spare = &all[i];
	}
	call_close(&spare->call);
	*spare = (struct query_conn){ .topic = topic,
	    .call = { .to = to, .answer = on_answer,
	    .ended = report_answer_lost } };
	spare->call.urgent = topic == ASK_CONFIRM;
	return spare;
}

bool
peer_query_send(void *arg, uint64_t to,
    const struct consensus_question *question)
{
	static uint64_t questions;
	struct query_conn *conn = find_query_conn(question->topic, to);

	conn->last_used = ++questions;
	if (conn->call.stream == NULL && !call_open(&conn->call, arg, to))
		return false;
	if (stream_count_unsent(conn->call.stream) <= UNSENT_MAX) {
		call_send_query(&conn->call, words[question->topic],
		    question->first, question->second);
		return true;
	}
	/* The node is not reading, so reconnect for the next question. */
	call_close(&conn->call);
	return false;
}

void
peer_query_cancel(void *arg, enum consensus_topic topic)
{
	(void)arg;
	for (size_t i = 0; i < CLUSTER_NODES_MAX; i++)
		call_close(&query_conns[topic][i].call);
}

bool
peer_answer_question(struct peers *peers, const struct resp_arg *argv,
    size_t argc, struct buf *out)
{
	struct consensus_question question = { 0 };
	bool numbers = argc == 3 &&
	    resp_parse_number(&argv[1], INT64_MAX, &question.first) &&
	    resp_parse_number(&argv[2], INT64_MAX, &question.second);
	int rc;

	while (question.topic < ASK_TOPICS &&
	    !resp_is(argv, words[question.topic]))
		question.topic++;
	if (numbers && question.topic < ASK_TOPICS)
		rc = resp_int(out,
		    consensus_answer_question(peers->consensus, &question));
	else if (numbers && resp_is(argv, "STATE"))
		rc = snapshot_transfer_serve_slice(peers, question.first,
		    question.second, out);
	else if (numbers && resp_is(argv, "ROOM"))
		rc = resp_int(out, !peers->disk->full);
	else if (argc == 2 && resp_is(argv, "ADDRESS") &&
	    announce_receive_address(peers, &argv[1]))
		rc = buf_put_str(out, "+OK\r\n");
	else
		return false;
	if (rc == -1)
		node_die(EX_OSERR, "out of memory");
	return true;
}
