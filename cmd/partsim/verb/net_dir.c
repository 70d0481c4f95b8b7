/* net_dir: build paths and create directories within the directory of a net. */

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "verb.h"
#include "lib/os/multiuser_file.h"

char *
net_build_path(const char *dir, const char *a, const char *b, const char *c,
    const char *dot)
{
	const char *parts[] = { a, b, c };
	struct buf path = { 0 };

	if (buf_put_str(&path, dir) == -1)
		goto fail;
	for (size_t i = 0; i < 3; i++)
		if (parts[i] != NULL && (buf_put_byte(&path, '/') == -1 ||
		    buf_put_str(&path, parts[i]) == -1))
			goto fail;
	if (dot != NULL && dot[0] != '\0' && (buf_put_byte(&path, '.') == -1 ||
	    buf_put_str(&path, dot) == -1))
		goto fail;
	if (buf_put_byte(&path, '\0') == -1)
		goto fail;
	return (char *)path.data;
fail:
	buf_release(&path);
	return NULL;
}

int
open_or_make_dir(const char *path, struct owned_file *file)
{
	struct stat st;
	char *copy, *name = NULL;
	int dirfd = -1, fd = -1, saved;

	if (stat(path, &st) == 0 || errno != ENOENT)
		return open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	/*
	 * dirname(3) and basename(3) may change their argument, so each gets a
	 * copy.
	 */
	if ((copy = strdup(path)) != NULL && (name = strdup(path)) != NULL)
		dirfd = open(dirname(copy), O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (dirfd != -1)
		fd = share_open_or_create_dir(dirfd, basename(name), 0700,
		    (gid_t)-1);
	saved = errno;
	if (fd != -1)
		owned_file_record(file, path);
	if (dirfd != -1)
		close(dirfd);
	free(copy);
	free(name);
	errno = saved;
	return fd;
}
