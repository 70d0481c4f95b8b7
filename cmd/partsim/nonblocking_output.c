/*
 * nonblocking_output: write the log, trace and capture without ever blocking.
 *
 * Bytes that a pipe does not take now are kept, and written later.  If too many
 * are pending, output is lost, and the file counts as incomplete.
 *
 * The descriptor may be shared with other programs, so it cannot be made
 * non-blocking.  But a pipe that poll(2) calls writable takes PIPE_BUF bytes.
 */

#include <sys/stat.h>

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "partsim.h"
#include "lib/base/buf.h"

/* The most bytes kept for a slow reader. */
#define PENDING_MAX	(64U << 20)
#define TERMINAL_MAX	256U		/* A terminal takes less than a pipe. */
/* The wait for a slow reader at the end. */
#define CLOSE_WAIT_MS	2000

struct output {
	int fd;
	/* The largest write that cannot block; 0 means any. */
	size_t write_max;
	struct buf pending;
	size_t written;			/* The part of pending that is done. */
	bool incomplete;		/* Some output was lost. */
	struct output *next;
};

static struct output *outputs;

/* Write the pending bytes, and wait at most wait_ms before each write. */
static void
write_pending(struct output *output, int wait_ms)
{
	struct pollfd pfd = { .fd = output->fd, .events = POLLOUT };
	size_t len;
	ssize_t wrote;

	while ((len = output->pending.len - output->written) > 0) {
		if (output->write_max > 0 && poll(&pfd, 1, wait_ms) != 1)
			return;
		if (output->write_max > 0 && len > output->write_max)
			len = output->write_max;
		wrote = write(output->fd,
		    output->pending.data + output->written, len);
		if (wrote == -1 && errno != EINTR && errno != EAGAIN) {
			/* The disk may be full, or the reader gone. */
			output->incomplete = true;
			break;
		}
		output->written += wrote > 0 ? (size_t)wrote : 0;
	}
	buf_release(&output->pending);
	output->written = 0;
}

static ssize_t
on_stream_write(void *cookie, const char *data, size_t len)
{
	struct output *output = cookie;

	if (output->written > output->pending.len / 2) {
		buf_drop(&output->pending, output->written);
		output->written = 0;
	}
	if (output->pending.len - output->written + len > PENDING_MAX ||
	    buf_put(&output->pending, data, len) == -1)
		output->incomplete = true;
	write_pending(output, 0);
	return (ssize_t)len;
}

static int
on_stream_close(void *cookie)
{
	struct output *output = cookie, **pointer;
	bool incomplete;

	write_pending(output, CLOSE_WAIT_MS);
	incomplete = output->incomplete || output->pending.len > 0 ||
	    (output->fd != STDERR_FILENO && close(output->fd) == -1);
	for (pointer = &outputs; *pointer != output;
	    pointer = &(*pointer)->next)
		;
	*pointer = output->next;
	buf_release(&output->pending);
	free(output);
	if (incomplete)
		errno = EIO;
	return incomplete ? -1 : 0;
}

FILE *
output_open(int fd)
{
	cookie_io_functions_t fns = { .write = on_stream_write,
	    .close = on_stream_close };
	struct output *output = calloc(1, sizeof(*output));
	struct stat st;
	FILE *f;

	if (output == NULL || fstat(fd, &st) == -1 ||
	    (f = fopencookie(output, "w", fns)) == NULL) {
		free(output);
		return NULL;
	}
	output->fd = fd;
	if (S_ISCHR(st.st_mode))
		output->write_max = TERMINAL_MAX;
	else if (!S_ISREG(st.st_mode))
		output->write_max = PIPE_BUF;
	output->next = outputs;
	outputs = output;
	return f;
}

bool
outputs_write_pending(void)
{
	bool any = false;

	for (struct output *output = outputs; output != NULL;
	    output = output->next) {
		write_pending(output, 0);
		any |= output->pending.len > 0;
	}
	return any;
}
