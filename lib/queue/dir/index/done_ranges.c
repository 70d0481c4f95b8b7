/*
 * done_ranges: store each group's finished messages as ranges of numbers, and
 * work out which messages all groups have finished.
 */

#include "message_state.h"

#include <sys/param.h>

/*
 * Decode a range and return 1.  An empty range would make callers loop for
 * ever, so treat it as damage and return -1.
 */
static int
decode_range(struct txn *tx, const struct ikey *key, const struct ival *value,
    struct range *range)
{
	range->start = ikey_get64(key, GROUP_PREFIX);
	range->end = value->words[0];
	range->end_pos = value->words[1];
	if (range->start < range->end)
		return 1;
	index_mark_broken(tx->index);
	return -1;
}

static int
store_range(struct txn *tx, uint32_t group_no, const struct range *range)
{
	struct ikey key;
	struct ival value;

	row_make_key(&key, T_DONE, group_no, range->start);
	value.words_cnt = 2;
	value.words[0] = range->end;
	value.words[1] = range->end_pos;
	value.tail_len = 0;
	return index_put(tx->index, &key, &value);
}

static int
delete_range(struct txn *tx, uint32_t group_no, uint64_t start)
{
	struct ikey key;

	row_make_key(&key, T_DONE, group_no, start);
	return index_del(tx->index, &key);
}

/* Find the last finished range that begins at or before message seq. */
static int
find_range_at_or_before(struct txn *tx, uint32_t group_no, uint64_t seq,
    struct range *range)
{
	struct ikey key;
	struct ival value;
	int got;

	*range = (struct range){ 0, 0, 0 };
	row_make_key(&key, T_DONE, group_no, seq);
	got = index_seek_back(tx->index, &key, GROUP_PREFIX, &value);
	return got == 1 ? decode_range(tx, &key, &value, range) : got;
}

int
done_find_next(struct txn *tx, uint32_t group_no, uint64_t seq,
    struct range *range)
{
	struct ikey key;
	struct ival value;
	int got;

	*range = (struct range){ 0, 0, 0 };
	row_make_key(&key, T_DONE, group_no, seq);
	got = index_seek(tx->index, &key, GROUP_PREFIX, &value);
	return got == 1 ? decode_range(tx, &key, &value, range) : got;
}

int
done_find_last(struct txn *tx, uint32_t group_no, struct range *range)
{
	return find_range_at_or_before(tx, group_no, UINT64_MAX, range);
}

int
done_find(struct txn *tx, uint32_t group_no, uint64_t seq, struct range *range)
{
	int got = find_range_at_or_before(tx, group_no, seq, range);

	return got == 1 ? range->end > seq : got;
}

/*
 * Count the messages in [start, end) that every group has finished, apart from
 * the group `ignored`, which may be NULL.
 */
static int
count_finished_by_all(struct txn *tx, const struct group *ignored,
    uint64_t start, uint64_t end, uint64_t *cnt)
{
	uint64_t next, up_to;
	struct range range;
	bool finished_by_all;

	*cnt = 0;
	while (start < end) {
		finished_by_all = true;
		up_to = end;
		next = start;
		for (size_t i = 0; i < tx->groups_cnt; i++) {
			const struct group *group = &tx->groups[i];
			int got;

			if (group == ignored)
				continue;
			if ((got = done_find(tx, group->no, start,
			    &range)) == -1)
				return -1;
			if (got == 1) {
				if (range.end < up_to)
					up_to = range.end;
				continue;
			}
			finished_by_all = false;
			got = done_find_next(tx, group->no, start, &range);
			if (got == -1)
				return -1;
			if (got == 0 || range.start >= end)
				return 0;
			if (range.start > next)
				next = range.start;
		}
		if (finished_by_all) {
			*cnt += up_to - start;
			start = up_to;
		} else {
			start = next;
		}
	}
	return 0;
}

/*
 * The group has finished the messages [start, end), or made them unfinished
 * again.  Adjust the queue's totals by those that all other groups have
 * finished.
 */
static int
update_queue_totals(struct txn *tx, const struct group *group, uint64_t start,
    uint64_t end, uint64_t bytes, bool is_finished)
{
	uint64_t cnt = end - start, counted_bytes = bytes;
	struct root *root = tx->root;

	if (tx->groups_cnt > 1) {
		if (count_finished_by_all(tx, group, start, end, &cnt) == -1)
			return -1;
		counted_bytes = end > start ? bytes / (end - start) * cnt : 0;
	}
	if (is_finished) {
		root->finished += cnt;
		root->finished_bytes += counted_bytes;
	} else {
		root->finished -= MIN(cnt, root->finished);
		root->finished_bytes -= MIN(counted_bytes,
		    root->finished_bytes);
	}
	return 0;
}

/* Count [start, end), which may be empty, as newly finished. */
static int
add_to_finished_totals(struct txn *tx, struct group *group, uint64_t start,
    uint64_t end, uint64_t bytes)
{
	if (start >= end)
		return 0;
	group->finished += end - start;
	return update_queue_totals(tx, group, start, end, bytes, true);
}

static void
extend_range(struct range *range, const struct range *other)
{
	if (other->end > range->end ||
	    (other->end == range->end && other->end_pos > range->end_pos)) {
		range->end = other->end;
		range->end_pos = other->end_pos;
	}
}

/* The new range is merged with all ranges that it overlaps or touches. */
int
done_add(struct txn *tx, struct group *group, uint64_t start, uint64_t end,
    uint64_t end_pos, uint64_t bytes)
{
	struct range merged = { start, end, end_pos }, existing;
	uint64_t counted_end = start;
	int got;

	if (start >= end)
		return 0;
	if (tx->root->touched_end < end)
		tx->root->touched_end = end;
	group_require_lookup_at(group, start);
	group->dirty = true;
	if ((got = find_range_at_or_before(tx, group->no, start,
	    &existing)) == -1)
		return -1;
	if (got == 1 && existing.end >= start) {
		merged.start = existing.start;
		extend_range(&merged, &existing);
		counted_end = existing.end;
	}
	while (counted_end <= end && (got = done_find_next(tx, group->no,
	    counted_end, &existing)) == 1 && existing.start <= end) {
		if (add_to_finished_totals(tx, group, counted_end,
		    existing.start, bytes) == -1 ||
		    delete_range(tx, group->no, existing.start) == -1)
			return -1;
		extend_range(&merged, &existing);
		counted_end = existing.end;
	}
	if (got == -1 ||
	    add_to_finished_totals(tx, group, counted_end, end, bytes) == -1)
		return -1;
	return store_range(tx, group->no, &merged);
}

int
done_remove(struct txn *tx, struct group *group, const struct range *unfinished,
    uint64_t pos)
{
	struct range range, left, right;
	int got;

	if ((got = done_find(tx, group->no, unfinished->start, &range)) != 1)
		return got;
	if (range.end < unfinished->end)
		return 0;
	if (delete_range(tx, group->no, range.start) == -1)
		return -1;
	left = (struct range){ range.start, unfinished->start, pos };
	right = (struct range){ unfinished->end, range.end, range.end_pos };
	if (left.start < left.end && store_range(tx, group->no, &left) == -1)
		return -1;
	if (right.start < right.end && store_range(tx, group->no, &right) == -1)
		return -1;
	group_require_lookup_at(group, unfinished->start);
	group->dirty = true;
	group->finished -= unfinished->end - unfinished->start;
	return update_queue_totals(tx, group, unfinished->start,
	    unfinished->end, unfinished->end_pos - pos, false);
}

int
done_recount(struct txn *tx)
{
	return count_finished_by_all(tx, NULL, 0,
	    tx->groups_cnt == 0 ? 0 : tx->root->touched_end,
	    &tx->root->finished);
}

int
done_replace_all(struct txn *tx, struct group *group, uint64_t end,
    uint64_t end_pos)
{
	struct range range = { 0, end, end_pos };

	if (rows_del_group(tx, T_DONE, group->no) == -1)
		return -1;
	if (end > 0 && store_range(tx, group->no, &range) == -1)
		return -1;
	if (tx->root->touched_end < end)
		tx->root->touched_end = end;
	group->finished = end;
	group->plain_end = 0;
	group->dirty = true;
	return done_recount(tx);
}

int
done_truncate(struct txn *tx, struct group *group, uint64_t end,
    uint64_t end_pos)
{
	struct range range;
	int got;

	while ((got = done_find_last(tx, group->no, &range)) == 1 &&
	    range.end > end) {
		if (delete_range(tx, group->no, range.start) == -1)
			return -1;
		group->finished -= range.end -
		    (range.start > end ? range.start : end);
		if (range.start < end) {
			range.end = end;
			range.end_pos = end_pos;
			if (store_range(tx, group->no, &range) == -1)
				return -1;
		}
	}
	group->plain_end = 0;
	group->dirty = true;
	return got == -1 ? -1 : done_recount(tx);
}

int
done_is_removable(struct txn *tx, uint64_t start, uint64_t end, uint64_t *up_to)
{
	uint64_t needed_end = start, seq;
	struct claim_row claim;
	struct dead_row dead;
	struct range range;
	int got;

	*up_to = end;
	for (size_t i = 0; i < tx->groups_cnt + tx->leaving_cnt; i++) {
		const struct group *group = &tx->groups[i];

		/* A removed group needs only the messages of its claims. */
		range.end = end;
		got = i < tx->groups_cnt ?
		    done_find(tx, group->no, start, &range) : 1;
		if (got == -1)
			return -1;
		if (got == 0) {
			if ((got = done_find_next(tx, group->no, start,
			    &range)) == -1)
				return -1;
			if (got == 0 || range.start > end)
				range.start = end;
			if (range.start > needed_end)
				needed_end = range.start;
			continue;
		}
		if (range.end < *up_to)
			*up_to = range.end;
		/*
		 * A finished message is needed while it is claimed: qpop -m
		 * acknowledges a message before reading it.
		 */
		if ((got = claim_find_covering(tx, group->no, start,
		    &claim)) == -1)
			return -1;
		if (got == 1 && needed_end < claim.start + claim.count)
			needed_end = claim.start + claim.count < end ?
			    claim.start + claim.count : end;
		else if (got == 0 &&
		    (got = claim_find_next(tx, group->no, start,
		    &claim)) == 1 &&
		    claim.start < *up_to)
			*up_to = claim.start;
		if (got == -1)
			return -1;
		seq = start;
		if (group->dead == 0)
			continue;
		if ((got = dead_find_next(tx, group->no, &seq, &dead,
		    NULL)) == -1)
			return -1;
		if (got == 1 && seq == start && needed_end == start)
			needed_end = start + 1;
		if (got == 1 && seq < *up_to)
			*up_to = seq;
	}
	if (needed_end > start) {
		*up_to = needed_end;
		return 0;
	}
	return 1;
}
