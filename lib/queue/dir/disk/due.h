/* due: has the time of a delayed message come? */
#ifndef LIB_QUEUE_DIR_DISK_DUE_H
#define LIB_QUEUE_DIR_DISK_DUE_H

#include "disk.h"

struct now {
	uint64_t wall;
	uint64_t steady;	/* the same, but never set back in this boot */
};

struct now due_now(const struct disk *disk);
bool	due_passed(const struct now *now, uint64_t due_ns);
/* due_ns, or now if that is earlier: for a message that was kicked. */
int64_t	due_limit_to_now(const struct disk *disk, int64_t due_ns);
/* A time that has passed, as the wall clock shows it after being set back. */
int64_t	due_as_past(const struct now *now, int64_t time_ns);

#endif /* LIB_QUEUE_DIR_DISK_DUE_H */
