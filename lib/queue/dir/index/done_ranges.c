/*
 * done_ranges: which messages each group has finished, as ranges; and from that,
 * which are finished by all of them or may be removed.
 */

#include "message_state.h"

#include <sys/param.h>

/* 1, or -1 for an empty range, on which a walk would never end. */
static int
range_from(struct txn *tx, const struct ikey *k, const struct ival *v,
    struct range *r)
{
	r->start = ikey_get64(k, GROUP_PREFIX);
	r->end = v->w[0];
	r->end_pos = v->w[1];
	if (r->start < r->end)
		return 1;
	index_mark_broken(tx->index);
	return -1;
}

static int
range_put(struct txn *tx, uint32_t group, const struct range *r)
{
	struct ikey k;
	struct ival v;

	row_make_key(&k, T_DONE, group, r->start);
	v.n = 2;
	v.w[0] = r->end;
	v.w[1] = r->end_pos;
	v.tail_len = 0;
	return index_put(tx->index, &k, &v);
}

static int
range_del(struct txn *tx, uint32_t group, uint64_t start)
{
	struct ikey k;

	row_make_key(&k, T_DONE, group, start);
	return index_del(tx->index, &k);
}

/* The last range that begins at or before seq. */
static int
range_before(struct txn *tx, uint32_t group, uint64_t seq, struct range *r)
{
	struct ikey k;
	struct ival v;
	int got;

	*r = (struct range){ 0, 0, 0 };
	row_make_key(&k, T_DONE, group, seq);
	got = index_seek_back(tx->index, &k, GROUP_PREFIX, &v);
	return got == 1 ? range_from(tx, &k, &v, r) : got;
}

int
done_find_next(struct txn *tx, uint32_t group, uint64_t seq, struct range *r)
{
	struct ikey k;
	struct ival v;
	int got;

	*r = (struct range){ 0, 0, 0 };
	row_make_key(&k, T_DONE, group, seq);
	got = index_seek(tx->index, &k, GROUP_PREFIX, &v);
	return got == 1 ? range_from(tx, &k, &v, r) : got;
}

int
done_find_last(struct txn *tx, uint32_t group, struct range *r)
{
	return range_before(tx, group, UINT64_MAX, r);
}

int
done_find(struct txn *tx, uint32_t group, uint64_t seq, struct range *r)
{
	int got = range_before(tx, group, seq, r);

	return got == 1 ? r->end > seq : got;
}

/* Messages of [start, end) that every group but `but` (NULL: none) finished. */
static int
done_common(struct txn *tx, const struct group *but, uint64_t start,
    uint64_t end, uint64_t *cnt)
{
	uint64_t next, up_to;
	struct range r;
	bool all;

	*cnt = 0;
	while (start < end) {
		all = true;
		up_to = end;
		next = start;
		for (size_t i = 0; i < tx->groups_cnt; i++) {
			const struct group *g = &tx->groups[i];
			int got;

			if (g == but)
				continue;
			if ((got = done_find(tx, g->no, start, &r)) == -1)
				return -1;
			if (got == 1) {
				if (r.end < up_to)
					up_to = r.end;
				continue;
			}
			all = false;
			got = done_find_next(tx, g->no, start, &r);
			if (got == -1)
				return -1;
			if (got == 0 || r.start >= end)
				return 0;
			if (r.start > next)
				next = r.start;
		}
		if (all) {
			*cnt += up_to - start;
			start = up_to;
		} else {
			start = next;
		}
	}
	return 0;
}

/* Count messages that g has newly (un)finished in the queue's own sums. */
static int
finished_by_all(struct txn *tx, const struct group *g, uint64_t start,
    uint64_t end, uint64_t bytes, bool more)
{
	uint64_t cnt = end - start, part = bytes;
	struct root *r = tx->root;

	if (tx->groups_cnt > 1) {
		if (done_common(tx, g, start, end, &cnt) == -1)
			return -1;
		part = end > start ? bytes / (end - start) * cnt : 0;
	}
	if (more) {
		r->finished += cnt;
		r->finished_bytes += part;
	} else {
		r->finished -= MIN(cnt, r->finished);
		r->finished_bytes -= MIN(part, r->finished_bytes);
	}
	return 0;
}

/* Count [start, end), which may be empty, as newly finished. */
static int
count_new(struct txn *tx, struct group *g, uint64_t start, uint64_t end,
    uint64_t bytes)
{
	if (start >= end)
		return 0;
	g->finished += end - start;
	return finished_by_all(tx, g, start, end, bytes, true);
}

static void
extend(struct range *r, const struct range *by)
{
	if (by->end > r->end || (by->end == r->end && by->end_pos > r->end_pos)) {
		r->end = by->end;
		r->end_pos = by->end_pos;
	}
}

/* [start, end) becomes one with all ranges that it overlaps or touches. */
int
done_add(struct txn *tx, struct group *g, uint64_t start, uint64_t end,
    uint64_t end_pos, uint64_t bytes)
{
	struct range r = { start, end, end_pos }, o;
	uint64_t counted = start;
	int got;

	if (start >= end)
		return 0;
	if (tx->root->touched_end < end)
		tx->root->touched_end = end;
	group_limit_plain_run(g, start);
	g->dirty = true;
	if ((got = range_before(tx, g->no, start, &o)) == -1)
		return -1;
	if (got == 1 && o.end >= start) {
		r.start = o.start;
		extend(&r, &o);
		counted = o.end;
	}
	while (counted <= end && (got = done_find_next(tx, g->no, counted,
	    &o)) == 1 && o.start <= end) {
		if (count_new(tx, g, counted, o.start, bytes) == -1 ||
		    range_del(tx, g->no, o.start) == -1)
			return -1;
		extend(&r, &o);
		counted = o.end;
	}
	if (got == -1 || count_new(tx, g, counted, end, bytes) == -1)
		return -1;
	return range_put(tx, g->no, &r);
}

int
done_remove(struct txn *tx, struct group *g, const struct range *out,
    uint64_t pos)
{
	struct range r, left, right;
	int got;

	if ((got = done_find(tx, g->no, out->start, &r)) != 1)
		return got;
	if (r.end < out->end)
		return 0;
	if (range_del(tx, g->no, r.start) == -1)
		return -1;
	left = (struct range){ r.start, out->start, pos };
	right = (struct range){ out->end, r.end, r.end_pos };
	if (left.start < left.end && range_put(tx, g->no, &left) == -1)
		return -1;
	if (right.start < right.end && range_put(tx, g->no, &right) == -1)
		return -1;
	group_limit_plain_run(g, out->start);
	g->dirty = true;
	g->finished -= out->end - out->start;
	return finished_by_all(tx, g, out->start, out->end, out->end_pos - pos,
	    false);
}

int
done_recount(struct txn *tx)
{
	return done_common(tx, NULL, 0, tx->groups_cnt == 0 ? 0 :
	    tx->root->touched_end, &tx->root->finished);
}

int
done_replace_all(struct txn *tx, struct group *g, uint64_t end,
    uint64_t end_pos)
{
	struct range r = { 0, end, end_pos };

	if (rows_del_group(tx, T_DONE, g->no) == -1)
		return -1;
	if (end > 0 && range_put(tx, g->no, &r) == -1)
		return -1;
	if (tx->root->touched_end < end)
		tx->root->touched_end = end;
	g->finished = end;
	g->plain_end = 0;
	g->dirty = true;
	return done_recount(tx);
}

int
done_truncate(struct txn *tx, struct group *g, uint64_t end, uint64_t end_pos)
{
	struct range r;
	int got;

	while ((got = done_find_last(tx, g->no, &r)) == 1 && r.end > end) {
		if (range_del(tx, g->no, r.start) == -1)
			return -1;
		g->finished -= r.end - (r.start > end ? r.start : end);
		if (r.start < end) {
			r.end = end;
			r.end_pos = end_pos;
			if (range_put(tx, g->no, &r) == -1)
				return -1;
		}
	}
	g->plain_end = 0;
	g->dirty = true;
	return got == -1 ? -1 : done_recount(tx);
}

int
done_is_removable(struct txn *tx, uint64_t start, uint64_t end, uint64_t *up_to)
{
	uint64_t next = start, seq;
	struct claim_row c;
	struct dead_row d;
	struct range r;
	int got;

	*up_to = end;
	for (size_t i = 0; i < tx->groups_cnt + tx->leaving_cnt; i++) {
		const struct group *g = &tx->groups[i];

		/* Of a group that was removed only its last claims count. */
		r.end = end;
		got = i < tx->groups_cnt ? done_find(tx, g->no, start, &r) : 1;
		if (got == -1)
			return -1;
		if (got == 0) {
			if ((got = done_find_next(tx, g->no, start, &r)) == -1)
				return -1;
			if (got == 0 || r.start > end)
				r.start = end;
			if (r.start > next)
				next = r.start;
			continue;
		}
		if (r.end < *up_to)
			*up_to = r.end;
		/* Its taker may not have read it yet: with -m, for one. */
		if ((got = claim_find_covering(tx, g->no, start, &c)) == -1)
			return -1;
		if (got == 1 && next < c.start + c.count)
			next = c.start + c.count < end ? c.start + c.count :
			    end;
		else if (got == 0 && (got = claim_next(tx, g->no, start,
		    &c)) == 1 && c.start < *up_to)
			*up_to = c.start;
		if (got == -1)
			return -1;
		seq = start;
		if (g->dead == 0)
			continue;
		if ((got = dead_find_next(tx, g->no, &seq, &d, NULL)) == -1)
			return -1;
		if (got == 1 && seq == start && next == start)
			next = start + 1;
		if (got == 1 && seq < *up_to)
			*up_to = seq;
	}
	if (next > start) {
		*up_to = next;
		return 0;
	}
	return 1;
}
