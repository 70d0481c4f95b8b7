/*
 * anomalies: find stale reads, and writes that lost to others, by the times and
 * stamps of the operations.
 *
 * Each written value is unique, so a read names the write that it saw.
 */

#include <err.h>
#include <stdlib.h>

#include "judge.h"
#include "window.h"
#include "lib/base/exits.h"

struct question {			/* about the writes of one key */
	const struct recording *r;
	uint8_t key;
	bool strong;			/* only what is strong counts */
	struct window_write *writes;	/* room for all records */
	struct window *windows;
	size_t writes_cnt, windows_cnt;
};

static void
init(struct question *q, const struct recording *r)
{
	*q = (struct question){ .r = r };
	q->writes = calloc(r->recs_cnt + 1, sizeof(*q->writes));
	q->windows = calloc(r->recs_cnt + 1, sizeof(*q->windows));
	if (q->writes == NULL || q->windows == NULL)
		err(EX_OSERR, NULL);
}

static void
release(struct question *q)
{
	free(q->writes);
	free(q->windows);
}

/* Make another question of it; the records of this key answer it. */
static void
ask(struct question *q, size_t key, bool strong)
{
	q->key = (uint8_t)key;
	q->strong = strong;
	q->writes_cnt = q->windows_cnt = 0;
}

static bool
is_write(const struct question *q, const struct rec *c)
{
	return c->put && c->key == q->key &&
	    (!q->strong || c->level == REGWIRE_STRONG);
}

static void
add_write(struct question *q, const struct rec *c, int64_t a, int64_t b)
{
	q->writes[q->writes_cnt++] = (struct window_write){ a, b, c->stamp };
}

static void
add_window(struct question *q, size_t id, int64_t above, int64_t below)
{
	q->windows[q->windows_cnt++] = (struct window){ .above = above,
	    .below = below, .id = id };
}

static void
answer(struct question *q)
{
	if (window_answer(q->writes, q->writes_cnt, q->windows,
	    q->windows_cnt) == -1)
		err(EX_OSERR, NULL);
}

/* --- stale reads --------------------------------------------------------- */

/*
 * Ask for what began after the value was known, and was acknowledged before the
 * read began.  A write in doubt is known only once it has been read.
 * known: since when, for each value.  Reads come in the order of their start.
 */
static void
ask_read(struct question *q, size_t i, int64_t *known)
{
	const struct rec *c = &q->r->recs[i];

	add_window(q, i, known[c->value], c->start);
	if (c->end < known[c->value])
		known[c->value] = c->end;
}

void
judge_stale(const struct recording *r, int64_t *age, unsigned int *behind)
{
	int64_t *known = calloc(r->recs_cnt + 1, sizeof(*known));
	struct question q;

	if (known == NULL)
		err(EX_OSERR, NULL);
	known[0] = INT64_MIN;		/* no value: every write is newer */
	init(&q, r);
	for (size_t i = 0; i < r->recs_cnt; i++) {
		age[i] = 0;
		behind[i] = 0;
	}
	/* Strong reads owe nothing to eventual writes. */
	for (size_t k = 0; k < 2 * r->keys_cnt; k++) {
		ask(&q, k / 2, k % 2 != 0);
		for (size_t i = 0; i < r->recs_cnt; i++) {
			const struct rec *c = &r->recs[i];

			known[i + 1] = NEVER;
			if (is_write(&q, c) && rec_answered(c)) {
				add_write(&q, c, c->start, c->end);
				known[i + 1] = c->end;
			}
		}
		for (size_t i = 0; i < r->recs_cnt; i++) {
			const struct rec *c = &r->recs[i];

			if (c->key == q.key && rec_is_read(r, c) &&
			    (c->level == REGWIRE_STRONG) == q.strong)
				ask_read(&q, i, known);
		}
		answer(&q);
		for (size_t i = 0; i < q.windows_cnt; i++) {
			const struct window *w = &q.windows[i];

			behind[w->id] = w->cnt;
			if (w->cnt > 0)
				age[w->id] = r->recs[w->id].start - w->least;
		}
	}
	release(&q);
	free(known);
}

/* --- writes that lost ---------------------------------------------------- */

static void
mark(struct question *q, bool *marks)
{
	answer(q);
	for (size_t i = 0; i < q->windows_cnt; i++) {
		const struct window *w = &q->windows[i];

		marks[w->id] = stamp_cmp(&w->newest,
		    &q->r->recs[w->id].stamp) > 0;
	}
}

void
judge_losers(const struct recording *r, bool *overlapped, bool *overtaken)
{
	struct question q;

	init(&q, r);
	for (size_t k = 0; k < r->keys_cnt; k++) {
		ask(&q, k, true);
		for (size_t i = 0; i < r->recs_cnt; i++) {
			const struct rec *c = &r->recs[i];

			if (is_write(&q, c) && c->done &&
			    c->outcome != ABD_REFUSED)
				add_write(&q, c, c->outcome == ABD_UNKNOWN ?
				    NEVER : c->end, c->start);
			if (c->put && c->key == k && rec_answered(c))
				add_window(&q, i, c->start, c->end);
		}
		mark(&q, overlapped);
		ask(&q, k, false);
		for (size_t i = 0; i < r->recs_cnt; i++) {
			const struct rec *c = &r->recs[i];

			if (!is_write(&q, c) || !rec_answered(c))
				continue;
			add_write(&q, c, 0, c->end);
			add_window(&q, i, INT64_MIN, c->start);
		}
		mark(&q, overtaken);
	}
	release(&q);
}

static int
by_key_and_stamp(const void *a, const void *b, void *recs)
{
	const struct rec *x = (struct rec *)recs + *(const size_t *)a;
	const struct rec *y = (struct rec *)recs + *(const size_t *)b;

	return x->key != y->key ? x->key - y->key :
	    stamp_cmp(&x->stamp, &y->stamp);
}

void
judge_undone(const struct recording *r, bool *undone)
{
	size_t *puts = calloc(r->recs_cnt + 1, sizeof(*puts)), cnt = 0;

	if (puts == NULL)
		err(EX_OSERR, NULL);
	for (size_t i = 0; i < r->recs_cnt; i++)
		if (r->recs[i].put && r->recs[i].outcome != ABD_REFUSED)
			puts[cnt++] = i;
	qsort_r(puts, cnt, sizeof(*puts), by_key_and_stamp, r->recs);
	for (size_t i = 0; i + 1 < cnt; i++) {
		const struct rec *next = &r->recs[puts[i + 1]];

		undone[puts[i]] = next->key == r->recs[puts[i]].key &&
		    next->level == REGWIRE_EVENTUAL;
	}
	free(puts);
}

static int
by_value(const void *a, const void *b)
{
	const int64_t *x = a, *y = b;

	return *x < *y ? -1 : *x > *y;
}

void
judge_sort(int64_t *v, size_t cnt)
{
	qsort(v, cnt, sizeof(*v), by_value);
}
