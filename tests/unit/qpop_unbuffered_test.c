/*
 * sink/ack_after_read.c: under -u, output is safe only once its reader has
 * finished it.
 *
 * Standard output is a real pipe, and the test is its reader.
 */

#include <sys/ioctl.h>

#include <signal.h>

#include "tap.h"
#include "cmd/qpop/sink/sink.h"
#include "lib/base/num.h"

/* After a signal, the reader must survive for about twice this time. */
#define QUICK_NS	(100 * NUM_NS_PER_MS)

static int read_fd = -1;

static void
begin_scene(void)
{
	const struct sink_options options = { .follows_reader = true };
	int ends[2];

	if (read_fd != -1)
		(void)close(read_fd);
	if (pipe(ends) == -1 || dup2(ends[1], STDOUT_FILENO) == -1)
		tap_bail("pipe");
	(void)close(ends[1]);
	read_fd = ends[0];
	sink_open(&options);
}

/* Take all that is in the pipe, as Python and Perl do.  Returns the text. */
static const char *
read_all(void)
{
	static char text[256];
	ssize_t len = 0;
	int unread;

	if (ioctl(read_fd, FIONREAD, &unread) == 0 && unread > 0)
		len = read(read_fd, text, sizeof(text) - 1);
	if (len == -1)
		tap_bail("read");
	text[len] = '\0';
	sink_step();
	return text;
}

static void
end_reader(void)
{
	(void)close(read_fd);
	read_fd = -1;
}

/* Offer the output of one job, and write as much as the sink admits. */
static enum sink_turn
offer(const char *text, size_t messages_cnt, enum sink_forecast forecast)
{
	const struct sink_piece piece = { .len = strlen(text),
	    .messages_cnt = messages_cnt, .records_cnt = 1 };
	uint64_t admitted_len;
	enum sink_turn turn;

	sink_set_output_forecast(forecast);
	turn = sink_ask_to_write(&piece, &admitted_len);
	if (turn == SINK_GO)
		(void)sink_write(text, admitted_len);
	return turn;
}

static uint64_t
take_mark(void)
{
	const struct sink_output output = { .len = 0 };

	sink_end_messages(1);
	return sink_mark_output_end(&output);
}

/* Write one message into the empty pipe, and return its mark. */
static uint64_t
print_message(const char *text, enum sink_forecast forecast)
{
	if (offer(text, 1, forecast) != SINK_GO)
		tap_bail("an empty pipe admits no message");
	return take_mark();
}

/* Do what a loop does when it has nothing to write. */
static struct sink_progress
wait_with(enum sink_forecast forecast)
{
	struct sink_progress progress;

	sink_set_output_forecast(forecast);
	sink_request_commit();
	sink_step();
	sink_poll_safe_mark(NULL, &progress);
	return progress;
}

static void
test_proof(void)
{
	uint64_t first, second;

	begin_scene();
	first = print_message("1\n", SINK_MORE_LATER);
	is_uint(wait_with(SINK_NO_MORE).safe, 0, "unread output is not safe");
	is_int(offer("2\n", 1, SINK_MORE_LATER), SINK_WAIT,
	    "the last message waits for an empty pipe");
	is_str(read_all(), "1\n", "the reader gets the first message alone");
	sink_step();
	is_uint(wait_with(SINK_MORE_LATER).safe, 0,
	    "before a retry, a batch or the rate, reading proves nothing");

	second = print_message("2\n", SINK_MORE_LATER);
	is_uint(wait_with(SINK_MORE_LATER).safe, 0,
	    "writing the next message proves nothing");
	(void)read_all();
	is_uint(wait_with(SINK_MORE_LATER).safe, first,
	    "reading the next message proves the first, and no more");
	is_uint(wait_with(SINK_NO_MORE).safe, second,
	    "the last message is safe once it is read");
}

/* A message may arrive in the queue between SINK_NO_MORE and the read. */
static void
test_early_outlook(void)
{
	struct sink_progress progress;

	begin_scene();
	(void)print_message("1\n", SINK_MORE_LATER);
	sink_set_output_forecast(SINK_NO_MORE);
	(void)read_all();
	sink_step();
	sink_poll_safe_mark(NULL, &progress);
	is_uint(progress.safe, 0, "SINK_NO_MORE counts only for an empty pipe");
}

static void
test_batch(void)
{
	uint64_t mark;

	begin_scene();
	(void)offer("1\n2\n3\n", 3, SINK_MORE_LATER);
	is_int(offer("\n", 3, SINK_MORE_READY), SINK_WAIT,
	    "the last byte of a batch waits for the reader");
	is_str(read_all(), "1\n2\n3", "the batch comes without that byte");
	is_int(offer("\n", 3, SINK_MORE_READY), SINK_GO, "then it follows");
	mark = take_mark();
	end_reader();
	ok(wait_with(SINK_NO_MORE).safe < mark && sink_has_lost_reader(),
	    "a reader that dies within the batch has not finished it");

	begin_scene();
	(void)offer("1\n2\n", 2, SINK_MORE_LATER);
	sink_interrupt();
	(void)read_all();
	is_int(offer("\n", 2, SINK_MORE_LATER), SINK_GO,
	    "the last byte of a batch follows even after a signal");
}

static void
test_silent_jobs(void)
{
	struct sink_output silence = { .is_empty = true };
	uint64_t mark;

	begin_scene();
	mark = print_message("1\n", SINK_MORE_LATER);
	is_uint(sink_mark_output_end(&silence), SINK_SAFE_MARK,
	    "a silent job passes unfinished output");
	silence.has_keys = true;
	is_uint(sink_mark_output_end(&silence), mark,
	    "with a key, it stays behind");
}

static void
test_reader_that_leaves(void)
{
	struct sink_progress progress;

	begin_scene();
	(void)print_message("1\n", SINK_MORE_LATER);
	(void)read_all();
	end_reader();
	sink_detect_closed_reader();
	progress = wait_with(SINK_NO_MORE);
	ok(progress.safe == 0 && progress.is_final && sink_is_broken(),
	    "after a job has failed for want of a reader, nothing is safe");

	begin_scene();
	(void)print_message("1\n", SINK_MORE_LATER);
	(void)read_all();
	end_reader();
	(void)offer("2\n", 1, SINK_MORE_LATER);
	progress = wait_with(SINK_NO_MORE);
	ok(progress.safe == 0 && progress.is_final && sink_is_broken(),
	    "a failed write does not make the message before it the last");

	begin_scene();
	(void)print_message("1\n", SINK_MORE_READY);
	ok(sink_needs_one_more_message(), "SINK_MORE_READY is a promise");
	(void)read_all();
	end_reader();
	progress = wait_with(SINK_NO_MORE);
	ok(progress.safe == 0 && progress.is_final,
	    "output that did not go alone is not safe if the reader has left");
}

static uint64_t
interrupt_after_read(void)
{
	uint64_t mark;

	begin_scene();
	mark = print_message("1\n", SINK_MORE_LATER);
	(void)read_all();
	sink_interrupt();
	return mark;
}

static void
test_signal(void)
{
	struct sink_progress progress;
	struct mono limit;
	uint64_t mark;

	/* A stall of the test would give the reader time to survive. */
	do {
		limit = mono_after(QUICK_NS);
		(void)interrupt_after_read();
		(void)wait_with(SINK_NO_MORE);
	} while (mono_passed(limit));
	end_reader();
	progress = wait_with(SINK_NO_MORE);
	ok(progress.safe == 0 && progress.is_final,
	    "a reader that dies just after the signal keeps its message");

	mark = interrupt_after_read();
	for (progress.safe = 0; progress.safe == 0;
	    progress = wait_with(SINK_NO_MORE)) {
		sink_set_output_forecast(SINK_NO_MORE);
		sink_wait();
	}
	is_uint(progress.safe, mark, "a reader that survives it has finished");

	(void)interrupt_after_read();
	sink_stop_awaiting_reader();
	progress = wait_with(SINK_NO_MORE);
	ok(progress.safe == 0 &&
	    progress.is_final, "a second signal ends all proof");
}

int
main(void)
{
	(void)signal(SIGPIPE, SIG_IGN);
	stdout = fdopen(dup(STDOUT_FILENO), "w");
	if (stdout == NULL)
		return 1;
	test_proof();
	test_early_outlook();
	test_batch();
	test_silent_jobs();
	test_reader_that_leaves();
	test_signal();
	return tap_end();
}
