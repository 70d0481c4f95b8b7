/*
 * durable_file: write and sync files, and rename or unlink them durably.
 * Tests make these operations fail through fault_injection.h.
 *
 * Source:  fsync(2), rename(2), open(2); the order (file, rename, directory)
 *          after Pillai et al., "All File Systems Are Not Created Equal",
 *          OSDI 2014.
 * Errors:  0 or a count, or -1 with the errno of the call that failed.  A sync
 *          that failed is never tried again: the kernel may have dropped the
 *          bytes, and the next sync would report success.
 * Signals: EINTR is retried everywhere.
 * Threads: safe; nothing is shared but the fault's counter.
 */
#ifndef LIB_OS_DURABLE_FILE_H
#define LIB_OS_DURABLE_FILE_H

#include <fcntl.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/types.h>

/*
 * The names of unfinished files have this prefix.  The process that locks the
 * directory removes such files.
 */
#define FSDUR_TMP_PREFIX	".tmp-"

/*
 * Use these flags for openat(2) in a directory that other users can write.
 * Their symbolic link must not lead us to a file that only we may access.
 */
#define FSDUR_INSIDE	(O_NOFOLLOW | O_CLOEXEC)

/* Write all of buf at off, and return len.  After -1, a part may be written. */
ssize_t	fsdur_pwrite_all(int fd, const void *buf, size_t len, off_t off);

/* Read len bytes, or fewer at the end of the file.  Return the count, or -1. */
ssize_t	fsdur_pread_all(int fd, void *buf, size_t len, off_t off);

/*
 * fstat(2) for st_size and st_nlink only.  Since Linux 6.13, asking for a
 * file's times makes its next write update the inode, which is slow for a busy
 * file.
 */
struct stat;
int	fsdur_stat_size_and_links(int fd, struct stat *st);

int	fsdur_sync(int fd);		/* Sync the data and size of a file. */
int	fsdur_sync_dir(int dirfd);	/* Sync the entries of a directory. */
int	fsdur_truncate(int fd, off_t len);	/* This does not sync. */

/*
 * Rename a file within dirfd, and sync the directory.  The caller must have
 * synced the file.  After an error the file may have either name, before and
 * after a crash.
 */
int	fsdur_rename(int dirfd, const char *from, const char *to);

/* Unlink, then sync the directory. */
int	fsdur_unlink(int dirfd, const char *name);

/*
 * Open an output file that need not be durable.  An existing file is emptied,
 * and a new one gets mode 0600.  Return a stream that the caller closes, or
 * NULL with errno.
 */
FILE	*fsdur_fopen_private_output(const char *path);

/*
 * Let a test inject a fault before a system call that the caller makes itself.
 * Return 0 to go on, or -1 with errno as if the call had failed.  The actions
 * kill, killafter and torn kill the process.
 */
int	fsdur_fault_point(const char *op);

/*
 * While this is on, the syncs of the calling thread do nothing.  It is for new
 * files that nobody relies on yet, and that the caller syncs once afterwards.
 */
void	fsdur_omit_syncs(bool omit);

/* Return where temporary data can outlast a reboot: TMPDIR, or /var/tmp. */
const char *fsdur_get_temp_dir(void);

#endif /* LIB_OS_DURABLE_FILE_H */
