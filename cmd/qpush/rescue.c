/*
 * rescue: save input that was confirmed and then refused; see dsqueue-pipe(7).
 *
 * qpush confirms the beginning of a record, and the rows above a table's
 * header, because qpop may send nothing more until it does.  If these bytes
 * turn out to be bad, qpush has the only copy of them.
 */

#include <sys/param.h>

#include <err.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "confirm.h"
#include "lib/fsdur.h"
#include "lib/qpipe/tempqueue.h"
#include "qpush.h"

/* Write the first len bytes of the input that has not become messages. */
static int
write_unused_input(int fd, const struct source *source, size_t len)
{
	size_t titles_len = MIN(source->titles.len, len);

	if (fsdur_pwrite_all(fd, source->titles.data, titles_len, 0) == -1 ||
	    fsdur_pwrite_all(fd, source->data + source->from, len - titles_len,
	    (off_t)titles_len) == -1)
		return -1;
	return fsdur_sync(fd);
}

void
rescue_confirmed_input(const struct source *source)
{
	uint64_t begin = source_locate_record(source) - source->titles.len;
	size_t len = confirm_measure_acknowledged(begin);
	char path[PATH_MAX];
	int fd;

	if (len == 0)
		return;
	(void)snprintf(path, sizeof(path), "%s/qpush-refused.XXXXXX",
	    tempqueue_parent());
	fd = mkostemp(path, O_CLOEXEC);
	if (fd == -1 || write_unused_input(fd, source, len) == -1)
		warn("lost %zu bytes that may have left qpop's queue: %s", len,
		    path);
	else
		warnx("saved %zu refused bytes, which may have left qpop's "
		    "queue, in %s", len, path);
	if (fd != -1)
		(void)close(fd);
}
