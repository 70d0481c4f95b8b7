/*
 * take_settle: present the messages that consume/ holds as claims, and settle
 * them.
 */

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
get_held_message(const struct queue_extent *extent)
{
	return (struct jet_held *)(uintptr_t)extent->pos;
}

/* Return the claim's unsettled extent for this message number, or NULL. */
static struct queue_extent *
find_extent(const struct queue_claim *claim, uint64_t seq)
{
	size_t low = 0, high = claim->extents_cnt;

	while (low < high) {
		size_t mid = low + (high - low) / 2;

		if (claim->extents[mid].seq < seq)
			low = mid + 1;
		else
			high = mid;
	}
	/* A message that was delivered twice has two extents. */
	for (; low < claim->extents_cnt && claim->extents[low].seq == seq;
	    low++)
		if (claim->extents[low].count > 0)
			return &claim->extents[low];
	return NULL;
}

struct jet_held *
jet_find_held(const struct queue_claim *claim, uint64_t seq)
{
	const struct queue_extent *extent = find_extent(claim, seq);

	return extent == NULL ? NULL : get_held_message(extent);
}

static int
fill_claim(struct queue_claim *claim, const struct held_list *taken)
{
	const struct jet_held *held;
	uint64_t last = 0;
	bool sorted = true;

	claim->extents = calloc(taken->cnt, sizeof(*claim->extents));
	if (claim->extents == NULL)
		return -1;
	claim->messages = claim->extents_cap = taken->cnt;
	STAILQ_FOREACH(held, &taken->messages, next) {
		claim->extents[claim->extents_cnt++] = (struct queue_extent){
		    .seq = held->delivery.seq, .count = 1,
		    .pos = (uintptr_t)held, .attempt = held->attempt };
		sorted = sorted && last < held->delivery.seq;
		last = held->delivery.seq;
	}
	if (!sorted)
		qsort(claim->extents, taken->cnt, sizeof(*claim->extents),
		    compare_extents);
	return 0;
}

/*
 * qpop -m acknowledges messages before their use.  A lease is a NAK whose delay
 * lasts until the lease ends.
 */
static int
settle_before_use(struct jet_taker *taker, const struct queue_take *how,
    const struct queue_claim *claim, struct held_list *taken)
{
	int64_t due_ns = wall_now_ns() + MIN(how->lease_ns, JET_LEASE_MAX_NS);
	struct jet_held *held;

	STAILQ_FOREACH(held, &taken->messages, next) {
		held->disposition = how->at_most_once ? QUEUE_ACK : QUEUE_RETRY;
		held->due_ns = held->leased_ns = due_ns;
	}
	if (taker_settle_before_use(taker, taken) == -1)
		return -1;
	for (size_t i = 0; i < claim->extents_cnt; i++)
		get_held_message(&claim->extents[i])->state =
		    how->at_most_once ? HELD_ACKNOWLEDGED : HELD_LEASED;
	return 0;
}

int
jet_take(struct queue *queue, uint32_t group, const struct queue_take *how,
    struct queue_claim *claim, int64_t *again_ns)
{
	struct jet *q = jet_from_queue(queue);
	struct jet_taker *taker = taker_get_or_open(q);
	struct held_list taken;

	*again_ns = 0;
	*claim = (struct queue_claim){ .group = group, .holder_fd = -1,
	    .lock_fd = -1 };
	if (how->parts > q->settings.partitions)
		return queue_fail(ENOTSUP, "-p: there are only %" PRIu64
		    " partitions", q->settings.partitions);
	if (how->strict_hold && q->settings.ack_wait_ns < NUM_NS_PER_S)
		return queue_fail(ENOTSUP, "--strict-hold needs an ack-wait of "
		    "at least 1s");
	held_list_init(&taken);
	if (taker == NULL ||
	    taker_take_messages(taker, group, how, &taken) == -1)
		return -1;
	if (taken.cnt == 0)
		return 0;
	if (fill_claim(claim, &taken) == -1)
		return -1;
	if ((how->at_most_once || how->lease_ns > 0) &&
	    settle_before_use(taker, how, claim, &taken) == -1)
		return -1;
	return 1;
}

int
jet_claim_next(struct queue *queue, struct queue_claim *claim,
    struct queue_message *message)
{
	struct jet_held *held;
	struct jet_raw_message raw;

	while (claim->at < claim->extents_cnt &&
	    claim->extents[claim->at].count == 0)
		claim->at++;
	if (claim->at == claim->extents_cnt)
		return 0;
	held = get_held_message(&claim->extents[claim->at++]);
	raw = (struct jet_raw_message){
	    .subject = received_get_subject(held->received),
	    .received = held->received, .seq = held->delivery.seq,
	    .ts_ns = held->delivery.ts_ns, .attempt = held->attempt };
	raw.data = received_get_data(held->received, &raw.len);
	jet_decode_message(jet_from_queue(queue), &raw, message);
	return 1;
}

enum queue_hold_safety
jet_hold_safety(struct queue *queue, const struct queue_claim *claim,
    uint64_t seq)
{
	const struct jet_held *held = jet_find_held(claim, seq);

	if (held == NULL)
		return QUEUE_HOLD_SAFE;
	return taker_get_hold_safety(jet_from_queue(queue)->taker, held);
}

int
jet_begin_retry(struct queue *queue, const struct queue_claim *claim,
    uint64_t seq, uint32_t tries, int64_t *wait_ns)
{
	struct jet_held *held = jet_find_held(claim, seq);
	struct queue_limits limits;

	if (held == NULL)
		return fail_with_errno(ESTALE);
	taker_get_limits(jet_from_queue(queue)->taker, &limits);
	*wait_ns = limits.paused ? NUM_NS_PER_S : 0;
	if (!limits.paused) {
		held->attempt = tries + 1;
		held->try = TRY_COUNTED;
	}
	return 0;
}

/* --- settling ------------------------------------------------------------ */

/* Return a copy in one allocation, which includes the output and the reason. */
static struct queue_disposition *
copy_disposition(const struct queue_disposition *disposition)
{
	size_t reason_len = disposition->reason == NULL ? 0 :
	    strlen(disposition->reason) + 1;
	struct queue_disposition *copy;
	char *room;

	copy = malloc(sizeof(*copy) + disposition->output_len + reason_len);
	if (copy == NULL)
		return NULL;
	*copy = *disposition;
	room = (char *)(copy + 1);
	if (reason_len > 0)
		copy->reason = memcpy(room, disposition->reason, reason_len);
	if (disposition->output_len > 0)
		copy->output = memcpy(room + reason_len, disposition->output,
		    disposition->output_len);
	return copy;
}

/* Set a message's disposition, and move it from its claim to the list. */
static void
set_disposition(struct queue_extent *extent, enum queue_disposition_kind kind,
    int64_t due_ns, struct held_list *settled)
{
	struct jet_held *held = get_held_message(extent);

	held->disposition = held->state == HELD_ACKNOWLEDGED ? QUEUE_ACK : kind;
	held->due_ns = kind == QUEUE_BACK ? 0 : due_ns;
	extent->count = 0;
	held_list_push(settled, held);
}

static int
settle_list(struct queue *queue, struct held_list *settled)
{
	if (settled->cnt == 0)
		return 0;
	return taker_settle_messages(jet_from_queue(queue)->taker, settled);
}

int
jet_settle(struct queue *queue, struct queue_claim *claim, uint64_t end)
{
	struct held_list settled;

	held_list_init(&settled);
	for (size_t i = 0; i < claim->extents_cnt; i++) {
		struct queue_extent *extent = &claim->extents[i];
		bool done = i < claim->at && extent->seq < end;

		if (extent->count > 0)
			set_disposition(extent, done ? QUEUE_ACK : QUEUE_BACK,
			    0, &settled);
	}
	return settle_list(queue, &settled);
}

int
jet_settle_each(struct queue *queue, struct queue_claim *claim,
    struct queue_disposition *dispositions, size_t cnt)
{
	struct held_list settled;
	size_t i;

	held_list_init(&settled);
	for (i = 0; i < cnt; i++) {
		struct queue_extent *extent =
		    find_extent(claim, dispositions[i].seq);

		if (extent == NULL)
			continue;
		if (dispositions[i].kind == QUEUE_DIE) {
			get_held_message(extent)->death =
			    copy_disposition(&dispositions[i]);
			if (get_held_message(extent)->death == NULL)
				break;
		}
		set_disposition(extent, dispositions[i].kind,
		    dispositions[i].due_ns, &settled);
	}
	if (settle_list(queue, &settled) == -1)
		return -1;
	return i == cnt ? 0 : fail_with_errno(ENOMEM);
}
