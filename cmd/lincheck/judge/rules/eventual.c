/*
 * eventual: did a set or a counter converge?  delivery.c judges queues.
 *
 * Only final reads count.  An update that ended before such a read began must
 * show in it; an indeterminate or concurrent one may.  Replicated sets differ in
 * whether an add or a remove wins, so the final reads need only agree on an
 * element that somebody removed.
 */

#include <errno.h>
#include <stdlib.h>

#include "cmd/lincheck/judge/order/model/bind.h"
#include "cmd/lincheck/judge/order/model/focus.h"
#include "delivery.h"
#include "rules.h"

#define RANGES_MAX	4096		/* of the sums that a counter may have */

struct element {			/* zeroed: never added */
	const struct linz_op *known;	/* first add or final read to end */
	const struct linz_op *in, *out;	/* last final read with it, without */
	const struct linz_op *missed;	/* a final read that should have it */
	bool added, acknowledged, removed, unsettled, repeated, counted;
};

struct range {
	int64_t from, to;
};

struct eventual {
	const struct op_history *h;
	const struct linz_conf *conf;
	struct finding *f;
	const struct linz_op *from, *to;	/* of the key in hand */
	bool *final;			/* by index into the history */
	uint32_t *client;		/* by value id: last key it read, + 1 */
	struct element *elements;	/* by value id */
	struct range *sums;
};

static bool
is_read(const struct linz_op *o)
{
	return o->f == LINZ_SET_READ || o->f == LINZ_COUNT_READ;
}

static bool
is_read_under_load(const struct op_history *h, const struct linz_op *read)
{
	return h->final_from != 0 && h->ops[read->src].call < h->final_from;
}

/* Mark the final reads of the key; returns the first, or NULL. */
static const struct linz_op *
mark_final(struct eventual *x, bool marked)
{
	const struct linz_op *o, *first = NULL;
	int64_t quiet = INT64_MIN;

	for (o = x->from; o < x->to; o++)
		if (!is_read(o) && (o->optional ? o->call : o->ret) > quiet)
			quiet = o->optional ? o->call : o->ret;
	while (o > x->from) {
		if (!is_read(--o) || is_read_under_load(x->h, o))
			continue;
		x->final[o->src] = marked ? x->h->ops[o->src].final :
		    o->call > quiet && x->client[o->proc] != o->key + 1;
		x->client[o->proc] = o->key + 1;
		if (x->final[o->src])
			first = o;
	}
	return first;
}

/* A read of a set is quoted where it has or lacks the item. */
static void
show_witness(struct eventual *x, const struct linz_op *o, uint32_t item)
{
	const struct linz_prob of_key = { .v = x->h->values, .ops = x->from,
	    .cnt = (size_t)(x->to - x->from) };

	if (o->f == LINZ_SET_READ &&
	    linz_focus(&of_key, o, item, &x->f->focus) == -1)
		x->f->out_of_memory = true;
	finding_show(x->f, o->src);
}

static void
convict(struct eventual *x, const char *anomaly, const struct linz_op *read,
    const struct linz_op *other, uint32_t item)
{
	x->f->verdict = FINDING_NO;
	x->f->anomaly = anomaly;
	show_witness(x, read, item);
	if (other != NULL)
		show_witness(x, other, item);
}

/* Note the elements that a final read has. */
static void
check_present(struct eventual *x, const struct linz_op *read)
{
	struct finding *f = x->f;
	size_t cnt;
	const uint32_t *items = op_items(x->h->values, read->list, &cnt);

	for (size_t i = 0; i < cnt; i++) {
		struct element *e = &x->elements[items[i]];

		if (!e->added && e->in == NULL)
			f->items.invented++;
		if (!e->added && f->verdict != FINDING_NO) {
			convict(x, "read of a value nobody wrote", read, NULL,
			    items[i]);
			finding_say(f, &f->words, "the final read %s has %s, "
			    "which nobody added, or only in a failed add\n",
			    finding_name(f, 0).s, finding_value(f, items[i]).s);
		}
		if (e->in == read && !e->repeated) {
			e->repeated = true;
			f->items.repeated++;
		}
		e->in = read;
		if (e->added && read->ret < e->known->ret)
			e->known = read;
	}
}

/* Note the elements that the same read lacks. */
static void
check_absent(struct eventual *x, const struct linz_op *read)
{
	struct finding *f = x->f;

	for (const struct linz_op *o = x->from; o < x->to; o++) {
		struct element *e = &x->elements[o->item];

		if (o->f != LINZ_ADD)
			continue;
		if (e->in != read)
			e->out = read;
		if (!e->removed && e->in != read && e->known->ret < read->call)
			e->missed = read;
		if (f->verdict == FINDING_NO)
			continue;
		if (e->missed != NULL)
			convict(x, "lost item", read, e->known, o->item);
		else if (!e->unsettled && e->in != NULL && e->out != NULL)
			convict(x, "reads that diverge", e->out, e->in,
			    o->item);
		else
			continue;
		finding_say(f, &f->words, "the final read %s lacks %s's %s\n",
		    finding_name(f, 0).s, finding_name(f, 1).s,
		    finding_value(f, o->item).s);
	}
}

static void
count_missed(struct eventual *x)
{
	struct finding_items *counts = &x->f->items;

	for (const struct linz_op *o = x->from; o < x->to; o++) {
		struct element *e = &x->elements[o->item];

		if (o->f != LINZ_ADD)
			continue;
		if (e->missed != NULL && e->in == NULL && !o->optional)
			counts->is_lost[o->src] = true;
		if (e->counted)
			continue;
		e->counted = true;
		if (e->acknowledged)
			counts->acknowledged++;
		if (e->missed != NULL && e->in == NULL)
			counts->lost++;
		else if (e->missed != NULL)
			counts->diverged++;
	}
}

/* The next key may use the same elements. */
static void
forget_elements(struct eventual *x)
{
	for (const struct linz_op *o = x->from; o < x->to; o++) {
		const uint32_t *items = &o->item;
		size_t cnt = 1;

		if (x->final[o->src])
			items = op_items(x->h->values, o->list, &cnt);
		for (size_t i = 0; i < cnt; i++)
			x->elements[items[i]] = (struct element){ 0 };
	}
}

static void
check_set(struct eventual *x, const struct linz_op *first)
{
	const struct linz_op *o;

	for (o = x->from; o < x->to; o++) {
		struct element *e = &x->elements[o->item];

		if (is_read(o))
			continue;
		e->unsettled |= o->ret >= first->call;
		if (o->f == LINZ_REMOVE) {
			e->removed = true;
			continue;
		}
		if (!e->added || o->ret < e->known->ret)
			e->known = o;
		e->added = true;
		e->acknowledged |= !o->optional;
	}
	for (o = first; o < x->to; o++) {
		if (!x->final[o->src])
			continue;
		check_present(x, o);
		check_absent(x, o);
	}
	count_missed(x);
	forget_elements(x);
}

static int
by_from(const void *a, const void *b)
{
	const struct range *x = a, *y = b;

	return x->from < y->from ? -1 : x->from > y->from;
}

/* Add n to all sums, surely or perhaps: the new count, or 0 beyond the limits. */
static size_t
add_to_sums(struct range *r, size_t cnt, int64_t n, bool surely)
{
	struct range *moved = surely ? r : r + cnt;
	size_t last = 0;

	for (size_t i = 0; i < cnt; i++)
		if (__builtin_add_overflow(r[i].from, n, &moved[i].from) ||
		    __builtin_add_overflow(r[i].to, n, &moved[i].to))
			return 0;
	if (surely)
		return cnt;
	qsort(r, 2 * cnt, sizeof(*r), by_from);
	for (size_t i = 1; i < 2 * cnt; i++)
		if (r[i].from > r[last].to && r[i].from - 1 > r[last].to)
			r[++last] = r[i];
		else if (r[i].to > r[last].to)
			r[last].to = r[i].to;
	return last < RANGES_MAX ? last + 1 : 0;
}

static void
check_count(struct eventual *x, const struct linz_op *read)
{
	int64_t sure = 0, got = (int64_t)linz_number(read);
	size_t cnt = 1, open = 0;

	(void)linz_whole(x->h->values, x->conf->init, &sure);
	x->sums[0] = (struct range){ sure, sure };
	for (const struct linz_op *o = x->from; o < x->to && cnt > 0; o++) {
		int64_t n = (int64_t)linz_number(o);

		if (is_read(o) || o->call > read->ret)
			continue;
		cnt = add_to_sums(x->sums, cnt, n, o->ret < read->call);
		if (o->ret >= read->call)
			open++;
		else if (cnt > 0)
			sure += n;
	}
	if (cnt == 0 || x->conf->init_unknown) {
		x->f->reason = "the counter may have too many different sums";
		return;
	}
	for (size_t i = 0; i < cnt; i++)
		if (x->sums[i].from <= got && got <= x->sums[i].to)
			return;
	convict(x, "wrong sum", read, NULL, OP_NIL);
	finding_say(x->f, &x->f->words, "the final read %s returned %jd, but "
	    "the acknowledged adds give %jd\n%s", finding_name(x->f, 0).s,
	    (intmax_t)got, (intmax_t)sure,
	    open == 0 ? "" : "No choice of the indeterminate or concurrent "
	    "adds makes up the difference.\n");
}

static void
check_keys(struct eventual *x, const struct linz_bound *b)
{
	const struct linz_op *end = b->ops + b->cnt, *o;
	struct finding *f = x->f;
	bool marked = false;

	for (size_t i = 0; i < x->h->cnt; i++)
		marked |= x->h->ops[i].final;
	x->to = b->ops;
	do {
		for (x->from = x->to;
		    x->to < end && x->to->key == x->from->key;)
			x->to++;
		o = mark_final(x, marked);
		f->items.incomplete |= o == NULL;
		if (o == NULL)
			f->reason = "no final read: read every key once more "
			    "after all adds have ended";
		else if (b->model == LINZ_SET)
			check_set(x, o);
		else
			for (; o < x->to && f->verdict != FINDING_NO; o++)
				if (x->final[o->src])
					check_count(x, o);
	} while (x->to < end);
}

bool
rules_counts_items(enum linz_model model)
{
	return model == LINZ_SET || linz_is_queue(model);
}

static int
judge(struct op_history *h, const struct linz_conf *conf, struct finding *f,
    enum linz_model *other)
{
	struct eventual x = { .h = h, .conf = conf, .f = f };
	struct linz_result r = { 0 };
	struct linz_bound b;
	int rc = linz_bind(h, conf, &b, &r);
	size_t values = op_values_count(h->values);

	*f = (struct finding){ .h = h, .model = linz_model_name(b.model),
	    .ops = b.cnt, .keys = b.keys.cnt, .words = r.words };
	*other = b.other;
	if (rc == -1 && errno == EBADMSG && buf_put_byte(&f->words, 0) == 0)
		rc = finding_refuse(f, r.bad_op, (const char *)f->words.data);
	if (rc == 0 && rules_counts_items(b.model)) {
		f->items.is_lost = calloc(h->cnt + 1, sizeof(bool));
		if (f->items.is_lost == NULL)
			rc = -1;
	}
	if (rc == 0 && linz_is_queue(b.model)) {
		rc = delivery_check(&b, f);
	} else if (rc == 0 && b.model != LINZ_SET && b.model != LINZ_COUNTER) {
		f->reason = "the level is defined for queues, sets and "
		    "counters only";
	} else if (rc == 0) {
		x.final = calloc(h->cnt + 1, sizeof(*x.final));
		x.client = calloc(values, sizeof(*x.client));
		x.elements = calloc(values, sizeof(*x.elements));
		x.sums = calloc(RANGES_MAX, 2 * sizeof(*x.sums));
		if (x.final == NULL || x.client == NULL || x.elements == NULL ||
		    x.sums == NULL)
			rc = -1;
		else
			check_keys(&x, &b);
	}
	if (f->verdict != FINDING_NO && f->reason == NULL)
		f->verdict = FINDING_YES;
	free(x.final);
	free(x.client);
	free(x.elements);
	free(x.sums);
	linz_bound_release(&b);
	return rc == -1 ? -1 : finding_status(f);
}

/* As in linz_judge(), a no counts only if every model that fits agrees. */
int
rules_eventual(struct op_history *h, const struct linz_conf *conf,
    struct finding *f)
{
	struct linz_conf again = *conf;
	struct finding second;
	enum linz_model third;
	int rc = judge(h, conf, f, &again.model);

	if (rc == -1 || f->verdict != FINDING_NO || again.model == LINZ_AUTO)
		return rc;
	rc = judge(h, &again, &second, &third);
	if (rc == 0 && second.verdict != FINDING_NO) {
		f->verdict = FINDING_UNKNOWN;
		f->reason = "the history fits two models, and their verdicts "
		    "differ: name one with -m set or -m counter";
	}
	finding_release(&second);
	return rc == -1 && errno != EBADMSG ? -1 : 0;
}
