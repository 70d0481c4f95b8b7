/* set: change and read the queue's attributes. */

#include "lib/queue/dir/disk/due.h"
#include "lib/queue/dir/index/attr.h"
#include "lib/queue/dir/journal/journal.h"
#include "verbs.h"

struct setting {
	enum attr which;
	uint64_t value;
};

static int
add_attr(struct txn *tx, enum attr which, uint64_t value)
{
	return journal_add(tx, &(struct record){ .type = J_ATTR,
		.attr = { which, value } });
}

static int
set(struct txn *tx, void *arg)
{
	const struct setting *s = arg;

	/* retain=0 keeps nothing, even when a size was set before. */
	if (add_attr(tx, s->which, s->value) == -1 ||
	    (s->which == ATTR_RETAIN_NS && s->value == 0 &&
	    add_attr(tx, ATTR_RETAIN_BYTES, 0) == -1))
		return -1;
	return journal_commit(tx);
}

int
dir_check(struct queue *q, const char *name, const char *value)
{
	struct setting s = { 0 };

	(void)q;
	return attr_parse(name, value, &s.which, &s.value);
}

int
dir_set(struct queue *q, const char *name, const char *value)
{
	struct setting s;

	if (attr_parse(name, value, &s.which, &s.value) == -1)
		return -1;
	return txn_run(q->engine, set, &s) == -1 ? -1 :
	    engine_publish(q->engine, true);
}

/* Of those that are not in the page. */
static int
get_fn(struct txn *tx, void *arg)
{
	return attr_get(tx, ATTR_RATE, arg);
}

const char *
dir_attribute(struct queue *q, size_t i, char *value, size_t value_len)
{
	uint64_t v = 0;

	if (i >= ATTR_ALL)
		return NULL;
	if (i < ATTR_CNT)
		v = attr_now(&q->disk, (enum attr)i);
	else if (txn_run(q->engine, get_fn, &v) == -1)
		return NULL;
	return attr_text((enum attr)i, v, value, value_len);
}

void
dir_limits(struct queue *q, struct queue_limits *l)
{
	struct now now;

	l->max_messages = attr_now(&q->disk, ATTR_MAX_MESSAGES);
	l->max_bytes = attr_now(&q->disk, ATTR_MAX_BYTES);
	l->max_message = attr_now(&q->disk, ATTR_MAX_MESSAGE);
	l->max_per_key = attr_now(&q->disk, ATTR_MAX_PER_KEY);
	l->dedup_count = attr_now(&q->disk, ATTR_DEDUP_COUNT);
	l->dedup_ns = (int64_t)attr_now(&q->disk, ATTR_DEDUP_NS);
	l->retain_ns = (int64_t)attr_now(&q->disk, ATTR_RETAIN_NS);
	l->retain_bytes = attr_now(&q->disk, ATTR_RETAIN_BYTES);
	l->tries = attr_now(&q->disk, ATTR_TRIES);
	l->backoff_ns = (int64_t)attr_now(&q->disk, ATTR_BACKOFF_NS);
	now = due_now(&q->disk);
	l->ahead_ns = (int64_t)(now.steady - now.wall);
	l->closed = attr_now(&q->disk, ATTR_CLOSED) != 0;
	l->paused = attr_now(&q->disk, ATTR_PAUSED) != 0;
}
