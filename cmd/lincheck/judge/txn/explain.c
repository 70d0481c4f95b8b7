/* explain: see explain.h. */

#include "explain.h"

#include <stdio.h>
#include <string.h>

#define ITEMS_MAX	4		/* shown of a list */

/* The reader is shown first; @ stands for the transaction of the other step. */
static const struct {
	const char *anomaly, *term, *why;
} flaws[FLAWS] = {
	[FLAW_GARBAGE] = { "read of an item nobody appended", "garbage-read",
	    "which nobody appended" },
	[FLAW_DUPLICATE] = { "append applied twice", "duplicate-elements",
	    "which it found there twice" },
	[FLAW_ABORTED] = { "aborted read", "G1a", "but @ failed\n"
	    "If @ timed out, it may have committed: record it as info." },
	[FLAW_DIVERGED] = { "reads that diverge", "incompatible-order",
	    "which no list can have shown together with the other read: an "
	    "append was lost, or read before its commit" },
	[FLAW_SWAPPED] = { "appends out of order", "incompatible-order",
	    "but its writer's earlier item does not precede it" },
	[FLAW_INTERMEDIATE] = { "intermediate read", "G1b",
	    "but not the item that @ appended next" },
	[FLAW_FUTURE] = { "read of an item not yet appended", "future-read",
	    "and appended it only afterwards" },
	[FLAW_INTERNAL] = { "transaction contradicts itself", "internal",
	    "which does not follow from its own earlier steps" },
};

/* Of a long list, only the items that lead up to this place. */
static void
say_step(const struct lists *l, const struct step *s, uint32_t at,
    struct finding *f, struct buf *to)
{
	size_t cnt, end, from;
	const uint32_t *items = op_items(l->h->values, s->value, &cnt);

	finding_say(f, to, "%s %s ", s->append ? "append" : "r",
	    finding_value(f, l->keys[s->key].id).s);
	if (s->append) {
		finding_say(f, to, "%s", finding_value(f, s->value).s);
		return;
	}
	end = at < cnt && cnt > ITEMS_MAX ? (size_t)at + 1 : cnt;
	from = end > ITEMS_MAX ? end - ITEMS_MAX : 0;
	finding_say(f, to, "-> [%s", from > 0 ? "..." : "");
	for (size_t i = from; i < end; i++)
		finding_say(f, to, "%s%s", i > 0 ? " " : "",
		    finding_value(f, items[i]).s);
	finding_say(f, to, "%s]", end < cnt ? " ..." : "");
}

/* Show those of the two steps that the transaction has, and "..." for others. */
static void
show(const struct lists *l, uint32_t txn, const uint32_t two[2], uint32_t at,
    struct finding *f)
{
	struct finding_op *o = finding_add(f, txn);
	bool gap = false;

	for (uint32_t i = l->first[txn]; o != NULL && i < l->first[txn + 1];
	    i++) {
		bool wanted = i == two[0] || i == two[1];

		if (wanted || !gap)
			finding_say(f, &o->text, "%s%s",
			    o->text.len > 0 ? "; " : "", wanted ? "" : "...");
		if (wanted)
			say_step(l, &l->steps[i], at, f, &o->text);
		gap = !wanted;
	}
}

static void
say_why(struct finding *f, const char *why)
{
	const char *mark;

	while ((mark = strchr(why, '@')) != NULL) {
		finding_say(f, &f->words, "%.*s%s", (int)(mark - why), why,
		    finding_name(f, 1).s);
		why = mark + 1;
	}
	finding_say(f, &f->words, "%s\n", why);
}

void
words_flaw(const struct lists *l, enum flaw_kind kind, struct finding *f)
{
	const struct flaw *flaw = &l->flaws[kind];
	const struct step *read = &l->steps[flaw->read];
	const uint32_t two[2] = { flaw->read, flaw->other };
	size_t cnt;
	const uint32_t *items = op_items(l->h->values, read->value, &cnt);

	f->anomaly = flaws[kind].anomaly;
	(void)snprintf(f->term, sizeof(f->term), "%s", flaws[kind].term);
	show(l, read->txn, two, flaw->at, f);
	if (flaw->other != NONE && l->steps[flaw->other].txn != read->txn)
		show(l, l->steps[flaw->other].txn, two, flaw->at, f);
	finding_say(f, &f->words, "%s read %s in %s, ", finding_name(f, 0).s,
	    finding_value(f, flaw->at < cnt ? items[flaw->at] : read->value).s,
	    finding_value(f, l->keys[read->key].id).s);
	say_why(f, flaws[kind].why);
	if (kind == FLAW_GARBAGE && flaw->at == 0)
		finding_say(f, &f->words, "If the lists were not empty at the "
		    "start, use --init-unknown.\n");
}

/* Return the transaction that has read the most of this step's list. */
static uint32_t
find_longest_reader(const struct lists *l, const struct step *step)
{
	return l->steps[l->keys[step->key].longest].txn;
}

static void
say_edge(const struct lists *l, const struct edge *e, struct finding_op *o,
    const char *b, struct finding *f)
{
	const struct step *from, *to;
	struct finding_text key, mine, its;
	const size_t max = sizeof(o->why);
	const char *a = o->name;

	if (e->from == NONE) {
		(void)snprintf(o->why, max, "%s ended before %s began%s", a, b,
		    e->kind == EDGE_PROCESS ? ", in the same process" : "");
		return;
	}
	from = &l->steps[e->from];
	to = &l->steps[e->to];
	key = finding_value(f, l->keys[from->key].id);
	mine = finding_value(f, from->value);
	its = finding_value(f, to->value);
	if (e->kind == EDGE_WR)
		(void)snprintf(o->why, max, "%s saw %s's %s in %s", b, a,
		    mine.s, key.s);
	else if (e->kind == EDGE_RW)
		(void)snprintf(o->why, max, "%s read %s without %s's %s", a,
		    key.s, b, its.s);
	else if (from->at == UNREAD)
		(void)snprintf(o->why, max,
		    "suppose %s's %s came into %s after "
		    "%s's %s", b, its.s, key.s, a, mine.s);
	else if (to->at == UNREAD)
		(void)snprintf(o->why, max, "the read at %s has %s's %s in %s, "
		    "but lacks %s's %s: that was lost, or came later",
		    finding_place(f, find_longest_reader(l, from)).s, a, mine.s,
		    key.s, b, its.s);
	else
		(void)snprintf(o->why, max,
		    "%s's %s came into %s after %s's %s "
		    "(read at %s)", b, its.s, key.s, a, mine.s,
		    finding_place(f, find_longest_reader(l, from)).s);
}

static void
name_cycle(const struct lists *l, const struct path *p, struct finding *f)
{
	const struct edge *e = p->edges;
	size_t cnt[EDGE_KINDS] = { 0 };
	const char *term = "G-single";
	bool adjacent = false, timed;

	for (size_t i = 0; i < p->cnt; i++) {
		cnt[e[i].kind]++;
		adjacent |= e[i].kind == EDGE_RW &&
		    e[(i + 1) % p->cnt].kind == EDGE_RW;
	}
	f->by_time = cnt[EDGE_TIME] > 0;
	timed = f->by_time || cnt[EDGE_PROCESS] > 0;
	if (cnt[EDGE_RW] > 1) {
		term = adjacent ? "G2-item" : "G-nonadjacent";
		f->anomaly = adjacent ? "write skew" : "long fork";
	} else if (cnt[EDGE_RW] == 0 && cnt[EDGE_WR] == 0) {
		term = "G0";
		f->anomaly = timed ? "appends out of order" : "write cycle";
	} else if (cnt[EDGE_RW] == 0) {
		term = "G1c";
		f->anomaly = timed ? "read from the future" :
		    "circular information flow";
	} else if (timed) {
		f->anomaly = "stale read";
	} else if (p->cnt == 2 &&
	    l->steps[e[0].from].key == l->steps[e[1].from].key) {
		f->anomaly = cnt[EDGE_WW] > 0 ? "lost update" :
		    "non-repeatable read";
	} else {
		f->anomaly = "read skew";
	}
	(void)snprintf(f->term, sizeof(f->term), "%s%s", term,
	    f->by_time ? "-realtime" : timed ? "-process" : "");
}

void
words_cycle(const struct lists *l, const struct path *p, struct finding *f)
{
	static const char *const names[] = { "ww", "wr", "rw", "process",
	    "realtime" };
	size_t n = p->cnt, first = 0;	/* A is the one that began first */
	bool supposed = false;

	name_cycle(l, p, f);
	for (size_t i = 0; i < n; i++)
		if (p->edges[i].txn < p->edges[first].txn)
			first = i;
	for (size_t i = 0; i < n; i++) {
		const struct edge *e = &p->edges[(first + i) % n];
		const uint32_t two[2] = { p->edges[(first + i + n - 1) % n].to,
		    e->from };

		show(l, e->txn, two, NONE, f);
	}
	for (size_t i = 0; i < n && !f->out_of_memory; i++) {
		const struct edge *e = &p->edges[(first + i) % n];

		f->shown[i].edge = names[e->kind];
		say_edge(l, e, &f->shown[i], f->shown[(i + 1) % n].name, f);
		supposed |= e->kind == EDGE_WW &&
		    l->steps[e->from].at == UNREAD;
	}
	if (supposed)
		finding_say(f, &f->words, "Every other order of the items that "
		    "nobody read closes a cycle, too.\n");
}
