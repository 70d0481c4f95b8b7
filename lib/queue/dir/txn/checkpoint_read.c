/*
 * checkpoint_read: verify a checkpoint, and load it into an empty index.
 *
 * A checkpoint with any damage is ignored completely.  The previous one is used
 * instead, with the journal from there on.
 */

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "checkpoint_format.h"
#include "inside.h"
#include "lib/base/crc.h"
#include "lib/os/durable_file.h"

/* The index is committed each time this many entries have been loaded. */
#define LOAD_STEP	1000
#define READ_TRIES	2
#define BLOCK_LEN_MAX	(4 * BLOCK_DATA_SIZE)

struct reader {
	/* The file is read with the same handling of bad blocks as this log. */
	const struct wal *journal;
	int fd;
	off_t offset;
	uint64_t chained_hash;
	struct buf buf;			/* The data of the verified blocks. */
	size_t consumed;
	bool ended;
};

static int
fail_as_damaged(void)
{
	errno = EBADMSG;
	return -1;
}

/*
 * Read and verify blocks until the buffer has wanted_len unconsumed bytes.
 * Return 1, or 0 if the checkpoint ends first, or -1 on error.
 */
static int
read_verified_blocks(struct reader *reader, size_t wanted_len)
{
	unsigned char head[BLOCK_HEAD_SIZE];
	uint32_t len;

	if (reader->buf.len - reader->consumed >= wanted_len)
		return 1;
	if (reader->consumed > 0) {
		buf_drop(&reader->buf, reader->consumed);
		reader->consumed = 0;
	}
	while (reader->buf.len < wanted_len && !reader->ended) {
		if (wal_pread_all(reader->journal, reader->fd, head,
		    sizeof(head), reader->offset) == -1)
			return -1;
		len = le_get32(head);
		if (len > BLOCK_LEN_MAX)
			return fail_as_damaged();
		if (buf_reserve(&reader->buf, len + 1) == -1)
			return -1;
		if (wal_pread_all(reader->journal, reader->fd,
		    reader->buf.data + reader->buf.len, len,
		    reader->offset + (off_t)sizeof(head)) == -1)
			return -1;
		reader->chained_hash =
		    hash64(reader->buf.data + reader->buf.len, len,
		    reader->chained_hash);
		if (reader->chained_hash !=
		    le_get64(head + BLOCK_HASH_OFFSET) ||
		    le_get32(head + BLOCK_ZERO_OFFSET) != 0)
			return fail_as_damaged();
		reader->buf.len += len;
		reader->offset += (off_t)(sizeof(head) + len);
		reader->ended = len == 0;
	}
	return reader->buf.len >= wanted_len ? 1 : 0;
}

static void
rewind_reader(struct reader *reader)
{
	reader->offset = 0;
	reader->chained_hash = 0;
	reader->buf.len = reader->consumed = 0;
	reader->ended = false;
}

/*
 * Verify every block, and rewind.  Damage may be only in the page cache, so a
 * file that fails is read once more from the disk.
 */
static int
verify_all_blocks(struct reader *reader)
{
	int got = -1;

	for (int tries = 0; got == -1 && tries < READ_TRIES; tries++) {
		rewind_reader(reader);
		while ((got = read_verified_blocks(reader, 1)) == 1)
			reader->consumed = reader->buf.len;
		if (got == -1 && errno != EBADMSG)
			return -1;
		if (got == -1)
			wal_drop_page_cache(reader->fd);
	}
	rewind_reader(reader);
	return got;
}

static int
read_header(const struct disk *disk, struct reader *reader, uint64_t applied,
    struct root *root)
{
	uint64_t words[ROOT_WORDS];
	const unsigned char *header;
	int got;

	if ((got = read_verified_blocks(reader, HEAD_SIZE)) != 1)
		return got == -1 ? -1 : fail_as_damaged();
	header = reader->buf.data;
	if (memcmp(header, CHECKPOINT_MAGIC, HEAD_MAGIC_SIZE) != 0 ||
	    memcmp(header + HEAD_QUEUE_ID_OFFSET, disk->files.id,
	    sizeof(disk->files.id)) != 0 ||
	    le_get64(header + HEAD_POSITION_OFFSET) != applied)
		return fail_as_damaged();
	if (le_get64(header + HEAD_VERSION_OFFSET) != CHECKPOINT_VERSION) {
		errno = EPROTONOSUPPORT;
		return -1;
	}
	for (size_t i = 0; i < ROOT_WORDS; i++)
		words[i] =
		    le_get64(header + HEAD_ROOT_OFFSET + sizeof(*words) * i);
	memcpy(root, words, sizeof(words));
	reader->consumed = HEAD_SIZE;
	return 0;
}

static int
load_entries(struct txn *tx, struct reader *reader)
{
	size_t key_len, val_len;
	unsigned char *key;
	int got, loaded_cnt = 0;

	while ((got = read_verified_blocks(reader, ENTRY_HEAD_SIZE)) == 1) {
		key_len = le_get16(reader->buf.data + reader->consumed);
		val_len = le_get32(reader->buf.data + reader->consumed +
		    ENTRY_VALUE_LEN_OFFSET);
		if (key_len + val_len > BLOCK_DATA_SIZE)
			return fail_as_damaged();
		if ((got = read_verified_blocks(reader,
		    ENTRY_HEAD_SIZE + key_len + val_len)) != 1)
			return got == -1 ? -1 : fail_as_damaged();
		key = reader->buf.data + reader->consumed + ENTRY_HEAD_SIZE;
		if (index_restore_entry(tx->index, key, key_len, key + key_len,
		    val_len) == -1)
			return -1;
		reader->consumed += ENTRY_HEAD_SIZE + key_len + val_len;
		if (++loaded_cnt % LOAD_STEP == 0 &&
		    (index_commit(tx->index) == -1 ||
		    index_begin(tx->index) == -1))
			return -1;
	}
	return got;
}

static int
open_checkpoint(struct reader *reader, const struct disk *disk,
    uint64_t applied)
{
	char name[WAL_NAME_SIZE];

	wal_format_name(applied, name);
	*reader = (struct reader){ .journal = &disk->journal,
	    .fd = openat(disk->files.state_fd, name, O_RDONLY | FSDUR_INSIDE) };
	return reader->fd == -1 ? -1 : 0;
}

/* Close the file and return `result`.  errno is preserved. */
static int
close_checkpoint(struct reader *reader, int result)
{
	int saved_errno = errno;

	close(reader->fd);
	buf_release(&reader->buf);
	errno = saved_errno;
	return result;
}

int
checkpoint_verify(struct disk *disk, uint64_t applied)
{
	struct reader reader;

	if (open_checkpoint(&reader, disk, applied) == -1)
		return -1;
	return close_checkpoint(&reader, verify_all_blocks(&reader));
}

int
checkpoint_read_root(const struct disk *disk, uint64_t applied,
    struct root *root)
{
	struct reader reader;

	if (open_checkpoint(&reader, disk, applied) == -1)
		return -1;
	return close_checkpoint(&reader,
	    read_header(disk, &reader, applied, root));
}

static int
load_checkpoint_at(struct txn *tx, uint64_t applied)
{
	uint64_t stamp = tx->root->stamp;
	struct reader reader;

	if (open_checkpoint(&reader, tx->disk, applied) == -1)
		return -1;
	if (verify_all_blocks(&reader) == -1 ||
	    read_header(tx->disk, &reader, applied, tx->root) == -1)
		return close_checkpoint(&reader, -1);
	tx->root->stamp = stamp;
	/* Loading the entries adds up their checksums again. */
	tx->root->sum = 0;
	return close_checkpoint(&reader, load_entries(tx, &reader));
}

int
checkpoint_load(struct txn *tx, uint64_t *applied)
{
	uint64_t *checkpoints = NULL;
	size_t cnt = 0;
	int rc;

	if (wal_list_files(tx->disk->files.state_fd, &checkpoints, &cnt) == -1)
		return -1;
	/* Each try clears the index, to drop a partly loaded checkpoint. */
	while ((rc = index_clear(tx->index)) == 0 && cnt-- > 0) {
		if (load_checkpoint_at(tx, checkpoints[cnt]) == 0) {
			*applied = checkpoints[cnt];
			rc = 1;
			break;
		}
		if (index_is_broken(tx->index) ||
		    (errno != EBADMSG && errno != ENOENT)) {
			rc = -1;
			break;
		}
	}
	free(checkpoints);
	return rc;
}
