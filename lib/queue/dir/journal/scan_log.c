/*
 * scan_log: a group's cursor over the message log.
 *
 * Ranges of finished messages and claims are jumped over by their positions.
 * What the log should hold but does not (a damaged record) is journaled as a
 * gap, once, and is then finished for every group.
 */

#include "scan_log.h"

#include <errno.h>

#include "journal.h"

static int
gap(struct txn *tx, uint64_t start, uint64_t end, uint64_t end_pos)
{
	struct record r = { .type = J_GAP, .gap = { start, end, end_pos } };

	if (journal_write(tx, &r) == -1)
		return -1;
	if (index_is_broken(tx->index)) {
		errno = EBADMSG;
		return -1;
	}
	msg_note_damaged(tx->disk, start, end);
	return 0;
}

static void
jump(struct group *g, uint64_t seq, uint64_t pos)
{
	/* A take that finds nothing must not cause a commit. */
	if (seq == g->cursor_seq && pos <= g->cursor_pos)
		return;
	g->cursor_seq = seq;
	if (g->cursor_pos < pos)
		g->cursor_pos = pos;
	g->dirty = true;
}

int
scan_skip_finished(struct txn *tx, struct group *g)
{
	struct range r;
	int got = done_find(tx, g->no, g->cursor_seq, &r);

	if (got == 1)
		jump(g, r.end, r.end_pos);
	return got;
}

/* Get past finished and taken messages; find how far nothing more is known. */
static int
settle(struct txn *tx, struct group *g, bool *noted)
{
	uint64_t tries, due;
	struct claim_row c;
	struct range r;
	struct ikey k;
	int got;

	for (;;) {
		if ((got = scan_skip_finished(tx, g)) == -1)
			return -1;
		if (got == 1)
			continue;
		if ((got = claim_find_covering(tx, g->no, g->cursor_seq,
		    &c)) == -1)
			return -1;
		if (got == 0)
			break;
		jump(g, c.start + c.count, c.end);
	}
	g->plain_end = UINT64_MAX;
	if ((got = done_find_next(tx, g->no, g->cursor_seq, &r)) == -1)
		return -1;
	if (got == 1)
		group_limit_plain_run(g, r.start);
	if ((got = claim_next(tx, g->no, g->cursor_seq, &c)) == -1)
		return -1;
	if (got == 1)
		group_limit_plain_run(g, c.start);
	if (g->notes == 0)
		return 0;
	if ((got = note_get(tx, g, g->cursor_seq, &tries, &due)) == -1)
		return -1;
	if (got == 1) {
		*noted = true;
		group_limit_plain_run(g, g->cursor_seq + 1);
		return 0;
	}
	ikey_init(&k, T_NOTE);
	ikey_append_u32(&k, g->no);
	ikey_append_u64(&k, g->cursor_seq);
	if ((got = index_seek(tx->index, &k, 5, NULL)) == -1)
		return -1;
	if (got == 1)
		group_limit_plain_run(g, ikey_get64(&k, 5));
	return 0;
}

/* At the visible end, but numbers are missing: damage to the very last. */
static int
gap_at_end(struct txn *tx, struct group *g)
{
	struct disk *disk = tx->disk;
	uint64_t tail, tail_seq;
	int r = 0;

	if (wal_visible(&disk->log).seq <= g->cursor_seq)
		return 0;
	if (disk_lock(disk, LOCK_APPEND) == -1)
		return -1;
	r = wal_end(&disk->log, &tail, &tail_seq);
	if (r == -1 && errno == ENOENT)
		r = 0;			/* the file is lost, and all in it */
	if (r == 0 && wal_visible(&disk->log).pos == tail &&
	    g->cursor_pos >= tail && tail_seq > g->cursor_seq)
		r = gap(tx, g->cursor_seq, tail_seq, tail);
	disk_unlock(disk, LOCK_APPEND);
	return r;
}

int
scan_next(struct txn *tx, struct group *g, struct scanned *s)
{
	uint64_t limit = wal_visible(&tx->disk->log).pos, pos;
	struct queue_message m;
	struct wal_batch b;
	struct msg_head h;
	bool noted = false;
	int got;

	for (;;) {
		if (g->cursor_seq >= g->plain_end &&
		    settle(tx, g, &noted) == -1)
			return -1;
		pos = g->cursor_pos;
		got = pos >= limit ? ITEM_NONE :
		    msg_read_item(&tx->disk->log_rd, &pos, limit, &b, &h, &m);
		if (got == -1)
			return -1;
		if (got == ITEM_NONE) {
			jump(g, g->cursor_seq, limit);
			return gap_at_end(tx, g);
		}
		jump(g, g->cursor_seq, pos);
		if (got == ITEM_DAMAGE)
			continue;
		if (got == ITEM_BATCH)
			h.seq = b.seq;
		if (h.seq > g->cursor_seq) {
			if (gap(tx, g->cursor_seq, h.seq, pos) == -1)
				return -1;
			continue;
		}
		if (got == ITEM_BATCH) {
			jump(g, g->cursor_seq, pos + WAL_BATCH_SIZE);
			continue;
		}
		if (h.seq == g->cursor_seq)
			break;
		jump(g, g->cursor_seq, pos + h.size);
	}
	*s = (struct scanned){ .e = msg_as_entry(pos, &h, &m),
		.record = h.record };
	return noted ? scan_apply_note(tx, g, s) : 1;
}

int
scan_apply_note(struct txn *tx, const struct group *g, struct scanned *s)
{
	uint64_t due;
	int got = note_get(tx, g, s->e.seq, &s->tries, &due);

	s->tried = got == 1;
	if (s->tried)		/* tried or kicked: its first delay is over */
		s->e.due_ns = due;
	return got == -1 ? -1 : 1;
}

void
scan_extend_run(const struct txn *tx, const struct group *g, struct scanned *s,
    uint64_t max_count, uint64_t max_bytes)
{
	if (s->e.key_hash != 0 || s->e.due_ns != 0 || s->tried)
		return;
	if (max_count > g->plain_end - s->e.seq)
		max_count = g->plain_end - s->e.seq;
	msg_extend_run(&tx->disk->log_rd, &s->e, max_count, max_bytes);
}

void
scan_pass(struct group *g, const struct scanned *s)
{
	g->cursor_seq = s->e.seq + s->e.count;
	g->cursor_pos = s->e.end;
	g->dirty = true;
}

int
scan_read(struct disk *disk, struct wal_mark from, struct scanned *s)
{
	uint64_t limit = wal_visible(&disk->log).pos, pos = from.pos;
	struct queue_message m;
	struct wal_batch b;
	struct msg_head h;

	while (pos < limit) {
		int got = msg_read_item(&disk->log_rd, &pos, limit, &b, &h, &m);

		if (got == ITEM_MESSAGE && h.seq >= from.seq) {
			s->e = msg_as_entry(pos, &h, &m);
			s->record = h.record;
			return got;
		}
		if (got == ITEM_MESSAGE)
			pos += h.size;
		else if (got == ITEM_BATCH)
			pos += WAL_BATCH_SIZE;
		else if (got == -1)
			return -1;
		else if (got == ITEM_NONE)
			break;
	}
	return ITEM_NONE;
}

int
scan_find_run_end(struct disk *disk, uint64_t seq, uint64_t pos,
    uint64_t *count, uint64_t bytes, uint64_t *end)
{
	uint64_t limit = wal_visible(&disk->log).pos, from = pos;
	struct queue_message m;
	struct wal_batch b;
	struct msg_head h;
	int got;

	*end = pos;
	while ((got = msg_read_item(&disk->log_rd, &pos, limit, &b, &h,
	    &m)) != ITEM_NONE) {
		if (got == -1)
			return -1;
		if (got == ITEM_BATCH) {
			pos += WAL_BATCH_SIZE;
			continue;
		}
		if (got == ITEM_DAMAGE)
			continue;
		if (h.seq >= seq + *count)
			break;
		if (*end > from && pos + h.size - from > bytes) {
			*count = h.seq - seq;
			break;
		}
		pos += h.size;
		*end = pos;
		if (h.seq + 1 == seq + *count)
			break;
	}
	return 0;
}
