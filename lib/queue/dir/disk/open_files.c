/* open_files: open and close the queue's directories. */

#include "open_files.h"

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/os/durable_file.h"
#include "lib/os/multiuser_file.h"
#include "lib/queue/ops.h"

/*
 * Open and read the settings file.  If it is missing, fail with ENOENT for a
 * directory that can become a queue, and otherwise with ENOTDIR.
 */
static int
load_settings(struct files *files, const char *name, bool *force)
{
	struct stat st;

	files->settings_fd = settings_open(files, name, force);
	if (files->settings_fd == -1) {
		if (errno == ENOENT)
			errno = owned_errno_without_settings(files->dirfd);
		if (errno != ENOTDIR)
			return -1;
		/* Another process may have just completed the queue. */
		files->settings_fd = settings_open(files, name, force);
		if (files->settings_fd == -1) {
			if (errno == ENOENT)
				errno = ENOTDIR;
			return -1;
		}
	}
	if (files->gid != (gid_t)-1)
		return 0;
	if (fstat(files->dirfd, &st) == -1)
		return -1;
	files->gid = owned_default_gid(&st);
	return 0;
}

static int
open_subdirs(struct files *files)
{
	int *fds[QUEUE_SUBDIRS] = { &files->log_fd, &files->journal_fd,
	    &files->state_fd,
		&files->index_fd, &files->holders_fd };

	for (int i = 0; i < QUEUE_SUBDIRS; i++) {
		bool is_derived = fds[i] == &files->index_fd ||
		    fds[i] == &files->holders_fd;

		*fds[i] = openat(files->dirfd, owned_subdirs[i],
		    O_RDONLY | O_DIRECTORY | FSDUR_INSIDE);
		/* index/ and holders/ can be recreated without a loss. */
		if (*fds[i] == -1 && errno == ENOENT && is_derived)
			*fds[i] = share_open_or_create_dir(files->dirfd,
			    owned_subdirs[i],
			    owned_dir_mode(files->file_mode), files->gid);
		if (*fds[i] != -1 || (is_derived && files->mode == QUEUE_READ &&
		    (errno == EACCES || errno == EROFS)))
			continue;
		/* This is damage, unless the whole queue is being removed. */
		if (errno == ENOENT &&
		    faccessat(files->dirfd, "queue", F_OK, 0) == 0)
			return queue_fail(EBADMSG,
			    "its directory %s is missing", owned_subdirs[i]);
		return -1;
	}
	return 0;
}

int
files_open(struct files *files, const char *path, const char *settings_name)
{
	bool force;

	files->dirfd = files->settings_fd = files->log_fd = files->journal_fd =
	    -1;
	files->state_fd = files->index_fd = files->holders_fd = -1;
	if ((files->path = strdup(path)) == NULL)
		return -1;
	files->dirfd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (files->dirfd == -1 ||
	    load_settings(files, settings_name, &force) == -1 ||
	    fs_check_type(files, files->dirfd, false, force) == -1)
		return -1;
	return open_subdirs(files);
}

void
files_close(struct files *files)
{
	close_fd(files->holders_fd);
	close_fd(files->index_fd);
	close_fd(files->state_fd);
	close_fd(files->journal_fd);
	close_fd(files->log_fd);
	close_fd(files->settings_fd);
	close_fd(files->dirfd);
	free(files->first_groups);
	free(files->path);
}

void
files_unlink_and_truncate(int dirfd, const char *name)
{
	int fd = openat(dirfd, name, O_RDWR | FSDUR_INSIDE);
	struct stat st;

	/* A backup may have another link to the file. */
	if (unlinkat(dirfd, name, 0) == 0 && fd != -1 && fstat(fd, &st) == 0 &&
	    st.st_nlink == 0)
		(void)!ftruncate(fd, 0);
	close_fd(fd);
}
