/*
 * undo: what it takes to put the files below one directory back to the state of
 * their last sync.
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
 *          take half of the descriptors.  undo_miss() makes room again.
 * Errors:  -1 with errno; never prints, never exits.
 */
#ifndef CMD_PARTSIM_DISK_UNDO_H
#define CMD_PARTSIM_DISK_UNDO_H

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
	char name[UNDO_NAME_LEN];	/* That of the largest. */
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
	uint64_t missed;	/* Times when all had to count as synced. */
	uint64_t files;		/* Files that the cut has changed. */
	uint64_t bytes;		/* Bytes that it has cut off or changed back. */
	int missed_errnum;	/* The cause of the last miss. */
	struct undo_changed emptied;
	struct undo_changed rolled_back;	/* These still have content. */
	struct undo_spared spared[UNDO_REASONS];
	bool may_have_spared_more;	/* The list of spared files was full. */
};

/* Copy a path for a report.  If it is too long, "..." replaces its start. */
void	undo_abbreviate(char *text, const char *path, size_t text_len);

/* directory is a result of realpath(3), and is copied.  NULL has errno. */
struct undo *undo_open(const char *directory);
void	undo_close(struct undo *undo);

/* Look up a file: 1, or 0 if it is no regular file below the directory. */
int	undo_examine(struct undo *undo, const char *link, struct stat *st);
/*
 * Do the same for a file that is about to be written.  *file is valid for one
 * call of the next two functions.
 */
int	undo_track(struct undo *undo, const char *link,
	    struct undo_file **file, struct stat *st);
/* Keep the bytes that a write will replace. */
int	undo_save(struct undo_file *file, uint64_t offset, uint64_t len);
/* Let all writes to the file survive the next power cut, later ones too. */
void	undo_exempt(struct undo_file *file, enum undo_reason reason);
/* Has any file below the directory been written since undo_open()? */
bool	undo_was_written(const struct undo *undo);

/*
 * A file elsewhere may be moved or linked into the directory later.  If the
 * first function says so, tell the second of an unsynced write to the file.
 */
bool	undo_may_import(const struct undo *undo, const struct stat *st);
void	undo_note_outside_write(struct undo *undo, const char *link,
	    const struct stat *st);

/* The writes so far are synced, to one file or to all. */
void	undo_sync(struct undo *undo, const struct stat *st);
void	undo_sync_all(struct undo *undo);
/* Let them survive although they are not. */
void	undo_spare(struct undo *undo, const struct stat *st,
	    enum undo_reason reason);
void	undo_spare_all(struct undo *undo);	/* With UNDO_OTHER_SYNC. */
/* A system call could not be followed, and may have been a sync of any file. */
void	undo_miss(struct undo *undo, int errnum);

/* A file of undo_examine() is resized.  That is spared, with its writes. */
void	undo_resize(struct undo *undo, const char *link, const struct stat *st);
/* Does it have writes that could still be undone if it had this length? */
bool	undo_copies_fit(const struct undo *undo, const struct stat *st,
	    int64_t length);
/* Would a cut undo a write in its first length bytes, since its last mark? */
bool	undo_has_writes_below(const struct undo *undo, const struct stat *st,
	    int64_t length);

/* Is this absolute path, which has no symbolic links, below the directory? */
bool	undo_contains(const struct undo *undo, const char *path);
bool	undo_shares_device(const struct undo *undo, const struct stat *st);
/*
 * Return where a link leads, relative to the directory, which itself is "".
 * NULL means elsewhere.  The result may point into path.
 */
const char *undo_locate(const struct undo *undo, const char *link,
	    char path[PATH_MAX]);

/* Has the file been written since its last sync?  Exempt files do not count. */
bool	undo_is_unsynced(const struct undo *undo, dev_t device, ino_t inode);

/*
 * A mark divides the unsynced writes of a file; false means that it has none.
 * The second function spares those before the oldest mark, and removes that
 * mark.
 */
bool	undo_mark(struct undo *undo, dev_t device, ino_t inode);
void	undo_spare_to_mark(struct undo *undo, dev_t device, ino_t inode);
uint64_t undo_count_spared_marks(const struct undo *undo);

/*
 * Deleted files are forgotten from time to time, unless may_return says so of
 * their device and inode.  Such a file ends with one of the next two functions:
 * the last lets the descriptor of a copy take its place.
 */
typedef bool undo_question(const void *arg, const struct stat *st);
void	undo_hold_deleted(struct undo *undo, undo_question *may_return,
	    const void *arg);
void	undo_forget_deleted(struct undo *undo, dev_t device, ino_t inode);
void	undo_move(struct undo *undo, dev_t device, ino_t inode, int original,
	    int copy);

/*
 * Undo the writes, and begin again.  No writer may be alive.  A file that has
 * a name outside the directory is not touched.  If one file fails, the others
 * are still undone, and *report is still set.
 */
int	undo_apply(struct undo *undo, struct undo_report *report);
uint64_t undo_count_cuts(const struct undo *undo);

#endif /* CMD_PARTSIM_DISK_UNDO_H */
