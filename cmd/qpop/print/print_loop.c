/*
 * print_loop: the loop that prints messages.
 *
 * The loop takes a claim, lets writer.c print it, and hands it to
 * unacked_claims.c, which settles it.  A claim holds only as much as the reader
 * reads in a few hundredths of a second, so that a slow reader leaves the other
 * messages to other consumers.
 */

#include <sys/epoll.h>
#include <sys/param.h>

#include <err.h>
#include <signal.h>
#include <unistd.h>

#include "signals.h"
#include "writer.h"
#include "cmd/qpop/predict_more_output.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

/* These bound the bytes of a claim whose size adapts to the reader. */
#define CLAIM_MIN	(4U << 10)
#define CLAIM_MAX	(1U << 20)
/* With -m, a crash would lose the whole claim. */
#define CLAIM_MAX_ONCE	(64U << 10)

#define QUICK_NS	(5 * NUM_NS_PER_MS)
#define SLOW_NS		(50 * NUM_NS_PER_MS)

struct stream {
	struct consumer *consumer;
	const struct options *options;
	struct writer writer;
	struct unacked_claims unacked;
	uint32_t claim_bytes;	/* The size of the next claim. */
	int hangup_fd;		/* It is readable once the reader is gone. */
	bool sigpipe_was_ignored;
	bool reader_has_left;	/* The reader left while the queue was empty. */
};

/*
 * Return a descriptor that becomes readable when our reader leaves.  Return -1
 * if stdout is a file or /dev/null.
 */
static int
open_stdout_hangup_fd(void)
{
	/* epoll always reports hangups and errors. */
	struct epoll_event ev = { 0 };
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
choose_take_limits(const struct stream *stream)
{
	const struct sink_limits *limits = sink_limits();
	uint64_t credit = sink_count_wanted_messages();
	struct queue_take how = {
		.max_messages = MIN(limits->claim_messages, credit),
		.max_bytes = stream->claim_bytes,
		.taker = stream->options->lease_ns > 0 ? QUEUE_LEASE :
		    QUEUE_STREAM,
		.lease_ns = stream->options->lease_ns,
	};

	how.may_give_way = limits->may_give_way && (stream->options->all ||
	    stream->options->follow) && stream->options->wait_ns < 0;
	if (limits->needs_next_output &&
	    unacked_has_keyed_messages(&stream->unacked))
		how.done_below = UINT64_MAX;
	if (stream->options->once)
		how.max_bytes = MIN(how.max_bytes, CLAIM_MAX_ONCE);
	return how;
}

/* Unless the sink has fixed sizes, claim less for a slow reader. */
static void
adapt_claim_size(struct stream *stream, const struct printout *printout,
    int64_t took_ns)
{
	const struct sink_limits *limits = sink_limits();

	if (limits->claim_bytes > 0 && printout->has_keys)
		stream->claim_bytes = limits->keyed_claim_bytes;
	else if (limits->claim_bytes > 0)
		stream->claim_bytes = limits->claim_bytes;
	else if (took_ns < QUICK_NS && stream->claim_bytes < CLAIM_MAX)
		stream->claim_bytes *= 2;
	else if (took_ns > SLOW_NS && stream->claim_bytes > CLAIM_MIN)
		stream->claim_bytes /= 2;
}

/* Returns false if no claim can be taken now. */
static bool
print_next_claim(struct stream *stream)
{
	struct printout *printout = unacked_get_free_printout(&stream->unacked);
	struct queue_take how = choose_take_limits(stream);
	struct mono began;

	if (printout == NULL || how.max_messages == 0 ||
	    !take_messages(stream->consumer, &how, printout->claim))
		return false;
	began = mono_now();
	sink_step();
	writer_print_claim(&stream->writer, printout);
	adapt_claim_size(stream, printout, mono_now().ns - began.ns);
	unacked_add_printout(&stream->unacked, printout);
	return true;
}

/* --- the loop ------------------------------------------------------------- */

/* Take nothing until at most this many claims are not yet safe. */
static void
await_safe_output(struct stream *stream, size_t claims_left)
{
	const struct more_output_facts facts = { .may_take = false };

	while (stream->unacked.pending.cnt > claims_left) {
		signals_forward_to_sink();
		sink_set_output_forecast(more_output_predict(stream->consumer,
		    &facts));
		sink_request_commit();
		unacked_wait_and_settle(&stream->unacked);
	}
}

static bool
may_take_more(const struct stream *stream)
{
	return stream->consumer->taken < stream->options->count &&
	    stream->consumer->status == 0 && !stream->reader_has_left &&
	    signals_count() == 0 && !sink_has_failed();
}

static void
wait_for_queue(struct stream *stream)
{
	stream->reader_has_left = take_await_change(stream->consumer, true,
	    stream->hangup_fd,
	    mono_earlier(stream->unacked.sync_at, sink_deadline(false)));
	if (stream->reader_has_left)
		sink_stop_awaiting_reader();
}

/*
 * Nothing can be taken now.  Wait until that may have changed, or return false.
 * The queue counts as empty before the last confirmation, because after it a
 * ring of queues could bring our own messages back for ever.
 */
static bool
await_messages(struct stream *stream)
{
	struct unacked_claims *unacked = &stream->unacked;
	size_t pending_cnt = unacked->pending.cnt;
	struct more_output_facts facts =
	    { .may_take = unacked_has_room(unacked) };

	if (sink_has_unread_output()) {
		while (sink_has_unread_output() && may_take_more(stream))
			unacked_wait_and_settle(unacked);
		return true;
	}
	/* The next message is about to prove that the reader has come back. */
	if (sink_limits()->needs_next_output &&
	    more_output_predict(stream->consumer, &facts) == SINK_MORE_LATER) {
		wait_for_queue(stream);
		return true;
	}
	if (pending_cnt > 0 &&
	    (stream->options->follow || !unacked_holds_whole_queue(unacked))) {
		await_safe_output(stream, pending_cnt - 1);
		return true;
	}
	await_safe_output(stream, 0);
	if (sink_has_failed() || !take_should_wait(stream->consumer))
		return false;
	wait_for_queue(stream);
	return true;
}

static int
choose_exit_status(struct stream *stream)
{
	int caught = signals_latest();

	if (stream->consumer->status != 0)
		return stream->consumer->status;
	if (sink_error() != 0)
		return sink_error();
	if (caught != 0 && !(caught == SIGTERM && stream->options->follow))
		return take_defer_exit_by_signal(stream->consumer, caught);
	if (sink_has_lost_qpush() && caught == 0)
		return EX_IOERR;
	if (stream->reader_has_left || sink_has_lost_reader()) {
		if (!stream->sigpipe_was_ignored)
			return take_defer_exit_by_signal(stream->consumer,
			    SIGPIPE);
		warnx("stdout: the reader is gone");
		return EX_IOERR;
	}
	if (stream->unacked.was_revoked && caught == 0)
		return EX_SOMEFAILED;
	return caught != 0 ? EX_OK : take_exit_status(stream->consumer);
}

int
print_loop_main(struct consumer *consumer)
{
	struct stream stream = { .consumer = consumer,
	    .options = consumer->options, .hangup_fd = -1,
	    .claim_bytes = sink_limits()->first_claim_bytes };

	writer_init(&stream.writer, consumer);
	stream.sigpipe_was_ignored = signals_catch();
	if (consumer->into == NULL)
		stream.hangup_fd = open_stdout_hangup_fd();
	unacked_init(&stream.unacked, consumer);
	while (may_take_more(&stream)) {
		if (!print_next_claim(&stream) && !await_messages(&stream))
			break;
		unacked_settle_safe_claims(&stream.unacked);
	}
	await_safe_output(&stream, 0);
	unacked_sync_and_release(&stream.unacked);
	if (stream.hangup_fd != -1)
		(void)close(stream.hangup_fd);
	writer_release(&stream.writer);
	return choose_exit_status(&stream);
}
