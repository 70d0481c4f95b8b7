/*
 * bad_blocks: replace the segments that have blocks which the disk cannot read.
 */

#include <sys/stat.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "free_segments.h"
#include "lib/os/durable_file.h"
#include "lib/queue/dir/disk/msg_reader.h"
#include "lib/queue/dir/journal/removed_ranges.h"

/*
 * Find a segment's first message number from its first intact batch or message,
 * since its header may be unreadable.  Return 1, or 0 if nothing is intact, or
 * -1 on error.
 */
static int
find_first_seq(struct disk *disk, uint64_t base, uint64_t end, uint64_t *seq)
{
	struct queue_message message;
	struct wal_batch batch;
	struct msg_head head;
	int got;

	do {
		got = msg_read_item(&disk->data_rd, &base, end, &batch, &head,
		    &message);
		*seq = got == ITEM_BATCH ? batch.seq : head.seq;
	} while (got == ITEM_DAMAGE);
	return got == -1 ? -1 : got != ITEM_NONE;
}

/* If segment bases[i] has unreadable blocks, replace it by a compact copy. */
static int
replace_if_unreadable(struct engine *engine, const uint64_t *bases, size_t i)
{
	struct segment segment = { .base = bases[i], .end = bases[i + 1] };
	uint64_t freed = 0;
	struct stat st;
	char name[WAL_NAME_SIZE];
	off_t lost;
	int fd, rc;

	wal_format_name(segment.base, name);
	if ((fd = openat(engine->disk->files.log_fd, name,
	    O_RDONLY | FSDUR_INSIDE)) == -1)
		return errno == ENOENT ? 0 : -1;
	rc = fstat(fd, &st) == -1 ? -1 : wal_find_bad_blocks(fd, &lost);
	close(fd);
	if (rc == -1 || lost == 0)
		return rc;
	segment.size = st.st_size;
	rc = find_first_seq(engine->disk, segment.base, segment.end,
	    &segment.seq);
	if (rc == 0)
		return fsdur_unlink(engine->disk->files.log_fd, name);
	/* No end is needed: the lost messages are already marked as damaged. */
	segment.end_seq = UINT64_MAX;
	if (rc == -1 || compact_segment(engine, &segment, &freed) == -1)
		return -1;
	return 0;
}

int
replace_unreadable_segments(struct engine *engine)
{
	uint64_t *bases = NULL;
	size_t cnt = 0;
	int rc = -1, saved_errno;

	assert(disk_is_unlocked(engine->disk));
	if (reclaim_lock(engine->disk) == -1)
		return -1;
	if (disk_roll_log(engine->disk) == 0)
		rc = wal_list_files(engine->disk->files.log_fd, &bases, &cnt);
	for (size_t i = 0; rc == 0 && i + 1 < cnt; i++)
		rc = replace_if_unreadable(engine, bases, i);
	saved_errno = errno;
	free(bases);
	reclaim_unlock(engine->disk);
	disk_invalidate_readers(engine->disk);
	(void)disk_recount_freed_bytes(engine->disk);
	errno = saved_errno;
	return rc;
}
