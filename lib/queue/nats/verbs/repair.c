/* repair: undo the changes on a server that hide or lose messages. */

#include "verbs.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Each group has consumers named GROUP-0 to GROUP-PARTITIONS. */
static int
infer_settings_from_consumers(struct jet *q)
{
	int rc = jet_call_api(q, "CONSUMER.LIST", q->stream, "{}");
	struct json_object *list = json_get_member(q->answer, "consumers"),
	    *config;
	struct jet_settings *settings = &q->settings;
	size_t len;

	if (rc == -1)
		return -1;
	jet_init_settings(settings);
	settings->partitions = 0;
	for (size_t i = 0; i < json_get_length(list); i++) {
		const char *name, *dash;

		config = json_get_member(json_object_array_get_idx(list, i),
		    "config");
		name = json_get_text(config, "durable_name");
		if ((dash = strrchr(name, '-')) == NULL)
			continue;
		if (settings->partitions < strtoul(dash + 1, NULL, 10))
			settings->partitions = strtoul(dash + 1, NULL, 10);
		if (strcmp(dash, "-0") != 0 ||
		    settings->groups_cnt == JET_GROUPS_MAX ||
		    jet_unescape_token(q->key, sizeof(q->key), name,
		    &len) == name)
			continue;
		snprintf(settings->groups[settings->groups_cnt++],
		    sizeof(settings->groups[0]), "%.*s", (int)len - 2, q->key);
		settings->ack_wait_ns = json_get_u64(config, "ack_wait");
	}
	if (settings->partitions == 0 ||
	    settings->groups_cnt * (settings->partitions + 1) != q->consumers)
		return queue_fail(ENOTDIR, "cannot repair stream %s: its "
		    "description, which holds the queue's settings, is lost, "
		    "and its consumers are not those of a queue", q->stream);
	settings->is_created = 1;
	settings->closed = json_get_u64(q->config, "max_msg_size") == 1;
	jet_warn_once(q, JET_WARN_SETTINGS,
	    "the description was lost: tries, backoff, "
	    "max-bytes, max-message and paused have their defaults again");
	return 0;
}

/* The side stream has a copy of the description, except in queues of 0.1. */
int
jet_repair_description(struct jet *q)
{
	struct json_object *config;

	if (jet_fetch_stream_info(q, q->side_stream) == -1)
		return errno == EBADMSG ? queue_fail(ENOTDIR, "not a queue") :
		    -1;
	config = json_get_member(q->answer, "config");
	if (jet_parse_description(q, config) == -1 &&
	    infer_settings_from_consumers(q) == -1)
		return -1;
	return jet_save_settings(q, false);
}

/*
 * No consumer reads a stray subject.  As dead letters, its messages can be read
 * and requeued.
 */
static int
dead_letter_if_no_consumer(void *arg, const char *subject)
{
	struct jet *q = arg;
	struct jet_delivery delivery = { .seq = 0 };
	struct jet_raw_message raw;
	int rc = jet_subject_has_no_consumer(q, subject);

	while (rc == 1 &&
	    (rc = jet_fetch_message(q, delivery.seq + 1, subject, &raw)) == 1) {
		delivery = (struct jet_delivery){ .seq = raw.seq,
		    .ts_ns = raw.ts_ns };
		if (jet_store_dead_letter(q, &delivery, 0,
		    DISPOSITION(QUEUE_DIE, "subject")) == -1 ||
		    jet_call_api(q, "STREAM.MSG.DELETE", q->stream,
		    JET_DELETE_FORMAT, delivery.seq) == -1)
			return -1;
	}
	return rc;
}

/*
 * After a crash the stream may hold messages that no consumer knows.  Most were
 * acknowledged, but some may have been skipped, so deliver them again.
 */
int
jet_repair(struct queue *queue)
{
	struct jet *q = jet_from_queue(queue);
	uint64_t depth;

	q->warned |= JET_WARN_STRAY;
	/* jet_depth() also creates the consumers that are missing. */
	if (jet_fetch_state(q) == -1 ||
	    jet_check_or_fix_stream_config(q, true) == -1 ||
	    jet_create_side_stream(q) == -1 ||
	    notes_purge_if_queue_empty(q) == -1 ||
	    requeued_prune_mappings(q, SIZE_MAX) == -1 ||
	    jet_depth(queue, 0, &depth) == -1)
		return -1;
	if (depth < q->messages &&
	    (jet_visit_subjects(q, q->stream, ">", dead_letter_if_no_consumer,
	    q) == -1 || jet_depth(queue, 0, &depth) == -1))
		return -1;
	if (depth >= q->messages)
		return 0;
	if (q->settings.groups_cnt > 1)
		return queue_fail(ENOTSUP, "cannot repair the queue: with "
		    "several groups this would lose messages");
	for (unsigned int i = 0; i <= q->settings.partitions; i++)
		if (jet_replace_consumer(q, i, 0) == -1)
			return -1;
	return jet_fetch_backlogs(q, 1);
}
