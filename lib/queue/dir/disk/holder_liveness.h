/*
 * holder_liveness: FIFOs by which the kernel tells whether a process is still
 * alive.
 */
#ifndef LIB_QUEUE_DIR_DISK_HOLDER_LIVENESS_H
#define LIB_QUEUE_DIR_DISK_HOLDER_LIVENESS_H

#include "disk.h"

enum {
	HOLDER_PROCESS,		/* A consumer. */
	HOLDER_RUN,		/* A command that a consumer has started. */
	HOLDER_PRODUCER,	/* A producer that waits for room. */
};

/*
 * Create a holder, and return its id and the read end of its FIFO.  A command
 * must inherit both *fd and *lock_fd.  For a holder of this process, pass NULL
 * for lock_fd.
 */
int	holder_make(struct disk *disk, unsigned int kind, uint64_t *id, int *fd,
	    int *lock_fd);
/* Remove the FIFO, and close fd unless it is -1. */
void	holder_remove(struct disk *disk, uint64_t id, int fd);
int	holder_remove_all(const struct disk *disk);
void	holder_fifo_name(uint64_t id, char name[24]);
/*
 * Return 1 if the holder is alive, and 0 if it is dead.  Unless fd is NULL, set
 * *fd to a descriptor on which poll(2) reports its death, or to -1.
 */
int	holder_alive(struct disk *disk, uint64_t id, int *fd);
/* Count the living holders of a kind. */
int	holder_count_alive(struct disk *disk, unsigned int kind,
	    unsigned int *cnt);
/*
 * Write a byte to the FIFO, if it is still there: queue_poll_cancel() sees it.
 */
void	holder_notify_cancel(const struct disk *disk, uint64_t id);

bool	holder_is_for_commands(uint64_t id);
/*
 * Take or drop the lock which shows that the consumer of a holder for commands
 * is alive.  The kernel also drops that lock when this process closes any
 * descriptor of the file `queue`.
 */
int	holder_mark_consumer_alive(const struct disk *disk, uint64_t id,
	    bool on);
/* Return 1 if the consumer that created this holder still has that lock. */
int	holder_consumer_is_alive(const struct disk *disk, uint64_t id);

bool	holder_fifo_gone(const struct disk *disk, uint64_t id);
/*
 * Does the id say that this holder takes a lock?  The first release took none.
 */
bool	holder_uses_lock(uint64_t id);
/* Return 1 if the holder's lock is held, which shows life without a FIFO. */
int	holder_is_locked(const struct disk *disk, uint64_t id);

#endif /* LIB_QUEUE_DIR_DISK_HOLDER_LIVENESS_H */
