/* repair: undo what hides or loses messages, and change nothing else. */

#include "verbs.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Each group has consumers named GROUP-0 to GROUP-PARTITIONS. */
static int
settings_from_consumers(struct jet *q)
{
	int rc = jet_api(q, "CONSUMER.LIST", q->stream, "{}");
	struct json_object *list = json_get(q->answer, "consumers"), *c;
	struct jet_setting *s = &q->set;
	size_t len;

	if (rc == -1)
		return -1;
	jet_default_settings(s);
	s->parts = 0;
	for (size_t i = 0; i < json_length(list); i++) {
		const char *name, *dash;

		c = json_get(json_object_array_get_idx(list, i), "config");
		name = json_text(c, "durable_name");
		if ((dash = strrchr(name, '-')) == NULL)
			continue;
		if (s->parts < strtoul(dash + 1, NULL, 10))
			s->parts = strtoul(dash + 1, NULL, 10);
		if (strcmp(dash, "-0") != 0 || s->groups_cnt == JET_GROUPS_MAX ||
		    jet_decode(q->key, sizeof(q->key), name, &len) == name)
			continue;
		snprintf(s->groups[s->groups_cnt++], sizeof(s->groups[0]), "%.*s",
		    (int)len - 2, q->key);
		s->ack_wait_ns = json_u64(c, "ack_wait");
	}
	if (s->parts == 0 || s->groups_cnt * (s->parts + 1) != q->consumers)
		return queue_fail(ENOTDIR, "cannot repair stream %s: its "
		    "description, which holds the queue's settings, is lost, "
		    "and its consumers are not those of a queue", q->stream);
	s->made = 1;
	s->closed = json_u64(q->config, "max_msg_size") == 1;
	jet_warn(q, JET_WARN_SETTINGS, "the description was lost: tries, backoff, "
	    "max-bytes, max-message and paused have their defaults again");
	return 0;
}

/* The stream aside has a copy, unless version 0.1 created the queue. */
int
jet_mend_description(struct jet *q)
{
	if (jet_info(q, q->aside) == -1)
		return errno == EBADMSG ? queue_fail(ENOTDIR, "not a queue") : -1;
	return jet_read_settings(q, json_get(q->answer, "config")) == -1 &&
	    settings_from_consumers(q) == -1 ? -1 : jet_save(q, false);
}

/* As dead letters they can be read, and requeued under a subject of ours. */
static int
bury_strays(void *arg, const char *subject)
{
	struct jet *q = arg;
	struct jet_reply r = { .seq = 0 };
	struct jet_form f;
	int rc = jet_is_stray(q, subject);

	while (rc == 1 && (rc = jet_get(q, r.seq + 1, subject, &f)) == 1) {
		r = (struct jet_reply){ .seq = f.seq, .ts_ns = f.ts_ns };
		if (jet_bury(q, &r, 0, FATE(QUEUE_DIE, "subject")) == -1 ||
		    jet_api(q, "STREAM.MSG.DELETE", q->stream,
		    JET_DELETE_FORMAT, r.seq) == -1)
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
	struct jet *q = jet_of(queue);
	uint64_t depth;

	q->warned |= JET_WARN_STRAY;
	/* Counting creates the consumers that are missing. */
	if (jet_read(q) == -1 || jet_check_settings(q, true) == -1 ||
	    jet_make_aside(q) == -1 || jet_sweep_notes(q) == -1 ||
	    requeued_sweep(q, SIZE_MAX) == -1 ||
	    jet_depth(queue, 0, &depth) == -1)
		return -1;
	if (depth < q->messages &&
	    (jet_subjects(q, q->stream, ">", bury_strays, q) == -1 ||
	    jet_depth(queue, 0, &depth) == -1))
		return -1;
	if (depth >= q->messages)
		return 0;
	if (q->set.groups_cnt > 1)
		return queue_fail(ENOTSUP, "cannot repair the queue: with "
		    "several groups this would lose messages");
	for (unsigned int i = 0; i <= q->set.parts; i++)
		if (jet_replace_consumer(q, i, 0) == -1)
			return -1;
	return jet_look_at_parts(q, 1);
}
