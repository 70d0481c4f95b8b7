/*
 * take_in_order: track the keys, orphaned commands and retries of a take in
 * order.
 */

#include "take_in_order.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "settle.h"
#include "lib/base/array.h"
#include "lib/base/num.h"
#include "lib/queue/dir/disk/holder_liveness.h"
#include "lib/queue/dir/index/attributes.h"
#include "lib/queue/dir/index/waiting_messages.h"
#include "lib/queue/dir/journal/journal.h"

#define PAUSE_POLL_NS	(100 * NUM_NS_PER_MS)

/* --- the consumer's own keys --------------------------------------------- */

static int
append_key(struct key_list *list, uint64_t key_hash)
{
	if (array_room(&list->hashes, list->cnt, &list->cap,
	    sizeof(key_hash)) == -1)
		return -1;
	list->hashes[list->cnt++] = key_hash;
	return 0;
}

static int
compare_keys(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

static void
sort_distinct_keys(struct key_list *list)
{
	size_t kept = 1;

	if (list->cnt == 0)
		return;
	qsort(list->hashes, list->cnt, sizeof(*list->hashes), compare_keys);
	for (size_t i = 1; i < list->cnt; i++)
		if (list->hashes[i] != list->hashes[kept - 1])
			list->hashes[kept++] = list->hashes[i];
	list->cnt = kept;
}

int
own_keys_add(struct txn *tx, struct own_keys *keys, uint64_t key_hash)
{
	struct entry parked;
	int got;

	if (append_key(&keys->busy, key_hash) == -1)
		return -1;
	if (keys->group->parked == 0)
		return 0;
	got = view_find_key_blocked(tx, keys->group, key_hash, 0, &parked);
	if (got == 1 && parked.seq < keys->first_blocked)
		keys->first_blocked = parked.seq;
	return got == -1 ? -1 : 0;
}

static int
add_key_of_own_claim(struct txn *tx, struct own_keys *keys,
    const struct claim_row *row)
{
	if (row->start < keys->done_below && (row->flags & CLAIM_FENCED) == 0)
		return append_key(&keys->done, row->key_hash);
	return own_keys_add(tx, keys, row->key_hash);
}

/* This reads all claims of the group, so it is put off until a key blocks. */
static int
add_keys_of_earlier_claims(struct txn *tx, struct own_keys *keys)
{
	struct claim_row row;
	uint64_t seq = 0;
	int got;

	if (keys->has_earlier_claims)
		return 0;
	keys->has_earlier_claims = true;
	while ((got = claim_find_next(tx, keys->group->no, seq, &row)) == 1) {
		if (row.holder == keys->holder && row.key_hash != 0 &&
		    add_key_of_own_claim(tx, keys, &row) == -1)
			return -1;
		seq = row.start + 1;
	}
	sort_distinct_keys(&keys->done);
	return got;
}

int
own_keys_begin(struct txn *tx, struct own_keys *keys,
    const struct group *group, uint64_t holder, uint64_t done_below)
{
	keys->group = group;
	keys->holder = holder;
	keys->has_earlier_claims = false;
	keys->done_below = done_below;
	keys->busy.cnt = 0;
	keys->done.cnt = 0;
	keys->first_blocked = UINT64_MAX;
	if (group->parked == 0)
		return 0;
	return add_keys_of_earlier_claims(tx, keys);
}

int
own_keys_has(struct txn *tx, struct own_keys *keys, uint64_t key_hash)
{
	if (add_keys_of_earlier_claims(tx, keys) == -1)
		return -1;
	for (size_t i = 0; i < keys->busy.cnt; i++)
		if (keys->busy.hashes[i] == key_hash)
			return 1;
	return 0;
}

int
own_keys_is_processed(struct txn *tx, struct own_keys *keys, uint64_t key_hash)
{
	struct key_row row;
	int is_busy;

	if (keys->done_below == 0)
		return 0;
	is_busy = own_keys_has(tx, keys, key_hash);
	if (is_busy != 0)
		return is_busy == -1 ? -1 : 0;
	if (keys->done.cnt == 0 || bsearch(&key_hash, keys->done.hashes,
	    keys->done.cnt, sizeof(key_hash), compare_keys) == NULL)
		return 0;
	if (view_get_key_row(tx, keys->group, key_hash, &row) == -1)
		return -1;
	return row.parked == 0 && row.leader == 0;
}

void
own_keys_release(struct own_keys *keys)
{
	free(keys->busy.hashes);
	free(keys->done.hashes);
}

/* --- the successors in a stream ------------------------------------------ */

int
successors_add(struct successors *list, const struct entry *entry)
{
	size_t at = list->end;

	if (array_room(&list->entries, list->end, &list->cap,
	    sizeof(*entry)) == -1)
		return -1;
	for (; at > list->first && list->entries[at - 1].seq > entry->seq; at--)
		list->entries[at] = list->entries[at - 1];
	list->entries[at] = *entry;
	list->end++;
	return 0;
}

int
successors_add_unblocked(struct txn *tx, struct successors *list,
    struct own_keys *keys, const struct now *now)
{
	for (size_t i = 0; i < keys->done.cnt; i++) {
		uint64_t key_hash = keys->done.hashes[i];
		struct entry next;
		int is_parked = view_find_key_blocked(tx, keys->group, key_hash,
		    0, &next);
		int is_busy = own_keys_has(tx, keys, key_hash);

		if (is_parked == -1 || is_busy == -1)
			return -1;
		if (is_parked == 1 && is_busy == 0 &&
		    due_passed(now, next.due_ns) &&
		    successors_add(list, &next) == -1)
			return -1;
	}
	return 0;
}

bool
successors_pop(struct successors *list, uint64_t end, struct entry *entry)
{
	if (list->first == list->end || list->entries[list->first].seq >= end)
		return false;
	*entry = list->entries[list->first++];
	return true;
}

void
successors_release(struct successors *list)
{
	free(list->entries);
	*list = (struct successors){ .entries = NULL };
}

/* --- the commands of a dead consumer ------------------------------------- */

static void
warn_if_orphan_wait_is_long(struct txn *tx, struct taker *taker, uint64_t seq)
{
	if (taker->report_orphans_at.ns == 0)
		taker->report_orphans_at = mono_after(NUM_NS_PER_S);
	if (!mono_passed(taker->report_orphans_at))
		return;
	taker->report_orphans_at = MONO_NEVER;
	files_warn(&tx->disk->files, QUEUE_WARNING, "waiting for message %"
	    PRIu64 ", which a command of a dead consumer still holds; see "
	    "qctl ls", seq);
}

int
in_order_has_orphan_commands(struct txn *tx, struct taker *taker,
    uint32_t group, uint64_t own_holder)
{
	uint64_t seq = 0, last_checked = own_holder;
	struct claim_row row;
	int got;

	if (taker->orphans_ended)
		return 0;
	while ((got = claim_find_next(tx, group, seq, &row)) == 1) {
		seq = row.start + 1;
		if (row.holder == last_checked || !claim_has_command(&row) ||
		    (row.flags & (CLAIM_RUN | CLAIM_ACKED)) != 0)
			continue;
		last_checked = row.holder;
		got = holder_consumer_is_alive(tx->disk, row.holder);
		if (got == -1)
			return -1;
		if (got == 0) {
			warn_if_orphan_wait_is_long(tx, taker, row.start);
			return 1;
		}
	}
	taker->orphans_ended = got == 0;
	return got;
}

/* --- another try within a claim ------------------------------------------ */

struct retry_request {
	const struct queue_claim *claim;
	uint64_t seq;
	uint32_t tries;
	int64_t *wait_ns;
};

/*
 * Record a message's count of tries by putting it back and claiming it again.
 * Every release understands these two records.
 */
static int
record_tries(struct txn *tx, const struct group *group,
    const struct claim_row *row, uint64_t tries)
{
	struct claimed_range again = { .start = row->start, .count = 1,
	    .pos = row->pos, .end = row->end, .key_hash = row->key_hash,
	    .due_ns = due_read_clocks(tx->disk).wall, .tries = tries };
	struct record claim = { .type = J_CLAIM, .group = group->no,
	    .claim = { .no = row->no, .holder = row->holder },
	    .rows = &again, .rows_cnt = 1 };
	struct entry parked;
	int got = view_find_key_blocked(tx, group, row->key_hash, 0, &parked);

	if (got == -1)
		return -1;
	/* An earlier dead letter, now requeued, would get the key meanwhile. */
	if (got == 1 && parked.seq < row->start)
		return 0;
	if (journal_add_give_back(tx, group->no, row->no, false, again.due_ns,
	    row->start) == -1)
		return -1;
	return journal_add_and_commit(tx, &claim);
}

static int
apply_pause_and_rate_limit(struct txn *tx, uint32_t group, int64_t *wait_ns)
{
	int64_t now_ns = boot_now_ns();
	struct rate_limit pace;

	*wait_ns = 0;
	if (rate_limit_get(tx, group, &pace) == -1)
		return -1;
	if (attr_cached(tx->disk, ATTR_PAUSED) != 0)
		*wait_ns = PAUSE_POLL_NS;
	else if (pace.next_ns > now_ns)
		*wait_ns = pace.next_ns - now_ns;
	if (*wait_ns > 0 || pace.interval_ns == 0)
		return 0;
	pace.next_ns = now_ns + pace.interval_ns;
	return rate_limit_put(tx, group, &pace);
}

/* Return 1 if the claim still holds the message, and 0 if it has been ended. */
static int
begin_next_try(struct txn *tx, void *arg)
{
	const struct retry_request *retry = arg;
	const struct group *group = group_find(tx, retry->claim->group);
	struct claim_row row;
	int got;

	if (group == NULL ||
	    apply_pause_and_rate_limit(tx, group->no, retry->wait_ns) == -1)
		return -1;
	got = settle_find_claim_row(tx, group->no, retry->claim->no, retry->seq,
	    &row);
	if (got == -1)
		return -1;
	if (got != ROW_HELD)
		return 0;
	if (*retry->wait_ns == 0 && row.tries != retry->tries &&
	    record_tries(tx, group, &row, retry->tries) == -1)
		return -1;
	return 1;
}

int
dir_begin_retry(struct queue *q, const struct queue_claim *claim, uint64_t seq,
    uint32_t tries, int64_t *wait_ns)
{
	struct retry_request retry = { claim, seq, tries, wait_ns };
	int got = txn_run(q->engine, begin_next_try, &retry);

	if (got == 0)
		errno = ESTALE;
	return got == 1 ? 0 : -1;
}
