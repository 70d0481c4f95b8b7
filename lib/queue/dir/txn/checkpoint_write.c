/*
 * checkpoint_write: write the state entries of the index to a checkpoint file.
 *
 * The two newest checkpoints are kept, with the journal from the older one's
 * position on, so one damaged checkpoint loses nothing.  A checkpoint is
 * completed only if the checksums of the index are correct.
 */

#include "checkpoint_format.h"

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
#include "lib/os/multiuser_file.h"
#include "lib/queue/dir/index/dedup_ids.h"

#define CHECKPOINTS_KEPT		2U

/* --- writing ------------------------------------------------------------- */

struct writer {
	int fd;
	off_t offset;
	uint64_t chained_hash;
	struct buf buf;
	char tmp_name[40];
	struct wal_place journal_end;
};

static int
write_block(struct writer *writer)
{
	unsigned char head[BLOCK_HEAD_SIZE];
	size_t len = writer->buf.len;

	writer->chained_hash = hash64(writer->buf.data, len,
	    writer->chained_hash);
	le_put32(head, (uint32_t)len);
	le_put32(head + BLOCK_ZERO_OFFSET, 0);
	le_put64(head + BLOCK_HASH_OFFSET, writer->chained_hash);
	if (fsdur_pwrite_all(writer->fd, head, sizeof(head),
	    writer->offset) == -1 || (len > 0 && fsdur_pwrite_all(writer->fd,
	    writer->buf.data, len, writer->offset + (off_t)sizeof(head)) == -1))
		return -1;
	writer->offset += (off_t)(sizeof(head) + len);
	writer->buf.len = 0;
	return 0;
}

static int
write_entry(void *arg, const void *key, size_t key_len, const void *val,
    size_t val_len)
{
	struct writer *writer = arg;
	unsigned char head[ENTRY_HEAD_SIZE];

	le_put16(head, (uint16_t)key_len);
	le_put32(head + ENTRY_VALUE_LEN_OFFSET, (uint32_t)val_len);
	if (buf_put(&writer->buf, head, sizeof(head)) == -1 ||
	    buf_put(&writer->buf, key, key_len) == -1 ||
	    buf_put(&writer->buf, val, val_len) == -1)
		return -1;
	return writer->buf.len >= BLOCK_DATA_SIZE ? write_block(writer) : 0;
}

static int
write_header(struct txn *tx, struct writer *writer)
{
	const struct root *root = tx->root;
	unsigned char raw[HEAD_SIZE];
	uint64_t words[ROOT_WORDS];

	/* NOLINTNEXTLINE: The magic is stored without a NUL on purpose. */
	memcpy(raw, CHECKPOINT_MAGIC, HEAD_MAGIC_SIZE);
	le_put64(raw + HEAD_VERSION_OFFSET, CHECKPOINT_VERSION);
	memcpy(raw + HEAD_QUEUE_ID_OFFSET, tx->disk->files.id,
	    sizeof(tx->disk->files.id));
	le_put64(raw + HEAD_POSITION_OFFSET, writer->journal_end.end);
	memcpy(words, root, sizeof(words));
	for (size_t i = 0; i < ROOT_WORDS; i++)
		le_put64(raw + HEAD_ROOT_OFFSET + sizeof(*words) * i, words[i]);
	return buf_put(&writer->buf, raw, sizeof(raw));
}

/*
 * Create the checkpoint's temporary file, and lock it while it is written.  Its
 * name is random, because pids repeat across namespaces.  The caller holds
 * LOCK_INDEX, so no other process sees the file unlocked and removes it.
 */
static int
open_temp_file(struct disk *disk, struct writer *writer)
{
	snprintf(writer->tmp_name, sizeof(writer->tmp_name),
	    FSDUR_TMP_PREFIX "%016" PRIx64, random64());
	reserve_remove_temp_files(disk);
	/*
	 * The reserve file may belong to another user.  If we cannot open it,
	 * free its blocks for a new file.
	 */
	if (reserve_rename_file(disk, writer->tmp_name) == 0 &&
	    (writer->fd = openat(disk->files.state_fd, writer->tmp_name,
	    O_RDWR | FSDUR_INSIDE)) == -1)
		(void)unlinkat(disk->files.state_fd, writer->tmp_name, 0);
	if (writer->fd == -1 &&
	    (writer->fd = share_recreate_file(disk->files.state_fd,
	    writer->tmp_name, disk->files.file_mode, disk->files.gid)) == -1)
		return -1;
	return flock(writer->fd, LOCK_EX | LOCK_NB);
}

static int
write_index_state(struct txn *tx, void *arg)
{
	struct disk *disk = tx->disk;
	struct writer *writer = arg;

	if (writer->fd == -1 && open_temp_file(disk, writer) == -1)
		return -1;
	if (groups_save(tx) == -1)
		return -1;
	/* The transaction may be repeated, so start the file again. */
	writer->offset = 0;
	writer->chained_hash = 0;
	writer->buf.len = 0;
	writer->journal_end.end = tx->root->applied;
	writer->journal_end.lost_gen = wal_loss_count(&disk->journal);
	/* The checkpoint needs all ids: their segments may be deleted next. */
	if (ids_index_all(tx) == -1)
		return -1;
	/* The rest of the log has no ids, so it need not be read for them. */
	if (tx->root->ids_pos >= word_get(&disk->page.ctl->ids_end) &&
	    tx->root->ids_pos < wal_durable(&disk->log).pos)
		tx->root->ids_pos = wal_durable(&disk->log).pos;
	/* The last write_block() adds the empty block that ends the file. */
	if (write_header(tx, writer) == -1 ||
	    index_verify_and_dump(tx->index, write_entry, writer) == -1 ||
	    (writer->buf.len > 0 && write_block(writer) == -1) ||
	    write_block(writer) == -1)
		return -1;
	return 0;
}

/*
 * Delete all but the newest keep_cnt checkpoints, and the journal segments that
 * precede those.  The caller holds LOCK_INDEX.
 */
static int
delete_old_files(struct disk *disk, size_t keep_cnt)
{
	bool disk_is_full = fs_nearly_full(&disk->files);
	uint64_t *checkpoints = NULL, *bases = NULL, oldest;
	size_t checkpoints_cnt = 0, bases_cnt = 0;
	char name[WAL_NAME_SIZE];

	assert(disk_holds_lock(disk, LOCK_INDEX));
	if (wal_list_files(disk->files.state_fd, &checkpoints,
	    &checkpoints_cnt) == -1)
		return -1;
	oldest = checkpoints_cnt < keep_cnt ? 0 :
	    checkpoints[checkpoints_cnt - keep_cnt];
	for (size_t i = 0; i + keep_cnt < checkpoints_cnt; i++) {
		wal_format_name(checkpoints[i], name);
		(void)unlinkat(disk->files.state_fd, name, 0);
	}
	free(checkpoints);
	if (wal_list_files(disk->files.journal_fd, &bases, &bases_cnt) == -1)
		return -1;
	for (size_t i = 0; i + 1 < bases_cnt && bases[i + 1] <= oldest; i++) {
		wal_format_name(bases[i], name);
		if (disk_is_full)
			files_unlink_and_truncate(disk->files.journal_fd, name);
		else
			(void)unlinkat(disk->files.journal_fd, name, 0);
	}
	free(bases);
	return 0;
}

static int
delete_old_files_in_txn(struct txn *tx, void *arg)
{
	(void)arg;
	return delete_old_files(tx->disk, CHECKPOINTS_KEPT);
}

int
checkpoint_drop_older(struct disk *disk)
{
	uint64_t *checkpoints = NULL;
	size_t cnt = 0;
	int rc = wal_list_files(disk->files.state_fd, &checkpoints, &cnt);

	/*
	 * The writer of the newest checkpoint may not yet have updated the
	 * control page or synced the directory, so do both here.
	 */
	if (rc == 0 && cnt > 0) {
		rc = checkpoint_verify(disk, checkpoints[cnt - 1]);
		word_put(&disk->page.ctl->checkpointed, checkpoints[cnt - 1]);
	}
	free(checkpoints);
	if (rc == -1 || fsdur_sync_dir(disk->files.state_fd) == -1)
		return -1;
	return delete_old_files(disk, 1);
}

int
checkpoint_write(struct engine *engine)
{
	struct disk *disk = engine->disk;
	struct writer writer = { .fd = -1 };
	struct change writing = { .fn = write_index_state, .arg = &writer };
	struct change deleting = { .fn = delete_old_files_in_txn,
	    .lazy = true };
	char name[WAL_NAME_SIZE];
	int rc = -1, saved_errno;

	if (change_run(engine, &writing) == -1 ||
	    fsdur_truncate(writer.fd, writer.offset) == -1 ||
	    fsdur_sync(writer.fd) == -1 ||
	    wal_commit(&disk->journal, &writer.journal_end) == -1)
		goto out;
	wal_format_name(writer.journal_end.end, name);
	if (fsdur_rename(disk->files.state_fd, writer.tmp_name, name) == -1)
		goto out;
	word_put(&disk->page.ctl->checkpointed, writer.journal_end.end);
	word_put(&disk->page.ctl->checkpoint_bytes, (uint64_t)writer.offset);
	rc = change_run(engine, &deleting);
out:
	saved_errno = errno;
	if (rc == -1 && writer.fd != -1)
		(void)unlinkat(disk->files.state_fd, writer.tmp_name, 0);
	if (writer.fd != -1)
		close(writer.fd);
	buf_release(&writer.buf);
	errno = saved_errno;
	return rc;
}
