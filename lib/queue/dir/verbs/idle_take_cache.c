/*
 * idle_take_cache: decide without a lock that a take would find nothing again.
 */

#include "idle_take_cache.h"

#include <sys/param.h>

#include <string.h>

#include "lib/queue/dir/disk/due_clock.h"
#include "lib/queue/dir/journal/journal.h"

static struct change_marks
read_change_counters(const struct disk *disk)
{
	const struct control *ctl = disk->page.ctl;

	return (struct change_marks){
		.stamp = word_get(&ctl->stamp),
		.bell = word_get(&ctl->bell),
		.index_gen = word_get(&ctl->index_gen),
		.index_bad = word_get(&ctl->index_bad),
		.log_end = wal_visible(&disk->log).pos,
		.log_losses = wal_loss_count(&disk->log),
		.journal_end = wal_tail(&disk->journal),
		.journal_losses = wal_loss_count(&disk->journal),
	};
}

void
idle_begin_take(struct idle *idle, const struct disk *disk, uint32_t group,
    const struct queue_take *how)
{
	*idle = (struct idle){ .marks = read_change_counters(disk),
	    .group = group, .part = how->part, .parts = how->parts };
}

int
idle_remember_empty_take(struct idle *idle, struct txn *tx,
    const struct group *group, uint64_t due_ns)
{
	uint64_t pushed = wal_visible(&tx->disk->log).seq;
	struct claim_row claim;
	int has_claim = claim_find_next(tx, group->no, 0, &claim);

	if (has_claim == -1)
		return -1;
	if (has_claim || defer_count_messages(tx, group->no) > 0)
		return 0;
	idle->is_confirmed = true;
	idle->due_ns = due_ns;
	idle->depth = pushed - MIN(group->finished, pushed);
	return 0;
}

bool
idle_is_queue_unchanged(const struct idle *idle, const struct disk *disk)
{
	struct change_marks marks;

	if (!idle->is_confirmed)
		return false;
	marks = read_change_counters(disk);
	return memcmp(&marks, &idle->marks, sizeof(marks)) == 0 &&
	    !page_is_removed(&disk->page);
}

bool
idle_can_skip_take(const struct idle *idle, const struct disk *disk,
    uint32_t group, const struct queue_take *how, int64_t *again_ns)
{
	struct now now;

	if (group != idle->group || how->part != idle->part ||
	    how->parts != idle->parts || !idle_is_queue_unchanged(idle, disk))
		return false;
	*again_ns = 0;
	if (idle->due_ns == 0)
		return true;
	now = due_read_clocks(disk);
	if (now.steady >= idle->due_ns)
		return false;
	*again_ns = (int64_t)(now.wall + (idle->due_ns - now.steady));
	return true;
}
