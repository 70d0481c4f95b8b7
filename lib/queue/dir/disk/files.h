/*
 * files: a queue's directory, and the settings in its file `queue`, the "text".
 *
 * Errors:  in all of dir/, -1 with errno; a search returns 1 found, 0 not, -1.
 */
#ifndef LIB_QUEUE_DIR_DISK_FILES_H
#define LIB_QUEUE_DIR_DISK_FILES_H

#include <sys/stat.h>

#include "lib/queue/queue.h"

#define QUEUE_SEGMENT_DEFAULT	(UINT64_C(64) << 20)
#define QUEUE_SEGMENT_MIN	(UINT64_C(64) << 10)
#define QUEUE_FILE_MAX		4096U

/* Nothing here changes once the queue is open. */
struct files {
	/* Set by the caller of files_open(): */
	enum queue_mode mode;
	queue_slow slow;		/* receives warnings; may be NULL */
	const void *slow_arg;

	char *path;
	int dirfd, settings_fd, log_fd, journal_fd, state_fd;
	int index_fd, holders_fd;	/* -1: missing, and we may only read */
	const char *fs;			/* the file system's type */
	bool fs_durable;
	bool fs_known_local;		/* All such file systems have FIFOs. */

	/* From the text: */
	unsigned char id[16];
	char id_hex[33];
	mode_t file_mode;
	gid_t gid;
	uint64_t segment;		/* bytes in a segment of the log */
	char *first_groups;		/* as created: "main,other" */
};

/* text is "queue" or MAKING.  Call files_close() even after a failure. */
int	files_open(struct files *files, const char *path, const char *text);
void	files_close(struct files *files);
/* Warn the user; kind is as for queue_slow. */
void	files_warn(struct files *files, pid_t kind, const char *format, ...)
	    __attribute__((format(printf, 3, 4)));

/* --- settings_file.c ------------------------------------------------- */

/* force: --force-fs.  EBADMSG: damaged.  EPROTONOSUPPORT: a newer version. */
int	settings_read(struct files *files, const char *name, bool *force);
/*
 * Read the settings likewise, and return the open file.  Opening a queue must
 * not close a descriptor of this file; see holder_mark_consumer_alive().
 */
int	settings_open(struct files *files, const char *name, bool *force);
int	settings_write(const struct files *files, const char *name, bool force);
/* May a new queue have this list of groups? */
bool	settings_groups_are_valid(const char *list);

/* Processes show that they are alive by shared locks on bytes of the text. */
/* locked by all that have the queue open */
#define BYTE_QUEUE_OPEN	0
#define BYTE_RELAY	1		/* see queue_announce_relay() */
int	settings_lock_byte(int fd, off_t at, bool on);
/* 1 if the byte is locked through another open file. */
int	settings_byte_is_locked(const struct files *files, off_t at);

/* --- file_system.c --------------------------------------------------- */

/* Set fs and fs_durable.  ENOTSUP: no queue can be made or used there. */
int	fs_check_type(struct files *files, int fd, bool make, bool force);
/* Does the file system refuse to create a FIFO?  This may change errno. */
bool	fs_lacks_fifos(const struct files *files);
void	fs_warn_if_no_fifos(struct files *files);
/* Might overwriting a block need a free one, as with copy on write? */
bool	fs_may_copy_on_write(const struct files *files);
/* Are fewer bytes free than these; hardly any? */
bool	fs_has_less_free(const struct files *files, uint64_t bytes);
bool	fs_full(const struct files *files);
/* Could a few large claims use up the free space? */
bool	fs_nearly_full(const struct files *files);
/* Does the errno mean a full disk or quota? */
bool	fs_refused_space(int errnum);

/* --- owned_files.c: which files belong to the queue ------------------ */

#define QUEUE_SUBDIRS	5
extern const char *const owned_subdirs[QUEUE_SUBDIRS];	/* "log", ... */
#define MAKING		"making"	/* the text, until the queue is made */
#define REMOVED		"removed"	/* the text, once removal has begun */

/* Close fd unless it is -1, and keep errno. */
void	close_fd(int fd);
/* Unlink a file, and free its blocks even if other processes have it open. */
void	files_discard(int dirfd, const char *name);
/*
 * Call fn for each entry of the directory `name`, until it returns nonzero, and
 * return that.  A missing directory counts as empty.
 */
int	for_each_dir_entry(int dirfd, const char *name,
	    int (*fn)(void *arg, int fd, const char *name), void *arg);

/* 1 if the file is a queue's text, even a damaged one. */
int	owned_is_settings_file(int dirfd, const char *name);
/* ENOTEMPTY: the directory holds a file that is not this queue's. */
int	owned_check_no_foreign(const struct files *files);
/* 1 if it is empty, or has only the empty subdirectories of a killed create. */
int	owned_dir_is_empty(int dirfd);
/* The errno for a directory without a text: ENOENT if it may become a queue. */
int	owned_errno_without_settings(int dirfd);
/* Remove all but the text, which proves that the rest may go. */
int	owned_remove_files(int dirfd);
/* Remove half-made files.  No process may be making one. */
void	owned_remove_incomplete(int dirfd);
/* Rename segments and checkpoints of other queues, with a warning. */
int	owned_rename_foreign(struct files *files);

mode_t	owned_dir_mode(mode_t mode);
/* The group for files in this directory, when none was asked for. */
gid_t	owned_default_gid(const struct stat *dir);
/* Make the directory's name in its parent durable. */
int	owned_sync_dir_name(int dirfd);

#endif /* LIB_QUEUE_DIR_DISK_FILES_H */
