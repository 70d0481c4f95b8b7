/* stderr_log: copy the file with a command's standard error to our own. */

#include "stderr_log.h"

#include <sys/param.h>
#include <sys/stat.h>

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "lib/cli/progress.h"
#include "lib/os/durable_file.h"

#define CHUNK_SIZE	((off_t)16 << 10)
#define KEPT_SIZE	((off_t)1 << 20)

/* Bytes that cannot be written are lost, as our own messages would be. */
static void
write_to_stderr(const char *data, size_t len)
{
	struct pollfd out = { .fd = STDERR_FILENO, .events = POLLOUT };

	progress_erase_before_output(data, len);
	while (len > 0) {
		ssize_t n = write(STDERR_FILENO, data, len);

		if (n >= 0) {
			data += n;
			len -= (size_t)n;
		} else if (errno == EAGAIN) {
			/* Another process has made stderr non-blocking. */
			(void)poll(&out, 1, -1);
		} else if (errno != EINTR) {
			return;
		}
	}
}

static void
forward_up_to_offset(struct stderr_log *log, off_t end)
{
	char chunk[CHUNK_SIZE];

	while (log->copied < end) {
		size_t len = (size_t)MIN(end - log->copied, CHUNK_SIZE);
		ssize_t n = fsdur_pread_all(log->fd, chunk, len, log->copied);

		if (n <= 0)
			return;
		write_to_stderr(chunk, (size_t)n);
		log->copied += n;
	}
}

/* Returns the offset after the last newline before end, or log->copied. */
static off_t
find_end_of_lines(const struct stderr_log *log, off_t end)
{
	char chunk[CHUNK_SIZE];

	while (end > log->copied) {
		off_t from = MAX(end - CHUNK_SIZE, log->copied);
		size_t len = (size_t)(end - from);
		const char *newline;

		if (fsdur_pread_all(log->fd, chunk, len, from) != (ssize_t)len)
			break;
		newline = memrchr(chunk, '\n', len);
		if (newline != NULL)
			return from + (newline - chunk) + 1;
		end = from;
	}
	return log->copied;
}

static void
free_copied_space(struct stderr_log *log)
{
	const int mode = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE;
	off_t len = log->copied - KEPT_SIZE - log->freed;

	if (len > KEPT_SIZE && fallocate(log->fd, mode, log->freed, len) == 0)
		log->freed += len;
}

void
stderr_log_forward(struct stderr_log *log, bool whole_lines)
{
	struct stat st;

	if (log->fd == -1 || fstat(log->fd, &st) == -1)
		return;
	/* A command that opens /dev/stderr truncates the file. */
	if (st.st_size < log->copied) {
		log->copied = 0;
		log->freed = 0;
	}
	if (whole_lines)
		forward_up_to_offset(log, find_end_of_lines(log, st.st_size));
	else
		forward_up_to_offset(log, st.st_size);
	if (log->temporary)
		free_copied_space(log);
}

size_t
stderr_log_read_tail(const struct stderr_log *log, off_t from, void *tail,
    size_t max)
{
	struct stat st;
	ssize_t n;

	if (log->fd == -1 || fstat(log->fd, &st) == -1)
		return 0;
	if (from > st.st_size)
		from = 0;
	from = MAX(from, st.st_size - (off_t)max);
	n = fsdur_pread_all(log->fd, tail, max, from);
	return n > 0 ? (size_t)n : 0;
}
