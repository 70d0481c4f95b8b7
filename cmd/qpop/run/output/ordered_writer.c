/* ordered_writer: see ordered_writer.h. */

#include "ordered_writer.h"

#include <sys/param.h>

#define BYTES_PER_TURN	(1U << 20)

static enum outlet_progress
ask_for_turn(struct outlet *outlet, const struct spool *output,
    const struct deliveries *messages, enum sink_outlook outlook)
{
	const struct sink_piece piece = { .len = output->len - outlet->written,
	    .messages_cnt = deliveries_count(messages), .records_cnt = 1 };
	uint64_t admitted_len;
	enum sink_turn turn;

	sink_expect(outlook);
	turn = sink_admit(&piece, &admitted_len);
	if (turn == SINK_STOP)
		return OUTLET_BROKEN;
	if (turn == SINK_WAIT)
		return OUTLET_BLOCKED;
	outlet->admitted += admitted_len;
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
	return sink_is_broken() ? OUTLET_BROKEN : OUTLET_BLOCKED;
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

		delivery->facts.write_failed = true;
		source_decide_end(delivery);
		source_collect(delivery, messages);
	}
}

enum outlet_progress
outlet_write(struct outlet *outlet, const struct spool *output,
    struct deliveries *messages, enum sink_outlook outlook)
{
	uint64_t pause_at = outlet->written + BYTES_PER_TURN;

	while (outlet->written < output->len) {
		enum outlet_progress progress = OUTLET_UNFINISHED;

		if (outlet->written == outlet->admitted)
			progress = ask_for_turn(outlet, output, messages,
			    outlook);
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
