/* groups: add, reset and remove groups of consumers. */

#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "verbs.h"
#include "lib/queue/dir/disk/msg_reader.h"
#include "lib/queue/dir/journal/journal.h"
#include "lib/queue/dir/journal/removed_ranges.h"

struct group_change {
	const char *name;
	uint32_t group;
	enum queue_from from;
	uint64_t value;
	struct wal_mark first;
	/* The log's count of losses at the time when `first` was found. */
	uint64_t lost_gen;
	/* The ranges of messages after `first` that are no longer stored. */
	struct buf gone;
};

/* Set change->first to the message at which the group is to start. */
static int
locate_first_message(struct disk *disk, struct group_change *change)
{
	switch (change->from) {
	case QUEUE_NEW:
		return 0;	/* commit_group_start() sets it. */
	case QUEUE_TIME:
		return msg_find_time(disk, change->value, &change->first.seq,
		    &change->first.pos);
	case QUEUE_SEQ:
		return msg_find(disk, change->value, &change->first.seq,
		    &change->first.pos);
	default:
		return msg_find(disk, 0, &change->first.seq,
		    &change->first.pos);
	}
}

static int
find_group_start(struct txn *tx, void *arg)
{
	struct group_change *change = arg;

	change->lost_gen = tx->root->lost_gen;
	return locate_first_message(tx->disk, change);
}

/*
 * Add the group's first message to a J_GROUP or J_RESET record, and commit it.
 */
static int
commit_group_start(struct txn *tx, struct group_change *change,
    struct record *record)
{
	if (change->from == QUEUE_NEW)
		change->first = wal_visible(&tx->disk->log);
	record->from.seq = change->first.seq;
	record->from.pos = change->first.pos;
	if (txn_check_no_loss(tx, change->lost_gen) == -1 ||
	    removed_exclude_damage(tx, &change->gone) == -1 ||
	    journal_add(tx, record) == -1 ||
	    removed_add_record(tx, record->group, &change->gone) == -1)
		return -1;
	return journal_commit(tx);
}

/*
 * Find where the group starts, and then run the transaction that records it.
 * No process can reclaim those messages in between.
 */
static int
change_group_start(struct queue *q, struct group_change *change, txn_fn commit)
{
	int rc = -1;

	if (reclaim_lock(&q->disk) == -1)
		return -1;
	/* The readers may have buffered messages that are reclaimed by now. */
	wal_reader_drop_caches(&q->disk.log_rd);
	wal_reader_drop_caches(&q->disk.data_rd);
	if (txn_run(q->engine, find_group_start, change) != -1 &&
	    (change->from == QUEUE_NEW || removed_find_missing(&q->disk,
	    change->first.seq, change->first.pos, &change->gone) == 0))
		rc = txn_run(q->engine, commit, change);
	reclaim_unlock(&q->disk);
	buf_release(&change->gone);
	return rc;
}

static bool
is_valid_group_name(const char *name)
{
	size_t len = strlen(name);

	for (size_t i = 0; i < len; i++)
		if (!isalnum((unsigned char)name[i]) &&
		    strchr("._-", name[i]) == NULL)
			return false;
	return len > 0 && len <= QUEUE_NAME_MAX;
}

static int
add_group(struct txn *tx, void *arg)
{
	struct group_change *change = arg;
	const struct group *removed = group_find_removed(tx, change->name);
	uint32_t group_no = removed != NULL ? removed->no :
	    (uint32_t)tx->root->next_group;

	if (group_find_by_name(tx, change->name) != NULL) {
		errno = EEXIST;
		return -1;
	}
	return commit_group_start(tx, change,
	    &(struct record){ .type = J_GROUP, .group = group_no,
	    .text = change->name, .text_len = strlen(change->name) });
}

int
dir_group_add(struct queue *q, const char *name, enum queue_from from,
    uint64_t value, uint64_t *first)
{
	struct group_change change = { .name = name, .from = from,
	    .value = value };

	if (!is_valid_group_name(name)) {
		errno = EINVAL;
		return -1;
	}
	if (change_group_start(q, &change, add_group) == -1)
		return -1;
	*first = change.first.seq;
	return engine_sync_and_wake(q->engine, true);
}

static int
reset_group(struct txn *tx, void *arg)
{
	struct group_change *change = arg;

	if (group_find(tx, change->group) == NULL)
		return -1;
	return commit_group_start(tx, change,
	    &(struct record){ .type = J_RESET, .group = change->group });
}

int
dir_group_reset(struct queue *q, uint32_t group, enum queue_from from,
    uint64_t value, uint64_t *first)
{
	struct group_change change = { .group = group, .from = from,
	    .value = value };

	if (change_group_start(q, &change, reset_group) == -1)
		return -1;
	*first = change.first.seq;
	return engine_sync_and_wake(q->engine, false);
}

static int
remove_group(struct txn *tx, void *arg)
{
	const struct group_change *change = arg;

	if (group_find(tx, change->group) == NULL)
		return -1;
	if (tx->groups_cnt == 1) {
		errno = EBUSY;
		return -1;
	}
	return journal_add_and_commit(tx,
	    &(struct record){ .type = J_UNGROUP, .group = change->group });
}

int
dir_group_remove(struct queue *q, uint32_t group)
{
	struct group_change change = { .group = group };

	return txn_run(q->engine, remove_group, &change) == -1 ? -1 :
	    engine_sync_and_wake(q->engine, true);
}
