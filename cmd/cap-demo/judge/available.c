/*
 * available: count what each node answered in each phase.  A node is compared
 * with itself, so a store that is always a little slow is not unavailable.
 */

#include <err.h>
#include <stdlib.h>
#include <string.h>

#include "judge.h"
#include "outage.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

/* A busy machine holds up any answer this long now and then. */
#define STALL_NS	(250 * NUM_NS_PER_MS)
/* For each slow answer: enough for a node whose answers take most of the
 * partition, and too few for one that works off a queue now and then. */
#define EXCUSES		3
#define LAST_QUARTER	2	/* among the tails of a phase */

struct tally {				/* of one node, or of all */
	struct outage_counts counts[OUTAGE_KINDS];
	/* During the partition, without answers that healing may have helped. */
	struct share sure[OUTAGE_KINDS][OUTAGE_TAILS];
	uint32_t final_asked, final_read;	/* keys, bit = number */
	bool found;			/* a value, before the partition */
};

static bool
is_kind(const struct rec *c, unsigned int level, bool put)
{
	return rec_answered(c) && c->level == level && c->put == put;
}

/* Was it asked before the load, of a store that may still be starting? */
static bool
is_early(const struct recording *r, const struct rec *c)
{
	return c->due < r->load_ns;
}

/* The partition itself may have held up an answer that came after it began. */
static int64_t
usual_wait(const struct recording *r, unsigned int level, bool put)
{
	bool loaded[DVV_NODES_MAX + 1] = { false };
	int64_t longest = STALL_NS;

	/* Early answers are the measure only of a node that gave no others. */
	for (size_t i = r->recs_cnt; i-- > 0;) {
		const struct rec *c = &r->recs[i];

		if (!is_kind(c, level, put) || c->end > r->cut_ns ||
		    c->suspended || (is_early(r, c) && loaded[c->node]))
			continue;
		loaded[c->node] = !is_early(r, c);
		if (c->end - c->start > longest)
			longest = c->end - c->start;
	}
	return longest;
}

/*
 * A node that the partition only slows down has operations open at healing,
 * too, but it has answered others that waited longer.  The slowest answers
 * excuse the youngest operations.  took: room for all records.
 */
static void
mark_late(struct recording *r, unsigned int node, unsigned int level, bool put,
    int64_t *took)
{
	int64_t usual = usual_wait(r, level, put);
	size_t cnt = 0, excused = 0;

	for (size_t i = 0; i < r->recs_cnt; i++) {
		const struct rec *c = &r->recs[i];

		if (is_kind(c, level, put) && c->node == node &&
		    c->phase == DURING && c->end <= during_end(r))
			took[cnt++] = c->end - c->start;
	}
	judge_sort(took, cnt);
	for (size_t i = r->recs_cnt; i-- > 0;) {
		struct rec *c = &r->recs[i];
		int64_t waited = during_end(r) - c->start;

		if (!is_kind(c, level, put) || c->node != node ||
		    c->phase != DURING || c->end <= during_end(r) ||
		    waited <= usual)
			continue;
		c->late = excused / EXCUSES >= cnt ||
		    waited > took[cnt - 1 - excused / EXCUSES];
		excused += !c->late;
	}
}

void
judge_late(struct recording *r)
{
	int64_t *took = calloc(r->recs_cnt + 1, sizeof(*took));

	if (took == NULL)
		err(EX_OSERR, NULL);
	for (unsigned int i = 1; i <= r->net.cnt; i++)
		for (unsigned int l = 0; l < LEVELS; l++) {
			mark_late(r, i, l, false, took);
			mark_late(r, i, l, true, took);
		}
	free(took);
}

static void
count(struct share *s, bool ok)
{
	s->tried++;
	s->ok += ok;
}

static double
part_left(const struct rec *c, int64_t from_ns, int64_t to_ns)
{
	return (double)(to_ns - c->start) / (double)(to_ns - from_ns + 1);
}

static void
count_rec(const struct recording *r, const struct rec *c, struct tally *t)
{
	const int kinds[] = { c->put ? OUTAGE_PUTS : OUTAGE_GETS, OUTAGE_BOTH };
	bool ok = rec_in_time(c);

	t->found |= c->phase == BEFORE && rec_found(r, c);
	if (c->phase == FINAL) {
		t->final_asked |= 1U << c->key;
		t->final_read |= (uint32_t)ok << c->key;
	}
	for (int i = 0; i < 2; i++) {
		struct outage_counts *n = &t->counts[kinds[i]];

		if (c->phase == BEFORE) {
			count(&n->before, ok);
		} else if (c->phase == DURING) {
			double left = part_left(c, r->cut_ns, during_end(r));

			outage_count(n->during, left, ok);
			if (!ok || c->end <= during_end(r))
				outage_count(t->sure[kinds[i]], left, ok);
		} else if (c->phase == AFTER && (!ok || c->end <= r->end_ns)) {
			/* Once the load ends, an overloaded store answers. */
			outage_count(n->after,
			    part_left(c, r->heal_ns, r->end_ns), ok);
		}
	}
}

/* Has the node shown that it still answers all that it answered before? */
static bool
kept_answering(const struct recording *r, const struct tally *t)
{
	/* Commands that hang, or ^Z, can keep the load away until healing. */
	int tail = r->skipped > 0 ? LAST_QUARTER : 0;

	for (int k = 0; k < OUTAGE_KINDS; k++) {
		struct share before = t->counts[k].before;

		if ((t->sure[k][tail].tried == 0 && before.ok > 0) ||
		    outage_halved(before, t->sure[k][0]))
			return false;
	}
	return t->sure[OUTAGE_BOTH][0].ok > 0;
}

static void
judge_node(const struct recording *r, const struct tally *t,
    struct available *a, uint32_t bit)
{
	enum outage outage = outage_judge(t->counts, r->net.cnt);
	struct share writes = t->counts[OUTAGE_PUTS].before;

	if (writes.tried > 0 && writes.ok == 0)
		a->no_puts |= bit;
	if (t->counts[OUTAGE_GETS].before.ok == 0)
		a->no_gets |= bit;
	if (!t->found)
		a->no_values |= bit;
	if (t->final_read != t->final_asked)
		a->gone |= bit;
	if (!kept_answering(r, t))
		a->unasked |= bit;
	if (outage == OUTAGE_ENDED)
		a->stopped |= bit;
	if (outage == OUTAGE_LASTS)
		a->down |= bit;
	a->dropped |= outage != OUTAGE_NONE;
}

/* Of the attempts to read or write a key at a node before the load, only the
 * best one counts: a store that starts late would set itself a low standard. */
static void
choose_early(const struct recording *r, const struct rec *best[][KEYS_MAX][2])
{
	for (size_t i = 0; i < r->recs_cnt && is_early(r, &r->recs[i]); i++) {
		const struct rec *c = &r->recs[i];
		const struct rec **b = &best[c->node][c->key][c->put];

		if (*b == NULL || !rec_answered(*b) || rec_found(r, c))
			*b = c;
	}
}

void
judge_available(const struct recording *r, struct available *a,
    unsigned int level)
{
	struct tally nodes[DVV_NODES_MAX + 1] = { 0 }, all = { 0 };
	const struct outage_counts *both = &all.counts[OUTAGE_BOTH];
	const struct rec *best[DVV_NODES_MAX + 1][KEYS_MAX][2] = { 0 };

	memset(a, 0, sizeof(*a));
	choose_early(r, best);
	for (size_t i = 0; i < r->recs_cnt; i++) {
		const struct rec *c = &r->recs[i];

		if (c->level != level ||
		    (is_early(r, c) && c != best[c->node][c->key][c->put]))
			continue;
		count_rec(r, c, &nodes[c->node]);
		count_rec(r, c, &all);
		a->base_cut_off += c->phase == BEFORE && !rec_answered(c) &&
		    c->end > r->cut_ns;
	}
	a->asked = both->during[0].tried;
	a->unanswered = a->asked - both->during[0].ok;
	a->base_puts = all.counts[OUTAGE_PUTS].before.ok;
	a->base_asked = both->before.tried;
	a->base_unanswered = a->base_asked - both->before.ok;
	/* The sum may show a drop that is too small to show at any one node. */
	a->dropped = outage_judge(all.counts, 1) != OUTAGE_NONE;
	for (unsigned int i = 1; i <= r->net.cnt; i++) {
		judge_node(r, &nodes[i], a, 1U << i);
		a->dropped |= outage_suspected(nodes[i].counts, all.counts);
	}
	/* Healing may move the writes to another node, but must not end them. */
	if (a->down == 0)
		for (unsigned int i = 1; i <= r->net.cnt; i++)
			if (outage_at_end(&nodes[i].counts[OUTAGE_PUTS],
			    &all.counts[OUTAGE_PUTS]))
				a->down |= 1U << i;
}
