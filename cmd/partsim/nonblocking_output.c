/*
 * nonblocking_output: the log and the trace.  The net never waits for the one
 * who reads them: what a pipe does not take now is kept, and tried again; when
 * too much waits, lines are lost, and the file counts as incomplete.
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

#define WAIT_MAX	(64U << 20)	/* bytes that wait for their reader */
#define TERMINAL_MAX	256U		/* a terminal takes less than a pipe */
#define LAST_MS		2000		/* for a reader who comes at the end */

struct output {
	int fd;
	size_t piece;			/* bytes that never block; 0: any */
	struct buf wait;
	size_t at;			/* of them written */
	bool bad;			/* something is missing */
	struct output *next;
};

static struct output *outputs;

/* Write what is taken now, or within so many milliseconds of the last piece. */
static void
push_out(struct output *o, int ms)
{
	struct pollfd pfd = { .fd = o->fd, .events = POLLOUT };
	size_t len;
	ssize_t w;

	while ((len = o->wait.len - o->at) > 0) {
		if (o->piece > 0 && poll(&pfd, 1, ms) != 1)
			return;
		if (o->piece > 0 && len > o->piece)
			len = o->piece;
		w = write(o->fd, o->wait.data + o->at, len);
		if (w == -1 && errno != EINTR && errno != EAGAIN) {
			o->bad = true;	/* a full disk, a reader who has gone */
			break;
		}
		o->at += w > 0 ? (size_t)w : 0;
	}
	buf_release(&o->wait);
	o->at = 0;
}

static ssize_t
take(void *cookie, const char *data, size_t len)
{
	struct output *o = cookie;

	if (o->at > o->wait.len / 2) {
		buf_drop(&o->wait, o->at);
		o->at = 0;
	}
	if (o->wait.len - o->at + len > WAIT_MAX ||
	    buf_put(&o->wait, data, len) == -1)
		o->bad = true;
	push_out(o, 0);
	return (ssize_t)len;
}

static int
finish(void *cookie)
{
	struct output *o = cookie, **op;
	bool bad;

	push_out(o, LAST_MS);
	bad = o->bad || o->wait.len > 0 ||
	    (o->fd != STDERR_FILENO && close(o->fd) == -1);
	for (op = &outputs; *op != o; op = &(*op)->next)
		;
	*op = o->next;
	buf_release(&o->wait);
	free(o);
	if (bad)
		errno = EIO;
	return bad ? -1 : 0;
}

FILE *
output_open(int fd)
{
	cookie_io_functions_t fns = { .write = take, .close = finish };
	struct output *o = calloc(1, sizeof(*o));
	struct stat st;
	FILE *f;

	if (o == NULL || fstat(fd, &st) == -1 ||
	    (f = fopencookie(o, "w", fns)) == NULL) {
		free(o);
		return NULL;
	}
	o->fd = fd;
	o->piece = S_ISREG(st.st_mode) ? 0 : S_ISCHR(st.st_mode) ?
	    TERMINAL_MAX : PIPE_BUF;
	o->next = outputs;
	outputs = o;
	return f;
}

bool
outputs_write_pending(void)
{
	bool any = false;

	for (struct output *o = outputs; o != NULL; o = o->next) {
		push_out(o, 0);
		any |= o->wait.len > 0;
	}
	return any;
}
