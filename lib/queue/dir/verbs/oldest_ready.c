/*
 * oldest_ready: find the message that has been ready for the longest time.
 *
 * A message is ready from its push, or from the end of its delay or backoff.
 * Each lane, each key and the rest of the log are in the order of the pushes.
 * So the search leaves such a list at its first message without a delay.
 */

#include <sys/param.h>

#include "verbs.h"
#include "lib/queue/dir/index/waiting_messages.h"

/* The whole search examines at most this many messages. */
#define STEPS_MAX	200000U
/* In one list, it examines at most this many messages whose delay has ended. */
#define DUE_MAX		1000U

struct search {
	struct txn *tx;
	const struct group *group;
	struct now now;
	unsigned int steps;
	/* The number of due messages examined in the current list. */
	unsigned int due_cnt;
	/*
	 * The earliest message without a delay.  Its count is 0 if none is
	 * known.
	 */
	struct entry first_plain;
	/* The earliest time found at which a message became ready, or 0. */
	int64_t since_ns;
};

static int
keep_if_ready_longer(struct search *search, const struct entry *entry)
{
	struct queue_message message;
	int64_t since_ns;
	int got = msg_read_from(search->tx->disk, entry->pos, entry->seq,
	    &message);

	if (got != 1)
		return got;
	since_ns = due_undo_clock_setback(&search->now,
	    MAX(message.ts_ns, (int64_t)entry->due_ns));
	if (search->since_ns == 0 || since_ns < search->since_ns)
		search->since_ns = since_ns;
	return 0;
}

/* Examine a waiting message.  Return 1 if its list must be searched further. */
static int
consider_as_oldest(struct search *search, const struct entry *entry)
{
	struct entry *first = &search->first_plain;

	search->steps++;
	if (first->count > 0 && first->seq < entry->seq)
		return 0;
	if (entry->due_ns == 0) {
		*first = *entry;
		return 0;
	}
	if (!due_passed(&search->now, entry->due_ns))
		return search->steps < STEPS_MAX;
	if ((search->since_ns == 0 ||
	    (int64_t)entry->due_ns < search->since_ns) &&
	    keep_if_ready_longer(search, entry) == -1)
		return -1;
	search->due_cnt++;
	return search->steps < STEPS_MAX && search->due_cnt < DUE_MAX;
}

/*
 * A delayed message stays in its table after its due time, until a consumer
 * comes.  The table is sorted by due time, but a message may have been pushed
 * after that time.
 */
static int
search_delayed(struct search *search)
{
	struct entry entry = { .due_ns = 0 };
	int got;

	while ((got = view_find_delayed(search->tx, search->group, entry.due_ns,
	    entry.seq, &entry)) == 1) {
		if (!due_passed(&search->now, entry.due_ns) ||
		    (search->since_ns != 0 &&
		    (int64_t)entry.due_ns >= search->since_ns))
			return 0;
		if ((got = consider_as_oldest(search, &entry)) != 1)
			return got;
		entry.seq++;
	}
	return got;
}

static int
search_ready_messages(struct search *search)
{
	unsigned int lane = 0;
	uint64_t seq = 0;
	struct entry entry;
	int got;

	search->due_cnt = 0;
	while ((got = view_find_ready(search->tx, search->group, &lane, seq,
	    &entry)) == 1) {
		got = consider_as_oldest(search, &entry);
		if (got == -1)
			return -1;
		seq = entry.seq + 1;
		if (got == 0) {
			lane++;
			seq = search->due_cnt = 0;
		}
	}
	return got;
}

static int
search_key_blocked(struct search *search)
{
	struct entry entry = { .key_hash = 0 };
	int got = 0;

	search->due_cnt = 0;
	while (search->steps < STEPS_MAX &&
	    (got = view_next_key_blocked(search->tx,
	    search->group, &entry)) == 1) {
		got = consider_as_oldest(search, &entry);
		if (got == -1)
			return -1;
		entry.seq++;
		if (got == 0) {
			entry.seq = UINT64_MAX;
			search->due_cnt = 0;
		}
	}
	return got;
}

/* If message seq is finished or taken, move *at past its range and return 1. */
static int
skip_finished_or_claimed(struct search *search, uint64_t seq,
    struct wal_mark *at)
{
	struct claim_row claim;
	struct range done;
	int got = done_find(search->tx, search->group->no, seq, &done);

	if (got == 1)
		*at = (struct wal_mark){ done.end_pos, done.end };
	if (got != 0)
		return got;
	got = claim_find_covering(search->tx, search->group->no, seq, &claim);
	if (got == 1)
		*at = (struct wal_mark){ claim.end, claim.start + claim.count };
	return got;
}

static int
search_log(struct search *search)
{
	struct wal_mark at = { search->group->cursor_pos,
	    search->group->cursor_seq };
	struct scanned scanned;
	int got;

	search->due_cnt = 0;
	do {
		got = scan_read(search->tx->disk, at, &scanned);
		if (got != ITEM_MESSAGE)
			return got;
		at = (struct wal_mark){ scanned.e.end, scanned.e.seq + 1 };
		got = skip_finished_or_claimed(search, scanned.e.seq, &at);
		if (got != 0)
			search->steps++;
		else if (scan_load_retry_state(search->tx, search->group,
		    &scanned) == -1)
			return -1;
		else
			got = consider_as_oldest(search, &scanned.e);
	} while (got == 1 && search->steps < STEPS_MAX);
	return got;
}

int
ready_find_oldest(struct txn *tx, const struct group *group,
    struct queue_group_stats *stats)
{
	struct search search = { .tx = tx, .group = group,
	    .now = due_read_clocks(tx->disk) };

	stats->ready_since_known = true;
	if (stats->ready == 0)
		return 0;
	if (search_delayed(&search) == -1 ||
	    search_ready_messages(&search) == -1 ||
	    search_log(&search) == -1 || search_key_blocked(&search) == -1)
		return -1;
	if (search.first_plain.count > 0 &&
	    keep_if_ready_longer(&search, &search.first_plain) == -1)
		return -1;
	stats->ready_since_ns = search.since_ns;
	if (search.since_ns == 0 && search.steps >= STEPS_MAX)
		stats->ready_since_known = false;
	return 0;
}
