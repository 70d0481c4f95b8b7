/* take: claims, from taking to settling.  consume/ talks to the server. */

#include "verbs.h"

#include <sys/param.h>

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/num.h"

/* --- taking -------------------------------------------------------------- */

static int
compare_extents(const void *a, const void *b)
{
	const struct queue_extent *x = a, *y = b;

	return (x->seq > y->seq) - (x->seq < y->seq);
}

/* An extent of a claim is one message; its count is 0 once it is settled. */
static struct jet_held *
held_of(const struct queue_extent *e)
{
	return (struct jet_held *)(uintptr_t)e->pos;
}

/* The message of that number if it is still in the claim, or NULL. */
static struct queue_extent *
find_extent(const struct queue_claim *c, uint64_t seq)
{
	size_t low = 0, high = c->extents_cnt;

	while (low < high) {
		size_t mid = low + (high - low) / 2;

		if (c->extents[mid].seq < seq)
			low = mid + 1;
		else
			high = mid;
	}
	/* A message that was delivered twice is there twice. */
	for (; low < c->extents_cnt && c->extents[low].seq == seq; low++)
		if (c->extents[low].count > 0)
			return &c->extents[low];
	return NULL;
}

struct jet_held *
jet_find_held(const struct queue_claim *c, uint64_t seq)
{
	const struct queue_extent *e = find_extent(c, seq);

	return e == NULL ? NULL : held_of(e);
}

static int
fill_claim(struct queue_claim *c, const struct held_list *taken)
{
	const struct jet_held *h;
	uint64_t last = 0;
	bool sorted = true;

	c->extents = calloc(taken->cnt, sizeof(*c->extents));
	if (c->extents == NULL)
		return -1;
	c->messages = c->extents_cap = taken->cnt;
	STAILQ_FOREACH(h, &taken->messages, next) {
		c->extents[c->extents_cnt++] = (struct queue_extent){
		    .seq = h->r.seq, .count = 1, .pos = (uintptr_t)h,
		    .attempt = h->attempt };
		sorted = sorted && last < h->r.seq;
		last = h->r.seq;
	}
	if (!sorted)
		qsort(c->extents, taken->cnt, sizeof(*c->extents),
		    compare_extents);
	return 0;
}

/* -m acknowledges before the use; a lease is a retry that is due at its end. */
static int
tell_in_advance(struct jet_taker *taker, const struct queue_take *how,
    const struct queue_claim *c, struct held_list *taken)
{
	int64_t due_ns = wall_now_ns() + MIN(how->lease_ns, JET_LEASE_MAX_NS);
	struct jet_held *h;

	STAILQ_FOREACH(h, &taken->messages, next) {
		h->fate = how->at_most_once ? QUEUE_ACK : QUEUE_RETRY;
		h->due_ns = h->leased_ns = due_ns;
	}
	if (taker_tell(taker, taken) == -1)
		return -1;
	for (size_t i = 0; i < c->extents_cnt; i++)
		held_of(&c->extents[i])->state = how->at_most_once ?
		    HELD_ACKNOWLEDGED : HELD_LEASED;
	return 0;
}

int
jet_take(struct queue *queue, uint32_t group, const struct queue_take *how,
    struct queue_claim *c, int64_t *again_ns)
{
	struct jet *q = jet_of(queue);
	struct jet_taker *taker = taker_get(q);
	struct held_list taken;

	*again_ns = 0;
	*c = (struct queue_claim){ .group = group, .holder_fd = -1,
	    .lock_fd = -1 };
	if (how->parts > q->set.parts)
		return queue_fail(ENOTSUP, "-p: there are only %" PRIu64
		    " partitions", q->set.parts);
	if (how->strict_hold && q->set.ack_wait_ns < NUM_NS_PER_S)
		return queue_fail(ENOTSUP, "--strict-hold needs an ack-wait of "
		    "at least 1s");
	held_list_init(&taken);
	if (taker == NULL || taker_take(taker, group, how, &taken) == -1)
		return -1;
	if (taken.cnt == 0)
		return 0;
	if (fill_claim(c, &taken) == -1)
		return -1;
	if ((how->at_most_once || how->lease_ns > 0) &&
	    tell_in_advance(taker, how, c, &taken) == -1)
		return -1;
	return 1;
}

int
jet_claim_next(struct queue *queue, struct queue_claim *c,
    struct queue_message *m)
{
	struct jet_held *h;
	struct jet_form f;

	while (c->at < c->extents_cnt && c->extents[c->at].count == 0)
		c->at++;
	if (c->at == c->extents_cnt)
		return 0;
	h = held_of(&c->extents[c->at++]);
	f = (struct jet_form){ .subject = line_subject(h->m), .m = h->m,
	    .seq = h->r.seq, .ts_ns = h->r.ts_ns, .attempt = h->attempt };
	f.data = line_data(h->m, &f.len);
	jet_form_in(jet_of(queue), &f, m);
	return 1;
}

enum queue_grip
jet_grip(struct queue *queue, const struct queue_claim *c, uint64_t seq)
{
	const struct jet_held *h = jet_find_held(c, seq);

	if (h == NULL)
		return QUEUE_GRIP_FIRM;
	return taker_grip(jet_of(queue)->taker, h);
}

int
jet_try_again(struct queue *queue, const struct queue_claim *c, uint64_t seq,
    uint32_t tries, int64_t *wait_ns)
{
	struct jet_held *h = jet_find_held(c, seq);
	struct queue_limits limits;

	if (h == NULL)
		return fail_with(ESTALE);
	taker_limits(jet_of(queue)->taker, &limits);
	*wait_ns = limits.paused ? NUM_NS_PER_S : 0;
	if (!limits.paused) {
		h->attempt = tries + 1;
		h->try = TRY_COUNTED;
	}
	return 0;
}

/* --- settling ------------------------------------------------------------ */

/* Returns one block that holds the fate, its output and its reason. */
static struct queue_fate *
copy_fate(const struct queue_fate *fate)
{
	size_t reason_len = fate->reason == NULL ? 0 : strlen(fate->reason) + 1;
	struct queue_fate *copy;
	char *room;

	copy = malloc(sizeof(*copy) + fate->output_len + reason_len);
	if (copy == NULL)
		return NULL;
	*copy = *fate;
	room = (char *)(copy + 1);
	if (reason_len > 0)
		copy->reason = memcpy(room, fate->reason, reason_len);
	if (fate->output_len > 0)
		copy->output = memcpy(room + reason_len, fate->output,
		    fate->output_len);
	return copy;
}

/* Move a message from its claim to the list. */
static void
set_fate(struct queue_extent *e, enum queue_fate_kind kind, int64_t due_ns,
    struct held_list *settled)
{
	struct jet_held *h = held_of(e);

	h->fate = h->state == HELD_ACKNOWLEDGED ? QUEUE_ACK : kind;
	h->due_ns = kind == QUEUE_BACK ? 0 : due_ns;
	e->count = 0;
	held_list_push(settled, h);
}

static int
settle_list(struct queue *queue, struct held_list *settled)
{
	if (settled->cnt == 0)
		return 0;
	return taker_settle(jet_of(queue)->taker, settled);
}

int
jet_settle(struct queue *queue, struct queue_claim *c, uint64_t end)
{
	struct held_list settled;

	held_list_init(&settled);
	for (size_t i = 0; i < c->extents_cnt; i++) {
		struct queue_extent *e = &c->extents[i];
		bool done = i < c->at && e->seq < end;

		if (e->count > 0)
			set_fate(e, done ? QUEUE_ACK : QUEUE_BACK, 0, &settled);
	}
	return settle_list(queue, &settled);
}

int
jet_settle_each(struct queue *queue, struct queue_claim *c,
    struct queue_fate *fates, size_t fates_cnt)
{
	struct held_list settled;
	size_t i;

	held_list_init(&settled);
	for (i = 0; i < fates_cnt; i++) {
		struct queue_extent *e = find_extent(c, fates[i].seq);

		if (e == NULL)
			continue;
		if (fates[i].kind == QUEUE_DIE) {
			held_of(e)->death = copy_fate(&fates[i]);
			if (held_of(e)->death == NULL)
				break;
		}
		set_fate(e, fates[i].kind, fates[i].due_ns, &settled);
	}
	if (settle_list(queue, &settled) == -1)
		return -1;
	return i == fates_cnt ? 0 : fail_with(ENOMEM);
}
