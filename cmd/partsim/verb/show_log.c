/* show_log: the log is shown, and what the faults decided. */

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "verb.h"

static int
number_cmp(uint64_t a, uint64_t b)
{
	return a < b ? -1 : a > b;
}

static int
decision_cmp(const void *pa, const void *pb)
{
	const struct decision *a = pa, *b = pb;
	int c;

	if ((c = number_cmp(a->from, b->from)) != 0 ||
	    (c = number_cmp(a->to, b->to)) != 0 ||
	    (c = strcmp(a->socket, b->socket)) != 0 ||
	    (c = number_cmp(a->side, b->side)) != 0 ||
	    (c = number_cmp(a->ordinal, b->ordinal)) != 0 ||
	    (c = number_cmp(a->frame, b->frame)) != 0)
		return c;
	return number_cmp(a->kind, b->kind);
}

/* n1 n2 [socket api] [answers] conn 3 [frame 7] loss */
static void
show_decisions(struct net *n, struct answer *a)
{
	const struct decision *d;
	char frame[32], name[NETCTL_NAME_MAX + 16];

	if (n->log->decisions_cnt > 0)
		qsort(n->log->decisions, n->log->decisions_cnt,
		    sizeof(*n->log->decisions),
		    decision_cmp);
	for (size_t i = 0; i < n->log->decisions_cnt; i++) {
		d = &n->log->decisions[i];
		frame[0] = name[0] = '\0';
		if (d->frame > 0)
			(void)snprintf(frame, sizeof(frame), " %s %" PRIu64,
			    d->kind >= FAULT_RESET ? "event" : "frame",
			    d->frame);
		if (d->socket[0] != '\0')
			(void)snprintf(name, sizeof(name), " socket %s",
			    d->socket);
		answer_add_line(a, "%s %s%s%s conn %" PRIu64 "%s %s",
		    n->nodes[d->from]->name, n->nodes[d->to]->name, name,
		    d->side != 0 ? " answers" : "", d->ordinal, frame,
		    fault_names[d->kind]);
	}
	if (n->log->decisions_lost > 0)
		answer_add_line(a, "# %" PRIu64 " decisions were not kept",
		    n->log->decisions_lost);
}

static void
show_lost(struct net *n, const struct netctl *c, struct answer *a)
{
	char text[48];
	struct log_line ll = { .ev = "lost", .comment = true, .text = text,
	    .t_ns = loop_now(&n->loop) - n->start_ns, .wall_ns = wall_now_ns(),
	    .seq = n->log->seq, .seed = n->seed };
	struct buf b = { 0 };

	if (n->log->lost == 0)
		return;
	(void)snprintf(text, sizeof(text), "%" PRIu64 " lines were not kept",
	    n->log->lost);
	if (c->what != NETCTL_JSON)
		answer_add_line(a, "# %s", text);
	else
		answer_add_buf(a, log_format_line(&b, &ll, true), &b);
	buf_release(&b);
}

void
verb_log(struct net *n, const struct netctl *c, struct answer *a)
{
	const struct log_line *ll;
	struct buf b = { 0 };

	for (size_t i = 0; i < n->log->cnt; i++) {
		ll = &n->log->lines[i];
		if (c->what == NETCTL_DECISIONS) {
			if (!ll->comment)
				answer_add_line(a, "%s", ll->text);
			continue;
		}
		b.len = 0;
		answer_add_buf(a,
		    log_format_line(&b, ll, c->what == NETCTL_JSON), &b);
	}
	buf_release(&b);
	show_lost(n, c, a);
	if (c->what == NETCTL_DECISIONS)
		show_decisions(n, a);
}
