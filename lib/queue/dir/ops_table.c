/*
 * ops_table: the table of operations for a queue that is stored in a directory.
 *
 * Each layer uses only those after it: verbs/, txn/, lookahead/, journal/,
 * index/, disk/.  ARCHITECTURE.md follows one message through them.
 */

#include "lib/queue/dir/verbs/verbs.h"

static void
set_lock_deadline(struct queue *q, struct mono deadline)
{
	q->disk.patience = deadline;
}

static const char *
get_queue_id(const struct queue *q)
{
	return q->disk.files.id_hex;
}

static void
warn_if_no_fifos(struct queue *q)
{
	fs_warn_if_no_fifos(&q->disk.files);
}

const struct queue_ops queue_dir_ops = {
	.create = dir_create,
	.open = dir_open,
	.warn_about_new = warn_if_no_fifos,
	.close = dir_close,
	.remove = dir_remove,
	.id = get_queue_id,
	.set_deadline = set_lock_deadline,
	.limits = dir_limits,
	.set_attribute = dir_set_attribute,
	.get_attribute = dir_get_attribute,
	.backend = ATTR_ON_DISK,
	.push = dir_push,
	.push_abandon = dir_push_abandon,
	.push_commit = dir_push_commit,
	.commit_all = dir_commit_all,
	.room = dir_room,
	.set_awaiting_room = dir_set_awaiting_room,
	.announce_chained = dir_announce_chained,
	.find_group = dir_find_group,
	.take = dir_take,
	.settle_and_take = dir_settle_and_take,
	.is_throttled = dir_is_throttled,
	.begin_retry = dir_begin_retry,
	.claim_next = dir_claim_next,
	.count_skipped = dir_count_skipped,
	.settle = dir_settle,
	.settle_each = dir_settle_each,
	.holder_init = dir_holder_init,
	.holder_release = dir_holder_release,
	.sync = dir_sync,
	.format_receipt = dir_format_receipt,
	.settle_receipts = dir_settle_receipts,
	.prepare_wait = dir_prepare_wait,
	.wait = dir_wait,
	.wait_fd = dir_wait_fd,
	.depth = dir_depth,
	.stats = dir_stats,
	.add_slow_stats = dir_add_slow_stats,
	.count_freed_ids = dir_count_freed_ids,
	.browse = dir_browse,
	.find = dir_find,
	.next_unacked = dir_next_unacked,
	.get_hold_info = dir_get_hold_info,
	.dead_next = dir_dead_next,
	.requeue_or_rm_dead = dir_requeue_or_rm_dead,
	.group_add = dir_group_add,
	.group_reset = dir_group_reset,
	.group_remove = dir_group_remove,
	.nack = dir_nack,
	.cancel = dir_cancel,
	.poll_cancel = dir_poll_cancel,
	.kick = dir_kick,
	.purge = dir_purge,
	.compact = dir_compact,
	.repair = dir_repair,
	.salvage = dir_salvage,
	.verify = dir_verify,
};
