/* outlet: see outlet.h. */

#include "outlet.h"

#include <sys/param.h>

#include "cmd/qpop/sink/into/into.h"
#include "lib/num.h"

#define BYTES_PER_TURN		(1U << 20)
#define UNCOMMITTED_MAX		1000U
/* No job starts during a commit, so commits get a small share of the time. */
#define COMMIT_GAP_FACTOR	20
#define COMMIT_GAP_MAX_NS	(500 * NUM_NS_PER_MS)

void
outlet_init(struct outlet *outlet, struct relay *relay, struct into *into)
{
	*outlet = (struct outlet){ .relay = relay, .into = into };
	TAILQ_INIT(&outlet->uncommitted);
}

static void
acknowledge_all(struct deliveries *messages)
{
	while (!TAILQ_EMPTY(messages))
		source_collect(TAILQ_FIRST(messages), messages);
}

static void
commit_jobs(struct outlet *outlet)
{
	struct mono began = mono_now();
	int64_t gap_ns;

	if (into_commit(outlet->into) == 0)
		acknowledge_all(&outlet->uncommitted);
	else
		source_return_unseen(&outlet->uncommitted);
	outlet->uncommitted_cnt = 0;
	gap_ns = COMMIT_GAP_FACTOR * (mono_now().ns - began.ns);
	outlet->commit_at = mono_after(MIN(gap_ns, COMMIT_GAP_MAX_NS));
}

static void
await_commit(struct outlet *outlet, struct deliveries *messages)
{
	struct delivery *delivery;

	TAILQ_FOREACH(delivery, messages, link) {
		struct queue_message message = delivery->message;

		for (size_t i = 0; i < delivery->messages_cnt; i++) {
			into_add(outlet->into, &message);
			message.seq++;
		}
		delivery_drop_bytes(delivery);
		outlet->uncommitted_cnt += delivery->messages_cnt;
	}
	TAILQ_CONCAT(&outlet->uncommitted, messages, link);
	if (outlet->uncommitted_cnt >= UNCOMMITTED_MAX)
		outlet_hurry(outlet);
}

void
outlet_skip(struct outlet *outlet, struct delivery *delivery,
    struct deliveries *list)
{
	delivery->fate.kind = QUEUE_ACK;
	delivery_drop_bytes(delivery);
	delivery_move(delivery, list, &outlet->uncommitted);
	outlet->uncommitted_cnt++;
	outlet_hurry(outlet);
}

static enum outlet_progress
write_chunk(struct outlet *outlet, const struct spool *output)
{
	const void *data;
	ssize_t len = spool_read(output, outlet->written, &data);
	size_t accepted = (size_t)len;

	if (len == -1)
		return OUTLET_UNREADABLE;
	if (outlet->into == NULL)
		accepted = relay_write(outlet->relay, data, (size_t)len);
	else if (into_write(outlet->into, data, (size_t)len) == -1)
		return OUTLET_BROKEN;
	outlet->written += accepted;
	if (accepted == (size_t)len)
		return OUTLET_UNFINISHED;
	return relay_error(outlet->relay) != 0 ? OUTLET_BROKEN : OUTLET_BLOCKED;
}

/* qpush may have refused the part that is written; then the gate says so. */
static void
return_through_gate(struct deliveries *messages)
{
	while (!TAILQ_EMPTY(messages)) {
		struct delivery *delivery = TAILQ_FIRST(messages);

		delivery->end = END_OUTPUT_LOST;
		delivery->fate.kind = QUEUE_BACK;
		source_collect(delivery, messages);
	}
}

enum outlet_progress
outlet_write(struct outlet *outlet, const struct spool *output,
    struct deliveries *messages)
{
	uint64_t pause_at = outlet->written + BYTES_PER_TURN;

	/* During a long output, there is no chance for a commit. */
	if (output->len >= BYTES_PER_TURN)
		outlet_step(outlet);
	while (outlet->written < output->len) {
		enum outlet_progress progress = write_chunk(outlet, output);

		if (progress == OUTLET_BROKEN && chain_is_joined())
			return_through_gate(messages);
		if (progress != OUTLET_UNFINISHED ||
		    outlet->written >= pause_at)
			return progress;
	}
	outlet->written = 0;
	if (outlet->into == NULL)
		acknowledge_all(messages);
	else
		await_commit(outlet, messages);
	return OUTLET_WRITTEN;
}

struct mono
outlet_deadline(const struct outlet *outlet)
{
	if (outlet->uncommitted_cnt == 0 || outlet->written > 0)
		return MONO_NEVER;
	return outlet->commit_at;
}

void
outlet_step(struct outlet *outlet)
{
	if (mono_passed(outlet_deadline(outlet)))
		commit_jobs(outlet);
}

void
outlet_hurry(struct outlet *outlet)
{
	if (outlet->uncommitted_cnt > 0)
		outlet->commit_at = mono_now();
}

/* After half a job, into_close() removes all bytes since the last commit. */
void
outlet_finish(struct outlet *outlet)
{
	outlet_hurry(outlet);
	outlet_step(outlet);
	source_return_unseen(&outlet->uncommitted);
	outlet->uncommitted_cnt = 0;
}
