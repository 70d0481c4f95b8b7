/*
 * recover: the first after a boot, and whoever needs a new index.
 *
 * After a boot the logs are read to where they end, new segments begin there,
 * and the journal says so before anything else: a BOOT record, on disk before
 * the queue is used, voids every claim and all that is said of messages that
 * did not survive.  It may be killed anywhere and is then done again.
 */

#include <sys/file.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/crc.h"
#include "lib/fsdur.h"
#include "lib/random.h"
#include "record.h"

/* --- the index ------------------------------------------------------------ */

static int
first_groups(struct queue *q)
{
	char *copy = strdup(q->first_groups), *name, *save = NULL;
	int r = 0;

	if (copy == NULL)
		return -1;
	for (name = strtok_r(copy, ",", &save); name != NULL && r == 0;
	    name = strtok_r(NULL, ",", &save))
		if (group_make(q, (uint32_t)q->idx.root.next_group++,
		    name) == NULL)
			r = -1;
	free(copy);
	return r;
}

static void
sweep_indexes(struct queue *q, uint64_t gen)
{
	char name[24];

	/* A process that slept through some is not followed for ever. */
	for (uint64_t old = gen; old-- > 0 && gen - old < 16; ) {
		snprintf(name, sizeof(name), "%" PRIu64, old);
		(void)unlinkat(q->index_fd, name, 0);
	}
}

/* All there are: the page that knew their numbers may be gone. */
static void
drop_indexes(struct queue *q)
{
	int fd = openat(q->index_fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *dir = fd == -1 ? NULL : fdopendir(fd);
	struct dirent *e;

	while (dir != NULL && (e = readdir(dir)) != NULL)
		if (e->d_name[strspn(e->d_name, "0123456789")] == '\0')
			(void)unlinkat(q->index_fd, e->d_name, 0);
	if (dir != NULL)
		closedir(dir);
	else if (fd != -1)
		close(fd);
}

static int
fill(struct queue *q)
{
	struct root *root = &q->idx.root;
	uint64_t applied = 0;
	int got;

	q->groups_cnt = q->leaving_cnt = 0;
	if ((got = checkpoint_load(q, &applied)) == -1)
		return -1;
	if (got == 0 && first_groups(q) == -1)
		return -1;
	if (got == 1 && groups_load(q) == -1)
		return -1;
	/* Others write on beside a view, and may have made it just now. */
	if (q->view && wal_tail(&q->journal) < applied &&
	    wal_begin(&q->journal, applied, 0, 0) == -1)
		return -1;
	root->applied = applied;
	root->next_view += 1;
	for (size_t i = 0; i < q->groups_cnt; i++)
		if (view_reset(q, &q->groups[i]) == -1)
			return -1;
	return 0;
}

int
replay(struct queue *q, uint64_t gen)
{
	MDB_txn *txn = NULL;

	q->idx.broken = false;
	if (index_create(q, gen) == -1 ||
	    mdb_txn_begin(q->idx.env, NULL, 0, &txn) != 0)
		return -1;
	q->idx.txn = txn;
	q->idx.cur = NULL;
	if (fill(q) == -1 || groups_commit(q) == -1 || groups_begin(q) == -1)
		return -1;
	return journal_redo(q);
}

int
rebuild(struct queue *q)
{
	uint64_t gen = word_get(&q->ctl->index_gen) + 1;

	if (replay(q, gen) == -1 || groups_commit(q) == -1)
		return -1;
	q->idx.attrs_changed = true;
	word_put(&q->ctl->index_gen, gen);
	word_put(&q->ctl->index_bad, 0);
	word_put(&q->ctl->reserve_ns, 0);	/* it has none yet */
	if (!q->view)
		sweep_indexes(q, gen);
	return 0;
}

/* --- after a boot --------------------------------------------------------- */

/* What memory shows of the newest segment must be what the disk has. */
static int
sync_last(int dirfd)
{
	uint64_t *bases = NULL;
	size_t cnt = 0;
	char name[17];
	int fd = -1, r = 0, saved;

	if (wal_list(dirfd, &bases, &cnt) == -1)
		return -1;
	if (cnt > 0) {
		wal_name(bases[cnt - 1], name);
		fd = openat(dirfd, name, O_RDWR | FSDUR_INSIDE);
		r = fd == -1 ? -1 : fsdur_sync(fd);
		if (r == 0)
			wal_trim(fd);
	}
	saved = errno;
	free(bases);
	if (fd != -1)
		close(fd);
	errno = saved;
	return r;
}

void
dir_sweep(int dirfd)
{
	int fd = openat(dirfd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *dir = fd == -1 ? NULL : fdopendir(fd);
	struct dirent *e;

	while (dir != NULL && (e = readdir(dir)) != NULL)
		if (queue_half_made(e->d_name) &&
		    unlinkat(dirfd, e->d_name, 0) == -1 && errno == EISDIR)
			(void)unlinkat(dirfd, e->d_name, AT_REMOVEDIR);
	if (dir != NULL)
		closedir(dir);
	else if (fd != -1)
		close(fd);
}

/* Where the newest checkpoint stands; 0: there is none. */
static int
newest_checkpoint(struct queue *q, uint64_t *newest)
{
	uint64_t *points = NULL;
	size_t cnt = 0;

	if (wal_list(q->state_fd, &points, &cnt) == -1)
		return -1;
	*newest = cnt > 0 ? points[cnt - 1] : 0;
	free(points);
	return 0;
}

/* Never the magic of a batch: that is how a record is told from one. */
static uint32_t
new_epoch(void)
{
	return (uint32_t)random64() | 0x80000000U;
}

/*
 * A backup was put back, whose journal ends here: later checkpoints would hide
 * its messages.
 */
static int
later_aside(struct queue *q, uint64_t end)
{
	uint64_t *points = NULL;
	size_t cnt = 0;
	char name[17], to[32];
	int r = wal_list(q->state_fd, &points, &cnt);

	while (r == 0 && cnt-- > 0 && points[cnt] > end) {
		wal_name(points[cnt], name);
		(void)snprintf(to, sizeof(to), "%s.later", name);
		r = renameat(q->state_fd, name, q->state_fd, to);
		if (r == 0)
			queue_notice(q, QUEUE_WARNING_ONCE, "state/%s is "
			    "younger than the journal; it is state/%s now",
			    name, to);
	}
	free(points);
	return r;
}

/* Where both logs end; their words are right afterwards. */
static int
recover_logs(struct queue *q, enum worth worth, uint64_t *end_seq,
    uint64_t *end_pos)
{
	struct control *c = q->ctl;
	uint64_t log_floor = 0, journal_floor = 0, floor_seq = 0, seq, newest;

	/* What the page knew to be durable is durable, whenever it was. */
	if (word_get(&c->magic) == CONTROL_MAGIC && worth != WORTH_OTHER) {
		if (wal_words_whole(&c->log)) {
			log_floor = wal_durable(&q->log).pos;
			floor_seq = wal_durable(&q->log).seq;
		}
		journal_floor = wal_floor(&c->journal);
	}
	wal_release(&q->log);
	wal_release(&q->journal);
	if (!q->view && (sync_last(q->log_fd) == -1 ||
	    sync_last(q->journal_fd) == -1))
		return -1;
	if (wal_recover(&q->log, log_floor, new_epoch(), end_seq) == -1)
		return -1;
	/* What was durable is damaged or missing at its end: that messages
	 * were there is known, and their numbers are not given out again. */
	if (wal_tail(&q->log) <= log_floor && *end_seq < floor_seq) {
		if (wal_begin(&q->log, log_floor, floor_seq, new_epoch()) ==
		    -1)
			return -1;
		*end_seq = floor_seq;
	}
	*end_pos = wal_tail(&q->log);
	if (wal_recover(&q->journal, journal_floor, new_epoch(), &seq) == -1)
		return -1;
	if (worth == WORTH_OTHER && !q->view &&
	    later_aside(q, wal_tail(&q->journal)) == -1)
		return -1;
	if (newest_checkpoint(q, &newest) == -1)
		return -1;
	/* What was there and is not leaves a gap, which verify reports. */
	if (newest < journal_floor)
		newest = journal_floor;
	if (wal_tail(&q->journal) < newest)
		return wal_begin(&q->journal, newest, seq, new_epoch());
	return 0;
}

/*
 * Say where the log ends.  Without a boot that is needed if the disk was away
 * and has lost messages that the journal speaks of: new ones get their numbers.
 */
static int
end_record(struct queue *q, bool boot, uint64_t end_seq, uint64_t end_pos)
{
	struct record cut = { .type = boot ? J_BOOT : J_CUT,
		.cut = { .seq = end_seq, .pos = end_pos } };

	if (!boot && q->idx.root.touched <= end_seq &&
	    q->idx.root.ids_pos <= end_pos)
		return 0;
	if (journal_write(q, &cut) == -1 || q->idx.broken) {
		errno = q->idx.broken ? EIO : errno;
		return -1;
	}
	return 0;
}

/*
 * Others write on beside a view.  Its log must be younger than its journal:
 * otherwise more messages are finished than it knows of, and the depth is too
 * small.
 */
static int
view_log_again(struct queue *q, uint64_t *end_seq, uint64_t *end_pos)
{
	if (wal_recover(&q->log, 0, new_epoch(), end_seq) == -1)
		return -1;
	*end_pos = wal_tail(&q->log);
	word_put(&q->ctl->ids_end, *end_pos);
	return 0;
}

static int
recover_locked(struct queue *q, enum worth worth)
{
	struct control *c = q->ctl;
	uint64_t end_seq, end_pos, newest, values[ATTR_CNT];
	/* All claims are void; or only the logs are to be looked at. */
	bool boot = worth == WORTH_BOOT || worth == WORTH_OTHER;
	bool all = worth != WORTH_LOGS;

	if (boot && !q->view) {
		dir_sweep(q->log_fd);
		dir_sweep(q->journal_fd);
		dir_sweep(q->state_fd);
		drop_indexes(q);
		if (queue_move_aside(q) == -1)
			return -1;
	}
	/* Its logs will soon look right: if we are killed, it is not whole. */
	if (worth == WORTH_OLD) {
		word_put(&c->index_bad, 1);
		word_put(&c->now_not.finished, word_get(&c->now.finished));
	}
	if (recover_logs(q, worth, &end_seq, &end_pos) == -1)
		return -1;
	index_close(q);
	if (all) {
		word_put(&c->index_bad, 1);
		word_put(&c->linked, 0);
		word_put(&c->reclaim_at, 0);
	}
	wal_reset_losses(&q->log);
	word_put(&c->lost_seen, 0);
	wal_reset_losses(&q->journal);
	word_put(&c->ids_end, end_pos);
	if (newest_checkpoint(q, &newest) == -1 ||
	    (all && freed_count(q) == -1))
		return -1;
	word_put(&c->checkpointed, newest);
	if ((word_get(&c->index_bad) != 0 || index_open(q) == -1) &&
	    (index_close(q), rebuild(q)) == -1)
		return -1;
	if (groups_begin(q) == -1 || journal_redo(q) == -1 ||
	    (q->view && view_log_again(q, &end_seq, &end_pos) == -1))
		return -1;
	if (end_record(q, boot, end_seq, end_pos) == -1 ||
	    wal_commit_all(&q->journal) == -1 || attrs_load(q, values) == -1)
		return -1;
	control_mirror(q, values);
	if (groups_commit(q) == -1)
		return -1;
	q->idx.attrs_changed = false;
	if (boot && !q->view && holder_tidy(q, true) == -1)
		return -1;
	word_put(&c->magic, CONTROL_MAGIC);
	word_put(&c->stamp, q->stamp);
	boot_testify(q);
	return 0;
}

int
recover(struct queue *q)
{
	/* As a committer takes them: who holds a commit lock may wait for
	 * the others. */
	static const unsigned int locks[] = { LOCK_LOG_COMMIT,
		LOCK_JOURNAL_COMMIT, LOCK_INDEX, LOCK_APPEND };
	enum worth worth = boot_judge(q);
	size_t n;
	int r = 0, saved;

	if (worth == WORTH_ALL || worth == WORTH_FAILED)
		return worth == WORTH_ALL ? 0 : -1;
	for (n = 0; n < LOCK_MAX; n++)
		if (lock_take(&q->lock, locks[n], q->patience) == -1)
			break;
	if (n < LOCK_MAX || control_guard(q, LOCK_EX) == -1 ||
	    (worth = boot_judge(q)) == WORTH_FAILED)
		r = -1;
	else if (worth != WORTH_ALL)
		r = recover_locked(q, worth);
	saved = errno;
	if (r == -1)
		index_close(q);
	(void)control_guard(q, LOCK_UN);
	while (n-- > 0)
		lock_drop(&q->lock, locks[n]);
	if (r == 0)
		control_ring(q);
	/* What the old files had set aside is free, and others want it too. */
	if (r == 0 && worth != WORTH_ALL && !q->view)
		(void)reserve_fill(q);
	errno = saved;
	return r;
}
