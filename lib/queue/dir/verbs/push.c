/*
 * push: messages into the log.
 *
 * Without ids and without a limit per key nothing but the log is touched:
 * APPEND, one write, published; then the group commit.  With them the index
 * is asked, under INDEX and APPEND, what is there already.
 */

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dedup.h"
#include "verbs.h"
#include "lib/os/durable_file.h"
#include "lib/queue/batch.h"
#include "lib/queue/dir/disk/holder.h"
#include "lib/queue/dir/disk/rates.h"
#include "lib/queue/dir/index/dedup_ids.h"

#define RESERVE_LOOK_NS	UINT64_C(1000000000)
#define CLUTTER_MIN	(UINT64_C(1) << 20)
#define IDS_LEFT_MAX	1000U		/* for the next producer to enter */
#define LEAVE_WAIT_NS	INT64_C(500000000)

/* --- limits -------------------------------------------------------------- */

static uint64_t
used_messages(const struct disk *disk)
{
	/* Finished first: the difference is never too small. */
	uint64_t finished = word_get(&disk->page.ctl->now.finished);
	uint64_t dead = word_get(&disk->page.ctl->now.dead);

	/* With what an atomic push has appended and not shown yet. */
	return wal_next(&disk->log).seq - finished + dead;
}

static uint64_t
used_bytes(const struct disk *disk)
{
	uint64_t freed = word_get(&disk->page.ctl->freed_bytes);
	uint64_t tail = wal_next(&disk->log).pos;

	return tail > freed ? tail - freed : 0;
}

uint64_t
dir_room(struct queue *q)
{
	uint64_t max = attr_cached(&q->disk, ATTR_MAX_MESSAGES), used;

	if (attr_cached(&q->disk, ATTR_MAX_BYTES) != 0 &&
	    used_bytes(&q->disk) >= attr_cached(&q->disk, ATTR_MAX_BYTES))
		return 0;
	if (max == 0)
		return UINT64_MAX;
	used = used_messages(&q->disk);
	return used < max ? max - used : 0;
}

/* A killed producer may have left the count too high; wal_end() corrects it. */
static int
messages_full(struct disk *disk, uint64_t count)
{
	uint64_t most = attr_cached(disk, ATTR_MAX_MESSAGES), tail, seq;

	if (most == 0 || used_messages(disk) + count <= most)
		return 0;
	return wal_end(&disk->log, &tail, &seq) == -1 ? -1 :
	    used_messages(disk) + count > most;
}

/* A process killed while freeing space may have left freed_bytes too low. */
static int
bytes_full(struct disk *disk, size_t len)
{
	uint64_t most = attr_cached(disk, ATTR_MAX_BYTES);

	if (most == 0 || used_bytes(disk) + len <= most)
		return 0;
	return disk_count_freed(disk) == -1 ? -1 :
	    used_bytes(disk) + len > most;
}

/* Under APPEND: may this batch be appended? */
static int
check_room(struct disk *disk, const struct queue_batch *b, bool more)
{
	uint64_t most = attr_cached(disk, ATTR_MAX_MESSAGES);
	uint64_t most_bytes = attr_cached(disk, ATTR_MAX_BYTES);
	int full;

	if (attr_cached(disk, ATTR_CLOSED) != 0) {
		errno = ESHUTDOWN;
		return -1;
	}
	if ((most != 0 && b->count > most) ||
	    (most_bytes != 0 && b->len > most_bytes)) {
		errno = EMSGSIZE;
		return -1;
	}
	if ((full = messages_full(disk, b->count)) == 0)
		full = bytes_full(disk, b->len);
	if (full == -1)
		return -1;
	if (full == 1) {
		/* What was appended of an atomic push would never go. */
		errno = more ? EMSGSIZE : EAGAIN;
		return -1;
	}
	return 0;
}

/* When all is finished, nobody else may come to give it back: 0, or -1. */
static int
clear_out(struct queue *q)
{
	uint64_t freed = 0;
	int saved = errno;

	if (!q->producer.append_held && used_messages(&q->disk) == 0 &&
	    used_bytes(&q->disk) > 0 && reclaim_all(q->engine, &freed) == 0 &&
	    freed > 0)
		return 0;
	errno = saved;
	return -1;
}

/* A small disk would fill with finished messages before their segment ends. */
static bool
is_cluttered(const struct disk *disk)
{
	return used_messages(disk) == 0 && used_bytes(disk) >= CLUTTER_MIN &&
	    attr_cached(disk, ATTR_RETAIN_NS) == 0 &&
	    attr_cached(disk, ATTR_RETAIN_BYTES) == 0 &&
	    fs_has_less_free(&disk->files, used_bytes(disk));
}

/* One look a second is enough, whoever has it. */
static int
check_reserve(struct queue *q)
{
	uint64_t now = (uint64_t)mono_now().ns;

	if (word_get(&q->disk.page.ctl->no_space) == 0 &&
	    now - word_get(&q->disk.page.ctl->reserve_ns) < RESERVE_LOOK_NS)
		return 0;
	word_put(&q->disk.page.ctl->reserve_ns, now);
	if (reserve_fill(&q->disk) == 0)
		return 0;
	return clear_out(q) == 0 ? reserve_fill(&q->disk) : -1;
}

/* --- appending ----------------------------------------------------------- */

/* Under APPEND. */
static int
append(struct disk *disk, struct queue_batch *b, int flags,
    struct queue_pushed *out)
{
	uint64_t at = wal_next(&disk->log).pos;
	struct wal_place place;

	rates_sample(disk->page.ctl->pushed_rate, mono_now(),
	    wal_tail_seq(&disk->log));
	/* Raise it first: after a kill, too high a value is harmless. */
	if ((b->flags & MSG_IDS) != 0 &&
	    word_get(&disk->page.ctl->ids_end) < at + b->len)
		word_put(&disk->page.ctl->ids_end, at + b->len);
	disk->has_pushed = true;
	if (wal_append(&disk->log, b->data, b->len - WAL_BATCH_SIZE, b->count,
	    b->flags | (flags & QUEUE_PUSH_MORE ? WAL_MORE : 0), &place) == -1)
		return -1;
	out->seq = place.seq;
	out->stored = b->count;
	out->lost_gen = place.lost_gen;
	if (out->end < place.end)
		out->end = place.end;
	/* Of an atomic push nothing is there before its last batch. */
	if ((flags & QUEUE_PUSH_NOSYNC) && !(flags & QUEUE_PUSH_MORE))
		wal_make_visible(&disk->log, &place);
	return 0;
}

void
dir_push_abandon(struct queue *q)
{
	if (!q->producer.append_held)
		return;
	wal_abandon(&q->disk.log);
	q->producer.append_held = false;
	disk_unlock(&q->disk, LOCK_APPEND);
}

/*
 * Under APPEND.  The numbers of lost messages are given out again, but not
 * before what the journal says of them is void, also after a power cut.
 */
static bool
loss_open(const struct disk *disk)
{
	return wal_losses(&disk->log) != disk->page.loss_noted;
}

static int
noted_fn(struct txn *tx, void *arg)
{
	*(uint64_t *)arg = tx->root->lost_gen;
	return 0;
}

static int
loss_close(struct queue *q)
{
	uint64_t noted = 0;

	if (txn_run(q->engine, noted_fn, &noted) == -1)
		return -1;
	if (wal_commit_all(&q->disk.journal) == -1)
		return engine_reopen_for_retry(q->engine) ? 0 : -1;
	q->disk.page.loss_noted = noted;
	return 0;
}

static int
append_begin(struct queue *q)
{
	for (;;) {
		/* The page may be removed before we have its lock. */
		while (disk_lock(&q->disk, LOCK_APPEND) == -1)
			if (!engine_reopen_for_retry(q->engine))
				return -1;
		if (!loss_open(&q->disk))
			return 0;
		disk_unlock(&q->disk, LOCK_APPEND);
		if (loss_close(q) == -1)
			return -1;
	}
}

static int
push_plain(struct queue *q, struct queue_batch *b, int flags,
    struct queue_pushed *out)
{
	bool first = !q->producer.append_held;
	int r, saved;

	if (first && append_begin(q) == -1)
		return -1;
	r = check_room(&q->disk, b, !first);
	if (r == 0)
		r = append(&q->disk, b, flags, out);
	saved = errno;
	q->producer.append_held = r == 0 && (flags & QUEUE_PUSH_MORE) != 0;
	if (r == -1 && !first)
		wal_abandon(&q->disk.log);
	if (!q->producer.append_held)
		disk_unlock(&q->disk, LOCK_APPEND);
	errno = saved;
	return r;
}

/* --- with the index ------------------------------------------------------ */

struct pushing {
	struct queue_batch *b;
	int flags;
	struct queue_pushed *out;
	struct dedup *dedup;
	bool stream;		/* More pushes are likely to follow. */
	bool needs_load, has_loaded;	/* See engine_load_ids(). */
	bool unsynced;		/* the rest, or a loss, must be on disk first */
	bool done;		/* appended, whatever becomes of the index */
};

/* Make ids_find() work, unless this sets p->needs_load. */
static int
prepare_ids(struct txn *tx, struct pushing *p)
{
	int lags = p->stream ? ids_may_lag(tx, p->b->count) : 0;

	if (lags != 0)
		return lags == -1 ? -1 : 0;
	p->needs_load = !p->has_loaded && ids_should_load(tx);
	return p->needs_load ? 0 : ids_catch_up(tx);
}

static int
push_locked(struct txn *tx, struct pushing *p)
{
	bool full = check_room(tx->disk, p->b, false) == -1;
	uint32_t kept;

	/*
	 * A duplicate needs no room.  In a full queue only a single message is
	 * checked for that: a large batch would take long, mostly in vain.
	 */
	if (full && (errno != EAGAIN || p->b->count > 1))
		return -1;
	if (prepare_ids(tx, p) == -1)
		return -1;
	if (p->needs_load)
		return 0;
	if (dedup_decide(tx, p->dedup, &kept, &p->out->end) == -1)
		return -1;
	if (full && kept > 0) {
		errno = EAGAIN;
		return -1;
	}
	p->out->stored = 0;
	if (kept > 0) {
		dedup_squeeze(p->dedup);
		if (append(tx->disk, p->b, p->flags, p->out) == -1)
			return -1;
	}
	dedup_number(p->dedup, p->out->seq);
	p->out->has_running_original = dedup_has_running_original(p->dedup);
	return 0;
}

static int
push_fn(struct txn *tx, void *arg)
{
	struct disk *disk = tx->disk;
	struct pushing *p = arg;
	int r;

	if (p->done)
		return 0;
	if (disk_lock(disk, LOCK_APPEND) == -1)
		return -1;
	p->unsynced = loss_open(disk) ||
	    (attr_cached(disk, ATTR_MAX_PER_KEY) != 0 &&
	    wal_visible(&disk->log).pos < wal_tail(&disk->log));
	p->out->end = 0;
	p->out->lost_gen = wal_losses(&disk->log);
	p->needs_load = false;
	r = p->unsynced ? 0 : push_locked(tx, p);
	p->done = r == 0 && !p->unsynced && !p->needs_load;
	disk_unlock(disk, LOCK_APPEND);
	return r;
}

/* With no lock held: do what push_fn() has asked for. */
static int
clear_the_way(struct queue *q, struct pushing *p)
{
	if (p->needs_load) {
		engine_load_ids(q->engine);
		p->has_loaded = true;
		return 0;
	}
	return loss_open(&q->disk) ? loss_close(q) :
	    wal_commit_all(&q->disk.log);
}

static int
push_indexed(struct queue *q, struct queue_batch *b, int flags,
    struct queue_pushed *out, uint64_t *seqs)
{
	struct pushing p = { .b = b, .flags = flags, .out = out,
	    .stream = q->producer.indexed_cnt > 0 };
	uint64_t *own = NULL;
	int r = -1;

	if (seqs == NULL)
		seqs = own = calloc(b->count, sizeof(*own));
	if (seqs != NULL && (p.dedup = dedup_open(b, flags, seqs)) != NULL) {
		q->producer.indexed_cnt += b->count;
		do {
			r = txn_run(q->engine, push_fn, &p);
			if (r == 0 && !p.done)
				r = clear_the_way(q, &p);
		} while (r == 0 && !p.done);
	}
	dedup_close(p.dedup);
	free(own);
	return r;
}

static int
enter_ids(struct txn *tx, void *arg)
{
	(void)arg;
	return ids_enter_all(tx);
}

/* This only spares the next process some work, so it may fail. */
void
producer_leave(struct queue *q)
{
	if (q->producer.indexed_cnt <= IDS_LEFT_MAX)
		return;
	q->disk.patience = mono_after(LEAVE_WAIT_NS);
	engine_load_ids(q->engine);
	(void)txn_run(q->engine, enter_ids, NULL);
}

/*
 * -1: let consumers see what killed producers left, and give back what is
 * finished when there is nothing else, or it is full for ever.
 */
static int
no_room(struct queue *q)
{
	int saved = errno;

	if (saved == EAGAIN)
		(void)wal_commit_orphans(&q->disk.log);
	if (saved == ENOSPC || saved == EDQUOT ||
	    (saved == EAGAIN && attr_cached(&q->disk, ATTR_MAX_BYTES) != 0))
		(void)clear_out(q);
	errno = saved;
	return -1;
}

int
dir_push(struct queue *q, struct queue_batch *b, int flags,
    struct queue_pushed *out, uint64_t *seqs)
{
	bool indexed = (b->flags & MSG_IDS) != 0 ||
	    ((b->flags & MSG_KEYED) != 0 &&
	    attr_cached(&q->disk, ATTR_MAX_PER_KEY) != 0);
	uint32_t cnt = b->count;
	int r;

	memset(out, 0, sizeof(*out));
	if (cnt == 0 && !q->producer.append_held)
		return 0;
	if (b->len == 0)	/* the end of an atomic push, with nothing */
		b->len = WAL_BATCH_SIZE;
	if (engine_refresh_page(q->engine) == -1)
		return -1;
	if (is_cluttered(&q->disk))
		(void)clear_out(q);
	if (check_reserve(q) == -1) {
		dir_push_abandon(q);
		return -1;
	}
	if (indexed) {
		if (q->producer.append_held || (flags & QUEUE_PUSH_MORE)) {
			dir_push_abandon(q);
			return queue_fail(ENOTSUP, "max-per-key was set "
			    "while an atomic push was being read; push again");
		}
		r = push_indexed(q, b, flags, out, seqs);
		return r == -1 ? no_room(q) : r;
	}
	r = push_plain(q, b, flags, out);
	if (r == -1)
		return no_room(q);
	for (uint32_t i = 0; r == 0 && seqs != NULL && i < cnt; i++)
		seqs[i] = out->seq + i;
	return r;
}

/* --- on stable storage --------------------------------------------------- */

/* The queue's own name is in its parent directory, whoever made it. */
static int
link_name(struct disk *disk)
{
	int r;

	if (word_get(&disk->page.ctl->linked) != 0)
		return 0;
	r = fsdur_sync_dir(disk->files.dirfd) == -1 ? -1 :
	    owned_sync_dir_name(disk->files.dirfd);
	if (r == 0)
		word_put(&disk->page.ctl->linked, 1);
	return r;
}

int
dir_push_commit(struct queue *q, const struct queue_pushed *p)
{
	struct wal_place at = { .end = p->end, .lost_gen = p->lost_gen };

	if (link_name(&q->disk) == 0 && wal_commit(&q->disk.log, &at) == 0) {
		if (!page_is_removed(&q->disk.page))
			return 0;
		errno = ENOENT;
	}
	/* It was appended: whatever the reason, that it is there is open. */
	if (errno != ENOENT ||
	    faccessat(q->disk.files.dirfd, "queue", F_OK, 0) == 0)
		errno = EIO;
	return -1;
}

/* A process that is appending may have seen the queue open: let it end. */
static int
append_ended(struct disk *disk)
{
	if (disk_lock(disk, LOCK_APPEND) == -1)
		return -1;
	disk_unlock(disk, LOCK_APPEND);
	return 0;
}

int
dir_push_finish(struct queue *q)
{
	if (q->disk.page.snapshot || q->disk.page.readonly)
		return 0;		/* it may only look */
	while (append_ended(&q->disk) == -1 ||
	    wal_commit_all(&q->disk.log) == -1)
		if (!engine_reopen_for_retry(q->engine))
			return -1;
	return 0;
}

bool
dir_announce_relay(struct queue *q)
{
	(void)settings_lock_byte(q->disk.files.settings_fd, BYTE_RELAY, true);
	return true;
}

/* --- waiting for room ---------------------------------------------------- */

void
dir_waiting(struct queue *q, bool on)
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
