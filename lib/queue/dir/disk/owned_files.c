/*
 * owned_files: recognize the files that belong to a queue, and remove only
 * those.  A directory that holds anything else is never taken for a queue or
 * for an empty directory.
 */

#include <sys/stat.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "open_files.h"
#include "lib/base/buf.h"
#include "lib/base/crc.h"
#include "lib/os/durable_file.h"
#include "lib/queue/log/wal.h"
#include "lib/queue/ops.h"

/* In place of an index into owned_subdirs, this means the queue itself. */
#define TOP_DIR			(-1)
/* The files in log/, journal/ and state/ contain the queue's id. */
#define SUBDIRS_WITH_IDS	3

/* dsqueue(5) describes a segment's header and a checkpoint's first block. */
#define SEGMENT_CRC_AT		12
#define SEGMENT_ID_AT		48
#define BLOCK_HASH_AT		8
#define BLOCK_HEAD_SIZE		16
#define CHECKPOINT_ID_AT	16
#define FIRST_BLOCK_MIN		32
#define FIRST_BLOCK_MAX		(1U << 20)

const char *const owned_subdirs[QUEUE_SUBDIRS] = { "log", "journal", "state",
	"index", "holders" };

void
close_fd(int fd)
{
	int saved_errno = errno;

	if (fd != -1)
		close(fd);
	errno = saved_errno;
}

static int
open_dir(int dirfd, const char *name)
{
	return openat(dirfd, name, O_RDONLY | O_DIRECTORY | FSDUR_INSIDE);
}

int
owned_is_settings_file(int dirfd, const char *name)
{
	char magic[8];
	int fd = openat(dirfd, name, O_RDONLY | FSDUR_INSIDE);
	ssize_t len;

	if (fd == -1)
		return errno == ENOENT || errno == ELOOP ? 0 : -1;
	len = fsdur_pread_all(fd, magic, sizeof(magic), 0);
	close_fd(fd);
	if (len == -1)
		return -1;
	return len == sizeof(magic) &&
	    memcmp(magic, "dsqueue ", sizeof(magic)) == 0;
}

static bool
has_prefix(const char *name, const char *prefix)
{
	return strncmp(name, prefix, strlen(prefix)) == 0;
}

static bool
is_number(const char *name)
{
	return name[0] != '\0' && name[strspn(name, "0123456789")] == '\0';
}

static bool
is_temporary_name(const char *name)
{
	uint64_t base;

	return has_prefix(name, FSDUR_TMP_PREFIX) ||
	    strcmp(name, ".room") == 0 ||
	    (name[0] == '.' && (wal_name_parse(name + 1, &base) == 0 ||
	    (name[1] == 'c' && wal_name_parse(name + 2, &base) == 0)));
}

/* Could a queue have created a file of this name in that subdirectory? */
static bool
is_queue_file_name(int subdir, const char *name)
{
	uint64_t base;

	if (subdir == TOP_DIR) {
		for (int i = 0; i < QUEUE_SUBDIRS; i++)
			if (strcmp(name, owned_subdirs[i]) == 0)
				return true;
		return strcmp(name, "queue") == 0 ||
		    strcmp(name, "control") == 0 ||
		    strcmp(name, SETTINGS_WHILE_CREATING) == 0 ||
		    strcmp(name, SETTINGS_WHILE_REMOVING) == 0 ||
		    has_prefix(name, FSDUR_TMP_PREFIX);
	}
	if (strcmp(owned_subdirs[subdir], "index") == 0)
		return is_number(name);
	return wal_name_parse(name, &base) == 0 || is_temporary_name(name);
}

/*
 * Return the queue id in a segment's header, or NULL if it is no valid header.
 */
static const unsigned char *
get_segment_queue_id(unsigned char raw[WAL_HEAD_SIZE])
{
	uint32_t crc = le_get32(raw + SEGMENT_CRC_AT);

	le_put32(raw + SEGMENT_CRC_AT, 0);
	if (memcmp(raw, "dqlog001", 8) != 0 && memcmp(raw, "dqjrn001", 8) != 0)
		return NULL;
	if (crc != crc32c(raw, WAL_HEAD_SIZE))
		return NULL;
	return raw + SEGMENT_ID_AT;
}

/*
 * If the file is a checkpoint with an intact first block, read that block and
 * point *id at the queue id in it.  Otherwise leave *id alone, and still return
 * 0.
 */
static int
read_checkpoint_queue_id(int fd, const unsigned char *raw, struct buf *block,
    const unsigned char **id)
{
	size_t len = le_get32(raw);
	ssize_t read_len;

	if (memcmp(raw + BLOCK_HEAD_SIZE, "dqcheck1", 8) != 0 ||
	    len < FIRST_BLOCK_MIN || len > FIRST_BLOCK_MAX)
		return 0;
	if (buf_reserve(block, len) == -1 || (read_len = fsdur_pread_all(fd,
	    block->data, len, BLOCK_HEAD_SIZE)) == -1)
		return -1;
	if (read_len == (ssize_t)len &&
	    le_get64(raw + BLOCK_HASH_AT) == hash64(block->data, len, 0))
		*id = block->data + CHECKPOINT_ID_AT;
	return 0;
}

/*
 * Return 1, and the other queue's id, if a segment or checkpoint belongs to
 * another queue.  A damaged file counts as ours, and so does every file if our
 * own id is unknown.
 */
static int
belongs_to_other_queue(const struct files *files, int dirfd, const char *name,
    char id[33])
{
	unsigned char raw[WAL_HEAD_SIZE] = { 0 };
	int fd = openat(dirfd, name, O_RDONLY | FSDUR_INSIDE);
	const unsigned char *stored_id = NULL;
	struct buf block = { .len = 0 };
	bool foreign;
	int rc;

	if (fd == -1)
		return errno == ENOENT ? 0 : -1;
	rc = fsdur_pread_all(fd, raw, sizeof(raw), 0) == -1 ? -1 :
	    read_checkpoint_queue_id(fd, raw, &block, &stored_id);
	if (rc == 0 && stored_id == NULL)
		stored_id = get_segment_queue_id(raw);
	foreign = stored_id != NULL && files->id_hex[0] != '\0' &&
	    memcmp(stored_id, files->id, sizeof(files->id)) != 0;
	for (size_t i = 0; foreign && i < sizeof(files->id); i++)
		snprintf(id + 2 * i, 3, "%02x", stored_id[i]);
	buf_release(&block);
	close_fd(fd);
	/* qctl repair treats an unreadable file like a damaged one. */
	if (rc == -1 && errno == EIO && files->mode == QUEUE_REPAIR)
		return 0;
	return rc == -1 ? -1 : foreign;
}

int
for_each_dir_entry(int dirfd, const char *name,
    int (*fn)(void *arg, int fd, const char *name), void *arg)
{
	int fd = open_dir(dirfd, name), rc = 0, saved_errno;
	DIR *dir = fd == -1 ? NULL : fdopendir(fd);
	struct dirent *entry;

	if (dir == NULL) {
		close_fd(fd);
		return errno == ENOENT ? 0 : -1;
	}
	while (rc == 0 && (errno = 0, entry = readdir(dir)) != NULL)
		if (strcmp(entry->d_name, ".") != 0 &&
		    strcmp(entry->d_name, "..") != 0)
			rc = fn(arg, fd, entry->d_name);
	if (rc == 0 && errno != 0)
		rc = -1;
	saved_errno = errno;
	closedir(dir);
	errno = saved_errno;
	return rc;
}

struct foreign_check {
	const struct files *files;
	int subdir;
};

static int
refuse_foreign_file(void *arg, int fd, const char *name)
{
	const struct foreign_check *check = arg;
	const char *dir = check->subdir == TOP_DIR ? "" :
	    owned_subdirs[check->subdir];
	char id[33];
	int foreign = 0;

	if (is_queue_file_name(check->subdir, name) && check->subdir >= 0 &&
	    check->subdir < SUBDIRS_WITH_IDS &&
	    (foreign = belongs_to_other_queue(check->files, fd, name,
	    id)) == -1)
		return -1;
	if (foreign == 0 && is_queue_file_name(check->subdir, name))
		return 0;
	return queue_fail(ENOTEMPTY, "%s%s%.100s does not belong to this "
	    "queue; nothing was removed", dir, *dir == '\0' ? "" : "/", name);
}

int
owned_check_no_foreign(const struct files *files)
{
	struct foreign_check check = { .files = files };

	for (check.subdir = TOP_DIR; check.subdir < QUEUE_SUBDIRS;
	    check.subdir++)
		if (for_each_dir_entry(files->dirfd,
		    check.subdir == TOP_DIR ? "." : owned_subdirs[check.subdir],
		    refuse_foreign_file, &check) == -1)
			return -1;
	return 0;
}

static int
stop_at_first_entry(void *arg, int fd, const char *name)
{
	(void)arg;
	(void)fd;
	(void)name;
	return 1;
}

/*
 * Count the queue's subdirectories.  Return 1 if the entry is any real content.
 */
static int
count_empty_subdir(void *arg, int fd, const char *name)
{
	int *cnt = arg;

	if (has_prefix(name, FSDUR_TMP_PREFIX))
		return 0;
	for (int i = 0; i < QUEUE_SUBDIRS; i++)
		if (strcmp(name, owned_subdirs[i]) == 0) {
			++*cnt;
			return for_each_dir_entry(fd, name, stop_at_first_entry,
			    NULL);
		}
	return 1;
}

int
owned_dir_is_empty(int dirfd)
{
	int cnt = 0;
	int rc = for_each_dir_entry(dirfd, ".", count_empty_subdir, &cnt);

	if (rc == -1)
		return -1;
	return rc == 0 && (cnt == 0 || cnt == QUEUE_SUBDIRS);
}

int
owned_errno_without_settings(int dirfd)
{
	int rc;

	/* A removal deletes its settings last; a creation writes them first. */
	if ((rc = owned_is_settings_file(dirfd, SETTINGS_WHILE_REMOVING)) == 1)
		return ENOENT;
	if (rc == -1 || (rc = owned_dir_is_empty(dirfd)) == -1)
		return errno;
	return rc == 1 ||
	    faccessat(dirfd, SETTINGS_WHILE_CREATING, F_OK, 0) == 0 ? ENOENT :
	    ENOTDIR;
}

struct foreign_rename {
	struct files *files;
	const char *dir;
};

static int
rename_if_foreign(void *arg, int fd, const char *name)
{
	const struct foreign_rename *request = arg;
	char id[33], new_name[64];
	uint64_t base;
	int rc;

	if (wal_name_parse(name, &base) == -1 ||
	    (rc = belongs_to_other_queue(request->files, fd, name, id)) == 0)
		return 0;
	if (rc == -1)
		return -1;
	snprintf(new_name, sizeof(new_name), "%s.%s", name, id);
	if (renameat(fd, name, fd, new_name) == -1)
		return -1;
	files_warn(request->files, QUEUE_WARNING_ONCE,
	    "%s/%s belongs to another queue; it is %s/%s now", request->dir,
	    name, request->dir, new_name);
	return 0;
}

int
owned_rename_foreign(struct files *files)
{
	for (int i = 0; i < SUBDIRS_WITH_IDS; i++) {
		struct foreign_rename request = { files, owned_subdirs[i] };

		if (for_each_dir_entry(files->dirfd, request.dir,
		    rename_if_foreign, &request) == -1)
			return -1;
	}
	return 0;
}

/* --- removing the queue's files ------------------------------------------- */

static int
remove_if_owned(void *arg, int fd, const char *name)
{
	const int *subdir = arg;

	return is_queue_file_name(*subdir, name) &&
	    unlinkat(fd, name, 0) == -1 && errno != ENOENT ? -1 : 0;
}

static int
remove_if_temporary(void *arg, int fd, const char *name)
{
	(void)arg;
	if (is_temporary_name(name) && unlinkat(fd, name, 0) == -1 &&
	    errno == EISDIR)
		(void)unlinkat(fd, name, AT_REMOVEDIR);
	return 0;
}

void
owned_remove_temp_files(int dirfd)
{
	(void)for_each_dir_entry(dirfd, ".", remove_if_temporary, NULL);
}

int
owned_remove_files(int dirfd)
{
	if (unlinkat(dirfd, "control", 0) == -1 && errno != ENOENT)
		return -1;
	for (int i = 0; i < QUEUE_SUBDIRS; i++)
		if (for_each_dir_entry(dirfd, owned_subdirs[i], remove_if_owned,
		    &i) == -1 ||
		    (unlinkat(dirfd, owned_subdirs[i], AT_REMOVEDIR) == -1 &&
		    errno != ENOENT))
			return -1;
	return 0;
}

/* --- mode, group, and the name of the directory itself -------------------- */

mode_t
owned_dir_mode(mode_t mode)
{
	return 0700 | mode | (mode & 0444) >> 2;
}

gid_t
owned_default_gid(const struct stat *dir)
{
	return geteuid() == 0 || group_member(dir->st_gid) ? dir->st_gid :
	    getegid();
}

int
owned_sync_parent_dir(int dirfd)
{
	int fd = openat(dirfd, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC), rc;

	/*
	 * The parent directory may be searchable but not readable.  Syncing the
	 * whole file system needs no permission.
	 */
	if (fd == -1 && errno == EACCES) {
		rc = fsdur_fault_point("sync") == -1 ? -1 : syncfs(dirfd);
		return rc;
	}
	if (fd == -1)
		return -1;
	rc = fsdur_sync_dir(fd);
	close_fd(fd);
	return rc;
}
