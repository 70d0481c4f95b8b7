/*
 * change: one change of the queue, from the lock to the commit.
 *
 * index_run() is the way into everything but plain pushes: under INDEX the
 * index is brought up to what the journal says, the change is decided and
 * journaled, the shared page told, the index committed.  Whoever is killed in
 * between has changed the queue if his records are in the journal.
 */

#include <sys/file.h>

#include <errno.h>
#include <unistd.h>

#include "lib/fsdur.h"
#include "record.h"

#define RUN_TRIES	3

/* The disk lost appended messages: what was said of them is void. */
static int
note_loss(struct queue *q)
{
	uint64_t lost_gen = wal_losses(&q->log), end, end_pos;
	int r;

	if (lost_gen == q->idx.root.lost_gen)
		return 0;
	if (lock_take(&q->lock, LOCK_APPEND, q->patience) == -1)
		return -1;
	r = wal_end(&q->log, &end_pos, &end);
	lock_drop(&q->lock, LOCK_APPEND);
	if (r == -1)
		return -1;
	return journal_write(q, &(struct record){ .type = J_CUT,
		.cut = { .seq = end, .pos = end_pos, .lost_gen = lost_gen } });
}

/*
 * The disk lost records of the journal: how a claim ended may have been among
 * them, and who had it has removed his FIFO since.
 */
static int
note_forgotten(struct queue *q)
{
	uint64_t lost_gen = wal_losses(&q->journal);

	if (lost_gen == word_get(&q->ctl->lost_seen))
		return 0;
	if (holder_missing(q) == -1)
		return -1;
	word_put(&q->ctl->lost_seen, lost_gen);
	return 0;
}

/* Under INDEX: the right index, open, begun, and up to date. */
static int
prepare(struct queue *q)
{
	if (q->idx.env == NULL || q->idx.gen != word_get(&q->ctl->index_gen) ||
	    word_get(&q->ctl->index_bad) != 0) {
		index_close(q);
		if (word_get(&q->ctl->index_bad) != 0) {
			if (rebuild(q) == -1)
				return -1;
		} else if (index_open(q) == -1) {
			return -1;
		}
	}
	if (groups_begin(q) == -1 || journal_redo(q) == -1)
		return -1;
	return note_loss(q) == -1 ? -1 : note_forgotten(q);
}

/* Make a new one under a new number; whoever has the old one open sees it. */
static int
replace(struct queue *q)
{
	index_close(q);
	word_put(&q->ctl->index_bad, 1);
	return rebuild(q);
}

/*
 * Tell those who do not look into the index, and commit: whoever is killed in
 * between has told what the journal says, and the next applies it again.
 */
static int
finish(struct queue *q)
{
	uint64_t values[ATTR_CNT];
	bool changed = q->idx.attrs_changed;

	if ((changed && attrs_load(q, values) == -1) || view_trash(q) == -1)
		return -1;
	if (fsdur_fault_point("mirror") == -1)
		return -1;
	control_mirror(q, changed ? values : NULL);
	if (groups_save(q) == -1)
		return -1;
	if (!index_changed(q)) {	/* most calls only look */
		index_abort(q);
		return 0;
	}
	if (fsdur_fault_point("index") == -1 || index_commit(q) == -1)
		return -1;
	q->idx.attrs_changed = false;
	return 0;
}

static void
leave(struct queue *q)
{
	(void)control_guard(q, LOCK_UN);
	lock_drop(&q->lock, LOCK_INDEX);
}

static int
run(struct queue *q, int (*fn)(struct queue *q, void *arg), void *arg)
{
	uint64_t journaled;
	int r = -1, saved, tries;

	if (q->mode == QUEUE_READ && q->ctl_readonly) {
		errno = EACCES;
		return -1;
	}

	/* That the page was removed is no failure of ours. */
	for (tries = 0; tries < RUN_TRIES;
	    tries += q->lock.held > 0 || !control_gone(q)) {
		if (!q->view && control_fresh(q) == -1)
			return -1;
		if (lock_take(&q->lock, LOCK_INDEX, q->patience) == -1) {
			if (errno == ENOENT)
				continue;	/* control alone, or all? */
			return -1;
		}
		if (word_get(&q->ctl->stamp) != q->stamp ||
		    control_guard(q, LOCK_SH) == -1) {
			leave(q);
			continue;
		}
		journal_discard(q);		/* of what failed half-way */
		r = prepare(q);
		if (r == -1 && q->idx.broken && replace(q) == 0)
			r = prepare(q);
		journaled = wal_tail(&q->journal);
		if (r != -1)
			r = fn(q, arg);
		saved = errno;
		journaled ^= wal_tail(&q->journal);
		if (r == -1 || q->idx.broken || finish(q) == -1)
			index_abort(q);
		if (q->idx.broken) {
			/* What is journaled stands: the rebuild will know. */
			index_close(q);
			word_put(&q->ctl->index_bad, 1);
			leave(q);
			if (r != -1 && journaled != 0)
				return r;
			continue;
		}
		/* Commit refused: only what was journaled did happen. */
		leave(q);
		if (r == -1 && saved == ENOENT && control_gone(q))
			continue;
		errno = saved;
		return r;
	}
	errno = EBADMSG;
	return -1;
}

int
queue_failed(const struct queue *q)
{
	int errnum = errno;

	/* Of a network file system. */
	if (errnum == ESTALE)
		errnum = EIO;
	else if (errnum == ENOENT && !control_gone(q) &&
	    faccessat(q->dirfd, "queue", F_OK, 0) == 0)
		return queue_fail(EBADMSG, "a file of its log or journal is "
		    "missing; run qctl repair");
	errno = errnum;
	return -1;
}

int
index_run(struct queue *q, int (*fn)(struct queue *q, void *arg), void *arg)
{
	int r = run(q, fn, arg);

	return r == -1 ? queue_failed(q) : r;
}

static int
nothing(struct queue *q, void *arg)
{
	(void)q;
	(void)arg;
	return 0;
}

int
index_redo(struct queue *q)
{
	return index_run(q, nothing, NULL);
}

int
loss_check(const struct queue *q, uint64_t lost_gen)
{
	return q->idx.root.lost_gen == lost_gen ? 0 : queue_fail(EIO,
	    "a failed sync may have lost messages meanwhile; try again");
}

int
journal_sync(struct queue *q)
{
	/* If the page alone was removed, its maker syncs the journal. */
	if (q->jrn_last.end != 0 &&
	    wal_commit(&q->journal, &q->jrn_last) == -1 &&
	    (errno != ENOENT || control_fresh(q) == -1))
		return -1;
	q->jrn_last.end = 0;
	return 0;
}
