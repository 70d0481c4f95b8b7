/*
 * relay: pass on what commands print.
 *
 * A single command writes to our own stdout.  With several, each writes to the
 * pipe of its slot, and we copy whole lines from there.  A line that is too long
 * to keep is copied in pieces while the other commands wait.  Nothing here
 * blocks: while our reader is slow, we do not read the pipes, and the commands
 * wait.  Output that is still in the pipe when a command ends belongs to it.
 *
 * Stderr is a file in memory.  We copy what the command appended to it every
 * tenth of a second, and when the command has ended.  The space of copied output
 * is freed, except for the tail that a dead letter keeps.
 */

#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "lib/exits.h"
#include "lib/fsdur.h"
#include "lib/num.h"
#include "run.h"

#define READ_SIZE	(64U << 10)
#define LINE_MAX	(256U << 10)	/* longer ones go out in pieces */
#define OUT_MAX		(64U << 10)	/* waiting to go out */
#define WRITE_MAX	4096U		/* a writable pipe has room for it */
#define LEFT_MS		100
#define KEEP		(1U << 20)	/* bytes of stderr before a hole is made */

/* --- stdout -------------------------------------------------------------- */

void
relay_init(struct run *r)
{
	for (unsigned int i = 0; i < r->o->jobs; i++)
		r->slots[i].out_fd = r->slots[i].out_in = -1;
	r->relayed = r->o->jobs > 1 && r->o->results == NULL;
}

/* The slot keeps its pipe: a process that outlives its command may still write. */
int
relay_slot(struct run *r, struct slot *s)
{
	struct epoll_event ev = { .events = EPOLLIN | EPOLLET,
	    .data.u32 = s->no };
	int fds[2];

	if (!r->relayed || s->out_fd != -1 || r->out_gone)
		return 0;
	if (pipe2(fds, O_CLOEXEC) == -1)
		return -1;
	s->out_fd = fds[0];
	s->out_in = fds[1];
	return fcntl(s->out_fd, F_SETFL, O_NONBLOCK) == -1 ||
	    epoll_ctl(r->epfd, EPOLL_CTL_ADD, s->out_fd, &ev) == -1 ? -1 : 0;
}

static void
close_pipe(struct slot *s)
{
	if (s->out_fd != -1)
		(void)close(s->out_fd);
	if (s->out_in != -1)
		(void)close(s->out_in);
	s->out_fd = s->out_in = -1;
}

/* Does a process that outlived its command have the pipe open, or left output? */
static bool
left_behind(struct slot *s)
{
	struct pollfd p = { .fd = s->out_fd, .events = POLLIN };

	if (s->out_fd == -1)
		return false;
	(void)close(s->out_in);
	s->out_in = -1;
	/* A process that has just started may be about to close it. */
	return poll(&p, 1, LEFT_MS) == 0 || (p.revents & POLLIN) != 0;
}

void
relay_release(struct run *r)
{
	bool left = false;

	for (unsigned int i = 0; i < r->o->jobs; i++)
		left |= left_behind(&r->slots[i]);
	if (left && !r->o->quiet)
		warnx("a process that a command left behind can print no more");
	for (unsigned int i = 0; i < r->o->jobs; i++) {
		close_pipe(&r->slots[i]);
		buf_release(&r->slots[i].line);
	}
	buf_release(&r->out);
}

/* Has the slot's command printed something that did not go out? */
static bool
holds_output(const struct run *r, const struct slot *s)
{
	int n = 0;

	return s->line.len > 0 || s->out_at > r->out_done ||
	    (s->out_fd != -1 && ioctl(s->out_fd, FIONREAD, &n) == 0 && n > 0);
}

/* Nobody reads our stdout: close the pipes, so that the commands notice. */
static void
reader_gone(struct run *r)
{
	r->out_gone = true;
	r->out_owner = NULL;
	for (unsigned int i = 0; i < r->o->jobs; i++) {
		struct slot *s = &r->slots[i];

		s->lost = s->state != SLOT_FREE && holds_output(r, s);
		close_pipe(s);
		s->line.len = 0;
	}
	r->out.len = 0;
	r->out_done = r->out_put;
}

/* Ask to be woken when stdout takes more; a file always does. */
static void
poll_out(struct run *r, bool on)
{
	struct epoll_event ev = { .events = EPOLLOUT,
	    .data.u32 = WATCH_STDOUT };

	if (on != r->out_polled &&
	    epoll_ctl(r->epfd, on ? EPOLL_CTL_ADD : EPOLL_CTL_DEL,
	    STDOUT_FILENO, &ev) == 0)
		r->out_polled = on;
}

/* Can WRITE_MAX bytes be written without blocking? */
static bool
writable(void)
{
	struct pollfd p = { .fd = STDOUT_FILENO, .events = POLLOUT };

	return poll(&p, 1, 0) != 0;
}

bool
relay_gone(void)
{
	struct pollfd p = { .fd = STDOUT_FILENO };

	return poll(&p, 1, 0) == 1 && (p.revents & (POLLERR | POLLHUP)) != 0;
}

static void
write_out(struct run *r)
{
	ssize_t n;

	while (r->out.len > 0 && !r->out_gone) {
		if (!writable())
			break;
		n = write(STDOUT_FILENO, r->out.data, r->out.len < WRITE_MAX ?
		    r->out.len : WRITE_MAX);
		if (n == -1 && (errno == EINTR || errno == EAGAIN))
			break;
		if (n == -1) {
			if (errno != EPIPE) {
				warn("stdout");
				r->c->status = r->c->status == 0 ? EX_IOERR :
				    r->c->status;
			}
			reader_gone(r);
			return;
		}
		buf_drop(&r->out, (size_t)n);
		r->out_done += (uint64_t)n;
	}
	poll_out(r, r->out.len > 0);
}

static int
put_out(struct run *r, struct slot *s, size_t len)
{
	if (buf_put(&r->out, s->line.data, len) == -1)
		return -1;
	buf_drop(&s->line, len);
	r->out_put += len;
	s->out_at = r->out_put;
	return 0;
}

/* Move the bytes that may be written now: whole lines. */
static void
move_lines(struct run *r, struct slot *s)
{
	const unsigned char *nl;

	if (r->out_owner != NULL && r->out_owner != s)
		return;
	if (s->line.len > 0) {
		nl = memrchr(s->line.data, '\n', s->line.len);
		if (nl != NULL) {
			if (put_out(r, s, (size_t)(nl - s->line.data) + 1) == -1)
				return;
			r->out_owner = NULL;
		}
	}
	if (s->line.len >= LINE_MAX || (r->out_owner == s && s->line.len > 0)) {
		r->out_owner = s;
		(void)put_out(r, s, s->line.len);
	}
}

/* Read what is there; true if there may be more. */
static bool
read_slot(struct run *r, struct slot *s)
{
	ssize_t n;

	if (s->out_fd == -1 || r->out.len >= OUT_MAX ||
	    s->line.len >= LINE_MAX ||
	    buf_reserve(&s->line, READ_SIZE) == -1)
		return false;
	n = read(s->out_fd, s->line.data + s->line.len, READ_SIZE);
	s->readable = n > 0;
	if (n <= 0)
		return false;
	s->line.len += (size_t)n;
	s->out_left -= (size_t)n < s->out_left ? (size_t)n : s->out_left;
	move_lines(r, s);
	return true;
}

void
relay_out(struct run *r)
{
	bool more;

	if (!r->relayed)
		return;
	do {
		more = false;
		for (unsigned int i = 0; i < r->o->jobs; i++) {
			struct slot *s = &r->slots[i];

			if (s->line.len > 0)
				move_lines(r, s);
			if (s->readable && read_slot(r, s))
				more = true;
		}
		write_out(r);
	} while (more && r->out.len < OUT_MAX && !r->out_gone);
}

void
relay_ended(struct slot *s)
{
	int n = 0;

	if (s->out_fd != -1 && ioctl(s->out_fd, FIONREAD, &n) == 0)
		s->out_left = (size_t)n;
	s->out_end = UINT64_MAX;
}

bool
relay_over(struct run *r, struct slot *s)
{
	if (!r->relayed || r->out_gone)
		return true;
	while (s->out_left > 0 && read_slot(r, s))
		write_out(r);
	if (r->out_gone)
		return true;
	if (s->out_left > 0 || (r->out_owner != NULL && r->out_owner != s))
		return false;
	if (s->line.len > 0 && put_out(r, s, s->line.len) == -1)
		return false;
	if (r->out_owner == s)
		r->out_owner = NULL;
	if (s->out_end == UINT64_MAX)
		s->out_end = r->out_put;
	write_out(r);
	return r->out_done >= s->out_end || r->out_gone;
}

/* --- stderr -------------------------------------------------------------- */

/* What cannot be written is lost, as with our own messages. */
static void
write_err(const char *p, size_t len)
{
	struct pollfd out = { .fd = STDERR_FILENO, .events = POLLOUT };
	ssize_t n;

	while (len > 0) {
		n = write(STDERR_FILENO, p, len);
		/* Another process has made the shared descriptor non-blocking. */
		if (n == -1 && errno == EAGAIN)
			(void)poll(&out, 1, -1);
		else if (n == -1 && errno != EINTR)
			return;
		if (n > 0) {
			p += n;
			len -= (size_t)n;
		}
	}
}

/* Copy [s->err_at, end). */
static void
copy_err(struct slot *s, off_t end)
{
	char data[READ_SIZE / 4];
	size_t want;
	ssize_t n;

	while (s->err_at < end) {
		want = end - s->err_at < (off_t)sizeof(data) ?
		    (size_t)(end - s->err_at) : sizeof(data);
		n = fsdur_pread_all(s->err_fd, data, want, s->err_at);
		if (n <= 0)
			return;
		write_err(data, (size_t)n);
		s->err_at += n;
	}
}

/* The end of the last whole line in [s->err_at, end), or s->err_at. */
static off_t
whole_lines(const struct slot *s, off_t end)
{
	char data[READ_SIZE / 4];
	const char *nl;
	off_t from;

	for (; end > s->err_at; end = from) {
		from = end - s->err_at > (off_t)sizeof(data) ?
		    end - (off_t)sizeof(data) : s->err_at;
		if (fsdur_pread_all(s->err_fd, data, (size_t)(end - from),
		    from) != end - from)
			return s->err_at;
		nl = memrchr(data, '\n', (size_t)(end - from));
		if (nl != NULL)
			return from + (nl - data) + 1;
	}
	return s->err_at;
}

void
relay_err(struct run *r, struct slot *s)
{
	struct stat st;
	off_t end;

	if (s->err_fd == -1 || fstat(s->err_fd, &st) == -1)
		return;
	end = st.st_size;
	if (end < s->err_at)		/* it was truncated */
		s->err_from = s->err_at = s->err_kept = 0;
	if (end == s->err_at)
		return;
	if (r->o->jobs > 1 && s->state == SLOT_RUNS)
		end = whole_lines(s, end);
	copy_err(s, end);
	if (r->o->results != NULL)
		return;
	end = s->err_at - KEEP;
	if (end - s->err_kept > (off_t)KEEP && fallocate(s->err_fd,
	    FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, s->err_kept,
	    end - s->err_kept) == 0)
		s->err_kept = end;
}

size_t
relay_tail(const struct slot *s, unsigned char *buf)
{
	struct stat st;
	off_t from;
	ssize_t n;

	if (s->err_fd == -1 || fstat(s->err_fd, &st) == -1)
		return 0;
	from = st.st_size - s->err_from > QUEUE_OUTPUT_MAX ?
	    st.st_size - QUEUE_OUTPUT_MAX : s->err_from;
	n = fsdur_pread_all(s->err_fd, buf, QUEUE_OUTPUT_MAX, from);
	return n > 0 ? (size_t)n : 0;
}
