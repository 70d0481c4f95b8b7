/* append: see append.h. */

#include "append.h"

#include <err.h>
#include <errno.h>

#include "cmd/qpop/sink/into/into.h"
#include "lib/exits.h"
#include "lib/num.h"

/* A commit costs three syncs, so claims are large. */
#define CLAIM_BYTES	(6U << 20)
#define CLAIM_MESSAGES	(1U << 18)
#define BUFFER_SIZE	(256U << 10)
#define SYNC_DELAY_NS	NUM_NS_PER_S

struct appender {
	struct consumer *consumer;
	const struct form *form;
	struct queue_claim *claim;
	struct buf buffer;
	struct mono sync_at;	/* When acknowledgements must become durable. */
};

static int
flush_buffer(struct appender *appender)
{
	size_t len = appender->buffer.len;

	appender->buffer.len = 0;
	if (len == 0)
		return 0;
	return into_write(appender->consumer->into, appender->buffer.data, len);
}

/* Write the claim's messages that the file lacks.  Returns 0, or -1. */
static int
write_claim(struct appender *appender)
{
	struct consumer *consumer = appender->consumer;
	struct queue_claim *claim = appender->claim;
	struct queue_message message;
	int got;

	while ((got = queue_claim_next(consumer->q, claim, &message)) == 1) {
		if (into_has(consumer->into, &message))
			continue;
		if (form_put(appender->form, &appender->buffer, claim,
		    &message) == -1)
			break;
		into_add(consumer->into, &message);
		consumer->taken++;
		if (appender->buffer.len >= BUFFER_SIZE &&
		    flush_buffer(appender) == -1)
			return -1;
	}
	if (got == 0)
		return flush_buffer(appender);
	take_failed(consumer, NULL);
	return -1;
}

static void
append_claim(struct appender *appender)
{
	struct consumer *consumer = appender->consumer;
	uint64_t done_below = 0;

	if (write_claim(appender) == 0 && into_commit(consumer->into) == 0)
		done_below = UINT64_MAX;
	else if (consumer->status == 0)
		consumer->status = into_error(consumer->into);
	/* If an administrator has put messages back, the record knows them. */
	if (queue_settle(consumer->q, appender->claim, done_below) == -1 &&
	    errno != ESTALE)
		take_failed(consumer, NULL);
	queue_claim_release(appender->claim);
	take_busy(consumer);
	appender->sync_at = mono_earlier(appender->sync_at,
	    mono_after(SYNC_DELAY_NS));
}

static void
sync_if_due(struct appender *appender)
{
	if (!mono_passed(appender->sync_at))
		return;
	appender->sync_at = MONO_NEVER;
	if (queue_sync(appender->consumer->q) == -1)
		take_failed(appender->consumer, NULL);
}

void
append_messages(struct consumer *consumer, const struct form *form,
    const volatile sig_atomic_t *stop)
{
	struct appender appender = { .consumer = consumer, .form = form,
	    .claim = queue_claim_open(), .sync_at = MONO_NEVER };

	if (appender.claim == NULL)
		err(EX_OSERR, NULL);
	while (consumer->taken < consumer->o->count && consumer->status == 0 &&
	    *stop == 0) {
		struct queue_take how = { .max_messages = CLAIM_MESSAGES,
		    .max_bytes = CLAIM_BYTES };

		if (take_messages(consumer, &how, appender.claim))
			append_claim(&appender);
		else if (take_patient(consumer))
			(void)take_rest(consumer, true, -1, appender.sync_at);
		else
			break;
		sync_if_due(&appender);
	}
	queue_claim_close(appender.claim);
	buf_release(&appender.buffer);
}
