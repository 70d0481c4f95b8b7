/*
 * attributes: read, check and change the attributes of a queue on a server.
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

#define DESCRIPTION_MAX	4096U
#define HEADER_ROOM	8192		/* Bytes that we keep for headers. */
#define FRESH_NS	NUM_NS_PER_S
/* We measure a queue's growth for 1/SAMPLES_PER_S of a second. */
#define SAMPLES_PER_S	10
/* The server's overhead for each message, including "NATS/1.0". */
#define RECORD_BYTES	46U

/* --- where the values are kept ------------------------------------------- */

static bool
is_in_description(enum attr which)
{
	return attr_is_supported(which, ATTR_ON_NATS) &&
	    attr_table[which].nats_field == NULL;
}

/* Only the attributes that this back end itself acts on have named fields. */
static uint64_t *
find_setting_field(struct jet_settings *settings, enum attr which)
{
	switch (which) {
	case ATTR_MAX_BYTES:
		return &settings->max_bytes;
	case ATTR_TRIES:
		return &settings->tries;
	case ATTR_CLOSED:
		return &settings->closed;
	case ATTR_PAUSED:
		return &settings->paused;
	case ATTR_ACK_WAIT_NS:
		return &settings->ack_wait_ns;
	case ATTR_PARTITIONS:
		return &settings->partitions;
	default:
		return &settings->others[which];
	}
}

/* Return the lower of max-bytes and the stream's own limit, or 0 for none. */
static uint64_t
get_byte_limit(const struct jet *q)
{
	uint64_t ours = q->settings.max_bytes,
	    servers = json_get_u64(q->config, "max_bytes");

	return ours == 0 || (servers != 0 && servers < ours) ? servers : ours;
}

/* Return the value that the server reported last. */
static uint64_t
get_cached_value(struct jet *q, enum attr which)
{
	if (which == ATTR_MAX_BYTES)
		return get_byte_limit(q);
	if (attr_table[which].nats_field != NULL)
		return json_get_u64(q->config, attr_table[which].nats_field);
	return *find_setting_field(&q->settings, which);
}

/* Our attributes say 0 for "no limit", where the server wants -1. */
static void
set_config_field(struct json_object *config, const char *field, uint64_t value)
{
	bool is_limit = strncmp(field, "max_", 4) == 0;

	if (is_limit && value == 0)
		json_put_member(config, field, json_object_new_int64(-1));
	else
		json_put_u64(config, field, value);
	if (strcmp(field, "max_msgs_per_subject") == 0)
		json_put_member(config, "discard_new_per_subject",
		    json_object_new_boolean(value != 0));
}

/*
 * Change our copy of the settings; jet_save_settings() sends it to the server.
 */
static int
set_cached_attribute(struct jet *q, struct attr_setting setting)
{
	const char *field = attr_table[setting.which].nats_field;

	/* The server would replace 0 by its default of two minutes. */
	if (setting.which == ATTR_DEDUP_NS && setting.value == 0)
		return queue_fail(ENOTSUP,
		    "dedup-time=0: a NATS server always remembers ids");
	if (field != NULL)
		set_config_field(q->config, field, setting.value);
	else
		*find_setting_field(&q->settings, setting.which) =
		    setting.value;
	return 0;
}

/* --- the description ----------------------------------------------------- */

static void
reset_to_defaults(struct jet_settings *settings)
{
	memset(settings, 0, sizeof(*settings));
	for (enum attr which = 0; which < ATTR_ALL; which++)
		if (is_in_description(which))
			*find_setting_field(settings, which) =
			    attr_table[which].initial;
	/* By default, only the server limits the size of a message. */
	*find_setting_field(settings, ATTR_MAX_MESSAGE) = 0;
}

void
jet_init_settings(struct jet_settings *settings)
{
	reset_to_defaults(settings);
	snprintf(settings->id, sizeof(settings->id),
	    "%016" PRIx64 "%016" PRIx64, random64(), random64());
}

int
jet_format_description(struct jet *q)
{
	struct jet_settings *settings = &q->settings;
	struct buf text = { 0 };
	int rc = buf_printf(&text, "dsqueue 1 id=%s", settings->id);

	for (enum attr which = 0; which < ATTR_ALL && rc == 0; which++)
		if (is_in_description(which))
			rc = buf_printf(&text, " %s=%" PRIu64,
			    attr_table[which].name,
			    *find_setting_field(settings, which));
	if (rc == 0)
		rc = buf_printf(&text, " made=%" PRIu64, settings->is_created);
	for (size_t i = 0; i < settings->groups_cnt && rc == 0; i++)
		rc = buf_printf(&text, " group=%s", settings->groups[i]);
	if (rc == 0)
		json_put_text(q->config, "description", (char *)text.data);
	/* The server enforces a closed queue through a size limit of 1 byte. */
	if (settings->closed != 0 || settings->is_created == 0)
		set_config_field(q->config, "max_msg_size", 1);
	else if (json_get_u64(q->config, "max_msg_size") == 1)
		set_config_field(q->config, "max_msg_size", 0);
	buf_release(&text);
	return rc;
}

/* Parse one "name=value" of the description.  Ignore an unknown name. */
static void
parse_setting(struct jet_settings *settings, char *word)
{
	char *value = strchr(word, '=');
	enum attr which;

	if (value == NULL)
		return;
	*value++ = '\0';
	which = attr_find(word);
	if (strcmp(word, "id") == 0)
		(void)strlcpy(settings->id, value, sizeof(settings->id));
	else if (strcmp(word, "group") == 0 &&
	    settings->groups_cnt < JET_GROUPS_MAX)
		(void)strlcpy(settings->groups[settings->groups_cnt++], value,
		    sizeof(settings->groups[0]));
	else if (strcmp(word, "made") == 0)
		settings->is_created = strtoull(value, NULL, 10);
	else if (which != ATTR_ALL && is_in_description(which))
		*find_setting_field(settings, which) =
		    strtoull(value, NULL, 10);
}

/* Another thread may be reading the fixed members, so do not rewrite them. */
static void
copy_settings_sparing_fixed(struct jet_settings *set,
    const struct jet_settings *new)
{
	size_t fixed = offsetof(struct jet_settings, tries);

	if (strcmp(set->id, new->id) != 0 ||
	    set->partitions != new->partitions ||
	    set->ack_wait_ns != new->ack_wait_ns)
		*set = *new;
	else
		memcpy((char *)set + fixed, (const char *)new + fixed,
		    sizeof(*set) - fixed);
}

int
jet_parse_description(struct jet *q, struct json_object *config)
{
	struct jet_settings settings;
	char text[DESCRIPTION_MAX + 1], *rest = text, *word;
	unsigned long format = 0;

	/* An older queue lacks newer attributes, but never its partitions. */
	reset_to_defaults(&settings);
	settings.partitions = 0;
	(void)strlcpy(text, json_get_text(config, "description"), sizeof(text));
	if (strncmp(text, "dsqueue ", 8) == 0)
		format = strtoul(text + 8, NULL, 10);
	if (format > 1)
		return fail_with_errno(EPROTONOSUPPORT);
	while (format == 1 && (word = strsep(&rest, " ,;\n")) != NULL)
		parse_setting(&settings, word);
	if (settings.partitions < 1 || settings.partitions > JET_PARTS_MAX ||
	    settings.groups_cnt == 0 || settings.id[0] == '\0')
		return queue_fail(ENOTDIR, "not a queue%s", q->consumers < 2 ?
		    "" : "; if the stream's description was edited, "
		    "run qctl repair");
	/* Our queue was removed, and another one has taken its name. */
	if (q->backlogs != NULL &&
	    (settings.partitions + 1 != q->backlogs_cnt ||
	    strcmp(settings.id, q->settings.id) != 0))
		return fail_with_errno(ENOENT);
	copy_settings_sparing_fixed(&q->settings, &settings);
	return 0;
}

/* --- reading ------------------------------------------------------------- */

/* The server writes times as "2026-11-23T10:00:00.123456789Z". */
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

/*
 * libnats does not report the server's version, so we infer it from the
 * fields that each version has added.
 */
static enum jet_version
infer_server_version(struct json_object *config)
{
	struct json_object *metadata = json_get_member(config, "metadata");

	if (json_get_member(config, "compression") == NULL)
		return SERVER_2_9;
	if (json_get_member(metadata, "_nats.ver") == NULL)
		return SERVER_2_10;
	return SERVER_2_11;
}

int
jet_fetch_state(struct jet *q)
{
	struct json_object *state;

	q->is_stale = false;
	if (jet_fetch_stream_info(q, q->stream) == -1)
		return -1;
	q->read_at = mono_now();
	state = json_get_member(q->answer, "state");
	q->messages = json_get_u64(state, "messages");
	q->bytes = json_get_u64(state, "bytes");
	q->first_seq = json_get_u64(state, "first_seq");
	q->last_seq = json_get_u64(state, "last_seq");
	q->consumers = json_get_u64(state, "consumer_count");
	q->first_ns = q->messages == 0 ? 0 :
	    jet_parse_time(json_get_text(state, "first_ts"));
	if (json_get_member(json_get_member(q->answer, "cluster"),
	    "name") != NULL)
		q->is_clustered = true;
	json_object_put(q->config);
	q->config = json_object_get(json_get_member(q->answer, "config"));
	q->replicas = (unsigned int)json_get_u64(q->config, "num_replicas");
	q->has_key_limit = json_get_u64(q->config, "max_msgs_per_subject") != 0;
	q->version = infer_server_version(q->config);
	return jet_parse_description(q, q->config);
}

/* --- unsafe settings, and limits ------------------------------------------ */

/* Any other value of these settings drops messages, or hides them from us. */
int
jet_check_or_fix_stream_config(struct jet *q, bool repair)
{
	char subjects[JET_SUBJECT_MAX];
	const char *const required[][2] = { { "subjects", subjects },
	    { "discard", "\"new\"" }, { "max_age", "0" },
	    { "subject_transform", "null" }, { "discard_new_per_subject",
	    q->has_key_limit ? "true" : "false" } };
	int wrong = 0;

	snprintf(subjects, sizeof(subjects), "[\"dsqueue.%s.>\"]", q->name);
	for (size_t i = 0; i < sizeof(required) / sizeof(required[0]); i++) {
		struct json_object *have = json_get_member(q->config,
		    required[i][0]), *want = json_tokener_parse(required[i][1]);

		/* The server may omit a setting that is false or 0. */
		if (!json_object_equal(have, want) &&
		    (have != NULL || json_object_get_boolean(want)) &&
		    wrong++ == 0)
			(void)queue_fail(ENOTSUP,
			    "stream %s has %s=%s and would lose "
			    "messages; qctl repair sets it back", q->stream,
			    required[i][0], have == NULL ? "false" :
			    json_object_get_string(have));
		if (repair)
			json_put_member(q->config, required[i][0],
			    json_object_get(want));
		json_object_put(want);
	}
	if (wrong == 0)
		return 0;
	if (!repair)
		return fail_with_errno(ENOTSUP);
	return jet_call_api_object(q, "STREAM.UPDATE", q->stream, q->config);
}

int
jet_fetch_state_if_stale(struct jet *q)
{
	if (!q->is_stale && mono_now().ns - q->read_at.ns < FRESH_NS)
		return 0;
	return jet_fetch_state(q);
}

uint64_t
jet_get_bytes_left(const struct jet *q)
{
	uint64_t limit = get_byte_limit(q);

	if (limit == 0)
		return UINT64_MAX;
	return limit > q->bytes ? limit - q->bytes : 0;
}

uint64_t
jet_get_stored_size(const struct jet_publication *publication)
{
	uint64_t size =
	    RECORD_BYTES + strlen(publication->subject) + publication->len;

	for (const char *const *headers = publication->headers;
	    *headers != NULL; headers++)
		size += strlen(*headers) + 2;
	return size;
}

int
jet_deduct_message_size(const struct jet *q,
    const struct jet_publication *publication, uint64_t *room)
{
	uint64_t size = jet_get_stored_size(publication);

	if (size >= *room)
		return fail_with_errno(size < get_byte_limit(q) ? EAGAIN :
		    EMSGSIZE);
	*room -= size;
	return 0;
}

void
jet_get_cached_limits(struct jet *q, struct queue_limits *limits)
{
	size_t limit = connection_get_payload_max(q->connection);
	uint64_t values[ATTR_CACHED];

	limit = limit > HEADER_ROOM ? limit - HEADER_ROOM : limit / 2;
	for (enum attr which = 0; which < ATTR_CACHED; which++)
		values[which] = get_cached_value(q, which);
	*limits = queue_limits_from_values(values);
	if (limits->max_message == 0 || limits->max_message > limit)
		limits->max_message = limit;
}

int
jet_get_attribute(struct queue *queue, enum attr which, uint64_t *value)
{
	*value = get_cached_value(jet_from_queue(queue), which);
	return 0;
}

/* --- setting ------------------------------------------------------------- */

int
jet_apply_attributes(struct jet *q, const char *const *given)
{
	struct attr_setting setting;

	for (; given != NULL && *given != NULL; given++) {
		if (attr_parse_assignment(ATTR_ON_NATS, *given, &setting) == -1)
			return -1;
		if (set_cached_attribute(q, setting) == -1)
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
refuse_limit_below_depth(struct jet *q, struct attr_setting setting)
{
	const struct attr_row *row = &attr_table[setting.which];
	uint64_t limit = setting.value, expected, pushed = q->last_seq;

	if (limit == 0 || (setting.which != ATTR_MAX_MESSAGES &&
	    setting.which != ATTR_MAX_PER_KEY))
		return 0;
	(void)connection_wait(q->connection, 1, -1,
	    mono_after(NUM_NS_PER_S / SAMPLES_PER_S));
	if (jet_fetch_state(q) == -1)
		return -1;
	expected = q->messages + (q->last_seq - pushed) * SAMPLES_PER_S;
	if (expected <= limit)
		return 0;
	return queue_fail(EAGAIN, "%s=%" PRIu64 " is too low: the queue holds, "
	    "or will soon hold, %" PRIu64 ", and the server would drop the "
	    "excess; consume some messages first", row->name, limit, expected);
}

/*
 * If the account demands a limit, reserve twice max-bytes, because NATS 2.9
 * drops old messages at its own limit.
 */
int
jet_set_max_bytes_if_required(struct jet *q)
{
	const char *text;

	if (jet_call_api(q, "INFO", "", "{}") == -1 ||
	    (text = json_object_get_string(q->answer)) == NULL)
		return -1;
	/* The flag may be in the account's limits, or in one of its tiers. */
	if (strstr(text, "\"max_bytes_required\": true") == NULL)
		set_config_field(q->config, "max_bytes", 0);
	else if (q->settings.max_bytes != 0)
		set_config_field(q->config, "max_bytes",
		    2 * MAX(q->settings.max_bytes, q->bytes));
	return 0;
}

/*
 * The side stream keeps a copy of the description.  Its replicas change only
 * when the user sets them, and its max_bytes only grows.
 */
int
jet_save_settings(struct jet *q, bool sets_replicas)
{
	struct json_object *side_config;
	uint64_t limit = json_get_u64(q->config, "max_bytes");

	if (jet_format_description(q) == -1 ||
	    jet_call_api_object(q, "STREAM.UPDATE", q->stream, q->config) == -1)
		return -1;
	if (jet_fetch_stream_info(q, q->side_stream) == -1)
		return sets_replicas ? -1 : 0;
	side_config = json_get_member(q->answer, "config");
	json_put_text(side_config, "description",
	    json_get_text(q->config, "description"));
	if (sets_replicas)
		json_put_u64(side_config, "num_replicas",
		    json_get_u64(q->config, "num_replicas"));
	if (json_get_u64(side_config, "max_bytes") != 0 &&
	    json_get_u64(side_config, "max_bytes") < limit)
		json_put_u64(side_config, "max_bytes", limit);
	if (jet_call_api_object(q, "STREAM.UPDATE", q->side_stream,
	    side_config) == -1)
		return sets_replicas ? -1 : 0;
	return 0;
}

int
jet_check_attribute(struct queue *queue, struct attr_setting setting)
{
	struct jet *q = jet_from_queue(queue);

	if (attr_table[setting.which].only_at_creation)
		return queue_fail(ENOTSUP, "%s= is fixed when a queue is made",
		    attr_table[setting.which].name);
	if (jet_fetch_state(q) == -1 ||
	    refuse_limit_below_depth(q, setting) == -1)
		return -1;
	return set_cached_attribute(q, setting);
}

int
jet_set_attribute(struct queue *queue, struct attr_setting setting)
{
	struct jet *q = jet_from_queue(queue);

	if (jet_check_attribute(queue, setting) == -1)
		return -1;
	if (setting.which == ATTR_MAX_BYTES &&
	    jet_set_max_bytes_if_required(q) == -1)
		return -1;
	return jet_save_settings(q, setting.which == ATTR_REPLICAS);
}
