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
printout_count_complete(const struct printout *printout)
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
printout_measure(const struct printout *printout, size_t cnt)
{
	return cnt == 0 ? 0 : printout->messages[cnt - 1].end;
}

static uint64_t
measure_complete(const struct printout *printout)
{
	return printout_measure(printout, printout_count_complete(printout));
}

uint64_t
printout_measure_incomplete(const struct printout *printout)
{
	return printout->written - measure_complete(printout);
}

static void
sync_acknowledgements(struct window *window)
{
	window->sync_at = MONO_NEVER;
	if (queue_sync(window->consumer->queue) == -1)
		take_report_failure(window->consumer,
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
window_has_room(const struct window *window)
{
	const struct printout *newest = pending_find_newest(&window->pending);

	if (newest == NULL)
		return true;
	if (window->pending.cnt == WINDOW_CLAIMS ||
	    window->pending.link.is_in_ring)
		return false;
	return sink_limits()->needs_next_output || !newest->has_keys;
}

struct printout *
window_prepare(struct window *window)
{
	struct printout *printout = window->printouts;

	if (!window_has_room(window))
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
count_delivered(const struct window *window, const struct printout *printout)
{
	size_t cnt = printout_count_complete(printout);

	if (window->consumer->options->once && cnt < printout->cnt &&
	    printout->written > printout_measure(printout, cnt))
		cnt++;
	return cnt;
}

void
window_add(struct window *window, struct printout *printout)
{
	size_t delivered_cnt = count_delivered(window, printout);
	const struct sink_output output = { .len = measure_complete(printout),
	    .printed_since = printout_measure_incomplete(printout) };
	struct consumer *consumer = window->consumer;

	printout->is_pending = true;
	pending_add(&window->pending, &printout->item, printout,
	    sink_mark(&output));
	if (delivered_cnt > printout->skipped_cnt)
		consumer->taken += delivered_cnt - printout->skipped_cnt;
}

/* --- settling ------------------------------------------------------------- */

/*
 * An administrator has ended the claim.  Of the printed messages, the purged
 * ones are done, and all others come again.  The record of --into knows them.
 */
static void
report_taken_away(struct window *window, const struct printout *printout,
    size_t done)
{
	const struct options *options = window->consumer->options;

	for (size_t i = 0; i < done; i++) {
		uint64_t seq = printout->messages[i].seq;

		if (!take_is_unfinished(window->consumer, seq))
			continue;
		if (!options->quiet)
			warnx("%s: messages from %" PRIu64 " on were taken "
			    "away while they were printed, and come again",
			    options->path, seq);
		window->was_revoked = true;
		return;
	}
}

/* Return the seq from which the claim's messages go back to the queue. */
static uint64_t
find_first_undone(const struct printout *printout, size_t done)
{
	if (done < printout->cnt)
		return printout->messages[done].seq;
	if (printout->is_whole)
		return UINT64_MAX;
	return done == 0 ? 0 : printout->messages[done - 1].seq + 1;
}

static void
settle_printout(struct window *window, struct printout *printout)
{
	struct consumer *consumer = window->consumer;
	size_t done = count_delivered(window, printout);
	uint64_t end = find_first_undone(printout, done);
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
		report_taken_away(window, printout, done);
	queue_claim_release(printout->claim);
	window->sync_at = mono_earlier(window->sync_at, mono_after(SYNC_NS));
	take_restart_timeout(consumer);
}

/* Are the first cnt messages safe?  The claim's mark is at offset len. */
static bool
are_safe(const struct printout *printout, size_t cnt, uint64_t len)
{
	uint64_t end = printout_measure(printout, cnt);
	uint64_t mark = printout->item.mark;

	return end == 0 || sink_is_safe(mark - MIN(mark, len - end));
}

/* Acknowledge the messages whose bytes are safe; see pending_settler. */
static uint64_t
settle_safe_part(void *arg, void *work, uint64_t unsafe_len)
{
	struct printout *printout = work;
	struct window *window = arg;
	uint64_t len = measure_complete(printout), returned = PENDING_NO_RETURN;
	bool has_output = printout->written > 0;
	size_t done;

	/* Under -m, nothing that may have arrived is repeated. */
	if (unsafe_len > 0 && !window->consumer->options->once)
		printout->written = len - MIN(len, unsafe_len);
	done = printout_count_complete(printout);
	assert(window->consumer->options->once ||
	    are_safe(printout, done, len));
	/* Without any output to confirm, qpush is just a reader that left. */
	if (has_output && done < printout->cnt)
		returned = printout->messages[done].seq;
	settle_printout(window, printout);
	printout->is_pending = false;
	return returned;
}

void
window_settle(struct window *window)
{
	sink_step();
	pending_settle(&window->pending);
	if (mono_passed(window->sync_at))
		sync_acknowledgements(window);
}

void
window_wait(struct window *window)
{
	sink_wait();
	window_settle(window);
}

bool
window_has_keys(const struct window *window)
{
	for (size_t i = 0; i < WINDOW_CLAIMS; i++)
		if (window->printouts[i].is_pending &&
		    window->printouts[i].has_keys)
			return true;
	return false;
}

bool
window_holds_all(const struct window *window)
{
	const struct consumer *consumer = window->consumer;
	uint64_t depth, held = 0;

	for (size_t i = 0; i < WINDOW_CLAIMS; i++)
		if (window->printouts[i].is_pending)
			held += window->printouts[i].cnt;
	return queue_depth(consumer->queue, 0, &depth) == 0 && depth <= held;
}

/* --- the window's life ---------------------------------------------------- */

void
window_init(struct window *window, struct consumer *consumer)
{
	*window = (struct window){ .consumer = consumer,
	    .sync_at = MONO_NEVER };
	pending_init(&window->pending, settle_safe_part, window);
	pending_name_queue(&window->pending, consumer->queue,
	    consumer->options->path);
}

void
window_finish(struct window *window)
{
	if (window->sync_at.ns != MONO_NEVER.ns)
		sync_acknowledgements(window);
	for (size_t i = 0; i < WINDOW_CLAIMS; i++) {
		queue_claim_close(window->printouts[i].claim);
		free(window->printouts[i].messages);
	}
	pending_release(&window->pending);
}
