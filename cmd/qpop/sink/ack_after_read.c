/*
 * ack_after_read: a pipe under -u, in which output is safe once its reader has
 * come back for more.
 *
 * Only further output can show that.  So the last message before a pause goes
 * into the pipe alone: reading it proves that all earlier ones are finished.
 * That message itself is safe once it is read, but only after SINK_NO_MORE,
 * because then nothing can follow it.
 *
 * Python reads the output of a whole batch at once.  So if the last record is
 * the output of several messages, its last byte goes alone, and the reader must
 * come back for it.
 *
 * A signal may be ending the reader too, perhaps in the middle of that message.
 * So after a signal, the reader must also survive for a moment.
 *
 * The kernel has no event for a pipe that becomes empty, so we poll.
 */

#include <sys/param.h>

#include <assert.h>

#include "chunk_size.h"
#include "inside.h"
#include "read_position.h"
#include "lib/base/num.h"

#define POLLS_PER_CHUNK	32
#define POLL_GAP_MIN_NS		INT64_C(20000)
#define POLL_GAP_MAX_NS		(50 * NUM_NS_PER_MS)
#define SURVIVAL_NS		(200 * NUM_NS_PER_MS)

struct reader {
	struct read_position position;
	struct chunk_size chunk_size;
	struct sink_progress progress;
	uint64_t chunk_cnt;	/* The messages of the current chunk. */
	/* The time that the chunk has been in the pipe. */
	int64_t chunk_ns;
	int64_t last_chunk_ns;
	struct mono measured_at;
	struct mono idle_since;	/* All output has been safe since then. */
	struct mono survived_at;
	enum sink_forecast forecast;
	bool last_went_alone;
	bool holds_last_byte;
	bool has_read_last;	/* The pipe was empty before SINK_NO_MORE. */
	bool has_emptied;	/* The latest step has found the pipe empty. */
};

static struct reader reader;

static void
init_reader_tracking(struct sink *sink)
{
	(void)sink;
	reader = (struct reader){ .chunk_size = CHUNK_SIZE_START,
	    .last_went_alone = true };
}

static bool
has_unread_output(const struct sink *sink)
{
	return reader.position.read < sink->written;
}

static void
end_chunk_and_adapt_size(void)
{
	if (reader.chunk_cnt == 0)
		return;
	chunk_size_adapt(&reader.chunk_size, reader.chunk_cnt, reader.chunk_ns);
	reader.last_chunk_ns = reader.chunk_ns;
	reader.chunk_cnt = 0;
	reader.chunk_ns = 0;
}

static void
update_reader_progress(struct sink *sink)
{
	struct mono now = mono_now();

	if (has_unread_output(sink))
		reader.chunk_ns += now.ns - reader.measured_at.ns;
	reader.measured_at = now;
	read_position_measure(&reader.position, sink->written);
	reader.progress.safe = MAX(reader.progress.safe,
	    reader.position.finished);
	if (reader.position.is_closed && has_unread_output(sink))
		sink->has_lost_reader = true;
	if (sink->has_lost_reader || sink->is_broken || sink->has_given_up)
		reader.progress.is_final = true;
	assert(reader.progress.safe <= sink->written);
	if (!has_unread_output(sink) &&
	    reader.chunk_cnt >= reader.chunk_size.credit)
		end_chunk_and_adapt_size();
}

/* --- writing -------------------------------------------------------------- */

/* A reader that was idle has not shown how quick it is. */
static uint64_t
count_wanted_messages(struct sink *sink)
{
	update_reader_progress(sink);
	if (reader.progress.safe == sink->written &&
	    mono_now().ns - reader.idle_since.ns > CHUNK_TARGET_NS)
		reader.chunk_size = CHUNK_SIZE_START;
	if (has_unread_output(sink) &&
	    reader.chunk_cnt >= reader.chunk_size.credit)
		return 0;
	return reader.chunk_size.credit;
}

/*
 * Messages may arrive until the pipe is empty, so SINK_NO_MORE counts only if
 * it is stated after that.
 */
static void
record_forecast(struct sink *sink, enum sink_forecast forecast)
{
	reader.forecast = forecast;
	reader.has_read_last = forecast == SINK_NO_MORE &&
	    !has_unread_output(sink) && reader.progress.safe < sink->written;
}

static enum sink_turn
choose_write_wait_or_stop(const struct sink *sink, size_t records_cnt,
    bool is_last)
{
	if (reader.progress.is_final)
		return SINK_STOP;
	if (!has_unread_output(sink))
		return SINK_GO;
	if (sink->is_interrupted && reader.last_went_alone && records_cnt > 0)
		return SINK_STOP;
	if (is_last ||
	    reader.chunk_cnt + records_cnt > reader.chunk_size.credit)
		return SINK_WAIT;
	return SINK_GO;
}

static enum sink_turn
grant_write_if_reader_ready(struct sink *sink, const struct sink_piece *piece,
    uint64_t *admitted_len)
{
	bool is_held_byte = reader.holds_last_byte && piece->len == 1;
	size_t records_cnt = is_held_byte ? 0 : piece->records_cnt;
	bool is_last = reader.forecast != SINK_MORE_READY || is_held_byte ||
	    sink->is_interrupted;
	enum sink_turn turn;

	assert(!is_last || piece->records_cnt == 1);
	update_reader_progress(sink);
	turn = choose_write_wait_or_stop(sink, records_cnt, is_last);
	if (turn != SINK_GO)
		return turn;
	if (is_last)
		end_chunk_and_adapt_size();
	reader.chunk_cnt += records_cnt;
	reader.last_went_alone = is_last;
	reader.has_read_last = false;
	reader.holds_last_byte = is_last && piece->messages_cnt > 1 &&
	    piece->len > 1;
	if (reader.holds_last_byte)
		*admitted_len = piece->len - 1;
	return SINK_GO;
}

static bool
needs_one_more_message(void)
{
	return !reader.last_went_alone && !reader.progress.is_final;
}

/*
 * Jobs without output would pile up after the last output, until that had to be
 * acknowledged without proof.  So they are safe at once, unless keys require
 * them to stay in order.
 */
static uint64_t
get_output_end_mark(struct sink *sink, const struct sink_output *output)
{
	if (output->is_lost || (output->is_empty && !output->has_keys))
		return SINK_SAFE_MARK;
	return sink->written - output->printed_since;
}

/* --- waiting -------------------------------------------------------------- */

/* The reader has read all output, and no more will follow for now. */
static void
decide_if_last_message_is_safe(struct sink *sink)
{
	bool is_doubtful = sink->is_interrupted || !reader.last_went_alone;

	if (is_doubtful && reader.position.is_closed) {
		sink->has_lost_reader = !sink->is_interrupted;
		reader.progress.is_final = true;
	} else if (sink->is_interrupted && !reader.last_went_alone) {
		reader.progress.is_final = true;
	} else if (sink->is_interrupted && !mono_passed(reader.survived_at)) {
		return;
	} else {
		reader.progress.safe = sink->written;
		reader.idle_since = mono_now();
	}
	reader.has_read_last = false;
}

static void
poll_reader_progress(struct sink *sink)
{
	bool was_behind = has_unread_output(sink);

	update_reader_progress(sink);
	reader.has_emptied = was_behind && !has_unread_output(sink);
	if (reader.has_read_last && !reader.progress.is_final)
		decide_if_last_message_is_safe(sink);
}

static void
get_reader_progress(struct sink *sink, struct chain_link *link,
    struct sink_progress *progress)
{
	(void)sink;
	(void)link;
	*progress = reader.progress;
}

static struct mono
find_next_poll(const struct sink *sink, bool marks_wait)
{
	int64_t gap_ns = MAX(reader.chunk_ns, reader.last_chunk_ns);

	if (reader.progress.is_final || sink->is_broken || sink->has_given_up)
		return marks_wait ? mono_now() : MONO_NEVER;
	if (reader.has_emptied ||
	    (marks_wait && reader.progress.safe == sink->written))
		return mono_now();
	if (reader.has_read_last)
		return sink->is_interrupted ? reader.survived_at : mono_now();
	if (!has_unread_output(sink))
		return MONO_NEVER;
	gap_ns = MAX(gap_ns / POLLS_PER_CHUNK, POLL_GAP_MIN_NS);
	return mono_after(MIN(gap_ns, POLL_GAP_MAX_NS));
}

static void
start_signal_grace_period(struct sink *sink)
{
	(void)sink;
	reader.survived_at = mono_after(SURVIVAL_NS);
}

const struct sink_operations unbuffered_operations = {
	.open = init_reader_tracking,
	.count_wanted_messages = count_wanted_messages,
	.set_output_forecast = record_forecast,
	.ask_to_write = grant_write_if_reader_ready,
	.needs_one_more_message = needs_one_more_message,
	.mark_output_end = get_output_end_mark,
	.step = poll_reader_progress,
	.poll_safe_mark = get_reader_progress,
	.has_unread_output = has_unread_output,
	.deadline = find_next_poll,
	.interrupt = start_signal_grace_period,
};
