/*
 * stream: hand messages to the standard output.
 *
 * We take some messages, put them into one buffer, write it, and acknowledge the
 * messages that write(2) has taken; a regular file is synced first.  When the
 * reader goes away, the rest returns to the queue.  We take only as much at once as
 * the reader reads in a few hundredths of a second, so that a slow reader leaves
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
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cmd/qpop/into/append.h"
#include "lib/array.h"
#include "lib/exits.h"
#include "lib/num.h"
#include "qpop.h"

#define CLAIM_MIN	(4U << 10)	/* bytes claimed at once */
#define CLAIM_FIRST	(64U << 10)
#define CLAIM_MAX	(1U << 20)
#define CLAIM_MAX_FILE	(4U << 20)	/* one sync pays for it */
#define CLAIM_MESSAGES	65536U
#define DIRECT_MIN	(64U << 10)	/* a payload that is not copied */
#define QUICK_NS	(5 * NUM_NS_PER_MS)
#define SLOW_NS		(50 * NUM_NS_PER_MS)
#define SYNC_NS		NUM_NS_PER_S

struct printed {			/* a message of the claim in hand */
	uint64_t seq;
	uint64_t end;			/* where it ends among the claim's bytes */
};

struct stream {
	struct consumer *c;
	const struct options *o;
	struct form form;
	uint32_t chunk, chunk_max;	/* bytes to claim */
	bool to_file;			/* the output is a regular file */
	int watch;			/* readable once the reader is gone; -1 */
	bool was_ignored;		/* SIGPIPE, when we were started */
	bool gone;			/* the reader */
	bool in_vain;			/* what was printed was taken away */
	struct mono sync_at;		/* acknowledgements wait for a sync */
	/* the claim in hand */
	struct buf out;
	uint64_t start;			/* where out begins among its bytes */
	uint64_t written;
	struct printed *msgs;
	size_t cnt, cap;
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

/* How many messages have been written completely. */
static size_t
complete(const struct stream *s)
{
	size_t low = 0, high = s->cnt;

	while (low < high) {
		size_t mid = low + (high - low) / 2;

		if (s->msgs[mid].end <= s->written)
			low = mid + 1;
		else
			high = mid;
	}
	return low;
}

/* After a signal, finish the message that is half written, and no other. */
static size_t
allowed(const struct stream *s, size_t len)
{
	size_t done;
	uint64_t end;

	if (caught_cnt == 0)
		return len;
	done = complete(s);
	if (caught_cnt > 1 || done == s->cnt ||
	    s->written == (done == 0 ? 0 : s->msgs[done - 1].end))
		return 0;
	end = s->msgs[done].end - s->written;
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
			s->written += (uint64_t)n;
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
	if (s->cnt < s->cap)
		return 0;
	return array_room(&s->msgs, s->cnt, &s->cap, sizeof(*s->msgs));
}

static void
note(struct stream *s, uint64_t seq)
{
	/* Nothing of it is written yet. */
	s->msgs[s->cnt++] = (struct printed){ .seq = seq, .end = UINT64_MAX };
}

static void
note_end(struct stream *s, uint64_t end)
{
	s->msgs[s->cnt - 1].end = end;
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

	if (m->payload_len >= DIRECT_MIN && !s->o->json &&
	    s->o->format == NULL && s->o->lease_ns == 0)
		return direct(s, m);
	if (form_put(&s->form, &s->out, c, m) == -1) {
		s->out.len = before;
		return -1;
	}
	note_end(s, s->start + s->out.len);
	/* A format may print a payload more than once. */
	return s->out.len > 2 * (size_t)CLAIM_MAX_FILE ? flush(s) : 0;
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

/*
 * An administrator ended the claim.  Of the messages that were printed, those
 * that he purged are done, and all others come again.
 */
static void
taken_away(struct stream *s, size_t done)
{
	for (size_t i = 0; i < done; i++) {
		if (!take_waits(s->c, s->msgs[i].seq))
			continue;
		if (!s->o->quiet)
			warnx("%s: messages from %" PRIu64 " on were taken away "
			    "while they were printed, and come again",
			    s->o->path, s->msgs[i].seq);
		s->in_vain = true;
		return;
	}
}

/* whole: all of the claim was read. */
static void
settle(struct stream *s, struct queue_claim *c, bool whole)
{
	size_t done = complete(s);
	uint64_t end;
	int rc;

	/* At most once: a message that is partly written is not repeated. */
	if (s->o->once && done < s->cnt &&
	    s->written > (done == 0 ? 0 : s->msgs[done - 1].end))
		done++;
	end = done < s->cnt ? s->msgs[done].seq : whole ? UINT64_MAX :
	    done == 0 ? 0 : s->msgs[done - 1].seq + 1;
	/* Leased messages stay taken if their receipts were printed. */
	rc = s->o->lease_ns > 0 ? queue_put_back(s->c->q, c, end) :
	    queue_settle(s->c->q, c, end);
	if (rc == -1 && errno != ESTALE)
		take_failed(s->c, "what was printed may come again");
	else if (rc == -1 && s->o->lease_ns == 0)
		taken_away(s, done);
	if (s->sync_at.ns == INT64_MAX)
		s->sync_at = mono_after(SYNC_NS);
	s->c->taken += done;
	take_busy(s->c);
}

/* Claim less for a slow reader, more for a quick one. */
static void
adapt(struct stream *s, int64_t took_ns)
{
	if (took_ns < QUICK_NS && s->chunk < s->chunk_max)
		s->chunk *= 2;
	else if (took_ns > SLOW_NS && s->chunk > CLAIM_MIN && !s->to_file)
		s->chunk /= 2;
}

static void
deliver(struct stream *s, struct queue_claim *c)
{
	struct mono began = mono_now();
	struct queue_message m;
	bool whole;
	int rc;

	s->cnt = s->out.len = 0;
	s->start = s->written = 0;
	while ((rc = room(s)) == 0 && (rc = queue_claim_next(s->c->q, c, &m)) ==
	    1) {
		note(s, m.seq);
		if (put(s, c, &m) == -1)
			break;
	}
	whole = rc == 0;
	if (rc == -1)
		take_failed(s->c, NULL);
	if (rc == 1)
		output_failed(s);
	/* Write what came before the message that failed. */
	if (flush(s) == -1)
		output_failed(s);
	/* If the disk fails, count nothing as written. */
	if (s->to_file && s->written > 0 && fdatasync(STDOUT_FILENO) == -1) {
		warn("stdout");
		failed(s, EX_IOERR);
		if (!s->o->once)
			s->written = 0;
	}
	adapt(s, mono_now().ns - began.ns);
	settle(s, c, whole);
	queue_claim_release(c);
}

/* --- the loop ------------------------------------------------------------ */

static void
sync_acks(struct stream *s)
{
	s->sync_at = MONO_NEVER;
	if (queue_sync(s->c->q) == -1)
		take_failed(s->c, "what was printed may come again after a crash");
}

/* With -m, take little at once: a crash would lose it. */
static void
loop(struct stream *s)
{
	struct queue_take how = { .max_messages = CLAIM_MESSAGES,
	    .single = s->o->lease_ns > 0, .lease_ns = s->o->lease_ns };
	struct queue_claim *claim = queue_claim_open();

	if (claim == NULL)
		err(EX_OSERR, NULL);
	how.may_give_way = (s->o->all || s->o->follow) && s->o->wait_ns < 0;
	while (s->c->taken < s->o->count && s->c->status == 0 && !s->gone &&
	    caught == 0) {
		if (mono_passed(s->sync_at))
			sync_acks(s);
		how.max_bytes = s->o->once && s->chunk > CLAIM_FIRST ?
		    CLAIM_FIRST : s->chunk;
		if (take_messages(s->c, &how, claim))
			deliver(s, claim);
		else if (take_patient(s->c))
			s->gone = take_rest(s->c, true, s->watch, s->sync_at);
		else
			break;
	}
	queue_claim_close(claim);
}

static int
verdict(struct stream *s)
{
	if (s->c->status != 0)
		return s->c->status;
	if (caught != 0 && !(caught == SIGTERM && s->o->follow))
		return take_end_by_signal(s->c, (int)caught);
	if (s->gone) {
		if (!s->was_ignored)
			return take_end_by_signal(s->c, SIGPIPE);
		warnx("stdout: the reader is gone");
		return EX_IOERR;
	}
	if (s->in_vain && caught == 0)
		return EX_SOMEFAILED;
	return caught != 0 ? EX_OK : take_verdict(s->c);
}

int
stream_main(struct consumer *c)
{
	const struct options *o = c->o;
	struct stream s = { .c = c, .o = o, .watch = -1,
	    .chunk = CLAIM_FIRST, .chunk_max = CLAIM_MAX,
	    .sync_at = MONO_NEVER };
	struct stat st;
	const char *why;

	if (form_init(&s.form, o, c->q, &why) == -1)
		errx(EX_USAGE, "-o %s: %s", o->format, why);
	take_signals(&s);
	if (fstat(STDOUT_FILENO, &st) == 0 && S_ISREG(st.st_mode)) {
		s.to_file = true;
		s.chunk = s.chunk_max = CLAIM_MAX_FILE;
	} else {
		s.watch = watch_reader();
	}
	if (c->into != NULL)
		append_messages(c, &s.form, &caught);
	else
		loop(&s);
	if (s.sync_at.ns != INT64_MAX)
		sync_acks(&s);
	if (s.watch != -1)
		(void)close(s.watch);
	form_release(&s.form);
	buf_release(&s.out);
	free(s.msgs);
	return verdict(&s);
}
