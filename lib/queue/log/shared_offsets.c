/*
 * shared_offsets: what the processes that share a log tell each other: how far
 * it is written, safe and visible.
 */

#include <sys/syscall.h>

#include <assert.h>
#include <limits.h>
#include <linux/futex.h>
#include <time.h>
#include <unistd.h>

#include "inside.h"
#include "lib/os/durable_file.h"

#define COMMIT_WAIT_NS	50000000	/* look again after this long */

uint64_t
pair_get(const _Atomic uint64_t *word)
{
	return atomic_load_explicit(word, memory_order_acquire);
}

/* The complement of a word lies one struct wal_words further on. */
#define WORDS_CNT	(sizeof(struct wal_words) / sizeof(uint64_t))

void
pair_put(_Atomic uint64_t *word, uint64_t v)
{
	atomic_store_explicit(word, v, memory_order_release);
	atomic_store_explicit(word + WORDS_CNT, ~v, memory_order_release);
}

bool
wal_words_whole(const struct wal_shared *s)
{
	const _Atomic uint64_t *a = (const _Atomic uint64_t *)&s->is;

	for (size_t i = 0; i < WORDS_CNT; i++)
		if (pair_get(a + i) != ~pair_get(a + WORDS_CNT + i))
			return false;
	return true;
}

void
pair_raise(_Atomic uint64_t *word, uint64_t v)
{
	uint64_t old = pair_get(word);

	while (old < v && !atomic_compare_exchange_weak(word, &old, v))
		;
	/* Who wrote the complement last has looked again afterwards. */
	do {
		old = atomic_load(word);
		atomic_store(word + WORDS_CNT, ~old);
	} while (atomic_load(word) != old);
}

/* The futex is the word's low half; every commit changes it. */
static uint32_t *
futex_word(_Atomic uint64_t *word)
{
	union { _Atomic uint64_t *a; uint32_t *u; } p = { .a = word };

	return p.u + (__BYTE_ORDER == __BIG_ENDIAN);
}

void
pair_wait(_Atomic uint64_t *word, uint64_t seen)
{
	struct timespec ts = { 0, COMMIT_WAIT_NS };

	(void)syscall(SYS_futex, futex_word(word), FUTEX_WAIT, (uint32_t)seen,
	    &ts, NULL, 0);
}

void
pair_wake(_Atomic uint64_t *word)
{
	(void)syscall(SYS_futex, futex_word(word), FUTEX_WAKE, INT_MAX, NULL,
	    NULL, 0);
}

int
wal_sync(struct wal *w, int fd)
{
	w->has_synced = fsdur_sync(fd) == 0;
	return w->has_synced ? 0 : -1;
}

/* The number first, so that counts never lag behind offsets. */
void
wal_publish(struct wal *w, uint64_t end, uint64_t end_seq)
{
	struct wal_words *s = w->words;

	assert(w->has_synced);
	w->has_synced = false;
	pair_raise(&s->durable_seq, end_seq);
	pair_raise(&s->visible_seq, end_seq);
	pair_raise(&s->durable, end);
	pair_raise(&s->visible, end);
	pair_wake(&s->durable);
	if (w->woken != NULL)
		w->woken(w->woken_arg);
}

void
wal_show(struct wal *w, const struct wal_place *at)
{
	assert(wal_is_locked(w) && w->pending == 0);
	pair_raise(&w->words->visible_seq, pair_get(&w->words->tail_seq));
	pair_raise(&w->words->visible, at->end);
	if (w->woken != NULL)
		w->woken(w->woken_arg);
}

void
wal_attach(struct wal *w, struct wal_shared *shared, bool snapshot)
{
	w->words = &shared->is;
	w->snapshot = snapshot;
}

/* Read in the opposite order of wal_publish(). */
struct wal_mark
wal_visible(const struct wal *w)
{
	uint64_t pos = pair_get(&w->words->visible);

	return (struct wal_mark){ pos, pair_get(&w->words->visible_seq) };
}

struct wal_mark
wal_durable(const struct wal *w)
{
	uint64_t pos = pair_get(&w->words->durable);

	return (struct wal_mark){ pos, pair_get(&w->words->durable_seq) };
}

uint64_t
wal_floor(const struct wal_shared *s)
{
	uint64_t pos = pair_get(&s->is.durable);

	return pos == ~pair_get(&s->not.durable) ? pos : 0;
}

uint64_t
wal_tail(const struct wal *w)
{
	return pair_get(&w->words->tail);
}

uint64_t
wal_tail_seq(const struct wal *w)
{
	return pair_get(&w->words->tail_seq);
}

uint64_t
wal_base(const struct wal *w)
{
	return pair_get(&w->words->base);
}

uint64_t
wal_losses(const struct wal *w)
{
	return pair_get(&w->words->lost_gen);
}

struct wal_mark
wal_next(const struct wal *w)
{
	if (w->pending != 0)
		return (struct wal_mark){ w->pending, w->pending_seq };
	return (struct wal_mark){ wal_tail(w), wal_tail_seq(w) };
}

void
wal_reset_losses(struct wal *w)
{
	assert(wal_is_locked(w) && lock_is_held(w->lock, w->lock_commit));
	pair_put(&w->words->lost_gen, 0);
}
