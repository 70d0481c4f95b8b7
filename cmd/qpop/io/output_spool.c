/* output_spool: buffer a job's output in memory or in a temporary file. */

#include "output_spool.h"

#include <sys/ioctl.h>

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "epoll_events.h"
#include "lib/os/durable_file.h"

#define MEMORY_MAX	4096U
#define CHUNK_SIZE	(64U << 10)
#define CHUNKS_PER_FILL	16

static unsigned char chunk[CHUNK_SIZE];

int
spool_open_job_pipe(struct spool *spool)
{
	int fd;

	if (events_make_pipe(&spool->pipe_fd, &fd, &spool->readable) == -1)
		return -1;
	return fd;
}

static int
open_nameless_file(void)
{
	int fd = open(fsdur_get_temp_dir(), O_TMPFILE | O_RDWR | O_CLOEXEC,
	    0600);
	char *path;

	if (fd != -1 || errno != EOPNOTSUPP)
		return fd;
	if (asprintf(&path, "%s/qpop.XXXXXX", fsdur_get_temp_dir()) == -1)
		return -1;
	fd = mkostemp(path, O_CLOEXEC);
	if (fd != -1)
		(void)unlink(path);
	free(path);
	return fd;
}

static int
move_to_file(struct spool *spool)
{
	spool->file_fd = open_nameless_file();
	if (spool->file_fd == -1)
		return -1;
	if (spool->memory.len > 0 && fsdur_pwrite_all(spool->file_fd,
	    spool->memory.data, spool->memory.len, 0) == -1)
		return -1;
	buf_release(&spool->memory);
	return 0;
}

static int
store_chunk(struct spool *spool, size_t len)
{
	off_t offset = (off_t)spool->len;

	spool->len += len;
	if (spool->len <= MEMORY_MAX)
		return buf_put(&spool->memory, chunk, len);
	if (spool->file_fd == -1 && move_to_file(spool) == -1)
		return -1;
	if (fsdur_pwrite_all(spool->file_fd, chunk, len, offset) == -1)
		return -1;
	return 0;
}

/* The pipe is closed at its end, and after a failure. */
static int
read_chunk(struct spool *spool)
{
	ssize_t n = read(spool->pipe_fd, chunk, sizeof(chunk));
	int saved;

	spool->readable = false;
	if (n == -1 && errno == EAGAIN)
		return 0;
	if (n > 0 && store_chunk(spool, (size_t)n) == 0) {
		spool->readable = true;
		return 0;
	}
	saved = errno;
	close_watched_fd(&spool->pipe_fd);
	errno = saved;
	return n == 0 ? 0 : -1;
}

int
spool_read_from_pipe(struct spool *spool)
{
	for (int i = 0; i < CHUNKS_PER_FILL && spool->readable; i++)
		if (read_chunk(spool) == -1)
			return -1;
	return 0;
}

int
spool_finish(struct spool *spool)
{
	bool has_writer;
	uint64_t end;
	int unread;

	if (spool->pipe_fd == -1)
		return 0;
	/* A process that was left behind might never stop printing. */
	if (ioctl(spool->pipe_fd, FIONREAD, &unread) == -1)
		return -1;
	end = spool->len + (uint64_t)unread;
	do {
		if (read_chunk(spool) == -1)
			return -1;
	} while (spool->readable && spool->len <= end);
	has_writer = spool->pipe_fd != -1;
	close_watched_fd(&spool->pipe_fd);
	spool->readable = false;
	return has_writer;
}

ssize_t
spool_read(const struct spool *spool, uint64_t offset, const void **data)
{
	ssize_t n;

	if (spool->file_fd == -1) {
		*data = spool->memory.data + offset;
		return (ssize_t)(spool->len - offset);
	}
	*data = chunk;
	n = fsdur_pread_all(spool->file_fd, chunk, sizeof(chunk),
	    (off_t)offset);
	if (n == 0) {
		errno = EIO;
		return -1;
	}
	return n;
}

void
spool_release(struct spool *spool)
{
	close_watched_fd(&spool->pipe_fd);
	close_if_open(&spool->file_fd);
	buf_release(&spool->memory);
	*spool = SPOOL_EMPTY;
}
