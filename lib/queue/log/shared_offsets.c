/*
 * shared_offsets: read and publish, in shared memory, how far the log is
 * written, durable and visible.
 */

#include <sys/syscall.h>

#include <assert.h>
#include <limits.h>
#include <linux/futex.h>
#include <time.h>
#include <unistd.h>

#include "inside.h"
#include "lib/os/durable_file.h"

#define COMMIT_WAIT_NS	50000000	/* the longest sleep on the futex */

uint64_t
shared_load(const _Atomic uint64_t *word)
{
	return atomic_load_explicit(word, memory_order_acquire);
}

/* The complement of a word lies one struct wal_offsets further on. */
#define WORDS_CNT	(sizeof(struct wal_offsets) / sizeof(uint64_t))

void
shared_store(_Atomic uint64_t *word, uint64_t value)
{
	atomic_store_explicit(word, value, memory_order_release);
	atomic_store_explicit(word + WORDS_CNT, ~value, memory_order_release);
}

bool
wal_offsets_intact(const struct wal_shared *shared)
{
	const _Atomic uint64_t *words =
	    (const _Atomic uint64_t *)&shared->offsets;

	for (size_t i = 0; i < WORDS_CNT; i++)
		if (shared_load(words + i) !=
		    ~shared_load(words + WORDS_CNT + i))
			return false;
	return true;
}

void
shared_advance(_Atomic uint64_t *word, uint64_t value)
{
	uint64_t old = shared_load(word);

	while (old < value && !atomic_compare_exchange_weak(word, &old, value))
		;
	/*
	 * Another process may advance the word meanwhile.  Repeat until the
	 * complement that we stored matches the word.
	 */
	do {
		old = atomic_load(word);
		atomic_store(word + WORDS_CNT, ~old);
	} while (atomic_load(word) != old);
}

/* Return the word's low half, which every commit changes, as a futex. */
static uint32_t *
get_futex_address(_Atomic uint64_t *word)
{
	union { _Atomic uint64_t *a; uint32_t *u; } p = { .a = word };

	return p.u + (__BYTE_ORDER == __BIG_ENDIAN);
}

void
shared_wait(_Atomic uint64_t *word, uint64_t seen)
{
	struct timespec timeout = { 0, COMMIT_WAIT_NS };

	(void)syscall(SYS_futex, get_futex_address(word), FUTEX_WAIT,
	    (uint32_t)seen, &timeout, NULL, 0);
}

void
shared_wake(_Atomic uint64_t *word)
{
	(void)syscall(SYS_futex, get_futex_address(word), FUTEX_WAKE, INT_MAX,
	    NULL, NULL, 0);
}

int
wal_sync_segment(struct wal *wal, int fd)
{
	wal->has_synced = fsdur_sync(fd) == 0;
	return wal->has_synced ? 0 : -1;
}

/* Record numbers are stored first, so that they never lag the positions. */
void
wal_publish_durable(struct wal *wal, uint64_t end, uint64_t end_seq)
{
	struct wal_offsets *offsets = wal->offsets;

	assert(wal->has_synced);
	wal->has_synced = false;
	shared_advance(&offsets->durable_seq, end_seq);
	shared_advance(&offsets->visible_seq, end_seq);
	shared_advance(&offsets->durable, end);
	shared_advance(&offsets->visible, end);
	shared_wake(&offsets->durable);
	if (wal->on_visible != NULL)
		wal->on_visible(wal->on_visible_arg);
}

void
wal_make_visible(struct wal *wal, const struct wal_place *at)
{
	assert(wal_is_locked(wal) && wal->pending == 0);
	shared_advance(&wal->offsets->visible_seq,
	    shared_load(&wal->offsets->tail_seq));
	shared_advance(&wal->offsets->visible, at->end);
	if (wal->on_visible != NULL)
		wal->on_visible(wal->on_visible_arg);
}

void
wal_attach_offsets(struct wal *wal, struct wal_shared *shared, bool snapshot)
{
	wal->offsets = &shared->offsets;
	wal->snapshot = snapshot;
}

/* Load the position first, because wal_publish_durable() stores it last. */
struct wal_mark
wal_visible(const struct wal *wal)
{
	uint64_t pos = shared_load(&wal->offsets->visible);

	return (struct wal_mark){ pos,
	    shared_load(&wal->offsets->visible_seq) };
}

struct wal_mark
wal_durable(const struct wal *wal)
{
	uint64_t pos = shared_load(&wal->offsets->durable);

	return (struct wal_mark){ pos,
	    shared_load(&wal->offsets->durable_seq) };
}

uint64_t
wal_durable_pos_if_intact(const struct wal_shared *shared)
{
	uint64_t pos = shared_load(&shared->offsets.durable);

	return pos == ~shared_load(&shared->complements.durable) ? pos : 0;
}

uint64_t
wal_tail(const struct wal *wal)
{
	return shared_load(&wal->offsets->tail);
}

uint64_t
wal_tail_seq(const struct wal *wal)
{
	return shared_load(&wal->offsets->tail_seq);
}

uint64_t
wal_newest_base(const struct wal *wal)
{
	return shared_load(&wal->offsets->base);
}

uint64_t
wal_loss_count(const struct wal *wal)
{
	return shared_load(&wal->offsets->lost_gen);
}

struct wal_mark
wal_next_append(const struct wal *wal)
{
	if (wal->pending != 0)
		return (struct wal_mark){ wal->pending, wal->pending_seq };
	return (struct wal_mark){ wal_tail(wal), wal_tail_seq(wal) };
}

void
wal_reset_losses(struct wal *wal)
{
	assert(wal_is_locked(wal) && lock_is_held(wal->lock, wal->lock_commit));
	shared_store(&wal->offsets->lost_gen, 0);
}
