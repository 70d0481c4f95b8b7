/*
 * open_files: a queue's directory, and the settings in its file `queue`.
 *
 * Errors:  In all of dir/, a function that fails returns -1 and sets errno.  An
 *          int function that searches, or that answers a question, returns 1
 *          for found or yes, and 0 for not found or no.
 */
#ifndef LIB_QUEUE_DIR_DISK_OPEN_FILES_H
#define LIB_QUEUE_DIR_DISK_OPEN_FILES_H

#include <sys/stat.h>

#include "lib/queue/queue.h"

#define QUEUE_SEGMENT_DEFAULT	(UINT64_C(64) << 20)
#define QUEUE_SEGMENT_MIN	(UINT64_C(64) << 10)
#define QUEUE_FILE_MAX		4096U

/* Nothing here changes once the queue is open. */
struct files {
	/* The caller of files_open() sets these three members. */
	enum queue_mode mode;
	/* The callback for warnings, or NULL. */
	queue_warn_fn slow;
	const void *slow_arg;

	char *path;
	int dirfd, settings_fd, log_fd, journal_fd, state_fd;
	/* These are -1 if they are missing and the queue is read-only. */
	int index_fd, holders_fd;
	/* The name of the file system's type. */
	const char *fs;
	bool fs_durable;
	/* The type is a known local one, and so has FIFOs. */
	bool fs_known_local;

	/* The remaining members come from the settings file. */
	unsigned char id[16];
	char id_hex[33];
	mode_t file_mode;
	gid_t gid;
	uint64_t segment;		/* The size of a segment of the log. */
	/* The groups with which the queue was created, as in "main,audit". */
	char *first_groups;
};

/*
 * Open the queue's directories, and read its settings from "queue" or
 * SETTINGS_WHILE_CREATING.  Call files_close() even after a failure.
 */
int	files_open(struct files *files, const char *path,
	    const char *settings_name);
void	files_close(struct files *files);
/* Warn the user.  kind is QUEUE_WARNING or QUEUE_WARNING_ONCE. */
void	files_warn(struct files *files, pid_t kind, const char *format, ...)
	    __attribute__((format(printf, 3, 4)));

/* --- settings_file.c ------------------------------------------------- */

/*
 * Read the settings into *files, and set *force if the queue was created with
 * --force-fs.  This fails with EBADMSG if the file is damaged, and with
 * EPROTONOSUPPORT if its version is newer.
 */
int	settings_read(struct files *files, const char *name, bool *force);
/*
 * Read the settings likewise, and return the open file.  Opening a queue must
 * not close a descriptor of this file; see holder_mark_consumer_alive().
 */
int	settings_open(struct files *files, const char *name, bool *force);
int	settings_write(const struct files *files, const char *name, bool force);
/* May a new queue have this list of groups? */
bool	settings_groups_are_valid(const char *list);

/*
 * A process shows its presence by a shared lock on a byte of the file `queue`.
 */
/* Every process that has the queue open with write access locks this byte. */
#define BYTE_QUEUE_OPEN	0
/* A consumer that feeds another queue locks this byte. */
#define BYTE_RELAY	1
int	settings_lock_byte(int fd, off_t offset, bool on);
/*
 * Return 1 if the byte is locked.  A lock that we took on settings_fd with
 * settings_lock_byte() does not count.
 */
int	settings_byte_is_locked(const struct files *files, off_t offset);

/* --- file_system.c --------------------------------------------------- */

/*
 * Identify the file system of fd, and set the fs members.  Unless force is
 * true, a network file system is refused with ENOTSUP.
 */
int	fs_check_type(struct files *files, int fd, bool is_creating,
	    bool force);
/* Does the file system refuse to create a FIFO?  This may change errno. */
bool	fs_lacks_fifos(const struct files *files);
void	fs_warn_if_no_fifos(struct files *files);
/* Might overwriting a block need a free one, as with copy on write? */
bool	fs_may_copy_on_write(const struct files *files);
bool	fs_has_less_free(const struct files *files, uint64_t bytes);
/* Is less than a megabyte free? */
bool	fs_full(const struct files *files);
/* Could a few large claims use up the free space? */
bool	fs_nearly_full(const struct files *files);
/* Does the errno mean a full disk or quota? */
bool	fs_is_full_errno(int errnum);

/* --- owned_files.c: which files belong to the queue ------------------ */

#define QUEUE_SUBDIRS	5
extern const char *const owned_subdirs[QUEUE_SUBDIRS];
/* The settings file has this name until the queue is complete. */
#define SETTINGS_WHILE_CREATING		"making"
/* The settings file has this name once the queue's removal has begun. */
#define SETTINGS_WHILE_REMOVING		"removed"

/* Close fd unless it is -1, and keep errno. */
void	close_fd(int fd);
/* Unlink a file, and free its blocks even if other processes have it open. */
void	files_unlink_and_truncate(int dirfd, const char *name);
/*
 * Call fn for each entry of the directory `name`, until it returns nonzero, and
 * return that.  A missing directory counts as empty.
 */
int	for_each_dir_entry(int dirfd, const char *name,
	    int (*fn)(void *arg, int fd, const char *name), void *arg);

/* Return 1 if the file begins like a queue's settings, even damaged ones. */
int	owned_is_settings_file(int dirfd, const char *name);
/*
 * Fail with ENOTEMPTY if the directory holds a file that is not this queue's.
 */
int	owned_check_no_foreign(const struct files *files);
/*
 * Return 1 if the directory is empty, or has only the empty subdirectories and
 * temporary files that an interrupted creation leaves.
 */
int	owned_dir_is_empty(int dirfd);
/*
 * Return the errno for a directory that has no settings file: ENOENT if it can
 * become a queue, and ENOTDIR if it holds something else.
 */
int	owned_errno_without_settings(int dirfd);
/*
 * Remove the queue's files except its settings.  After a crash, that file
 * proves that the leftovers belong to a queue and may be removed.
 */
int	owned_remove_files(int dirfd);
/*
 * Remove temporary files, including the reserve file .room.  The caller ensures
 * that nobody is writing one.
 */
void	owned_remove_temp_files(int dirfd);
/* Rename segments and checkpoints of other queues, with a warning. */
int	owned_rename_foreign(struct files *files);

/* Return the mode of the directories of a queue whose files have this mode. */
mode_t	owned_dir_mode(mode_t mode);
/* Return the Unix group for new files if the queue's settings name none. */
gid_t	owned_default_gid(const struct stat *dir);
/* Make the directory's name in its parent durable. */
int	owned_sync_parent_dir(int dirfd);

#endif /* LIB_QUEUE_DIR_DISK_OPEN_FILES_H */
