/*
 * flap: links that go down and up by themselves; each change is logged as a
 * line of words, so that the log says what happened in full.
 */

#include <stdlib.h>

#include "verb.h"

/* "flap n1 n2 down mode reset", in words that replay. */
static void
flap_log(struct net *n, const struct link *l, const struct netctl *c,
    const struct fault_hits *h)
{
	struct answer a = { 0 };
	struct buf text = { 0 };
	int rc;

	rc = buf_printf(&text, "flap %s %s %s", l->from->name, l->to->name,
	    l->flap.is_down ? "down" : "up");
	if (rc == 0 && l->flap.is_down)
		rc = format_modifiers(&text, c);
	answer_add_hits(&a, h);
	if (rc == 0 && buf_put_byte(&text, '\0') == 0 &&
	    buf_put_byte(&a.result, '\0') == 0)
		log_verb(n, "flap", (char *)text.data, (char *)a.result.data,
		    "flap");
	buf_release(&text);
	buf_release(&a.result);
}

static void
flap_fire(struct net *n, void *arg)
{
	struct link *l = arg;
	struct link *back = link_get(n, l->to->index, l->from->index);
	struct netctl c = { .mode = l->flap.mode, .p = l->flap.p,
	    .has_mode = l->flap.mode != NETCTL_MODE_HOLD,
	    .count = l->flap.count };
	struct fault_hits h = { 0 };

	n->verbs++;
	n->verb = "flap";
	l->flap.line_no = 0;
	l->flap.is_down = !l->flap.is_down;
	if (l->flap.is_down) {
		fault_set(n, l, FAULT_FLAP, &c, &h);
		if (back != NULL)
			fault_set(n, back, FAULT_FLAP, &c, &h);
	} else {
		fault_lift(n, l, FAULT_BIT(FAULT_FLAP), &h);
		if (back != NULL)
			fault_lift(n, back, FAULT_BIT(FAULT_FLAP), &h);
	}
	flap_log(n, l, &c, &h);
	timer_repeat(&n->loop, &l->flap.timer,
	    l->flap.is_down ? l->flap.down_ns : l->flap.up_ns,
	    l->flap.down_ns + l->flap.up_ns);
}

static void
flap_start(struct net *n, struct link *l, const struct netctl *c)
{
	l->flap.timer.fire = flap_fire;
	l->flap.timer.arg = l;
	l->flap.up_ns = c->time_ns;
	l->flap.down_ns = c->time2_ns;
	l->flap.mode = c->mode;
	l->flap.p = c->p;
	l->flap.count = c->count;
	l->flap.is_down = false;
	l->flap.leads = true;
	timer_arm(&n->loop, &l->flap.timer, n->loop.now_ns + c->time_ns);
}

/* No more changes; what is down stays down until it is lifted. */
void
flap_stop(struct net *n, struct link *l)
{
	timer_disarm(&n->loop, &l->flap.timer);
	l->flap.leads = false;
	l->flap.line_no = 0;
}

struct flapping {
	const struct netctl *c;
	uint64_t line_no;
	struct fault_hits hits;
};

static void
flap_one(struct net *n, struct link *l, void *arg)
{
	struct flapping *f = arg;
	const struct link *back = n->links[l->to->index][l->from->index];

	/* One link of a pair leads, the other follows. */
	flap_stop(n, l);
	if (back == NULL || !back->flap.leads) {
		flap_start(n, l, f->c);
		l->flap.line_no = f->line_no;
	}
	fault_begin(n, l, FAULT_FLAP);
	f->hits.links++;
}

static void
up_one(struct net *n, struct link *l, void *arg)
{
	struct flapping *f = arg;

	flap_stop(n, l);
	fault_lift(n, l, FAULT_BIT(FAULT_FLAP), &f->hits);
}

static void
down_one(struct net *n, struct link *l, void *arg)
{
	struct flapping *f = arg;

	flap_stop(n, l);
	if (!fault_matches(n, &l->fault[FAULT_FLAP], f->c))
		fault_begin(n, l, FAULT_FLAP);
	l->faulted = n->verbs;
	fault_set(n, l, FAULT_FLAP, f->c, &f->hits);
}

void
verb_flap(struct net *n, const struct netctl *c, struct answer *a)
{
	struct flapping f = { .c = c, .line_no = a->line_no };
	char *stop;

	/* "down" and "up" are of a log: they stay until the next. */
	if (for_each_link(n, c->a, c->b, true, a, c->what == NETCTL_DOWN ?
	    down_one : up_one, &f) == -1)
		return;
	if (c->what == NETCTL_PLAIN) {
		if (f.hits.links > 0 && asprintf(&stop, "flap %s %s stop",
		    c->a, c->b) != -1) {
			log_verb(n, "flap", stop, NULL, c->rest);
			free(stop);
		}
		f.hits = (struct fault_hits){ 0 };
		(void)for_each_link(n, c->a, c->b, true, a, flap_one, &f);
		log_note(n, "flap", "%s", c->rest);
		a->logged = true;
	}
	answer_add_hits(a, &f.hits);
}
