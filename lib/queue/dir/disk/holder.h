/* holder: FIFOs by which the kernel tells whether a process is still alive. */
#ifndef LIB_QUEUE_DIR_DISK_HOLDER_H
#define LIB_QUEUE_DIR_DISK_HOLDER_H

#include "disk.h"

enum {
	HOLDER_PROCESS,		/* a consumer */
	HOLDER_RUN,		/* a command that a consumer started */
	HOLDER_PRODUCER,	/* a producer that waits for room */
};

/* A command inherits *fd and *lock; for this process lock is NULL. */
int	holder_make(struct disk *disk, unsigned int kind, uint64_t *id, int *fd,
	    int *lock);
/* Remove the FIFO, and close fd unless it is -1. */
void	holder_remove(struct disk *disk, uint64_t id, int fd);
int	holder_remove_all(const struct disk *disk);
void	holder_name(uint64_t id, char name[24]);
/* 1 alive, 0 dead, -1.  Unless fd is NULL, *fd polls its death, or is -1. */
int	holder_alive(struct disk *disk, uint64_t id, int *fd);
/* Count the living holders of a kind. */
int	holder_count(struct disk *disk, unsigned int kind, unsigned int *cnt);
/* Write a byte to the FIFO, if it is still there: queue_cancelled() sees it. */
void	holder_notify_cancel(const struct disk *disk, uint64_t id);

bool	holder_is_for_commands(uint64_t id);
/*
 * Take or drop the lock which shows that the consumer of a holder for commands
 * is alive.  The kernel also drops that lock when this process closes any
 * descriptor of the file `queue`.
 */
int	holder_mark_consumer_alive(const struct disk *disk, uint64_t id,
	    bool on);
/* Returns 1 if another process shows that, 0, or -1. */
int	holder_consumer_is_alive(const struct disk *disk, uint64_t id);

/* If the FIFO was deleted, a lock still shows life; old versions take none. */
bool	holder_fifo_gone(const struct disk *disk, uint64_t id);
bool	holder_uses_lock(uint64_t id);
int	holder_is_locked(const struct disk *disk, uint64_t id);

#endif /* LIB_QUEUE_DIR_DISK_HOLDER_H */
