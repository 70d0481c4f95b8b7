/*
 * lists: find the order of each list, and the reads that contradict it.
 *
 * All keys are placed before any is linked: an indeterminate transaction has
 * committed if one of its items was read, in whichever list.
 */

#include "lists.h"

#include <stdlib.h>

struct ordering {
	struct lists *l;
	struct list *key;		/* in hand */
	const uint32_t *from, *to;	/* its steps, in the history's order */
	uint32_t *by_item;		/* its appends + 1, by value id */
	uint32_t *by_place;		/* its appends; NONE: nobody's item */
};

static void
note(struct ordering *o, enum flaw_kind kind, uint32_t read, uint32_t other,
    uint32_t at)
{
	struct flaw *flaw = &o->l->flaws[kind];

	if (!flaw->found || read < flaw->read)
		*flaw = (struct flaw){ true, read, other, at };
	o->key->broken |= kind <= FLAW_SWAPPED && kind != FLAW_ABORTED;
}

static bool
failed(const struct lists *l, uint32_t step)
{
	return l->h->ops[l->steps[step].txn].class == OP_FAIL;
}

static const uint32_t *
items_of(const struct lists *l, uint32_t read)
{
	size_t cnt;

	return op_items(l->h->values, l->steps[read].value, &cnt);
}

/* --- the place of each append -------------------------------------------- */

/* Fill by_item and find the longest read.  A failed append may be retried. */
static int
survey(struct ordering *o, struct finding *f)
{
	const struct step *steps = o->l->steps;

	for (const uint32_t *i = o->from; i < o->to; i++) {
		const struct step *s = &steps[*i];
		uint32_t *known = &o->by_item[s->value];

		if (!s->append) {
			if (o->key->longest == NONE ||
			    s->at > steps[o->key->longest].at)
				o->key->longest = *i;
		} else if (*known == 0 || failed(o->l, *known - 1)) {
			*known = *i + 1;
		} else if (!failed(o->l, *i)) {
			return finding_refuse(f, s->txn, "it appends an item "
			    "that was appended to this key before; items must "
			    "be unique");
		}
	}
	return 0;
}

/* Give a read's items their places; returns how many predate the history. */
static uint32_t
place_items(struct ordering *o, uint32_t read)
{
	struct lists *l = o->l;
	const uint32_t *items = items_of(l, read);
	uint32_t old = 0;

	for (uint32_t at = 0; at < l->steps[read].at; at++) {
		uint32_t append = o->by_item[items[at]] - 1;
		struct step *s;

		if (append == NONE) {
			if (l->conf->init_unknown && at == old)
				old++;
			else
				note(o, FLAW_GARBAGE, read, NONE, at);
			continue;
		}
		s = &l->steps[append];
		if (s->at < at && items[s->at] == items[at])
			note(o, FLAW_DUPLICATE, read, append, at);
		s->at = at & UNREAD;
		if (failed(l, append))
			note(o, FLAW_ABORTED, read, append, at);
		else
			l->committed[s->txn] = true;
	}
	return old;
}

/* Every read must be a beginning of the longest. */
static void
compare_reads(struct ordering *o)
{
	const uint32_t *all = items_of(o->l, o->key->longest), *items;
	uint32_t old = place_items(o, o->key->longest);

	for (const uint32_t *i = o->from; i < o->to; i++) {
		uint32_t at = 0, len = o->l->steps[*i].at;

		if (o->l->steps[*i].append)
			continue;
		items = items_of(o->l, *i);
		while (at < len && items[at] == all[at])
			at++;
		if (at < len || len < old) {
			note(o, FLAW_DIVERGED, *i, o->key->longest, at);
			(void)place_items(o, *i);	/* for graver flaws */
		}
	}
}

/* Compare the steps of one transaction on this key with each other. */
static void
check_own(struct ordering *o, const uint32_t *from, const uint32_t *to)
{
	struct step *steps = o->l->steps;
	uint32_t first = NONE, last = NONE, read = NONE, widest = NONE;
	uint32_t appends = 0, since_read = 0;

	for (const uint32_t *i = from; i < to; i++) {
		uint32_t at = steps[*i].at;

		if (!steps[*i].append) {
			if (appends > 0 && (steps[last].at + 1U != at ||
			    steps[first].at + appends != at))
				note(o, FLAW_INTERNAL, *i, last, at);
			else if (read != NONE &&
			    steps[read].at + since_read != at)
				note(o, FLAW_INTERNAL, *i, read, at);
			if (widest == NONE || at > steps[widest].at)
				widest = *i;
			read = *i;
			since_read = 0;
			continue;
		}
		if (widest != NONE && at < steps[widest].at)
			note(o, FLAW_FUTURE, widest, *i, at);
		if (appends > 0 && at < steps[last].at)
			note(o, FLAW_SWAPPED, o->key->longest, last, at);
		if (appends++ > 0)
			steps[last].more = true;
		else
			first = *i;
		last = *i;
		since_read++;
	}
}

static int
place_key(struct ordering *o, struct finding *f)
{
	const struct step *steps = o->l->steps;
	const uint32_t *i, *end;

	if (survey(o, f) == -1)
		return -1;
	if (o->key->longest != NONE)
		compare_reads(o);
	for (i = o->from; i < o->to && !o->key->broken; i = end) {
		for (end = i; end < o->to && steps[*end].txn == steps[*i].txn;)
			end++;
		if (end - i > 1 && !failed(o->l, *i))
			check_own(o, i, end);
	}
	for (i = o->from; i < o->to; i++)
		if (steps[*i].append)
			o->by_item[steps[*i].value] = 0;
	return 0;
}

/* --- links --------------------------------------------------------------- */

/*
 * Chain the committed appends: those that were read, then one unread append of
 * each transaction.  The last writer that was read needs no second entry; it
 * precedes all the others anyway.
 */
static void
link_appends(struct ordering *o, uint32_t len)
{
	struct step *steps = o->l->steps;
	uint32_t head, *link = &head, writer = NONE;

	for (uint32_t at = 0; at < len; at++)
		o->by_place[at] = NONE;
	for (const uint32_t *i = o->from; i < o->to; i++)
		if (steps[*i].append && steps[*i].at != UNREAD &&
		    o->l->committed[steps[*i].txn])
			o->by_place[steps[*i].at] = *i;
	for (uint32_t at = 0; at < len; at++) {
		if (o->by_place[at] == NONE)
			continue;
		*link = o->by_place[at];
		writer = steps[*link].txn;
		link = &steps[*link].next;
	}
	for (const uint32_t *i = o->to; i > o->from;) {
		struct step *s = &steps[*--i];

		if (s->append && s->at == UNREAD && !s->more &&
		    s->txn != writer && o->l->committed[s->txn]) {
			s->next = o->key->unread;
			o->key->unread = *i;
		}
	}
	*link = o->by_place[len] = o->key->unread;
}

static void
link_key(struct ordering *o)
{
	struct step *steps = o->l->steps;

	link_appends(o,
	    o->key->longest == NONE ? 0 : steps[o->key->longest].at);
	for (const uint32_t *i = o->from; i < o->to; i++) {
		struct step *s = &steps[*i];
		uint32_t last;

		if (s->append)
			continue;
		s->missed = o->by_place[s->at];
		last = s->at == 0 ? NONE : o->by_place[s->at - 1];
		if (last == NONE || steps[last].txn == s->txn)
			continue;
		if (steps[last].more)
			note(o, FLAW_INTERMEDIATE, *i, last, s->at - 1U);
		s->next = steps[last].readers;
		steps[last].readers = *i;
	}
}

/* Counting sort: the steps of key k are sorted[start[k]] to sorted[start[k+1]]. */
static void
sort_by_key(const struct lists *l, uint32_t *sorted, uint32_t *start)
{
	for (size_t i = 0; i < l->steps_cnt; i++)
		start[l->steps[i].key]++;
	for (size_t k = 0; k < l->keys_cnt; k++)
		start[k + 1] += start[k];
	for (size_t i = l->steps_cnt; i-- > 0;)
		sorted[--start[l->steps[i].key]] = (uint32_t)i;
}

int
lists_order(struct lists *l, struct finding *f)
{
	uint32_t *sorted = calloc(l->steps_cnt + 1, sizeof(*sorted));
	uint32_t *start = calloc(l->keys_cnt + 1, sizeof(*start));
	struct ordering o = { .l = l };
	size_t longest = 0;
	int rc = -1;

	for (size_t i = 0; i < l->steps_cnt; i++)
		if (!l->steps[i].append && l->steps[i].at > longest)
			longest = l->steps[i].at;
	o.by_item = calloc(op_values_count(l->h->values), sizeof(*o.by_item));
	o.by_place = calloc(longest + 1, sizeof(*o.by_place));
	if (sorted == NULL || start == NULL || o.by_item == NULL ||
	    o.by_place == NULL)
		goto out;
	sort_by_key(l, sorted, start);
	for (int pass = 0; pass < 2; pass++)
		for (size_t k = 0; k < l->keys_cnt; k++) {
			o.key = &l->keys[k];
			o.from = sorted + start[k];
			o.to = sorted + start[k + 1];
			if (pass == 0 && place_key(&o, f) == -1)
				goto out;
			if (pass == 1 && !o.key->broken)
				link_key(&o);
		}
	rc = 0;
out:
	free(sorted);
	free(start);
	free(o.by_item);
	free(o.by_place);
	return rc;
}

void
lists_release(struct lists *l)
{
	free(l->steps);
	free(l->first);
	free(l->committed);
	free(l->keys);
}
