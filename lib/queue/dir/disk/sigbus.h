/*
 * sigbus: exit with an error when the disk refuses a change of the control
 * page.
 *
 * With copy on write, the first store after each writeback needs a free block,
 * and raises SIGBUS if there is none.  lock_prefault_page() asks beforehand,
 * but a writeback can follow at any moment.  A store cannot return an error, so
 * the process has to end there.  To the queue, that is the same as a kill.
 *
 * Threads: safe.
 */
#ifndef LIB_QUEUE_DIR_DISK_SIGBUS_H
#define LIB_QUEUE_DIR_DISK_SIGBUS_H

#include "disk.h"

void	sigbus_watch_page(struct disk *disk);
void	sigbus_unwatch_page(struct disk *disk);
/*
 * Exit if address is in a watched control page.  The SIGBUS handler calls this.
 */
void	sigbus_exit_if_watched(const void *address);

#endif /* LIB_QUEUE_DIR_DISK_SIGBUS_H */
