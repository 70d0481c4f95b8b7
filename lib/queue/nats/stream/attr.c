/*
 * attr: a queue's attributes at a server.
 *
 * What the server has a field for stands there; the rest is text in the
 * stream's description, "dsqueue 1" and then name=value.
 */

#include "stream.h"

#include <sys/param.h>

#include <errno.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "lib/num.h"
#include "lib/queue/value.h"
#include "lib/random.h"

#define TEXT_MAX	4096U		/* of a description */
#define FRESH_NS	NUM_NS_PER_S
#define LOOKS		10		/* in a second, how fast a queue grows */
#define RECORD_BYTES	46U		/* the server's own, and "NATS/1.0" */

/* --- attributes: their names, and where they stand ----------------------- */

enum { MAX_BYTES = 1 };			/* its place in attributes[] */

static const struct attribute {
	const char *name;
	enum value_kind kind;
	bool fixed;			/* once the queue is made */
	const char *field;		/* of the server; NULL: in the description */
	size_t offset;			/* then in struct jet_setting */
	uint64_t least, most;		/* most 0: any */
} attributes[] = {
#define SETTING(member)	.offset = offsetof(struct jet_setting, member)
	{ "max-messages", VALUE_COUNT, false, .field = "max_msgs" },
	[MAX_BYTES] = { "max-bytes", VALUE_SIZE, false, SETTING(max_bytes) },
	{ "max-message", VALUE_SIZE, false, SETTING(max_message) },
	{ "max-per-key", VALUE_COUNT, false, .field = "max_msgs_per_subject" },
	{ "dedup-time", VALUE_DURATION, false, .field = "duplicate_window" },
	{ "tries", VALUE_COUNT, false, SETTING(tries) },
	{ "backoff", VALUE_DURATION, false, SETTING(backoff_ns) },
	{ "closed", VALUE_YESNO, false, SETTING(closed) },
	{ "paused", VALUE_YESNO, false, SETTING(paused) },
	{ "ack-wait", VALUE_DURATION, true, SETTING(ack_wait_ns),
	    .least = 100 * NUM_NS_PER_MS },
	{ "partitions", VALUE_COUNT, true, SETTING(parts),
	    .least = 1, .most = JET_PARTS_MAX },
	{ "replicas", VALUE_COUNT, false, "num_replicas", .least = 1, .most = 5 },
	{ "made", VALUE_YESNO, true, SETTING(made) },	/* not for users */
};

#define ATTRIBUTES	(sizeof(attributes) / sizeof(attributes[0]))
#define SHOWN		(ATTRIBUTES - 1)

static uint64_t *
place(const struct attribute *a, const struct jet_setting *s)
{
	return (uint64_t *)(void *)((uintptr_t)s + a->offset);
}

/* The lower of our limit and the server's. */
static uint64_t
max_bytes(const struct jet *q)
{
	uint64_t ours = q->set.max_bytes, its = json_u64(q->config, "max_bytes");

	return ours == 0 || (its != 0 && its < ours) ? its : ours;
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
take_value(struct jet *q, const char *name, const char *text, bool making)
{
	const struct attribute *a = find(name);
	uint64_t v;

	if (a == NULL && (strcmp(name, "retain") == 0 ||
	    strcmp(name, "dedup-count") == 0 || strcmp(name, "rate") == 0))
		return queue_fail(ENOTSUP, "%s= is not supported on a "
		    "server", name);
	if (a == NULL || value_parse(a->kind, text, &v) == -1 || v < a->least ||
	    (a->most != 0 && v > a->most))
		return fail_with(EINVAL);
	/* It would take its default of two minutes for that. */
	if (v == 0 && strcmp(name, "dedup-time") == 0)
		return queue_fail(ENOTSUP, "dedup-time=0: a server always "
		    "remembers ids");
	if (a->fixed && !making)
		return queue_fail(ENOTSUP, "%s= is fixed when a queue is made",
		    name);
	if (a->field != NULL)
		put_field(q->config, a->field, v);
	else
		*place(a, &q->set) = v;
	return 0;
}

/* --- the description ----------------------------------------------------- */

void
jet_default_settings(struct jet_setting *s)
{
	*s = (struct jet_setting){ .parts = 16, .tries = 5,
	    .backoff_ns = NUM_NS_PER_S, .ack_wait_ns = 30 * NUM_NS_PER_S };
	snprintf(s->id, sizeof(s->id), "%016" PRIx64 "%016" PRIx64, random64(),
	    random64());
}

int
jet_write_settings(struct jet *q)
{
	const struct jet_setting *s = &q->set;
	struct buf b = { 0 };
	int rc = buf_printf(&b, "dsqueue 1 id=%s", s->id);

	for (size_t i = 0; i < ATTRIBUTES && rc == 0; i++)
		if (attributes[i].field == NULL)
			rc = buf_printf(&b, " %s=%" PRIu64, attributes[i].name,
			    *place(&attributes[i], s));
	for (size_t i = 0; i < s->groups_cnt && rc == 0; i++)
		rc = buf_printf(&b, " group=%s", s->groups[i]);
	if (rc == 0)
		json_put_text(q->config, "description", (char *)b.data);
	/* No message is small enough for a closed queue. */
	if (s->closed != 0 || s->made == 0)
		put_field(q->config, "max_msg_size", 1);
	else if (json_u64(q->config, "max_msg_size") == 1)
		put_field(q->config, "max_msg_size", 0);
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
		if (attributes[i].field == NULL &&
		    strcmp(attributes[i].name, word) == 0)
			*place(&attributes[i], s) = strtoull(value, NULL, 10);
}

int
jet_read_settings(struct jet *q, struct json_object *config)
{
	struct jet_setting s = { .parts = 0 };
	char text[TEXT_MAX + 1], *rest = text, *word;
	unsigned long format = 0;

	(void)strlcpy(text, json_text(config, "description"), sizeof(text));
	if (strncmp(text, "dsqueue ", 8) == 0)
		format = strtoul(text + 8, NULL, 10);
	if (format > 1)
		return fail_with(EPROTONOSUPPORT);
	while (format == 1 && (word = strsep(&rest, " ,;\n")) != NULL)
		read_word(&s, word);
	if (s.parts < 1 || s.parts > JET_PARTS_MAX || s.groups_cnt == 0 ||
	    s.id[0] == '\0')
		return queue_fail(ENOTDIR, "not a queue%s", q->consumers < 2 ? "" :
		    "; if the stream's description was edited, run qctl repair");
	/* What we know of consumers is about a queue that was removed. */
	if (q->parts != NULL && (s.parts + 1 != q->parts_cnt ||
	    strcmp(s.id, q->set.id) != 0))
		return fail_with(ENOENT);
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
	struct json_object *state;

	q->stale = false;
	q->read_at = mono_now();
	if (jet_info(q, q->stream) == -1)
		return -1;
	state = json_get(q->answer, "state");
	q->messages = json_u64(state, "messages");
	q->bytes = json_u64(state, "bytes");
	q->first_seq = json_u64(state, "first_seq");
	q->last_seq = json_u64(state, "last_seq");
	q->consumers = json_u64(state, "consumer_count");
	q->first_ns = q->messages == 0 ? 0 :
	    jet_parse_time(json_text(state, "first_ts"));
	json_object_put(q->config);
	q->config = json_object_get(json_get(q->answer, "config"));
	q->replicas = (unsigned int)json_u64(q->config, "num_replicas");
	q->per_key = json_u64(q->config, "max_msgs_per_subject") != 0;
	/* libnats does not report the version, but each has added fields. */
	q->version = json_get(q->config, "compression") == NULL ? 9 :
	    json_get(json_get(q->config, "metadata"), "_nats.ver") == NULL ? 10 : 11;
	return jet_read_settings(q, q->config);
}

/* --- settings of somebody else ------------------------------------------- */

/* With any other value messages are dropped, or stored where nobody looks. */
int
jet_check_settings(struct jet *q, bool mend)
{
	char subjects[JET_SUBJECT_MAX];
	const char *const vital[][2] = { { "subjects", subjects },
	    { "discard", "\"new\"" }, { "max_age", "0" },
	    { "subject_transform", "null" },
	    { "discard_new_per_subject", q->per_key ? "true" : "false" } };
	int wrong = 0;

	snprintf(subjects, sizeof(subjects), "[\"dsqueue.%s.>\"]", q->name);
	for (size_t i = 0; i < sizeof(vital) / sizeof(vital[0]); i++) {
		struct json_object *have = json_get(q->config, vital[i][0]),
		    *want = json_tokener_parse(vital[i][1]);

		/* What is false or 0 may be left out. */
		if (!json_object_equal(have, want) &&
		    (have != NULL || json_object_get_boolean(want)) && wrong++ == 0)
			(void)queue_fail(ENOTSUP, "stream %s has %s=%s and would lose "
			    "messages; qctl repair sets it back", q->stream, vital[i][0],
			    have == NULL ? "false" : json_object_get_string(have));
		if (mend)
			json_put(q->config, vital[i][0], json_object_get(want));
		json_object_put(want);
	}
	return wrong == 0 ? 0 : !mend ? fail_with(ENOTSUP) :
	    jet_do(q, "STREAM.UPDATE", q->stream, q->config);
}

int
jet_refresh(struct jet *q)
{
	return !q->stale && mono_now().ns - q->read_at.ns < FRESH_NS ? 0 :
	    jet_read(q);
}

uint64_t
jet_bytes_left(const struct jet *q)
{
	uint64_t most = max_bytes(q);

	return most == 0 ? UINT64_MAX : most > q->bytes ? most - q->bytes : 0;
}

uint64_t
jet_size(const struct jet_letter *l)
{
	uint64_t size = RECORD_BYTES + strlen(l->subject) + l->len;

	for (const char *const *h = l->headers; *h != NULL; h++)
		size += strlen(*h) + 2;
	return size;
}

int
jet_room_for(const struct jet *q, const struct jet_letter *l, uint64_t *room)
{
	uint64_t size = jet_size(l);

	if (size >= *room)
		return fail_with(size < max_bytes(q) ? EAGAIN : EMSGSIZE);
	*room -= size;
	return 0;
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
	const struct attribute *a;

	if (i >= SHOWN)
		return NULL;
	a = &attributes[i];
	value_format(a->kind, i == MAX_BYTES ? max_bytes(q) : a->field == NULL ?
	    *place(a, &q->set) : json_u64(q->config, a->field), value, value_len);
	return a->name;
}

/* --- setting ------------------------------------------------------------- */

int
jet_take_attributes(struct jet *q, const char *const *given)
{
	char name[64];

	for (; given != NULL && *given != NULL; given++) {
		size_t len = strcspn(*given, "=");

		if (len >= sizeof(name) || (*given)[len] == '\0')
			return queue_fail(EINVAL, "%s: no such attribute",
			    *given);
		(void)strlcpy(name, *given, len + 1);
		if (take_value(q, name, *given + len + 1, true) == -1)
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

	if (a == NULL || a->field == NULL ||
	    strncmp(a->field, "max_", 4) != 0 ||
	    value_parse(a->kind, value, &limit) == -1 || limit == 0)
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

/* Twice our limit, because version 2.9 drops old messages at its own. */
int
jet_reserve(struct jet *q)
{
	const char *text;

	if (jet_api(q, "INFO", "", "{}") == -1 ||
	    (text = json_object_get_string(q->answer)) == NULL)
		return -1;
	/* It is among the limits of the account, or of one of its tiers. */
	if (strstr(text, "\"max_bytes_required\": true") == NULL)
		put_field(q->config, "max_bytes", 0);
	else if (q->set.max_bytes != 0)
		put_field(q->config, "max_bytes", 2 * MAX(q->set.max_bytes, q->bytes));
	return 0;
}

/*
 * The stream aside keeps a copy of the description.  Its replicas follow only
 * when the user sets them, and its max_bytes only grows.
 */
int
jet_save(struct jet *q, bool replicas)
{
	struct json_object *c;
	uint64_t most = json_u64(q->config, "max_bytes");

	if (jet_write_settings(q) == -1 ||
	    jet_do(q, "STREAM.UPDATE", q->stream, q->config) == -1)
		return -1;
	if (jet_info(q, q->aside) == -1)
		return replicas ? -1 : 0;
	c = json_get(q->answer, "config");
	json_put_text(c, "description", json_text(q->config, "description"));
	if (replicas)
		json_put_u64(c, "num_replicas", json_u64(q->config, "num_replicas"));
	if (json_u64(c, "max_bytes") != 0 && json_u64(c, "max_bytes") < most)
		json_put_u64(c, "max_bytes", most);
	return jet_do(q, "STREAM.UPDATE", q->aside, c) == -1 && replicas ? -1 : 0;
}

int
jet_check(struct queue *queue, const char *name, const char *value)
{
	struct jet *q = jet_of(queue);

	return jet_read(q) == -1 || fits(q, find(name), value) == -1 ? -1 :
	    take_value(q, name, value, false);
}

int
jet_set(struct queue *queue, const char *name, const char *value)
{
	struct jet *q = jet_of(queue);

	if (jet_check(queue, name, value) == -1 ||
	    (strcmp(name, "max-bytes") == 0 && jet_reserve(q) == -1))
		return -1;
	return jet_save(q, strcmp(name, "replicas") == 0);
}
