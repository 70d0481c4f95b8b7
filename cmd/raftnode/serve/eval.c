/*
 * eval: EVAL, EVALSHA and SCRIPT at the client's node, which remembers scripts
 * by their SHA-1.  The leader always gets the text; script_txn.c runs it.
 */

#include <sha1.h>
#include <stdlib.h>
#include <string.h>

#include "serve.h"

#define TEXT_MAX	65536
#define SCRIPTS_MAX	512

struct script {
	TAILQ_ENTRY(script) entry;
	char sha[SHA1_DIGEST_STRING_LENGTH];
	size_t len;
	unsigned char text[];
};

/* The last used one first. */
static TAILQ_HEAD(script_list,
    script) scripts = TAILQ_HEAD_INITIALIZER(scripts);
static size_t scripts_cnt;

static struct script *
find(struct resp_arg sha)
{
	struct script *s = TAILQ_FIRST(&scripts);

	while (s != NULL && !resp_is(&sha, s->sha))
		s = TAILQ_NEXT(s, entry);
	if (s != NULL) {
		TAILQ_REMOVE(&scripts, s, entry);
		TAILQ_INSERT_HEAD(&scripts, s, entry);
	}
	return s;
}

static void
keep_only(size_t cnt)
{
	for (; scripts_cnt > cnt; scripts_cnt--) {
		struct script *s = TAILQ_LAST(&scripts, script_list);

		TAILQ_REMOVE(&scripts, s, entry);
		free(s);
	}
}

/* NULL: the client has its answer. */
static const struct script *
load(struct conn *c, const struct resp_arg *text)
{
	char sha[SHA1_DIGEST_STRING_LENGTH];
	struct script *s;

	if (text->len > TEXT_MAX) {
		conn_error(c, "TOOBIG a script has at most 65536 bytes");
		return NULL;
	}
	if ((s = find(resp_word(SHA1Data(text->data, text->len, sha)))) != NULL)
		return s;
	keep_only(SCRIPTS_MAX - 1);
	s = node_alloc(sizeof(*s) + text->len);
	memcpy(s->sha, sha, sizeof(sha));
	memcpy(s->text, text->data, text->len);
	s->len = text->len;
	TAILQ_INSERT_HEAD(&scripts, s, entry);
	scripts_cnt++;
	return s;
}

/*
 * The result comes inside a string, so that no node takes it for an error of
 * the leader.
 */
static void
on_result(struct slot *s, struct resp_arg *reply)
{
	struct resp_arg rest = *reply, result;
	int64_t len;

	if (s->conn != NULL)
		s->conn->paused = false;
	if (resp_take_element(&rest, &len, &result) == '$')
		*reply = result;
	else
		forward_explain(s, reply);
}

static void
run(const struct request *q, const struct script *s)
{
	static struct resp_arg words[RESP_ARGS_MAX];
	static uint64_t last_ticket;
	struct request eval = *q;

	memcpy(words, q->argv, q->argc * sizeof(words[0]));
	words[0] = resp_word("EVAL");
	words[1] = (struct resp_arg){ s->text, s->len };
	eval.argv = words;
	eval.seq = ++last_ticket;
	eval.slot = slot_new(q->conn);
	eval.slot->answered = on_result;
	/* Its next request would overtake the script. */
	q->conn->paused = true;
	forward_request(&eval);
}

void
eval_text(const struct request *q)
{
	const struct script *s = load(q->conn, &q->argv[1]);

	if (s != NULL)
		run(q, s);
}

void
eval_sha(const struct request *q)
{
	const struct script *s = find(q->argv[1]);

	if (s != NULL)
		run(q, s);
	else
		conn_error(q->conn,
		    "NOSCRIPT No matching script. Please use EVAL.");
}

void
eval_script(const struct request *q)
{
	struct conn *c = q->conn;
	const struct script *s;
	struct buf b = { 0 };

	if (q->argc == 3 && resp_is(&q->argv[1], "LOAD")) {
		if ((s = load(c, &q->argv[2])) != NULL)
			conn_bulk(c, s->sha, strlen(s->sha));
	} else if (q->argc >= 3 && resp_is(&q->argv[1], "EXISTS")) {
		node_must(resp_array(&b, q->argc - 2));
		for (size_t i = 2; i < q->argc; i++)
			node_must(resp_int(&b, find(q->argv[i]) != NULL));
		conn_send(c, &b);
	} else if (q->argc <= 3 && resp_is(&q->argv[1], "FLUSH")) {
		keep_only(0);
		conn_text(c, "+OK\r\n");
	} else {
		conn_error(c, "ERR SCRIPT LOAD text, EXISTS sha ... or FLUSH");
	}
}
