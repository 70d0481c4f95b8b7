/* writer: write the messages of one claim to the sink. */

#include "writer.h"

#include <sys/param.h>

#include <endian.h>
#include <err.h>
#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "signals.h"
#include "lib/base/array.h"
#include "lib/base/exits.h"

/* From this size on, a payload is written without a copy. */
#define DIRECT_MIN	(64U << 10)

void
writer_init(struct writer *writer, struct consumer *consumer)
{
	const struct options *options = consumer->options;
	const char *why;

	*writer = (struct writer){ .consumer = consumer };
	if (format_init(&writer->format, options, consumer->queue, &why) == -1)
		errx(EX_USAGE, "-o %s: %s", options->format, why);
	writer->is_bare = !options->json && options->format == NULL &&
	    options->lease_ns == 0;
}

void
writer_release(struct writer *writer)
{
	format_release(&writer->format);
	buf_release(&writer->out);
}

/* --- writing -------------------------------------------------------------- */

/* Return the index of the last message so far that has any output. */
static size_t
find_last_nonempty_message(const struct printout *printout)
{
	size_t last = printout->cnt - 1;

	if (printout->messages[last].end == UINT64_MAX)
		last--;
	while (printout->messages[last].end ==
	    printout_bytes_of_first(printout, last))
		last--;
	return last;
}

/* After a signal, may another message begin? */
static bool
may_begin_message(void)
{
	signals_forward_to_sink();
	return signals_count() == 0 ||
	    (signals_count() == 1 && sink_needs_one_more_message());
}

/* Wait until the sink admits the next piece.  Returns false to stop. */
static bool
await_permission_to_write(struct writer *writer)
{
	const struct printout *printout = writer->printout;
	size_t first = printout_count_written(printout);
	size_t last = find_last_nonempty_message(printout);

	while (may_begin_message()) {
		bool is_last = first == last || signals_count() > 0;
		size_t end = is_last ? first + 1 : last;
		const struct sink_piece piece = {
			.len = printout_bytes_of_first(printout, end) -
			    printout->written,
			.messages_cnt = end - first,
			.records_cnt = end - first,
		};
		uint64_t admitted_len;
		enum sink_turn turn;

		sink_set_output_forecast(is_last ? SINK_MORE_LATER :
		    SINK_MORE_READY);
		turn = sink_ask_to_write(&piece, &admitted_len);
		if (turn == SINK_GO)
			writer->admitted = printout->written + admitted_len;
		if (turn != SINK_WAIT)
			return turn == SINK_GO;
		sink_wait();
		sink_step();
	}
	return false;
}

/* After a signal, return how many bytes the half-written message lacks. */
static uint64_t
count_bytes_to_finish(const struct printout *printout)
{
	size_t done = printout_count_written(printout);

	if (done == printout->cnt ||
	    printout->written == printout_bytes_of_first(printout, done))
		return 0;
	return printout->messages[done].end - printout->written;
}

/* Return how many of len bytes may be written now; 0 stops the claim. */
static size_t
count_allowed_bytes(struct writer *writer, size_t len)
{
	const struct printout *printout = writer->printout;

	/*
	 * --into has already recorded the buffered messages, so write them all.
	 */
	if (writer->consumer->into != NULL)
		return len;
	if (signals_count() > 1)
		return 0;
	if (signals_count() == 1) {
		writer->admitted = printout->written +
		    count_bytes_to_finish(printout);
	} else if (!sink_limits()->needs_next_output) {
		return len;
	}
	if (printout->written >= writer->admitted &&
	    !await_permission_to_write(writer))
		return 0;
	return MIN(len, writer->admitted - printout->written);
}

/* A write that blocks must not keep the sink from watching its reader. */
static ssize_t
write_interruptibly(const void *data, size_t len)
{
	bool ticks = sink_watches_reader();
	struct pollfd out = { .fd = STDOUT_FILENO, .events = POLLOUT };
	ssize_t n;
	int errnum;

	if (ticks)
		signals_set_periodic_alarm(true);
	n = sink_write(data, len);
	errnum = errno;
	/* Another process may have made the shared descriptor non-blocking. */
	if (n == -1 && errnum == EAGAIN)
		(void)poll(&out, 1, -1);
	if (ticks) {
		signals_set_periodic_alarm(false);
		sink_step();
	}
	errno = errnum;
	return n;
}

/* Returns 0, or -1 with errno; that is EINTR after a signal. */
static int
write_bytes(struct writer *writer, const unsigned char *data, size_t len)
{
	while (len > 0) {
		size_t allowed = count_allowed_bytes(writer, len);
		ssize_t n;

		if (allowed == 0) {
			errno = EINTR;
			return -1;
		}
		n = write_interruptibly(data, allowed);
		if (n == -1 && errno != EINTR && errno != EAGAIN)
			return -1;
		if (n > 0) {
			data += n;
			len -= (size_t)n;
			writer->printout->written += (uint64_t)n;
		}
	}
	return 0;
}

static int
flush_buffer(struct writer *writer)
{
	int rc = write_bytes(writer, writer->out.data, writer->out.len);

	writer->start += writer->out.len;
	writer->out.len = 0;
	return rc;
}

/* --- one message ---------------------------------------------------------- */

/* Make room to note the next message before it is written. */
static int
grow_message_list(struct printout *printout)
{
	if (printout->cnt < printout->cap)
		return 0;
	return array_room(&printout->messages, printout->cnt, &printout->cap,
	    sizeof(*printout->messages));
}

static void
add_to_message_list(struct printout *printout,
    const struct queue_message *message)
{
	/* The end of the message is not known yet. */
	printout->messages[printout->cnt++] = (struct printed){ message->seq,
	    UINT64_MAX };
	if (message->key != NULL)
		printout->has_keys = true;
}

/* Record that the latest message ends unbuffered_len bytes after the buffer. */
static void
record_message_end(struct writer *writer, uint64_t unbuffered_len)
{
	struct printout *printout = writer->printout;

	printout->messages[printout->cnt - 1].end = writer->start +
	    writer->out.len + unbuffered_len;
}

/* Write a large payload without copying it. */
static int
write_payload_unbuffered(struct writer *writer,
    const struct queue_message *message)
{
	const struct frame *frame = &writer->consumer->options->frame;
	uint32_t head;

	if (frame->kind == FRAME_LENGTH) {
		head = htobe32((uint32_t)message->payload_len);
		if (buf_put(&writer->out, &head, sizeof(head)) == -1)
			return -1;
	}
	record_message_end(writer,
	    message->payload_len + (frame->kind == FRAME_DELIM));
	if (flush_buffer(writer) == -1)
		return -1;
	if (write_bytes(writer, message->payload, message->payload_len) == -1)
		return -1;
	writer->start += message->payload_len;
	if (frame->kind == FRAME_DELIM &&
	    buf_put_byte(&writer->out, frame->delim) == -1)
		return -1;
	return 0;
}

static int
put_message(struct writer *writer, const struct queue_message *message)
{
	size_t before = writer->out.len;
	int rc;

	if (writer->is_bare && message->payload_len >= DIRECT_MIN)
		return write_payload_unbuffered(writer, message);
	if (writer->is_bare)
		rc = frame_put(&writer->consumer->options->frame, &writer->out,
		    message->payload, message->payload_len);
	else
		rc = format_append_message(&writer->format, &writer->out,
		    writer->printout->claim, message);
	if (rc == -1) {
		writer->out.len = before;
		return -1;
	}
	record_message_end(writer, 0);
	return writer->out.len > writer->out_max ? flush_buffer(writer) : 0;
}

/* --- a claim -------------------------------------------------------------- */

/* The sink reports its own failures, and the loop sees a signal. */
static void
report_format_failure(struct consumer *consumer)
{
	int errnum = errno;

	if (errnum == EINTR || sink_has_failed())
		return;
	warn("stdout");
	if (consumer->status == 0)
		consumer->status = errnum == EMSGSIZE ? EX_DATAERR : EX_OSERR;
}

/*
 * Format all messages of the claim.  Returns 0 after the last one, -1 if the
 * queue fails or memory runs out, and 1 if formatting or writing stops early.
 */
static int
put_messages(struct writer *writer)
{
	struct printout *printout = writer->printout;
	struct into *into = writer->consumer->into;
	struct queue *queue = writer->consumer->queue;
	struct queue_message message;

	while (grow_message_list(printout) == 0) {
		int got = queue_claim_next(queue, printout->claim, &message);

		if (got != 1)
			return got;
		add_to_message_list(printout, &message);
		if (into != NULL && into_has_message(into, &message)) {
			record_message_end(writer, 0);
			printout->skipped_cnt++;
			continue;
		}
		if (put_message(writer, &message) == -1)
			return 1;
		if (into != NULL)
			into_record_message(into, &message);
	}
	return -1;
}

void
writer_print_claim(struct writer *writer, struct printout *printout)
{
	int rc;

	writer->printout = printout;
	writer->out_max = sink_limits()->write_bytes;
	writer->out.len = 0;
	writer->start = 0;
	writer->admitted = 0;
	rc = put_messages(writer);
	printout->is_whole = rc == 0;
	if (rc == -1)
		take_report_failure(writer->consumer, NULL);
	if (rc == 1)
		report_format_failure(writer->consumer);
	/* Write what came before the message that failed. */
	(void)flush_buffer(writer);
	if (printout_half_written_bytes(printout) > 0)
		sink_undo_partial_record(printout_half_written_bytes(printout));
	sink_end_messages(printout->cnt);
}
