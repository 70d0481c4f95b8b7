/* inside: the functions that are private to the files of the log. */
#ifndef LIB_QUEUE_LOG_INSIDE_H
#define LIB_QUEUE_LOG_INSIDE_H

#include "wal.h"

/* After waiting this long for a commit, report the process that is syncing. */
#define WAL_SLOW_NS	INT64_C(1000000000)

struct stat;

static inline bool
wal_is_locked(const struct wal *wal)
{
	return lock_is_held(wal->lock, wal->lock_append);
}

/* --- shared_offsets.c --------------------------------------------------- */

/*
 * In these five functions, word points to a member of struct wal_offsets.  A
 * store also updates the member's complement.
 */
uint64_t shared_load(const _Atomic uint64_t *word);
void	shared_store(_Atomic uint64_t *word, uint64_t value);
/* Store the value only if it is greater than the current one. */
void	shared_advance(_Atomic uint64_t *word, uint64_t value);
/* Sleep until woken, for at most 50 ms, unless the word differs from seen. */
void	shared_wait(_Atomic uint64_t *word, uint64_t seen);
void	shared_wake(_Atomic uint64_t *word);

/* Sync a segment.  Each success allows one call of wal_publish_durable(). */
int	wal_sync_segment(struct wal *wal, int fd);
/*
 * Mark the log as durable and visible up to end, where record end_seq begins,
 * and wake the processes that wait for that.
 */
void	wal_publish_durable(struct wal *wal, uint64_t end, uint64_t end_seq);

/* --- active_segment.c; the caller holds the append lock ------------------ */

/* Make sure that wal->fd refers to the segment that is being written. */
int	wal_open_current(struct wal *wal);

/*
 * Open the current segment, and store its file status in *st.  If the file is
 * missing or truncated, begin a new segment at the tail; readers will report
 * the lost records.
 */
int	wal_ensure_current(struct wal *wal, struct stat *st);

/*
 * Recover from a failed or interrupted sync.  The bytes between durable and
 * tail may be missing on disk although the page cache has them, and no later
 * sync would report that.  Copy the valid batches to a new segment that begins
 * at durable, which ends the old segment there.
 */
int	wal_rewrite_tail(struct wal *wal);

/* --- verify_batches.c --------------------------------------------------- */

/*
 * Read the header of the batch at pos from the segment fd, which begins at
 * base.  Fail with EBADMSG if there is no valid header.
 */
int	wal_read_batch_header(const struct wal *wal, int fd, uint64_t base,
	    uint64_t pos, struct wal_batch *batch);

/*
 * Verify the batches between from and to in the segment fd, which begins at
 * base.  Stop at the first batch that is damaged, or does not continue the
 * record numbers from seq.  Set *end and *end_seq to the position and record
 * number after the last valid batch.  An incomplete group of WAL_MORE batches
 * is not valid.  Damage is not an error; a failed read is.
 */
int	wal_find_valid_end(const struct wal *wal, int fd, uint64_t base,
	    uint64_t from, uint64_t to, uint64_t seq, uint64_t *end,
	    uint64_t *end_seq);

#endif /* LIB_QUEUE_LOG_INSIDE_H */
