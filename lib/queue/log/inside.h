/* inside: what the files of the log share. */
#ifndef LIB_QUEUE_LOG_INSIDE_H
#define LIB_QUEUE_LOG_INSIDE_H

#include "wal.h"

#define WAL_SLOW_NS	INT64_C(1000000000)	/* then name who is in the way */

struct stat;

static inline bool
wal_is_locked(const struct wal *w)
{
	return lock_is_held(w->lock, w->lock_append);
}

/* --- shared_offsets.c: each value is paired with its complement --- */

uint64_t pair_get(const _Atomic uint64_t *word);
void	pair_put(_Atomic uint64_t *word, uint64_t v);
void	pair_raise(_Atomic uint64_t *word, uint64_t v);	/* never lowers it */
void	pair_wait(_Atomic uint64_t *word, uint64_t seen);	/* for a change */
void	pair_wake(_Atomic uint64_t *word);

/* Sync a segment.  Each success allows one wal_publish(). */
int	wal_sync(struct wal *w, int fd);
/* All before end, where record end_seq begins, is safe: say so and wake. */
void	wal_publish(struct wal *w, uint64_t end, uint64_t end_seq);

/* --- segment.c; all under the append lock ------------------------------- */

/* Have w->fd name the segment that is being written. */
int	wal_open_current(struct wal *w);

/*
 * The same, and what fstat says of it; where the file is gone or cut short,
 * what it held is lost (the reader will say so) and a new one begins at the
 * tail.
 */
int	wal_find_current(struct wal *w, struct stat *st);

/*
 * The bytes between durable and tail may be lost on disk although memory still
 * shows them, and no later sync would tell: move what validates to a new
 * segment that begins at durable, which ends the old one there.
 */
int	wal_save_tail(struct wal *w);

/* --- reading batches ---------------------------------------------------- */

/* The header of the batch at pos in the segment file fd, begun at base. */
int	wal_read_batch(const struct wal *w, int fd, uint64_t base,
	    uint64_t pos, struct wal_batch *b);		/* EBADMSG */

/*
 * Walk the batches of the segment file fd (begun at base) from `from` up to
 * `to` while they are whole and number their records without a gap from seq
 * on; incomplete WAL_MORE groups do not count.  *end, *end_seq: where the
 * last one that counts ended.
 */
int	wal_check_range(const struct wal *w, int fd, uint64_t base,
	    uint64_t from, uint64_t to, uint64_t seq, uint64_t *end,
	    uint64_t *end_seq);

#endif /* LIB_QUEUE_LOG_INSIDE_H */
