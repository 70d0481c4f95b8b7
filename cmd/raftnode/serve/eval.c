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

/* The most recently used script comes first. */
static TAILQ_HEAD(script_list, script) cache = TAILQ_HEAD_INITIALIZER(cache);
static size_t cache_cnt;

static struct script *
find_script(struct resp_arg sha)
{
	struct script *script = TAILQ_FIRST(&cache);

	while (script != NULL && !resp_is(&sha, script->sha))
		script = TAILQ_NEXT(script, entry);
	if (script != NULL) {
		TAILQ_REMOVE(&cache, script, entry);
		TAILQ_INSERT_HEAD(&cache, script, entry);
	}
	return script;
}

static void
trim_cache(size_t cnt)
{
	for (; cache_cnt > cnt; cache_cnt--) {
		struct script *script = TAILQ_LAST(&cache, script_list);

		TAILQ_REMOVE(&cache, script, entry);
		free(script);
	}
}

/* Return the cached script, or reply with an error and return NULL. */
static const struct script *
cache_script(struct conn *conn, const struct resp_arg *text)
{
	char sha[SHA1_DIGEST_STRING_LENGTH];
	struct script *script;

	if (text->len > TEXT_MAX) {
		conn_reply_error(conn,
		    "TOOBIG a script has at most 65536 bytes");
		return NULL;
	}
	if ((script = find_script(
	    resp_str_arg(SHA1Data(text->data, text->len, sha)))) != NULL)
		return script;
	trim_cache(SCRIPTS_MAX - 1);
	script = node_alloc(sizeof(*script) + text->len);
	memcpy(script->sha, sha, sizeof(sha));
	memcpy(script->text, text->data, text->len);
	script->len = text->len;
	TAILQ_INSERT_HEAD(&cache, script, entry);
	cache_cnt++;
	return script;
}

/*
 * Unwrap a script's result.  It comes inside a string, so that no node takes it
 * for an error of the leader.
 */
static void
unwrap_script_result(struct slot *slot, struct resp_arg *reply)
{
	struct resp_arg rest = *reply, result;
	int64_t len;

	if (slot->conn != NULL)
		slot->conn->paused = false;
	if (resp_take_element(&rest, &len, &result) == '$')
		*reply = result;
	else
		forward_advise_upgrade(slot, reply);
}

static void
forward_script(const struct request *request, const struct script *script)
{
	static struct resp_arg words[RESP_ARGS_MAX];
	static uint64_t last_ticket;
	struct request eval = *request;

	memcpy(words, request->argv, request->argc * sizeof(words[0]));
	words[0] = resp_str_arg("EVAL");
	words[1] = (struct resp_arg){ script->text, script->len };
	eval.argv = words;
	eval.seq = ++last_ticket;
	eval.slot = slot_new(request->conn);
	eval.slot->answered = unwrap_script_result;
	/*
	 * Pause the client, because its next request could overtake the script.
	 */
	request->conn->paused = true;
	forward_request(&eval);
}

void
eval_text(const struct request *request)
{
	const struct script *script = cache_script(request->conn,
	    &request->argv[1]);

	if (script != NULL)
		forward_script(request, script);
}

void
eval_sha(const struct request *request)
{
	const struct script *script = find_script(request->argv[1]);

	if (script != NULL)
		forward_script(request, script);
	else
		conn_reply_error(request->conn,
		    "NOSCRIPT No matching script. Please use EVAL.");
}

void
eval_manage_scripts(const struct request *request)
{
	struct conn *conn = request->conn;
	const struct script *script;
	struct buf buf = { 0 };

	if (request->argc == 3 && resp_is(&request->argv[1], "LOAD")) {
		if ((script = cache_script(conn, &request->argv[2])) != NULL)
			conn_reply_bulk(conn, script->sha, strlen(script->sha));
	} else if (request->argc >= 3 && resp_is(&request->argv[1], "EXISTS")) {
		node_check_alloc(resp_array(&buf, request->argc - 2));
		for (size_t i = 2; i < request->argc; i++)
			node_check_alloc(resp_int(&buf,
			    find_script(request->argv[i]) != NULL));
		conn_reply_buf(conn, &buf);
	} else if (request->argc <= 3 && resp_is(&request->argv[1], "FLUSH")) {
		trim_cache(0);
		conn_reply_raw(conn, "+OK\r\n");
	} else {
		conn_reply_error(conn,
		    "ERR SCRIPT LOAD text, EXISTS sha ... or FLUSH");
	}
}
