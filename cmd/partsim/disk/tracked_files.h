/*
 * tracked_files: the inside of struct undo, which is a table of the files that
 * have unsynced writes.  undo_log.c fills the table, and rollback.c empties it.
 */
#ifndef CMD_PARTSIM_DISK_TRACKED_FILES_H
#define CMD_PARTSIM_DISK_TRACKED_FILES_H

#include <sys/queue.h>

#include "file_snapshot.h"
#include "spared_files.h"
#include "undo_log.h"

#define TRACKED_BUCKETS		1024U
#define TRACKED_LINK_LEN	32

/* The state of a file before a mark. */
struct earlier {
	TAILQ_ENTRY(earlier) entry;
	struct snapshot snapshot;
};

struct undo_file {
	LIST_ENTRY(undo_file) entry;
	dev_t device;
	ino_t inode;
	int fd;			/* Read-only, so the file can be executed. */
	/* It had no name when first written, as with O_TMPFILE. */
	bool was_nameless;
	bool exempt;
	enum undo_reason reason;	/* This is valid if it is exempt. */
	/* The number of its hard links that the cut has found on the disk. */
	nlink_t names_inside;
	struct snapshot latest;	/* Its state at the last sync or mark. */
	TAILQ_HEAD(earliers, earlier) earlier;	/* The oldest is first. */
};

struct undo {
	char *directory;
	dev_t device;
	LIST_HEAD(bucket, undo_file) buckets[TRACKED_BUCKETS];
	size_t files_cnt;
	size_t files_max;	/* Half of the limit of open descriptors. */
	size_t sweep_at;	/* Deleted files are closed at this count. */
	size_t blocks_cnt;
	undo_file_predicate *may_return;	/* It may be NULL. */
	const void *may_return_arg;
	bool was_written;
	uint64_t cuts;
	uint64_t spared_marks;
	struct spared_files spared_files;
	struct undo_report report;
};

typedef void file_visitor(struct undo *undo, struct undo_file *file);

/* These return NULL for a file that is not in the table. */
struct undo_file *tracked_find(const struct undo *undo, const struct stat *st);
struct undo_file *tracked_find_inode(const struct undo *undo, dev_t device,
	    ino_t inode);
/*
 * Add a file to the table, or return NULL and set errno.  Entries of deleted
 * files may be dropped meanwhile.
 */
struct undo_file *tracked_add(struct undo *undo, const char *link,
	    const struct stat *st);
/* The visitor may drop the file that it is given. */
void	tracked_visit(struct undo *undo, file_visitor *visit);

/* Remember for the report that some unsynced writes to the file survive. */
void	tracked_note_spared(struct undo *undo, const struct undo_file *file,
	    enum undo_reason reason);
void	tracked_drop_oldest_snapshot(struct undo_file *file);
void	tracked_drop_snapshots(struct undo_file *file);
void	tracked_drop(struct undo *undo, struct undo_file *file);
void	tracked_drop_if_deleted(struct undo *undo, struct undo_file *file);

/*
 * Read a link into path.  Return 1 if it leads below the directory, 0 if it
 * does not, and -1 on error.
 */
int	tracked_readlink(const struct undo *undo, const char *link,
	    char path[PATH_MAX]);
void	tracked_format_fd_path(int fd, char link[TRACKED_LINK_LEN]);

#endif /* CMD_PARTSIM_DISK_TRACKED_FILES_H */
