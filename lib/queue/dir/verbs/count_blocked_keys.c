/*
 * count_blocked_keys: count the keys whose messages wait for an earlier
 * message.
 *
 * The index counts such keys only below the group's cursor.  Beyond it, only
 * the consumers' private look-ahead knows them, so this file searches again.
 */

#include "verbs.h"
#include "lib/queue/dir/index/waiting_messages.h"

/* Return 1 if the message is neither finished nor in flight. */
static int
is_waiting(struct txn *tx, const struct group *group, uint64_t seq)
{
	struct claim_row claim;
	struct range done;
	int got = done_find(tx, group->no, seq, &done);

	if (got == 0)
		got = claim_find_covering(tx, group->no, seq, &claim);
	if (got == -1)
		return -1;
	return got == 0;
}

/* Return 1 if the key is blocked, although the index does not count it yet. */
static int
is_blocked_beyond_cursor(struct txn *tx, const struct group *group,
    const struct passed_key *key)
{
	struct key_row row;

	if (key->key_hash == 0)
		return 0;
	if (view_get_key_row(tx, group, key->key_hash, &row) == -1)
		return -1;
	if (row.parked > 0)
		return 0;
	if (!key_is_in_use(&row) && key->seq == key->last_seq)
		return 0;
	return is_waiting(tx, group, key->last_seq);
}

int
blocked_count_keys(struct txn *tx, const struct group *group,
    struct queue_group_stats *stats)
{
	struct ahead ahead = { .parts = 0 };
	int got;

	stats->blocked_keys = group->blocked;
	got = ahead_collect_passed_keys(tx, group, &ahead);
	for (size_t i = 0; got != -1 && i < ahead.passed.cnt; i++) {
		got = is_blocked_beyond_cursor(tx, group,
		    &ahead.passed.keys[i]);
		if (got == 1)
			stats->blocked_keys++;
	}
	ahead_release(&ahead);
	return got;
}
