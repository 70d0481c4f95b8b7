/* schedule: lines for later, which the net obeys when their time has come. */

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "verb.h"
#include "lib/base/exits.h"

static void
sched_free(struct net *n, struct sched *s)
{
	timer_disarm(&n->loop, &s->timer);
	if (s->prev != NULL)
		s->prev->next = s->next;
	else
		n->ctl->scheds = s->next;
	if (s->next != NULL)
		s->next->prev = s->prev;
	n->ctl->scheds_cnt--;
	timers_release(&n->loop, 1);
	free(s->line);
	free(s);
}

static void
sched_fire(struct net *n, void *arg)
{
	struct sched *s = arg;
	uint64_t times = s->every_ns == 0 && s->left > 0 ? s->left : 1;
	uint64_t line_no = s->line_no;
	char by[32], line[NETCTL_LINE_MAX];

	s->has_run = true;
	(void)snprintf(by, sizeof(by), s->every_ns > 0 ? "every id=%" PRIu64 :
	    "at id=%" PRIu64, s->id);
	/* The line may be a stop: s is dealt with before it is obeyed. */
	(void)strlcpy(line, s->line, sizeof(line));
	if (s->every_ns > 0 && s->left == 0)
		timer_repeat(&n->loop, &s->timer, s->every_ns, s->every_ns);
	else if (s->every_ns > 0 && --s->left > 0)
		timer_arm(&n->loop, &s->timer, s->timer.at_ns + s->every_ns);
	else
		sched_free(n, s);
	while (times-- > 0 && n->ctl->run_line(n, line, by, line_no) != -1)
		;
}

int
sched_add(struct net *n, const struct netctl *c, int64_t base_ns,
    struct answer *a)
{
	int64_t at = n->loop.now_ns;
	struct sched *s;

	if (c->has_at)
		at = (c->at_now ? n->loop.now_ns : base_ns) + c->at_ns;
	else if (c->every_ns > 0)
		at += c->every_ns;
	if (c->every_ns == 0 && c->repeat > REPEAT_NOW_MAX) {
		answer_fail(a, EX_USAGE, "repeat: cannot run a verb more than "
		    "%u times at once", REPEAT_NOW_MAX);
		return -1;
	}
	if (n->ctl->scheds_cnt == SCHED_MAX) {
		answer_fail(a, EX_TEMPFAIL, "%zu lines are scheduled already, "
		    "which is the limit", n->ctl->scheds_cnt);
		return -1;
	}
	if (timers_reserve(&n->loop, 1) == -1 ||
	    (s = calloc(1, sizeof(*s))) == NULL) {
		answer_fail(a, EX_OSERR, "%s", strerror(errno));
		return -1;
	}
	s->line = strdup(c->rest);
	s->timer.fire = sched_fire;
	s->timer.arg = s;
	s->id = ++n->ctl->sched_ids;
	s->every_ns = c->every_ns;
	s->left = c->repeat;
	s->line_no = a->line_no;
	if ((s->next = n->ctl->scheds) != NULL)
		s->next->prev = s;
	n->ctl->scheds = s;
	n->ctl->scheds_cnt++;
	if (s->line == NULL) {
		sched_free(n, s);
		answer_fail(a, EX_OSERR, "%s", strerror(errno));
		return -1;
	}
	timer_arm(&n->loop, &s->timer, at);
	(void)buf_printf(&a->result, "id=%" PRIu64 " at=%.3f", s->id,
	    (double)(at - n->start_ns) / 1e9);
	return 0;
}

void
verb_stop(struct net *n, const struct netctl *c, struct answer *a)
{
	struct sched *s, *next;
	size_t cnt = 0;

	for (s = n->ctl->scheds; s != NULL; s = next) {
		next = s->next;
		if (c->has_number && s->id != c->number)
			continue;
		sched_free(n, s);
		cnt++;
	}
	if (cnt == 0 && c->has_number)
		answer_fail(a, EX_NOINPUT, "nothing with id %" PRIu64
		    " is scheduled", c->number);
	else
		(void)buf_printf(&a->result, "stopped=%zu", cnt);
}

void
sched_free_all(struct net *n)
{
	while (n->ctl->scheds != NULL)
		sched_free(n, n->ctl->scheds);
}
