/*
 * saved_cursor: check whether a lookahead cursor is still valid, and save it in
 * the index, so that a new process need not read the same messages.
 */

#include <sys/param.h>

#include <string.h>

#include "inside.h"
#include "lib/base/crc.h"

/*
 * The cursor is saved only if that spares a new process SAVE_BYTES of reading,
 * plus SAVE_KEY_BYTES for each saved key.
 */
#define SAVE_BYTES	(UINT64_C(128) << 10)
#define SAVE_KEY_BYTES	4096U
#define SAVE_KEYS_MAX	4096U
/*
 * Each finished key or range costs a new process lookups, which count as much
 * as reading this many bytes.
 */
#define STALE_BYTES	(UINT64_C(16) << 10)

void
ahead_reset(struct ahead *ahead)
{
	ahead->mark.state_hash = 0;
	ahead->acked_claim = 0;
	passed_clear(&ahead->passed);
}

/* Hash the values whose change invalidates a cursor.  The result is never 0. */
static uint64_t
hash_queue_state(const struct txn *tx, const struct group *group,
    const struct ahead *ahead)
{
	uint64_t words[] = { group->view, ahead->part, ahead->parts,
	    word_get(&tx->disk->page.ctl->wanted_again),
	    wal_loss_count(&tx->disk->journal),
	    wal_loss_count(&tx->disk->log) };

	return hash64(words, sizeof(words), 0) | 1;
}

static bool
is_cursor_valid_and_ahead(const struct ahead_mark *mark,
    const struct group *group, uint64_t state_hash)
{
	return mark->state_hash == state_hash &&
	    mark->from_seq <= group->cursor_seq &&
	    mark->end.seq > group->cursor_seq;
}

static void
make_saved_cursor_key(struct ikey *key, const struct group *group,
    const struct ahead *ahead)
{
	ikey_init(key, T_AHEAD);
	ikey_append_u32(key, group->no);
	ikey_append_u16(key, ahead->parts);
	ikey_append_u16(key, ahead->part);
}

/*
 * Count the keys and ranges that were finished since the cursor was saved.
 * Only the first take after loading the cursor can measure that.
 */
static uint64_t
count_finished_since_save(const struct ahead *ahead)
{
	size_t gone_cnt = ahead->loaded_cnt - MIN(ahead->loaded_cnt,
	    ahead->passed.cnt);

	return ahead->is_first_take ? gone_cnt + ahead->skipped_cnt : 0;
}

int
saved_cursor_update(struct txn *tx, const struct group *group,
    struct ahead *ahead)
{
	uint64_t spared = ahead->unsaved_bytes +
	    STALE_BYTES * count_finished_since_save(ahead);
	struct ikey key;
	struct ival value;

	if (ahead->passed.cnt > SAVE_KEYS_MAX ||
	    spared < SAVE_BYTES + SAVE_KEY_BYTES * ahead->passed.cnt)
		return 0;
	ahead->unsaved_bytes = 0;
	make_saved_cursor_key(&key, group, ahead);
	value.words_cnt = 1;
	value.words[0] = ahead->passed.cnt;
	value.tail_len = sizeof(ahead->mark);
	memcpy(value.tail, &ahead->mark, sizeof(ahead->mark));
	if (index_put(tx->index, &key, &value) == -1)
		return -1;
	return passed_save(&ahead->passed, tx->index, &key);
}

int
saved_cursor_restore(struct txn *tx, const struct group *group,
    struct ahead *ahead)
{
	uint64_t state_hash = hash_queue_state(tx, group, ahead);
	struct ikey key;
	struct ival value;
	int got;

	ahead->is_first_take = ahead->reopen_cnt != tx->reopen_cnt ||
	    !is_cursor_valid_and_ahead(&ahead->mark, group, state_hash);
	if (!ahead->is_first_take)
		return 0;
	ahead_reset(ahead);
	ahead->loaded_cnt = 0;
	ahead->reopen_cnt = tx->reopen_cnt;
	make_saved_cursor_key(&key, group, ahead);
	if ((got = index_get(tx->index, &key, &value)) == -1)
		return -1;
	if (got == 1 && value.tail_len == sizeof(ahead->mark))
		memcpy(&ahead->mark, value.tail, sizeof(ahead->mark));
	if (got == 1 &&
	    is_cursor_valid_and_ahead(&ahead->mark, group, state_hash)) {
		ahead->loaded_cnt = value.words[0];
		return passed_load(&ahead->passed, tx->index, &key,
		    ahead->loaded_cnt);
	}
	ahead->mark.state_hash = state_hash;
	ahead->mark.end = (struct wal_mark){ group->cursor_pos,
	    group->cursor_seq };
	return 0;
}
