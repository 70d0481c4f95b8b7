/*
 * recovery_preview: the log as a recovery would leave it, in a directory of its
 * own.
 *
 * libraft can load a truncated segment only after its broken entry is cut off.
 * If --last did that to the real file, the node could start again without
 * entries that it has acknowledged.  So libraft gets copies of the open
 * segments, and symbolic links to the other files.
 */

#include <sys/stat.h>

#include <dirent.h>
#include <err.h>
#include <errno.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "lib/base/exits.h"
#include "lib/os/durable_file.h"

#define PREVIEW	"preview"

void
preview_create_dir(struct disk *disk)
{
	(void)snprintf(disk->preview_dir, sizeof(disk->preview_dir),
	    "%s/" PREVIEW, disk->log_dir);
	if (mkdirat(disk->log_fd, PREVIEW, 0700) == -1)
		err(exit_status(errno), "%s", disk->preview_dir);
}

void
preview_write_segment(const struct disk *disk, const char *name,
    const void *bytes, size_t len, size_t file_len)
{
	char path[PATH_MAX];
	int fd;

	(void)snprintf(path, sizeof(path), "%s/%s", disk->preview_dir, name);
	fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd == -1 || fsdur_pwrite_all(fd, bytes, len, 0) == -1 ||
	    fsdur_truncate(fd, (off_t)file_len) == -1 || close(fd) == -1)
		err(exit_status(errno), "%s", path);
}

void
preview_symlink_other_files(const struct disk *disk)
{
	char path[PATH_MAX], target[PATH_MAX];
	DIR *dir = opendir(disk->log_dir);
	const struct dirent *file;

	if (dir == NULL)
		err(exit_status(errno), "%s", disk->log_dir);
	while (errno = 0, (file = readdir(dir)) != NULL) {
		const char *name = file->d_name;

		if (name[0] == '.' || strncmp(name, "open-", 5) == 0 ||
		    strcmp(name, PREVIEW) == 0)
			continue;
		(void)snprintf(target, sizeof(target), "../%s", name);
		(void)snprintf(path, sizeof(path), PREVIEW "/%s", name);
		if (symlinkat(target, disk->log_fd, path) == -1)
			err(exit_status(errno), "%s/%s", disk->log_dir, path);
	}
	if (errno != 0)
		err(exit_status(errno), "%s", disk->log_dir);
	(void)closedir(dir);
}

/* Errors are ignored here; the next preview_create_dir() reports leftovers. */
void
preview_remove_dir(const struct disk *disk)
{
	int fd = openat(disk->log_fd, PREVIEW, O_DIRECTORY | FSDUR_INSIDE);
	const struct dirent *file;
	DIR *dir;

	if (fd == -1)
		return;
	dir = fdopendir(fd);
	if (dir == NULL)
		err(EX_OSERR, NULL);
	while ((file = readdir(dir)) != NULL)
		(void)unlinkat(fd, file->d_name, 0);
	(void)closedir(dir);
	(void)unlinkat(disk->log_fd, PREVIEW, AT_REMOVEDIR);
}
