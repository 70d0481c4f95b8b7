/*
 * blocked: RWATCH, TAIL, LOCKWAIT and HOLDERWAIT wait here for their answers.
 */

#include <stdlib.h>

#include "serve.h"
#include "lib/base/exits.h"

/* A request that waits for a change of the state. */
struct blocked_request {
	LIST_ENTRY(blocked_request) entry;
	struct node *node;
	struct slot *slot;
	uv_timer_t timer;
	uint64_t cursor;
	struct buf args;	/* copies of argv's bytes */
	struct resp_arg *argv;
	size_t argc;
};

static void
free_blocked_request(uv_handle_t *h)
{
	struct blocked_request *blocked = h->data;

	buf_release(&blocked->args);
	free(blocked->argv);
	free(blocked);
}

static void
remove_blocked(struct blocked_request *blocked)
{
	LIST_REMOVE(blocked, entry);
	blocked->node->blocked_cnt--;
	uv_close((uv_handle_t *)&blocked->timer, free_blocked_request);
}

/* Return true if the request was answered, as it always is with timed_out. */
static bool
try_to_answer(struct blocked_request *blocked, bool timed_out)
{
	struct buf out = { 0 };
	int rc;

	rc = fsm_poll_blocked(blocked->node->fsm, blocked->argv, blocked->argc,
	    &blocked->cursor, timed_out, &out);
	if (rc == -1)
		node_die(EX_OSERR, "out of memory");
	if (rc == 1) {
		slot_reply(blocked->slot, out.data, out.len);
		remove_blocked(blocked);
	}
	buf_release(&out);
	return rc == 1;
}

static void
answer_on_timeout(uv_timer_t *t)
{
	(void)try_to_answer(t->data, true);
}

/* Answer at once, because a client that has only half-closed can still read. */
static void
on_client_gone(struct slot *slot)
{
	(void)try_to_answer(slot->context, true);
}

static void
copy_args(struct blocked_request *blocked, const struct request *request)
{
	size_t i, at = 0;

	blocked->argc = request->argc;
	blocked->argv = calloc(request->argc, sizeof(*blocked->argv));
	if (blocked->argv == NULL)
		node_die(EX_OSERR, "out of memory");
	for (i = 0; i < request->argc; i++)
		node_check_alloc(buf_put(&blocked->args, request->argv[i].data,
		    request->argv[i].len));
	for (i = 0; i < request->argc; i++) {
		blocked->argv[i].data = blocked->args.data == NULL ?
		    (const unsigned char *)"" : blocked->args.data + at;
		blocked->argv[i].len = request->argv[i].len;
		at += request->argv[i].len;
	}
}

void
blocked_add_request(struct node *node, const struct request *request)
{
	struct blocked_request *blocked;
	int64_t ms = fsm_parse_timeout_ms(request->argv, request->argc);

	if (node->blocked_cnt >= NODE_WAITS_MAX) {
		conn_reply_error(request->conn,
		    "BUSY too many requests are waiting");
		return;
	}
	blocked = node_alloc(sizeof(*blocked));
	blocked->node = node;
	blocked->slot = slot_new(request->conn);
	slot_mark_blocked(blocked->slot, on_client_gone, blocked);
	copy_args(blocked, request);
	LIST_INSERT_HEAD(&node->blocked, blocked, entry);
	node->blocked_cnt++;
	(void)uv_timer_init(node->loop, &blocked->timer);
	blocked->timer.data = blocked;
	if (!try_to_answer(blocked, ms == 0))
		(void)uv_timer_start(&blocked->timer, answer_on_timeout,
		    (uint64_t)ms, 0);
}

void
blocked_poll_all(struct node *node)
{
	struct blocked_request *blocked, *next;

	for (blocked = LIST_FIRST(&node->blocked); blocked != NULL;
	    blocked = next) {
		next = LIST_NEXT(blocked, entry);
		(void)try_to_answer(blocked, false);
	}
}
