/* due_clock: has the time of a delayed message come? */
#ifndef LIB_QUEUE_DIR_DISK_DUE_CLOCK_H
#define LIB_QUEUE_DIR_DISK_DUE_CLOCK_H

#include "disk.h"

struct now {
	uint64_t wall;
	/* The wall clock, had it never been set back during this boot. */
	uint64_t steady;
};

struct now due_read_clocks(const struct disk *disk);
bool	due_passed(const struct now *now, uint64_t due_ns);
/*
 * Return due_ns if it has passed, and otherwise the present time.  A message
 * that qctl kick has made ready must not show a due time in the future.
 */
int64_t	due_limit_to_now(const struct disk *disk, int64_t due_ns);
/*
 * Correct a past time that looks like the future after the clock was set back.
 */
int64_t	due_undo_clock_setback(const struct now *now, int64_t time_ns);

#endif /* LIB_QUEUE_DIR_DISK_DUE_CLOCK_H */
