/* self_push_warning: detect that a job's push of its own id was discarded. */

#include "self_push_warning.h"

#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/num.h"
#include "lib/queue/admin.h"

#define NONE	UINT64_MAX

static uint64_t index_in_batch = NONE;
static uint64_t original_seq = NONE;
static bool has_warned;

bool
self_push_is_possible(const struct options *options)
{
	bool has_delay = options->delay_ns > 0 || options->due_ns != 0;

	return has_delay && !options->quiet && getenv("Q_ID") != NULL;
}

static bool
variable_equals(const char *name, const void *text, size_t len)
{
	const char *value = getenv(name);

	return value != NULL && text != NULL && strlen(value) == len &&
	    memcmp(value, text, len) == 0;
}

void
self_push_find_own_id(const struct store *store,
    const struct queue_batch *batch)
{
	struct queue_message message;
	size_t at = 0;

	index_in_batch = NONE;
	if (store->seqs == NULL || !self_push_is_possible(store->options))
		return;
	for (uint64_t i = 0; queue_batch_next(batch, &at, &message) == 1; i++) {
		if (variable_equals("Q_ID", message.id, message.id_len)) {
			index_in_batch = i;
			return;
		}
	}
}

void
self_push_record_duplicate(const struct store *store,
    const struct queue_pushed *pushed)
{
	if (index_in_batch == NONE)
		return;
	if (pushed->stored == 0 || store->seqs[index_in_batch] < pushed->seq)
		original_seq = store->seqs[index_in_batch];
}

/*
 * Is this the message of the job in which we run?  Its number and time decide.
 * The path in Q_QUEUE cannot, because the job may have changed its directory.
 */
static bool
is_message_of_our_job(const struct queue_message *message)
{
	char text[48];
	size_t len = num_format_u64(message->seq, text);

	if (!variable_equals("Q_SEQ", text, len))
		return false;
	(void)snprintf(text, sizeof(text), "%" PRId64 ".%09" PRId64,
	    message->ts_ns / NUM_NS_PER_S, message->ts_ns % NUM_NS_PER_S);
	return variable_equals("Q_TIMESTAMP", text, strlen(text));
}

/*
 * Describe the message that ours duplicates, for the warning.  Return NULL if
 * that message may still run, or cannot be read.
 */
static const char *
describe_duplicated_message(struct queue *queue)
{
	const char *group_name = getenv("Q_GROUP");
	struct queue_message message;
	enum queue_state state;
	uint32_t group;
	int found;

	if (group_name == NULL ||
	    queue_find_group(queue, group_name, &group) == -1)
		group = 0;
	found = queue_find(queue, group, original_seq, &message, &state);
	if (found == -1)
		return NULL;
	if (found == 0 || state == QUEUE_FINISHED)
		return "a finished message";
	if (state == QUEUE_IN_FLIGHT && is_message_of_our_job(&message))
		return "this job";
	return NULL;
}

void
self_push_warn(const struct store *store)
{
	const char *original;

	if (original_seq == NONE || has_warned)
		return;
	original = describe_duplicated_message(store->queue);
	original_seq = NONE;
	if (original == NULL)
		return;
	has_warned = true;
	warnx("%s: the message was discarded as a duplicate of %s; to run a "
	    "job again later, use \"qctl snooze\"", store->options->path,
	    original);
}
