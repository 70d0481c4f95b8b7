/* target_file: lock, verify and recover the file of --into and its record. */

#include "target_file.h"

#include <sys/file.h>
#include <sys/param.h>
#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/crc.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/cli/quote.h"
#include "lib/os/durable_file.h"
#include "lib/os/multiuser_file.h"

#define CHUNK_SIZE	(64U << 10)
#define PRIVATE_MODE	(S_IRUSR | S_IWUSR)
/* A qpop that was killed a moment ago may still have the lock. */
#define LOCK_WAIT_NS	NUM_NS_PER_S
#define LOCK_POLL_MS	20

int
target_report_error(const char *path)
{
	int status = exit_status_for_create(errno);

	warn("%s", path);
	return status;
}

/* The file and its record do not belong together; only the user can decide. */
static int
refuse_file(const struct target *target, const char *cause, int status)
{
	warnx("%s: %s", target->path, cause);
	warnx("name another file; or, to append to this one as it is now, "
	    "type: rm %s", quote_path(target->record_path));
	return status;
}

static uint64_t
modified_ns_of(const struct stat *st)
{
	return (uint64_t)st->st_mtim.tv_sec * NUM_NS_PER_S +
	    (uint64_t)st->st_mtim.tv_nsec;
}

/* --- opening -------------------------------------------------------------- */

static char *
add_suffix(const char *path, const char *suffix)
{
	char *joined;

	if (asprintf(&joined, "%s%s", path, suffix) == -1)
		err(EX_OSERR, NULL);
	return joined;
}

/* A file has one record, through whichever link it is reached. */
static int
set_paths_and_open_directory(struct target *target, const char *path)
{
	struct stat st;
	char *directory;

	if (stat(path, &st) == -1) {
		if (errno != ENOENT)
			return target_report_error(path);
	} else if (!S_ISREG(st.st_mode)) {
		warnx("%s: --into needs a regular file; for others use -k",
		    path);
		return EX_CANTCREAT;
	}
	if (lstat(path, &st) == 0 && S_ISLNK(st.st_mode))
		target->path = realpath(path, NULL);
	else
		target->path = strdup(path);
	if (target->path == NULL)
		return target_report_error(path);
	target->record_path = add_suffix(target->path, ".qpop");
	target->draft_path = add_suffix(target->path, ".qpop-new");
	target->cut_path = add_suffix(target->path, ".qpop-cut");
	target->memo_path = add_suffix(target->path, ".qpop-mem");
	if (asprintf(&directory, "%.*s.", (int)(basename(target->path) -
	    target->path), target->path) == -1)
		err(EX_OSERR, NULL);
	target->directory_fd = open(directory, O_DIRECTORY | O_CLOEXEC);
	free(directory);
	return target->directory_fd == -1 ? target_report_error(path) : EX_OK;
}

static int
open_file(struct target *target)
{
	const char *name = basename(target->path);

	if (access(target->record_path, F_OK) == 0 &&
	    access(target->path, F_OK) == -1 && errno == ENOENT) {
		warnx("%s: the file is gone, but qpop's record of what it "
		    "wrote there still exists", target->path);
		warnx("put the file back; or, to begin a new one without the "
		    "messages that are done, type: rm %s",
		    quote_path(target->record_path));
		return EX_CANTCREAT;
	}
	target->fd = share_open_or_create(target->directory_fd, name,
	    PRIVATE_MODE, (gid_t)-1);
	if (target->fd == -1 || fcntl(target->fd, F_SETFL, O_APPEND) == -1)
		return target_report_error(target->path);
	return EX_OK;
}

/*
 * We have followed a link ourselves, and opened the file without O_CREAT.  Both
 * evade the kernel's protection against strangers' files and links in /tmp, so
 * open the path as the shell's ">>" does, and see that it leads to our file.
 */
static int
check_permission(const struct target *target, const char *path)
{
	int fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_NONBLOCK |
	    O_NOCTTY | O_CLOEXEC, PRIVATE_MODE);
	struct stat ours, permitted;
	int status = EX_OK;

	if (fd == -1)
		return target_report_error(path);
	if (fstat(fd, &permitted) == -1 || fstat(target->fd, &ours) == -1) {
		status = target_report_error(path);
	} else if (ours.st_dev != permitted.st_dev ||
	    ours.st_ino != permitted.st_ino) {
		warnx("%s: another program has just replaced the file", path);
		status = EX_CANTCREAT;
	}
	(void)close(fd);
	return status;
}

static int
lock_file(const struct target *target)
{
	struct mono deadline = mono_after(LOCK_WAIT_NS);

	while (flock(target->fd, LOCK_EX | LOCK_NB) == -1) {
		if (errno != EWOULDBLOCK)
			return target_report_error(target->path);
		if (mono_passed(deadline)) {
			warnx("%s: another qpop appends to this file; wait for "
			    "it, or name another file", target->path);
			return EX_TEMPFAIL;
		}
		(void)poll(NULL, 0, LOCK_POLL_MS);
	}
	return EX_OK;
}

/* Returns 0, or -1 with errno as for commit_record_decode(). */
static int
read_commit_record(const struct target *target, struct commit_record *record)
{
	int fd = openat(target->directory_fd, basename(target->record_path),
	    O_RDONLY | O_NONBLOCK | FSDUR_INSIDE);
	char *text = NULL;
	ssize_t len = -1;
	size_t size = 0;
	struct stat st;
	int rc = -1;

	if (fd == -1)
		return -1;
	if (fstat(fd, &st) == 0) {
		size = (size_t)MIN(st.st_size, COMMIT_RECORD_TEXT_MAX) + 1;
		text = malloc(size);
	}
	if (text != NULL)
		len = fsdur_pread_all(fd, text, size, 0);
	if (len != -1)
		rc = commit_record_decode(record, text, (size_t)len);
	free(text);
	(void)close(fd);
	return rc;
}

/* Read up to CHUNK_SIZE bytes that must be there.  Returns how many, or -1. */
static ssize_t
read_chunk(const struct target *target, void *chunk, uint64_t at, uint64_t end)
{
	ssize_t n = fsdur_pread_all(target->fd, chunk,
	    (size_t)MIN(end - at, CHUNK_SIZE), (off_t)at);

	if (n == 0) {
		errno = EIO;
		return -1;
	}
	return n;
}

static int
compute_crc(const struct target *target, uint64_t length, uint32_t *crc)
{
	char chunk[CHUNK_SIZE];
	uint64_t at = 0;

	*crc = 0;
	while (at < length) {
		ssize_t n = read_chunk(target, chunk, at, length);

		if (n == -1)
			return target_report_error(target->path);
		*crc = crc32c_extend(*crc, chunk, (size_t)n);
		at += (uint64_t)n;
	}
	return EX_OK;
}

/* A copy of the file has another time, so only different bytes are an error. */
static int
compare_with_record(struct target *target, const struct commit_record *record,
    const struct stat *st)
{
	uint64_t size = (uint64_t)st->st_size;
	char cause[128];
	uint32_t crc;
	int status;

	if (size < record->length ||
	    (record->closed && size > record->length)) {
		(void)snprintf(cause, sizeof(cause), "the file was changed: it "
		    "has %" PRIu64 " bytes, but qpop left %" PRIu64, size,
		    record->length);
		return refuse_file(target, cause, EX_CANTCREAT);
	}
	if (record->closed && record->modified_ns == modified_ns_of(st))
		return EX_OK;
	target->is_copy = record->closed;
	status = compute_crc(target, record->length, &crc);
	if (status == EX_OK && crc != record->content_crc)
		return refuse_file(target, "the file was changed: its content "
		    "differs from what qpop wrote", EX_CANTCREAT);
	return status;
}

/* Append a part of the file to another, durably.  Returns 0, or -1. */
static int
append_range_to_file(const struct target *target, uint64_t at, uint64_t end,
    int to_fd)
{
	off_t old_size = lseek(to_fd, 0, SEEK_END), size = old_size;
	char chunk[CHUNK_SIZE];

	while (at < end) {
		ssize_t n = read_chunk(target, chunk, at, end);

		if (n == -1 ||
		    fsdur_pwrite_all(to_fd, chunk, (size_t)n, size) == -1) {
			int saved = errno;

			(void)fsdur_truncate(to_fd, old_size);
			errno = saved;
			return -1;
		}
		at += (uint64_t)n;
		size += n;
	}
	if (fsdur_sync(to_fd) == -1)
		return -1;
	return fsdur_sync_dir(target->directory_fd);
}

/*
 * Move unrecorded bytes to FILE.qpop-cut.  They are kept, because another
 * program may have appended them.
 */
static int
move_tail_aside(const struct target *target, uint64_t length, uint64_t size)
{
	int fd = share_open_or_create(target->directory_fd,
	    basename(target->cut_path), target->mode, target->gid);
	int status = EX_OK;

	if (fd == -1)
		return target_report_error(target->cut_path);
	if (append_range_to_file(target, length, size, fd) == -1)
		status = target_report_error(target->cut_path);
	else if (fsdur_truncate(target->fd, (off_t)length) == -1)
		status = target_report_error(target->path);
	else
		warnx("%s: the last run was interrupted; moved %" PRIu64
		    " unrecorded bytes to %s", target->path, size - length,
		    target->cut_path);
	(void)close(fd);
	return status;
}

static int
init_record_from_file(const struct target *target, struct commit_record *record,
    uint64_t size)
{
	/* No power cut may leave the record without the file. */
	if (fsdur_sync_dir(target->directory_fd) == -1)
		return target_report_error(target->path);
	record->length = size;
	return compute_crc(target, size, &record->content_crc);
}

static int
report_unreadable_record(const struct target *target)
{
	if (errno == EBADMSG)
		return refuse_file(target, "its record is damaged, so its last "
		    "output may be incomplete, or come again", EX_DATAERR);
	if (errno != EPROTONOSUPPORT)
		return target_report_error(target->record_path);
	warnx("%s: written by a newer version of qpop", target->record_path);
	return EX_CONFIG;
}

static int
recover_file(struct target *target, struct commit_record *record)
{
	const struct commit_record wanted = *record;
	struct stat st;
	uint64_t size;
	int status;

	if (fstat(target->fd, &st) == -1)
		return target_report_error(target->path);
	size = (uint64_t)st.st_size;
	target->gid = st.st_gid;
	if ((st.st_mode & S_IWGRP) != 0)
		target->mode = st.st_mode & DEFFILEMODE;
	if (read_commit_record(target, record) == -1) {
		target->is_adopted = errno == ENOENT;
		if (target->is_adopted)
			return init_record_from_file(target, record, size);
		return report_unreadable_record(target);
	}
	if (strcmp(record->queue_id, wanted.queue_id) != 0)
		return refuse_file(target, "holds the output of another queue",
		    EX_CANTCREAT);
	if (strcmp(record->group, wanted.group) != 0)
		return refuse_file(target, "holds the output of another group",
		    EX_CANTCREAT);
	status = compare_with_record(target, record, &st);
	if (status == EX_OK && size > record->length)
		return move_tail_aside(target, record->length, size);
	return status;
}

int
target_open(struct target *target, const char *path,
    struct commit_record *record)
{
	int status;

	*target = (struct target){ .fd = -1, .directory_fd = -1,
	    .mode = PRIVATE_MODE };
	status = set_paths_and_open_directory(target, path);
	if (status == EX_OK)
		status = open_file(target);
	if (status == EX_OK)
		status = check_permission(target, path);
	if (status == EX_OK)
		status = lock_file(target);
	if (status == EX_OK)
		status = recover_file(target, record);
	return status;
}

void
target_release(struct target *target)
{
	if (target->fd != -1)
		(void)close(target->fd);
	if (target->directory_fd != -1)
		(void)close(target->directory_fd);
	free(target->path);
	free(target->record_path);
	free(target->draft_path);
	free(target->cut_path);
	free(target->memo_path);
}

/* --- committing ----------------------------------------------------------- */

int
target_verify_unchanged(const struct target *target, uint64_t length,
    uint64_t *modified_ns)
{
	struct stat ours, named = { .st_ino = 0 };

	if (fstat(target->fd, &ours) == -1)
		return target_report_error(target->path);
	if (fstatat(target->directory_fd, basename(target->path), &named,
	    0) == -1 && errno != ENOENT)
		return target_report_error(target->path);
	*modified_ns = modified_ns_of(&ours);
	if (named.st_ino == ours.st_ino && (uint64_t)ours.st_size == length)
		return EX_OK;
	warnx("%s: another program has changed or removed the file",
	    target->path);
	return EX_IOERR;
}

int
target_write_draft_record(const struct target *target,
    const struct commit_record *record)
{
	const char *name = basename(target->draft_path);
	struct buf text = { 0 };
	int fd, status = EX_OK;

	if (fsdur_sync(target->fd) == -1)
		return target_report_error(target->path);
	fd = share_recreate_file(target->directory_fd, name, target->mode,
	    target->gid);
	if (fd == -1)
		return target_report_error(target->record_path);
	if (commit_record_encode(record, &text) == -1 ||
	    fsdur_pwrite_all(fd, text.data, text.len, 0) == -1 ||
	    fsdur_sync(fd) == -1) {
		status = target_report_error(target->record_path);
		(void)unlinkat(target->directory_fd, name, 0);
	}
	(void)close(fd);
	buf_release(&text);
	return status;
}

int
target_publish_record(const struct target *target)
{
	if (fsdur_rename(target->directory_fd, basename(target->draft_path),
	    basename(target->record_path)) == -1)
		return target_report_error(target->record_path);
	return EX_OK;
}
