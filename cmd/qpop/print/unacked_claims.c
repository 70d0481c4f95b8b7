/* unacked_claims: acknowledge printed claims once their output is safe. */

#include "unacked_claims.h"

#include <sys/param.h>

#include <assert.h>
#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "lib/base/exits.h"
#include "lib/base/num.h"

#define SYNC_NS		NUM_NS_PER_S

size_t
printout_count_written(const struct printout *printout)
{
	size_t low = 0, high = printout->cnt;

	while (low < high) {
		size_t mid = low + (high - low) / 2;

		if (printout->messages[mid].end <= printout->written)
			low = mid + 1;
		else
			high = mid;
	}
	return low;
}

uint64_t
printout_bytes_of_first(const struct printout *printout, size_t cnt)
{
	return cnt == 0 ? 0 : printout->messages[cnt - 1].end;
}

static uint64_t
count_whole_message_bytes(const struct printout *printout)
{
	return printout_bytes_of_first(printout,
	    printout_count_written(printout));
}

uint64_t
printout_half_written_bytes(const struct printout *printout)
{
	return printout->written - count_whole_message_bytes(printout);
}

static void
sync_acknowledgements(struct unacked_claims *unacked)
{
	unacked->sync_at = MONO_NEVER;
	if (queue_sync(unacked->consumer->queue) == -1)
		take_report_failure(unacked->consumer,
		    "cannot sync the queue, so the printed messages may "
		    "come again after a crash");
}

/* --- adding --------------------------------------------------------------- */

/*
 * A claim blocks its keys, so a further take would search the queue in vain.
 * Under -u a take goes on past our own keys, or the last message of each claim
 * would be acknowledged without proof.  In a ring of full queues, a write could
 * block for ever.
 */
bool
unacked_has_room(const struct unacked_claims *unacked)
{
	const struct printout *newest = pending_find_newest(&unacked->pending);

	if (newest == NULL)
		return true;
	if (unacked->pending.cnt == UNACKED_CLAIMS_MAX ||
	    unacked->pending.link.is_in_ring)
		return false;
	return sink_limits()->needs_next_output || !newest->has_keys;
}

struct printout *
unacked_get_free_printout(struct unacked_claims *unacked)
{
	struct printout *printout = unacked->printouts;

	if (!unacked_has_room(unacked))
		return NULL;
	/* A stream that never waits needs the memory of one printout only. */
	while (printout->is_pending)
		printout++;
	if (printout->claim == NULL)
		printout->claim = queue_claim_open();
	if (printout->claim == NULL)
		err(EX_OSERR, NULL);
	printout->cnt = 0;
	printout->skipped_cnt = 0;
	printout->written = 0;
	printout->has_keys = false;
	return printout;
}

/* Under -m, a message that is partly written is not repeated. */
static size_t
count_delivered(const struct unacked_claims *unacked,
    const struct printout *printout)
{
	size_t cnt = printout_count_written(printout);

	if (unacked->consumer->options->once && cnt < printout->cnt &&
	    printout->written > printout_bytes_of_first(printout, cnt))
		cnt++;
	return cnt;
}

void
unacked_add_printout(struct unacked_claims *unacked, struct printout *printout)
{
	size_t delivered_cnt = count_delivered(unacked, printout);
	const struct sink_output output = {
	    .len = count_whole_message_bytes(printout),
	    .printed_since = printout_half_written_bytes(printout) };
	struct consumer *consumer = unacked->consumer;

	printout->is_pending = true;
	pending_add(&unacked->pending, &printout->item, printout,
	    sink_mark_output_end(&output));
	if (delivered_cnt > printout->skipped_cnt)
		consumer->taken += delivered_cnt - printout->skipped_cnt;
}

/* --- settling ------------------------------------------------------------- */

/*
 * An administrator has ended the claim.  Of the printed messages, the purged
 * ones are done, and all others come again.  The record of --into knows them.
 */
static void
warn_of_revoked_claim(struct unacked_claims *unacked,
    const struct printout *printout, size_t done)
{
	const struct options *options = unacked->consumer->options;

	for (size_t i = 0; i < done; i++) {
		uint64_t seq = printout->messages[i].seq;

		if (!take_is_message_unacked(unacked->consumer, seq))
			continue;
		if (!options->quiet)
			warnx("%s: messages from %" PRIu64 " on were taken "
			    "away while they were printed, and come again",
			    options->path, seq);
		unacked->was_revoked = true;
		return;
	}
}

/* Return the seq from which the claim's messages go back to the queue. */
static uint64_t
find_first_seq_to_return(const struct printout *printout, size_t done)
{
	if (done < printout->cnt)
		return printout->messages[done].seq;
	if (printout->is_whole)
		return UINT64_MAX;
	return done == 0 ? 0 : printout->messages[done - 1].seq + 1;
}

static void
settle_printout(struct unacked_claims *unacked, struct printout *printout)
{
	struct consumer *consumer = unacked->consumer;
	size_t done = count_delivered(unacked, printout);
	uint64_t end = find_first_seq_to_return(printout, done);
	bool is_leased = consumer->options->lease_ns > 0;
	int rc;

	/* Leased messages stay taken if their receipts were printed. */
	if (is_leased)
		rc = queue_put_back(consumer->queue, printout->claim, end);
	else
		rc = queue_settle(consumer->queue, printout->claim, end);
	if (rc == -1 && errno != ESTALE)
		take_report_failure(consumer, "cannot update the queue, so the "
		    "printed messages may come again");
	else if (rc == -1 && !is_leased && consumer->into == NULL)
		warn_of_revoked_claim(unacked, printout, done);
	queue_claim_release(printout->claim);
	unacked->sync_at = mono_earlier(unacked->sync_at, mono_after(SYNC_NS));
	take_restart_timeout(consumer);
}

/* Are the first cnt messages safe?  The claim's mark is at offset len. */
static bool
is_output_safe_to_ack(const struct printout *printout, size_t cnt, uint64_t len)
{
	uint64_t end = printout_bytes_of_first(printout, cnt);
	uint64_t mark = printout->item.mark;

	return end == 0 || sink_is_safe(mark - MIN(mark, len - end));
}

/* Acknowledge the messages whose bytes are safe; see pending_settler. */
static uint64_t
settle_safe_part(void *arg, void *work, uint64_t unsafe_len)
{
	struct printout *printout = work;
	struct unacked_claims *unacked = arg;
	uint64_t len = count_whole_message_bytes(printout),
	    returned = PENDING_NO_RETURN;
	bool has_output = printout->written > 0;
	size_t done;

	/* Under -m, nothing that may have arrived is repeated. */
	if (unsafe_len > 0 && !unacked->consumer->options->once)
		printout->written = len - MIN(len, unsafe_len);
	done = printout_count_written(printout);
	assert(unacked->consumer->options->once ||
	    is_output_safe_to_ack(printout, done, len));
	/* Without any output to confirm, qpush is just a reader that left. */
	if (has_output && done < printout->cnt)
		returned = printout->messages[done].seq;
	settle_printout(unacked, printout);
	printout->is_pending = false;
	return returned;
}

void
unacked_settle_safe_claims(struct unacked_claims *unacked)
{
	sink_step();
	pending_poll_and_settle(&unacked->pending);
	if (mono_passed(unacked->sync_at))
		sync_acknowledgements(unacked);
}

void
unacked_wait_and_settle(struct unacked_claims *unacked)
{
	sink_wait();
	unacked_settle_safe_claims(unacked);
}

bool
unacked_has_keyed_messages(const struct unacked_claims *unacked)
{
	for (size_t i = 0; i < UNACKED_CLAIMS_MAX; i++)
		if (unacked->printouts[i].is_pending &&
		    unacked->printouts[i].has_keys)
			return true;
	return false;
}

bool
unacked_holds_whole_queue(const struct unacked_claims *unacked)
{
	const struct consumer *consumer = unacked->consumer;
	uint64_t depth, held = 0;

	for (size_t i = 0; i < UNACKED_CLAIMS_MAX; i++)
		if (unacked->printouts[i].is_pending)
			held += unacked->printouts[i].cnt;
	return queue_depth(consumer->queue, 0, &depth) == 0 && depth <= held;
}

/* --- setting up and finishing --------------------------------------------- */

void
unacked_init(struct unacked_claims *unacked, struct consumer *consumer)
{
	*unacked = (struct unacked_claims){ .consumer = consumer,
	    .sync_at = MONO_NEVER };
	pending_init(&unacked->pending, settle_safe_part, unacked);
	pending_set_queue(&unacked->pending, consumer->queue,
	    consumer->options->path);
}

void
unacked_sync_and_release(struct unacked_claims *unacked)
{
	if (unacked->sync_at.ns != MONO_NEVER.ns)
		sync_acknowledgements(unacked);
	for (size_t i = 0; i < UNACKED_CLAIMS_MAX; i++) {
		queue_claim_close(unacked->printouts[i].claim);
		free(unacked->printouts[i].messages);
	}
	pending_release(&unacked->pending);
}
