/*
 * spared_files: list the files with unsynced data that a power cut will not
 * undo, each with its reason.
 *
 * The list serves only the report of the cut, so it holds no descriptors.  It
 * may therefore name a deleted file whose inode has been used again.  The time
 * of birth tells the two apart, and the owner removes every file that it sees
 * empty, as each new file is.
 *
 * Limits:  beyond SPARED_FILES_MAX, the list begins again and is incomplete.
 * Errors:  none.  Without memory the list is incomplete too.
 */
#ifndef CMD_PARTSIM_DISK_SPARED_FILES_H
#define CMD_PARTSIM_DISK_SPARED_FILES_H

#include <sys/types.h>

#include <stdbool.h>
#include <stddef.h>

#include "undo_log.h"

#define SPARED_FILES_MAX	65536U

/* An empty list is all zero. */
struct spared_files {
	void *by_inode;		/* A tree of tsearch(3), which owns them. */
	size_t cnt;
	bool is_incomplete;
};

/*
 * Add the file at path.  If it is listed, the lower of its two reasons remains.
 */
void	spared_add(struct spared_files *spared_files, dev_t device, ino_t inode,
	    const char *path, enum undo_reason reason);
/* Add a reason to a file that is already listed.  Return false if it is not. */
bool	spared_add_reason(struct spared_files *spared_files, dev_t device,
	    ino_t inode, enum undo_reason reason);
bool	spared_has(const struct spared_files *spared_files, dev_t device,
	    ino_t inode);
void	spared_remove(struct spared_files *spared_files, dev_t device,
	    ino_t inode);
/* Remove the file at path, and return whether it was listed. */
bool	spared_take(struct spared_files *spared_files, dev_t device,
	    ino_t inode, const char *path, enum undo_reason *reason);
void	spared_clear(struct spared_files *spared_files);

#endif /* CMD_PARTSIM_DISK_SPARED_FILES_H */
