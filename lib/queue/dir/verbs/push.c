/*
 * push: append messages to the log, within the limits of the queue.
 *
 * A plain push takes the append lock, writes once, and then joins the group
 * commit.  A push with ids, or with keys under max-per-key, also takes the
 * index lock to look up the messages that are already stored.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dedup.h"
#include "verbs.h"
#include "lib/os/durable_file.h"
#include "lib/queue/batch_encoding.h"
#include "lib/queue/dir/disk/holder_liveness.h"
#include "lib/queue/dir/disk/message_rates.h"
#include "lib/queue/dir/index/dedup_ids.h"

#define RESERVE_CHECK_NS	UINT64_C(1000000000)
#define EARLY_RECLAIM_MIN	(UINT64_C(1) << 20)
/* A closing producer leaves at most this many ids for others to index. */
#define IDS_LEFT_MAX	1000U
#define LEAVE_WAIT_NS	INT64_C(500000000)

/* --- limits -------------------------------------------------------------- */

static uint64_t
count_used_messages(const struct disk *disk)
{
	/*
	 * Read this count first, so that a race cannot understate the result.
	 */
	uint64_t finished = word_get(&disk->page.ctl->now.finished);
	uint64_t dead = word_get(&disk->page.ctl->now.dead);

	/* This includes the invisible batches of our unfinished atomic push. */
	return wal_next_append(&disk->log).seq - finished + dead;
}

static uint64_t
count_used_bytes(const struct disk *disk)
{
	uint64_t freed = word_get(&disk->page.ctl->freed_bytes);
	uint64_t tail = wal_next_append(&disk->log).pos;

	return tail > freed ? tail - freed : 0;
}

uint64_t
dir_room(struct queue *q)
{
	uint64_t max = attr_cached(&q->disk, ATTR_MAX_MESSAGES), used;

	if (attr_cached(&q->disk, ATTR_MAX_BYTES) != 0 &&
	    count_used_bytes(&q->disk) >= attr_cached(&q->disk, ATTR_MAX_BYTES))
		return 0;
	if (max == 0)
		return UINT64_MAX;
	used = count_used_messages(&q->disk);
	return used < max ? max - used : 0;
}

/*
 * A killed producer may have left the count too high; wal_get_exact_tail()
 * corrects it.
 */
static int
exceeds_max_messages(struct disk *disk, uint64_t count)
{
	uint64_t max = attr_cached(disk, ATTR_MAX_MESSAGES), tail, seq;

	if (max == 0 || count_used_messages(disk) + count <= max)
		return 0;
	return wal_get_exact_tail(&disk->log, &tail, &seq) == -1 ? -1 :
	    count_used_messages(disk) + count > max;
}

/* A process killed while freeing space may have left freed_bytes too low. */
static int
exceeds_max_bytes(struct disk *disk, size_t len)
{
	uint64_t max = attr_cached(disk, ATTR_MAX_BYTES);

	if (max == 0 || count_used_bytes(disk) + len <= max)
		return 0;
	return disk_recount_freed_bytes(disk) == -1 ? -1 :
	    count_used_bytes(disk) + len > max;
}

/*
 * Fail unless the batch may be appended now.  The caller holds the append lock.
 */
static int
check_room(struct disk *disk, const struct queue_batch *batch,
    bool continues_atomic)
{
	uint64_t max = attr_cached(disk, ATTR_MAX_MESSAGES);
	uint64_t max_bytes = attr_cached(disk, ATTR_MAX_BYTES);
	int full;

	if (attr_cached(disk, ATTR_CLOSED) != 0) {
		errno = ESHUTDOWN;
		return -1;
	}
	if ((max != 0 && batch->count > max) ||
	    (max_bytes != 0 && batch->len > max_bytes)) {
		errno = EMSGSIZE;
		return -1;
	}
	if ((full = exceeds_max_messages(disk, batch->count)) == 0)
		full = exceeds_max_bytes(disk, batch->len);
	if (full == -1)
		return -1;
	if (full == 1) {
		/*
		 * An atomic push must not wait for room, because no consumer
		 * can take its earlier batches.
		 */
		errno = continues_atomic ? EMSGSIZE : EAGAIN;
		return -1;
	}
	return 0;
}

/*
 * Once all messages are finished, no consumer may come to free their space, so
 * the producer does.  Return 0 if space was freed, and else -1 with errno
 * unchanged.
 */
static int
reclaim_if_all_finished(struct queue *q)
{
	uint64_t freed = 0;
	int saved_errno = errno;

	if (!q->producer.append_held && count_used_messages(&q->disk) == 0 &&
	    count_used_bytes(&q->disk) > 0 &&
	    reclaim_all(q->engine, &freed) == 0 && freed > 0)
		return 0;
	errno = saved_errno;
	return -1;
}

/*
 * Finished messages could fill a small disk before their segment is complete.
 */
static bool
should_reclaim_early(const struct disk *disk)
{
	return count_used_messages(disk) == 0 &&
	    count_used_bytes(disk) >= EARLY_RECLAIM_MIN &&
	    attr_cached(disk, ATTR_RETAIN_NS) == 0 &&
	    attr_cached(disk, ATTR_RETAIN_BYTES) == 0 &&
	    fs_has_less_free(&disk->files, count_used_bytes(disk));
}

/*
 * Refill the reserve for a full disk.  All producers share one check a second.
 */
static int
ensure_disk_reserve(struct queue *q)
{
	uint64_t now = (uint64_t)mono_now().ns;

	if (word_get(&q->disk.page.ctl->no_space) == 0 &&
	    now - word_get(&q->disk.page.ctl->reserve_ns) < RESERVE_CHECK_NS)
		return 0;
	word_put(&q->disk.page.ctl->reserve_ns, now);
	if (reserve_fill(&q->disk) == 0)
		return 0;
	return reclaim_if_all_finished(q) == 0 ? reserve_fill(&q->disk) : -1;
}

/* --- appending ----------------------------------------------------------- */

/* The caller holds the append lock. */
static int
append_batch(struct disk *disk, struct queue_batch *batch, int flags,
    struct queue_pushed *out)
{
	uint64_t at = wal_next_append(&disk->log).pos;
	struct wal_place place;

	rates_sample(disk->page.ctl->pushed_rate, mono_now(),
	    wal_tail_seq(&disk->log));
	/* Raise ids_end first: after a kill, too high a value is harmless. */
	if ((batch->flags & MSG_IDS) != 0 &&
	    word_get(&disk->page.ctl->ids_end) < at + batch->len)
		word_put(&disk->page.ctl->ids_end, at + batch->len);
	disk->has_pushed = true;
	if (wal_append(&disk->log, batch->data, batch->len - WAL_BATCH_SIZE,
	    batch->count, batch->flags | (flags & QUEUE_PUSH_MORE ? WAL_MORE :
	    0), &place) == -1)
		return -1;
	out->seq = place.seq;
	out->stored = batch->count;
	out->lost_gen = place.lost_gen;
	if (out->end < place.end)
		out->end = place.end;
	/* An atomic push stays invisible until its last batch. */
	if ((flags & QUEUE_PUSH_NOSYNC) && !(flags & QUEUE_PUSH_MORE))
		wal_make_visible(&disk->log, &place);
	return 0;
}

void
dir_push_abandon(struct queue *q)
{
	if (!q->producer.append_held)
		return;
	wal_discard_unpublished(&q->disk.log);
	q->producer.append_held = false;
	disk_unlock(&q->disk, LOCK_APPEND);
}

/*
 * Has a failed sync lost messages that the journal may still refer to?  Their
 * numbers must not be used again until the journal has durably recorded the
 * loss.  The caller holds the append lock.
 */
static bool
has_unrecorded_loss(const struct disk *disk)
{
	return wal_loss_count(&disk->log) != disk->page.loss_noted;
}

static int
read_recorded_losses(struct txn *tx, void *arg)
{
	*(uint64_t *)arg = tx->root->lost_gen;
	return 0;
}

/* Every transaction first journals a new loss, so run one and then sync. */
static int
record_loss_durably(struct queue *q)
{
	uint64_t recorded = 0;

	if (txn_run(q->engine, read_recorded_losses, &recorded) == -1)
		return -1;
	if (wal_commit_all(&q->disk.journal) == -1)
		return engine_reopen_for_retry(q->engine) ? 0 : -1;
	q->disk.page.loss_noted = recorded;
	return 0;
}

static int
lock_for_append(struct queue *q)
{
	for (;;) {
		/* The page may be removed before we have its lock. */
		while (disk_lock(&q->disk, LOCK_APPEND) == -1)
			if (!engine_reopen_for_retry(q->engine))
				return -1;
		if (!has_unrecorded_loss(&q->disk))
			return 0;
		disk_unlock(&q->disk, LOCK_APPEND);
		if (record_loss_durably(q) == -1)
			return -1;
	}
}

static int
push_without_index(struct queue *q, struct queue_batch *batch, int flags,
    struct queue_pushed *out)
{
	bool is_first_batch = !q->producer.append_held;
	int rc, saved_errno;

	if (is_first_batch && lock_for_append(q) == -1)
		return -1;
	rc = check_room(&q->disk, batch, !is_first_batch);
	if (rc == 0)
		rc = append_batch(&q->disk, batch, flags, out);
	saved_errno = errno;
	q->producer.append_held = rc == 0 && (flags & QUEUE_PUSH_MORE) != 0;
	if (rc == -1 && !is_first_batch)
		wal_discard_unpublished(&q->disk.log);
	if (!q->producer.append_held)
		disk_unlock(&q->disk, LOCK_APPEND);
	errno = saved_errno;
	return rc;
}

/* --- with the index ------------------------------------------------------ */

struct indexed_push {
	struct queue_batch *batch;
	int flags;
	struct queue_pushed *out;
	struct dedup *dedup;
	bool expects_more;		/* More pushes are likely to follow. */
	/* The push needs engine_load_ids() first, or has called it already. */
	bool needs_load, has_loaded;
	/* Earlier pushes, or the record of a loss, must be synced first. */
	bool needs_sync;
	/* A repeated transaction must not append the batch again. */
	bool is_appended;
};

/* Make the table of ids ready for lookups, or else set push->needs_load. */
static int
prepare_id_lookups(struct txn *tx, struct indexed_push *push)
{
	int lags = push->expects_more ?
	    ids_may_defer_indexing(tx, push->batch->count) : 0;

	if (lags != 0)
		return lags == -1 ? -1 : 0;
	push->needs_load = !push->has_loaded && ids_should_bulk_load(tx);
	return push->needs_load ? 0 : ids_catch_up(tx);
}

static int
append_without_duplicates(struct txn *tx, struct indexed_push *push)
{
	bool full = check_room(tx->disk, push->batch, false) == -1;
	uint32_t kept;

	/*
	 * A duplicate needs no room.  In a full queue only a single message is
	 * checked for that: a large batch would take long, mostly in vain.
	 */
	if (full && (errno != EAGAIN || push->batch->count > 1))
		return -1;
	if (prepare_id_lookups(tx, push) == -1)
		return -1;
	if (push->needs_load)
		return 0;
	if (dedup_find_duplicates(tx, push->dedup, &kept,
	    &push->out->end) == -1)
		return -1;
	if (full && kept > 0) {
		errno = EAGAIN;
		return -1;
	}
	push->out->stored = 0;
	if (kept > 0) {
		dedup_remove_duplicates(push->dedup);
		if (append_batch(tx->disk, push->batch, push->flags,
		    push->out) == -1)
			return -1;
	}
	dedup_assign_numbers(push->dedup, push->out->seq);
	push->out->has_running_original =
	    dedup_has_running_original(push->dedup);
	return 0;
}

static int
try_indexed_push(struct txn *tx, void *arg)
{
	struct disk *disk = tx->disk;
	struct indexed_push *push = arg;
	int rc;

	if (push->is_appended)
		return 0;
	if (disk_lock(disk, LOCK_APPEND) == -1)
		return -1;
	push->needs_sync = has_unrecorded_loss(disk) ||
	    (attr_cached(disk, ATTR_MAX_PER_KEY) != 0 &&
	    wal_visible(&disk->log).pos < wal_tail(&disk->log));
	push->out->end = 0;
	push->out->lost_gen = wal_loss_count(&disk->log);
	push->needs_load = false;
	rc = push->needs_sync ? 0 : append_without_duplicates(tx, push);
	push->is_appended = rc == 0 && !push->needs_sync && !push->needs_load;
	disk_unlock(disk, LOCK_APPEND);
	return rc;
}

/* Load ids or sync, as try_indexed_push() has requested.  No lock is held. */
static int
load_ids_or_sync_for_retry(struct queue *q, struct indexed_push *push)
{
	if (push->needs_load) {
		engine_load_ids(q->engine);
		push->has_loaded = true;
		return 0;
	}
	return has_unrecorded_loss(&q->disk) ? record_loss_durably(q) :
	    wal_commit_all(&q->disk.log);
}

static int
push_with_index_checks(struct queue *q, struct queue_batch *batch, int flags,
    struct queue_pushed *out, uint64_t *seqs)
{
	struct indexed_push push = { .batch = batch, .flags = flags, .out = out,
	    .expects_more = q->producer.indexed_cnt > 0 };
	uint64_t *own_seqs = NULL;
	int rc = -1;

	if (seqs == NULL)
		seqs = own_seqs = calloc(batch->count, sizeof(*own_seqs));
	if (seqs != NULL &&
	    (push.dedup = dedup_open(batch, flags, seqs)) != NULL) {
		q->producer.indexed_cnt += batch->count;
		do {
			rc = txn_run(q->engine, try_indexed_push, &push);
			if (rc == 0 && !push.is_appended)
				rc = load_ids_or_sync_for_retry(q, &push);
		} while (rc == 0 && !push.is_appended);
	}
	dedup_close(push.dedup);
	free(own_seqs);
	return rc;
}

static int
index_all_ids(struct txn *tx, void *arg)
{
	(void)arg;
	return ids_index_all(tx);
}

/* Errors are ignored, since the next producer indexes any ids that are left. */
void
producer_index_ids(struct queue *q)
{
	if (q->producer.indexed_cnt <= IDS_LEFT_MAX)
		return;
	q->disk.patience = mono_after(LEAVE_WAIT_NS);
	engine_load_ids(q->engine);
	(void)txn_run(q->engine, index_all_ids, NULL);
}

/*
 * Keep a full queue from staying full for ever: publish the messages of killed
 * producers, and free the space of finished ones.  Return -1 with errno
 * unchanged.
 */
static int
make_room_after_failure(struct queue *q)
{
	int saved_errno = errno;

	if (saved_errno == EAGAIN)
		(void)wal_commit_orphans(&q->disk.log);
	if (saved_errno == ENOSPC || saved_errno == EDQUOT ||
	    (saved_errno == EAGAIN &&
	    attr_cached(&q->disk, ATTR_MAX_BYTES) != 0))
		(void)reclaim_if_all_finished(q);
	errno = saved_errno;
	return -1;
}

int
dir_push(struct queue *q, struct queue_batch *batch, int flags,
    struct queue_pushed *out, uint64_t *seqs)
{
	bool indexed = (batch->flags & MSG_IDS) != 0 ||
	    ((batch->flags & MSG_KEYED) != 0 &&
	    attr_cached(&q->disk, ATTR_MAX_PER_KEY) != 0);
	uint32_t cnt = batch->count;
	int rc;

	memset(out, 0, sizeof(*out));
	if (cnt == 0 && !q->producer.append_held)
		return 0;
	/* An atomic push may end with an empty batch. */
	if (batch->len == 0)
		batch->len = WAL_BATCH_SIZE;
	if (engine_reopen_if_stale(q->engine) == -1)
		return -1;
	if (should_reclaim_early(&q->disk))
		(void)reclaim_if_all_finished(q);
	if (ensure_disk_reserve(q) == -1) {
		dir_push_abandon(q);
		return -1;
	}
	if (indexed) {
		if (q->producer.append_held || (flags & QUEUE_PUSH_MORE)) {
			dir_push_abandon(q);
			return queue_fail(ENOTSUP, "max-per-key was set "
			    "while an atomic push was being read; push again");
		}
		rc = push_with_index_checks(q, batch, flags, out, seqs);
		return rc == -1 ? make_room_after_failure(q) : rc;
	}
	rc = push_without_index(q, batch, flags, out);
	if (rc == -1)
		return make_room_after_failure(q);
	for (uint32_t i = 0; rc == 0 && seqs != NULL && i < cnt; i++)
		seqs[i] = out->seq + i;
	return rc;
}

/* --- on stable storage --------------------------------------------------- */

/* Make the queue's own name durable, in case its creator has not done so. */
static int
sync_queue_name(struct disk *disk)
{
	int rc;

	if (word_get(&disk->page.ctl->linked) != 0)
		return 0;
	rc = fsdur_sync_dir(disk->files.dirfd) == -1 ? -1 :
	    owned_sync_parent_dir(disk->files.dirfd);
	if (rc == 0)
		word_put(&disk->page.ctl->linked, 1);
	return rc;
}

int
dir_push_commit(struct queue *q, const struct queue_pushed *pushed)
{
	struct wal_place at = { .end = pushed->end,
	    .lost_gen = pushed->lost_gen };

	if (sync_queue_name(&q->disk) == 0 &&
	    wal_commit(&q->disk.log, &at) == 0) {
		if (!page_is_removed(&q->disk.page))
			return 0;
		errno = ENOENT;
	}
	/* The messages may or may not be stored, which EIO stands for. */
	if (errno != ENOENT ||
	    faccessat(q->disk.files.dirfd, "queue", F_OK, 0) == 0)
		errno = EIO;
	return -1;
}

/* Wait for a producer that may have begun to append before qctl close. */
static int
wait_for_running_append(struct disk *disk)
{
	if (disk_lock(disk, LOCK_APPEND) == -1)
		return -1;
	disk_unlock(disk, LOCK_APPEND);
	return 0;
}

int
dir_commit_all(struct queue *q)
{
	if (q->disk.page.snapshot || q->disk.page.readonly)
		return 0;		/* This process cannot write. */
	while (wait_for_running_append(&q->disk) == -1 ||
	    wal_commit_all(&q->disk.log) == -1)
		if (!engine_reopen_for_retry(q->engine))
			return -1;
	return 0;
}

bool
dir_announce_chained(struct queue *q)
{
	(void)settings_lock_byte(q->disk.files.settings_fd, BYTE_RELAY, true);
	return true;
}

/* --- waiting for room ---------------------------------------------------- */

void
dir_set_awaiting_room(struct queue *q, bool on)
{
	if (on && q->producer.waiting_id == 0) {
		if (holder_make(&q->disk, HOLDER_PRODUCER,
		    &q->producer.waiting_id, &q->producer.waiting_fd,
		    NULL) == -1) {
			q->producer.waiting_id = 0;
			q->producer.waiting_fd = -1;
		}
	} else if (!on && q->producer.waiting_id != 0) {
		holder_remove(&q->disk, q->producer.waiting_id,
		    q->producer.waiting_fd);
		q->producer.waiting_id = 0;
		q->producer.waiting_fd = -1;
	}
}
