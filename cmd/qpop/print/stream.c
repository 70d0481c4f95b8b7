/*
 * stream: the loop that prints messages.
 *
 * It takes a claim, lets writer.c print it, and hands it to claim_window.c, which
 * settles it.  A claim holds only as much as the reader reads in a few
 * hundredths of a second, so that a slow reader leaves the other messages to
 * other consumers.
 */

#include <sys/epoll.h>
#include <sys/param.h>

#include <err.h>
#include <signal.h>
#include <unistd.h>

#include "signals.h"
#include "writer.h"
#include "cmd/qpop/more_output.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

/* A claim that follows the speed of the writes has this many bytes. */
#define CLAIM_MIN	(4U << 10)
#define CLAIM_MAX	(1U << 20)
/* With -m, a crash would lose the whole claim. */
#define CLAIM_MAX_ONCE	(64U << 10)

#define QUICK_NS	(5 * NUM_NS_PER_MS)
#define SLOW_NS		(50 * NUM_NS_PER_MS)

struct stream {
	struct consumer *c;
	const struct options *o;
	struct writer writer;
	struct window window;
	uint32_t claim_bytes;	/* The size of the next claim. */
	int watch;		/* It is readable once the reader is gone. */
	bool sigpipe_was_ignored;
	bool gone;		/* The reader left while the queue was empty. */
};

/* Returns -1 for a file or /dev/null, which nobody can leave. */
static int
watch_reader(void)
{
	struct epoll_event ev = { 0 };	/* HUP and ERR are always told */
	int fd = epoll_create1(EPOLL_CLOEXEC);

	if (fd != -1 && epoll_ctl(fd, EPOLL_CTL_ADD, STDOUT_FILENO,
	    &ev) == -1) {
		(void)close(fd);
		fd = -1;
	}
	return fd;
}

/* --- one claim ------------------------------------------------------------ */

static struct queue_take
plan_take(const struct stream *s)
{
	const struct sink_limits *limits = sink_limits();
	uint64_t credit = sink_credit();
	struct queue_take how = {
		.max_messages = MIN(limits->claim_messages, credit),
		.max_bytes = s->claim_bytes,
		.taker = s->o->lease_ns > 0 ? QUEUE_LEASE : QUEUE_STREAM,
		.lease_ns = s->o->lease_ns,
	};

	how.may_give_way = limits->may_give_way &&
	    (s->o->all || s->o->follow) && s->o->wait_ns < 0;
	if (limits->needs_next_output && window_has_keys(&s->window))
		how.done_below = UINT64_MAX;
	if (s->o->once)
		how.max_bytes = MIN(how.max_bytes, CLAIM_MAX_ONCE);
	return how;
}

/* Unless the sink has fixed sizes, claim less for a slow reader. */
static void
adapt_claim(struct stream *s, const struct printout *printout, int64_t took_ns)
{
	const struct sink_limits *limits = sink_limits();

	if (limits->claim_bytes > 0 && printout->has_keys)
		s->claim_bytes = limits->keyed_claim_bytes;
	else if (limits->claim_bytes > 0)
		s->claim_bytes = limits->claim_bytes;
	else if (took_ns < QUICK_NS && s->claim_bytes < CLAIM_MAX)
		s->claim_bytes *= 2;
	else if (took_ns > SLOW_NS && s->claim_bytes > CLAIM_MIN)
		s->claim_bytes /= 2;
}

/* Returns false if no claim can be taken now. */
static bool
print_next_claim(struct stream *s)
{
	struct printout *printout = window_prepare(&s->window);
	struct queue_take how = plan_take(s);
	struct mono began;

	if (printout == NULL || how.max_messages == 0 ||
	    !take_messages(s->c, &how, printout->claim))
		return false;
	began = mono_now();
	sink_step();
	writer_print(&s->writer, printout);
	adapt_claim(s, printout, mono_now().ns - began.ns);
	window_add(&s->window, printout);
	return true;
}

/* --- the loop ------------------------------------------------------------- */

/* Take nothing until at most this many claims are not yet safe. */
static void
await_safe_output(struct stream *s, size_t claims_left)
{
	const struct outlook_facts facts = { .may_take = false };

	while (s->window.pending.cnt > claims_left) {
		signals_tell_sink();
		sink_expect(outlook_find(s->c, &facts));
		sink_flush();
		window_wait(&s->window);
	}
}

static bool
may_take_more(const struct stream *s)
{
	return s->c->taken < s->o->count && s->c->status == 0 && !s->gone &&
	    signals_count() == 0 && !sink_has_failed();
}

static void
rest_until_news(struct stream *s)
{
	s->gone = take_rest(s->c, true, s->watch,
	    mono_earlier(s->window.sync_at, sink_deadline(false)));
	if (s->gone)
		sink_give_up();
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
	size_t pending_cnt = window->pending.cnt;
	struct outlook_facts facts = { .may_take = window_has_room(window) };

	if (sink_is_behind()) {
		while (sink_is_behind() && may_take_more(s))
			window_wait(window);
		return true;
	}
	/* The next message is about to prove that the reader has come back. */
	if (sink_limits()->needs_next_output &&
	    outlook_find(s->c, &facts) == SINK_MORE_LATER) {
		rest_until_news(s);
		return true;
	}
	if (pending_cnt > 0 && (s->o->follow || !window_holds_all(window))) {
		await_safe_output(s, pending_cnt - 1);
		return true;
	}
	await_safe_output(s, 0);
	if (sink_has_failed() || !take_patient(s->c))
		return false;
	rest_until_news(s);
	return true;
}

static int
choose_exit_status(struct stream *s)
{
	int caught = signals_latest();

	if (s->c->status != 0)
		return s->c->status;
	if (sink_error() != 0)
		return sink_error();
	if (caught != 0 && !(caught == SIGTERM && s->o->follow))
		return take_end_by_signal(s->c, caught);
	if (sink_has_lost_qpush() && caught == 0)
		return EX_IOERR;
	if (s->gone || sink_has_lost_reader()) {
		if (!s->sigpipe_was_ignored)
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
	struct stream s = { .c = c, .o = c->o, .watch = -1,
	    .claim_bytes = sink_limits()->first_claim_bytes };

	writer_init(&s.writer, c);
	s.sigpipe_was_ignored = signals_catch();
	if (c->into == NULL)
		s.watch = watch_reader();
	window_init(&s.window, c);
	while (may_take_more(&s)) {
		if (!print_next_claim(&s) && !await_messages(&s))
			break;
		window_settle(&s.window);
	}
	await_safe_output(&s, 0);
	window_finish(&s.window);
	if (s.watch != -1)
		(void)close(s.watch);
	writer_release(&s.writer);
	return choose_exit_status(&s);
}
