/* take: from what was pulled to a claim, and reading it. */

#include "verbs.h"

#include <sys/param.h>

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* --- a claim ------------------------------------------------------------- */

static int
by_number(const void *a, const void *b)
{
	const struct jet_got *x = a, *y = b;

	return x->r.seq < y->r.seq ? -1 : x->r.seq > y->r.seq;
}

/* The message becomes one of the claim, or dead if it has been tried too often. */
static int
claim_one(struct jet *q, const struct queue_take *how, struct queue_claim *c,
    struct jet_held *h)
{
	struct queue_extent e = { .seq = h->r.seq, .count = 1, .pos = (uintptr_t)h };
	int rc = how->at_most_once ? 0 : jet_overtook(q, &h->r);

	if (rc == 1) {
		jet_let_go(q, h);
		return 0;
	}
	if (rc == -1 || ((how->run || how->lease_ns > 0) && jet_read_tries(q, h) == -1))
		return -1;
	e.attempt = h->attempt;
	if (!how->run || how->tries == 0 || e.attempt <= how->tries) {
		c->extents[c->extents_cnt++] = e;
		c->messages++;
		return 0;
	}
	e.attempt--;
	rc = jet_decide(q, &e, 1, FATE(QUEUE_DIE, "tries"));
	if (rc == -1 && errno != ESTALE)
		return -1;
	if (rc == 0 && how->died != NULL)
		how->died(how->arg, e.seq, e.attempt);
	jet_forget_tries(q, h);
	jet_let_go(q, h);
	return 0;
}

static int
claim_all(struct jet *q, const struct queue_take *how, struct queue_claim *c)
{
	size_t cnt = MIN(q->stash_cnt, how->max_messages), i = 0;
	int rc = 0;

	qsort(q->stash, q->stash_cnt, sizeof(*q->stash), by_number);
	if ((c->extents = calloc(cnt + 1, sizeof(*c->extents))) == NULL)
		return -1;
	c->extents_cap = cnt;
	while (i < cnt && rc == 0) {
		struct jet_held *h = jet_hold(q, &q->stash[i]);

		i += h != NULL;
		rc = h == NULL ? -1 : claim_one(q, how, c, h);
	}
	q->stash_cnt -= i;
	memmove(q->stash, q->stash + i, q->stash_cnt * sizeof(*q->stash));
	return rc;
}

/*
 * Who takes a single message wants the oldest one, whatever its partition; the
 * server knows that one, unless somebody has it.
 */
static int
find_oldest(struct jet *q)
{
	struct jet_form f;
	unsigned int part;
	int rc;

	if ((rc = jet_get(q, q->first_seq, ">", &f)) != 1)
		return rc;
	part = jet_part_in(q, f.subject, NULL);
	for (unsigned int i = 0; i <= q->set.parts; i++)
		if (q->parts[i].last == 0)
			q->parts[i].last = i != part;
	return 0;
}

static int
prepare(struct jet *q, uint32_t group, const struct queue_take *how)
{
	if (jet_refresh(q) == -1)
		return -1;
	if (how->parts > q->set.parts)
		return queue_fail(ENOTSUP, "-p: there are only %" PRIu64
		    " partitions", q->set.parts);
	q->part = how->part;
	q->of = how->parts;
	if (q->group == group)
		return 0;
	if (jet_look_at_parts(q, group) == -1)
		return -1;
	return how->max_messages == 1 &&
	    jet_known(q) > q->parts[0].pending + q->parts[0].out ? find_oldest(q) : 0;
}

int
jet_take(struct queue *queue, uint32_t group, const struct queue_take *how,
    struct queue_claim *c, int64_t *again_ns)
{
	struct jet *q = jet_of(queue);
	int rc, errnum;

	*again_ns = 0;
	*c = (struct queue_claim){ .group = group, .holder_fd = -1,
	    .lock_fd = -1 };
	if (prepare(q, group, how) == -1)
		return -1;
	q->wants = true;
	if (q->set.paused) {
		jet_no_more(q);
		return 0;
	}
	atomic_store(&q->hungry, true);
	do {
		queue_claim_release(c);
		if (jet_gather(q, how) == -1)
			return -1;
		if (q->stash_cnt == 0)
			return 0;
		rc = claim_all(q, how, c);
	} while (rc == 0 && c->extents_cnt == 0);
	errnum = errno;
	jet_no_more(q);
	if (rc == -1)
		return fail_with(errnum);
	if (how->at_most_once)
		rc = jet_decide(q, c->extents, c->extents_cnt, FATE(QUEUE_ACK, NULL));
	else if (how->run)
		rc = jet_count(q, c->extents, c->extents_cnt, true);
	if (rc == 0 && how->lease_ns > 0)
		rc = jet_lease(q, c, how->lease_ns);
	return rc == 0 ? 1 : -1;
}

/* --- reading a claim ----------------------------------------------------- */

int
jet_claim_next(struct queue *queue, struct queue_claim *c,
    struct queue_message *m)
{
	struct jet_held *h;
	struct jet_form f;

	if (c->at == c->extents_cnt)
		return 0;
	h = held_of(&c->extents[c->at++]);
	f = (struct jet_form){ .subject = line_subject(h->m), .m = h->m,
	    .seq = h->r.seq, .ts_ns = h->r.ts_ns, .attempt = h->attempt };
	f.data = line_data(h->m, &f.len);
	jet_form_in(jet_of(queue), &f, m);
	return 1;
}
