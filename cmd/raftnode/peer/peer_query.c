/*
 * peer_query: the questions that nodes have for each other, and their answers.
 * Each topic has a connection of its own to each node, so that none waits
 * behind another.
 */

#include "inside.h"

#define UNSENT_MAX	4096	/* bytes of questions on their way */

static const char *const words[ASK_TOPICS] = { "CONFIRM", "LEVEL", "DIGEST" };

static struct asking {
	struct call call;	/* must be first */
	enum consensus_topic topic;
	uint64_t used;		/* by the question with this number */
} askings[ASK_TOPICS][CLUSTER_NODES_MAX];

static void
on_answer(struct call *c, const unsigned char *data, size_t len)
{
	consensus_on_answer(c->peers->consensus, c->to,
	    ((struct asking *)c)->topic, call_number(data, len));
}

static void
on_ended(struct call *c, const char *why)
{
	(void)why;
	consensus_on_answer(c->peers->consensus, c->to,
	    ((struct asking *)c)->topic, ANSWER_LOST);
}

/* A new node takes the place of the one that has not been asked for longest. */
static struct asking *
find(enum consensus_topic topic, uint64_t to)
{
	struct asking *all = askings[topic], *spare = all;

	for (size_t i = 0; i < CLUSTER_NODES_MAX; i++) {
		if (all[i].call.to == to)
			return &all[i];
		if (all[i].used < spare->used)
			spare = &all[i];
	}
	call_end(&spare->call);
	*spare = (struct asking){ .topic = topic,
	    .call = { .to = to, .answer = on_answer, .ended = on_ended } };
	spare->call.urgent = topic == ASK_CONFIRM;
	return spare;
}

bool
ask_peer(void *arg, uint64_t to, const struct consensus_question *q)
{
	static uint64_t questions;
	struct asking *a = find(q->topic, to);

	a->used = ++questions;
	if (a->call.stream == NULL && !call_begin(&a->call, arg, to))
		return false;
	if (stream_unsent(a->call.stream) <= UNSENT_MAX) {
		call_ask(&a->call, words[q->topic], q->first, q->second);
		return true;
	}
	call_end(&a->call);	/* a node that does not read is called again */
	return false;
}

void
ask_hang_up(void *arg, enum consensus_topic topic)
{
	(void)arg;
	for (size_t i = 0; i < CLUSTER_NODES_MAX; i++)
		call_end(&askings[topic][i].call);
}

bool
peer_answer(struct peers *p, const struct resp_arg *argv, size_t argc,
    struct buf *out)
{
	struct consensus_question q = { 0 };
	bool numbers = argc == 3 &&
	    resp_parse_number(&argv[1], INT64_MAX, &q.first) &&
	    resp_parse_number(&argv[2], INT64_MAX, &q.second);
	int rc;

	while (q.topic < ASK_TOPICS && !resp_is(argv, words[q.topic]))
		q.topic++;
	if (numbers && q.topic < ASK_TOPICS)
		rc = resp_int(out, consensus_answer_question(p->consensus, &q));
	else if (numbers && resp_is(argv, "STATE"))
		rc = copy_serve(p, q.first, q.second, out);
	else if (numbers && resp_is(argv, "ROOM"))
		rc = resp_int(out, !p->disk->full);
	else if (argc == 2 && resp_is(argv, "ADDRESS") &&
	    announce_hear(p, &argv[1]))
		rc = buf_put_str(out, "+OK\r\n");
	else
		return false;
	if (rc == -1)
		node_die(EX_OSERR, "out of memory");
	return true;
}
