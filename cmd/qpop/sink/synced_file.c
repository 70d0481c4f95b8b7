/*
 * synced_file: a regular file, in which output is safe after a commit.
 *
 * For standard output a commit is a sync.  For --into it also replaces the
 * record, and so it must not happen in the middle of a message.  A commit makes
 * all output safe that has ended, or none of it.
 */

#include <sys/param.h>

#include <err.h>
#include <errno.h>
#include <unistd.h>

#include "inside.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"

/* After a crash, --into runs at most about this many jobs again. */
#define INTO_UNCOMMITTED_MAX	1000U
/* No job starts during a commit, so commits get a small share of the time. */
#define COMMIT_GAP_FACTOR	20
#define COMMIT_GAP_MAX_NS	(500 * NUM_NS_PER_MS)

static struct {
	/*
	 * Each sink_end_messages() raises this mark, even if there was no
	 * output.
	 */
	uint64_t ended;
	uint64_t ends_cnt;
	uint64_t safe;
	uint64_t synced_len;
	size_t uncommitted_cnt;
	struct mono commit_at;
	bool has_failed;
} file;

/* EINVAL comes from files that have no disk, as in /proc. */
static int
sync_stdout(struct sink *sink)
{
	if (sink->written == file.synced_len)
		return 0;
	if (fdatasync(STDOUT_FILENO) == -1 && errno != EINVAL) {
		warn("stdout");
		sink->status = EX_IOERR;
		return -1;
	}
	file.synced_len = sink->written;
	return 0;
}

static int
commit_file(struct sink *sink)
{
	if (sink->kind == SINK_FILE)
		return sync_stdout(sink);
	if (into_commit(sink->options.into) == 0)
		return 0;
	sink->status = into_error(sink->options.into);
	return -1;
}

static bool
must_await_message_end(const struct sink *sink)
{
	return sink->kind == SINK_INTO && sink->is_in_message;
}

/* If no commit is possible, into_close() removes the uncommitted bytes. */
static bool
can_never_commit(const struct sink *sink)
{
	return file.has_failed ||
	    (must_await_message_end(sink) && sink->has_abandoned_record);
}

static struct mono
find_commit_time(const struct sink *sink, bool marks_wait)
{
	/* No commit is to come, so waiting marks can be settled at once. */
	if (can_never_commit(sink) || file.safe == file.ended)
		return marks_wait ? mono_now() : MONO_NEVER;
	if (must_await_message_end(sink))
		return MONO_NEVER;
	return file.commit_at;
}

static void
commit_if_due(struct sink *sink)
{
	struct mono began = mono_now();
	int64_t gap_ns;

	if (find_commit_time(sink, false).ns > began.ns)
		return;
	if (commit_file(sink) == -1) {
		file.has_failed = true;
		return;
	}
	file.safe = file.ended;
	file.uncommitted_cnt = 0;
	gap_ns = COMMIT_GAP_FACTOR * (mono_now().ns - began.ns);
	if (sink->options.shares_syncs)
		file.commit_at = mono_after(MIN(gap_ns, COMMIT_GAP_MAX_NS));
}

/* Commit between two outputs, or a series of long ones would allow none. */
static enum sink_turn
commit_before_output(struct sink *sink, const struct sink_piece *piece,
    uint64_t *admitted_len)
{
	commit_if_due(sink);
	*admitted_len = piece->len;
	return SINK_GO;
}

static void
make_commit_due(struct sink *sink)
{
	(void)sink;
	if (file.safe < file.ended)
		file.commit_at = mono_now();
}

static void
count_ended_output(struct sink *sink, size_t messages_cnt)
{
	file.ends_cnt++;
	file.ended = sink->written + file.ends_cnt;
	file.uncommitted_cnt += messages_cnt;
	if (sink->kind == SINK_INTO &&
	    file.uncommitted_cnt >= INTO_UNCOMMITTED_MAX)
		make_commit_due(sink);
}

static uint64_t
get_output_end_mark(struct sink *sink, const struct sink_output *output)
{
	(void)sink;
	return output->is_lost ? SINK_SAFE_MARK : file.ended;
}

static void
get_committed_progress(struct sink *sink, struct chain_link *link,
    struct sink_progress *progress)
{
	(void)link;
	progress->safe = file.safe;
	progress->is_final = can_never_commit(sink);
}

const struct sink_operations file_operations = {
	.ask_to_write = commit_before_output,
	.end_messages = count_ended_output,
	.mark_output_end = get_output_end_mark,
	.step = commit_if_due,
	.poll_safe_mark = get_committed_progress,
	.request_commit = make_commit_due,
	.deadline = find_commit_time,
};
