/*
 * attr: a queue's attributes at a server.
 *
 * What the server has a field for stands there; the rest is text in the
 * stream's description, "dsqueue 1" and then name=value.
 */

#include "stream.h"

#include <errno.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "lib/num.h"

#define TEXT_MAX	4096U		/* of a description */
#define FRESH_NS	NUM_NS_PER_S
#define LOOKS		10		/* in a second, how fast a queue grows */
#define RECORD_BYTES	46U		/* the server's own, and "NATS/1.0" */

/* --- attributes: their names, and where they stand ----------------------- */

enum kind { COUNT, SIZE, DURATION, YESNO };
enum where { FIELD, DESCRIPTION };	/* in the configuration, or its text */
enum { MAX_BYTES = 1 };			/* its place in attributes[] */

static const struct attribute {
	const char *name;
	enum kind kind;
	enum where where;
	const char *field;		/* of the server; if set, it wins */
	size_t offset;			/* DESCRIPTION: in struct jet_setting */
	bool fixed;			/* once the queue is made */
} attributes[] = {
	{ "max-messages", COUNT, FIELD, "max_msgs", 0, false },
	[MAX_BYTES] = { "max-bytes", SIZE, DESCRIPTION, "max_bytes",
	    offsetof(struct jet_setting, max_bytes), false },
	{ "max-message", SIZE, DESCRIPTION, NULL,
	    offsetof(struct jet_setting, max_message), false },
	{ "max-per-key", COUNT, FIELD, "max_msgs_per_subject", 0, false },
	{ "dedup-time", DURATION, FIELD, "duplicate_window", 0, false },
	{ "tries", COUNT, DESCRIPTION, NULL,
	    offsetof(struct jet_setting, tries), false },
	{ "backoff", DURATION, DESCRIPTION, NULL,
	    offsetof(struct jet_setting, backoff_ns), false },
	{ "closed", YESNO, DESCRIPTION, NULL,
	    offsetof(struct jet_setting, closed), false },
	{ "paused", YESNO, DESCRIPTION, NULL,
	    offsetof(struct jet_setting, paused), false },
	{ "ack-wait", DURATION, DESCRIPTION, NULL,
	    offsetof(struct jet_setting, ack_wait_ns), true },
	{ "partitions", COUNT, DESCRIPTION, NULL,
	    offsetof(struct jet_setting, parts), true },
	{ "replicas", COUNT, FIELD, "num_replicas", 0, false },
	/* Not for users: */
	{ "made", YESNO, DESCRIPTION, NULL,
	    offsetof(struct jet_setting, made), true },
};

#define ATTRIBUTES	(sizeof(attributes) / sizeof(attributes[0]))
#define SHOWN		(ATTRIBUTES - 1)

static uint64_t *
place(const struct attribute *a, const struct jet_setting *s)
{
	return (uint64_t *)(void *)((uintptr_t)s + a->offset);
}

static uint64_t
value_now(const struct jet *q, const struct attribute *a)
{
	uint64_t v = a->field == NULL ? 0 : json_u64(q->config, a->field);

	return v != 0 || a->where == FIELD ? v : *place(a, &q->set);
}

static int
parse(const struct attribute *a, const char *text, uint64_t *out)
{
	int64_t ns;

	*out = 0;
	switch (a->kind) {
	case COUNT:
		return num_u64(text, 0, INT64_MAX, out);
	case SIZE:
		return num_size(text, out);
	case DURATION:
		if (num_duration(text, &ns) == -1)
			return -1;
		*out = (uint64_t)ns;
		return 0;
	case YESNO:
		*out = strcmp(text, "yes") == 0;
		break;
	}
	return *out == 1 || strcmp(text, "no") == 0 ? 0 : -1;
}

/* What nothing can be said of, or what would be half a promise. */
static bool
sane(const struct attribute *a, uint64_t v)
{
	if (strcmp(a->name, "partitions") == 0)
		return v >= 1 && v <= JET_PARTS_MAX;
	if (strcmp(a->name, "replicas") == 0)
		return v >= 1 && v <= 5;
	if (strcmp(a->name, "ack-wait") == 0)
		return v >= (uint64_t)(100 * NUM_NS_PER_MS);
	return true;
}

static const struct attribute *
find(const char *name)
{
	for (size_t i = 0; i < SHOWN; i++)
		if (strcmp(attributes[i].name, name) == 0)
			return &attributes[i];
	return NULL;
}

/* Limits of 0 are none here, and -1 there. */
static void
put_field(struct json_object *config, const char *field, uint64_t v)
{
	bool limit = strncmp(field, "max_", 4) == 0;

	json_put(config, field, json_object_new_int64(limit && v == 0 ? -1 :
	    (int64_t)v));
	if (strcmp(field, "max_msgs_per_subject") == 0)
		json_put(config, "discard_new_per_subject",
		    json_object_new_boolean(v != 0));
}

static int
take_value(struct json_object *config, struct jet_setting *s,
    const char *name, const char *text, bool making)
{
	const struct attribute *a = find(name);
	uint64_t v;

	if (a == NULL && (strcmp(name, "retain") == 0 ||
	    strcmp(name, "dedup-count") == 0 || strcmp(name, "rate") == 0))
		return queue_fail(ENOTSUP, "%s= is not to be had from a "
		    "server", name);
	if (a == NULL || parse(a, text, &v) == -1 || !sane(a, v)) {
		errno = EINVAL;
		return -1;
	}
	/* It would take its default of two minutes for that. */
	if (v == 0 && strcmp(name, "dedup-time") == 0)
		return queue_fail(ENOTSUP, "dedup-time=0: a server always "
		    "remembers ids");
	if (a->fixed && !making)
		return queue_fail(ENOTSUP, "%s= is fixed when a queue is made",
		    name);
	if (a->field != NULL)
		put_field(config, a->field, a->where == FIELD ? v : 0);
	if (a->where == DESCRIPTION)
		*place(a, s) = v;
	return 0;
}

/* --- the description ----------------------------------------------------- */

int
jet_write_settings(struct json_object *config, const struct jet_setting *s)
{
	struct buf b = { 0 };
	int rc = buf_printf(&b, "dsqueue 1 id=%s", s->id);

	for (size_t i = 0; i < ATTRIBUTES && rc == 0; i++)
		if (attributes[i].where == DESCRIPTION)
			rc = buf_printf(&b, " %s=%" PRIu64, attributes[i].name,
			    *place(&attributes[i], s));
	for (size_t i = 0; i < s->groups_cnt && rc == 0; i++)
		rc = buf_printf(&b, " group=%s", s->groups[i]);
	if (rc == 0 && (rc = buf_put_byte(&b, '\0')) == 0)
		json_put(config, "description",
		    json_object_new_string((char *)b.data));
	/* That is what makes it closed. */
	json_put(config, "max_msg_size", json_object_new_int64(s->closed != 0 ||
	    s->made == 0 ? 1 : -1));
	buf_release(&b);
	return rc;
}

static void
read_word(struct jet_setting *s, char *word)
{
	char *value = strchr(word, '=');

	if (value == NULL)
		return;
	*value++ = '\0';
	if (strcmp(word, "id") == 0)
		(void)strlcpy(s->id, value, sizeof(s->id));
	else if (strcmp(word, "group") == 0 && s->groups_cnt < JET_GROUPS_MAX)
		(void)strlcpy(s->groups[s->groups_cnt++], value,
		    sizeof(s->groups[0]));
	for (size_t i = 0; i < ATTRIBUTES; i++)
		if (attributes[i].where == DESCRIPTION &&
		    strcmp(attributes[i].name, word) == 0)
			*place(&attributes[i], s) = strtoull(value, NULL, 10);
}

static int
read_description(struct jet *q)
{
	struct jet_setting s = { .parts = 0 };
	char text[TEXT_MAX + 1], *rest = text, *word;

	(void)strlcpy(text, json_text(q->config, "description"), sizeof(text));
	word = strsep(&rest, " ");
	if (strcmp(word, "dsqueue") != 0 ||
	    (word = strsep(&rest, " ")) == NULL) {
		errno = ENOTDIR;
		return -1;
	}
	if (strcmp(word, "1") != 0) {
		errno = EPROTONOSUPPORT;
		return -1;
	}
	while ((word = strsep(&rest, " ")) != NULL)
		read_word(&s, word);
	if (s.parts < 1 || s.parts > JET_PARTS_MAX || s.groups_cnt == 0 ||
	    s.id[0] == '\0') {
		errno = EBADMSG;
		return -1;
	}
	/* What we know of consumers is about a queue that was removed. */
	if (q->parts != NULL && (s.parts + 1 != q->parts_cnt ||
	    strcmp(s.id, q->set.id) != 0)) {
		errno = ENOENT;
		return -1;
	}
	q->set = s;
	return 0;
}

/* --- reading ------------------------------------------------------------- */

/* "2026-11-23T10:00:00.123456789Z" */
int64_t
jet_parse_time(const char *text)
{
	struct tm tm = { 0 };
	const char *p = strptime(text, "%Y-%m-%dT%H:%M:%S", &tm);
	int64_t ns = 0, unit = NUM_NS_PER_S;

	if (p == NULL || tm.tm_year < 70)
		return 0;
	if (*p == '.')
		for (p++; *p >= '0' && *p <= '9' && unit > 1; p++)
			ns += (*p - '0') * (unit /= 10);
	return (int64_t)timegm(&tm) * NUM_NS_PER_S + ns;
}

int
jet_read(struct jet *q)
{
	struct json_object *a, *state;

	q->stale = false;
	q->read_at = mono_now();
	if ((a = jet_api(q, "STREAM.INFO", q->stream, "")) == NULL)
		return -1;
	state = json_object_object_get(a, "state");
	q->messages = json_u64(state, "messages");
	q->bytes = json_u64(state, "bytes");
	q->first_seq = json_u64(state, "first_seq");
	q->last_seq = json_u64(state, "last_seq");
	q->consumers = json_u64(state, "consumer_count");
	q->first_ns = q->messages == 0 ? 0 :
	    jet_parse_time(json_text(state, "first_ts"));
	json_object_put(q->config);
	q->config = json_object_get(json_object_object_get(a, "config"));
	q->replicas = (unsigned int)json_u64(q->config, "num_replicas");
	json_object_put(a);
	return read_description(q);
}

/* --- settings of somebody else ------------------------------------------- */

/* With any other value messages are dropped, or stored where nobody looks. */
static struct json_object *
vital_settings(const struct jet *q)
{
	struct json_object *o = json_object_new_object(),
	    *subjects = json_object_new_array();
	char text[JET_SUBJECT_MAX];

	snprintf(text, sizeof(text), "dsqueue.%s.>", q->name);
	json_object_array_add(subjects, json_object_new_string(text));
	json_put(o, "subjects", subjects);
	json_put(o, "discard", json_object_new_string("new"));
	json_put_u64(o, "max_age", 0);
	json_put(o, "subject_transform", NULL);
	json_put(o, "discard_new_per_subject", json_object_new_boolean(
	    json_u64(q->config, "max_msgs_per_subject") != 0));
	return o;
}

int
jet_check_settings(const struct jet *q)
{
	struct json_object *vital = vital_settings(q), *have;
	int rc = 0;

	json_object_object_foreach(vital, name, want) {
		have = json_object_object_get(q->config, name);
		/* What is false or 0 may be left out. */
		if (json_object_equal(have, want) ||
		    (have == NULL && !json_object_get_boolean(want)))
			continue;
		rc = queue_fail(ENOTSUP, "stream %s has %s=%s and would lose "
		    "messages; qctl repair sets it back", q->stream, name,
		    have == NULL ? "false" : json_object_get_string(have));
		break;
	}
	json_object_put(vital);
	return rc;
}

int
jet_mend_settings(struct jet *q)
{
	struct json_object *vital;

	if (jet_check_settings(q) == 0)
		return 0;
	vital = vital_settings(q);
	json_object_object_foreach(vital, name, want) {
		json_put(q->config, name, json_object_get(want));
	}
	json_object_put(vital);
	return jet_do(q, "STREAM.UPDATE", q->stream,
	    json_object_get(q->config));
}

int
jet_refresh(struct jet *q)
{
	return !q->stale && mono_now().ns - q->read_at.ns < FRESH_NS ? 0 :
	    jet_read(q);
}

static uint64_t
max_bytes(const struct jet *q)
{
	return value_now(q, &attributes[MAX_BYTES]);
}

uint64_t
jet_bytes_left(const struct jet *q)
{
	uint64_t most = max_bytes(q);

	return most == 0 ? UINT64_MAX : most > q->bytes ? most - q->bytes : 0;
}

int
jet_room_for(const struct jet *q, const struct jet_out *out, uint64_t *room)
{
	uint64_t size = RECORD_BYTES + strlen((char *)out->subject.data) +
	    out->len;

	for (const char *const *h = out->headers; *h != NULL; h++)
		size += strlen(*h) + 2;
	if (size < *room) {
		*room -= size;
		return 0;
	}
	errno = size < max_bytes(q) ? EAGAIN : EMSGSIZE;
	return -1;
}

void
jet_limits(struct queue *queue, struct queue_limits *l)
{
	struct jet *q = jet_of(queue);
	size_t most = line_payload_max(q->line);

	most = most > 8192 ? most - 8192 : most / 2;	/* room for headers */
	(void)jet_refresh(q);		/* else what was true last */
	*l = (struct queue_limits){
		.max_messages = json_u64(q->config, "max_msgs"),
		.max_bytes = max_bytes(q),
		.max_message = q->set.max_message != 0 &&
		    q->set.max_message < most ? q->set.max_message : most,
		.max_per_key = json_u64(q->config, "max_msgs_per_subject"),
		.dedup_ns = (int64_t)json_u64(q->config, "duplicate_window"),
		.tries = q->set.tries,
		.backoff_ns = (int64_t)q->set.backoff_ns,
		.closed = q->set.closed != 0,
		.paused = q->set.paused != 0,
	};
}

const char *
jet_attribute(struct queue *queue, size_t i, char *value, size_t value_len)
{
	struct jet *q = jet_of(queue);
	char text[32];
	uint64_t v;

	if (i >= SHOWN)
		return NULL;
	v = value_now(q, &attributes[i]);
	switch (attributes[i].kind) {
	case COUNT:
		snprintf(text, sizeof(text), "%" PRIu64, v);
		break;
	case SIZE:
		num_format_size(v, text, sizeof(text));
		break;
	case DURATION:
		num_format_duration((int64_t)v, text, sizeof(text));
		break;
	case YESNO:
		snprintf(text, sizeof(text), "%s", v != 0 ? "yes" : "no");
		break;
	}
	snprintf(value, value_len, "%s", text);
	return attributes[i].name;
}

/* --- setting ------------------------------------------------------------- */

int
jet_take_attributes(struct json_object *config, struct jet_setting *s,
    const char *const *given)
{
	char name[64];

	for (; given != NULL && *given != NULL; given++) {
		size_t len = strcspn(*given, "=");

		if (len >= sizeof(name) || (*given)[len] == '\0')
			return queue_fail(EINVAL, "%s: no such attribute",
			    *given);
		memcpy(name, *given, len);
		name[len] = '\0';
		if (take_value(config, s, name, *given + len + 1, true) == 0)
			continue;
		return errno != EINVAL ? -1 : queue_fail(EINVAL, "%s: no such "
		    "attribute, or no such value of it", *given);
	}
	return 0;
}

/*
 * The server drops what is above a new limit: then it is not set.  Messages that
 * are pushed meanwhile count, too: as many as come in a second now.  Nobody
 * counts those of each key; there are no more of one than of all.
 */
static int
fits(struct jet *q, const struct attribute *a, const char *value)
{
	uint64_t limit, now, pushed = q->last_seq;

	if (a == NULL || a->where != FIELD ||
	    strncmp(a->field, "max_", 4) != 0 ||
	    parse(a, value, &limit) == -1 || limit == 0)
		return 0;
	(void)line_wait(q->line, 1, -1, mono_after(NUM_NS_PER_S / LOOKS));
	if (jet_read(q) == -1)
		return -1;
	now = q->messages + (q->last_seq - pushed) * LOOKS;
	if (now <= limit)
		return 0;
	return queue_fail(EAGAIN, "%s=%" PRIu64 " is less than the %" PRIu64
	    " that are there or come within a second, and the server would "
	    "drop the rest; take some first", a->name, limit, now);
}

/* Dead letters are kept as safely as messages. */
static int
copy_replicas(struct jet *q)
{
	struct json_object *a = jet_api(q, "STREAM.INFO", q->aside, ""), *c;

	if (a == NULL)
		return -1;
	c = json_object_get(json_object_object_get(a, "config"));
	json_object_put(a);
	json_put_u64(c, "num_replicas", json_u64(q->config, "num_replicas"));
	return jet_do(q, "STREAM.UPDATE", q->aside, c);
}

int
jet_check(struct queue *queue, const char *name, const char *value)
{
	struct jet *q = jet_of(queue);

	return jet_read(q) == -1 || fits(q, find(name), value) == -1 ? -1 :
	    take_value(q->config, &q->set, name, value, false);
}

int
jet_set(struct queue *queue, const char *name, const char *value)
{
	struct jet *q = jet_of(queue);

	if (jet_check(queue, name, value) == -1 ||
	    jet_write_settings(q->config, &q->set) == -1 ||
	    jet_do(q, "STREAM.UPDATE", q->stream,
	    json_object_get(q->config)) == -1)
		return -1;
	return strcmp(name, "replicas") == 0 ? copy_replicas(q) : 0;
}
