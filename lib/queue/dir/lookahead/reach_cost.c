/*
 * reach_cost: one entry of T_AHEAD for each group: view, seq, checks.  Version 0.3.0
 * writes only the first two words, which sets the checks back to 0.
 */

#include "reach_cost.h"

#include <sys/param.h>

#include "lib/queue/dir/index/waiting.h"
#include "lib/queue/dir/journal/journal.h"

/* An entry in the view, with its disk space, is worth this many checks. */
#define ENTRY_CHECKS	16U
/* These checks are not counted, for each take and each message that it gets. */
#define TAKE_CHECKS	4U
#define MESSAGE_CHECKS	4U
/* Leases can keep any number of keys in flight; above this they are counted. */
#define IN_FLIGHT_MAX	1024U
/* Delayed messages go into the view at once if there are more than this. */
#define DELAYED_MAX	4096U

static void
name_reach(struct ikey *k, const struct group *g)
{
	ikey_init(k, T_AHEAD);
	ikey_append_u32(k, g->no);
}

int
reach_load(struct txn *tx, const struct group *g, struct reach *reach)
{
	struct ikey k;
	struct ival v;
	int got;

	name_reach(&k, g);
	got = index_get(tx->index, &k, &v);
	if (got == -1)
		return -1;
	if (got == 1 && v.words[0] == g->view && v.words[1] > g->cursor_seq)
		*reach = (struct reach){ .seq = v.words[1],
		    .checks = v.words[2] };
	else
		*reach = (struct reach){ .seq = g->cursor_seq };
	return 0;
}

/* Keys in flight do not count: they are soon free, and do not pile up. */
static uint64_t
count_needless_checks(const struct txn *tx, const struct group *g,
    const struct ahead *a, uint64_t taken)
{
	uint64_t needed = TAKE_CHECKS + MESSAGE_CHECKS * taken;

	needed += MIN(g->in_flight, IN_FLIGHT_MAX);
	needed += defer_count_messages(tx, g->no);
	return a->passed.cnt > needed ? a->passed.cnt - needed : 0;
}

/* The view would need at most this many entries to get as far as seq. */
static uint64_t
count_entries(const struct txn *tx, const struct group *g, uint64_t seq)
{
	uint64_t depth = wal_visible(&tx->disk->log).seq - g->finished;

	return MIN(seq - g->cursor_seq, depth);
}

int
reach_add_take(struct txn *tx, const struct group *g,
    const struct reach *stored, const struct ahead *a, uint64_t taken)
{
	struct reach reach = *stored;
	uint64_t entries;
	struct ikey k;
	struct ival v;

	reach.seq = MAX(reach.seq, a->mark.end.seq);
	reach.checks += count_needless_checks(tx, g, a, taken);
	/* Delayed messages will be checked many times, so do not wait. */
	entries = count_entries(tx, g, reach.seq);
	if (a->delayed_cnt > MIN(entries / BLOCKED_PER_DELAYED, DELAYED_MAX))
		reach.checks = ENTRY_CHECKS * entries;
	if (reach.seq == stored->seq && reach.checks == stored->checks)
		return 0;
	name_reach(&k, g);
	v.words_cnt = 3;
	v.words[0] = g->view;
	v.words[1] = reach.seq;
	v.words[2] = reach.checks;
	v.tail_len = 0;
	return index_put(tx->index, &k, &v);
}

bool
reach_is_too_costly(const struct txn *tx, const struct group *g,
    const struct reach *reach)
{
	uint64_t entries = count_entries(tx, g, reach->seq);

	if (reach->checks == 0 || reach->checks < ENTRY_CHECKS * entries)
		return false;
	/* Slow takes are better than an index that fills the disk. */
	return !index_is_in_memory(tx->index) &&
	    !fs_has_less_free(&tx->disk->files, entries * VIEW_BYTES);
}
