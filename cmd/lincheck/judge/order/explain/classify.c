/*
 * classify: name the anomaly, and describe the operations that show it.
 *
 * The window already proves that there is no order.  Here it is only compared
 * with the well-known anomalies.  Of a large window, the last WINDOW_MAX
 * operations are compared.
 */

#include "classify.h"

#define WINDOW_MAX	64
#define HOLDERS_MAX	64	/* acquires looked at for one that still holds */

/* Was the value surely overwritten by w before o began? */
static bool
is_stale(const struct classify *c, const struct linz_op *o,
    const struct linz_op *w, const struct linz_op **source)
{
	*source = NULL;
	if (!before(w, o) || w->key != o->key || writes(w, o->key, o->expected))
		return false;
	for (size_t i = 0; i < c->p->cnt; i++) {
		const struct linz_op *s = &c->p->ops[i];

		if (!writes(s, o->key, o->expected) || s->call > o->ret)
			continue;
		if (!before(s, w))
			return false;
		*source = s;
	}
	return *source != NULL || o->expected == c->p->init;
}

static int
find_stale(struct classify *c)
{
	const struct linz_op *source;

	for (size_t i = 0; i < c->cnt; i++) {
		const struct linz_op *o = &c->w[i];

		if (!observes(o) || o->f == LINZ_DEQUEUE)
			continue;
		for (size_t j = 0; j < c->cnt; j++) {
			const struct linz_op *w = &c->w[j];

			if (w->optional || (w->f != LINZ_WRITE &&
			    w->f != LINZ_CAS) || !is_stale(c, o, w, &source))
				continue;
			c->r->anomaly = o->f == LINZ_CAS ? LINZ_LOST_UPDATE :
			    LINZ_STALE_READ;
			if (source != NULL && say(c, source,
			    " ended before the next began") == -1)
				return -1;
			if (say(c, w, " overwrote it and ended before the "
			    "next began") == -1 ||
			    say(c, o, " still saw the old value") == -1)
				return -1;
			return 1;
		}
	}
	return 0;
}

static int
find_lost_update(struct classify *c)
{
	for (size_t i = 0; i < c->cnt; i++)
		for (size_t j = 0; j < i; j++) {
			const struct linz_op *a = &c->w[j], *b = &c->w[i];
			size_t writers = a->expected == c->p->init;

			if (a->f != LINZ_CAS || b->f != LINZ_CAS ||
			    a->optional || b->optional ||
			    a->expected != b->expected || a->key != b->key)
				continue;
			for (size_t k = 0; k < c->p->cnt; k++)
				writers +=
				    writes(&c->p->ops[k], a->key, a->expected);
			if (writers != 1)
				continue;
			c->r->anomaly = LINZ_LOST_UPDATE;
			if (say(c, a, " replaced a value written only once") ==
			    -1 || say(c, b, " replaced the same value") == -1)
				return -1;
			return 1;
		}
	return 0;
}

/*
 * In a window without anything to spare, two reads one after the other that
 * are all that asks for a value: each could be, but not both.
 */
static int
find_inversion(struct classify *c)
{
	const struct linz_op *first = NULL, *second = NULL;

	for (size_t i = 0; i < c->cnt; i++) {
		if (!observes(&c->w[i]))
			continue;
		if (second != NULL || c->w[i].f != LINZ_READ)
			return 0;
		second = first == NULL ? NULL : &c->w[i];
		first = first == NULL ? &c->w[i] : first;
	}
	if (second == NULL || !c->r->window_least ||
	    first->value == second->value || first->key != second->key ||
	    !before(first, second))
		return 0;
	c->r->anomaly = LINZ_INVERSION;
	if (say(c, first, " saw one value and ended before the next began") ==
	    -1 || say(c, second, " saw another, which cannot be newer") == -1)
		return -1;
	return 1;
}

/* Was this value written at most once, by anybody? */
static bool
written_once(const struct classify *c, const struct linz_op *read)
{
	size_t writers = read->value == c->p->init;

	for (size_t i = 0; i < c->p->cnt; i++)
		writers += writes(&c->p->ops[i], read->key, read->value);
	return writers <= 1;
}

/* Of three reads, one after the other, the last sees the value of the first. */
static int
find_return(struct classify *c)
{
	for (size_t i = 0; i < c->cnt; i++) {
		const struct linz_op *a = &c->w[i], *b = NULL;

		for (size_t j = i + 1; j < c->cnt; j++) {
			const struct linz_op *o = &c->w[j];

			if (a->f != LINZ_READ || a->optional ||
			    o->f != LINZ_READ || o->optional ||
			    a->key != o->key)
				continue;
			if (b == NULL && o->value != a->value && before(a, o))
				b = o;
			if (b == NULL || o->value != a->value ||
			    !before(b, o) || !written_once(c, a))
				continue;
			c->r->anomaly = LINZ_INVERSION;
			return say(c, a, " saw a value written only once") ==
			    -1 || say(c, b, " saw another after that") == -1 ||
			    say(c, o, " saw the first one again") == -1 ?
			    -1 : 1;
		}
	}
	return 0;
}

/* When the last write of this value ended. */
static int64_t
last_written(const struct classify *c, const struct linz_op *read)
{
	int64_t last = INT64_MIN;

	for (size_t i = 0; i < c->p->cnt; i++)
		if (c->p->ops[i].ret > last &&
		    writes(&c->p->ops[i], read->key, read->value))
			last = c->p->ops[i].ret;
	return last;
}

/* Two values, both written before either read began: one read is stale. */
static int
find_torn(struct classify *c)
{
	int64_t last[WINDOW_MAX], begin;

	for (size_t i = 0; i < c->cnt; i++) {
		const struct linz_op *b = &c->w[i];

		if (b->optional || b->f != LINZ_READ)
			continue;
		last[i] = last_written(c, b);
		for (size_t j = 0; j < i; j++) {
			const struct linz_op *a = &c->w[j];

			if (a->optional || a->f != LINZ_READ ||
			    a->value == b->value || a->key != b->key)
				continue;
			begin = a->call < b->call ? a->call : b->call;
			/* One after the other, they are an inversion. */
			if (last[i] >= begin || last[j] >= begin ||
			    (before(a, b) && !c->r->cropped))
				continue;
			c->r->anomaly = LINZ_STALE_READ;
			return say(c, a, " saw one value") == -1 || say(c, b,
			    " saw another, but while they ran nobody wrote "
			    "either: one is stale") == -1 ? -1 : 1;
		}
	}
	return 0;
}

static int
classify_register(struct classify *c)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < c->cnt; i++)
		if (observes(&c->w[i]) && c->w[i].expected != c->p->init)
			rc = classify_from_nowhere(c, &c->w[i],
			    c->w[i].expected);
	if (rc == 0)
		rc = find_stale(c);
	if (rc == 0)
		rc = find_lost_update(c);
	if (rc == 0)
		rc = find_torn(c);
	if (rc == 0)
		rc = find_inversion(c);
	if (rc == 0)
		rc = find_return(c);
	return rc;
}

/* Can b be given the lock after a had it?  Only if a's holder let go. */
static bool
may_follow(const struct linz_prob *p, const struct linz_op *a,
    const struct linz_op *b)
{
	if (before(b, a))
		return false;
	for (size_t i = 0; i < p->cnt; i++)
		if (p->ops[i].expected == a->new_value &&
		    p->ops[i].new_value == 0 && !before(&p->ops[i], a) &&
		    !before(b, &p->ops[i]))
			return true;
	return false;
}

const struct linz_op *
linz_holder(const struct linz_prob *p, const struct linz_op *given)
{
	int tries = 0;

	for (size_t i = p->cnt; i-- > 0 && tries < HOLDERS_MAX;) {
		const struct linz_op *o = &p->ops[i];

		if (o->optional || o->expected != 0 || o->src == given->src ||
		    o->call > given->ret)
			continue;
		tries++;
		if (!may_follow(p, o, given) && !may_follow(p, given, o))
			return o;
	}
	return NULL;
}

const struct linz_op *
linz_surplus(const struct linz_prob *p, const struct linz_op *given,
    size_t *acquires, size_t *releases)
{
	const struct linz_op *last = NULL;

	*acquires = *releases = 0;
	for (const struct linz_op *o = p->ops; o < p->ops + p->cnt; o++) {
		*releases += o->expected != 0 && o->call <= given->ret;
		if (o->expected != 0 || o->ret > given->ret)
			continue;
		++*acquires;
		if (o->src != given->src &&
		    (last == NULL || o->ret > last->ret))
			last = o;
	}
	return *acquires >= *releases + 2 ? last : NULL;
}

static int
classify_lock(struct classify *c)
{
	const struct linz_op *bad = NULL, *other;
	size_t acquires, releases;

	for (size_t i = 0; i < c->cnt; i++)
		if (c->w[i].src == c->r->culprit)
			bad = &c->w[i];
	if (bad == NULL)
		return 0;
	c->r->anomaly = bad->expected == 0 ? LINZ_TWO_HOLDERS : LINZ_NOT_HELD;
	if (bad->expected != 0)
		return say(c, bad, " released it, but cannot have held it "
		    "then") == -1 ? -1 : 1;
	other = linz_holder(c->p, bad);
	if (other == NULL &&
	    linz_surplus(c->p, bad, &acquires, &releases) != NULL)
		return say(c, bad, " was given it") == -1 ||
		    buf_printf(&c->r->words, "by then %zu acquires had ended, "
		    "but only %zu releases had begun: the last two acquires "
		    "are left over\n", acquires, releases) == -1 ? -1 : 1;
	if (other == NULL)
		return say(c, bad, " was given it, but there are too few "
		    "releases before") == -1 ? -1 : 1;
	return say(c, other, " had the lock") == -1 || say(c, bad, " was given "
	    "it, but nobody can have released it before") == -1 ? -1 : 1;
}

static int
classify(struct classify *c)
{
	switch (c->p->model) {
	case LINZ_LOCK:
	case LINZ_MUTEX:
		return classify_lock(c);
	case LINZ_FIFO:
	case LINZ_STACK:
	case LINZ_UNORDERED:
	case LINZ_AT_LEAST_ONCE:
		return classify_queue(c);
	case LINZ_SET:
	case LINZ_LOG:
		return classify_list(c);
	case LINZ_MULTI_REGISTER:
	case LINZ_COUNTER:
		return 0;
	case LINZ_AUTO:
	case LINZ_REGISTER:
	case LINZ_CAS_REGISTER:
	case LINZ_KV:
		break;
	}
	for (size_t i = 0; i < c->p->cnt; i++)
		if (c->p->ops[i].f == LINZ_APPEND)
			return classify_text(c);
	return classify_register(c);
}

int
linz_classify(const struct linz_prob *p, const struct op_history *h,
    const struct linz_op *ops, size_t cnt, enum linz_level level,
    struct linz_result *r)
{
	size_t tail = cnt > WINDOW_MAX ? WINDOW_MAX : cnt;
	struct classify c = { .p = p, .h = h, .w = ops + (cnt - tail),
	    .cnt = tail, .r = r };
	int rc = linz_sources_of(&c.sources, p);

	if (rc == 0)
		rc = classify(&c);
	linz_sources_release(&c.sources);
	if (rc != 0)
		return rc == -1 ? -1 : 0;
	return buf_printf(&r->words, "No order of these %zu operations "
	    "explains what each returned%s.\n", cnt,
	    level == LINZ_SEQUENTIAL ? ", even if only the order of each "
	    "process counts" : "");
}
