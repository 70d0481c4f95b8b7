/* detect_reboot: decide whether the control page can be trusted. */
#ifndef LIB_QUEUE_DIR_DISK_DETECT_REBOOT_H
#define LIB_QUEUE_DIR_DISK_DETECT_REBOOT_H

#include "disk.h"

enum page_validity {
	PAGE_CHECK_FAILED = -1,		/* A call has failed; see errno. */
	PAGE_VALID,
	/* A word and its complement disagree. */
	PAGE_INCONSISTENT,
	/* The logs are newer than the page, as after the disk was detached. */
	PAGE_OLDER_THAN_LOGS,
	/* The page was deleted and created again while the queue was in use. */
	PAGE_RECREATED,
	/* A backup was restored, or the queue was copied during this boot. */
	PAGE_OF_OTHER_FILES,
	/* Nothing shows that the queue has been used since the last reboot. */
	PAGE_OF_OTHER_BOOT,
};

/* Decide whether the control page is still valid, and set page.stamp. */
enum page_validity boot_check_page(struct disk *disk);
/* Record the present boot in the control page.  The caller holds all locks. */
void	boot_write_record(struct disk *disk);
/* Might another process have the queue open? */
bool	boot_may_have_other_users(const struct disk *disk);
/*
 * Return the time that the wall clock would show if it had not been set since
 * the witness was written.  Return 0 if that is unknown.
 */
uint64_t boot_steady_wall_ns(const struct disk *disk);

#endif /* LIB_QUEUE_DIR_DISK_DETECT_REBOOT_H */
