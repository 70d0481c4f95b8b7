/*
 * consumer: the server's consumers of a stream: one for each partition of each
 * group, so that the messages of a partition are taken one by one.  An operator
 * may change any setting that vital() does not need.
 */

#include "stream.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* Of the bytes that a group's name may have, only the dot needs encoding. */
const char *
jet_consumer(const struct jet *q, uint32_t group, unsigned int part,
    char path[JET_SUBJECT_MAX])
{
	char *name = stpcpy(stpcpy(path, q->stream), "."), *p = name;

	for (const char *g = q->set.groups[group - 1]; *g != '\0'; g++)
		p = *g == '.' ? stpcpy(p, "=2E") : mempcpy(p, g, 1);
	snprintf(p, 16, "-%u", part);
	return name;
}

static const char *
filter_of(const struct jet *q, unsigned int part, char filter[JET_SUBJECT_MAX])
{
	if (part == 0)
		snprintf(filter, JET_SUBJECT_MAX, "dsqueue.%s.free.>", q->name);
	else
		snprintf(filter, JET_SUBJECT_MAX, "dsqueue.%s.key.%u.>",
		    q->name, part);
	return filter;
}

/* Returns a request for a consumer with config, which it corrects and takes. */
static struct json_object *
vital(const struct jet *q, unsigned int part, struct json_object *config)
{
	struct json_object *o = json_object_new_object();
	char filter[JET_SUBJECT_MAX];

	json_put_text(config, "filter_subject", filter_of(q, part, filter));
	json_put_text(config, "deliver_policy", "all");
	json_put_text(config, "ack_policy", "explicit");
	json_put(config, "max_deliver", json_object_new_int64(-1));
	json_object_object_del(config, "filter_subjects");
	json_object_object_del(config, "headers_only");
	json_object_object_del(config, "deliver_subject");
	if (json_u64(config, "ack_wait") < q->set.ack_wait_ns) {
		json_put_u64(config, "ack_wait", q->set.ack_wait_ns);
		json_object_object_del(config, "backoff");	/* overrides it */
	}
	if (part > 0)
		json_put_u64(config, "max_ack_pending", 1);
	json_put_text(o, "stream_name", q->stream);
	json_put(o, "config", config);
	return o;
}

bool
jet_consumer_serves(const struct jet *q, unsigned int part,
    struct json_object *config)
{
	char filter[JET_SUBJECT_MAX];

	return strcmp(json_text(config, "filter_subject"),
	    filter_of(q, part, filter)) == 0 &&
	    json_u64(config, "max_deliver") == 0 &&	/* -1: for ever */
	    json_u64(config, "headers_only") == 0 &&
	    *json_text(config, "deliver_subject") == '\0' &&
	    json_u64(config, "ack_wait") >= q->set.ack_wait_ns &&
	    (part == 0 || json_u64(config, "max_ack_pending") == 1);
}

static bool
reached(struct json_object *info, const char *number, const char *limit)
{
	uint64_t most = json_u64(json_get(info, "config"), limit);

	return most != 0 && json_u64(info, number) >= most;
}

const char *
jet_consumer_halted(unsigned int part, struct json_object *info)
{
	if (json_u64(info, "paused") != 0)
		return "is paused";
	if (part == 0 && reached(info, "num_ack_pending", "max_ack_pending"))
		return "is at its limit max_ack_pending";
	return reached(info, "num_waiting", "max_waiting") ?
	    "is at its limit max_waiting" : NULL;
}

int
jet_stores(struct jet *q, unsigned int part, uint64_t first, uint64_t last)
{
	char filter[JET_SUBJECT_MAX];
	struct jet_form f;
	int rc = jet_get(q, first, filter_of(q, part, filter), &f);

	return rc == 1 ? f.seq <= last : rc;
}

static int
count_unkeyed(struct jet *q, uint64_t *cnt)
{
	char filter[JET_SUBJECT_MAX];
	struct json_object *subjects;
	struct json_object_iter subject;

	if (jet_api(q, "STREAM.INFO", q->stream, "{\"subjects_filter\":\"%s\"}",
	    filter_of(q, 0, filter)) == -1)
		return -1;
	*cnt = 0;
	subjects = json_get(json_get(q->answer, "state"), "subjects");
	if (!json_object_is_type(subjects, json_type_object))
		return 0;
	json_object_object_foreachC(subjects, subject)
		*cnt += json_object_get_uint64(subject.val);
	return 0;
}

/*
 * When the messages of a subject are removed out of order, a search of version
 * 2.9 can miss the one that is left.  Its counts stay right.
 */
int
jet_stores_delivered(struct jet *q, unsigned int part)
{
	int found = jet_stores(q, part, 1, q->parts[part].last);
	uint64_t stored;

	if (found != 0 || part != 0 || q->version != 9)
		return found;
	if (count_unkeyed(q, &stored) == -1)
		return -1;
	return stored > q->parts[0].pending;
}

int
jet_send_first(struct jet *q, unsigned int part, uint64_t first,
    const char *reply)
{
	char filter[JET_SUBJECT_MAX], text[JET_SUBJECT_MAX + 64];

	snprintf(text, sizeof(text), "{\"seq\":%" PRIu64 ",\"next_by_subj\":"
	    "\"%s\"}", first, filter_of(q, part, filter));
	return jet_send_api(q, "STREAM.MSG.GET", q->stream, text, reply);
}

static int
send_consumer(struct jet_ask *ask, const char *reply)
{
	const struct jet_parts *parts = ask->arg;
	struct json_object *o = json_object_new_object();
	char path[JET_SUBJECT_MAX];
	int rc;

	json_put_text(o, "durable_name",
	    jet_consumer(ask->q, parts->group, parts->part[ask->i], path));
	json_put(o, "max_ack_pending", json_object_new_int64(-1));
	o = vital(ask->q, parts->part[ask->i], o);
	json_put_text(o, "action", "create");	/* never an update */
	rc = jet_send_api(ask->q, "CONSUMER.DURABLE.CREATE", path,
	    json_object_get_string(o), reply);
	json_object_put(o);
	return rc;
}

/* In a cluster each takes an election: all at once. */
int
jet_make_consumers(struct jet *q, struct jet_parts *parts)
{
	struct jet_ask ask = { .arg = parts, .cnt = parts->cnt,
	    .send = send_consumer, .harmless = EEXIST, .api = true };

	return jet_ask(q, &ask);
}

/* With several groups the stream would drop what only this consumer wanted. */
static int
must_stay(struct jet *q, unsigned int part, struct json_object *info,
    uint64_t unused)
{
	const struct jet_part *p = &q->parts[part];

	if (q->set.groups_cnt > 1 || jet_consumer_halted(part, info) != NULL ||
	    json_u64(json_get(info, "delivered"), "stream_seq") != p->last ||
	    json_u64(info, "num_ack_pending") != p->out)
		return 1;
	return p->out <= unused ? 0 : jet_stores_delivered(q, part);
}

/*
 * EPROTO: version 2.9 cannot remove or create the files of a consumer that
 * another process creates at this moment.  The caller looks again.
 */
int
jet_replace_consumer(struct jet *q, unsigned int part, uint64_t unused)
{
	struct json_object *o;
	char path[JET_SUBJECT_MAX];
	int stays, rc = 0;

	(void)jet_consumer(q, q->group, part, path);
	if (jet_api(q, "CONSUMER.INFO", path, "{}") == -1)
		return errno == ENOENT ? 0 : -1;
	o = json_object_get(json_get(q->answer, "config"));
	stays = must_stay(q, part, q->answer, unused);
	o = vital(q, part, o);
	if (stays == -1 || (stays == 0 && jet_api(q, "CONSUMER.DELETE", path,
	    "{}") == -1 && errno != ENOENT && errno != EPROTO))
		rc = -1;
	else if (stays == 0 || q->parts[part].changed)
		rc = jet_do(q, "CONSUMER.DURABLE.CREATE", path, o);
	json_object_put(o);
	return rc == -1 && errno != EPROTO ? -1 : stays == 0;
}
