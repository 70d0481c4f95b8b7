/*
 * ahead_cost: weigh the cost of reading ahead against that of index entries.
 *
 * Each group has one entry in T_AHEAD.  Version 0.3.0 writes only its first two
 * words, which sets the count of checks back to 0.
 */

#include "ahead_cost.h"

#include <sys/param.h>

#include "lib/queue/dir/index/waiting_messages.h"
#include "lib/queue/dir/journal/journal.h"

/*
 * An index entry, with its disk space, costs as much as this many key checks.
 */
#define ENTRY_CHECKS	16U
/* This many key checks are free for each take, and for each message taken. */
#define TAKE_CHECKS	4U
#define MESSAGE_CHECKS	4U
/*
 * Checks of keys in flight are free too, but only up to this many, because
 * leases can keep any number of keys in flight.
 */
#define IN_FLIGHT_MAX	1024U
/* Delayed messages go into the view at once if there are more than this. */
#define DELAYED_MAX	4096U

enum { WORD_VIEW, WORD_SEQ, WORD_CHECKS, REACH_WORDS };

static void
make_cost_key(struct ikey *key, const struct group *group)
{
	ikey_init(key, T_AHEAD);
	ikey_append_u32(key, group->no);
}

int
ahead_cost_load(struct txn *tx, const struct group *group, struct reach *reach)
{
	struct ikey key;
	struct ival value;
	int got;

	make_cost_key(&key, group);
	got = index_get(tx->index, &key, &value);
	if (got == -1)
		return -1;
	if (got == 1 && value.words[WORD_VIEW] == group->view &&
	    value.words[WORD_SEQ] > group->cursor_seq)
		*reach = (struct reach){ .seq = value.words[WORD_SEQ],
		    .checks = value.words[WORD_CHECKS] };
	else
		*reach = (struct reach){ .seq = group->cursor_seq };
	return 0;
}

/*
 * Count the key checks of one take that index entries would have saved.  Keys
 * in flight do not count: they are soon free, and do not pile up.
 */
static uint64_t
count_needless_checks(const struct txn *tx, const struct group *group,
    const struct ahead *ahead, uint64_t taken)
{
	uint64_t needed = TAKE_CHECKS + MESSAGE_CHECKS * taken;

	needed += MIN(group->in_flight, IN_FLIGHT_MAX);
	needed += defer_count_messages(tx, group->no);
	return ahead->passed.cnt > needed ? ahead->passed.cnt - needed : 0;
}

/* Return the most entries that moving the group's cursor to seq could add. */
static uint64_t
estimate_view_entries(const struct txn *tx, const struct group *group,
    uint64_t seq)
{
	uint64_t depth = wal_visible(&tx->disk->log).seq - group->finished;

	return MIN(seq - group->cursor_seq, depth);
}

int
ahead_cost_add_take(struct txn *tx, const struct group *group,
    const struct reach *stored, const struct ahead *ahead, uint64_t taken)
{
	struct reach reach = *stored;
	uint64_t entries;
	struct ikey key;
	struct ival value;

	reach.seq = MAX(reach.seq, ahead->mark.end.seq);
	reach.checks += count_needless_checks(tx, group, ahead, taken);
	/* Delayed messages would be checked many times, so index them early. */
	entries = estimate_view_entries(tx, group, reach.seq);
	if (ahead->delayed_cnt >
	    MIN(entries / BLOCKED_PER_DELAYED, DELAYED_MAX))
		reach.checks = ENTRY_CHECKS * entries;
	if (reach.seq == stored->seq && reach.checks == stored->checks)
		return 0;
	make_cost_key(&key, group);
	value.words_cnt = REACH_WORDS;
	value.words[WORD_VIEW] = group->view;
	value.words[WORD_SEQ] = reach.seq;
	value.words[WORD_CHECKS] = reach.checks;
	value.tail_len = 0;
	return index_put(tx->index, &key, &value);
}

bool
ahead_is_too_costly(const struct txn *tx, const struct group *group,
    const struct reach *reach)
{
	uint64_t entries = estimate_view_entries(tx, group, reach->seq);

	if (reach->checks == 0 || reach->checks < ENTRY_CHECKS * entries)
		return false;
	/* Slow takes are better than an index that fills the disk. */
	return !index_is_in_memory(tx->index) &&
	    !fs_has_less_free(&tx->disk->files, entries * VIEW_BYTES);
}
