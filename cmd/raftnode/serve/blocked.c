/*
 * blocked: RWATCH, TAIL, LOCKWAIT and HOLDERWAIT wait here for their answers.
 */

#include <stdlib.h>

#include "serve.h"
#include "lib/base/exits.h"

/* An answer that waits for something to happen in the state. */
struct park {
	LIST_ENTRY(park) entry;
	struct node *node;
	struct slot *slot;
	uv_timer_t timer;
	uint64_t cursor;
	struct buf args;	/* copies of argv's bytes */
	struct resp_arg *argv;
	size_t argc;
};

static void
on_closed(uv_handle_t *h)
{
	struct park *p = h->data;

	buf_release(&p->args);
	free(p->argv);
	free(p);
}

static void
leave(struct park *p)
{
	LIST_REMOVE(p, entry);
	p->node->parks_cnt--;
	uv_close((uv_handle_t *)&p->timer, on_closed);
}

/* Answer if it can be answered; last: in any case. */
static bool
look(struct park *p, bool last)
{
	struct buf out = { 0 };
	int rc;

	rc = fsm_poll_blocked(p->node->fsm, p->argv, p->argc, &p->cursor, last,
	    &out);
	if (rc == -1)
		node_die(EX_OSERR, "out of memory");
	if (rc == 1) {
		slot_reply(p->slot, out.data, out.len);
		leave(p);
	}
	buf_release(&out);
	return rc == 1;
}

static void
on_timer(uv_timer_t *t)
{
	(void)look(t->data, true);
}

/* Whoever asked has gone, or says no more: he may still hear the answers. */
static void
abandon(struct slot *s)
{
	(void)look(s->waits, true);
}

static void
copy_args(struct park *p, const struct request *q)
{
	size_t i, at = 0;

	p->argc = q->argc;
	p->argv = calloc(q->argc, sizeof(*p->argv));
	if (p->argv == NULL)
		node_die(EX_OSERR, "out of memory");
	for (i = 0; i < q->argc; i++)
		node_must(buf_put(&p->args, q->argv[i].data, q->argv[i].len));
	for (i = 0; i < q->argc; i++) {
		p->argv[i].data = p->args.data == NULL ?
		    (const unsigned char *)"" : p->args.data + at;
		p->argv[i].len = q->argv[i].len;
		at += q->argv[i].len;
	}
}

void
park_add(struct node *n, const struct request *q)
{
	struct park *p;
	int64_t ms = fsm_parse_timeout_ms(q->argv, q->argc);

	if (n->parks_cnt >= NODE_WAITS_MAX) {
		conn_error(q->conn, "BUSY too many requests are waiting");
		return;
	}
	p = node_alloc(sizeof(*p));
	p->node = n;
	p->slot = slot_new(q->conn);
	slot_waits(p->slot, abandon, p);
	copy_args(p, q);
	LIST_INSERT_HEAD(&n->parks, p, entry);
	n->parks_cnt++;
	(void)uv_timer_init(n->loop, &p->timer);
	p->timer.data = p;
	if (!look(p, ms == 0))
		(void)uv_timer_start(&p->timer, on_timer, (uint64_t)ms, 0);
}

void
park_look(struct node *n)
{
	struct park *p, *next;

	for (p = LIST_FIRST(&n->parks); p != NULL; p = next) {
		next = LIST_NEXT(p, entry);
		(void)look(p, false);
	}
}
