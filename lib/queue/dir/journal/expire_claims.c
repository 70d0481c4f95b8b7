/*
 * expire_claims: give back the messages of dead holders and of expired leases.
 */

#include "expire_claims.h"

#include <errno.h>

#include "journal.h"
#include "lib/queue/dir/disk/holder_liveness.h"

/* One J_BACK record lists at most this many claim rows. */
#define BACK_ROWS	256U
/* Busy consumers check for dead holders at most once in this time. */
#define PROBE_NS	INT64_C(5000000)
/* One such check covers at most this many holders. */
#define PROBE_MAX	256

/* In a key of T_HELD or T_LEASE, these fields follow the holder or deadline. */
#define GROUP_OFFSET	9
#define START_OFFSET	13

/* Add a J_BACK record for the claim row that a T_HELD or T_LEASE key names. */
static int
give_back_row(struct txn *tx, const struct ikey *key, uint64_t claim_no)
{
	uint32_t group_no = ikey_get32(key, GROUP_OFFSET);
	uint64_t start = ikey_get64(key, START_OFFSET);
	struct claim_row claim;
	int got = claim_find_covering(tx, group_no, start, &claim);

	if (got == -1)
		return -1;
	/*
	 * After damage to the journal, the entry may have outlived its claim.
	 */
	if (got == 0 || claim.no != claim_no)
		return index_del(tx->index, key) == -1 ? -1 : 0;
	return journal_add_give_back(tx, group_no, claim_no, false, 0, start);
}

/* Add the J_BACK record to the journal's batch if it has rows, and empty it. */
static int
flush_give_back_record(struct txn *tx, struct record *back)
{
	int rc = back->rows_cnt == 0 ? 0 : journal_add(tx, back);

	back->rows_cnt = 0;
	return rc;
}

/*
 * Return 1 if this claim row can be given back in one record with others, 0 if
 * not, and -1 on error.  A row with a note may need a due time of its own.
 */
static int
can_batch_give_back(struct txn *tx, uint32_t group_no, uint64_t start,
    uint64_t claim_no)
{
	const struct group *group = group_find_even_removed(tx, group_no);
	uint64_t tries, due_ns;
	struct claim_row claim;
	int got = claim_find_covering(tx, group_no, start, &claim);

	if (got != 1)
		return got;
	if (group == NULL || claim.no != claim_no)
		return 0;
	got = retry_note_get(tx, group, start, &tries, &due_ns);
	return got == -1 ? -1 : !got;
}

/*
 * Give back all messages of a dead holder.  Rows share records, because a
 * record for each row of a large claim would not fit in the journal's reserved
 * space.
 */
static int
give_back_holder_claims(struct txn *tx, uint64_t holder)
{
	uint64_t starts[BACK_ROWS];
	struct record back = { .type = J_BACK, .back = { 0 }, .rows = starts };
	struct ikey key;
	struct ival value;
	int got;

	ikey_init(&key, T_HELD);
	ikey_append_u64(&key, holder);
	for (; (got = index_seek(tx->index, &key, GROUP_OFFSET, &value)) == 1;
	    ikey_make_successor(&key)) {
		uint32_t group_no = ikey_get32(&key, GROUP_OFFSET);
		uint64_t start = ikey_get64(&key, START_OFFSET),
		    claim_no = value.words[0];

		if ((claim_no != back.back.claim_no ||
		    back.rows_cnt == BACK_ROWS) &&
		    flush_give_back_record(tx, &back) == -1)
			return -1;
		back.group = group_no;
		back.back.claim_no = claim_no;
		if ((got = can_batch_give_back(tx, group_no, start,
		    claim_no)) == 1)
			starts[back.rows_cnt++] = start;
		else if (got == -1 || give_back_row(tx, &key, claim_no) == -1)
			return -1;
	}
	return got == -1 ? -1 : flush_give_back_record(tx, &back);
}

static int
expire_leases(struct txn *tx)
{
	uint64_t now = (uint64_t)boot_now_ns();
	struct ikey key;
	struct ival value;
	int got;

	ikey_init(&key, T_LEASE);
	while ((got = index_seek(tx->index, &key, TABLE_PREFIX, &value)) == 1 &&
	    ikey_get64(&key, TABLE_PREFIX) <= now) {
		if (give_back_row(tx, &key, value.words[0]) == -1)
			return -1;
		ikey_make_successor(&key);
	}
	return got;
}

/*
 * Set *found to the first holder from `id` on that has claims.  Return 1, or 0
 * if there is none, or -1 on error.
 */
static int
find_next_holder(struct txn *tx, uint64_t id, uint64_t *found)
{
	struct ikey key;
	int got;

	*found = 0;
	ikey_init(&key, T_HELD);
	ikey_append_u64(&key, id);
	if ((got = index_seek(tx->index, &key, TABLE_PREFIX, NULL)) == 1)
		*found = ikey_get64(&key, TABLE_PREFIX);
	return got;
}

/*
 * Is it time to check for dead holders?  If so, note the time in the control
 * page, so that other consumers skip their checks.
 */
static bool
begin_holder_check_if_due(struct disk *disk, bool probe_all)
{
	uint64_t now = (uint64_t)mono_now().ns;

	if (!probe_all &&
	    now - word_get(&disk->page.ctl->probed_ns) < (uint64_t)PROBE_NS)
		return false;
	word_put(&disk->page.ctl->probed_ns, now);
	return true;
}

/* A deferred claim must be in the index before it can be given back. */
static int
apply_deferred_if_holder_dead(struct txn *tx)
{
	for (size_t i = 0; i < tx->deferred_cnt; i++)
		if (holder_alive(tx->disk, tx->deferred[i].holder, NULL) != 1)
			return journal_apply_deferred(tx);
	return 0;
}

/* Work like expire_claims(), but stop after PROBE_MAX dead holders. */
static int
expire_some_claims(struct txn *tx, bool probe_all, bool *any_expired)
{
	struct disk *disk = tx->disk;
	uint64_t id = probe_all ? 0 : word_get(&disk->page.ctl->probe_next),
	    holder;
	uint64_t dead[PROBE_MAX];
	size_t dead_cnt = 0;
	int got;

	*any_expired = false;
	if (expire_leases(tx) == -1)
		return -1;
	if (begin_holder_check_if_due(disk, probe_all)) {
		if (apply_deferred_if_holder_dead(tx) == -1)
			return -1;
		for (int i = 0;
		    (probe_all || i < PROBE_MAX) && dead_cnt < PROBE_MAX; i++) {
			if ((got = find_next_holder(tx, id, &holder)) == -1)
				return -1;
			id = got == 0 ? 0 : holder + 1;
			if (got == 0)
				break;
			if (holder == disk->holder ||
			    (got = holder_alive(disk, holder, NULL)) == 1)
				continue;
			if (got == -1 ||
			    give_back_holder_claims(tx, holder) == -1)
				return -1;
			dead[dead_cnt++] = holder;
		}
		word_put(&disk->page.ctl->probe_next, id);
	}
	if (!journal_has_pending(tx))
		return 0;
	*any_expired = true;
	if (journal_commit(tx) == -1)
		return -1;
	while (dead_cnt > 0)
		holder_remove(disk, dead[--dead_cnt], -1);
	if (index_is_broken(tx->index)) {
		errno = EBADMSG;
		return -1;
	}
	return 0;
}

int
expire_claims(struct txn *tx, bool probe_all, bool *any_expired)
{
	bool expired_now;
	int rc;

	*any_expired = false;
	do {
		rc = expire_some_claims(tx, probe_all, &expired_now);
		*any_expired |= expired_now;
	} while (rc == 0 && probe_all && expired_now);
	return rc;
}

int
expire_all_stale_claims(struct txn *tx, void *any_expired)
{
	return expire_claims(tx, true, any_expired);
}

int
expire_missing_holders(struct txn *tx)
{
	uint64_t id = 0, holder;
	int got;

	while ((got = find_next_holder(tx, id, &holder)) == 1) {
		id = holder + 1;
		if (holder == 0 || !holder_fifo_gone(tx->disk, holder))
			continue;
		if ((got = holder_is_locked(tx->disk, holder)) == 1)
			continue;
		if (got == -1 || give_back_holder_claims(tx, holder) == -1)
			return -1;
	}
	if (got == -1)
		return -1;
	return journal_commit(tx);
}

int
find_uncheckable_holder(struct txn *tx, uint64_t *id)
{
	int got;

	while ((got = find_next_holder(tx, *id, id)) == 1 && (*id == 0 ||
	    holder_uses_lock(*id) || !holder_fifo_gone(tx->disk, *id)))
		++*id;
	return got;
}

int
list_other_holders(struct txn *tx, uint64_t *ids, size_t max)
{
	uint64_t id = 0, holder;
	size_t cnt = 0;
	int got = 0;

	for (size_t i = 0; i < tx->deferred_cnt && cnt < max; i++)
		if (tx->deferred[i].holder != tx->disk->holder)
			ids[cnt++] = tx->deferred[i].holder;
	while (cnt < max && (got = find_next_holder(tx, id, &holder)) == 1) {
		if (holder != tx->disk->holder)
			ids[cnt++] = holder;
		id = holder + 1;
	}
	return cnt < max && got == -1 ? -1 : (int)cnt;
}
