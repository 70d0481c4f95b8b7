/*
 * stream: hand messages to the standard output.
 *
 * We take some messages, put them into one buffer, and write it; a regular file
 * is synced, too.  window.c then acknowledges the messages that have arrived,
 * and returns the rest to the queue.  We take only as much at once as the
 * reader reads in a few hundredths of a second, so that a slow reader leaves
 * the other messages to other consumers.
 *
 * A signal interrupts write(2) and the wait.  A signal just before such a call would
 * go unnoticed until the call returns, so the handler sets an alarm, which repeats
 * until the loop has seen the signal.
 */

#include <sys/epoll.h>
#include <sys/stat.h>

#include <endian.h>
#include <err.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/array.h"
#include "lib/exits.h"
#include "lib/num.h"
#include "append.h"
#include "window.h"

#define CLAIM_MIN	(4U << 10)	/* bytes claimed at once */
#define CLAIM_FIRST	(64U << 10)
#define CLAIM_MAX	(1U << 20)
#define CLAIM_MAX_FILE	(4U << 20)	/* one sync pays for it */
#define CLAIM_MESSAGES	65536U
#define DIRECT_MIN	(64U << 10)	/* a payload that is not copied */
#define CHAIN_PIECE	(128U << 10)	/* qpush parses while we format */
#define QUICK_NS	(5 * NUM_NS_PER_MS)
#define SLOW_NS		(50 * NUM_NS_PER_MS)

struct stream {
	struct consumer *c;
	const struct options *o;
	struct form form;
	uint32_t chunk, chunk_max;	/* bytes to claim */
	bool is_bare;			/* only the payloads are printed */
	bool to_file;			/* the output is a regular file */
	int watch;			/* readable once the reader is gone; -1 */
	bool was_ignored;		/* SIGPIPE, when we were started */
	bool gone;			/* the reader */
	struct window window;
	struct printout *printout;	/* the claim in hand */
	struct buf out;
	size_t out_max;			/* more is written at once */
	uint64_t start;			/* where out begins among its bytes */
};

static volatile sig_atomic_t caught, caught_cnt;

static void
on_signal(int sig)
{
	if (sig != SIGALRM) {
		caught = sig;
		caught_cnt++;
		queue_interrupt();
	}
	(void)alarm(1);
}

static void
take_signals(struct stream *s)
{
	static const int sigs[] = { SIGINT, SIGTERM, SIGHUP };
	struct sigaction sa = { .sa_handler = on_signal }, old;

	for (size_t i = 0; i < sizeof(sigs) / sizeof(*sigs); i++)
		if (sigaction(sigs[i], NULL, &old) == 0 &&
		    old.sa_handler != SIG_IGN)
			(void)sigaction(sigs[i], &sa, NULL);
	(void)sigaction(SIGALRM, &sa, NULL);
	sa.sa_handler = SIG_IGN;
	(void)sigaction(SIGPIPE, &sa, &old);
	s->was_ignored = old.sa_handler == SIG_IGN;
}

/* Become readable when the output's other end is closed. */
static int
watch_reader(void)
{
	struct epoll_event ev = { 0 };	/* HUP and ERR are always told */
	int fd = epoll_create1(EPOLL_CLOEXEC);

	if (fd != -1 && epoll_ctl(fd, EPOLL_CTL_ADD, STDOUT_FILENO,
	    &ev) == -1) {
		(void)close(fd);	/* a file, /dev/null: nobody can leave */
		fd = -1;
	}
	return fd;
}

/* --- writing ------------------------------------------------------------- */

/* After a signal, finish the message that is half written, and no other. */
static size_t
allowed(const struct stream *s, size_t len)
{
	size_t done;
	uint64_t end;

	if (caught_cnt == 0)
		return len;
	done = printout_count_complete(s->printout);
	if (caught_cnt > 1 || done == s->printout->cnt ||
	    s->printout->written == printout_measure(s->printout, done))
		return 0;
	end = s->printout->messages[done].end - s->printout->written;
	return end < len ? (size_t)end : len;
}

/* 0, or -1 with the errno of write(2), EINTR when asked to stop. */
static int
write_some(struct stream *s, const unsigned char *data, size_t len)
{
	while (len > 0) {
		size_t may = allowed(s, len);
		ssize_t n;

		if (may == 0) {
			errno = EINTR;
			return -1;
		}
		n = write(STDOUT_FILENO, data, may);
		if (n == -1 && errno == EAGAIN) {
			/* Another process made the shared one non-blocking. */
			struct pollfd p = { .fd = STDOUT_FILENO,
			    .events = POLLOUT };

			(void)poll(&p, 1, -1);
			continue;
		}
		if (n == -1 && errno != EINTR)
			return -1;
		if (n > 0) {
			data += n;
			len -= (size_t)n;
			s->printout->written += (uint64_t)n;
		}
	}
	return 0;
}

static int
flush(struct stream *s)
{
	int rc = write_some(s, s->out.data, s->out.len);

	s->start += s->out.len;
	s->out.len = 0;
	return rc;
}

/* Make room to note the next message before it is written. */
static int
room(struct stream *s)
{
	struct printout *p = s->printout;

	if (p->cnt < p->cap)
		return 0;
	return array_room(&p->messages, p->cnt, &p->cap, sizeof(*p->messages));
}

static void
note(struct stream *s, const struct queue_message *m)
{
	struct printout *p = s->printout;

	/* Nothing of it is written yet. */
	p->messages[p->cnt++] = (struct printed){ m->seq, UINT64_MAX };
	if (m->key != NULL)
		p->has_keys = true;
}

static void
note_end(struct stream *s, uint64_t end)
{
	s->printout->messages[s->printout->cnt - 1].end = end;
}

/* Write a large payload without copying it. */
static int
direct(struct stream *s, const struct queue_message *m)
{
	const struct frame *f = &s->o->frame;
	uint32_t head;

	if (f->kind == FRAME_LENGTH) {
		head = htobe32((uint32_t)m->payload_len);
		if (buf_put(&s->out, &head, sizeof(head)) == -1)
			return -1;
	}
	note_end(s, s->start + s->out.len + m->payload_len +
	    (f->kind == FRAME_DELIM));
	if (flush(s) == -1)
		return -1;
	if (write_some(s, m->payload, m->payload_len) == -1)
		return -1;
	s->start += m->payload_len;
	if (f->kind == FRAME_DELIM &&
	    buf_put_byte(&s->out, f->delim) == -1)
		return -1;
	return 0;
}

static int
put(struct stream *s, const struct queue_claim *c,
    const struct queue_message *m)
{
	size_t before = s->out.len;
	int rc;

	if (s->is_bare && m->payload_len >= DIRECT_MIN)
		return direct(s, m);
	if (s->is_bare)
		rc = frame_put(&s->o->frame, &s->out, m->payload,
		    m->payload_len);
	else
		rc = form_put(&s->form, &s->out, c, m);
	if (rc == -1) {
		s->out.len = before;
		return -1;
	}
	note_end(s, s->start + s->out.len);
	return s->out.len > s->out_max ? flush(s) : 0;
}

/* --- a claim ------------------------------------------------------------- */

static void
failed(struct stream *s, int status)
{
	if (s->c->status == 0)
		s->c->status = status;
}

/* The messages that were not written stay in the queue. */
static void
output_failed(struct stream *s)
{
	if (errno == EINTR)
		return;			/* by a signal: the loop sees it */
	if (errno == EPIPE) {
		s->gone = true;
		return;
	}
	warn("stdout");
	failed(s, errno == EMSGSIZE ? EX_DATAERR : errno == ENOMEM ?
	    EX_OSERR : EX_IOERR);
}

/* Claim less for a slow reader, more for a quick one. */
static void
adapt(struct stream *s, int64_t took_ns)
{
	/* qpush reads far ahead, and pays for each claim with a sync. */
	if (chain_is_joined())
		s->chunk = s->printout->has_keys ? CLAIM_MAX_FILE : CLAIM_MAX;
	else if (took_ns < QUICK_NS && s->chunk < s->chunk_max)
		s->chunk *= 2;
	else if (took_ns > SLOW_NS && s->chunk > CLAIM_MIN && !s->to_file)
		s->chunk /= 2;
}

static void
deliver(struct stream *s)
{
	struct queue_claim *c = s->printout->claim;
	struct mono began = mono_now();
	struct queue_message m;
	int rc;

	chain_retry();
	/* A format may print a payload more than once. */
	s->out_max = chain_is_joined() ? CHAIN_PIECE : 2 * CLAIM_MAX_FILE;
	s->out.len = 0;
	s->start = 0;
	while ((rc = room(s)) == 0 && (rc = queue_claim_next(s->c->q, c, &m)) ==
	    1) {
		note(s, &m);
		if (put(s, c, &m) == -1)
			break;
	}
	s->printout->is_whole = rc == 0;
	if (rc == -1)
		take_failed(s->c, NULL);
	if (rc == 1)
		output_failed(s);
	/* Write what came before the message that failed. */
	if (flush(s) == -1)
		output_failed(s);
	/* If the disk fails, count nothing as written. */
	if (s->to_file && s->printout->written > 0 &&
	    fdatasync(STDOUT_FILENO) == -1) {
		warn("stdout");
		failed(s, EX_IOERR);
		if (!s->o->once)
			s->printout->written = 0;
	}
	adapt(s, mono_now().ns - began.ns);
	window_add(&s->window, s->printout);
}

/* --- the loop ------------------------------------------------------------ */

/* Wait until at most so many claims are unconfirmed. */
static void
await_confirmations(struct stream *s, size_t claims_left)
{
	while (s->window.cnt > claims_left) {
		if (caught != 0)
			chain_interrupt();
		window_wait(&s->window);
	}
}

static bool
may_take_more(const struct stream *s)
{
	return s->c->taken < s->o->count && s->c->status == 0 && !s->gone &&
	    caught == 0 && !chain_has_failed();
}

/*
 * Nothing can be taken now.  Wait until that may have changed, or return false.
 * The queue counts as empty before the last confirmation, because after it a
 * ring of queues could bring our own messages back for ever.
 */
static bool
await_messages(struct stream *s)
{
	struct window *window = &s->window;

	if (window->cnt > 0 && (s->o->follow || !window_holds_all(window))) {
		await_confirmations(s, window->cnt - 1);
		return true;
	}
	await_confirmations(s, 0);
	if (chain_has_failed() || !take_patient(s->c))
		return false;
	s->gone = take_rest(s->c, true, s->watch, window->sync_at);
	return true;
}

/* With -m, take little at once: a crash would lose it. */
static void
loop(struct stream *s)
{
	struct queue_take how = { .max_messages = CLAIM_MESSAGES,
	    .single = s->o->lease_ns > 0, .lease_ns = s->o->lease_ns };

	how.may_give_way = (s->o->all || s->o->follow) && s->o->wait_ns < 0;
	while (may_take_more(s)) {
		how.max_bytes = s->o->once && s->chunk > CLAIM_FIRST ?
		    CLAIM_FIRST : s->chunk;
		s->printout = window_prepare(&s->window);
		if (s->printout != NULL &&
		    take_messages(s->c, &how, s->printout->claim))
			deliver(s);
		else if (!await_messages(s))
			break;
		window_settle(&s->window);
	}
	await_confirmations(s, 0);
}

static int
verdict(struct stream *s)
{
	if (s->c->status != 0)
		return s->c->status;
	if (caught != 0 && !(caught == SIGTERM && s->o->follow))
		return take_end_by_signal(s->c, (int)caught);
	if (chain_has_failed() && caught == 0)
		return EX_IOERR;
	if (s->gone) {
		if (!s->was_ignored)
			return take_end_by_signal(s->c, SIGPIPE);
		warnx("stdout: the reader is gone");
		return EX_IOERR;
	}
	if (s->window.in_vain && caught == 0)
		return EX_SOMEFAILED;
	return caught != 0 ? EX_OK : take_verdict(s->c);
}

int
stream_main(struct consumer *c)
{
	const struct options *o = c->o;
	struct stream s = { .c = c, .o = o, .watch = -1,
	    .chunk = CLAIM_FIRST, .chunk_max = CLAIM_MAX };
	struct stat st;
	const char *why;

	if (form_init(&s.form, o, c->q, &why) == -1)
		errx(EX_USAGE, "-o %s: %s", o->format, why);
	s.is_bare = !o->json && o->format == NULL && o->lease_ns == 0;
	take_signals(&s);
	if (fstat(STDOUT_FILENO, &st) == 0 && S_ISREG(st.st_mode)) {
		s.to_file = true;
		s.chunk = s.chunk_max = CLAIM_MAX_FILE;
	} else {
		s.watch = watch_reader();
	}
	window_init(&s.window, c);
	if (c->into != NULL)
		append_messages(c, &s.form, &caught);
	else
		loop(&s);
	window_finish(&s.window);
	if (s.watch != -1)
		(void)close(s.watch);
	form_release(&s.form);
	buf_release(&s.out);
	return verdict(&s);
}
