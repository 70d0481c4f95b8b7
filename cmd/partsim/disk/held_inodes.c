/* held_inodes: hold deleted files open, for a power cut to restore. */

#include "held_inodes.h"

#include <sys/resource.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "copy_deleted_file.h"

static int
compare_inodes(const void *a, const void *b)
{
	const struct inode *first = a, *second = b;

	if (first->number != second->number)
		return first->number < second->number ? -1 : 1;
	if (first->device != second->device)
		return first->device < second->device ? -1 : 1;
	return 0;
}

struct inode *
inodes_find(const struct inodes *inodes, const struct stat *st)
{
	const struct inode key = { .device = st->st_dev, .number = st->st_ino };
	struct inode *const *found;

	assert(!inodes->is_unsorted);
	found = tfind(&key, &inodes->by_number, compare_inodes);
	return found != NULL ? *found : NULL;
}

static bool
is_held_open(const void *inodes, const struct stat *st)
{
	const struct inode *inode = inodes_find(inodes, st);

	return inode != NULL && inode->fd != -1;
}

void
inodes_init(struct inodes *inodes, struct undo *undo)
{
	struct rlimit files = { 0 };

	(void)getrlimit(RLIMIT_NOFILE, &files);
	*inodes = (struct inodes){ .undo = undo };
	inodes->fds_max = files.rlim_cur / 4;
	undo_set_keep_predicate(undo, is_held_open, inodes);
}

void
inodes_clear(struct inodes *inodes)
{
	const struct inode *inode;

	for (inode = inodes->first; inode != NULL; inode = inode->next) {
		if (inode->fd == -1)
			continue;
		undo_forget_deleted(inodes->undo, inode->device, inode->number);
		close(inode->fd);
		inodes->fds_cnt--;
	}
	assert(inodes->fds_cnt == 0);
	tdestroy(inodes->by_number, free);
	inodes->by_number = NULL;
	inodes->first = NULL;
	inodes->is_unsorted = false;
	inodes->deleted_bytes = 0;
}

struct inode *
inodes_find_or_add(struct inodes *inodes, const struct stat *st)
{
	struct inode *inode = inodes_find(inodes, st);

	if (inode != NULL)
		return inode;
	inode = malloc(sizeof(*inode));
	if (inode == NULL)
		return NULL;
	*inode = (struct inode){ .device = st->st_dev, .number = st->st_ino,
	    .fd = -1, .next = inodes->first };
	inode->had_content = S_ISREG(st->st_mode) && st->st_size > 0;
	if (tsearch(inode, &inodes->by_number, compare_inodes) == NULL) {
		free(inode);
		return NULL;
	}
	inodes->first = inode;
	return inode;
}

struct inode *
inodes_hold_open(struct inodes *inodes, int fd)
{
	struct inode *inode = NULL;
	struct stat st;

	if (fd == -1)
		return NULL;
	if (inodes->fds_cnt >= inodes->fds_max)
		errno = EMFILE;
	else if (fstat(fd, &st) == 0)
		inode = inodes_find_or_add(inodes, &st);
	if (inode == NULL || inode->fd != -1) {
		close(fd);
		return inode;
	}
	inode->fd = fd;
	inodes->fds_cnt++;
	return inode;
}

void
inodes_count_deleted_bytes(struct inodes *inodes, struct inode *inode)
{
	struct stat st;

	if (fstat(inode->fd, &st) == -1 || st.st_nlink > 0)
		return;
	inodes->deleted_bytes -= inode->deleted_bytes;
	inode->deleted_bytes = (uint64_t)st.st_blocks * S_BLKSIZE;
	inodes->deleted_bytes += inode->deleted_bytes;
}

/*
 * Recreate a deleted file as a copy, which inherits its older changes and
 * unsynced writes.  The new inode number breaks the order of the tree, but a
 * cut never searches the tree.
 */
static int
restore_as_copy(struct inodes *inodes, struct inode *inode, int directory,
    const char *name)
{
	int copy = copy_file(inode->fd, directory, name);
	struct stat st;

	if (copy == -1)
		return -1;
	undo_move_to_copy(inodes->undo, inode->device, inode->number, inode->fd,
	    copy);
	close(inode->fd);
	inode->fd = copy;
	if (fstat(copy, &st) == -1)
		return 0;
	inodes->is_unsorted = true;
	inode->device = st.st_dev;
	inode->number = st.st_ino;
	return 0;
}

int
inodes_restore(struct inodes *inodes, struct inode *inode, int directory,
    const char *name)
{
	char link[INODE_LINK_LEN];
	struct stat st;

	/* The file was held before the call that deleted it could run. */
	assert(inode->fd != -1);
	if (fstat(inode->fd, &st) == -1)
		return -1;
	if (st.st_nlink == 0 || S_ISDIR(st.st_mode))
		return restore_as_copy(inodes, inode, directory, name);
	/* The flag follows the link in /proc, and no further one. */
	inode_format_fd_path(inode, link);
	return linkat(AT_FDCWD, link, directory, name, AT_SYMLINK_FOLLOW);
}

bool
inode_matches_stat(const struct inode *inode, const struct stat *st)
{
	return inode->number == st->st_ino && inode->device == st->st_dev;
}

void
inode_format_fd_path(const struct inode *inode, char link[INODE_LINK_LEN])
{
	(void)snprintf(link, INODE_LINK_LEN, "/proc/self/fd/%d", inode->fd);
}
