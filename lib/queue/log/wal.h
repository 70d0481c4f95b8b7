/*
 * wal: an append-only log in segment files, shared by processes.
 *
 * Source:  Group commit follows PostgreSQL's XLogFlush.  For the state after a
 *          failed fsync, see Rebello et al., "Can Applications Recover from
 *          fsync Failures?", ATC 2020.
 * Layout:  A segment is the file DIR/BASE; dsqueue(5) describes every byte.
 *          BASE, in sixteen hex digits, is the position in the log of the first
 *          byte after the file's header, so positions keep growing from file to
 *          file.  A segment ends where the next one begins, and any further
 *          bytes in its file are ignored.
 * Units:   Positions and lengths are in bytes, and multiples of 8.  Sequence
 *          numbers (seq) count records.
 * Safety:  No other process sees an appended batch until its end is published
 *          in the shared offsets.  If a killed writer leaves bytes after the
 *          published tail, the next writer truncates them.  Durable means that
 *          fdatasync returned 0 on a descriptor that would have seen a failure.
 *          After a failed or interrupted sync the kernel may have dropped the
 *          unsynced bytes, so they are checked and copied to a new segment.
 * Errors:  Functions return 0, or -1 with errno.  After ENOSPC, EDQUOT or EFBIG
 *          nothing was appended.  EIO means that the disk failed; see
 *          wal_commit().  ENOENT and ETIMEDOUT come from lock.h.  EBADMSG means
 *          that a file is damaged.  Any other errno comes from a failed call,
 *          and says nothing about the stored data.
 * Threads: Each thread needs its own struct wal.
 */
#ifndef LIB_QUEUE_LOG_WAL_H
#define LIB_QUEUE_LOG_WAL_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "lock.h"
#include "run_table_cache.h"
#include "lib/base/clock.h"

#define WAL_HEAD_SIZE	64U		/* segment header, bytes */
#define WAL_BATCH_SIZE	48U		/* batch header, bytes */
#define WAL_BATCH_MAGIC	0x48435442U	/* "BTCH", little-endian */
#define WAL_ALIGN	8		/* Positions are multiples of this. */
#define WAL_NAME_SIZE	17		/* a segment's file name, with NUL */
#define WAL_BODY_MAX	0x7ffffff0U	/* bytes of records in one batch */

/*
 * A batch with this flag is valid only together with the next batch.  The
 * caller may use bits 8 and up for flags of its own.
 */
#define WAL_MORE	0x1U

/* The state of the log that all processes share in the control page. */
struct wal_offsets {
	_Atomic uint64_t base;		/* The start of the current segment. */
	/* The epoch of the current segment, a number that recovery chooses. */
	_Atomic uint64_t epoch;
	/* This generation grows when segments are added or removed. */
	_Atomic uint64_t gen;
	_Atomic uint64_t tail;		/* The end of the appended batches. */
	_Atomic uint64_t tail_seq;	/* The number of the next record. */
	_Atomic uint64_t durable;	/* The end of the synced batches. */
	_Atomic uint64_t durable_seq;
	_Atomic uint64_t visible;	/* Readers may read up to here. */
	_Atomic uint64_t visible_seq;
	/* The target position of a sync that has not succeeded yet, or 0. */
	_Atomic uint64_t syncing;
	/* This generation grows each time that appended bytes are lost. */
	_Atomic uint64_t lost_gen;
	/* While a new segment is put in place, its base plus 1; otherwise 0. */
	_Atomic uint64_t rolling;
};

/*
 * Each offset is also stored inverted, so that the next process to open the log
 * notices a flipped bit; see wal_offsets_intact().
 */
struct wal_shared {
	struct wal_offsets offsets, complements;
};

struct wal;

/* The decoded header of a batch, which is the unit of appending. */
struct wal_batch {
	uint64_t seq;			/* The number of its first record. */
	uint64_t floor;			/* The log was durable up to here. */
	uint32_t body_len, count, flags, body_crc;
};

/* The place in the log at which wal_append() has put a batch. */
struct wal_place {
	uint64_t pos;
	uint64_t end;
	uint64_t seq;			/* The number of its first record. */
	uint64_t lost_gen;
	uint32_t epoch;
};

/*
 * Complete the records once their position, number and epoch are known, and
 * return the checksum of the body.  This is called under the append lock.
 */
typedef uint32_t (*wal_fixup)(const struct wal *wal, unsigned char *body,
    size_t body_len, const struct wal_place *at);

/*
 * Return 0 if the records of the batch at pos are intact, or -1 with EBADMSG.
 */
typedef int (*wal_verify)(const struct wal *wal, const unsigned char *body,
    const struct wal_batch *batch, uint64_t pos);

struct wal {
	int dirfd;			/* The caller opens and closes it. */
	mode_t mode;			/* The permissions of new files. */
	gid_t gid;			/* Their group; see multiuser_file.h. */
	const char *magic;		/* 8 bytes that name the kind of log. */
	unsigned char id[16];		/* The queue's id, for every header. */
	uint64_t seed;			/* The seed for crc_position_hash(). */
	uint64_t limit;			/* A segment is full at this size. */
	/*
	 * This many bytes are preallocated beyond the limit, so that appending
	 * can go on when the disk has no room for a new segment.
	 */
	uint64_t spare;
	bool skip_reserve;		/* Preallocate nothing for now. */
	/*
	 * wal_raise_segment_limit() gave the segment at long_base this higher
	 * limit.
	 */
	uint64_t long_base, long_limit;
	struct wal_offsets *offsets;
	/* The offsets are a private copy, and no file is written. */
	bool snapshot;
	struct lock *lock;
	unsigned int lock_append;	/* The lock that guards appending. */
	/* The lock of the process that syncs.  A commit only ever tries it. */
	unsigned int lock_commit;
	/* If not NULL, this is called when readers may see more records. */
	void (*on_visible)(void *arg);
	void *on_visible_arg;

	wal_fixup fixup;
	wal_verify verify;
	bool salvage;			/* Unreadable blocks read as zeros. */

	int fd;				/* The segment we append to, or -1. */
	uint64_t fd_base, fd_gen;
	/* No sync was under way when fd was opened, so fd sees any failure. */
	bool fd_sees_errors;
	/* Our last sync succeeded, and its result is not published yet. */
	bool has_synced;
	/* The end of our unpublished WAL_MORE batches, or 0. */
	uint64_t pending;
	uint64_t pending_seq;
};

/* Initialize the private members, after the caller has filled in the rest. */
void	wal_init(struct wal *wal);
/* Close the segment that is open for appending. */
void	wal_close_segment(struct wal *wal);
/*
 * Close the open segment if segments were added or removed since its opening.
 */
void	wal_close_stale(struct wal *wal);

/*
 * Does every offset agree with its complement?  A mismatch means damage, or
 * that a writer has made only the first of its two stores.
 */
bool	wal_offsets_intact(const struct wal_shared *shared);

/* Create an empty segment at base, and make it the end of the log. */
int	wal_begin_segment_at(struct wal *wal, uint64_t base, uint64_t seq,
	    uint32_t epoch);

/*
 * Append one batch.  The buffer has WAL_BATCH_SIZE bytes of room for the
 * header, then body_len bytes of records.  The caller holds the append lock.
 * Batches with WAL_MORE stay unpublished until one without the flag follows;
 * wal_discard_unpublished() discards them.
 */
int	wal_append(struct wal *wal, unsigned char *batch, size_t body_len,
	    uint32_t count, uint32_t flags, struct wal_place *at);
void	wal_discard_unpublished(struct wal *wal);

/*
 * Return 0 once the log is on stable storage up to at->end.  One process syncs
 * for all waiting writers.  When a sync fails, the unsynced bytes are copied
 * from the page cache to a new segment and synced there.
 *
 * EIO means that those bytes were lost, or that nothing can be written.  The
 * batches since the last commit then may or may not be stored.
 *
 * The syncing process needs the append lock.  So do not hold that lock, unless
 * you hold the commit lock too, or the bytes are durable already.
 */
int	wal_commit(struct wal *wal, const struct wal_place *at);

/*
 * Rewrite the unsynced tail if a sync has failed or its process was killed.  Do
 * nothing if another process holds the commit lock.
 */
int	wal_repair_tail(struct wal *wal);

/*
 * Sync batches whose writer was killed before its commit: they take up room,
 * but no reader sees them.  Do nothing if another process holds the commit
 * lock.
 */
int	wal_commit_orphans(struct wal *wal);

/* Call wal_commit() for everything that has been appended so far. */
int	wal_commit_all(struct wal *wal);

/*
 * Let readers see a batch before it is synced, for qpush -S.  The caller holds
 * the append lock.
 */
void	wal_make_visible(struct wal *wal, const struct wal_place *at);

/* Get the tail and the next record's number.  This needs the append lock. */
int	wal_get_exact_tail(struct wal *wal, uint64_t *tail, uint64_t *seq);

/* End the current segment and begin the next.  This needs the append lock. */
int	wal_roll(struct wal *wal);

/*
 * Raise the size limit of the current segment for this process, if the disk can
 * reserve the blocks.  Call this after an append, still under its lock.
 */
void	wal_raise_segment_limit(struct wal *wal, uint64_t limit);

/* Return the size limit of the segment that begins at base. */
uint64_t wal_segment_limit(const struct wal *wal, uint64_t base);

/*
 * Make readers list the segments again, after some were removed or replaced.
 * The caller holds the append lock.
 */
void	wal_bump_generation(struct wal *wal);

/*
 * Find the end of the log by its checksums after a reboot, begin a segment with
 * the given epoch there, and set the shared offsets.  The log is known to have
 * been durable up to floor: a bad batch before floor is skipped as damage, and
 * a later one ends the log.  Set *end_seq to the number of the next record.
 * The caller holds all locks.
 */
int	wal_recover(struct wal *wal, uint64_t floor, uint32_t epoch,
	    uint64_t *end_seq);

/* --- the shared offsets; only this folder accesses them directly -------- */

/* A position in the log, and the number of the first record after it. */
struct wal_mark {
	uint64_t pos, seq;
};

/*
 * Make the log use these offsets.  With snapshot, they are a private copy and
 * no file is written.
 */
void	wal_attach_offsets(struct wal *wal, struct wal_shared *shared,
	    bool snapshot);

/*
 * Return the end of the batches that readers may see, or that are on stable
 * storage.  During another process's commit, seq may be newer than pos; it is
 * never older.
 */
struct wal_mark wal_visible(const struct wal *wal);
struct wal_mark wal_durable(const struct wal *wal);

/* Return the end of the appended batches, whether they are synced or not. */
uint64_t wal_tail(const struct wal *wal);
/*
 * Return the next record's number.  A killed writer can leave it too high,
 * which wal_get_exact_tail() corrects.
 */
uint64_t wal_tail_seq(const struct wal *wal);
/* Return the position at which the newest segment begins. */
uint64_t wal_newest_base(const struct wal *wal);
/* Return the tail, including this process's unpublished WAL_MORE batches. */
struct wal_mark wal_next_append(const struct wal *wal);

/* Return how often appended bytes have been lost since the last reset. */
uint64_t wal_loss_count(const struct wal *wal);
void	wal_reset_losses(struct wal *wal);	/* This needs all locks. */

/* Return the durable position for wal_recover(), or 0 if it is damaged. */
uint64_t wal_durable_pos_if_intact(const struct wal_shared *shared);

/*
 * Do the files end at the tail, before it or after it?  The answer is certain
 * only with all locks held.  If a call fails, *error is set to its errno.
 */
enum wal_ending { WAL_END_RIGHT, WAL_END_EARLY, WAL_END_LATE };
enum wal_ending wal_compare_end_to_tail(const struct wal *wal, int *error);

/* --- the parts of the format ----------------------------------------- */

/* The decoded header of a segment file. */
struct wal_head {
	uint64_t base, seq, created_ms;
	uint32_t epoch, flags;
};
/* A segment with this flag has only some ranges (runs), and a table of them. */
#define WAL_COMPACT	0x1U

/*
 * The decoders fail with EBADMSG if the bytes are damaged.  A segment header of
 * an unknown version gives EPROTONOSUPPORT.
 */
void	wal_head_encode(const struct wal *wal, const struct wal_head *head,
	    unsigned char out[WAL_HEAD_SIZE]);
int	wal_head_decode(const struct wal *wal, const unsigned char *in,
	    struct wal_head *head);
void	wal_batch_encode(const struct wal *wal, uint64_t pos,
	    const struct wal_batch *batch, unsigned char out[WAL_BATCH_SIZE]);
int	wal_batch_decode(const struct wal *wal, uint64_t pos,
	    const unsigned char *in, struct wal_batch *batch);
/* Each run of a compact segment has a header with its position and length. */
#define WAL_RUN_SIZE	24U
void	wal_run_encode(const struct wal *wal, uint64_t pos, uint64_t len,
	    unsigned char out[WAL_RUN_SIZE]);
int	wal_run_decode(const struct wal *wal, const unsigned char *in,
	    uint64_t *pos, uint64_t *len);
/* Format the file name of the segment that begins at base. */
void	wal_format_name(uint64_t base, char name[WAL_NAME_SIZE]);
/* Get the base from a segment's file name.  Other names fail with EINVAL. */
int	wal_name_parse(const char *name, uint64_t *base);

/* --- reading --------------------------------------------------------- */

/*
 * Read up to len bytes at off, and return their number, or -1 on error.  An
 * error is ignored once min_len bytes have been read, so the result is less
 * than min_len only at the end of the file.
 */
ssize_t	wal_pread(const struct wal *wal, int fd, void *buf, size_t len,
	    size_t min_len, off_t off);
/* Read exactly len bytes.  Fail with EBADMSG if the file is too short. */
int	wal_pread_all(const struct wal *wal, int fd, void *buf, size_t len,
	    off_t off);
/* Drop the file's clean pages from the cache, so that reads go to the disk. */
void	wal_drop_page_cache(int fd);
/* Set *end to the end of the file's last unreadable block, or to 0. */
int	wal_find_bad_blocks(int fd, off_t *end);

struct wal_reader {
	struct wal *w;
	uint64_t *bases;		/* The start of each segment, sorted. */
	size_t bases_cnt;
	int fd;				/* The open segment, or -1. */
	size_t current;			/* Its index in bases. */
	/* The log's generation when the segments were listed. */
	uint64_t gen;
	uint64_t end;			/* The end of the open segment. */
	uint32_t epoch;			/* Its epoch; 0 if its header is bad. */
	/* Its runs if it is compact, or NULL. */
	struct wal_run *runs;
	size_t runs_cnt;
	/* The cache key of runs; all zero unless their table was intact. */
	struct table_key table_key;
	struct table_cache table_cache;
	/* A copy of the open file's bytes at block_off, to serve short runs. */
	unsigned char block[2048];
	uint64_t block_off;
	size_t block_len;
	/* The window buffers the bytes of the log from win_pos on. */
	unsigned char *win;
	size_t win_len, win_cap;
	uint64_t win_pos;
	/* The log's lost_gen before the window was filled. */
	uint64_t lost_gen;
	/* The base plus 1 of the segment that was last read again, or 0. */
	uint64_t reread_base;
};

void	wal_reader_init(struct wal_reader *reader, struct wal *wal);
void	wal_reader_release(struct wal_reader *reader);

/* Forget the list of segments, after one was removed or replaced. */
void	wal_reader_drop_caches(struct wal_reader *reader);
/* Call wal_reader_drop_caches() if the list of segments is out of date. */
void	wal_reader_close_stale(struct wal_reader *reader);

/*
 * Read the log at *pos, after moving *pos past any gap.  Return 1 and point
 * *data at *avail bytes, which stay valid until the next call.  There are at
 * least min_len bytes if the segment has that many before limit.  Return 0 if
 * there is nothing before limit, and -1 on error.
 */
int	wal_read(struct wal_reader *reader, uint64_t *pos, uint64_t limit,
	    size_t min_len, const unsigned char **data, size_t *avail);

/*
 * Call this when wal_read() has returned invalid bytes, which may be wrong only
 * in memory.  Drop the cached bytes and return true: the caller should read
 * again.  Return false if this segment was just read again, and so is damaged.
 */
bool	wal_drop_cache_to_reread(struct wal_reader *reader);

/*
 * Turn off copy-on-write (btrfs) for a new, empty file, so that overwriting it
 * works even on a full disk.
 */
void	wal_disable_cow(int fd);

/* Free the preallocated blocks after the end of a segment's file. */
void	wal_free_preallocated(int fd);

/* List the bases of all segments in ascending order.  The caller frees them. */
int	wal_list_files(int dirfd, uint64_t **bases, size_t *cnt);

/* Read the header of the segment that begins at base. */
int	wal_head_read(const struct wal *wal, uint64_t base,
	    struct wal_head *head);

#endif /* LIB_QUEUE_LOG_WAL_H */
