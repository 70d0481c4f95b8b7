/*
 * file_snapshot: an earlier state of one file: its size, and copies of the
 * blocks that have been overwritten since.
 *
 * Limits:  all snapshots of a disk share one counter of blocks; ENOMEM beyond
 *          SNAPSHOT_BYTES_MAX.
 * Errors:  -1 with errno; never prints, never exits.
 */
#ifndef CMD_PARTSIM_DISK_FILE_SNAPSHOT_H
#define CMD_PARTSIM_DISK_FILE_SNAPSHOT_H

#include <sys/types.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SNAPSHOT_BYTES_MAX	(256U << 20)

struct snapshot_block;

/* Set the first two fields, and let the others be zero. */
struct snapshot {
	off_t size;
	size_t *disk_blocks_cnt;
	struct snapshot_block *blocks;
	void *blocks_by_offset;	/* A tree of tsearch(3), which owns them. */
	size_t blocks_cnt;
};

/* Copy from fd the bytes that a write will replace. */
int	snapshot_save_range(struct snapshot *snapshot, int fd, uint64_t offset,
	    uint64_t len);
bool	snapshot_has_block_below(const struct snapshot *snapshot, uint64_t end);
void	snapshot_drop_blocks(struct snapshot *snapshot);

/*
 * Put the file back, and add to *bytes what was cut off or changed.  A file
 * that has become smaller is left as it is.
 */
int	snapshot_restore(const struct snapshot *snapshot, int fd,
	    uint64_t *bytes);

#endif /* CMD_PARTSIM_DISK_FILE_SNAPSHOT_H */
