/* boot_check: decide whether the control page can be trusted. */
#ifndef LIB_QUEUE_DIR_DISK_BOOT_CHECK_H
#define LIB_QUEUE_DIR_DISK_BOOT_CHECK_H

#include "disk.h"

enum page_validity {			/* of the control page */
	PAGE_CHECK_FAILED = -1,		/* errno: nobody can tell now */
	PAGE_VALID,
	PAGE_INCONSISTENT,		/* it does not agree with itself */
	/* the logs are younger: the disk was away */
	PAGE_OLDER_THAN_LOGS,
	PAGE_RECREATED,		/* it is new, but others are at work */
	/* it speaks of other files: a backup is back */
	PAGE_OF_OTHER_FILES,
	/* the machine was booted, or it is a copy */
	PAGE_OF_OTHER_BOOT,
};

/* Also sets page.stamp. */
enum page_validity boot_check_page(struct disk *disk);
/* Under all locks: write the page's witness. */
void	boot_write_witness(struct disk *disk);
/* Might another process have the queue open? */
bool	boot_may_have_other_users(const struct disk *disk);
/* The wall clock, had nobody set it since the witness; 0 if unknown. */
uint64_t boot_wall_ns(const struct disk *disk);

#endif /* LIB_QUEUE_DIR_DISK_BOOT_CHECK_H */
