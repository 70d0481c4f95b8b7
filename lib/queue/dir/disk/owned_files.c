/*
 * owned_files: which files in a queue's directory are its own.  Nothing else
 * there is ever removed, and a directory that holds anything else is not taken
 * for a queue or for an empty one.
 */

#include <sys/stat.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "files.h"
#include "lib/base/buf.h"
#include "lib/base/crc.h"
#include "lib/os/durable_file.h"
#include "lib/queue/log/wal.h"
#include "lib/queue/ops.h"

const char *const owned_subdirs[QUEUE_SUBDIRS] = { "log", "journal", "state",
	"index", "holders" };

void
close_fd(int fd)
{
	int saved = errno;

	if (fd != -1)
		close(fd);
	errno = saved;
}

static int
open_dir(int dirfd, const char *name)
{
	return openat(dirfd, name, O_RDONLY | O_DIRECTORY | FSDUR_INSIDE);
}

int
owned_is_settings_file(int dirfd, const char *name)
{
	char begin[8];
	int fd = openat(dirfd, name, O_RDONLY | FSDUR_INSIDE);
	ssize_t n;

	if (fd == -1)
		return errno == ENOENT || errno == ELOOP ? 0 : -1;
	n = fsdur_pread_all(fd, begin, sizeof(begin), 0);
	close_fd(fd);
	return n == -1 ? -1 : n == sizeof(begin) &&
	    memcmp(begin, "dsqueue ", sizeof(begin)) == 0;
}

static bool
begins(const char *name, const char *with)
{
	return strncmp(name, with, strlen(with)) == 0;
}

static bool
is_number(const char *name)
{
	return name[0] != '\0' && name[strspn(name, "0123456789")] == '\0';
}

static bool
is_half_made(const char *name)
{
	uint64_t base;

	return begins(name, FSDUR_TMP_PREFIX) || strcmp(name, ".room") == 0 ||
	    (name[0] == '.' && (wal_name_parse(name + 1, &base) == 0 ||
	    (name[1] == 'c' && wal_name_parse(name + 2, &base) == 0)));
}

/* Is a file of this name, in the directory itself or in subdirs[sub], ours? */
static bool
our_name(int sub, const char *name)
{
	uint64_t base;

	if (sub == -1) {
		for (int i = 0; i < QUEUE_SUBDIRS; i++)
			if (strcmp(name, owned_subdirs[i]) == 0)
				return true;
		return strcmp(name, "queue") == 0 ||
		    strcmp(name, "control") == 0 ||
		    strcmp(name, MAKING) == 0 || strcmp(name, REMOVED) == 0 ||
		    begins(name, FSDUR_TMP_PREFIX);
	}
	if (strcmp(owned_subdirs[sub], "index") == 0)
		return is_number(name);
	return wal_name_parse(name, &base) == 0 || is_half_made(name);
}

/* The queue's id in a segment's header, or NULL. */
static const unsigned char *
id_of_segment(unsigned char raw[WAL_HEAD_SIZE])
{
	uint32_t crc = le_get32(raw + 12);

	le_put32(raw + 12, 0);
	return (memcmp(raw, "dqlog001", 8) == 0 ||
	    memcmp(raw, "dqjrn001", 8) == 0) && crc == crc32c(raw,
	    WAL_HEAD_SIZE) ? raw + 48 : NULL;
}

/* The same in the first block of a checkpoint, which is read: 0, -1. */
static int
id_of_checkpoint(int fd, const unsigned char *raw, struct buf *block,
    const unsigned char **id)
{
	size_t len = le_get32(raw);
	ssize_t n;

	if (memcmp(raw + 16, "dqcheck1", 8) != 0 || len < 32 ||
	    len > (1U << 20))
		return 0;
	if (buf_reserve(block, len) == -1 ||
	    (n = fsdur_pread_all(fd, block->data, len, 16)) == -1)
		return -1;
	if (n == (ssize_t)len &&
	    le_get64(raw + 8) == hash64(block->data, len, 0))
		*id = block->data + 16;
	return 0;
}

/*
 * Does a segment or a checkpoint say that it belongs to another queue?  One
 * that is damaged says nothing, and is ours by its name; so are all when q has
 * no id.  1, 0 or -1.
 */
static int
is_foreign(const struct files *files, int dirfd, const char *name, char id[33])
{
	unsigned char raw[WAL_HEAD_SIZE] = { 0 };
	int fd = openat(dirfd, name, O_RDONLY | FSDUR_INSIDE);
	const unsigned char *of = NULL;
	struct buf block = { .len = 0 };
	bool foreign;
	int r;

	if (fd == -1)
		return errno == ENOENT ? 0 : -1;
	r = fsdur_pread_all(fd, raw, sizeof(raw), 0) == -1 ? -1 :
	    id_of_checkpoint(fd, raw, &block, &of);
	if (r == 0 && of == NULL)
		of = id_of_segment(raw);
	foreign = of != NULL && files->id_hex[0] != '\0' &&
	    memcmp(of, files->id, sizeof(files->id)) != 0;
	for (size_t i = 0; foreign && i < sizeof(files->id); i++)
		snprintf(id + 2 * i, 3, "%02x", of[i]);
	buf_release(&block);
	close_fd(fd);
	/* For qctl repair, one that the disk has lost says nothing, either. */
	if (r == -1 && errno == EIO && files->mode == QUEUE_MEND)
		return 0;
	return r == -1 ? -1 : foreign;
}

int
for_each_dir_entry(int dirfd, const char *name,
    int (*fn)(void *arg, int fd, const char *name), void *arg)
{
	int fd = open_dir(dirfd, name), r = 0, saved;
	DIR *dir = fd == -1 ? NULL : fdopendir(fd);
	struct dirent *e;

	if (dir == NULL) {
		close_fd(fd);
		return errno == ENOENT ? 0 : -1;
	}
	while (r == 0 && (errno = 0, e = readdir(dir)) != NULL)
		if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
			r = fn(arg, fd, e->d_name);
	if (r == 0 && errno != 0)
		r = -1;
	saved = errno;
	closedir(dir);
	errno = saved;
	return r;
}

struct looking {
	const struct files *files;
	int sub;
};

static int
look_at(void *arg, int fd, const char *name)
{
	const struct looking *l = arg;
	const char *dir = l->sub == -1 ? "" : owned_subdirs[l->sub];
	char id[33];
	int foreign = 0;

	/* log, journal and state come first: their files have an id. */
	if (our_name(l->sub, name) && l->sub >= 0 && l->sub < 3 &&
	    (foreign = is_foreign(l->files, fd, name, id)) == -1)
		return -1;
	if (foreign == 0 && our_name(l->sub, name))
		return 0;
	return queue_fail(ENOTEMPTY, "%s%s%.100s does not belong to this "
	    "queue; nothing was removed", dir, *dir == '\0' ? "" : "/", name);
}

int
owned_check_no_foreign(const struct files *files)
{
	struct looking l = { .files = files };

	for (l.sub = -1; l.sub < QUEUE_SUBDIRS; l.sub++)
		if (for_each_dir_entry(files->dirfd, l.sub == -1 ? "." :
		    owned_subdirs[l.sub], look_at, &l) == -1)
			return -1;
	return 0;
}

static int
stop(void *arg, int fd, const char *name)
{
	(void)arg;
	(void)fd;
	(void)name;
	return 1;
}

static int
count_subdir(void *arg, int fd, const char *name)
{
	int *cnt = arg;

	if (begins(name, FSDUR_TMP_PREFIX))
		return 0;
	for (int i = 0; i < QUEUE_SUBDIRS; i++)
		if (strcmp(name, owned_subdirs[i]) == 0) {
			++*cnt;
			return for_each_dir_entry(fd, name, stop, NULL);
		}
	return 1;
}

int
owned_dir_is_empty(int dirfd)
{
	int cnt = 0, r = for_each_dir_entry(dirfd, ".", count_subdir, &cnt);

	return r == -1 ? -1 : r == 0 && (cnt == 0 || cnt == QUEUE_SUBDIRS);
}

int
owned_errno_without_settings(int dirfd)
{
	int r;

	/* `removed` goes last, and `making` comes first. */
	if ((r = owned_is_settings_file(dirfd, REMOVED)) == 1)
		return ENOENT;
	if (r == -1 || (r = owned_dir_is_empty(dirfd)) == -1)
		return errno;
	return r == 1 || faccessat(dirfd, MAKING, F_OK, 0) == 0 ? ENOENT :
	    ENOTDIR;
}

struct moving {
	struct files *files;
	const char *dir;
};

static int
move_aside(void *arg, int fd, const char *name)
{
	const struct moving *m = arg;
	char id[33], to[64];
	uint64_t base;
	int r;

	if (wal_name_parse(name, &base) == -1 ||
	    (r = is_foreign(m->files, fd, name, id)) == 0)
		return 0;
	if (r == -1)
		return -1;
	snprintf(to, sizeof(to), "%s.%s", name, id);
	if (renameat(fd, name, fd, to) == -1)
		return -1;
	files_warn(m->files, QUEUE_WARNING_ONCE,
	    "%s/%s belongs to another queue; " "it is %s/%s now", m->dir, name,
	    m->dir, to);
	return 0;
}

int
owned_rename_foreign(struct files *files)
{
	for (int i = 0; i < 3; i++) {	/* log, journal, state */
		struct moving m = { files, owned_subdirs[i] };

		if (for_each_dir_entry(files->dirfd, m.dir, move_aside,
		    &m) == -1)
			return -1;
	}
	return 0;
}

/* --- removing what is ours ------------------------------------------------ */

static int
remove_one(void *arg, int fd, const char *name)
{
	const int *sub = arg;

	return our_name(*sub, name) && unlinkat(fd, name, 0) == -1 &&
	    errno != ENOENT ? -1 : 0;
}

static int
remove_half_made(void *arg, int fd, const char *name)
{
	(void)arg;
	if (is_half_made(name) && unlinkat(fd, name, 0) == -1 &&
	    errno == EISDIR)
		(void)unlinkat(fd, name, AT_REMOVEDIR);
	return 0;
}

void
owned_remove_incomplete(int dirfd)
{
	(void)for_each_dir_entry(dirfd, ".", remove_half_made, NULL);
}

int
owned_remove_files(int dirfd)
{
	if (unlinkat(dirfd, "control", 0) == -1 && errno != ENOENT)
		return -1;
	for (int i = 0; i < QUEUE_SUBDIRS; i++)
		if (for_each_dir_entry(dirfd, owned_subdirs[i],
		    remove_one, &i) == -1 || (unlinkat(dirfd, owned_subdirs[i],
		    AT_REMOVEDIR) == -1 && errno != ENOENT))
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
owned_sync_dir_name(int dirfd)
{
	int fd = openat(dirfd, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC), r;

	/* One may enter a directory that one may not list.  To sync the whole
	 * file system needs no permission. */
	if (fd == -1 && errno == EACCES) {
		r = fsdur_fault_point("sync") == -1 ? -1 : syncfs(dirfd);
		return r;
	}
	if (fd == -1)
		return -1;
	r = fsdur_sync_dir(fd);
	close_fd(fd);
	return r;
}
