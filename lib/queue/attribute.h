/*
 * attribute: the settings of a queue; qctl-create(1) says what they mean.
 *
 * The table in attribute.c has their names, spellings, ranges and defaults.
 * Every value is one number, which a back end only has to load and store.
 *
 * Units:   durations in nanoseconds, sizes in bytes; yes is 1 and no is 0.
 */
#ifndef LIB_QUEUE_ATTRIBUTE_H
#define LIB_QUEUE_ATTRIBUTE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define ATTR_PARTITIONS_MAX	256U

/* The journal stores these numbers, so a new attribute goes at the end. */
enum attr {
	ATTR_MAX_MESSAGES,
	ATTR_MAX_BYTES,
	ATTR_MAX_MESSAGE,
	ATTR_MAX_PER_KEY,
	ATTR_DEDUP_COUNT,
	ATTR_DEDUP_NS,
	ATTR_RETAIN_NS,
	ATTR_RETAIN_BYTES,
	ATTR_TRIES,
	ATTR_BACKOFF_NS,
	ATTR_CLOSED,
	ATTR_PAUSED,
	ATTR_RATE,
	ATTR_ACK_WAIT_NS,
	ATTR_PARTITIONS,
	ATTR_REPLICAS,
	ATTR_ALL		/* The number of attributes. */
};

/*
 * A queue on disk copies this many attributes, the first ones, into its control
 * page.  Released programs share that page, so the number cannot grow.
 */
#define ATTR_CACHED	12

/* The notation of a value, such as 100, 16M, 10s, yes, or 30/m. */
enum attr_kind {
	ATTR_IS_COUNT,
	ATTR_IS_SIZE,
	ATTR_IS_DURATION,
	ATTR_IS_YES_NO,
	ATTR_IS_RATE,
};

/* A set of back ends. */
enum attr_backend { ATTR_ON_DISK = 1, ATTR_ON_NATS = 2, ATTR_ON_BOTH = 3 };

struct attr_row {
	const char *name;
	enum attr_kind kind;
	enum attr_backend backends;	/* The back ends that support it. */
	uint64_t initial;		/* Its value in a new queue. */
	uint64_t min, max;		/* Its range; a max of 0 is no limit. */
	bool only_at_creation;		/* On NATS, it cannot be changed. */
	/*
	 * The field of a NATS stream's configuration that holds the value; the
	 * server then chooses the initial value.  If this is NULL, the value is
	 * kept in the stream's description.
	 */
	const char *nats_field;
};

extern const struct attr_row attr_table[ATTR_ALL];

static inline bool
attr_is_supported(enum attr which, enum attr_backend backend)
{
	return (attr_table[which].backends & backend) != 0;
}

/* Return the attribute that has this name, or ATTR_ALL. */
enum attr attr_find(const char *name);

struct attr_setting {
	enum attr which;
	uint64_t value;
};

/*
 * Convert a name and a value as a user typed them.  queue_strerror() explains
 * each failure.  errno is EINVAL for a bad name or value, and ENOTSUP for an
 * attribute that NATS lacks.
 */
int	attr_parse(enum attr_backend backend, const char *name,
	    const char *text, struct attr_setting *setting);

/* Like attr_parse(), for one string of the form "name=value". */
int	attr_parse_assignment(enum attr_backend backend, const char *assignment,
	    struct attr_setting *setting);

void	attr_format(enum attr which, uint64_t value, char *text, size_t size);

/* Return the time between two messages at a rate, which must not be 0. */
int64_t	attr_rate_to_interval_ns(uint64_t rate);

#endif /* LIB_QUEUE_ATTRIBUTE_H */
