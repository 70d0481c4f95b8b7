/*
 * consumer_setup: create, check and replace the server's consumers.
 *
 * Each group has a consumer for each partition, so that the messages of a key
 * are delivered one at a time.  An operator may change any setting that
 * build_create_request() leaves alone.
 */

#include "stream.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* Of the bytes that a group's name may have, only the dot needs encoding. */
const char *
jet_format_consumer_name(const struct jet *q, uint32_t group, unsigned int part,
    char path[JET_SUBJECT_MAX])
{
	char *name = stpcpy(stpcpy(path, q->stream), "."), *p = name;

	for (const char *g = q->settings.groups[group - 1]; *g != '\0'; g++)
		p = *g == '.' ? stpcpy(p, "=2E") : mempcpy(p, g, 1);
	snprintf(p, 16, "-%u", part);
	return name;
}

static const char *
format_partition_filter(const struct jet *q, unsigned int part,
    char filter[JET_SUBJECT_MAX])
{
	if (part == 0)
		snprintf(filter, JET_SUBJECT_MAX, "dsqueue.%s.free.>", q->name);
	else
		snprintf(filter, JET_SUBJECT_MAX, "dsqueue.%s.key.%u.>",
		    q->name, part);
	return filter;
}

/*
 * Force the settings that we depend on into config, and return a request to
 * create that consumer.  The request takes ownership of config.
 */
static struct json_object *
build_create_request(const struct jet *q, unsigned int part,
    struct json_object *config)
{
	struct json_object *request = json_object_new_object();
	char filter[JET_SUBJECT_MAX];

	json_put_text(config, "filter_subject",
	    format_partition_filter(q, part, filter));
	json_put_text(config, "deliver_policy", "all");
	json_put_text(config, "ack_policy", "explicit");
	json_put_member(config, "max_deliver", json_object_new_int64(-1));
	json_object_object_del(config, "filter_subjects");
	json_object_object_del(config, "headers_only");
	json_object_object_del(config, "deliver_subject");
	if (json_get_u64(config, "ack_wait") < q->settings.ack_wait_ns) {
		json_put_u64(config, "ack_wait", q->settings.ack_wait_ns);
		/* A backoff would override ack_wait. */
		json_object_object_del(config, "backoff");
	}
	if (part > 0)
		json_put_u64(config, "max_ack_pending", 1);
	json_put_text(request, "stream_name", q->stream);
	json_put_member(request, "config", config);
	return request;
}

bool
jet_is_consumer_config_safe(const struct jet *q, unsigned int part,
    struct json_object *config)
{
	char filter[JET_SUBJECT_MAX];

	/* An unlimited max_deliver is -1, which json_get_u64() reads as 0. */
	return strcmp(json_get_text(config, "filter_subject"),
	    format_partition_filter(q, part, filter)) == 0 &&
	    json_get_u64(config, "max_deliver") == 0 &&
	    json_get_u64(config, "headers_only") == 0 &&
	    *json_get_text(config, "deliver_subject") == '\0' &&
	    json_get_u64(config, "ack_wait") >= q->settings.ack_wait_ns &&
	    (part == 0 || json_get_u64(config, "max_ack_pending") == 1);
}

static bool
has_reached_limit(struct json_object *info, const char *count_name,
    const char *limit_name)
{
	uint64_t limit =
	    json_get_u64(json_get_member(info, "config"), limit_name);

	return limit != 0 && json_get_u64(info, count_name) >= limit;
}

const char *
jet_explain_halted_consumer(unsigned int part, struct json_object *info)
{
	if (json_get_u64(info, "paused") != 0)
		return "is paused";
	if (part == 0 &&
	    has_reached_limit(info, "num_ack_pending", "max_ack_pending"))
		return "is at its limit max_ack_pending";
	if (has_reached_limit(info, "num_waiting", "max_waiting"))
		return "is at its limit max_waiting";
	return NULL;
}

int
jet_has_message_in_range(struct jet *q, unsigned int part, uint64_t first,
    uint64_t last)
{
	char filter[JET_SUBJECT_MAX];
	struct jet_raw_message raw;
	int rc = jet_fetch_message(q, first,
	    format_partition_filter(q, part, filter), &raw);

	return rc == 1 ? raw.seq <= last : rc;
}

static int
count_unkeyed_messages(struct jet *q, uint64_t *cnt)
{
	char filter[JET_SUBJECT_MAX];
	struct json_object *subjects;
	struct json_object_iter subject;

	if (jet_call_api(q, "STREAM.INFO", q->stream,
	    "{\"subjects_filter\":\"%s\"}",
	    format_partition_filter(q, 0, filter)) == -1)
		return -1;
	*cnt = 0;
	subjects =
	    json_get_member(json_get_member(q->answer, "state"), "subjects");
	if (!json_object_is_type(subjects, json_type_object))
		return 0;
	json_object_object_foreachC(subjects, subject)
		*cnt += json_object_get_uint64(subject.val);
	return 0;
}

/*
 * When the messages of a subject are removed out of order, a search on NATS 2.9
 * can miss the one that is left.  Its counts stay right, so we check them too.
 */
int
jet_still_stores_delivered(struct jet *q, unsigned int part)
{
	int found = jet_has_message_in_range(q, part, 1,
	    q->backlogs[part].last_delivered);
	uint64_t stored;

	if (found != 0 || part != 0 || q->version != SERVER_2_9)
		return found;
	if (count_unkeyed_messages(q, &stored) == -1)
		return -1;
	return stored > q->backlogs[0].pending;
}

int
jet_request_first_message(struct jet *q, unsigned int part, uint64_t first,
    const char *reply)
{
	char filter[JET_SUBJECT_MAX], text[JET_SUBJECT_MAX + 64];

	snprintf(text, sizeof(text), "{\"seq\":%" PRIu64 ",\"next_by_subj\":"
	    "\"%s\"}", first, format_partition_filter(q, part, filter));
	return jet_send_api(q, "STREAM.MSG.GET", q->stream, text, reply);
}

static int
send_create_request(struct jet_call *call, const char *reply)
{
	const struct jet_partition_list *parts = call->arg;
	struct json_object *request = json_object_new_object();
	char path[JET_SUBJECT_MAX];
	int rc;

	json_put_text(request, "durable_name", jet_format_consumer_name(call->q,
	    parts->group, parts->part[call->index], path));
	json_put_member(request, "max_ack_pending", json_object_new_int64(-1));
	request =
	    build_create_request(call->q, parts->part[call->index], request);
	/* Never overwrite the settings of an existing consumer. */
	json_put_text(request, "action", "create");
	rc = jet_send_api(call->q, "CONSUMER.DURABLE.CREATE", path,
	    json_object_get_string(request), reply);
	json_object_put(request);
	return rc;
}

/* Create them in parallel, because in a cluster each needs an election. */
int
jet_create_consumers(struct jet *q, struct jet_partition_list *parts)
{
	struct jet_call call = { .arg = parts, .cnt = parts->cnt,
	    .send = send_create_request, .harmless_errno = EEXIST,
	    .is_api = true };

	return jet_call_run(q, &call);
}

/*
 * Return 1 if deleting the consumer is unsafe, 0 if it is safe, and -1 on
 * error.  With several groups, the stream would drop the messages that only
 * this consumer still needs.
 */
static int
must_keep_consumer(struct jet *q, unsigned int part, struct json_object *info,
    uint64_t unused)
{
	const struct jet_backlog *backlog = &q->backlogs[part];

	if (q->settings.groups_cnt > 1 ||
	    jet_explain_halted_consumer(part, info) != NULL ||
	    json_get_u64(json_get_member(info, "delivered"),
	    "stream_seq") != backlog->last_delivered ||
	    json_get_u64(info, "num_ack_pending") != backlog->in_flight)
		return 1;
	return backlog->in_flight <= unused ? 0 :
	    jet_still_stores_delivered(q, part);
}

/*
 * NATS 2.9 cannot remove or create the files of a consumer while another
 * process creates it.  We ignore that EPROTO, since the caller surveys again.
 */
int
jet_replace_consumer(struct jet *q, unsigned int part, uint64_t unused)
{
	struct json_object *request;
	char path[JET_SUBJECT_MAX];
	int stays, rc = 0;

	(void)jet_format_consumer_name(q, q->group, part, path);
	if (jet_call_api(q, "CONSUMER.INFO", path, "{}") == -1)
		return errno == ENOENT ? 0 : -1;
	request = json_object_get(json_get_member(q->answer, "config"));
	stays = must_keep_consumer(q, part, q->answer, unused);
	request = build_create_request(q, part, request);
	if (stays == -1 || (stays == 0 && jet_call_api(q, "CONSUMER.DELETE",
	    path, "{}") == -1 && errno != ENOENT && errno != EPROTO))
		rc = -1;
	else if (stays == 0 || q->backlogs[part].is_misconfigured)
		rc = jet_call_api_object(q, "CONSUMER.DURABLE.CREATE", path,
		    request);
	json_object_put(request);
	return rc == -1 && errno != EPROTO ? -1 : stays == 0;
}
