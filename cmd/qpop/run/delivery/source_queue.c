/* source_queue: take messages for commands from one queue, and settle them. */

#include "source_queue.h"

#include <sys/param.h>

#include <assert.h>
#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/qcli/msgjson.h"
#include "lib/queue/admin.h"

#define PENDING_TAKES_MAX	1024U
#define PENDING_MESSAGES_MAX	32768U
#define SYNC_DELAY_NS	NUM_NS_PER_S
/* Workers are faster than the disk, and each sync competes for the journal. */
#define WORKER_SYNC_GAP_NS	(20 * NUM_NS_PER_MS)

/* The messages of one take. */
struct batch {
	struct queue_claim *claim;
	size_t messages_cnt;	/* The batch is freed with the last of them. */
	size_t pending_cnt;	/* Its deliveries that wait for safe output. */
	bool has_damaged;	/* Damaged messages were skipped. */
};

/*
 * The collected dispositions, in the form that queue_settle_and_take() needs.
 */
struct settling {
	struct delivery **deliveries;
	size_t deliveries_cnt;
	/* There is one for each message. */
	struct queue_disposition *dispositions;
	size_t dispositions_cnt;
	struct queue_settlement *settlements;	/* One for each batch. */
	size_t settlements_cnt;
};

static void *
allocate_zeroed(size_t cnt, size_t size)
{
	void *memory = calloc(cnt, size);

	if (memory == NULL)
		err(EX_OSERR, NULL);
	return memory;
}

/* --- the end of a try ----------------------------------------------------- */

void
source_decide_disposition(struct delivery *delivery)
{
	delivery->end = job_end_decide(&delivery->facts,
	    &delivery->source->consumer->options->policy);
}

void
source_reset_try(struct delivery *delivery)
{
	delivery->facts = (struct job_facts){ .process.cause = END_UNSEEN };
	delivery->due_ns = 0;
	source_decide_disposition(delivery);
}

const char *
source_name_failure(const struct delivery *delivery)
{
	if (delivery->reason[0] != '\0')
		return delivery->reason;
	return job_end_name_failure(&delivery->end);
}

/* --- waiting for safe output ---------------------------------------------- */

static uint64_t
get_sink_mark(struct delivery *delivery)
{
	struct sink_output *printed = &delivery->printed;

	printed->is_lost = delivery->end.disposition != QUEUE_ACK;
	if (printed->is_lost && delivery->end.reason != END_OUTPUT_LOST)
		return SINK_SAFE_MARK;
	printed->is_unchecked =
	    !delivery->source->consumer->options->keep_order;
	return sink_mark_output_end(printed);
}

static void
defer_ack_until_output_safe(struct delivery *delivery, struct deliveries *list,
    uint64_t mark)
{
	struct source *source = delivery->source;

	delivery_drop_bytes(delivery);
	if (delivery->batch->pending_cnt++ == 0)
		source->pending_takes_cnt++;
	source->pending_messages_cnt += delivery->messages_cnt;
	TAILQ_REMOVE(list, delivery, link);
	pending_add(&source->pending, &delivery->pending, delivery, mark);
}

/* Collect a job, whose output is safe only as a whole; see pending_settler. */
static uint64_t
release_deferred_ack(void *arg, void *work, uint64_t unsafe_len)
{
	struct delivery *delivery = work;
	struct source *source = arg;

	if (--delivery->batch->pending_cnt == 0)
		source->pending_takes_cnt--;
	source->pending_messages_cnt -= delivery->messages_cnt;
	TAILQ_INSERT_TAIL(&source->decided, delivery, link);
	if (unsafe_len == 0)
		return PENDING_NO_RETURN;
	delivery->facts.output_is_unsafe = true;
	source_decide_disposition(delivery);
	return delivery->message.seq;
}

bool
source_has_too_many_pending(const struct source *source)
{
	size_t takes_max = PENDING_TAKES_MAX;

	if (!source->consumer->options->worker)
		takes_max = MIN(takes_max, sink_limits()->pending_commands);
	return source->pending_takes_cnt >= takes_max ||
	    source->pending_messages_cnt >= PENDING_MESSAGES_MAX;
}

/* --- a source ------------------------------------------------------------- */

void
source_init(struct source *source, struct consumer *consumer)
{
	const char *path = NULL;
	int64_t gap_ns = 0;

	*source = (struct source){ .consumer = consumer,
	    .sync_at = MONO_NEVER };
	TAILQ_INIT(&source->decided);
	pending_init(&source->pending, release_deferred_ack, source);
	pending_set_queue(&source->pending, consumer->queue,
	    consumer->options->path);
	source->pending.link.has_batches = consumer->options->batch > 1;
	if (queue_needs_sync(consumer->queue))
		path = consumer->options->path;
	if (consumer->options->worker)
		gap_ns = WORKER_SYNC_GAP_NS;
	source->sync_thread = sync_thread_start(path, gap_ns);
	if (source->sync_thread == NULL)
		err(EX_OSERR, NULL);
}

void
source_sync_at_exit(struct source *source)
{
	struct consumer *consumer = source->consumer;

	sync_thread_stop(source->sync_thread);
	if (consumer->taken == 0 && queue_needs_sync(consumer->queue))
		return;
	if (queue_sync(consumer->queue) == 0)
		return;
	if (queue_needs_sync(consumer->queue))
		take_report_failure(consumer,
		    "cannot sync the queue, so finished "
		    "messages may come again after a crash");
	else
		take_report_failure(consumer, TAKE_UNSETTLED);
}

void
source_release(struct source *source)
{
	pending_release(&source->pending);
	tally_release(&source->tally);
	buf_release(&source->dispositions);
	json_release(&source->json);
}

struct queue_limits
source_read_limits(const struct source *source)
{
	const struct options *options = source->consumer->options;
	struct queue_limits limits;

	queue_limits(source->consumer->queue, &limits);
	if (options->has_tries)
		limits.tries = options->tries;
	if (options->has_backoff)
		limits.backoff_ns = options->backoff_ns;
	return limits;
}

void
source_warn_of_message(const struct source *source, uint64_t seq,
    const char *format, ...)
{
	const struct options *options = source->consumer->options;
	char text[160];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	if (options->first_cnt > 0)
		warnx("%s: message %" PRIu64 ": %s", options->path, seq, text);
	else
		warnx("message %" PRIu64 ": %s", seq, text);
}

static int
frame_payloads(const struct delivery *delivery, const struct frame *frame,
    struct buf *out)
{
	struct payload_cursor payload = { 0 };

	while (delivery_next_payload(delivery, &payload))
		if (frame_put(frame, out, payload.data, payload.len) == -1)
			return -1;
	return 0;
}

int
source_format_record(const struct delivery *delivery, struct buf *out)
{
	struct source *source = delivery->source;
	const struct options *options = source->consumer->options;
	const struct queue_message *message = &delivery->message;

	if (!options->json)
		return frame_payloads(delivery, &options->frame, out);
	msgjson_start(&source->json, source->consumer->queue, message);
	if (options->first_cnt > 0)
		json_add_text(&source->json, "queue", options->path);
	if (options->tagged)
		json_add_uint(&source->json, "tag", delivery->sent.tag);
	/* A command that gets one message gets it as a line. */
	if (options->batch == 1 && !options->worker)
		return msgjson_finish(&source->json, &FRAME_LINES, out);
	return msgjson_finish(&source->json, &options->frame, out);
}

/* --- batches -------------------------------------------------------------- */

const struct queue_claim *
source_claim_of(const struct delivery *delivery)
{
	return delivery->batch->claim;
}

bool
source_is_revoked(const struct delivery *delivery)
{
	const struct consumer *consumer = delivery->source->consumer;
	struct queue_hold hold;

	for (size_t i = 0; i < delivery->messages_cnt; i++)
		if (queue_get_hold_info(consumer->queue,
		    consumer->options->group,
		    delivery->message.seq + i, &hold) == 1 && hold.fenced)
			return true;
	return false;
}

bool
source_any_revoked(const struct deliveries *list)
{
	const struct delivery *delivery;

	TAILQ_FOREACH(delivery, list, link)
		if (source_is_revoked(delivery))
			return true;
	return false;
}

static void
report_unsafe_hold(struct delivery *delivery, enum queue_hold_safety safety)
{
	bool strict = delivery->source->consumer->options->strict_hold;

	if (delivery->warned_of_hold || (!strict && safety != QUEUE_HOLD_LOST))
		return;
	delivery->warned_of_hold = true;
	source_warn_of_message(delivery->source, delivery->message.seq,
	    "the hold on the server could not be renewed; %s", strict ?
	    "stopping its command" : "it may run twice (see --strict-hold)");
}

enum queue_hold_safety
source_find_weakest_hold(const struct deliveries *list)
{
	enum queue_hold_safety weakest = QUEUE_HOLD_SAFE, safety;
	struct delivery *delivery;

	TAILQ_FOREACH(delivery, list, link) {
		safety = queue_hold_safety(delivery->source->consumer->queue,
		    delivery->batch->claim, delivery->message.seq);
		if (safety != QUEUE_HOLD_SAFE)
			report_unsafe_hold(delivery, safety);
		if (safety > weakest)
			weakest = safety;
	}
	return weakest;
}

/* Acknowledge the unsettled messages below end, and put the others back. */
static void
settle_rest_of_batch(struct source *source, struct batch *batch, uint64_t end)
{
	if (queue_settle(source->consumer->queue, batch->claim, end) == -1 &&
	    errno != ESTALE)
		take_report_failure(source->consumer, NULL);
	batch->has_damaged = false;
}

static void
close_batch(struct source *source, struct batch *batch)
{
	/*
	 * No command may ever get a damaged message, so it is finished here.
	 * After a failure, good messages may be unsettled, too.
	 */
	if (batch->has_damaged && source->consumer->status == 0)
		settle_rest_of_batch(source, batch, UINT64_MAX);
	queue_claim_close(batch->claim);
	free(batch);
}

static void
discard_delivery(struct delivery *delivery)
{
	delivery->batch->messages_cnt -= delivery->messages_cnt;
	if (delivery->batch->messages_cnt == 0)
		close_batch(delivery->source, delivery->batch);
	delivery_free(delivery);
}

/* Put the batch back.  The list must hold all its deliveries. */
static void
return_whole_batch(struct source *source, struct batch *batch,
    struct deliveries *list)
{
	struct delivery *delivery, *next = NULL;

	settle_rest_of_batch(source, batch, 0);
	source->in_hand -= batch->messages_cnt;
	TAILQ_FOREACH_SAFE(delivery, list, link, next)
		delivery_free(delivery);
	TAILQ_INIT(list);
	close_batch(source, batch);
}

/* --- settling ------------------------------------------------------------- */

void
source_submit_disposition(struct delivery *delivery, struct deliveries *list)
{
	uint64_t mark = get_sink_mark(delivery);

	delivery->source->in_hand -= delivery->messages_cnt;
	buf_release(&delivery->bundled);
	if (mark != SINK_SAFE_MARK)
		defer_ack_until_output_safe(delivery, list, mark);
	else
		delivery_move_to_list(delivery, list,
		    &delivery->source->decided);
}

static void
put_back_unstarted(struct delivery *delivery, struct deliveries *list)
{
	source_reset_try(delivery);
	source_submit_disposition(delivery, list);
}

void
source_put_back_unstarted(struct deliveries *list)
{
	const struct delivery *first = TAILQ_FIRST(list);

	/* Only a whole claim can be put back under -m; a slot has just one. */
	if (first != NULL && first->source->consumer->options->once)
		return_whole_batch(first->source, first->batch, list);
	while (!TAILQ_EMPTY(list))
		put_back_unstarted(TAILQ_FIRST(list), list);
}

static int
compare_by_batch_and_seq(const void *a, const void *b)
{
	const struct delivery *x = *(struct delivery *const *)a;
	const struct delivery *y = *(struct delivery *const *)b;

	if (x->batch != y->batch)
		return (uintptr_t)x->batch < (uintptr_t)y->batch ? -1 : 1;
	return (x->message.seq > y->message.seq) -
	    (x->message.seq < y->message.seq);
}

static bool
is_one_ordered_batch(struct delivery *const *deliveries, size_t cnt)
{
	for (size_t i = 1; i < cnt; i++)
		if (deliveries[i]->batch != deliveries[0]->batch ||
		    deliveries[i]->message.seq < deliveries[i - 1]->message.seq)
			return false;
	return true;
}

static void
add_dispositions(struct settling *settling, const struct delivery *delivery)
{
	struct queue_disposition disposition = { .seq = delivery->message.seq,
	    .kind = delivery->end.disposition, .status = delivery->end.status,
	    .due_ns = delivery->due_ns, .output = delivery->output,
	    .output_len = delivery->output_len };

	if (disposition.kind == QUEUE_ACK) {
		assert(delivery->end.succeeded || delivery->facts.is_appended ||
		    delivery->source->consumer->options->once);
		assert(sink_is_safe(delivery->pending.mark));
	}
	if (disposition.kind == QUEUE_DIE)
		disposition.reason = source_name_failure(delivery);
	for (size_t i = 0; i < delivery->messages_cnt; i++) {
		settling->dispositions[settling->dispositions_cnt++] =
		    disposition;
		disposition.seq++;
	}
}

static void
build_settlements(struct source *source, struct settling *settling)
{
	struct queue_settlement *last = NULL;
	struct delivery *delivery;
	size_t cnt = 0;

	*settling = (struct settling){ .deliveries_cnt = 0 };
	TAILQ_FOREACH(delivery, &source->decided, link)
		cnt++;
	if (cnt == 0)
		return;
	settling->deliveries = allocate_zeroed(cnt, sizeof(struct delivery *));
	if (buf_reserve(&source->dispositions,
	    deliveries_count_messages(&source->decided) *
	    sizeof(*settling->dispositions)) == -1)
		err(EX_OSERR, NULL);
	settling->dispositions = (void *)source->dispositions.data;
	settling->settlements = allocate_zeroed(cnt, sizeof(*last));
	TAILQ_FOREACH(delivery, &source->decided, link)
		settling->deliveries[settling->deliveries_cnt++] = delivery;
	assert(settling->deliveries_cnt == cnt);
	TAILQ_INIT(&source->decided);
	if (!is_one_ordered_batch(settling->deliveries, cnt))
		qsort(settling->deliveries, cnt, sizeof(struct delivery *),
		    compare_by_batch_and_seq);
	for (size_t i = 0; i < cnt; i++) {
		delivery = settling->deliveries[i];
		if (last == NULL || last->claim != delivery->batch->claim) {
			size_t index = settling->settlements_cnt++;

			last = &settling->settlements[index];
			last->claim = delivery->batch->claim;
			last->dispositions =
			    &settling->dispositions[settling->dispositions_cnt];
		}
		last->dispositions_cnt += delivery->messages_cnt;
		add_dispositions(settling, delivery);
	}
}

static void
tally_disposition(struct tally *tally, const struct delivery *delivery,
    uint64_t seq)
{
	enum end_reason end = delivery->end.reason;

	tally_forget_requeued(tally, seq);
	switch (delivery->end.disposition) {
	case QUEUE_ACK:		/* -m acknowledges failures, too. */
		if (delivery->end.succeeded)
			tally->done++;
		else if (end != END_INTERRUPTED && end != END_CANCELLED)
			tally->lost++;
		break;
	case QUEUE_DIE:
		tally->dead++;
		break;
	case QUEUE_BACK:
		tally_add_requeued(tally, seq, RETURN_BLAMELESS);
		break;
	default:
		if (end == END_BY_ITSELF)
			tally_add_requeued(tally, seq, RETURN_FAILED);
		else
			tally_add_requeued(tally, seq, RETURN_ENDED_WORKER);
	}
}

/*
 * An administrator has ended the claim.  If the message still waits, our
 * acknowledgement was in vain.  Otherwise it was cancelled, and has not failed.
 */
static void
report_revoked_claim(struct source *source,
    const struct queue_disposition *disposition)
{
	const struct options *options = source->consumer->options;

	if (!options->quiet)
		warnx("%s: message %" PRIu64 " was taken away from its command",
		    options->path, disposition->seq);
	if (!take_is_message_unacked(source->consumer, disposition->seq)) {
		tally_forget_requeued(&source->tally, disposition->seq);
		if (disposition->kind != QUEUE_ACK)
			source->consumer->cancelled++;
	} else if (disposition->kind == QUEUE_ACK) {
		source->tally.untracked++;
	}
}

static void
tally_and_free_settled(struct source *source, struct settling *settling)
{
	const struct queue_disposition *disposition = settling->dispositions;

	for (size_t i = 0; i < settling->deliveries_cnt; i++) {
		struct delivery *delivery = settling->deliveries[i];

		for (size_t j = 0; j < delivery->messages_cnt;
		    j++, disposition++) {
			if (delivery->end.reason != END_UNSEEN)
				tally_disposition(&source->tally, delivery,
				    disposition->seq);
			if (disposition->stale)
				report_revoked_claim(source, disposition);
		}
		discard_delivery(delivery);
	}
	if (settling->deliveries_cnt > 0)
		source->sync_at = mono_earlier(source->sync_at,
		    mono_after(SYNC_DELAY_NS));
	free(settling->deliveries);
	free(settling->settlements);
}

static void
start_sync(struct source *source)
{
	sync_thread_request(source->sync_thread);
	source->sync_at = MONO_NEVER;
}

void
source_flush_dispositions(struct source *source)
{
	struct settling settling;

	if (!TAILQ_EMPTY(&source->decided)) {
		build_settlements(source, &settling);
		if (queue_settle_and_take(source->consumer->queue,
		    settling.settlements, settling.settlements_cnt, 0, NULL,
		    NULL, NULL) == -1)
			take_report_failure(source->consumer, TAKE_UNSETTLED);
		tally_and_free_settled(source, &settling);
	}
	if (mono_passed(source->sync_at))
		start_sync(source);
	errno = sync_thread_error(source->sync_thread);
	if (errno != 0)
		take_report_failure(source->consumer, NULL);
}

bool
source_has_failures(struct source *source)
{
	struct tally *tally = &source->tally;
	uint64_t seq;

	if (tally->dead > 0 || tally->lost > 0 || tally->untracked > 0)
		return true;
	/* If the queue is drained, another consumer has finished them. */
	while (tally_pop_requeued(tally, &seq))
		if (!source->consumer->drained ||
		    take_is_message_unacked(source->consumer, seq))
			return true;
	return false;
}

/* --- taking --------------------------------------------------------------- */

/*
 * The queue has made a dead letter of a message whose consumer died during the
 * last try.
 */
static void
count_and_report_dead_letter(void *arg, uint64_t seq, uint32_t tries)
{
	struct source *source = arg;

	source->tally.dead++;
	tally_forget_requeued(&source->tally, seq);
	if (!source->consumer->options->quiet)
		source_warn_of_message(source, seq,
		    "not done after try %" PRIu32 ": dead (tries)", tries);
}

/*
 * -J needs all fields of a message.  A worker answers each message separately,
 * and a server can take each one away.
 */
static bool
allows_bundles(const struct consumer *consumer)
{
	return !consumer->options->json && !consumer->options->worker &&
	    queue_needs_sync(consumer->queue);
}

/* Make deliveries of the messages that can be read.  Returns 0, or -1. */
static int
read_claimed_messages(struct source *source, struct batch *batch,
    struct deliveries *taken)
{
	const struct options *options = source->consumer->options;
	bool bundles = allows_bundles(source->consumer);
	struct delivery *delivery = NULL;
	struct queue_message message;
	int got;

	for (;;) {
		got = queue_claim_next(source->consumer->queue, batch->claim,
		    &message);
		if (got != 1)
			return got;
		batch->messages_cnt++;
		source->in_hand++;
		if (bundles && delivery != NULL &&
		    delivery_try_add_message(delivery, &message))
			continue;
		delivery = delivery_make();
		delivery->source = source;
		delivery->batch = batch;
		delivery->message = message;
		delivery->suspect = tally_did_message_end_worker(&source->tally,
		    message.seq);
		TAILQ_INSERT_TAIL(taken, delivery, link);
		if (options->batch == 1 && !options->worker &&
		    !options->keep_order)
			return 0;
		delivery_copy_message_bytes(delivery);
	}
}

/*
 * All messages of a command share its exit status.  So a message that failed
 * before runs alone, or it would use up the tries of the others.
 */
static void
put_back_to_run_retry_alone(struct deliveries *taken)
{
	const struct delivery *first = TAILQ_FIRST(taken);
	struct delivery *delivery, *next = NULL;

	TAILQ_FOREACH_SAFE(delivery, taken, link, next) {
		if (delivery == first)
			continue;
		if (first->message.attempt > 1 || delivery->message.attempt > 1)
			put_back_unstarted(delivery, taken);
	}
}

bool
source_take(struct source *source, struct queue_take *how,
    struct deliveries *taken)
{
	struct consumer *consumer = source->consumer;
	struct batch *batch = allocate_zeroed(1, sizeof(*batch));
	struct settling settling;
	bool took;

	batch->claim = queue_claim_open();
	if (batch->claim == NULL)
		err(EX_OSERR, NULL);
	how->taker = consumer->options->worker ? QUEUE_WORKER : QUEUE_COMMAND;
	how->retry_alone = !consumer->options->worker &&
	    !consumer->options->once && !consumer->options->keep_order;
	how->strict_hold = consumer->options->strict_hold;
	how->tries = source_read_limits(source).tries;
	how->died = count_and_report_dead_letter;
	how->arg = source;
	build_settlements(source, &settling);
	took = take_after_settling(consumer, settling.settlements,
	    settling.settlements_cnt, how, batch->claim);
	tally_and_free_settled(source, &settling);
	if (!took) {
		close_batch(source, batch);
		return false;
	}
	/*
	 * Make the try durable, except under -k, where a crash does not count
	 * as a try.
	 */
	if (!consumer->options->keep_order)
		start_sync(source);
	if (read_claimed_messages(source, batch, taken) == -1) {
		take_report_failure(consumer, NULL);
		return_whole_batch(source, batch, taken);
		return false;
	}
	batch->has_damaged =
	    batch->messages_cnt < queue_claim_size(batch->claim);
	if (batch->messages_cnt == 0)
		close_batch(source, batch);
	else if (how->retry_alone)
		put_back_to_run_retry_alone(taken);
	return true;
}
