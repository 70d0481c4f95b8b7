/* work_dir: create and remove the directory of a trial cluster. */

#include <sys/file.h>
#include <sys/stat.h>

#include <dirent.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "lib/base/exits.h"

#define MARK_NAME	"made-by-raftctl-run"
#define WALK_FDS	8

static bool
is_directory_empty(DIR *directory, const char *path)
{
	const struct dirent *entry;

	errno = 0;
	while ((entry = readdir(directory)) != NULL)
		if (strcmp(entry->d_name, ".") != 0 &&
		    strcmp(entry->d_name, "..") != 0)
			return false;
	if (errno != 0)
		err(EX_IOERR, "%s", path);
	return true;
}

/*
 * Accept only an empty directory, or one that raftctl run has marked.  The
 * nodes of a real cluster must not be started and killed for a test.
 */
static void
create_or_reuse_marked_dir(const char *path)
{
	DIR *directory;

	if (mkdir(path, 0700) == -1 && errno != EEXIST)
		err(exit_status_for_create(errno), "%s", path);
	directory = opendir(path);
	if (directory == NULL)
		err(exit_status_for_create(errno), "%s", path);
	if (faccessat(dirfd(directory), MARK_NAME, F_OK, 0) == -1) {
		if (!is_directory_empty(directory, path))
			errx(EX_CANTCREAT, "%s: not empty, and not made by "
			    "raftctl run; name a new directory", path);
		if (mknodat(dirfd(directory), MARK_NAME,
		    S_IFREG | 0600, 0) == -1)
			err(exit_status_for_create(errno), "%s", path);
	}
	(void)closedir(directory);
}

void
work_dir_open(struct work_dir *work_dir, const char *dir)
{
	const char *tmp_dir = getenv("TMPDIR");

	work_dir->is_temporary = dir == NULL;
	if (dir != NULL) {
		create_or_reuse_marked_dir(dir);
		if (realpath(dir, work_dir->dir) == NULL)
			err(exit_status_for_create(errno), "%s", dir);
		return;
	}
	if (tmp_dir == NULL || tmp_dir[0] != '/')
		tmp_dir = "/tmp";
	(void)snprintf(work_dir->dir, sizeof(work_dir->dir), "%s/raft.XXXXXX",
	    tmp_dir);
	if (mkdtemp(work_dir->dir) == NULL)
		err(EX_CANTCREAT, "cannot make a directory in %s", tmp_dir);
}

static int
remove_entry(const char *path, const struct stat *st, int kind,
    struct FTW *place)
{
	(void)st;
	(void)kind;
	(void)place;
	return remove(path);
}

void
work_dir_remove(const struct work_dir *work_dir)
{
	int fd = open(work_dir->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd == -1)
		return;
	/* partsim holds this lock until its servers have ended. */
	(void)flock(fd, LOCK_EX);
	if (nftw(work_dir->dir, remove_entry, WALK_FDS,
	    FTW_DEPTH | FTW_PHYS) == -1)
		warn("cannot remove %s", work_dir->dir);
	(void)close(fd);
}
