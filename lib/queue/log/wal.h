/*
 * wal: an append-only log in segment files, shared by processes.
 *
 * Source:  group commit after PostgreSQL's XLogFlush; what a failed fsync
 *          leaves: Rebello et al., "Can Applications Recover from fsync
 *          Failures?", ATC 2020.
 * Layout:  DIR/BASE, sixteen hex digits; dsqueue(5) gives every byte.  BASE
 *          is the logical offset of the file's first byte after its header,
 *          so offsets grow for ever and are never used for other bytes.  A
 *          segment ends where the next begins: bytes of a file beyond the
 *          next file's base do not exist.
 * Units:   offsets and lengths in bytes, multiples of 8; sequence numbers
 *          count records.
 * Safety:  an appended batch is visible to nobody else until its end has been
 *          published in the shared words; what a killed writer left behind the
 *          published tail is cut off by the next.  Durable means fdatasync
 *          returned 0 on a descriptor that would have seen its failure.
 *          After a failed or interrupted sync the kernel may have dropped the
 *          unsynced bytes, so they are checked and copied to a new segment.
 * Errors:  0, or -1 with errno.  ENOSPC, EDQUOT, EFBIG: nothing was appended.
 *          EIO: the disk failed; see wal_commit().  ENOENT, ETIMEDOUT: of the
 *          lock.  EBADMSG: a file is not what it must be.  All others are of
 *          a call that failed, and say nothing about what is stored.
 * Threads: one struct wal per thread.
 */
#ifndef LIB_QUEUE_LOG_WAL_H
#define LIB_QUEUE_LOG_WAL_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "lock.h"
#include "table_cache.h"
#include "lib/base/clock.h"

#define WAL_HEAD_SIZE	64U		/* segment header, bytes */
#define WAL_BATCH_SIZE	48U		/* batch header, bytes */
#define WAL_BATCH_MAGIC	0x48435442U	/* "BTCH", little-endian */
#define WAL_BODY_MAX	0x7ffffff0U	/* bytes of records in one batch */

/* Batch flags; bits 8 and up are the user's. */
#define WAL_MORE	0x1U		/* not complete without the next batch */

/*
 * Shared by all processes, in the control page; each word is written whole.
 * Beside it lies its complement, so that a flipped bit is noticed by who
 * opens the log next, see wal_words_whole().
 */
struct wal_words {
	_Atomic uint64_t base;		/* of the segment being written */
	_Atomic uint64_t epoch;		/* of that segment */
	_Atomic uint64_t gen;		/* grows with every new segment file */
	_Atomic uint64_t tail;		/* end of what has been appended */
	_Atomic uint64_t tail_seq;	/* sequence number of the next record */
	_Atomic uint64_t durable;	/* end of what is on stable storage */
	_Atomic uint64_t durable_seq;
	_Atomic uint64_t visible;	/* end of what readers may see */
	_Atomic uint64_t visible_seq;
	_Atomic uint64_t syncing;	/* not 0: a sync up to here is under way */
	_Atomic uint64_t lost_gen;	/* grows when appended bytes were lost */
	_Atomic uint64_t rolling;	/* 1 + base of a segment being made, or 0 */
};

struct wal_shared {
	struct wal_words is, not;
};

struct wal;

struct wal_batch {
	uint64_t seq, floor;
	uint32_t body_len, count, flags, body_crc;
};

struct wal_place {
	uint64_t pos;			/* of the batch */
	uint64_t end;
	uint64_t seq;			/* of its first record */
	uint64_t lost_gen;
	uint32_t epoch;
};

/*
 * Called under the append lock once pos, seq and epoch are known, to complete
 * the records; returns the batch's body checksum.
 */
typedef uint32_t (*wal_fixup)(const struct wal *w, unsigned char *body,
    size_t body_len, const struct wal_place *at);

/* 0 if the records of a batch read from pos are whole, else -1 EBADMSG. */
typedef int (*wal_verify)(const struct wal *w, const unsigned char *body,
    const struct wal_batch *b, uint64_t pos);

struct wal {
	int dirfd;			/* the caller's */
	mode_t mode;			/* of new files */
	gid_t gid;			/* of new files, see shared_file.h */
	const char *magic;		/* 8 bytes: the kind of log */
	unsigned char id[16];		/* of the queue, in every header */
	uint64_t seed;			/* for crc_place, from magic and id */
	uint64_t limit;			/* bytes after which a new segment begins */
	uint64_t spare;			/* bytes kept allocated behind limit, for
					 * when no new segment finds room */
	bool bare;			/* For now, allocate none of them. */
	uint64_t long_base, long_limit;	/* See wal_lengthen(). */
	struct wal_words *words;	/* is, of a struct wal_shared */
	bool snapshot;			/* nothing is written: words are private */
	struct lock *lock;
	unsigned int lock_append;	/* guards appending */
	unsigned int lock_commit;	/* held by who syncs; only ever tried */
	void (*woken)(void *arg);	/* called when visible has moved */
	void *woken_arg;

	wal_fixup fixup;
	wal_verify verify;
	bool salvage;			/* what the disk has lost reads as zeros */

	int fd;				/* segment open for appending, or -1 */
	uint64_t fd_base, fd_gen;
	bool fd_clean;			/* open since before any sync under way */
	bool has_synced;		/* We may publish; see wal_sync(). */
	uint64_t pending;		/* end of unpublished WAL_MORE batches, or 0 */
	uint64_t pending_seq;
};

/* Set the fields that follow from others; the rest is the caller's to fill. */
void	wal_init(struct wal *w);
void	wal_release(struct wal *w);	/* closes what wal opened */
/* The same, if segments have been added or removed since. */
void	wal_close_stale(struct wal *w);

/* Does every word agree with its complement?  A killed writer may leave no. */
bool	wal_words_whole(const struct wal_shared *s);

/* The newest segment's file is missing or emptied: begin one at base. */
int	wal_begin(struct wal *w, uint64_t base, uint64_t seq, uint32_t epoch);

/*
 * Append one batch.  batch holds WAL_BATCH_SIZE spare bytes, then body_len
 * bytes of records.  The caller holds the append lock.  With WAL_MORE the
 * batch and those before it stay unpublished until one without it follows;
 * wal_abandon() forgets them.
 */
int	wal_append(struct wal *w, unsigned char *batch, size_t body_len,
	    uint32_t count, uint32_t flags, struct wal_place *at);
void	wal_abandon(struct wal *w);

/*
 * Return 0 once everything below at->end is on stable storage; one process
 * syncs for all.  When a sync fails, the bytes not known to be safe are copied
 * from memory to a new segment and synced there.  EIO: they were lost, or
 * nothing can be written at all: what was appended since the last commit may
 * or may not be there.  Do not hold the append lock, unless you hold the
 * commit lock too or the bytes are durable already: the syncer needs it.
 */
int	wal_commit(struct wal *w, const struct wal_place *at);

/*
 * If somebody was killed while syncing, or failed and could not mend it: mend
 * it now, unless somebody else is at it.
 */
int	wal_mend(struct wal *w);

/*
 * What was appended by who was killed before its commit is seen by nobody and
 * takes up room: sync it, unless somebody else is at it.
 */
int	wal_finish(struct wal *w);

/* As wal_commit for everything appended so far. */
int	wal_commit_all(struct wal *w);

/* Under the append lock: let readers see what is not synced (qpush -S). */
void	wal_show(struct wal *w, const struct wal_place *at);

/* Where the log ends and the number of its next record; under the append lock. */
int	wal_end(struct wal *w, uint64_t *tail, uint64_t *seq);

/* Close the segment being written and begin the next; under the append lock. */
int	wal_roll(struct wal *w);

/*
 * After an append, and under its lock: raise the limit of the current segment
 * for this process, if the disk can reserve the blocks for that.
 */
void	wal_lengthen(struct wal *w, uint64_t limit);

/* The limit of the segment that begins at base. */
uint64_t wal_limit(const struct wal *w, uint64_t base);

/* Segments were removed or replaced: readers look again.  Under the same. */
void	wal_bump(struct wal *w);

/*
 * After a boot: find the end of the log by its checksums and begin a new
 * segment of that epoch there.  floor: below it damage is damage, above it the
 * end.  All locks are held.  Fills the words.  *end_seq is the number of the
 * next record.
 */
int	wal_recover(struct wal *w, uint64_t floor, uint32_t epoch,
	    uint64_t *end_seq);

/* --- the shared words; only log/ touches them ------------------------ */

struct wal_mark {
	uint64_t pos, seq;		/* a position, and the next record's number */
};

/* Use these words.  snapshot: they are private, and no file is written. */
void	wal_attach(struct wal *w, struct wal_shared *shared, bool snapshot);

/*
 * The end of what readers may see, and of what is on stable storage.  During
 * another process's commit seq may be ahead of pos; it is never behind.
 */
struct wal_mark wal_visible(const struct wal *w);
struct wal_mark wal_durable(const struct wal *w);

uint64_t wal_tail(const struct wal *w);		/* end of what is appended */
uint64_t wal_tail_seq(const struct wal *w);	/* exact only from wal_end() */
uint64_t wal_base(const struct wal *w);		/* of the newest segment */
/* The tail, plus this process's unpublished WAL_MORE batches. */
struct wal_mark wal_next(const struct wal *w);

/* How often a failed sync has lost appended bytes since the last reset. */
uint64_t wal_losses(const struct wal *w);
void	wal_reset_losses(struct wal *w);	/* with all locks held */

/* For wal_recover(): the durable position, or 0 if that word is damaged. */
uint64_t wal_floor(const struct wal_shared *s);

/*
 * Do the files end at the tail, before it or after it?  The answer is certain
 * only with all locks held.  If a call fails, *why is set to its errno.
 */
enum wal_ending { WAL_END_RIGHT, WAL_END_EARLY, WAL_END_LATE };
enum wal_ending wal_check_end(const struct wal *w, int *why);

/* --- the parts of the format ----------------------------------------- */

struct wal_head {
	uint64_t base, seq, created_ms;
	uint32_t epoch, flags;
};
#define WAL_COMPACT	0x1U		/* sparse: runs, and a table of them */

void	wal_head_encode(const struct wal *w, const struct wal_head *h,
	    unsigned char out[WAL_HEAD_SIZE]);
int	wal_head_decode(const struct wal *w, const unsigned char *in,
	    struct wal_head *h);		/* EBADMSG, EPROTONOSUPPORT */
void	wal_batch_encode(const struct wal *w, uint64_t pos,
	    const struct wal_batch *b, unsigned char out[WAL_BATCH_SIZE]);
int	wal_batch_decode(const struct wal *w, uint64_t pos,
	    const unsigned char *in, struct wal_batch *b);	/* EBADMSG */
/* Before each run of a compact segment stands what it is. */
#define WAL_RUN_SIZE	24U
void	wal_run_encode(const struct wal *w, uint64_t pos, uint64_t len,
	    unsigned char out[WAL_RUN_SIZE]);
int	wal_run_decode(const struct wal *w, const unsigned char *in,
	    uint64_t *pos, uint64_t *len);		/* EBADMSG */
void	wal_name(uint64_t base, char name[17]);
int	wal_name_parse(const char *name, uint64_t *base);	/* EINVAL */

/* --- reading --------------------------------------------------------- */

/*
 * Read up to len bytes at off: how many came; fewer than want only where the
 * file ends.  -1: errno of the read.
 */
ssize_t	wal_get(const struct wal *w, int fd, void *buf, size_t len,
	    size_t want, off_t off);
/* Read exactly len bytes.  EBADMSG: the file ends before. */
int	wal_get_all(const struct wal *w, int fd, void *buf, size_t len,
	    off_t off);
/* The next read of the file comes from the disk, where there is one. */
void	wal_forget_pages(int fd);
/* Where the last block ends that the disk cannot read; 0: it can read all. */
int	wal_unreadable(int fd, off_t *end);

struct wal_reader {
	struct wal *w;
	uint64_t *bases;		/* of all segments, ascending */
	size_t bases_cnt;
	int fd;				/* of segment bases[cur], or -1 */
	size_t cur;
	uint64_t gen;			/* of the words when the list was made */
	uint64_t end;			/* of that segment */
	uint32_t epoch;			/* of all in it; 0: its header is lost */
	struct wal_run *runs;		/* of a compact segment, else NULL */
	size_t runs_cnt;
	struct shelf_label label;	/* of runs from a sound table; or 0s */
	struct shelf shelf;
	unsigned char block[2048];	/* Its file has these at block_off. */
	uint64_t block_off;
	size_t block_len;
	unsigned char *win;		/* bytes from win_pos on */
	size_t win_len, win_cap;
	uint64_t win_pos;
	uint64_t lost_gen;		/* of the words, before win was read */
	uint64_t doubted;		/* 1 + base of the segment, or 0 */
};

void	wal_reader_init(struct wal_reader *r, struct wal *w);
void	wal_reader_release(struct wal_reader *r);

/* Forget the list of segments (one was removed or replaced). */
void	wal_reader_refresh(struct wal_reader *r);
/* The same, if the list is out of date. */
void	wal_reader_close_stale(struct wal_reader *r);

/*
 * Make the bytes at *pos readable: 1 and *data, *avail (at least want if the
 * segment holds that many below limit), *pos moved on to the next existing
 * byte where there is a gap; 0 when there is nothing below limit.  *data is
 * good until the next call.
 */
int	wal_read(struct wal_reader *r, uint64_t *pos, uint64_t limit,
	    size_t want, const unsigned char **data, size_t *avail);

/*
 * What wal_read gave is not what it must be: true, once a segment, if it is to
 * be read again, from the disk; false: it is damaged.
 */
bool	wal_doubt(struct wal_reader *r);

/* What is written again in this new, empty file stays in its place (btrfs), so
 * that a full disk does not refuse it. */
void	wal_stay(int fd);

/* Free the blocks behind the end of a segment that is not written any more. */
void	wal_trim(int fd);

/* Bases of all segments, ascending, malloc'd; the caller's. */
int	wal_list(int dirfd, uint64_t **bases, size_t *cnt);

/* Read a segment's header by base. */
int	wal_head_read(const struct wal *w, uint64_t base, struct wal_head *h);

#endif /* LIB_QUEUE_LOG_WAL_H */
