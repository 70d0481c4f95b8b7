/*
 * checkpoint: write the state entries of the index out.
 *
 * The two newest are kept, and the journal from the older one's position on:
 * one damaged file costs nothing.  A checkpoint is made only when the sum over
 * the entries agrees.
 */

#include <sys/file.h>
#include <sys/stat.h>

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
#include "lib/share.h"
#include "checkpoint.h"

#define KEPT		2U
#define DUE_BYTES	(UINT64_C(16) << 20)

/* --- writing -------------------------------------------------------------- */

struct out {
	struct queue *q;
	int fd;
	off_t off;
	uint64_t chain;
	struct buf buf;
	char tmp[40];
	struct wal_place at;		/* where its journal ends */
};

static int
flush(struct out *o)
{
	unsigned char head[BLOCK_HEAD];
	size_t len = o->buf.len;

	o->chain = hash64(o->buf.data, len, o->chain);
	le_put32(head, (uint32_t)len);
	le_put32(head + 4, 0);
	le_put64(head + 8, o->chain);
	if (fsdur_pwrite_all(o->fd, head, sizeof(head), o->off) == -1 ||
	    (len > 0 && fsdur_pwrite_all(o->fd, o->buf.data, len, o->off +
	    (off_t)sizeof(head)) == -1))
		return -1;
	o->off += (off_t)(sizeof(head) + len);
	o->buf.len = 0;
	return 0;
}

static int
put_entry(void *arg, const void *key, size_t key_len, const void *val,
    size_t val_len)
{
	struct out *o = arg;
	unsigned char head[6];

	le_put16(head, (uint16_t)key_len);
	le_put32(head + 2, (uint32_t)val_len);
	if (buf_put(&o->buf, head, sizeof(head)) == -1 ||
	    buf_put(&o->buf, key, key_len) == -1 ||
	    buf_put(&o->buf, val, val_len) == -1)
		return -1;
	return o->buf.len >= BLOCK ? flush(o) : 0;
}

static int
put_head(struct out *o)
{
	const struct root *r = &o->q->idx.root;
	unsigned char raw[HEAD_SIZE];
	uint64_t words[ROOT_WORDS];

	memcpy(raw, CHECKPOINT_MAGIC, 8);	/* NOLINT: no string */
	le_put64(raw + 8, 1);
	memcpy(raw + 16, o->q->id, 16);
	le_put64(raw + 32, o->at.end);
	memcpy(words, r, sizeof(words));
	for (size_t i = 0; i < ROOT_WORDS; i++)
		le_put64(raw + 40 + 8 * i, words[i]);
	return buf_put(&o->buf, raw, sizeof(raw));
}

/*
 * A name nobody else has, in whatever PID namespace, and locked as long as it
 * is being written; under INDEX, so that forget_old does not come in between.
 */
static int
open_tmp(struct out *o)
{
	struct queue *q = o->q;

	snprintf(o->tmp, sizeof(o->tmp), FSDUR_TMP_PREFIX "%016" PRIx64,
	    random64());
	/* What was set aside may be another user's, and has its mode. */
	if (reserve_take(q, o->tmp) == 0 && (o->fd = openat(q->state_fd,
	    o->tmp, O_RDWR | FSDUR_INSIDE)) == -1)
		(void)unlinkat(q->state_fd, o->tmp, 0);
	if (o->fd == -1 && (o->fd = share_new(q->state_fd, o->tmp,
	    q->file_mode, q->gid)) == -1)
		return -1;
	return flock(o->fd, LOCK_EX | LOCK_NB);
}

/* Half-made checkpoints of the dead. */
static void
sweep_tmp(struct queue *q)
{
	int dirfd = openat(q->state_fd, ".", O_RDONLY | O_DIRECTORY |
	    O_CLOEXEC), fd;
	DIR *dir = dirfd == -1 ? NULL : fdopendir(dirfd);
	struct dirent *e;

	if (dir == NULL) {
		if (dirfd != -1)
			close(dirfd);
		return;
	}
	while ((e = readdir(dir)) != NULL) {
		if (strncmp(e->d_name, FSDUR_TMP_PREFIX,
		    strlen(FSDUR_TMP_PREFIX)) != 0)
			continue;
		fd = openat(q->state_fd, e->d_name, O_RDONLY | FSDUR_INSIDE);
		if (fd == -1)
			continue;
		if (flock(fd, LOCK_EX | LOCK_NB) == 0)
			(void)unlinkat(q->state_fd, e->d_name, 0);
		close(fd);
	}
	closedir(dir);
}

static int
write_out(struct queue *q, void *arg)
{
	struct out *o = arg;

	if (o->fd == -1 && open_tmp(o) == -1)
		return -1;
	if (groups_save(q) == -1)
		return -1;
	/* A second try begins anew. */
	o->off = 0;
	o->chain = 0;
	o->buf.len = 0;
	o->at.end = q->idx.root.applied;
	o->at.lost_gen = wal_losses(&q->journal);
	/* Segments may go once this is on disk, and ids with them. */
	if (ids_all(q) == -1)
		return -1;
	/* What nobody has pushed with an id need not be looked at again. */
	if (q->idx.root.ids_pos >= word_get(&q->ctl->ids_end) &&
	    q->idx.root.ids_pos < wal_durable(&q->log).pos)
		q->idx.root.ids_pos = wal_durable(&q->log).pos;
	if (put_head(o) == -1 || index_dump(q, put_entry, o) == -1 ||
	    (o->buf.len > 0 && flush(o) == -1) || flush(o) == -1)
		return -1;
	return 0;
}

/* Under INDEX: forget checkpoints and journal files nobody needs. */
static int
forget_old(struct queue *q, void *arg)
{
	uint64_t *points = NULL, *bases = NULL, oldest;
	size_t points_cnt = 0, bases_cnt = 0;
	char name[17];

	(void)arg;
	sweep_tmp(q);
	if (wal_list(q->state_fd, &points, &points_cnt) == -1)
		return -1;
	oldest = points_cnt < KEPT ? 0 : points[points_cnt - KEPT];
	for (size_t i = 0; points_cnt > KEPT && i < points_cnt - KEPT; i++) {
		wal_name(points[i], name);
		(void)unlinkat(q->state_fd, name, 0);
	}
	free(points);
	if (wal_list(q->journal_fd, &bases, &bases_cnt) == -1)
		return -1;
	for (size_t i = 0; i + 1 < bases_cnt && bases[i + 1] <= oldest; i++) {
		wal_name(bases[i], name);
		(void)unlinkat(q->journal_fd, name, 0);
	}
	free(bases);
	return 0;
}

int
checkpoint_make(struct queue *q)
{
	struct out o = { .q = q, .fd = -1 };
	char name[17];
	int r = -1, saved;

	if (index_run(q, write_out, &o) == -1 ||
	    fsdur_truncate(o.fd, o.off) == -1 ||
	    fsdur_sync(o.fd) == -1 || wal_commit(&q->journal, &o.at) == -1)
		goto out;
	wal_name(o.at.end, name);
	if (fsdur_rename(q->state_fd, o.tmp, name) == -1)
		goto out;
	word_put(&q->ctl->checkpointed, o.at.end);
	word_put(&q->ctl->checkpoint_bytes, (uint64_t)o.off);
	r = index_run(q, forget_old, NULL);
out:
	saved = errno;
	if (r == -1 && o.fd != -1)
		(void)unlinkat(q->state_fd, o.tmp, 0);
	if (o.fd != -1)
		close(o.fd);
	buf_release(&o.buf);
	errno = saved;
	return r;
}

int
checkpoint_if_due(struct queue *q)
{
	uint64_t due = 4 * word_get(&q->ctl->checkpoint_bytes);
	uint64_t tail = wal_tail(&q->journal);

	if (due < DUE_BYTES)
		due = DUE_BYTES;
	if (tail - word_get(&q->ctl->checkpointed) < due)
		return 0;
	return checkpoint_make(q);
}

/* The journal could not begin a new segment when it was time. */
static bool
journal_overdue(const struct queue *q)
{
	return wal_tail(&q->journal) - wal_base(&q->journal) > q->journal.limit;
}

static int
roll(struct queue *q)
{
	int r;

	if (lock_take(&q->lock, LOCK_INDEX, q->patience) == -1)
		return -1;
	r = journal_overdue(q) ? wal_roll(&q->journal) : 0;
	lock_drop(&q->lock, LOCK_INDEX);
	return r;
}

int
journal_renew(struct queue *q)
{
	if (!journal_overdue(q) || roll(q) == 0)
		return 0;
	/* What a checkpoint gives back is what the new segment needs. */
	if (checkpoint_make(q) == -1 || roll(q) == -1 ||
	    checkpoint_make(q) == -1)
		return -1;
	(void)reserve_fill(q);
	return 0;
}
