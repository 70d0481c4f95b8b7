/* stall_warning: warn when one retry holds up all output of -k. */

#include "stall_warning.h"

#include "cmd/qpop/missing_results.h"

static bool
may_be_retried_for_ever(const struct delivery *failed)
{
	return failed->end.disposition == QUEUE_RETRY_UNCOUNTED ||
	    source_read_limits(failed->source).tries == 0;
}

void
stall_warn_if_overdue(struct stall *stall, const struct delivery *waiting)
{
	const struct source *source = waiting->source;

	if (waiting->end.reason == END_UNSEEN)
		return;
	if (stall->has_begun && stall->seq == waiting->message.seq) {
		if (!mono_passed(stall->report_at))
			return;
		missing_report_stall(source->consumer, stall->seq,
		    source->in_hand + source->pending_messages_cnt,
		    may_be_retried_for_ever(waiting));
	}
	*stall = (struct stall){ .has_begun = true, .seq = waiting->message.seq,
	    .report_at = mono_after(MISSING_STALL_NS) };
}

void
stall_reset_timer(struct stall *stall)
{
	stall->has_begun = false;
}
