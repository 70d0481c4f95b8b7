/*
 * consumer: the server's consumers of a stream: one for each partition of each
 * group, so that what is in a partition is taken one by one.
 */

#include "stream.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

int
jet_consumer(const struct jet *q, uint32_t group, unsigned int part,
    char name[JET_NAME_MAX])
{
	struct buf b = { 0 };
	const char *g = q->set.groups[group - 1];
	int rc = jet_encode(&b, g, strlen(g), SIZE_MAX) == -1 ||
	    buf_put_byte(&b, '\0') == -1 ? -1 : 0;

	if (rc == 0)
		snprintf(name, JET_NAME_MAX, "%s-%u", (char *)b.data, part);
	buf_release(&b);
	return rc;
}

static void
filter_of(const struct jet *q, unsigned int part, char filter[JET_SUBJECT_MAX])
{
	if (part == 0)
		snprintf(filter, JET_SUBJECT_MAX, "dsqueue.%s.free.>", q->name);
	else
		snprintf(filter, JET_SUBJECT_MAX, "dsqueue.%s.key.%u.>",
		    q->name, part);
}

/* One for each partition: what is in it is taken one by one. */
static struct json_object *
consumer_config(const struct jet *q, const char *name, unsigned int part)
{
	struct json_object *o = json_object_new_object(),
	    *c = json_object_new_object();
	char filter[JET_SUBJECT_MAX];

	filter_of(q, part, filter);
	json_put(c, "durable_name", json_object_new_string(name));
	json_put(c, "deliver_policy", json_object_new_string("all"));
	json_put(c, "ack_policy", json_object_new_string("explicit"));
	json_put(c, "replay_policy", json_object_new_string("instant"));
	json_put_u64(c, "ack_wait", q->set.ack_wait_ns);
	json_put(c, "max_deliver", json_object_new_int64(-1));
	json_put(c, "max_ack_pending", json_object_new_int64(part == 0 ? -1 : 1));
	json_put(c, "filter_subject", json_object_new_string(filter));
	json_put(o, "stream_name", json_object_new_string(q->stream));
	json_put(o, "config", c);
	return o;
}

bool
jet_consumer_serves(const struct jet *q, unsigned int part,
    struct json_object *config)
{
	char filter[JET_SUBJECT_MAX];

	filter_of(q, part, filter);
	return strcmp(json_text(config, "filter_subject"), filter) == 0 &&
	    json_u64(config, "max_deliver") == 0 &&	/* -1: for ever */
	    strcmp(json_text(config, "headers_only"), "true") != 0 &&
	    *json_text(config, "deliver_subject") == '\0' &&
	    json_u64(config, "ack_wait") >= q->set.ack_wait_ns &&
	    (part == 0 || json_u64(config, "max_ack_pending") == 1);
}

/* Question i is for the partition i mod (parts + 1) of a group. */
static int
send_consumer(struct jet *q, void *arg, size_t i, const char *reply)
{
	unsigned int part = (unsigned int)(i % (q->set.parts + 1));
	char name[JET_NAME_MAX], subject[JET_SUBJECT_MAX];
	struct json_object *o;
	const char *text;
	int rc;

	(void)arg;
	if (jet_consumer(q, (uint32_t)(i / (q->set.parts + 1)) + 1, part,
	    name) == -1)
		return -1;
	snprintf(subject, sizeof(subject),
	    "$JS.API.CONSUMER.DURABLE.CREATE.%s.%s", q->stream, name);
	o = consumer_config(q, name, part);
	text = json_object_to_json_string_ext(o, JSON_C_TO_STRING_PLAIN);
	rc = line_send(q->line, subject, reply, NULL, text, strlen(text));
	json_object_put(o);
	return rc;
}

static int
made_consumer(struct jet *q, void *arg, size_t i, struct line_msg *m)
{
	(void)arg;
	(void)i;
	return jet_answer(q, m, NULL);
}

/* In a cluster each takes an election: all at once. */
int
jet_make_consumers(struct jet *q)
{
	struct jet_ask ask = { .send = send_consumer,
	    .answer = made_consumer, .api = true,
	    .cnt = q->set.groups_cnt * (q->set.parts + 1) };

	return jet_ask(q, &ask);
}

int
jet_drop_consumer(struct jet *q, uint32_t group, unsigned int part)
{
	char name[JET_NAME_MAX], where[2 * JET_NAME_MAX + 20];

	if (jet_consumer(q, group, part, name) == -1)
		return -1;
	snprintf(where, sizeof(where), "%s.%s", q->stream, name);
	/* EPROTO: version 2.9 cannot remove the files of one that somebody
	 * makes again at this moment, but the old one is gone. */
	return jet_do(q, "CONSUMER.DELETE", where, NULL) == -1 &&
	    errno != ENOENT && errno != EPROTO ? -1 : 0;
}
