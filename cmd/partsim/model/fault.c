/* fault: see fault.h. */

#include "model.h"

const char *const fault_names[FAULT_KINDS] = {
	"partition", "cut", "cut", "cut",
	"oneway", "hold", "flap", "chaos", "connect",
	"delay", "chaos-delay", "rate", "chaos-rate", "slice", "limit-bytes",
	"loss", "dup", "reorder", "corrupt", "reset", "reset", "half-close",
	"powercut"
};

enum fault_kind
fault_shown_as(enum fault_kind k)
{
	return k == FAULT_ISOLATE_FROM || k == FAULT_ISOLATE_TO ? FAULT_CUT : k;
}

enum fault_kind
fault_counted_as(enum fault_kind k)
{
	return (FAULT_BIT(k) & FAULT_OF_CHAOS) ? FAULT_CHAOS :
	    fault_shown_as(k);
}

void
fault_note_change(struct net *n)
{
	n->changes += n->changed != n->verbs;
	n->changed = n->verbs;
	n->changed_by = n->verb;
}

/* Is it over since the verb of this number?  An event ends as it begins. */
static bool
is_over(const struct fault *f, enum fault_kind k, uint64_t verb)
{
	return !f->on && f->ended + (k >= FAULT_RESET) <= verb;
}

static uint64_t
effects_now(const struct net *n, enum fault_kind k)
{
	const struct fault *f;
	uint64_t sum = 0;

	for (size_t i = 0; i < n->nodes_cnt; i++)
		for (size_t j = 0; j < n->nodes_cnt; j++)
			if (n->links[i][j] != NULL) {
				f = &n->links[i][j]->fault[k];
				sum += is_over(f, k, n->verbs) ? 0 : f->effects;
			}
	return sum;
}

void
fault_recount(struct net *n, enum fault_kind k)
{
	enum fault_kind shown = fault_shown_as(k);

	if (fault_counted_as(k) == FAULT_CHAOS)	/* its turns add up */
		return;
	n->fault_effects[shown] = 0;
	for (k = shown; fault_shown_as(k) == shown; k++)
		n->fault_effects[shown] += effects_now(n, k);
}

void
fault_begin(struct net *n, struct link *l, enum fault_kind k)
{
	struct fault *f = &l->fault[k];

	f->effects = 0;
	f->first_ns = 0;
	if (n->fault_effects[fault_counted_as(k)] > 0)
		fault_recount(n, k);
	n->fault_ever[fault_counted_as(k)] = true;
	l->faulted = n->verbs;
}

void
fault_begin_without_links(struct net *n)
{
	for (size_t i = 0; i < n->nodes_cnt; i++)
		for (size_t j = 0; j < n->nodes_cnt; j++)
			if (n->links[i][j] != NULL)
				n->links[i][j]->faulted = n->verbs;
}

bool
fault_matches(const struct net *n, const struct fault *f,
    const struct netctl *c)
{
	/* These count from nothing again. */
	if (c->count > 0 || c->verb == NETCTL_LIMIT)
		return false;
	return f->on && f->mode == c->mode && f->dist == c->dist &&
	    f->p == c->p && f->count == c->count && f->time_ns == c->time_ns &&
	    f->time2_ns == c->time2_ns && f->number == c->number &&
	    (c->p >= 1 || f->seed == n->seed);
}

void
fault_store(struct net *n, struct link *l, enum fault_kind k,
    const struct netctl *c)
{
	struct fault *f = &l->fault[k];

	if (!fault_matches(n, f, c))
		fault_note_change(n);
	l->faults |= FAULT_BIT(k);
	f->on = true;
	f->mode = c->mode;
	f->dist = c->dist;
	f->p = c->p;
	f->seed = n->seed;
	f->count = c->count;
	f->used = 0;
	f->time_ns = c->time_ns;
	f->time2_ns = c->time2_ns;
	f->number = c->number;
}

unsigned int
fault_remove(struct net *n, struct link *l, unsigned int kinds)
{
	unsigned int had = 0;

	for (int k = 0; k < FAULT_KINDS; k++) {
		if (!(kinds & FAULT_BIT(k)) || !l->fault[k].on)
			continue;
		l->fault[k].on = false;
		l->fault[k].ended = n->verbs;
		had |= FAULT_BIT(k);
	}
	if (had == 0)
		return 0;
	fault_note_change(n);
	l->faults &= ~had;
	return had;
}

void
fault_count_effect(struct net *n, struct link *l, enum fault_kind k)
{
	struct fault *f = &l->fault[k];

	if (f->effects++ == 0)
		f->first_ns = n->loop.now_ns;
	l->bitten = true;
	n->fault_effects[fault_counted_as(k)]++;
}

void
fault_record_event(struct net *n, struct link *l, enum fault_kind k)
{
	l->fault[k].events++;
	l->fault[k].ended = n->verbs;
	fault_begin(n, l, k);
}

void
fault_hit_node(struct net *n, enum fault_kind k, uint64_t effects)
{
	n->fault_ever[k] = true;
	n->fault_effects[k] += effects;
}

uint64_t
fault_sum_effects(const struct link *l, uint64_t newest)
{
	uint64_t sum = 0;

	for (int k = 0; k < FAULT_KINDS; k++)
		if (!is_over(&l->fault[k], (enum fault_kind)k, newest))
			sum += l->fault[k].effects;
	return sum;
}

void
fault_set(struct net *n, struct link *l, enum fault_kind k,
    const struct netctl *c, struct fault_hits *hits)
{
	n->traffic->set_fault(n, l, k, c, hits);
}

void
fault_lift(struct net *n, struct link *l, unsigned int kinds,
    struct fault_hits *hits)
{
	n->traffic->lift_faults(n, l, kinds, hits);
}
