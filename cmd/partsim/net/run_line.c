/* run_line: one line is obeyed, now or later, and answered. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "inside.h"
#include "lib/base/exits.h"

#define PENDING_MAX	(64U << 20)	/* bytes of answers not yet taken */

static void
log_answer(struct net *n, const struct netctl *c, struct answer *a,
    const char *by)
{
	bool has_result;

	if (a->logged || (a->status != 0 && !a->done))
		return;
	has_result = buf_put_byte(&a->result, '\0') == 0;
	log_verb(n, netctl_verb_name(c->verb), c->rest,
	    has_result ? (char *)a->result.data : NULL, by);
	if (has_result)
		a->result.len--;
}

/* Answers that were made and not taken, of all connections. */
static size_t
pending(const struct net *n)
{
	size_t sum = 0;

	for (const struct source *s = n->ctl->sources; s != NULL; s = s->next)
		sum += s->out.len - s->out_off;
	return sum;
}

static bool
makes_faults(enum netctl_verb verb)
{
	const struct netctl_row *row = &netctl_table[verb];

	return row->links.begins != 0 || row->nodes.begins != 0 ||
	    verb == NETCTL_RESTART || verb == NETCTL_CHAOS;
}

static void
obey(struct net *n, const struct netctl *c, struct source *s,
    struct answer *a)
{
	int64_t base = s != NULL ? s->base_ns : n->start_ns;
	bool past = c->has_at && !c->at_now &&
	    base + c->at_ns <= loop_now(&n->loop);
	struct answer ignored = { .body = a->body };

	if (n->ctl->draining && !c->shows && c->verb != NETCTL_QUIT) {
		answer_fail(a, EX_UNAVAILABLE, "the net is being taken down");
		return;
	}
	n->traffic->check_line(c, a);
	if (a->status != 0)
		return;
	if (s != NULL && resolve_is_needed(c)) {
		resolve_begin(s, c->text, a);
		return;
	}
	/* What was scheduled before it and is due comes first. */
	if (past && n->ctl->scheds_cnt > 0 && timers_are_due(&n->loop))
		past = false;
	if (c->verb == NETCTL_WAIT && s != NULL) {
		(void)source_wait(s, c->text, a);
		return;
	}
	if (c->every_ns > 0 || (c->has_at && !past)) {
		if (sched_add(n, c, base, a) == 0)
			log_note(n, "at", "%s", c->text);
		return;
	}
	if (c->shows && pending(n) > PENDING_MAX) {
		answer_fail(a, EX_TEMPFAIL, "the net is busy: other clients "
		    "have not read their answers; try again later");
		return;
	}
	if (c->repeat > REPEAT_NOW_MAX) {
		answer_fail(a, EX_USAGE, "repeat: cannot run a verb more than "
		    "%u times at once", REPEAT_NOW_MAX);
		return;
	}
	for (uint64_t i = 1; i < c->repeat && a->status == 0; i++) {
		ignored.by = a->by;
		ignored.status = 0;
		ignored.result.len = 0;
		if (verb_run(n, c, &ignored) == -1) {
			a->status = ignored.status;
			(void)strlcpy(a->err, ignored.err, sizeof(a->err));
		} else {
			log_answer(n, c, &ignored, a->by);
		}
		ignored.logged = false;
	}
	buf_release(&ignored.result);
	if (a->status == 0) {
		(void)verb_run(n, c, a);
		log_answer(n, c, a, a->by);
		if (s != NULL)
			s->quits = c->verb == NETCTL_QUIT;
	}
	/* A script may ignore the reply; the log must still show the gap. */
	if (a->status != 0 && s != NULL && s->fd != -1 && makes_faults(c->verb))
		log_note(n, "failed", "failed: %s: %s", c->rest, a->err);
}

/* 1 obeyed, 0 the line asks for nothing, -1 failed, and a says why. */
static int
obey_line(struct net *n, const char *line, struct source *s,
    struct answer *a)
{
	struct netctl *c;
	int r = -1;

	if ((c = malloc(sizeof(*c))) == NULL)
		answer_fail(a, EX_OSERR, "%s", strerror(errno));
	else if ((r = netctl_parse(c, line, a->err)) == -1)
		a->status = EX_USAGE;
	else if (r == 1)
		obey(n, c, s, a);
	free(c);
	return a->status != 0 ? -1 : r;
}

int
net_run_line(struct net *n, const char *line, struct source *s,
    struct buf *reply)
{
	struct answer a = { .body = reply,
	    .line_no = s != NULL ? s->line_no : 0 };
	size_t start = reply->len;
	int r = obey_line(n, line, s, &a), said = 0;

	if (a.status == 0 && a.lines > 0)
		(void)buf_printf(&a.result, "%slines=%zu",
		    a.result.len > 0 ? " " : "", a.lines);
	if (a.warning[0] != '\0')
		answer_result(&a, "# %s", a.warning);
	if (a.status != 0) {
		reply->len = start;
		said = buf_printf(reply, "err %d %s\n", a.status, a.err);
		r = said == 0 ? -1 : 0;
	} else if (a.deferred) {
		r = 0;
	} else if (r == 1) {
		said = buf_printf(reply, "ok%s%.*s\n",
		    a.result.len > 0 ? " " : "", (int)a.result.len,
		    a.result.len > 0 ? (char *)a.result.data : "");
	}
	if (said == -1) {		/* whoever waits for it must see an end */
		reply->len = start;
		if (s != NULL)
			s->closing = true;
	}
	buf_release(&a.result);
	return r;
}

int
net_run_command(struct net *n, const char *line, struct buf *reply)
{
	int r;

	loop_now(&n->loop);
	r = net_run_line(n, line, NULL, reply);
	if (n->traffic->end_turn != NULL)
		n->traffic->end_turn(n);
	/* it may be what a source waits for */
	n->loop.skip_sleep = true;
	return r != 0;
}

int
net_run_background_line(struct net *n, const char *line, const char *by,
    uint64_t line_no)
{
	struct buf body = { 0 };
	struct answer a = { .body = &body, .by = by, .line_no = line_no };
	int rc = obey_line(n, line, NULL, &a);

	if (rc == -1 && line_no > 0) {
		net_fail_scenario(n, a.status, line_no, a.err);
	} else if (rc == -1) {
		log_note(n, "failed", "failed: %s: %s", line, a.err);
		net_warn_background(n, line, a.err);
	}
	buf_release(&a.result);
	buf_release(&body);
	return rc;
}
