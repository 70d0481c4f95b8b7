/* boot: decide whether the control page can be trusted. */
#ifndef LIB_QUEUE_DIR_DISK_BOOT_H
#define LIB_QUEUE_DIR_DISK_BOOT_H

#include "disk.h"

enum worth {			/* of the control page */
	WORTH_FAILED = -1,		/* errno: nobody can tell now */
	WORTH_ALL,
	WORTH_LOGS,		/* it does not agree with itself */
	WORTH_OLD,		/* the logs are younger: the disk was away */
	WORTH_NOTHING,		/* it is new, but others are at work */
	WORTH_OTHER,		/* it speaks of other files: a backup is back */
	WORTH_BOOT,		/* the machine was booted, or it is a copy */
};

/* Also sets page.stamp. */
enum worth boot_judge(struct disk *disk);
/* Under all locks: write the page's witness. */
void	boot_testify(struct disk *disk);
/* Might another process have the queue open? */
bool	boot_others(const struct disk *disk);
/* The wall clock, had nobody set it since the witness; 0 if unknown. */
uint64_t boot_wall_ns(const struct disk *disk);

#endif /* LIB_QUEUE_DIR_DISK_BOOT_H */
