/*
 * reader: a pipe under -u, in which output is safe once its reader has come
 * back for more.
 *
 * Only further output can show that.  So the last message before a pause goes
 * into the pipe alone: reading it proves that all earlier ones are finished.
 * That message itself is safe once it is read, but only if the caller hurries,
 * because nothing can follow it.
 *
 * A signal may be ending the reader too, perhaps in the middle of that message.
 * So after a signal, the reader must also survive for a moment.
 *
 * The kernel has no event for a pipe that becomes empty, so we look often.
 */

#include <sys/param.h>

#include "gauge.h"
#include "inside.h"
#include "lib/num.h"
#include "pace.h"

#define LOOKS_PER_HELPING	32
#define LOOK_GAP_MIN_NS		INT64_C(20000)
#define LOOK_GAP_MAX_NS		(50 * NUM_NS_PER_MS)
#define SURVIVAL_NS		(200 * NUM_NS_PER_MS)

static struct {
	struct gauge gauge;
	struct pace pace;
	struct sink_news news;
	uint64_t helping_cnt;	/* The messages of the current helping. */
	int64_t helping_ns;	/* They have been in the pipe for so long. */
	int64_t last_helping_ns;
	struct mono measured_at;
	struct mono idle_since;	/* All output has been safe since then. */
	struct mono survived_at;
	bool last_went_alone;
	bool is_hurried;
	bool has_emptied;	/* The latest step has found the pipe empty. */
} reader;

static void
begin_following(struct sink *sink)
{
	(void)sink;
	reader.pace = PACE_START;
	reader.last_went_alone = true;
}

static bool
is_behind(const struct sink *sink)
{
	return reader.gauge.read < sink->written;
}

static void
end_helping(void)
{
	if (reader.helping_cnt == 0)
		return;
	pace_record(&reader.pace, reader.helping_cnt, reader.helping_ns);
	reader.last_helping_ns = reader.helping_ns;
	reader.helping_cnt = 0;
	reader.helping_ns = 0;
}

static void
measure_reader(struct sink *sink)
{
	struct mono now = mono_now();

	if (is_behind(sink))
		reader.helping_ns += now.ns - reader.measured_at.ns;
	reader.measured_at = now;
	gauge_measure(&reader.gauge, sink->written);
	reader.news.safe = MAX(reader.news.safe, reader.gauge.finished);
	if (reader.gauge.is_closed && is_behind(sink))
		sink->has_lost_reader = true;
	if (sink->has_lost_reader || sink->has_given_up)
		reader.news.is_final = true;
	if (!is_behind(sink) && reader.helping_cnt >= reader.pace.appetite)
		end_helping();
}

/* --- writing ------------------------------------------------------------- */

/* A reader that was idle has not shown how quick it is. */
static uint64_t
find_appetite(struct sink *sink)
{
	measure_reader(sink);
	if (reader.news.safe == sink->written &&
	    mono_now().ns - reader.idle_since.ns > PACE_HELPING_NS)
		reader.pace = PACE_START;
	if (is_behind(sink) && reader.helping_cnt >= reader.pace.appetite)
		return 0;
	return reader.pace.appetite;
}

static enum sink_turn
choose_turn(const struct sink *sink, size_t messages_cnt, bool is_last)
{
	if (reader.news.is_final)
		return SINK_STOP;
	if (!is_behind(sink))
		return SINK_GO;
	if (sink->is_interrupted && reader.last_went_alone && messages_cnt > 0)
		return SINK_STOP;
	if (is_last || reader.helping_cnt + messages_cnt > reader.pace.appetite)
		return SINK_WAIT;
	return SINK_GO;
}

static enum sink_turn
admit_messages(struct sink *sink, size_t messages_cnt, bool is_last)
{
	enum sink_turn turn;

	if (sink->is_interrupted)
		is_last = true;
	measure_reader(sink);
	turn = choose_turn(sink, messages_cnt, is_last);
	if (turn != SINK_GO)
		return turn;
	if (is_last)
		end_helping();
	reader.helping_cnt += messages_cnt;
	reader.last_went_alone = is_last;
	reader.is_hurried = false;
	return SINK_GO;
}

static bool
needs_last_message(void)
{
	return !reader.last_went_alone && !reader.news.is_final;
}

static uint64_t
mark_output(struct sink *sink, uint64_t len, uint64_t printed_since)
{
	(void)len;
	return sink->written - printed_since;
}

/* --- waiting ------------------------------------------------------------- */

/* The reader has read all output, and no more will follow for now. */
static void
decide_on_last_message(struct sink *sink)
{
	bool is_doubtful = sink->is_interrupted || !reader.last_went_alone;

	if (is_doubtful && reader.gauge.is_closed) {
		sink->has_lost_reader = !sink->is_interrupted;
		reader.news.is_final = true;
	} else if (sink->is_interrupted && !reader.last_went_alone) {
		reader.news.is_final = true;
	} else if (sink->is_interrupted && !mono_passed(reader.survived_at)) {
		return;
	} else {
		reader.news.safe = sink->written;
		reader.idle_since = mono_now();
	}
	reader.is_hurried = false;
}

static void
follow_reader(struct sink *sink)
{
	bool was_behind = is_behind(sink);

	measure_reader(sink);
	reader.has_emptied = was_behind && !is_behind(sink);
	if (reader.is_hurried && !reader.news.is_final)
		decide_on_last_message(sink);
}

static void
report_finished(struct sink *sink, struct chain_link *link,
    struct sink_news *news)
{
	(void)sink;
	(void)link;
	*news = reader.news;
}

/* Messages may arrive until the pipe is empty, so the caller asks again. */
static void
accept_reading_as_proof(struct sink *sink)
{
	reader.is_hurried = !is_behind(sink) &&
	    reader.news.safe < sink->written;
}

static struct mono
find_next_look(const struct sink *sink, bool marks_wait)
{
	int64_t gap_ns = MAX(reader.helping_ns, reader.last_helping_ns);

	if (reader.news.is_final || sink->has_given_up)
		return marks_wait ? mono_now() : MONO_NEVER;
	if (reader.has_emptied ||
	    (marks_wait && reader.news.safe == sink->written))
		return mono_now();
	if (reader.is_hurried)
		return sink->is_interrupted ? reader.survived_at : mono_now();
	if (!is_behind(sink))
		return MONO_NEVER;
	gap_ns = MAX(gap_ns / LOOKS_PER_HELPING, LOOK_GAP_MIN_NS);
	return mono_after(MIN(gap_ns, LOOK_GAP_MAX_NS));
}

static void
await_survival(struct sink *sink)
{
	(void)sink;
	reader.survived_at = mono_after(SURVIVAL_NS);
}

const struct sink_operations reader_operations = {
	.open = begin_following,
	.appetite = find_appetite,
	.begin = admit_messages,
	.needs_last_message = needs_last_message,
	.mark = mark_output,
	.step = follow_reader,
	.look = report_finished,
	.is_behind = is_behind,
	.hurry = accept_reading_as_proof,
	.deadline = find_next_look,
	.interrupt = await_survival,
};
