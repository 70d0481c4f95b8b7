/* retry_policy: schedule retries, fill dead letters, and report failures. */

#include "retry_policy.h"

#include <sys/param.h>

#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "source_queue.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/base/random.h"

#define BACKOFF_MAX_NS	(600 * NUM_NS_PER_S)
#define STATUS_TEXT_MAX	40U

/* The wait doubles with each attempt, and is cut at random by up to half. */
static int64_t
choose_backoff_ns(int64_t base_ns, uint32_t attempt)
{
	int64_t ns = MIN(base_ns, BACKOFF_MAX_NS);

	for (uint32_t i = 1; i < attempt && ns > 0 && ns < BACKOFF_MAX_NS; i++)
		ns = MIN(2 * ns, BACKOFF_MAX_NS);
	return ns / 2 + ns / 2 / 1000 * (int64_t)(random64() % 1001);
}

void
retry_warn_if_backoff_capped(const struct options *options, int64_t base_ns)
{
	static bool has_warned;

	if (base_ns <= BACKOFF_MAX_NS || has_warned || options->once)
		return;
	if (options->quiet || (!options->verbose && !isatty(STDERR_FILENO)))
		return;
	has_warned = true;
	warnx("%s is limited to 10 minutes; for a longer wait, call \"qctl "
	    "snooze\" in the job",
	    options->has_backoff ? "-B" : "the queue's backoff");
}

static int64_t
choose_due_ns(const struct delivery *delivery)
{
	const struct consumer *consumer = delivery->source->consumer;
	/* This also reads the queue's clock, which queue_due_after() needs. */
	int64_t base_ns = source_read_limits(delivery->source).backoff_ns;

	if (delivery->facts.is_snoozed &&
	    delivery->snooze.due_ns > wall_now_ns())
		return delivery->snooze.due_ns;
	if (delivery->facts.is_snoozed)
		return queue_due_after(consumer->queue,
		    delivery->snooze.delay_ns);
	retry_warn_if_backoff_capped(consumer->options, base_ns);
	return queue_due_after(consumer->queue,
	    choose_backoff_ns(base_ns, delivery->message.attempt));
}

/* A dead letter keeps the end of stderr, followed by a worker's long reason. */
static void
attach_stderr_tail(struct delivery *delivery,
    const struct stderr_log *stderr_log)
{
	unsigned char output[QUEUE_OUTPUT_MAX];
	const char *reason = "";
	size_t len, reason_len;

	if (delivery->long_reason != NULL)
		reason = delivery->long_reason;
	reason_len = strnlen(reason, sizeof(output) / 2);
	len = stderr_log_read_tail(stderr_log, delivery->stderr_from, output,
	    sizeof(output) - reason_len);
	delivery->output = malloc(len + reason_len + 1);
	if (delivery->output == NULL)
		err(EX_OSERR, NULL);
	memcpy(delivery->output, output, len);
	memcpy(delivery->output + len, reason, reason_len);
	delivery->output_len = len + reason_len;
}

static void
describe_status(int status, char text[STATUS_TEXT_MAX])
{
	const char *name;

	if (status >= 0) {
		(void)snprintf(text, STATUS_TEXT_MAX, "exit status %d", status);
		return;
	}
	name = sigabbrev_np(-status);
	if (name == NULL)
		name = "?";
	(void)snprintf(text, STATUS_TEXT_MAX, "killed by SIG%s", name);
}

static const char *
preview_message(const struct delivery *delivery)
{
	return delivery_preview_payload(delivery, delivery->message.payload,
	    delivery->message.payload_len);
}

static void
report_unusable_message(const struct delivery *delivery)
{
	const struct options *options = delivery->source->consumer->options;
	const char *form = options->worker ? "a record" : "an argument";
	const char *disposition = options->once ? "lost" : "dead";

	if (!options->quiet)
		source_warn_of_message(delivery->source, delivery->message.seq,
		    "cannot be %s: %s (%s)%s", form, disposition,
		    delivery->reason, preview_message(delivery));
}

static void
report_failure(const struct delivery *delivery)
{
	const struct source *source = delivery->source;
	const struct options *options = source->consumer->options;
	enum queue_disposition_kind disposition = delivery->end.disposition;
	uint32_t attempt = delivery->message.attempt;
	uint64_t seq = delivery->message.seq;
	char status[STATUS_TEXT_MAX], delay[32];

	describe_status(delivery->end.status, status);
	if (disposition == QUEUE_DIE) {
		if (!options->quiet)
			source_warn_of_message(source, seq, "%s in try %" PRIu32
			    ": dead (%s)%s", status, attempt,
			    source_name_failure(delivery),
			    preview_message(delivery));
	} else if (options->verbose && disposition == QUEUE_BACK) {
		source_warn_of_message(source, seq, "%s: put back", status);
	} else if (options->verbose) {
		(void)num_format_duration(delivery->due_ns - wall_now_ns(),
		    delay, sizeof(delay));
		source_warn_of_message(source, seq,
		    "%s in try %" PRIu32 ": again in %s",
		    status, attempt, delay);
	}
}

static bool
is_last_try(const struct delivery *delivery)
{
	uint64_t tries = source_read_limits(delivery->source).tries;

	return tries != 0 && delivery->message.attempt >= tries;
}

void
retry_policy_apply(struct delivery *delivery,
    const struct stderr_log *stderr_log)
{
	const struct job_end *end = &delivery->end;

	/* Only a failed try is worth asking the queue for its limit. */
	if (end->disposition == QUEUE_RETRY && is_last_try(delivery)) {
		delivery->facts.was_last_try = true;
		source_decide_disposition(delivery);
	}
	if (end->disposition == QUEUE_RETRY ||
	    end->disposition == QUEUE_RETRY_UNCOUNTED)
		delivery->due_ns = choose_due_ns(delivery);
	if (end->disposition == QUEUE_DIE && end->reason != END_REFUSED)
		attach_stderr_tail(delivery, stderr_log);
	if (end->reason == END_REFUSED)
		report_unusable_message(delivery);
	else if (end->disposition != QUEUE_ACK)
		report_failure(delivery);
}

int
report_job_stop_request(const struct delivery *delivery)
{
	int stop_status = job_end_find_stop_status(&delivery->end);

	if (stop_status != 0)
		source_warn_of_message(delivery->source, delivery->message.seq,
		    "exit status %d: taking no more messages",
		    delivery->end.status);
	return stop_status;
}
