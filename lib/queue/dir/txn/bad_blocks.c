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

/* Of a segment that has lost its header: what its first whole item tells. */
static int
first_number(struct disk *disk, uint64_t base, uint64_t end, uint64_t *seq)
{
	struct queue_message m;
	struct wal_batch b;
	struct msg_head h;
	int got;

	do {
		got = msg_read_item(&disk->data_rd, &base, end, &b, &h, &m);
		*seq = got == ITEM_BATCH ? b.seq : h.seq;
	} while (got == ITEM_DAMAGE);
	return got == -1 ? -1 : got != ITEM_NONE;
}

/* The segment bases[i], if it has lost something. */
static int
replace_lost(struct engine *engine, const uint64_t *bases, size_t i)
{
	struct segment s = { .base = bases[i], .end = bases[i + 1] };
	uint64_t freed = 0;
	struct stat st;
	char name[17];
	off_t lost;
	int fd, r;

	wal_name(s.base, name);
	if ((fd = openat(engine->disk->files.log_fd, name,
	    O_RDONLY | FSDUR_INSIDE)) == -1)
		return errno == ENOENT ? 0 : -1;
	r = fstat(fd, &st) == -1 ? -1 : wal_find_bad_blocks(fd, &lost);
	close(fd);
	if (r == -1 || lost == 0)
		return r;
	s.size = st.st_size;
	r = first_number(engine->disk, s.base, s.end, &s.seq);
	if (r == 0)
		return fsdur_unlink(engine->disk->files.log_fd, name);
	s.end_seq = UINT64_MAX;	/* what is missing was marked before */
	if (r == -1 || compact_segment(engine, &s, &freed) == -1)
		return -1;
	return 0;
}

int
reclaim_bad_blocks(struct engine *engine)
{
	uint64_t *bases = NULL;
	size_t cnt = 0;
	int r = -1, saved;

	assert(disk_is_unlocked(engine->disk));
	if (reclaim_lock(engine->disk) == -1)
		return -1;
	if (disk_roll_log(engine->disk) == 0)
		r = wal_list(engine->disk->files.log_fd, &bases, &cnt);
	for (size_t i = 0; r == 0 && i + 1 < cnt; i++)
		r = replace_lost(engine, bases, i);
	saved = errno;
	free(bases);
	reclaim_unlock(engine->disk);
	disk_announce_segments(engine->disk);
	(void)disk_count_freed(engine->disk);
	errno = saved;
	return r;
}
