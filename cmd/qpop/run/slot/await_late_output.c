/*
 * await_late_output: after a command has exited, wait for late output or a
 * hangup.
 */

#include "inside.h"

#include "lib/base/num.h"

/*
 * A daemon never closes the pipe, so the wait has limits; see qpop-output(7).
 */
#define LINGER_NS	(3 * NUM_NS_PER_S)
#define LATE_BYTES_MAX	(UINT64_C(16) << 20)

/* A command that reads the terminal ends before the shell sends SIGHUP. */
static bool
expects_sighup(const struct slot *slot)
{
	return slot->terminal_signal == 0 && job_has_lost_terminal(slot->job) &&
	    !job_ignored_signal(slot->job, SIGHUP);
}

static bool
expects_output_or_hangup(const struct slot *slot)
{
	if (slot->cause != END_BY_ITSELF)
		return false;
	if (expects_sighup(slot))
		return true;
	return output_has_writer(&slot->output);
}

/* A filter such as tee(1) cannot finish while our reader holds it up. */
static bool
is_late_output_backed_up(const struct slot *slot)
{
	const struct mux_channel *channel = slot->output.channel;
	uint64_t len = mux_count_bytes_read(channel) - slot->read_at_exit;

	return len < LATE_BYTES_MAX && mux_is_backed_up(channel);
}

bool
slot_awaits_late_output(struct slot *slot)
{
	/* The successor of a worker that has retired must start at once. */
	if (slot->worker != NULL && slot->state == SLOT_RUNNING)
		return false;
	if (!expects_output_or_hangup(slot))
		return false;
	if (slot->state != SLOT_LINGERING) {
		slot->state = SLOT_LINGERING;
		slot->time_limit = mono_after(LINGER_NS);
		slot->read_at_exit = mux_count_bytes_read(slot->output.channel);
	}
	if (is_late_output_backed_up(slot))
		slot->time_limit = mono_after(LINGER_NS);
	return !mono_passed(slot->time_limit);
}

/* Reading the end of the pipe may have removed the event for it. */
struct mono
slot_late_output_deadline(const struct slot *slot)
{
	return expects_output_or_hangup(slot) ? slot->time_limit : mono_now();
}

bool
slot_can_be_replaced(const struct slot *slot)
{
	struct job_end end;

	if (slot->state != SLOT_LINGERING || slot->worker != NULL)
		return false;
	end = slot_decide_process_end(slot);
	return job_end_find_stop_status(&end) == 0 && !expects_sighup(slot);
}
