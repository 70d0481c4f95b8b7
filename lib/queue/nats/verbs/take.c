/* take: from what was pulled to a claim, and reading it. */

#include "verbs.h"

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

static void
sort(struct jet_got *got, size_t cnt)
{
	for (size_t i = 1; i < cnt; i++)
		if (by_number(&got[i - 1], &got[i]) > 0) {
			qsort(got, cnt, sizeof(*got), by_number);
			return;
		}
}

/*
 * The message becomes one of the claim, or dead if it has been tried too often;
 * it is held in any case but that of -1 with ENOMEM.
 */
static int
claim_one(struct jet *q, const struct queue_take *how, struct queue_claim *c,
    const struct jet_got *got)
{
	const struct queue_fate dead = { .kind = QUEUE_DIE,
	    .reason = "tries" };
	struct jet_held *h;
	size_t at;
	int rc;

	if (jet_hold(q, got, &at) == -1) {
		int errnum = errno;

		jet_bounce(q, got->m);
		line_free(got->m);
		errno = errnum;
		return -1;
	}
	h = &q->held[at];
	if ((rc = how->at_most_once ? 0 : jet_overtook(q, &h->r)) == -1)
		return -1;
	if (rc == 1) {
		q->parts[got->r.part].ours = false;
		jet_let_go(q, at);
		return 0;
	}
	if ((how->run || how->lease_ns > 0) && jet_read_tries(q, h) == -1)
		return -1;
	if (how->run && how->tries != 0 && h->attempt > how->tries) {
		rc = jet_bury(q, &h->r, h->attempt - 1, &dead);
		if (rc == -1 ? errno != ESTALE :
		    jet_tell(q, line_reply(h->m), "+ACK") == -1)
			return -1;
		jet_forget_tries(q, h);
		if (rc == 0 && how->died != NULL)
			how->died(how->arg, got->r.seq, h->attempt - 1);
		q->parts[got->r.part].ours = false;
		jet_let_go(q, at);
		return 0;
	}
	c->extents[c->extents_cnt++] = (struct queue_extent){
	    .seq = got->r.seq, .count = 1, .pos = at, .attempt = h->attempt };
	c->messages++;
	return 0;
}

static int
claim_all(struct jet *q, const struct queue_take *how, struct queue_claim *c)
{
	size_t cnt = q->stash_cnt, i = 0;
	int rc = 0;

	sort(q->stash, cnt);
	if (cnt > how->max_messages)
		cnt = how->max_messages;
	if ((c->extents = calloc(cnt + 1, sizeof(*c->extents))) == NULL)
		return -1;
	c->extents_cap = cnt;
	while (i < cnt && rc == 0) {
		/* A message that comes during a question may move the stash. */
		struct jet_got got = q->stash[i++];

		rc = claim_one(q, how, c, &got);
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

	if ((rc = jet_next(q, q->first_seq, NULL, &f)) != 1)
		return rc;
	part = jet_part_in(q, f.subject, NULL);
	for (unsigned int i = 0; i <= q->set.parts; i++)
		if (q->parts[i].last == 0)
			q->parts[i].last = i != part;
	return 0;
}

static bool
has_keys(const struct jet *q)
{
	for (unsigned int i = 1; i <= q->set.parts; i++)
		if (q->parts[i].pending > 0)
			return true;
	return false;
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
	return how->max_messages == 1 && has_keys(q) ? find_oldest(q) : 0;
}

int
jet_take(struct queue *queue, uint32_t group, const struct queue_take *how,
    struct queue_claim *c, int64_t *again_ns)
{
	struct jet *q = jet_of(queue);
	int rc;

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
	jet_no_more(q);
	if (rc == 0 && how->at_most_once)
		rc = jet_ack(q, c, 0, c->extents_cnt);
	else if (rc == 0 && how->run)
		rc = jet_count(q, c, 0, c->extents_cnt, true);
	if (rc == 0 && how->lease_ns > 0)
		rc = jet_lease(q, c, how->lease_ns);
	return rc == 0 ? 1 : -1;
}

/* --- reading a claim ----------------------------------------------------- */

static const char *
header_of(void *from, const char *name)
{
	return line_header(from, name);
}

/* Beside those of another client, read the headers as the stream has them. */
static int
find_headers(struct jet *q, const struct jet_held *h, struct jet_form *f)
{
	const char *id = line_header(h->m, "Nats-Msg-Id");
	struct jet_form stored;

	if (h->settled || (id != NULL && *id != 'r') || !line_headers_hidden(h->m))
		return 0;
	if (jet_original(q, &h->r, &stored) == -1)
		return errno == ESTALE ? 0 : -1;
	f->header = stored.header;
	f->from = stored.from;
	return 0;
}

int
jet_claim_next(struct queue *queue, struct queue_claim *c,
    struct queue_message *m)
{
	struct jet *q = jet_of(queue);
	struct jet_held *h;
	struct jet_form f;

	if (c->at == c->extents_cnt)
		return 0;
	h = &q->held[c->extents[c->at].pos];
	f = (struct jet_form){ .subject = line_subject(h->m),
	    .header = header_of, .from = h->m, .seq = h->r.seq,
	    .ts_ns = h->r.ts_ns, .attempt = h->attempt };
	f.data = line_data(h->m, &f.len);
	if (find_headers(q, h, &f) == -1 || jet_form_in(q, &f, m) == -1)
		return -1;
	c->at++;			/* what was not read is not done */
	return 1;
}
