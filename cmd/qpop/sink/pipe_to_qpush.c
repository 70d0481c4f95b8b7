/*
 * pipe_to_qpush: a pipe to a qpush, in which output is safe once qpush has
 * stored it.  raftctl propose confirms in the same way.
 *
 * chain/ has the protocol.  The protocol's positions begin where qpush began to
 * read, so they are shifted past all marks that were given out before it
 * joined.
 */

#include "inside.h"

static uint64_t joined_at;

static uint64_t
pipe_offset_to_mark(uint64_t position)
{
	if (position > UINT64_MAX - joined_at)
		return UINT64_MAX;
	return joined_at + position;
}

static void
init_qpush_sink(struct sink *sink)
{
	joined_at = sink->written;
	if (sink->is_interrupted)
		chain_limit_wait_after_signal();
}

/* Lost output waits too, because qpush may have refused just that output. */
static uint64_t
get_output_end_mark(struct sink *sink, const struct sink_output *output)
{
	uint64_t position = chain_mark_output_end(output->len,
	    output->printed_since);

	(void)sink;
	if (output->is_unchecked && !output->is_lost)
		position = chain_void_mark_if_ended(position);
	return pipe_offset_to_mark(position);
}

static void
get_confirmed_progress(struct sink *sink, struct chain_link *link,
    struct sink_progress *progress)
{
	struct chain_progress chain_progress;

	(void)sink;
	chain_poll_confirmations(link, &chain_progress);
	progress->safe = pipe_offset_to_mark(chain_progress.safe);
	progress->is_final = chain_progress.is_final;
}

static struct mono
find_next_poll(const struct sink *sink, bool marks_wait)
{
	(void)sink;
	return marks_wait ? mono_after(CHAIN_POLL_NS) : MONO_NEVER;
}

static void
limit_wait_after_signal(struct sink *sink)
{
	(void)sink;
	chain_limit_wait_after_signal();
}

const struct sink_operations qpush_operations = {
	.open = init_qpush_sink,
	.mark_output_end = get_output_end_mark,
	.poll_safe_mark = get_confirmed_progress,
	.deadline = find_next_poll,
	.interrupt = limit_wait_after_signal,
};
