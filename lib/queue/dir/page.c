/*
 * page: the words that all processes share, once they are mapped.
 *
 * Each is a cache of something in the files, is written whole, and what others
 * act on stands beside its complement.  control.c opens the page.
 */

#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <unistd.h>

#include "inside.h"

#define MIRROR_CNT	(sizeof(struct mirror) / sizeof(uint64_t))

static void
mirror_put(_Atomic uint64_t *w, uint64_t v)
{
	if (word_get(w) == v && word_get(w + MIRROR_CNT) == ~v)
		return;
	word_put(w, v);
	word_put(w + MIRROR_CNT, ~v);
}

void
control_mirror(struct queue *q, const uint64_t *values)
{
	struct mirror *now = &q->ctl->now;
	const struct root *r = &q->idx.root;

	mirror_put(&now->finished, r->finished);
	mirror_put(&now->finished_bytes, r->finished_bytes);
	mirror_put(&now->dead, r->dead);
	for (int i = 0; values != NULL && i < ATTR_CNT; i++)
		mirror_put(&now->attr[i], values[i]);
	word_put(&q->ctl->applied, r->applied);
	control_count(q->ctl->finished_rate, r->finished);
}

bool
control_whole(const struct queue *q)
{
	const struct control *c = q->ctl;
	const _Atomic uint64_t *w = (const _Atomic uint64_t *)&c->now;

	for (size_t i = 0; i < MIRROR_CNT; i++)
		if (word_get(w + i) != ~word_get(w + MIRROR_CNT + i))
			return false;
	return wal_words_whole(&c->log) && wal_words_whole(&c->journal);
}

void
control_ring(struct queue *q)
{
	uint64_t bell = word_get(&q->ctl->bell) + 1;

	/* A write, not a store: inotify sees it, and the mapping too. */
	if (pwrite(q->control_fd, &bell, sizeof(bell),
	    offsetof(struct control, bell)) == -1)
		word_put(&q->ctl->bell, bell);
}

bool
control_gone(const struct queue *q)
{
	struct stat st;

	return !q->view && fstat(q->control_fd, &st) == 0 && st.st_nlink == 0;
}

int
control_guard(const struct queue *q, int op)
{
	if (q->view)
		return 0;
	while (flock(q->journal_fd, op) == -1)
		if (errno != EINTR)
			return -1;
	if (op == LOCK_UN || !control_gone(q))
		return 0;
	errno = ENOENT;
	return -1;
}

void
control_close(struct queue *q)
{
	if (q->ctl != NULL)
		munmap(q->ctl, CONTROL_SIZE);
	q->ctl = NULL;
	if (q->control_fd != -1)
		close(q->control_fd);
	q->control_fd = -1;
}

/* --- rates ---------------------------------------------------------------- */

#define COUNT_MASK	((UINT64_C(1) << 40) - 1)

static uint64_t
now_s(void)
{
	return (uint64_t)(mono_now().ns / 1000000000) & 0xffffff;
}

void
control_count(_Atomic uint64_t *slots, uint64_t count)
{
	uint64_t s = now_s();
	_Atomic uint64_t *slot = &slots[s % RATE_SLOTS];

	if (word_get(slot) >> 40 != s)
		word_put(slot, s << 40 | (count & COUNT_MASK));
}

double
control_rate(const _Atomic uint64_t *slots, uint64_t count)
{
	uint64_t s = now_s(), oldest = 0, from = count & COUNT_MASK;

	for (int i = 0; i < RATE_SLOTS; i++) {
		uint64_t v = word_get(&slots[i]), age = s - (v >> 40);

		if (v != 0 && age < 60 && age >= oldest) {
			oldest = age;
			from = v & COUNT_MASK;
		}
	}
	return (double)((count - from) & COUNT_MASK) / (double)(oldest + 1);
}

/* --- space ---------------------------------------------------------------- */

int
freed_count(struct queue *q)
{
	uint64_t end = wal_tail(&q->log), *bases = NULL, have = 0;
	struct stat st;
	size_t cnt = 0;
	char name[17];

	if (wal_list(q->log_fd, &bases, &cnt) == -1)
		return -1;
	for (size_t i = 0; i < cnt; i++) {
		wal_name(bases[i], name);
		if (fstatat(q->log_fd, name, &st, 0) == -1) {
			if (errno == ENOENT)
				continue;
			free(bases);
			return -1;
		}
		if (st.st_size > (off_t)WAL_HEAD_SIZE)
			have += (uint64_t)st.st_size - WAL_HEAD_SIZE;
	}
	free(bases);
	word_put(&q->ctl->freed_bytes, have < end ? end - have : 0);
	return 0;
}
