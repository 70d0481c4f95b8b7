/* classify_items: anomalies of queues, stacks, sets and logs. */

#include <stdlib.h>

#include "classify.h"
#include "cmd/lincheck/judge/order/model/focus.h"

#define LOST_MAX	20	/* items that are named */
#define LOST_WORK	50000000U	/* comparisons that this may take */

/* Did this dequeue find nothing? */
static bool
is_empty(const struct linz_op *o)
{
	return o->f == LINZ_DEQUEUE && !o->optional && o->item == OP_NIL;
}

/* What was there when a drain had taken all, and never came out. */
static int
find_untaken(struct classify *c, const struct linz_op *empty)
{
	const struct linz_prob *p = c->p;

	if (op_fn(c->h->values, c->h->ops[empty->src].f) != OP_DRAIN)
		return 0;
	for (size_t i = 0; i < c->cnt; i++) {
		const struct linz_op *w = &c->w[i];
		bool taken = w->f != LINZ_ENQUEUE || w->optional ||
		    !before(w, empty);

		for (size_t j = 0; j < p->cnt && !taken; j++)
			taken = p->ops[j].f == LINZ_DEQUEUE &&
			    (p->ops[j].optional || p->ops[j].item == w->item);
		if (taken)
			continue;
		c->r->anomaly = LINZ_LOST_ITEM;
		return say(c, w, " ended before the next began") == -1 ||
		    say(c, empty, " took all there was, but nobody ever got "
		    "this item") == -1 ? -1 : 1;
	}
	return 0;
}

int
classify_queue(struct classify *c)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < c->cnt; i++)
		if (observes(&c->w[i]))
			rc = classify_from_nowhere(c, &c->w[i], c->w[i].item);
	for (size_t i = 0; rc == 0 && i < c->cnt; i++)
		for (size_t j = 0; rc == 0 && j < i; j++) {
			size_t writers = 0;

			if (!observes(&c->w[i]) || !observes(&c->w[j]) ||
			    c->w[i].item != c->w[j].item ||
			    c->p->model == LINZ_AT_LEAST_ONCE)
				continue;
			for (size_t k = 0; k < c->p->cnt; k++)
				writers += writes(&c->p->ops[k], c->w[i].key,
				    c->w[i].item);
			if (writers != 1)
				continue;
			c->r->anomaly = LINZ_DUPLICATE;
			rc = say(c, &c->w[j], " took an item enqueued only "
			    "once") == -1 || say(c, &c->w[i],
			    " took it, too") == -1 ? -1 : 1;
		}
	for (size_t i = 0; rc == 0 && i < c->cnt; i++)
		if (is_empty(&c->w[i]))
			rc = find_untaken(c, &c->w[i]);
	for (size_t i = 0; rc == 0 && i < c->cnt; i++)
		if (is_empty(&c->w[i])) {
			c->r->anomaly = LINZ_WRONG_EMPTY;
			rc = say(c, &c->w[i], " found nothing, but at no time "
			    "while it ran can the queue have been empty") ==
			    -1 ? -1 : 1;
		}
	if (rc != 0 || (c->p->model != LINZ_FIFO && c->p->model != LINZ_STACK))
		return rc;
	c->r->anomaly = LINZ_ORDER;
	for (size_t i = 0; i < c->cnt; i++)
		if (say(c, &c->w[i], "") == -1)
			return -1;
	return buf_put_str(&c->r->words, c->p->model == LINZ_FIFO ?
	    "Items must leave in the order in which they came.\n" :
	    "The item that came last must leave first.\n") == -1 ? -1 : 1;
}

static bool
holds(const struct op_values *v, uint32_t list, uint32_t value)
{
	size_t cnt;
	const uint32_t *items = op_items(v, list, &cnt);

	for (size_t i = 0; i < cnt; i++)
		if (items[i] == value)
			return true;
	return false;
}

/* Neither holds all of the other (set), or neither begins the other (log). */
static bool
diverge(const struct classify *c, uint32_t a, uint32_t b)
{
	const struct op_values *v = c->p->v;
	size_t na, nb;
	const uint32_t *la = op_items(v, a, &na), *lb = op_items(v, b, &nb);

	if (na > nb)
		return diverge(c, b, a);
	for (size_t i = 0; i < na; i++)
		if (c->p->model == LINZ_LOG ? la[i] != lb[i] :
		    !holds(v, b, la[i]))
			return true;
	return false;
}

/* May the element have been removed after w added it, before the read? */
static bool
removed(const struct classify *c, const struct linz_op *w,
    const struct linz_op *read)
{
	for (size_t i = 0; i < c->p->cnt; i++) {
		const struct linz_op *o = &c->p->ops[i];

		if (o->f == LINZ_REMOVE && o->key == w->key &&
		    o->item == w->item && !before(o, w) && !before(read, o))
			return true;
	}
	return false;
}

/* What the operations of a problem do with one value. */
struct item_use {
	bool is_read, is_removed;
};

/* Returns a malloc'd array by value id, or NULL. */
static struct item_use *
find_item_uses(const struct linz_prob *p, const struct linz_op *read)
{
	struct item_use *uses = calloc(op_values_count(p->v), sizeof(*uses));

	if (uses == NULL)
		return NULL;
	for (size_t i = 0; i < p->cnt; i++) {
		const struct linz_op *o = &p->ops[i];
		const uint32_t *items;
		size_t cnt;

		if (o->f == LINZ_REMOVE)
			uses[o->item].is_removed = true;
		if (o->f != read->f)
			continue;
		items = op_items(p->v, o->list, &cnt);
		for (size_t j = 0; j < cnt; j++)
			uses[items[j]].is_read = true;
	}
	return uses;
}

/* All that this read should show and no read does, if there is more than one. */
static int
say_lost(struct classify *c, const struct linz_op *read)
{
	const struct linz_prob *p = c->p;
	struct buf *b = &c->r->words, all = { 0 };
	struct item_use *uses;
	size_t lost = 0, len;
	int rc = 0;

	(void)op_items(p->v, read->list, &len);
	if (p->cnt * (len + 1) > LOST_WORK)
		return 0;
	uses = find_item_uses(p, read);
	if (uses == NULL)
		return -1;
	for (size_t i = 0; i < p->cnt && rc == 0; i++) {
		const struct linz_op *w = &p->ops[i];

		if (w->f == read->f || w->f == LINZ_REMOVE || w->optional ||
		    !before(w, read) || uses[w->item].is_read)
			continue;
		if (uses[w->item].is_removed && removed(c, w, read))
			continue;
		lost++;
		if (lost > LOST_MAX)
			continue;
		if (lost > 1)
			rc = buf_put_str(&all, ", ");
		if (rc == 0)
			rc = op_print(p->v, w->item, 30, &all);
	}
	if (rc == 0 && lost > 1)
		rc = buf_printf(b, "%zu acknowledged items are lost: %.*s%s\n",
		    lost, (int)all.len, all.data, lost > LOST_MAX ? ", ..." :
		    "");
	buf_release(&all);
	free(uses);
	return rc;
}

/* A read of everything without what was added before it began. */
static int
find_missing(struct classify *c, const struct linz_op *read)
{
	for (size_t i = 0; i < c->cnt &&
	    (read->f != LINZ_LOG_READ || read->start_offset == 0); i++) {
		const struct linz_op *w = &c->w[i];
		bool ever = false;

		if ((w->f != LINZ_ADD && w->f != LINZ_LOG_APPEND) ||
		    w->optional || w->key != read->key || !before(w, read) ||
		    holds(c->p->v, read->list, w->item) || removed(c, w, read))
			continue;
		for (size_t k = 0; k < c->p->cnt && !ever; k++) {
			const struct linz_op *o = &c->p->ops[k];

			ever = o->f == read->f &&
			    holds(c->p->v, o->list, w->item);
		}
		if (linz_focus(c->p, read, w->item, &c->r->focus) == -1)
			return -1;
		c->r->anomaly = ever ? LINZ_STALE_READ : LINZ_LOST_ITEM;
		return say(c, w, " ended before the next began") == -1 ||
		    say(c, read, ever ? " does not show it" :
		    " does not show it, and no other read does") == -1 ||
		    (!ever && say_lost(c, read) == -1) ? -1 : 1;
	}
	return 0;
}

/* An item of this read that nobody had added. */
static int
find_invented(struct classify *c, const struct linz_op *read)
{
	size_t cnt;
	const uint32_t *items = op_items(c->p->v, read->list, &cnt);

	for (size_t i = 0; i < cnt; i++) {
		int rc;

		c->r->focus = (struct op_focus){ read->src, read->list, i };
		rc = classify_from_nowhere(c, read, items[i]);
		if (rc != 0)
			return rc;
	}
	c->r->focus = (struct op_focus){ 0 };
	return 0;
}

int
classify_list(struct classify *c)
{
	const struct linz_op *reads[2] = { NULL, NULL };
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < c->cnt; i++) {
		const struct linz_op *o = &c->w[i];

		if ((o->f != LINZ_SET_READ && o->f != LINZ_LOG_READ) ||
		    o->start_offset > 0)
			continue;
		rc = find_invented(c, o);
		if (reads[0] == NULL)
			reads[0] = o;
		else if (reads[1] == NULL &&
		    diverge(c, reads[0]->list, o->list))
			reads[1] = o;
	}
	for (size_t i = 0; rc == 0 && i < c->cnt; i++)
		if (c->w[i].f == LINZ_SET_READ || c->w[i].f == LINZ_LOG_READ)
			rc = find_missing(c, &c->w[i]);
	if (rc == 0 && reads[1] != NULL) {
		c->r->anomaly = LINZ_DIVERGED;
		return say(c, reads[0], "") == -1 || say(c, reads[1],
		    " cannot both have been seen, in either order") == -1 ?
		    -1 : 1;
	}
	return rc;
}
