/*
 * checkpoint: write the state entries of the index out.
 *
 * The two newest are kept, and the journal from the older one's position on:
 * one damaged file costs nothing.  A checkpoint is made only when the sum over
 * the entries agrees.
 */

#include "checkpoint.h"

#include <sys/file.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "lib/base/crc.h"
#include "lib/base/random.h"
#include "lib/os/durable_file.h"
#include "lib/os/shared_file.h"
#include "lib/queue/dir/index/dedup_ids.h"

#define KEPT		2U

/* --- writing -------------------------------------------------------------- */

struct out {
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
put_head(struct txn *tx, struct out *o)
{
	const struct root *r = tx->root;
	unsigned char raw[HEAD_SIZE];
	uint64_t words[ROOT_WORDS];

	memcpy(raw, CHECKPOINT_MAGIC, 8);	/* NOLINT: no string */
	le_put64(raw + 8, 1);
	memcpy(raw + 16, tx->disk->files.id, 16);
	le_put64(raw + 32, o->at.end);
	memcpy(words, r, sizeof(words));
	for (size_t i = 0; i < ROOT_WORDS; i++)
		le_put64(raw + 40 + 8 * i, words[i]);
	return buf_put(&o->buf, raw, sizeof(raw));
}

/*
 * A name nobody else has, in whatever PID namespace, and locked as long as it
 * is being written; under INDEX, so that it never looks abandoned.
 */
static int
open_tmp(struct disk *disk, struct out *o)
{
	snprintf(o->tmp, sizeof(o->tmp), FSDUR_TMP_PREFIX "%016" PRIx64,
	    random64());
	reserve_free_abandoned(disk);
	/* What was set aside may be another user's, and has its mode. */
	if (reserve_take(disk, o->tmp) == 0 && (o->fd =
	    openat(disk->files.state_fd, o->tmp, O_RDWR | FSDUR_INSIDE)) == -1)
		(void)unlinkat(disk->files.state_fd, o->tmp, 0);
	if (o->fd == -1 && (o->fd = share_new(disk->files.state_fd, o->tmp,
	    disk->files.file_mode, disk->files.gid)) == -1)
		return -1;
	return flock(o->fd, LOCK_EX | LOCK_NB);
}

static int
write_out(struct txn *tx, void *arg)
{
	struct disk *disk = tx->disk;
	struct out *o = arg;

	if (o->fd == -1 && open_tmp(disk, o) == -1)
		return -1;
	if (groups_save(tx) == -1)
		return -1;
	/* A second try begins anew. */
	o->off = 0;
	o->chain = 0;
	o->buf.len = 0;
	o->at.end = tx->root->applied;
	o->at.lost_gen = wal_losses(&disk->journal);
	/* Segments may go once this is on disk, and ids with them. */
	if (ids_enter_all(tx) == -1)
		return -1;
	/* What nobody has pushed with an id need not be looked at again. */
	if (tx->root->ids_pos >= word_get(&disk->page.ctl->ids_end) &&
	    tx->root->ids_pos < wal_durable(&disk->log).pos)
		tx->root->ids_pos = wal_durable(&disk->log).pos;
	if (put_head(tx, o) == -1 || index_dump_state(tx->index, put_entry,
	    o) == -1 || (o->buf.len > 0 && flush(o) == -1) || flush(o) == -1)
		return -1;
	return 0;
}

/* Under INDEX: forget checkpoints and journal files nobody needs. */
static int
forget_old(struct disk *disk, size_t kept)
{
	bool urgent = fs_nearly_full(&disk->files);
	uint64_t *points = NULL, *bases = NULL, oldest;
	size_t points_cnt = 0, bases_cnt = 0;
	char name[17];

	assert(disk_holds(disk, LOCK_INDEX));
	if (wal_list(disk->files.state_fd, &points, &points_cnt) == -1)
		return -1;
	oldest = points_cnt < kept ? 0 : points[points_cnt - kept];
	for (size_t i = 0; i + kept < points_cnt; i++) {
		wal_name(points[i], name);
		(void)unlinkat(disk->files.state_fd, name, 0);
	}
	free(points);
	if (wal_list(disk->files.journal_fd, &bases, &bases_cnt) == -1)
		return -1;
	for (size_t i = 0; i + 1 < bases_cnt && bases[i + 1] <= oldest; i++) {
		wal_name(bases[i], name);
		if (urgent)
			files_discard(disk->files.journal_fd, name);
		else
			(void)unlinkat(disk->files.journal_fd, name, 0);
	}
	free(bases);
	return 0;
}

static int
forget_old_fn(struct txn *tx, void *arg)
{
	(void)arg;
	return forget_old(tx->disk, KEPT);
}

int
checkpoint_drop_older(struct disk *disk)
{
	uint64_t *points = NULL;
	size_t cnt = 0;
	int rc = wal_list(disk->files.state_fd, &points, &cnt);

	/* Its writer may have neither announced it nor synced its name yet. */
	if (rc == 0 && cnt > 0) {
		rc = checkpoint_verify(disk, points[cnt - 1]);
		word_put(&disk->page.ctl->checkpointed, points[cnt - 1]);
	}
	free(points);
	if (rc == -1 || fsdur_sync_dir(disk->files.state_fd) == -1)
		return -1;
	return forget_old(disk, 1);
}

int
checkpoint_write(struct engine *engine)
{
	struct disk *disk = engine->disk;
	struct out o = { .fd = -1 };
	struct change writing = { .fn = write_out, .arg = &o };
	struct change forgetting = { .fn = forget_old_fn, .lazy = true };
	char name[17];
	int r = -1, saved;

	if (change_run(engine, &writing) == -1 ||
	    fsdur_truncate(o.fd, o.off) == -1 || fsdur_sync(o.fd) == -1 ||
	    wal_commit(&disk->journal, &o.at) == -1)
		goto out;
	wal_name(o.at.end, name);
	if (fsdur_rename(disk->files.state_fd, o.tmp, name) == -1)
		goto out;
	word_put(&disk->page.ctl->checkpointed, o.at.end);
	word_put(&disk->page.ctl->checkpoint_bytes, (uint64_t)o.off);
	r = change_run(engine, &forgetting);
out:
	saved = errno;
	if (r == -1 && o.fd != -1)
		(void)unlinkat(disk->files.state_fd, o.tmp, 0);
	if (o.fd != -1)
		close(o.fd);
	buf_release(&o.buf);
	errno = saved;
	return r;
}
