/* groups: add, reset and remove groups of consumers. */

#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "verbs.h"
#include "lib/queue/dir/disk/msg_reader.h"
#include "lib/queue/dir/journal/journal.h"
#include "lib/queue/dir/journal/removed_ranges.h"

struct grouping {
	const char *name;
	uint32_t group;
	enum queue_from from;
	uint64_t value;
	struct wal_mark first;
	uint64_t lost_gen;	/* of the log, when these were found */
	struct buf gone;	/* numbers from there on that are not there */
};

/* Where it begins; nothing is given back until it is recorded. */
static int
begin_at(struct disk *disk, struct grouping *a)
{
	switch (a->from) {
	case QUEUE_NEW:
		return 0;	/* commit_beginning() sets it */
	case QUEUE_TIME:
		return msg_find_time(disk, a->value, &a->first.seq,
		    &a->first.pos);
	case QUEUE_SEQ:
		return msg_find(disk, a->value, &a->first.seq, &a->first.pos);
	default:
		return msg_find(disk, 0, &a->first.seq, &a->first.pos);
	}
}

static int
find_beginning(struct txn *tx, void *arg)
{
	struct grouping *a = arg;

	a->lost_gen = tx->root->lost_gen;
	return begin_at(tx->disk, a);
}

/* Complete a GROUP or RESET record with where the group begins; commit it. */
static int
commit_beginning(struct txn *tx, struct grouping *a, struct record *r)
{
	if (a->from == QUEUE_NEW)
		a->first = wal_visible(&tx->disk->log);
	r->from.seq = a->first.seq;
	r->from.pos = a->first.pos;
	if (txn_check_no_loss(tx, a->lost_gen) == -1 ||
	    removed_exclude_damage(tx, &a->gone) == -1 || journal_add(tx,
	    r) == -1 || removed_add_record(tx, r->group, &a->gone) == -1)
		return -1;
	return journal_commit(tx);
}

/* Find out where it begins, then change it, with nothing given back meanwhile. */
static int
regroup(struct queue *q, struct grouping *a, txn_fn fn)
{
	int r = -1;

	if (reclaim_lock(&q->disk) == -1)
		return -1;
	/* What the readers hold in memory may be gone already. */
	wal_reader_refresh(&q->disk.log_rd);
	wal_reader_refresh(&q->disk.data_rd);
	if (txn_run(q->engine, find_beginning, a) != -1 &&
	    (a->from == QUEUE_NEW || removed_find_missing(&q->disk,
	    a->first.seq, a->first.pos, &a->gone) == 0))
		r = txn_run(q->engine, fn, a);
	reclaim_unlock(&q->disk);
	buf_release(&a->gone);
	return r;
}

static bool
name_ok(const char *name)
{
	size_t len = strlen(name);

	for (size_t i = 0; i < len; i++)
		if (!isalnum((unsigned char)name[i]) &&
		    strchr("._-", name[i]) == NULL)
			return false;
	return len > 0 && len <= QUEUE_NAME_MAX;
}

static int
add_fn(struct txn *tx, void *arg)
{
	struct grouping *a = arg;
	const struct group *left = group_find_leaving(tx, a->name);
	uint32_t no = left != NULL ? left->no : (uint32_t)tx->root->next_group;

	if (group_find_by_name(tx, a->name) != NULL) {
		errno = EEXIST;
		return -1;
	}
	return commit_beginning(tx, a, &(struct record){ .type = J_GROUP,
		.group = no, .text = a->name, .text_len = strlen(a->name) });
}

int
dir_group_add(struct queue *q, const char *name, enum queue_from from,
    uint64_t value, uint64_t *first)
{
	struct grouping a = { .name = name, .from = from, .value = value };

	if (!name_ok(name)) {
		errno = EINVAL;
		return -1;
	}
	if (regroup(q, &a, add_fn) == -1)
		return -1;
	*first = a.first.seq;
	return engine_publish(q->engine, true);
}

static int
reset_fn(struct txn *tx, void *arg)
{
	struct grouping *a = arg;

	if (group_find(tx, a->group) == NULL)
		return -1;
	return commit_beginning(tx, a, &(struct record){ .type = J_RESET,
		.group = a->group });
}

int
dir_group_reset(struct queue *q, uint32_t group, enum queue_from from,
    uint64_t value, uint64_t *first)
{
	struct grouping a = { .group = group, .from = from, .value = value };

	if (regroup(q, &a, reset_fn) == -1)
		return -1;
	*first = a.first.seq;
	return engine_publish(q->engine, false);
}

static int
remove_fn(struct txn *tx, void *arg)
{
	const struct grouping *a = arg;

	if (group_find(tx, a->group) == NULL)
		return -1;
	if (tx->groups_cnt == 1) {
		errno = EBUSY;
		return -1;
	}
	return journal_write(tx, &(struct record){ .type = J_UNGROUP,
		.group = a->group });
}

int
dir_group_remove(struct queue *q, uint32_t group)
{
	struct grouping a = { .group = group };

	return txn_run(q->engine, remove_fn, &a) == -1 ? -1 :
	    engine_publish(q->engine, true);
}
