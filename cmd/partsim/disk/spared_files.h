/*
 * spared_files: the files with unsynced data that a power cut will not undo, and why.
 *
 * The list serves only the report of the cut, so it holds no descriptors.  It
 * may therefore name a deleted file whose inode has been used again.  The time
 * of birth tells the two apart, and the owner removes every file that it sees
 * empty, as each new file is.
 *
 * Limits:  beyond KEPT_FILES_MAX, the list begins again and is incomplete.
 * Errors:  none.  Without memory the list is incomplete too.
 */
#ifndef CMD_PARTSIM_DISK_SPARED_FILES_H
#define CMD_PARTSIM_DISK_SPARED_FILES_H

#include <sys/types.h>

#include <stdbool.h>
#include <stddef.h>

#include "undo.h"

#define KEPT_FILES_MAX	65536U

/* An empty list is all zero. */
struct kept {
	void *by_inode;		/* A tree of tsearch(3), which owns them. */
	size_t cnt;
	bool is_incomplete;
};

/* path leads to the file.  Of two reasons, the first in the enum remains. */
void	kept_add(struct kept *kept, dev_t device, ino_t inode, const char *path,
	    enum undo_reason reason);
/* Do the same only if the file is already known, and say whether it is. */
bool	kept_add_reason(struct kept *kept, dev_t device, ino_t inode,
	    enum undo_reason reason);
bool	kept_has(const struct kept *kept, dev_t device, ino_t inode);
void	kept_remove(struct kept *kept, dev_t device, ino_t inode);
/* Remove the file at path, and return whether it was listed. */
bool	kept_take(struct kept *kept, dev_t device, ino_t inode,
	    const char *path, enum undo_reason *reason);
void	kept_clear(struct kept *kept);

#endif /* CMD_PARTSIM_DISK_SPARED_FILES_H */
