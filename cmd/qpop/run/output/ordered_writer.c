/* ordered_writer: write one job's buffered output to the sink. */

#include "ordered_writer.h"

#include <sys/param.h>

#define BYTES_PER_TURN	(1U << 20)

static enum ordered_progress
ask_permission_to_write(struct ordered_writer *writer,
    const struct spool *output,
    const struct deliveries *messages, enum sink_forecast forecast)
{
	const struct sink_piece piece = { .len = output->len - writer->written,
	    .messages_cnt = deliveries_count_messages(messages),
	    .records_cnt = 1 };
	uint64_t admitted_len;
	enum sink_turn turn;

	sink_set_output_forecast(forecast);
	turn = sink_ask_to_write(&piece, &admitted_len);
	if (turn == SINK_STOP)
		return ORDERED_BROKEN;
	if (turn == SINK_WAIT)
		return ORDERED_BLOCKED;
	writer->admitted += admitted_len;
	return ORDERED_UNFINISHED;
}

static enum ordered_progress
write_chunk(struct ordered_writer *writer, const struct spool *output)
{
	const void *data;
	ssize_t len = spool_read(output, writer->written, &data);
	size_t accepted;

	if (len == -1) {
		sink_undo_partial_record(writer->written);
		return ORDERED_UNREADABLE;
	}
	len = (ssize_t)MIN((uint64_t)len, writer->admitted - writer->written);
	accepted = mux_write(writer->mux, data, (size_t)len);
	writer->written += accepted;
	if (accepted == (size_t)len)
		return ORDERED_UNFINISHED;
	return sink_is_broken() ? ORDERED_BROKEN : ORDERED_BLOCKED;
}

static void
add_to_commit_record(struct into *into, const struct deliveries *messages)
{
	const struct delivery *delivery;

	TAILQ_FOREACH(delivery, messages, link) {
		struct queue_message message = delivery->message;

		for (size_t i = 0; i < delivery->messages_cnt; i++) {
			into_record_message(into, &message);
			message.seq++;
		}
	}
}

static void
submit_written_for_ack(struct ordered_writer *writer,
    struct deliveries *messages)
{
	if (writer->into != NULL)
		add_to_commit_record(writer->into, messages);
	sink_end_messages(deliveries_count_messages(messages));
	while (!TAILQ_EMPTY(messages))
		source_submit_disposition(TAILQ_FIRST(messages), messages);
}

static void
put_back_unwritten_messages(const struct ordered_writer *writer,
    struct deliveries *messages)
{
	sink_undo_partial_record(writer->written);
	while (!TAILQ_EMPTY(messages)) {
		struct delivery *delivery = TAILQ_FIRST(messages);

		delivery->facts.write_failed = true;
		source_decide_disposition(delivery);
		source_submit_disposition(delivery, messages);
	}
}

enum ordered_progress
ordered_writer_write(struct ordered_writer *writer, const struct spool *output,
    struct deliveries *messages, enum sink_forecast forecast)
{
	uint64_t pause_at = writer->written + BYTES_PER_TURN;

	while (writer->written < output->len) {
		enum ordered_progress progress = ORDERED_UNFINISHED;

		if (writer->written == writer->admitted)
			progress = ask_permission_to_write(writer, output,
			    messages, forecast);
		if (writer->written < writer->admitted)
			progress = write_chunk(writer, output);
		if (progress == ORDERED_BROKEN)
			put_back_unwritten_messages(writer, messages);
		if (progress != ORDERED_UNFINISHED ||
		    writer->written >= pause_at)
			return progress;
	}
	writer->written = 0;
	writer->admitted = 0;
	submit_written_for_ack(writer, messages);
	return ORDERED_WRITTEN;
}
