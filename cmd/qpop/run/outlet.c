/* outlet: see outlet.h. */

#include "outlet.h"

#include <sys/param.h>

#define BYTES_PER_TURN	(1U << 20)

/*
 * Under -u, the last output is safe once it is read, and Python reads that of a
 * whole batch at once.  So its last byte goes alone, and the reader must come
 * back for it.
 */
static bool
must_hold_last_byte(const struct deliveries *messages, uint64_t unwritten_len)
{
	return sink_kind() == SINK_READER && deliveries_count(messages) > 1 &&
	    unwritten_len > 1;
}

/* A job counts as one message, because its output is not split by message. */
static enum outlet_progress
ask_for_turn(struct outlet *outlet, const struct spool *output,
    const struct deliveries *messages, bool is_last)
{
	bool is_last_byte = outlet->written > 0;
	enum sink_turn turn;

	turn = is_last_byte ? sink_begin(0, true) : sink_begin(1, is_last);
	if (turn == SINK_STOP)
		return OUTLET_BROKEN;
	if (turn == SINK_WAIT)
		return OUTLET_BLOCKED;
	outlet->admitted = output->len;
	if (is_last &&
	    must_hold_last_byte(messages, output->len - outlet->written))
		outlet->admitted--;
	return OUTLET_UNFINISHED;
}

static enum outlet_progress
write_chunk(struct outlet *outlet, const struct spool *output)
{
	const void *data;
	ssize_t len = spool_read(output, outlet->written, &data);
	size_t accepted;

	if (len == -1) {
		sink_break_off(outlet->written);
		return OUTLET_UNREADABLE;
	}
	len = (ssize_t)MIN((uint64_t)len, outlet->admitted - outlet->written);
	accepted = relay_write(outlet->relay, data, (size_t)len);
	outlet->written += accepted;
	if (accepted == (size_t)len)
		return OUTLET_UNFINISHED;
	return relay_error(outlet->relay) != 0 ? OUTLET_BROKEN : OUTLET_BLOCKED;
}

static void
add_to_record(struct into *into, const struct deliveries *messages)
{
	const struct delivery *delivery;

	TAILQ_FOREACH(delivery, messages, link) {
		struct queue_message message = delivery->message;

		for (size_t i = 0; i < delivery->messages_cnt; i++) {
			into_add(into, &message);
			message.seq++;
		}
	}
}

static void
collect_written(struct outlet *outlet, struct deliveries *messages)
{
	if (outlet->into != NULL)
		add_to_record(outlet->into, messages);
	sink_end(deliveries_count(messages));
	while (!TAILQ_EMPTY(messages))
		source_collect(TAILQ_FIRST(messages), messages);
}

static void
collect_unwritten(const struct outlet *outlet, struct deliveries *messages)
{
	sink_break_off(outlet->written);
	while (!TAILQ_EMPTY(messages)) {
		struct delivery *delivery = TAILQ_FIRST(messages);

		delivery->end = END_OUTPUT_LOST;
		delivery->fate.kind = QUEUE_BACK;
		source_collect(delivery, messages);
	}
}

enum outlet_progress
outlet_write(struct outlet *outlet, const struct spool *output,
    struct deliveries *messages, bool is_last)
{
	uint64_t pause_at = outlet->written + BYTES_PER_TURN;

	while (outlet->written < output->len) {
		enum outlet_progress progress = OUTLET_UNFINISHED;

		if (outlet->written == outlet->admitted)
			progress = ask_for_turn(outlet, output, messages,
			    is_last);
		if (outlet->written < outlet->admitted)
			progress = write_chunk(outlet, output);
		if (progress == OUTLET_BROKEN)
			collect_unwritten(outlet, messages);
		if (progress != OUTLET_UNFINISHED ||
		    outlet->written >= pause_at)
			return progress;
	}
	outlet->written = 0;
	outlet->admitted = 0;
	collect_written(outlet, messages);
	return OUTLET_WRITTEN;
}
