/*
 * blocked_keys: count the keys whose messages wait for an earlier one.
 *
 * The view counts those below the group's cursor.  The others are known only to
 * the consumers' own cursors, so a new such cursor has to find them again.
 */

#include "verbs.h"
#include "lib/queue/dir/index/waiting.h"

/* Is the message neither finished nor in flight?  1, 0, -1. */
static int
is_waiting(struct txn *tx, const struct group *g, uint64_t seq)
{
	struct claim_row claim;
	struct range done;
	int got = done_find(tx, g->no, seq, &done);

	if (got == 0)
		got = claim_find_covering(tx, g->no, seq, &claim);
	if (got == -1)
		return -1;
	return got == 0;
}

/* Is the key blocked, although the view does not count it?  1, 0, -1. */
static int
is_blocked_ahead(struct txn *tx, const struct group *g,
    const struct passed_key *key)
{
	struct key_row row;

	if (key->key_hash == 0)
		return 0;
	if (view_get_key_row(tx, g, key->key_hash, &row) == -1)
		return -1;
	if (row.parked > 0)
		return 0;
	if (!key_is_in_use(&row) && key->seq == key->last_seq)
		return 0;
	return is_waiting(tx, g, key->last_seq);
}

int
blocked_count_keys(struct txn *tx, const struct group *g,
    struct queue_group_stats *stats)
{
	struct ahead ahead = { .parts = 0 };
	int got;

	stats->blocked_keys = g->blocked;
	got = ahead_survey(tx, g, &ahead);
	for (size_t i = 0; got != -1 && i < ahead.passed.cnt; i++) {
		got = is_blocked_ahead(tx, g, &ahead.passed.keys[i]);
		if (got == 1)
			stats->blocked_keys++;
	}
	ahead_release(&ahead);
	return got;
}
