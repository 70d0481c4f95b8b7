/* attr: a queue's attributes: names, texts, values. */

#include "attr.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/num.h"
#include "lib/queue/value.h"

static const struct {
	const char *name;
	enum value_kind kind;
	uint64_t start;
} attrs[ATTR_ALL] = {
	[ATTR_MAX_MESSAGES] = { "max-messages", VALUE_COUNT, 0 },
	[ATTR_MAX_BYTES] = { "max-bytes", VALUE_SIZE, 0 },
	[ATTR_MAX_MESSAGE] = { "max-message", VALUE_SIZE, 16 << 20 },
	[ATTR_MAX_PER_KEY] = { "max-per-key", VALUE_COUNT, 0 },
	[ATTR_DEDUP_COUNT] = { "dedup-count", VALUE_COUNT, 100000 },
	[ATTR_DEDUP_NS] = { "dedup-time", VALUE_DURATION,
	    UINT64_C(600000000000) },
	[ATTR_RETAIN_NS] = { "retain", VALUE_DURATION, 0 },
	[ATTR_RETAIN_BYTES] = { "retain-bytes", VALUE_SIZE, 0 },
	[ATTR_TRIES] = { "tries", VALUE_COUNT, 5 },
	[ATTR_BACKOFF_NS] = { "backoff", VALUE_DURATION, 1000000000 },
	[ATTR_CLOSED] = { "closed", VALUE_YESNO, 0 },
	[ATTR_PAUSED] = { "paused", VALUE_YESNO, 0 },
	[ATTR_RATE] = { "rate", VALUE_COUNT, 0 },	/* see parse_rate() */
};

/* A rate as a number: how many, and in the lowest two bits the unit. */
static const struct {
	char letter;
	int64_t ns;
} units[] = {
	{ 's', NUM_NS_PER_S }, { 'm', 60 * NUM_NS_PER_S },
	{ 'h', 3600 * NUM_NS_PER_S },
};

int64_t
attr_rate_ns(uint64_t rate)
{
	return units[(rate & 3) % 3].ns / (int64_t)(rate >> 2);
}

/* "30/m"; 0: no limit. */
static int
parse_rate(const char *value, uint64_t *out)
{
	char number[16];
	size_t len = strcspn(value, "/");

	if (strcmp(value, "0") == 0) {
		*out = 0;
		return 0;
	}
	for (size_t i = 0; i < 3 && value[len] == '/' && len < sizeof(number);
	    i++) {
		if (value[len + 1] != units[i].letter || value[len + 2] != '\0')
			continue;
		(void)snprintf(number, sizeof(number), "%.*s", (int)len, value);
		if (num_u64(number, 1, 1000000, out) == -1)
			return -1;
		*out = *out << 2 | i;
		return 0;
	}
	errno = EINVAL;
	return -1;
}

static int
parse(enum attr *which, const char *value, uint64_t *out)
{
	size_t len = strlen(value);

	if (*which == ATTR_RATE)
		return parse_rate(value, out);
	/* retain is a size if it has the unit of one, else a duration. */
	if (*which == ATTR_RETAIN_NS && len > 0 &&
	    strchr("kMG", value[len - 1]) != NULL)
		*which = ATTR_RETAIN_BYTES;
	if (value_parse(attrs[*which].kind, value, out) == -1)
		return -1;
	if (*which == ATTR_MAX_MESSAGE)
		return *out == 0 || *out > QUEUE_MESSAGE_MAX ? -1 : 0;
	return attrs[*which].kind == VALUE_COUNT && *out > UINT64_MAX >> 8 ? -1 : 0;
}

int
attr_parse(const char *name, const char *value, enum attr *which,
    uint64_t *out)
{
	for (int i = 0; i < ATTR_ALL; i++) {
		if (strcmp(name, attrs[i].name) != 0)
			continue;
		*which = (enum attr)i;
		if (parse(which, value, out) == 0)
			return 0;
		break;
	}
	errno = EINVAL;
	return -1;
}

const char *
attr_text(enum attr which, uint64_t v, char *value, size_t value_len)
{
	if (which == ATTR_RATE && v != 0)
		snprintf(value, value_len, "%" PRIu64 "/%c", v >> 2,
		    units[(v & 3) % 3].letter);
	else
		value_format(attrs[which].kind, v, value, value_len);
	return attrs[which].name;
}

static void
attr_key(struct ikey *k, enum attr which)
{
	ikey_init(k, T_ATTR);
	ikey_u16(k, which);
}

int
attr_put(struct txn *tx, enum attr which, uint64_t value)
{
	struct ival v = { .n = 1, .tail_len = 0 };
	struct ikey k;

	attr_key(&k, which);
	v.w[0] = value;
	tx->attrs_changed = true;
	return index_put(tx->index, &k, &v);
}

int
attrs_load(struct txn *tx, uint64_t values[ATTR_CNT])
{
	struct ikey k;
	struct ival v;
	int got;

	for (int i = 0; i < ATTR_CNT; i++)
		values[i] = attrs[i].start;
	ikey_init(&k, T_ATTR);
	while ((got = index_seek(tx->index, &k, 1, &v)) == 1) {
		if (ikey_get16(&k, 1) < ATTR_CNT)
			values[ikey_get16(&k, 1)] = v.w[0];
		ikey_after(&k);
	}
	return got;
}

int
attr_get(struct txn *tx, enum attr which, uint64_t *value)
{
	struct ikey k;
	struct ival v;
	int got;

	attr_key(&k, which);
	got = index_get(tx->index, &k, &v);
	*value = got == 1 ? v.w[0] : attrs[which].start;
	return got == -1 ? -1 : 0;
}
