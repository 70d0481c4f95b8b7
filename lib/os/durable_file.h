/*
 * durable_file: file operations that are on stable storage when they return.
 * Tests make them fail through fault_injection.h.
 *
 * Source:  fsync(2), rename(2), open(2); the order (file, rename, directory)
 *          after Pillai et al., "All File Systems Are Not Created Equal",
 *          OSDI 2014.
 * Errors:  0 or a count, or -1 with the errno of the call that failed.  A sync
 *          that failed is never tried again: the kernel may have dropped the
 *          bytes, and the next sync would say 0.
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

/* Names of half-made files begin so; whoever locks the directory sweeps them. */
#define FSDUR_TMP_PREFIX	".tmp-"

/*
 * For openat(2) in a directory that others may write, too: a symbolic link put
 * there must not lead us to a file that only we may touch.
 */
#define FSDUR_INSIDE	(O_NOFOLLOW | O_CLOEXEC)

/* Write all of buf at off: len, or -1 and any prefix may have been written. */
ssize_t	fsdur_pwrite_all(int fd, const void *buf, size_t len, off_t off);

/* Read until len bytes or the end of the file: how many came, or -1. */
ssize_t	fsdur_pread_all(int fd, void *buf, size_t len, off_t off);

/*
 * fstat(2) for st_size and st_nlink only.  Since Linux 6.13, asking for a file's
 * times makes its next write update the inode, which is slow for a busy file.
 */
struct stat;
int	fsdur_stat(int fd, struct stat *st);

int	fsdur_sync(int fd);		/* data and size of the file */
int	fsdur_sync_dir(int dirfd);	/* names in the directory */
int	fsdur_truncate(int fd, off_t len);	/* not synced */

/*
 * Rename within dirfd, then sync it; from must have been synced by the caller.
 * After -1 the file has either name; which one survives a crash is open too.
 */
int	fsdur_rename(int dirfd, const char *from, const char *to);

/* Unlink, then sync the directory. */
int	fsdur_unlink(int dirfd, const char *name);

/*
 * For what may be lost: a file of output, emptied if it is there, else made
 * for its owner alone.  NULL with errno; fclose() it.
 */
FILE	*fsdur_output(const char *path);

/*
 * For callers with system calls of their own: 0 go on, -1 with errno as if the
 * call had failed; kills the process for kill, killafter and torn.
 */
int	fsdur_fault_point(const char *op);

/*
 * While this is on, the syncs of the calling thread do nothing.  It is for new
 * files that nobody relies on yet, and that the caller syncs once afterwards.
 */
void	fsdur_omit_syncs(bool omit);

/* Return where temporary data can outlast a reboot: TMPDIR, or /var/tmp. */
const char *fsdur_temp_dir(void);

#endif /* LIB_OS_DURABLE_FILE_H */
