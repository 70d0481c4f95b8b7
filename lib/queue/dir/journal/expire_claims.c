/*
 * expire_claims: give back the messages of dead holders and of expired leases.
 */

#include "expire_claims.h"

#include <errno.h>

#include "journal.h"
#include "lib/queue/dir/disk/holder.h"

#define BACK_ROWS	256U			/* in one record */
#define PROBE_NS	INT64_C(5000000)	/* at most so often, */
#define PROBE_MAX	256			/* and so many at once */

/* BACK for the claim that a row of T_HELD or T_LEASE speaks of. */
static int
back_one(struct txn *tx, const struct ikey *k, uint64_t no)
{
	uint32_t group = ikey_get32(k, 9);
	uint64_t start = ikey_get64(k, 13);
	struct claim_row c;
	int got = claim_find_covering(tx, group, start, &c);

	if (got == -1)
		return -1;
	if (got == 0 || c.no != no)	/* of a damaged journal: no claim */
		return index_del(tx->index, k) == -1 ? -1 : 0;
	return journal_add_back(tx, group, no, false, 0, start);
}

/* Move the gathered rows, if any, into the journal's batch. */
static int
add_gathered(struct txn *tx, struct record *back)
{
	int rc = back->rows_cnt == 0 ? 0 : journal_add(tx, back);

	back->rows_cnt = 0;
	return rc;
}

/* Does the row of T_HELD need nothing but a plain BACK?  1, 0, -1. */
static int
can_share_record(struct txn *tx, uint32_t group, uint64_t start, uint64_t no)
{
	const struct group *g = group_find_any(tx, group);
	uint64_t tries, due_ns;
	struct claim_row c;
	int got = claim_find_covering(tx, group, start, &c);

	if (got != 1)
		return got;
	if (g == NULL || c.no != no)
		return 0;
	got = note_get(tx, g, start, &tries, &due_ns);
	return got == -1 ? -1 : !got;
}

/*
 * Give back everything that the dead holder had.  A record for each row of a
 * stream would not fit in the journal's reserve, so rows share records.
 */
static int
back_all(struct txn *tx, uint64_t holder)
{
	uint64_t starts[BACK_ROWS];
	struct record back = { .type = J_BACK, .back = { 0 }, .rows = starts };
	struct ikey k;
	struct ival v;
	int got;

	ikey_init(&k, T_HELD);
	ikey_append_u64(&k, holder);
	for (; (got = index_seek(tx->index, &k, 9, &v)) == 1;
	    ikey_advance(&k)) {
		uint32_t group = ikey_get32(&k, 9);
		uint64_t start = ikey_get64(&k, 13), no = v.words[0];

		if ((no != back.back.claim_no || back.rows_cnt == BACK_ROWS) &&
		    add_gathered(tx, &back) == -1)
			return -1;
		back.group = group;
		back.back.claim_no = no;
		if ((got = can_share_record(tx, group, start, no)) == 1)
			starts[back.rows_cnt++] = start;
		else if (got == -1 || back_one(tx, &k, no) == -1)
			return -1;
	}
	return got == -1 ? -1 : add_gathered(tx, &back);
}

static int
sweep_leases(struct txn *tx)
{
	uint64_t now = (uint64_t)boot_now_ns();
	struct ikey k;
	struct ival v;
	int got;

	ikey_init(&k, T_LEASE);
	while ((got = index_seek(tx->index, &k, 1, &v)) == 1 &&
	    ikey_get64(&k, 1) <= now) {
		if (back_one(tx, &k, v.words[0]) == -1)
			return -1;
		ikey_advance(&k);
	}
	return got;
}

/* The holder with claims at or after id, or 0. */
static int
next_holder(struct txn *tx, uint64_t id, uint64_t *found)
{
	struct ikey k;
	int got;

	*found = 0;
	ikey_init(&k, T_HELD);
	ikey_append_u64(&k, id);
	if ((got = index_seek(tx->index, &k, 1, NULL)) == 1)
		*found = ikey_get64(&k, 1);
	return got;
}

/* Busy consumers share one probe every PROBE_NS; `all` probes at once. */
static bool
probe_due(struct disk *disk, bool all)
{
	uint64_t now = (uint64_t)mono_now().ns;

	if (!all &&
	    now - word_get(&disk->page.ctl->probed_ns) < (uint64_t)PROBE_NS)
		return false;
	word_put(&disk->page.ctl->probed_ns, now);
	return true;
}

/* A deferred claim must be in the index before it can be given back. */
static int
apply_abandoned_claims(struct txn *tx)
{
	for (size_t i = 0; i < tx->deferred_cnt; i++)
		if (holder_alive(tx->disk, tx->deferred[i].holder, NULL) != 1)
			return journal_apply_deferred(tx);
	return 0;
}

/* One transaction has room for so many dead holders. */
static int
sweep_some(struct txn *tx, bool all, bool *any)
{
	struct disk *disk = tx->disk;
	uint64_t id = all ? 0 : word_get(&disk->page.ctl->probe_next), found;
	uint64_t dead[PROBE_MAX];
	size_t dead_cnt = 0;
	int got;

	*any = false;
	if (sweep_leases(tx) == -1)
		return -1;
	if (probe_due(disk, all)) {
		if (apply_abandoned_claims(tx) == -1)
			return -1;
		for (int i = 0; (all || i < PROBE_MAX) &&
		    dead_cnt < PROBE_MAX; i++) {
			if ((got = next_holder(tx, id, &found)) == -1)
				return -1;
			id = got == 0 ? 0 : found + 1;
			if (got == 0)
				break;
			if (found == disk->holder ||
			    (got = holder_alive(disk, found, NULL)) == 1)
				continue;
			if (got == -1 || back_all(tx, found) == -1)
				return -1;
			dead[dead_cnt++] = found;
		}
		word_put(&disk->page.ctl->probe_next, id);
	}
	if (!journal_has_pending(tx))
		return 0;
	*any = true;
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
expire_claims(struct txn *tx, bool all, bool *any)
{
	bool some;
	int r;

	*any = false;
	do {
		r = sweep_some(tx, all, &some);
		*any |= some;
	} while (r == 0 && all && some);
	return r;
}

int
expire_all_claims(struct txn *tx, void *any)
{
	return expire_claims(tx, true, any);
}

int
expire_missing_holders(struct txn *tx)
{
	uint64_t id = 0, found;
	int got;

	while ((got = next_holder(tx, id, &found)) == 1) {
		id = found + 1;
		if (found == 0 || !holder_fifo_gone(tx->disk, found))
			continue;
		if ((got = holder_is_locked(tx->disk, found)) == 1)
			continue;
		if (got == -1 || back_all(tx, found) == -1)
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

	while ((got = next_holder(tx, *id, id)) == 1 && (*id == 0 ||
	    holder_uses_lock(*id) || !holder_fifo_gone(tx->disk, *id)))
		++*id;
	return got;
}

int
list_other_holders(struct txn *tx, uint64_t *ids, size_t max)
{
	uint64_t id = 0, found;
	size_t n = 0;
	int got = 0;

	for (size_t i = 0; i < tx->deferred_cnt && n < max; i++)
		if (tx->deferred[i].holder != tx->disk->holder)
			ids[n++] = tx->deferred[i].holder;
	while (n < max && (got = next_holder(tx, id, &found)) == 1) {
		if (found != tx->disk->holder)
			ids[n++] = found;
		id = found + 1;
	}
	return n < max && got == -1 ? -1 : (int)n;
}
