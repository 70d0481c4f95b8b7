/* attributes: change and read the queue's attributes. */

#include "verbs.h"
#include "lib/queue/dir/disk/due_clock.h"
#include "lib/queue/dir/index/attributes.h"
#include "lib/queue/dir/journal/journal.h"

static int
add_attribute_record(struct txn *tx, enum attr which, uint64_t value)
{
	return journal_add(tx, &(struct record){ .type = J_ATTR,
		.attr = { which, value } });
}

static int
store_setting(struct txn *tx, void *arg)
{
	const struct attr_setting *setting = arg;

	/* retain=0 keeps nothing, even when a size was set before. */
	if (add_attribute_record(tx, setting->which, setting->value) == -1 ||
	    (setting->which == ATTR_RETAIN_NS && setting->value == 0 &&
	    add_attribute_record(tx, ATTR_RETAIN_BYTES, 0) == -1))
		return -1;
	return journal_commit(tx);
}

int
dir_journal_setting(struct queue *q, struct attr_setting setting)
{
	return txn_run(q->engine, store_setting, &setting);
}

int
dir_set_attribute(struct queue *q, struct attr_setting setting)
{
	if (dir_journal_setting(q, setting) == -1)
		return -1;
	return engine_sync_and_wake(q->engine, true);
}

static int
load_setting(struct txn *tx, void *arg)
{
	struct attr_setting *setting = arg;

	return attr_get(tx, setting->which, &setting->value);
}

int
dir_get_attribute(struct queue *q, enum attr which, uint64_t *value)
{
	struct attr_setting setting = { .which = which };

	if (which < ATTR_CACHED)
		setting.value = attr_cached(&q->disk, which);
	else if (txn_run(q->engine, load_setting, &setting) == -1)
		return -1;
	*value = setting.value;
	return 0;
}

void
dir_limits(struct queue *q, struct queue_limits *limits)
{
	struct now now = due_read_clocks(&q->disk);
	uint64_t values[ATTR_CACHED];

	for (enum attr which = 0; which < ATTR_CACHED; which++)
		values[which] = attr_cached(&q->disk, which);
	*limits = queue_limits_from_values(values);
	limits->ahead_ns = (int64_t)(now.steady - now.wall);
}
