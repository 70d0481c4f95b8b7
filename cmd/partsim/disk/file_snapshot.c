/*
 * file_snapshot: copy a file's blocks before they are overwritten, and restore
 * them.
 */

#include "file_snapshot.h"

#include <sys/stat.h>

#include <assert.h>
#include <errno.h>
#include <search.h>
#include <stdlib.h>
#include <unistd.h>

#define BLOCK_LEN	4096U

struct snapshot_block {
	uint64_t offset;	/* This is first, to be the key of a search. */
	size_t len;		/* Only the last block of a file is short. */
	struct snapshot_block *next;
	unsigned char bytes[BLOCK_LEN];
};

static int
compare_offsets(const void *a, const void *b)
{
	const uint64_t *first = a, *second = b;

	if (*first < *second)
		return -1;
	return *first > *second;
}

static int
save_block(struct snapshot *snapshot, int fd, uint64_t offset)
{
	uint64_t len = (uint64_t)snapshot->size - offset;
	void **tree = &snapshot->blocks_by_offset;
	struct snapshot_block *block;
	ssize_t got;

	if (tfind(&offset, tree, compare_offsets) != NULL)
		return 0;
	if (*snapshot->disk_blocks_cnt == SNAPSHOT_BYTES_MAX / BLOCK_LEN) {
		errno = ENOMEM;
		return -1;
	}
	block = malloc(sizeof(*block));
	if (block == NULL)
		return -1;
	block->offset = offset;
	if (len > BLOCK_LEN)
		len = BLOCK_LEN;
	got = pread(fd, block->bytes, len, (off_t)offset);
	if (got == -1 || tsearch(block, tree, compare_offsets) == NULL) {
		free(block);
		return -1;
	}
	block->len = (size_t)got;
	block->next = snapshot->blocks;
	snapshot->blocks = block;
	snapshot->blocks_cnt++;
	(*snapshot->disk_blocks_cnt)++;
	return 0;
}

int
snapshot_save_range(struct snapshot *snapshot, int fd, uint64_t offset,
    uint64_t len)
{
	uint64_t end = (uint64_t)snapshot->size;

	/* Bytes beyond the size need no copy: they will be cut off. */
	if (offset >= end)
		return 0;
	if (len < end - offset)
		end = offset + len;
	for (offset -= offset % BLOCK_LEN; offset < end; offset += BLOCK_LEN)
		if (save_block(snapshot, fd, offset) == -1)
			return -1;
	return 0;
}

bool
snapshot_has_block_below(const struct snapshot *snapshot, uint64_t end)
{
	const struct snapshot_block *block;

	for (block = snapshot->blocks; block != NULL; block = block->next)
		if (block->offset < end)
			return true;
	return false;
}

void
snapshot_drop_blocks(struct snapshot *snapshot)
{
	assert(*snapshot->disk_blocks_cnt >= snapshot->blocks_cnt);
	tdestroy(snapshot->blocks_by_offset, free);
	snapshot->blocks_by_offset = NULL;
	snapshot->blocks = NULL;
	*snapshot->disk_blocks_cnt -= snapshot->blocks_cnt;
	snapshot->blocks_cnt = 0;
}

static int
restore_block(int fd, const struct snapshot_block *block,
    uint64_t *bytes_changed)
{
	unsigned char now[BLOCK_LEN];
	off_t offset = (off_t)block->offset;
	size_t differing = 0;

	errno = EIO;		/* A short read or write sets no errno. */
	if (pread(fd, now, block->len, offset) != (ssize_t)block->len)
		return -1;
	for (size_t i = 0; i < block->len; i++)
		if (now[i] != block->bytes[i])
			differing++;
	if (differing == 0)
		return 0;
	if (pwrite(fd, block->bytes, block->len, offset) != (ssize_t)block->len)
		return -1;
	*bytes_changed += differing;
	return 0;
}

int
snapshot_restore(const struct snapshot *snapshot, int fd, uint64_t *bytes)
{
	const struct snapshot_block *block;
	struct stat st;
	int errnum = 0;

	if (fstat(fd, &st) == -1)
		return -1;
	if (st.st_size < snapshot->size)
		return 0;
	if (ftruncate(fd, snapshot->size) == 0)
		*bytes += (uint64_t)(st.st_size - snapshot->size);
	else
		errnum = errno;
	for (block = snapshot->blocks; block != NULL; block = block->next)
		if (restore_block(fd, block, bytes) == -1)
			errnum = errno;
	errno = errnum;
	return errnum == 0 ? 0 : -1;
}
