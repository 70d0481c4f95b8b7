/*
 * oldest_ready: find the message that has been ready for the longest time.
 *
 * A message is ready from its push, or from the end of its delay or backoff.
 * Each lane, each key and the rest of the log are in the order of the pushes.
 * So the search leaves such a list at its first message without a delay.
 */

#include <sys/param.h>

#include "verbs.h"
#include "lib/queue/dir/index/waiting.h"

#define STEPS_MAX	200000U	/* The search looks at this many messages, */
#define DUE_MAX		1000U	/* and in one list at this many that are due. */

struct search {
	struct txn *tx;
	const struct group *g;
	struct now now;
	unsigned int steps;
	unsigned int due_cnt;		/* This counts within one list. */
	struct entry first_plain;	/* It has no delay; count 0: none. */
	int64_t since_ns;		/* The best result so far, or 0. */
};

static int
read_and_compare(struct search *search, const struct entry *e)
{
	struct queue_message m;
	int64_t since_ns;
	int got = msg_read_from(search->tx->disk, e->pos, e->seq, &m);

	if (got != 1)
		return got;
	since_ns = due_as_past(&search->now, MAX(m.ts_ns, (int64_t)e->due_ns));
	if (search->since_ns == 0 || since_ns < search->since_ns)
		search->since_ns = since_ns;
	return 0;
}

/* Take a waiting message into account.  1: go on in its list; 0; -1. */
static int
consider_entry(struct search *search, const struct entry *e)
{
	struct entry *first = &search->first_plain;

	search->steps++;
	if (first->count > 0 && first->seq < e->seq)
		return 0;
	if (e->due_ns == 0) {
		*first = *e;
		return 0;
	}
	if (!due_passed(&search->now, e->due_ns))
		return search->steps < STEPS_MAX;
	if ((search->since_ns == 0 || (int64_t)e->due_ns < search->since_ns) &&
	    read_and_compare(search, e) == -1)
		return -1;
	search->due_cnt++;
	return search->steps < STEPS_MAX && search->due_cnt < DUE_MAX;
}

/*
 * Messages stay in this table after their time, until a consumer comes.  It is
 * sorted by that time, but a message may have been pushed later than that.
 */
static int
search_waiting(struct search *search)
{
	struct entry e = { .due_ns = 0 };
	int got;

	while ((got = view_find_delayed(search->tx, search->g, e.due_ns, e.seq,
	    &e)) == 1) {
		if (!due_passed(&search->now, e.due_ns) ||
		    (search->since_ns != 0 &&
		    (int64_t)e.due_ns >= search->since_ns))
			return 0;
		if ((got = consider_entry(search, &e)) != 1)
			return got;
		e.seq++;
	}
	return got;
}

static int
search_lanes(struct search *search)
{
	unsigned int lane = 0;
	uint64_t seq = 0;
	struct entry e;
	int got;

	search->due_cnt = 0;
	while ((got = view_find_ready(search->tx, search->g, &lane, seq,
	    &e)) == 1) {
		got = consider_entry(search, &e);
		if (got == -1)
			return -1;
		seq = e.seq + 1;
		if (got == 0) {
			lane++;
			seq = search->due_cnt = 0;
		}
	}
	return got;
}

static int
search_parked(struct search *search)
{
	struct entry e = { .key_hash = 0 };
	int got = 0;

	search->due_cnt = 0;
	while (search->steps < STEPS_MAX &&
	    (got = view_next_parked(search->tx, search->g, &e)) == 1) {
		got = consider_entry(search, &e);
		if (got == -1)
			return -1;
		e.seq++;
		if (got == 0) {
			e.seq = UINT64_MAX;
			search->due_cnt = 0;
		}
	}
	return got;
}

/* Move past the finished or taken messages that include seq: 1, 0, -1. */
static int
skip_unavailable(struct search *search, uint64_t seq, struct wal_mark *at)
{
	struct claim_row claim;
	struct range done;
	int got = done_find(search->tx, search->g->no, seq, &done);

	if (got == 1)
		*at = (struct wal_mark){ done.end_pos, done.end };
	if (got != 0)
		return got;
	got = claim_find_covering(search->tx, search->g->no, seq, &claim);
	if (got == 1)
		*at = (struct wal_mark){ claim.end, claim.start + claim.count };
	return got;
}

static int
search_log(struct search *search)
{
	struct wal_mark at = { search->g->cursor_pos, search->g->cursor_seq };
	struct scanned s;
	int got;

	search->due_cnt = 0;
	do {
		got = scan_read(search->tx->disk, at, &s);
		if (got != ITEM_MESSAGE)
			return got;
		at = (struct wal_mark){ s.e.end, s.e.seq + 1 };
		got = skip_unavailable(search, s.e.seq, &at);
		if (got != 0)
			search->steps++;
		else if (scan_apply_note(search->tx, search->g, &s) == -1)
			return -1;
		else
			got = consider_entry(search, &s.e);
	} while (got == 1 && search->steps < STEPS_MAX);
	return got;
}

int
ready_find_oldest(struct txn *tx, const struct group *g,
    struct queue_group_stats *stats)
{
	struct search search = { .tx = tx, .g = g, .now = due_now(tx->disk) };

	stats->ready_since_known = true;
	if (stats->ready == 0)
		return 0;
	if (search_waiting(&search) == -1 || search_lanes(&search) == -1 ||
	    search_log(&search) == -1 || search_parked(&search) == -1)
		return -1;
	if (search.first_plain.count > 0 &&
	    read_and_compare(&search, &search.first_plain) == -1)
		return -1;
	stats->ready_since_ns = search.since_ns;
	if (search.since_ns == 0 && search.steps >= STEPS_MAX)
		stats->ready_since_known = false;
	return 0;
}
