/*
 * saved_cursor: decide whether what a cursor has read still holds, and keep a copy of
 * it in the index, so that a new process need not read the same messages.
 */

#include <sys/param.h>

#include <string.h>

#include "inside.h"
#include "lib/base/crc.h"

/* A copy in the index has to spare this much reading, and more for each key. */
#define SAVE_BYTES	(UINT64_C(128) << 10)
#define SAVE_KEY_BYTES	4096U
#define SAVE_KEYS_MAX	4096U
/* A finished key or range costs every new process lookups, and counts this. */
#define STALE_BYTES	(UINT64_C(16) << 10)

void
ahead_reset(struct ahead *a)
{
	a->mark.era = 0;
	a->acked_claim = 0;
	passed_clear(&a->passed);
}

/* A value other than 0 that changes when what was read may have become void. */
static uint64_t
current_era(const struct txn *tx, const struct group *g, const struct ahead *a)
{
	uint64_t words[] = { g->view, a->part, a->parts,
		word_get(&tx->disk->page.ctl->wanted_again),
		wal_losses(&tx->disk->journal), wal_losses(&tx->disk->log) };

	return hash64(words, sizeof(words), 0) | 1;
}

static bool
mark_is_useful(const struct ahead_mark *mark, const struct group *g,
    uint64_t era)
{
	return mark->era == era && mark->from_seq <= g->cursor_seq &&
	    mark->end.seq > g->cursor_seq;
}

static void
name_copy(struct ikey *k, const struct group *g, const struct ahead *a)
{
	ikey_init(k, T_AHEAD);
	ikey_append_u32(k, g->no);
	ikey_append_u16(k, a->parts);
	ikey_append_u16(k, a->part);
}

/*
 * A copy also gets stale as its messages are finished, with little to read.
 * Only the first take after loading it shows how much work that causes.
 */
static uint64_t
count_stale(const struct ahead *a)
{
	size_t gone_cnt = a->loaded_cnt - MIN(a->loaded_cnt, a->passed.cnt);

	return a->is_first_take ? gone_cnt + a->skipped_cnt : 0;
}

int
saved_cursor_update(struct txn *tx, const struct group *g, struct ahead *a)
{
	uint64_t spared = a->unsaved_bytes + STALE_BYTES * count_stale(a);
	struct ikey k;
	struct ival v;

	if (a->passed.cnt > SAVE_KEYS_MAX ||
	    spared < SAVE_BYTES + SAVE_KEY_BYTES * a->passed.cnt)
		return 0;
	a->unsaved_bytes = 0;
	name_copy(&k, g, a);
	v.words_cnt = 1;
	v.words[0] = a->passed.cnt;
	v.tail_len = sizeof(a->mark);
	memcpy(v.tail, &a->mark, sizeof(a->mark));
	if (index_put(tx->index, &k, &v) == -1)
		return -1;
	return passed_save(&a->passed, tx->index, &k);
}

int
saved_cursor_restore(struct txn *tx, const struct group *g, struct ahead *a)
{
	uint64_t era = current_era(tx, g, a);
	struct ikey k;
	struct ival v;
	int got;

	a->is_first_take = a->reopen_cnt != tx->reopen_cnt ||
	    !mark_is_useful(&a->mark, g, era);
	if (!a->is_first_take)
		return 0;
	ahead_reset(a);
	a->loaded_cnt = 0;
	a->reopen_cnt = tx->reopen_cnt;
	name_copy(&k, g, a);
	if ((got = index_get(tx->index, &k, &v)) == -1)
		return -1;
	if (got == 1 && v.tail_len == sizeof(a->mark))
		memcpy(&a->mark, v.tail, sizeof(a->mark));
	if (got == 1 && mark_is_useful(&a->mark, g, era)) {
		a->loaded_cnt = v.words[0];
		return passed_load(&a->passed, tx->index, &k, a->loaded_cnt);
	}
	a->mark.era = era;
	a->mark.end = (struct wal_mark){ g->cursor_pos, g->cursor_seq };
	return 0;
}
