/*
 * save_unstored_input: save confirmed but unstored input to a temporary file.
 */

#include "save_unstored_input.h"

#include <err.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "confirm_stored_input.h"
#include "lib/os/durable_file.h"

static int
write_and_sync(int fd, const struct buf *titles, const struct buf *fragment)
{
	if (fsdur_pwrite_all(fd, titles->data, titles->len, 0) == -1 ||
	    fsdur_pwrite_all(fd, fragment->data, fragment->len,
	    (off_t)titles->len) == -1)
		return -1;
	return fsdur_sync(fd);
}

void
save_unstored_input(const char *program, const struct buf *titles)
{
	const struct buf *fragment = confirm_get_partial_record();
	size_t len = titles->len + fragment->len;
	char path[PATH_MAX];
	int fd;

	if (len == 0)
		return;
	(void)snprintf(path, sizeof(path), "%s/%s-saved.XXXXXX",
	    fsdur_get_temp_dir(), program);
	fd = mkostemp(path, O_CLOEXEC);
	if (fd == -1 || write_and_sync(fd, titles, fragment) == -1)
		warn("lost %zu bytes that may have left qpop's queue: %s", len,
		    path);
	else
		warnx("%zu bytes are not stored, but may have left qpop's "
		    "queue; they are saved in %s", len, path);
	if (fd != -1)
		(void)close(fd);
}
