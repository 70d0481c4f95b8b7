/*
 * attr: a queue's attributes at a server.
 *
 * Some attributes are fields of the stream's configuration.  The others are
 * text in the stream's description: "dsqueue 1", and then name=value.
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

#include "lib/base/num.h"
#include "lib/base/random.h"

#define TEXT_MAX	4096U		/* of a description */
#define FRESH_NS	NUM_NS_PER_S
#define LOOKS		10		/* in a second, how fast a queue grows */
#define RECORD_BYTES	46U		/* the server's own, and "NATS/1.0" */

/* --- where the values are kept ------------------------------------------- */

static bool
is_in_description(enum attr which)
{
	return attr_is_supported(which, ATTR_ON_NATS) &&
	    attr_table[which].nats_field == NULL;
}

/* Only the attributes that this back end itself acts on have named fields. */
static uint64_t *
setting_field(struct jet_setting *s, enum attr which)
{
	switch (which) {
	case ATTR_MAX_BYTES:
		return &s->max_bytes;
	case ATTR_TRIES:
		return &s->tries;
	case ATTR_CLOSED:
		return &s->closed;
	case ATTR_PAUSED:
		return &s->paused;
	case ATTR_ACK_WAIT_NS:
		return &s->ack_wait_ns;
	case ATTR_PARTITIONS:
		return &s->parts;
	default:
		return &s->others[which];
	}
}

/* The lower of our limit and the server's. */
static uint64_t
max_bytes(const struct jet *q)
{
	uint64_t ours = q->set.max_bytes, its = json_u64(q->config, "max_bytes");

	return ours == 0 || (its != 0 && its < ours) ? its : ours;
}

/* Return the value that the server reported last. */
static uint64_t
known_value(struct jet *q, enum attr which)
{
	if (which == ATTR_MAX_BYTES)
		return max_bytes(q);
	if (attr_table[which].nats_field != NULL)
		return json_u64(q->config, attr_table[which].nats_field);
	return *setting_field(&q->set, which);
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

/* Change our copy of the settings; jet_save() sends it to the server. */
static int
change_local_copy(struct jet *q, struct attr_setting setting)
{
	const char *field = attr_table[setting.which].nats_field;

	/* The server would replace 0 by its default of two minutes. */
	if (setting.which == ATTR_DEDUP_NS && setting.value == 0)
		return queue_fail(ENOTSUP,
		    "dedup-time=0: a NATS server always remembers ids");
	if (field != NULL)
		put_field(q->config, field, setting.value);
	else
		*setting_field(&q->set, setting.which) = setting.value;
	return 0;
}

/* --- the description ----------------------------------------------------- */

static void
reset_to_defaults(struct jet_setting *s)
{
	memset(s, 0, sizeof(*s));
	for (enum attr which = 0; which < ATTR_ALL; which++)
		if (is_in_description(which))
			*setting_field(s, which) = attr_table[which].initial;
	/* By default, only the server limits the size of a message. */
	*setting_field(s, ATTR_MAX_MESSAGE) = 0;
}

void
jet_default_settings(struct jet_setting *s)
{
	reset_to_defaults(s);
	snprintf(s->id, sizeof(s->id), "%016" PRIx64 "%016" PRIx64, random64(),
	    random64());
}

int
jet_write_settings(struct jet *q)
{
	struct jet_setting *s = &q->set;
	struct buf b = { 0 };
	int rc = buf_printf(&b, "dsqueue 1 id=%s", s->id);

	for (enum attr which = 0; which < ATTR_ALL && rc == 0; which++)
		if (is_in_description(which))
			rc = buf_printf(&b, " %s=%" PRIu64,
			    attr_table[which].name, *setting_field(s, which));
	if (rc == 0)
		rc = buf_printf(&b, " made=%" PRIu64, s->made);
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
	enum attr which;

	if (value == NULL)
		return;
	*value++ = '\0';
	which = attr_find(word);
	if (strcmp(word, "id") == 0)
		(void)strlcpy(s->id, value, sizeof(s->id));
	else if (strcmp(word, "group") == 0 && s->groups_cnt < JET_GROUPS_MAX)
		(void)strlcpy(s->groups[s->groups_cnt++], value,
		    sizeof(s->groups[0]));
	else if (strcmp(word, "made") == 0)
		s->made = strtoull(value, NULL, 10);
	else if (which != ATTR_ALL && is_in_description(which))
		*setting_field(s, which) = strtoull(value, NULL, 10);
}

/* Another thread may be reading the fixed members, so do not rewrite them. */
static void
update_settings(struct jet_setting *set, const struct jet_setting *new)
{
	size_t fixed = offsetof(struct jet_setting, tries);

	if (strcmp(set->id, new->id) != 0 || set->parts != new->parts ||
	    set->ack_wait_ns != new->ack_wait_ns)
		*set = *new;
	else
		memcpy((char *)set + fixed, (const char *)new + fixed,
		    sizeof(*set) - fixed);
}

int
jet_read_settings(struct jet *q, struct json_object *config)
{
	struct jet_setting s;
	char text[TEXT_MAX + 1], *rest = text, *word;
	unsigned long format = 0;

	/* An older queue lacks newer attributes, but never its partitions. */
	reset_to_defaults(&s);
	s.parts = 0;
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
	update_settings(&q->set, &s);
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
	if (jet_info(q, q->stream) == -1)
		return -1;
	q->read_at = mono_now();
	state = json_get(q->answer, "state");
	q->messages = json_u64(state, "messages");
	q->bytes = json_u64(state, "bytes");
	q->first_seq = json_u64(state, "first_seq");
	q->last_seq = json_u64(state, "last_seq");
	q->consumers = json_u64(state, "consumer_count");
	q->first_ns = q->messages == 0 ? 0 :
	    jet_parse_time(json_text(state, "first_ts"));
	if (json_get(json_get(q->answer, "cluster"), "name") != NULL)
		q->is_clustered = true;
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
jet_known_limits(struct jet *q, struct queue_limits *l)
{
	size_t most = line_payload_max(q->line);
	uint64_t values[ATTR_CACHED];

	most = most > 8192 ? most - 8192 : most / 2;	/* room for headers */
	for (enum attr which = 0; which < ATTR_CACHED; which++)
		values[which] = known_value(q, which);
	*l = queue_limits_from_values(values);
	if (l->max_message == 0 || l->max_message > most)
		l->max_message = most;
}

int
jet_get_attribute(struct queue *queue, enum attr which, uint64_t *value)
{
	*value = known_value(jet_of(queue), which);
	return 0;
}

/* --- setting ------------------------------------------------------------- */

int
jet_take_attributes(struct jet *q, const char *const *given)
{
	struct attr_setting setting;

	for (; given != NULL && *given != NULL; given++) {
		if (attr_parse_assignment(ATTR_ON_NATS, *given, &setting) == -1)
			return -1;
		if (change_local_copy(q, setting) == -1)
			return -1;
	}
	return 0;
}

/*
 * Refuse a limit below the number of messages, because the server would drop
 * the rest.  One second of pushes at the current rate is counted too.  The
 * total also stands in for the unknown number of messages of one key.
 */
static int
check_message_limit(struct jet *q, struct attr_setting setting)
{
	const struct attr_row *row = &attr_table[setting.which];
	uint64_t limit = setting.value, now, pushed = q->last_seq;

	if (limit == 0 || (setting.which != ATTR_MAX_MESSAGES &&
	    setting.which != ATTR_MAX_PER_KEY))
		return 0;
	(void)line_wait(q->line, 1, -1, mono_after(NUM_NS_PER_S / LOOKS));
	if (jet_read(q) == -1)
		return -1;
	now = q->messages + (q->last_seq - pushed) * LOOKS;
	if (now <= limit)
		return 0;
	return queue_fail(EAGAIN, "%s=%" PRIu64 " is too low: the queue holds, "
	    "or will soon hold, %" PRIu64 ", and the server would drop the "
	    "excess; consume some messages first", row->name, limit, now);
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
jet_check(struct queue *queue, struct attr_setting setting)
{
	struct jet *q = jet_of(queue);

	if (attr_table[setting.which].only_at_creation)
		return queue_fail(ENOTSUP, "%s= is fixed when a queue is made",
		    attr_table[setting.which].name);
	if (jet_read(q) == -1 || check_message_limit(q, setting) == -1)
		return -1;
	return change_local_copy(q, setting);
}

int
jet_set(struct queue *queue, struct attr_setting setting)
{
	struct jet *q = jet_of(queue);

	if (jet_check(queue, setting) == -1)
		return -1;
	if (setting.which == ATTR_MAX_BYTES && jet_reserve(q) == -1)
		return -1;
	return jet_save(q, setting.which == ATTR_REPLICAS);
}
