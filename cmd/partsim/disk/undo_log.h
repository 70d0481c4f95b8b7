/*
 * undo_log: record enough to restore the files below one directory to the state
 * of their last sync.
 *
 * Before the first write after a sync, the size of the file is noted.  Before
 * each write, the blocks that it will replace are copied, once.  A sync forgets
 * both.  So all that is ever put back was in the file at some time after its
 * last sync, and forgetting is always safe: it only lets more writes survive.
 * Writes that are forgotten without a sync are "spared", and are reported.
 *
 * Names:   a "link" is a path such as /proc/7/fd/3, which leads to an open
 *          file.  From then on the file is held by a descriptor.
 * Limits:  ENOMEM beyond SNAPSHOT_BYTES_MAX of copies; EMFILE when the files
 *          take half of the descriptors.  undo_note_missed_call() frees both.
 * Errors:  -1 with errno; never prints, never exits.
 */
#ifndef CMD_PARTSIM_DISK_UNDO_LOG_H
#define CMD_PARTSIM_DISK_UNDO_LOG_H

#include <sys/stat.h>
#include <sys/types.h>

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#define UNDO_NAME_LEN	128
#define UNDO_NAMES_MAX	4U

struct undo;
struct undo_file;

/* Why the writes to a file cannot be undone.  The routine reasons are last. */
enum undo_reason {
	UNDO_SYNCHRONOUS,	/* It was written with O_SYNC or O_DSYNC. */
	UNDO_DIRECT,
	UNDO_AIO,
	UNDO_MAPPED,
	UNDO_OUTSIDE,		/* It has a name outside the directory. */
	UNDO_IMPORTED,		/* It was written before it came there. */
	UNDO_OTHER_SYNC,	/* An msync or syncfs was meant for others. */
	UNDO_RENAMED,		/* It has replaced another file. */
	UNDO_RESIZED,
	UNDO_FLUSHED,		/* A range of it was sent to the disk. */
	UNDO_REASONS
};

#define UNDO_FIRST_ROUTINE	UNDO_RESIZED

struct undo_spared {
	uint64_t files;
	char name[UNDO_NAME_LEN];	/* The name of the largest such file. */
	int64_t size;			/* The size of that file. */
};

/* Files that a power cut has changed in the same way. */
struct undo_changed {
	uint64_t files;
	/* The first few in alphabetical order, relative to the directory. */
	char names[UNDO_NAMES_MAX][UNDO_NAME_LEN];
};

/* The counts since the previous power cut. */
struct undo_report {
	uint64_t writes;	/* Writes to files below the directory. */
	/* The number of calls that could not be followed. */
	uint64_t missed;
	uint64_t files;		/* Files that the cut has changed. */
	uint64_t bytes;		/* Bytes that it has cut off or changed back. */
	int missed_errnum;	/* The cause of the last miss. */
	struct undo_changed emptied;
	struct undo_changed rolled_back;	/* These still have content. */
	struct undo_spared spared[UNDO_REASONS];
	bool may_have_spared_more;	/* The list of spared files was full. */
};

/* Copy a path for a report.  If it is too long, "..." replaces its start. */
void	undo_abbreviate_path(char *text, const char *path, size_t text_len);

/*
 * Track a directory, given as by realpath(3).  Return NULL with errno on error.
 */
struct undo *undo_open(const char *directory);
void	undo_close(struct undo *undo);

/*
 * Stat a file.  Return 1 if it is a regular file below the directory, 0 if it
 * is not, and -1 on error.
 */
int	undo_stat_disk_file(struct undo *undo, const char *link,
	    struct stat *st);
/*
 * Like undo_stat_disk_file(), but also track the file, which is about to be
 * written.  *file is valid for one call of undo_save_range() or undo_exempt().
 */
int	undo_track(struct undo *undo, const char *link,
	    struct undo_file **file, struct stat *st);
/* Keep the bytes that a write will replace. */
int	undo_save_range(struct undo_file *file, uint64_t offset, uint64_t len);
/* Let all writes to the file survive the next power cut, later ones too. */
void	undo_exempt(struct undo_file *file, enum undo_reason reason);
/* Has any file below the directory been written since undo_open()? */
bool	undo_was_written(const struct undo *undo);

/*
 * A file elsewhere may be moved or linked into the directory later.  If
 * undo_may_move_onto_disk() is true of it, report an unsynced write to it with
 * undo_note_outside_write().
 */
bool	undo_may_move_onto_disk(const struct undo *undo, const struct stat *st);
void	undo_note_outside_write(struct undo *undo, const char *link,
	    const struct stat *st);

/* Note that the writes so far are synced, for one file or for all files. */
void	undo_mark_synced(struct undo *undo, const struct stat *st);
void	undo_mark_all_synced(struct undo *undo);
/* Let the writes so far survive, although they are not synced. */
void	undo_spare(struct undo *undo, const struct stat *st,
	    enum undo_reason reason);
void	undo_spare_all(struct undo *undo);	/* With UNDO_OTHER_SYNC. */
/* A system call could not be followed, and may have been a sync of any file. */
void	undo_note_missed_call(struct undo *undo, int errnum);

/* Note that a file on the disk is resized.  Its new size and writes survive. */
void	undo_keep_resize(struct undo *undo, const char *link,
	    const struct stat *st);
/* Could the file's writes still be undone after a resize to this length? */
bool	undo_snapshots_fit_size(const struct undo *undo, const struct stat *st,
	    int64_t length);
/* Does the file have unsynced writes below this length, since its last mark? */
bool	undo_has_writes_below(const struct undo *undo, const struct stat *st,
	    int64_t length);

/* Is this absolute path, which has no symbolic links, below the directory? */
bool	undo_covers_path(const struct undo *undo, const char *path);
bool	undo_shares_device(const struct undo *undo, const struct stat *st);
/*
 * Return where a link leads, relative to the directory, which itself is "".
 * NULL means elsewhere.  The result may point into path.
 */
const char *undo_relative_path(const struct undo *undo, const char *link,
	    char path[PATH_MAX]);

/* Has the file been written since its last sync?  Exempt files do not count. */
bool	undo_is_unsynced(const struct undo *undo, dev_t device, ino_t inode);

/*
 * Mark the point in a file's writes at which it is renamed over another file.
 * Return false if it has no unsynced writes.
 */
bool	undo_mark_rename(struct undo *undo, dev_t device, ino_t inode);
/*
 * Let the writes before the file's oldest mark survive, and remove that mark.
 */
void	undo_spare_to_rename(struct undo *undo, dev_t device, ino_t inode);
uint64_t undo_count_spared_renames(const struct undo *undo);

/*
 * Deleted files are dropped from time to time, except those for which
 * may_return is true.  For each of those, the caller later calls
 * undo_forget_deleted(), or undo_move_to_copy() if it has restored the file as
 * a copy.
 */
typedef bool undo_file_predicate(const void *arg, const struct stat *st);
void	undo_set_keep_predicate(struct undo *undo,
	    undo_file_predicate *may_return, const void *arg);
void	undo_forget_deleted(struct undo *undo, dev_t device, ino_t inode);
void	undo_move_to_copy(struct undo *undo, dev_t device, ino_t inode,
	    int original, int copy);

/*
 * Undo the writes, and begin again.  No writer may be alive.  A file that has
 * a name outside the directory is not touched.  If one file fails, the others
 * are still undone, and *report is still set.
 */
int	undo_apply(struct undo *undo, struct undo_report *report);
uint64_t undo_count_power_cuts(const struct undo *undo);

#endif /* CMD_PARTSIM_DISK_UNDO_LOG_H */
