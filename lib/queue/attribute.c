/* attribute: the table of a queue's attributes, and their values as text. */

#include "attribute.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "ops.h"
#include "lib/base/num.h"

const struct attr_row attr_table[ATTR_ALL] = {
	[ATTR_MAX_MESSAGES] = { "max-messages", ATTR_IS_COUNT, ATTR_ON_BOTH,
	    .nats_field = "max_msgs" },
	[ATTR_MAX_BYTES] = { "max-bytes", ATTR_IS_SIZE, ATTR_ON_BOTH,
	    .initial = 0 },
	[ATTR_MAX_MESSAGE] = { "max-message", ATTR_IS_SIZE, ATTR_ON_BOTH,
	    .initial = 16 << 20 },
	[ATTR_MAX_PER_KEY] = { "max-per-key", ATTR_IS_COUNT, ATTR_ON_BOTH,
	    .nats_field = "max_msgs_per_subject" },
	[ATTR_DEDUP_COUNT] = { "dedup-count", ATTR_IS_COUNT, ATTR_ON_DISK,
	    .initial = 100000 },
	[ATTR_DEDUP_NS] = { "dedup-time", ATTR_IS_DURATION, ATTR_ON_BOTH,
	    .initial = 600 * NUM_NS_PER_S, .nats_field = "duplicate_window" },
	[ATTR_RETAIN_NS] = { "retain", ATTR_IS_DURATION, ATTR_ON_DISK,
	    .initial = 0 },
	[ATTR_RETAIN_BYTES] = { "retain-bytes", ATTR_IS_SIZE, ATTR_ON_DISK,
	    .initial = 0 },
	[ATTR_TRIES] = { "tries", ATTR_IS_COUNT, ATTR_ON_BOTH, .initial = 5 },
	[ATTR_BACKOFF_NS] = { "backoff", ATTR_IS_DURATION, ATTR_ON_BOTH,
	    .initial = NUM_NS_PER_S },
	[ATTR_CLOSED] = { "closed", ATTR_IS_YES_NO, ATTR_ON_BOTH,
	    .initial = false },
	[ATTR_PAUSED] = { "paused", ATTR_IS_YES_NO, ATTR_ON_BOTH,
	    .initial = false },
	[ATTR_RATE] = { "rate", ATTR_IS_RATE, ATTR_ON_DISK, .initial = 0 },
	[ATTR_ACK_WAIT_NS] = { "ack-wait", ATTR_IS_DURATION, ATTR_ON_NATS,
	    .initial = 30 * NUM_NS_PER_S, .min = 100 * NUM_NS_PER_MS,
	    .only_at_creation = true },
	[ATTR_PARTITIONS] = { "partitions", ATTR_IS_COUNT, ATTR_ON_NATS,
	    .initial = 16, .min = 1, .max = ATTR_PARTITIONS_MAX,
	    .only_at_creation = true },
	[ATTR_REPLICAS] = { "replicas", ATTR_IS_COUNT, ATTR_ON_NATS,
	    .min = 1, .max = 5, .nats_field = "num_replicas" },
};

_Static_assert(ATTR_RATE == 12, "stored attributes must keep their numbers");

enum attr
attr_find(const char *name)
{
	for (enum attr which = 0; which < ATTR_ALL; which++)
		if (strcmp(attr_table[which].name, name) == 0)
			return which;
	return ATTR_ALL;
}

/* --- rates --------------------------------------------------------------- */

/* A rate is stored as its count times four, plus the index of its unit. */
#define RATE_FACTOR	4
#define RATE_UNITS	3
#define RATE_COUNT_MAX	1000000

static const struct rate_unit {
	const char *suffix;
	int64_t ns;
} rate_units[RATE_UNITS] = {
	{ "/s", NUM_NS_PER_S },
	{ "/m", 60 * NUM_NS_PER_S },
	{ "/h", 3600 * NUM_NS_PER_S },
};

static const struct rate_unit *
unit_of_rate(uint64_t rate)
{
	return &rate_units[rate % RATE_FACTOR % RATE_UNITS];
}

int64_t
attr_rate_to_interval_ns(uint64_t rate)
{
	return unit_of_rate(rate)->ns / (int64_t)(rate / RATE_FACTOR);
}

/* Read a rate such as "30/m", or "0" for no limit. */
static int
parse_rate(const char *text, uint64_t *rate)
{
	size_t digits_len = strcspn(text, "/");
	char digits[16];
	uint64_t count;

	if (strcmp(text, "0") == 0) {
		*rate = 0;
		return 0;
	}
	if (digits_len >= sizeof(digits))
		return -1;
	(void)strlcpy(digits, text, digits_len + 1);
	if (num_u64(digits, 1, RATE_COUNT_MAX, &count) == -1)
		return -1;
	for (size_t unit = 0; unit < RATE_UNITS; unit++) {
		if (strcmp(text + digits_len, rate_units[unit].suffix) == 0) {
			*rate = count * RATE_FACTOR + unit;
			return 0;
		}
	}
	return -1;
}

/* --- values as text ------------------------------------------------------ */

static int
parse_value(enum attr_kind kind, const char *text, uint64_t *value)
{
	int64_t ns;

	switch (kind) {
	case ATTR_IS_COUNT:
		return num_u64(text, 0, INT64_MAX, value);
	case ATTR_IS_SIZE:
		return num_size(text, value);
	case ATTR_IS_DURATION:
		if (num_duration(text, &ns) == -1)
			return -1;
		*value = (uint64_t)ns;
		return 0;
	case ATTR_IS_YES_NO:
		if (strcmp(text, "yes") != 0 && strcmp(text, "no") != 0)
			return -1;
		*value = strcmp(text, "yes") == 0;
		return 0;
	case ATTR_IS_RATE:
		return parse_rate(text, value);
	}
	return -1;
}

void
attr_format(enum attr which, uint64_t value, char *text, size_t size)
{
	enum attr_kind kind = attr_table[which].kind;

	if (kind == ATTR_IS_SIZE)
		num_format_size(value, text, size);
	else if (kind == ATTR_IS_DURATION)
		num_format_duration((int64_t)value, text, size);
	else if (kind == ATTR_IS_YES_NO)
		snprintf(text, size, "%s", value != 0 ? "yes" : "no");
	else if (kind == ATTR_IS_RATE && value != 0)
		snprintf(text, size, "%" PRIu64 "%s", value / RATE_FACTOR,
		    unit_of_rate(value)->suffix);
	else
		snprintf(text, size, "%" PRIu64, value);
}

static bool
value_is_in_range(enum attr_backend backend, enum attr which, uint64_t value)
{
	const struct attr_row *row = &attr_table[which];

	if (value < row->min || (row->max != 0 && value > row->max))
		return false;
	if (backend == ATTR_ON_NATS)
		return true;
	/* A queue on disk has two limits of its own. */
	if (which == ATTR_MAX_MESSAGE)
		return value > 0 && value <= QUEUE_MESSAGE_MAX;
	return row->kind != ATTR_IS_COUNT || value <= UINT64_MAX >> 8;
}

static bool
ends_with_size_unit(const char *text)
{
	size_t len = strlen(text);

	return len > 0 && strchr("kMG", text[len - 1]) != NULL;
}

/* Fail because this back end has no attribute of that name. */
static int
refuse_unknown_attribute(enum attr_backend backend, const char *name,
    const char *text)
{
	char names[QUEUE_ERROR_MAX] = "";

	if (backend == ATTR_ON_NATS && attr_find(name) != ATTR_ALL)
		return queue_fail(ENOTSUP,
		    "%s= is not supported on a NATS server", name);
	for (enum attr which = 0; which < ATTR_ALL; which++) {
		if (!attr_is_supported(which, backend))
			continue;
		(void)strlcat(names, " ", sizeof(names));
		(void)strlcat(names, attr_table[which].name, sizeof(names));
	}
	return queue_fail(EINVAL,
	    "%s=%s: no such attribute; these can be set:%s", name, text, names);
}

int
attr_parse(enum attr_backend backend, const char *name, const char *text,
    struct attr_setting *setting)
{
	enum attr which = attr_find(name);

	if (which == ATTR_ALL || !attr_is_supported(which, backend))
		return refuse_unknown_attribute(backend, name, text);
	/* retain=1G is short for retain-bytes=1G. */
	if (which == ATTR_RETAIN_NS && ends_with_size_unit(text))
		which = ATTR_RETAIN_BYTES;
	setting->which = which;
	if (parse_value(attr_table[which].kind, text, &setting->value) == -1 ||
	    !value_is_in_range(backend, which, setting->value))
		return queue_fail(EINVAL,
		    "%s=%s: no such value; see qctl-create(1)", name, text);
	return 0;
}

int
attr_parse_assignment(enum attr_backend backend, const char *assignment,
    struct attr_setting *setting)
{
	size_t name_len = strcspn(assignment, "=");
	const char *text = assignment + name_len;
	char name[64];

	(void)snprintf(name, sizeof(name), "%.*s", (int)name_len, assignment);
	if (*text == '=')
		text++;
	return attr_parse(backend, name, text, setting);
}

struct queue_limits
queue_limits_from_values(const uint64_t values[ATTR_CACHED])
{
	return (struct queue_limits){
		.max_messages = values[ATTR_MAX_MESSAGES],
		.max_bytes = values[ATTR_MAX_BYTES],
		.max_message = values[ATTR_MAX_MESSAGE],
		.max_per_key = values[ATTR_MAX_PER_KEY],
		.dedup_count = values[ATTR_DEDUP_COUNT],
		.dedup_ns = (int64_t)values[ATTR_DEDUP_NS],
		.retain_ns = (int64_t)values[ATTR_RETAIN_NS],
		.retain_bytes = values[ATTR_RETAIN_BYTES],
		.tries = values[ATTR_TRIES],
		.backoff_ns = (int64_t)values[ATTR_BACKOFF_NS],
		.closed = values[ATTR_CLOSED] != 0,
		.paused = values[ATTR_PAUSED] != 0,
	};
}
