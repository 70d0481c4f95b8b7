/*
 * held_inodes: the files and directories that the changes of names refer to.
 *
 * A file is held by a descriptor before it is deleted.  Unlike a hard link in a
 * spare directory, this cannot be seen by the server.  The kernel gives no new
 * name to a file that has none, so such a file comes back as a copy.
 *
 * Limits:  EMFILE when the inodes take a quarter of the descriptors.
 * Errors:  -1 or NULL with errno; never prints, never exits.
 */
#ifndef CMD_PARTSIM_DISK_HELD_INODES_H
#define CMD_PARTSIM_DISK_HELD_INODES_H

#include <sys/stat.h>

#include <stdbool.h>
#include <stdint.h>

#include "undo_log.h"

#define INODE_LINK_LEN	32

struct inode {
	dev_t device;
	ino_t number;
	int fd;		/* An O_PATH descriptor, or -1 if it is not held. */
	bool is_on_disk;	/* It is a directory within the disk. */
	bool is_new;		/* An unsynced change has created it. */
	bool had_content;	/* It had data when it was first seen. */
	uint64_t deleted_bytes;	/* The space that only fd keeps in use. */
	struct inode *next;
};

struct inodes {
	struct undo *undo;
	struct inode *first;
	void *by_number;	/* A tree of tsearch(3), which owns them. */
	bool is_unsorted;	/* A cut has changed a number in the tree. */
	size_t fds_cnt, fds_max;
	uint64_t deleted_bytes;
};

/* The struct must stay where it is: undo asks it which files to keep. */
void	inodes_init(struct inodes *inodes, struct undo *undo);
void	inodes_clear(struct inodes *inodes);

/*
 * For an unknown inode, inodes_find() returns NULL; inodes_find_or_add() adds
 * it.
 */
struct inode *inodes_find(const struct inodes *inodes, const struct stat *st);
struct inode *inodes_find_or_add(struct inodes *inodes, const struct stat *st);

/*
 * Keep the file of fd open, and return its inode.  This takes over fd even on
 * failure.  If fd is -1, return NULL.
 */
struct inode *inodes_hold_open(struct inodes *inodes, int fd);
/* Bring deleted_bytes up to date for a file that is held. */
void	inodes_count_deleted_bytes(struct inodes *inodes, struct inode *inode);

/* Give a held file a name again.  A failure leaves nothing at that name. */
int	inodes_restore(struct inodes *inodes, struct inode *inode,
	    int directory, const char *name);

bool	inode_matches_stat(const struct inode *inode, const struct stat *st);
void	inode_format_fd_path(const struct inode *inode,
	    char link[INODE_LINK_LEN]);

#endif /* CMD_PARTSIM_DISK_HELD_INODES_H */
