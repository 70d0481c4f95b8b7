/* spared_files: a tree of the files whose unsynced data survives, by inode. */

#include "spared_files.h"

#include <sys/stat.h>

#include <assert.h>
#include <fcntl.h>
#include <search.h>
#include <stdlib.h>

#include "lib/base/num.h"

struct spared_file {
	dev_t device;
	ino_t inode;
	uint64_t birth_ns;
	enum undo_reason reason;
};

static int
compare_files(const void *a, const void *b)
{
	const struct spared_file *first = a, *second = b;

	if (first->inode != second->inode)
		return first->inode < second->inode ? -1 : 1;
	if (first->device != second->device)
		return first->device < second->device ? -1 : 1;
	return 0;
}

static struct spared_file *
find_file(const struct spared_files *spared_files, dev_t device, ino_t inode)
{
	const struct spared_file key = { .device = device, .inode = inode };
	struct spared_file *const *found;

	found = tfind(&key, &spared_files->by_inode, compare_files);
	return found != NULL ? *found : NULL;
}

/* Return a file's creation time, or 0 if the file system does not record it. */
static uint64_t
read_birth_ns(const char *path)
{
	struct statx st;

	if (statx(AT_FDCWD, path, 0, STATX_BTIME, &st) == -1 ||
	    !(st.stx_mask & STATX_BTIME))
		return 0;
	return (uint64_t)st.stx_btime.tv_sec * NUM_NS_PER_S +
	    st.stx_btime.tv_nsec;
}

bool
spared_add_reason(struct spared_files *spared_files, dev_t device, ino_t inode,
    enum undo_reason reason)
{
	struct spared_file *file = find_file(spared_files, device, inode);

	if (file == NULL)
		return false;
	if (reason < file->reason)
		file->reason = reason;
	return true;
}

void
spared_add(struct spared_files *spared_files, dev_t device, ino_t inode,
    const char *path, enum undo_reason reason)
{
	struct spared_file *file;

	if (spared_add_reason(spared_files, device, inode, reason))
		return;
	if (spared_files->cnt == SPARED_FILES_MAX) {
		spared_clear(spared_files);
		spared_files->is_incomplete = true;
	}
	file = malloc(sizeof(*file));
	if (file == NULL) {
		spared_files->is_incomplete = true;
		return;
	}
	*file = (struct spared_file){ .device = device, .inode = inode,
	    .birth_ns = read_birth_ns(path), .reason = reason };
	if (tsearch(file, &spared_files->by_inode, compare_files) == NULL) {
		free(file);
		spared_files->is_incomplete = true;
		return;
	}
	spared_files->cnt++;
}

bool
spared_has(const struct spared_files *spared_files, dev_t device, ino_t inode)
{
	return find_file(spared_files, device, inode) != NULL;
}

void
spared_remove(struct spared_files *spared_files, dev_t device, ino_t inode)
{
	struct spared_file *file = find_file(spared_files, device, inode);

	if (file == NULL)
		return;
	assert(spared_files->cnt > 0);
	(void)tdelete(file, &spared_files->by_inode, compare_files);
	free(file);
	spared_files->cnt--;
}

bool
spared_take(struct spared_files *spared_files, dev_t device, ino_t inode,
    const char *path, enum undo_reason *reason)
{
	const struct spared_file *file = find_file(spared_files, device, inode);
	bool is_same_file;

	if (file == NULL)
		return false;
	is_same_file = file->birth_ns == read_birth_ns(path);
	*reason = file->reason;
	spared_remove(spared_files, device, inode);
	return is_same_file;
}

void
spared_clear(struct spared_files *spared_files)
{
	tdestroy(spared_files->by_inode, free);
	*spared_files = (struct spared_files){ 0 };
}
