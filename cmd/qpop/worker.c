/*
 * worker: talk to a command that stays for many messages; see qpop-worker(1).
 *
 * The slot's message goes into one pipe, and the answer comes out of another.  To
 * the rest of qpop, an answer looks like the exit of a command.  The bytes that
 * are still in the first pipe show whether the worker has read its message.
 *
 * The slot's claim keeps one holder for all its messages, and the worker inherits
 * it.  So a worker that outlives qpop still holds its message and key.
 */

#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/wait.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "lib/exits.h"
#include "lib/num.h"
#include "run.h"

#define SILENCE_NS	(10 * NUM_NS_PER_S)
#define PIPE_USUAL	(64U << 10)

/* --- the message --------------------------------------------------------- */

static size_t
bytes_read(const struct worker *w)
{
	int unread = 0;

	(void)ioctl(w->in_fd, FIONREAD, &unread);
	return w->sent - (size_t)unread;
}

static int
watch(const struct run *r, const struct slot *s, int fd, uint32_t events)
{
	struct epoll_event ev = { .events = events | EPOLLET,
	    .data.u32 = WATCH_WORKER + s->no };

	return epoll_ctl(r->epfd, EPOLL_CTL_ADD, fd, &ev) == -1 &&
	    errno != EEXIST ? -1 : 0;
}

/* A write that fails needs no report: the end of the worker follows. */
static void
send_more(const struct run *r, struct slot *s)
{
	struct worker *w = &s->worker;
	ssize_t n;

	if (w->sent == w->input.len || w->in_fd == -1)
		return;
	/* If the pipe holds the whole record, our death cannot cut it short. */
	if (w->sent == 0 && w->input.len > PIPE_USUAL)
		(void)fcntl(w->in_fd, F_SETPIPE_SZ, (int)w->input.len);
	n = write(w->in_fd, w->input.data + w->sent, w->input.len - w->sent);
	if (n > 0)
		w->sent += (size_t)n;
	if (w->sent < w->input.len && watch(r, s, w->in_fd, EPOLLOUT) == -1)
		err(EX_OSERR, "epoll");
}

static int
start(struct run *r, struct slot *s)
{
	struct worker *w = &s->worker;
	int in[2] = { -1, -1 }, out[2] = { -1, -1 }, rc = EX_OSERR;

	if (pipe2(in, O_CLOEXEC) == -1 || pipe2(out, O_CLOEXEC) == -1 ||
	    fcntl(in[1], F_SETFL, O_NONBLOCK) == -1 ||
	    fcntl(out[0], F_SETFL, O_NONBLOCK) == -1 ||
	    watch(r, s, out[0], EPOLLIN) == -1)
		warn("%s: cannot start", r->o->command[0]);
	else
		rc = spawn_worker(r, s, in[0], out[1]);
	spawn_close(&in[0]);
	spawn_close(&out[1]);
	w->in_fd = in[1];
	s->fate_fd = out[0];
	w->heard.len = 0;
	w->reads = w->answered = w->faulty = false;
	w->silent_at = mono_after(SILENCE_NS);
	return rc;
}

int
worker_send(struct run *r, struct slot *s)
{
	int rc = s->pid > 0 ? EX_OK : start(r, s);

	s->worker.sent = 0;
	s->worker.answer = (struct answer){ .text = NULL };
	s->err_from = s->err_at;
	if (rc == EX_OK)
		send_more(r, s);
	return rc;
}

/* --- the answer ---------------------------------------------------------- */

/* Why the bytes that were heard are no answer, or NULL. */
static const char *
judge(const struct run *r, struct slot *s, const unsigned char *newline)
{
	struct worker *w = &s->worker;
	struct buf line = w->heard;

	if (s->state != SLOT_RUNS || s->cnt == 0)
		return "answered without a message";
	if (bytes_read(w) < w->input.len)
		return "answered before it had read its message";
	if (newline == NULL || line.len > ANSWER_MAX)
		return "answered with more than 64k";
	if (newline != line.data + line.len - 1)
		return "answered with more than one line";
	w->heard = w->line;
	w->heard.len = 0;
	w->line = line;
	if (answer_decode(&w->answer, (char *)line.data, line.len,
	    r->o->json ? &s->taken[0].seq : NULL) == 0)
		return NULL;
	return r->o->json ? "did not answer \"seq status [reason]\" with the "
	    "seq of its message" : "did not answer \"status [reason]\"";
}

void
worker_serve(struct run *r, struct slot *s)
{
	struct worker *w = &s->worker;
	const unsigned char *newline;
	const char *fault;
	char data[PIPE_BUF];
	ssize_t n;

	if (s->pid == 0 || s->ending || s->put_back || w->faulty)
		return;
	send_more(r, s);
	do {
		n = read(s->fate_fd, data, sizeof(data));
		if (n > 0 && buf_put(&w->heard, data, (size_t)n) == -1)
			err(EX_OSERR, NULL);
	} while (n == (ssize_t)sizeof(data) && w->heard.len <= ANSWER_MAX);
	if (w->heard.len == 0)
		return;
	newline = memchr(w->heard.data, '\n', w->heard.len);
	if (newline == NULL && w->heard.len <= ANSWER_MAX &&
	    s->state == SLOT_RUNS)
		return;
	if ((fault = judge(r, s, newline)) != NULL) {
		warnx("worker %u %s; stopping it", s->no, fault);
		w->faulty = true;
		if (s->state == SLOT_RUNS)
			stop_begin(s);
		return;
	}
	w->reads = w->answered = true;
	r->health = (struct health){ .answered = true };
	s->status = W_EXITCODE(w->answer.status, 0);
	s->state = SLOT_ENDED;
	relay_ended(s);
}

void
worker_look(struct run *r, struct slot *s)
{
	struct worker *w = &s->worker;

	/* The time that a worker needs to start up does not count for -T. */
	if (!w->reads && bytes_read(w) > 0) {
		w->reads = true;
		s->alarm = mono_after(r->o->limit_ns);
	}
	if (w->answered || r->told_silence || r->o->quiet ||
	    !mono_passed(w->silent_at))
		return;
	r->told_silence = true;
	warnx("waiting for worker %u to %s", s->no, !w->reads ?
	    "read a message from its standard input" : r->o->json ?
	    "answer with a line \"seq status\" on descriptor 3" :
	    "answer with a line such as \"0\" on descriptor 3");
}

/* --- the end ------------------------------------------------------------- */

static void
give_up(struct run *r, const struct slot *s, const char *why)
{
	if (r->stop_status != 0)
		return;
	r->stop_status = EX_STOPPED;
	warnx("%s: %s, last with status %d: taking no more messages",
	    r->o->command[0], why, child_shell_status(s->status));
}

static void
count_death(struct run *r, const struct slot *s)
{
	struct health *h = &r->health;

	h->unread = 0;
	for (size_t i = 0; i < h->fatal_cnt; i++)
		if (h->fatal[i] == s->taken[0].seq)
			return;
	if (h->fatal_cnt < HEALTH_ENDS - 1)
		h->fatal[h->fatal_cnt++] = s->taken[0].seq;
	else
		give_up(r, s, "ended on three different messages without an "
		    "answer");
}

bool
worker_lost(struct run *r, struct slot *s)
{
	bool unread = bytes_read(&s->worker) == 0;

	if (s->put_back)
		return false;
	/* A worker may retire after an answer, with the next message unread. */
	if (unread && !s->worker.answered && ++r->health.unread == HEALTH_ENDS)
		give_up(r, s, "ended three times before it read a message");
	/* Once a worker has answered, time limits are the fault of the jobs. */
	if (!unread && !(s->late && r->health.answered))
		count_death(r, s);
	s->unanswered = !unread;
	return unread;
}
