/*
 * scan_log: read the log at a group's cursor.
 *
 * The cursor jumps over finished and claimed ranges without reading them.
 * Messages that are damaged or missing are journaled once as a gap, and then
 * count as finished in every group.
 */

#include "scan_log.h"

#include <errno.h>

#include "journal.h"

static int
record_damaged_range(struct txn *tx, uint64_t start, uint64_t end,
    uint64_t end_pos)
{
	struct record record = { .type = J_GAP,
	    .gap = { start, end, end_pos } };

	if (journal_add_and_commit(tx, &record) == -1)
		return -1;
	if (index_is_broken(tx->index)) {
		errno = EBADMSG;
		return -1;
	}
	msg_count_as_damaged(tx->disk, start, end);
	return 0;
}

static void
advance_cursor(struct group *group, uint64_t seq, uint64_t pos)
{
	/* A take that finds nothing must not cause a commit. */
	if (seq == group->cursor_seq && pos <= group->cursor_pos)
		return;
	group->cursor_seq = seq;
	if (group->cursor_pos < pos)
		group->cursor_pos = pos;
	group->dirty = true;
}

int
scan_skip_finished(struct txn *tx, struct group *group)
{
	struct range range;
	int got = done_find(tx, group->no, group->cursor_seq, &range);

	if (got == 1)
		advance_cursor(group, range.end, range.end_pos);
	return got;
}

/*
 * Move the cursor past finished and claimed messages.  Then set
 * group->plain_end to the next message that needs a lookup in the index.  Set
 * *has_note if the message at the cursor has a note.
 */
static int
skip_finished_and_claimed(struct txn *tx, struct group *group, bool *has_note)
{
	uint64_t tries, due;
	struct claim_row claim;
	struct range range;
	struct ikey key;
	int got;

	for (;;) {
		if ((got = scan_skip_finished(tx, group)) == -1)
			return -1;
		if (got == 1)
			continue;
		if ((got = claim_find_covering(tx, group->no, group->cursor_seq,
		    &claim)) == -1)
			return -1;
		if (got == 0)
			break;
		advance_cursor(group, claim.start + claim.count, claim.end);
	}
	group->plain_end = UINT64_MAX;
	if ((got = done_find_next(tx, group->no, group->cursor_seq,
	    &range)) == -1)
		return -1;
	if (got == 1)
		group_require_lookup_at(group, range.start);
	if ((got = claim_find_next(tx, group->no, group->cursor_seq,
	    &claim)) == -1)
		return -1;
	if (got == 1)
		group_require_lookup_at(group, claim.start);
	if (group->notes == 0)
		return 0;
	if ((got = retry_note_get(tx, group, group->cursor_seq,
	    &tries, &due)) == -1)
		return -1;
	if (got == 1) {
		*has_note = true;
		group_require_lookup_at(group, group->cursor_seq + 1);
		return 0;
	}
	ikey_init(&key, T_NOTE);
	ikey_append_u32(&key, group->no);
	ikey_append_u64(&key, group->cursor_seq);
	if ((got = index_seek(tx->index, &key, GROUP_PREFIX, NULL)) == -1)
		return -1;
	if (got == 1)
		group_require_lookup_at(group, ikey_get64(&key, GROUP_PREFIX));
	return 0;
}

/*
 * The cursor has reached the end of the log.  If it has not seen all message
 * numbers, the last messages are damaged, so journal a gap.
 */
static int
record_damage_at_end(struct txn *tx, struct group *group)
{
	struct disk *disk = tx->disk;
	uint64_t tail, tail_seq;
	int rc = 0;

	if (wal_visible(&disk->log).seq <= group->cursor_seq)
		return 0;
	if (disk_lock(disk, LOCK_APPEND) == -1)
		return -1;
	rc = wal_get_exact_tail(&disk->log, &tail, &tail_seq);
	if (rc == -1 && errno == ENOENT)
		/* The segment is lost, with its messages. */
		rc = 0;
	if (rc == 0 && wal_visible(&disk->log).pos == tail &&
	    group->cursor_pos >= tail && tail_seq > group->cursor_seq)
		rc = record_damaged_range(tx, group->cursor_seq, tail_seq,
		    tail);
	disk_unlock(disk, LOCK_APPEND);
	return rc;
}

int
scan_next(struct txn *tx, struct group *group, struct scanned *scanned)
{
	uint64_t limit = wal_visible(&tx->disk->log).pos, pos;
	struct queue_message message;
	struct wal_batch batch;
	struct msg_head head;
	bool has_note = false;
	int got;

	for (;;) {
		if (group->cursor_seq >= group->plain_end &&
		    skip_finished_and_claimed(tx, group, &has_note) == -1)
			return -1;
		pos = group->cursor_pos;
		got = pos >= limit ? ITEM_NONE :
		    msg_read_item(&tx->disk->log_rd, &pos, limit, &batch, &head,
		    &message);
		if (got == -1)
			return -1;
		if (got == ITEM_NONE) {
			advance_cursor(group, group->cursor_seq, limit);
			return record_damage_at_end(tx, group);
		}
		advance_cursor(group, group->cursor_seq, pos);
		if (got == ITEM_DAMAGE)
			continue;
		if (got == ITEM_BATCH)
			head.seq = batch.seq;
		/* A jump in the numbers means that messages were lost. */
		if (head.seq > group->cursor_seq) {
			if (record_damaged_range(tx, group->cursor_seq,
			    head.seq, pos) == -1)
				return -1;
			continue;
		}
		if (got == ITEM_BATCH) {
			advance_cursor(group, group->cursor_seq,
			    pos + WAL_BATCH_SIZE);
			continue;
		}
		if (head.seq == group->cursor_seq)
			break;
		advance_cursor(group, group->cursor_seq, pos + head.size);
	}
	*scanned = (struct scanned){ .e = msg_as_entry(pos, &head, &message),
	    .record = head.record };
	return has_note ? scan_load_retry_state(tx, group, scanned) : 1;
}

int
scan_load_retry_state(struct txn *tx, const struct group *group,
    struct scanned *scanned)
{
	uint64_t due;
	int got = retry_note_get(tx, group, scanned->e.seq,
	    &scanned->tries, &due);

	scanned->tried = got == 1;
	/* After a try or a kick, the delay of the push no longer applies. */
	if (scanned->tried)
		scanned->e.due_ns = due;
	return got == -1 ? -1 : 1;
}

void
scan_extend_plain_range(const struct txn *tx, const struct group *group,
    struct scanned *scanned, uint64_t max_count, uint64_t max_bytes)
{
	if (scanned->e.key_hash != 0 || scanned->e.due_ns != 0 ||
	    scanned->tried)
		return;
	if (max_count > group->plain_end - scanned->e.seq)
		max_count = group->plain_end - scanned->e.seq;
	msg_extend_plain_range(&tx->disk->log_rd, &scanned->e,
	    max_count, max_bytes);
}

void
scan_move_cursor_past(struct group *group, const struct scanned *scanned)
{
	group->cursor_seq = scanned->e.seq + scanned->e.count;
	group->cursor_pos = scanned->e.end;
	group->dirty = true;
}

int
scan_read(struct disk *disk, struct wal_mark from, struct scanned *scanned)
{
	uint64_t limit = wal_visible(&disk->log).pos, pos = from.pos;
	struct queue_message message;
	struct wal_batch batch;
	struct msg_head head;

	while (pos < limit) {
		int got = msg_read_item(&disk->log_rd, &pos, limit, &batch,
		    &head, &message);

		if (got == ITEM_MESSAGE && head.seq >= from.seq) {
			scanned->e = msg_as_entry(pos, &head, &message);
			scanned->record = head.record;
			return got;
		}
		if (got == ITEM_MESSAGE)
			pos += head.size;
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
scan_find_range_end(struct disk *disk, uint64_t seq, uint64_t pos,
    uint64_t *count, uint64_t max_bytes, uint64_t *end)
{
	uint64_t limit = wal_visible(&disk->log).pos, start_pos = pos;
	struct queue_message message;
	struct wal_batch batch;
	struct msg_head head;
	int got;

	*end = pos;
	while ((got = msg_read_item(&disk->log_rd, &pos, limit, &batch, &head,
	    &message)) != ITEM_NONE) {
		if (got == -1)
			return -1;
		if (got == ITEM_BATCH) {
			pos += WAL_BATCH_SIZE;
			continue;
		}
		if (got == ITEM_DAMAGE)
			continue;
		if (head.seq >= seq + *count)
			break;
		if (*end > start_pos &&
		    pos + head.size - start_pos > max_bytes) {
			*count = head.seq - seq;
			break;
		}
		pos += head.size;
		*end = pos;
		if (head.seq + 1 == seq + *count)
			break;
	}
	return 0;
}
