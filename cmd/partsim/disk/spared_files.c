/* spared_files: see spared_files.h. */

#include "spared_files.h"

#include <sys/stat.h>

#include <assert.h>
#include <fcntl.h>
#include <search.h>
#include <stdlib.h>

#include "lib/base/num.h"

struct kept_file {
	dev_t device;
	ino_t inode;
	uint64_t birth_ns;
	enum undo_reason reason;
};

static int
compare_files(const void *a, const void *b)
{
	const struct kept_file *first = a, *second = b;

	if (first->inode != second->inode)
		return first->inode < second->inode ? -1 : 1;
	if (first->device != second->device)
		return first->device < second->device ? -1 : 1;
	return 0;
}

static struct kept_file *
find_file(const struct kept *kept, dev_t device, ino_t inode)
{
	const struct kept_file key = { .device = device, .inode = inode };
	struct kept_file *const *found;

	found = tfind(&key, &kept->by_inode, compare_files);
	return found != NULL ? *found : NULL;
}

/* Return 0 if the file system does not record it. */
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
kept_add_reason(struct kept *kept, dev_t device, ino_t inode,
    enum undo_reason reason)
{
	struct kept_file *file = find_file(kept, device, inode);

	if (file == NULL)
		return false;
	if (reason < file->reason)
		file->reason = reason;
	return true;
}

void
kept_add(struct kept *kept, dev_t device, ino_t inode, const char *path,
    enum undo_reason reason)
{
	struct kept_file *file;

	if (kept_add_reason(kept, device, inode, reason))
		return;
	if (kept->cnt == KEPT_FILES_MAX) {
		kept_clear(kept);
		kept->is_incomplete = true;
	}
	file = malloc(sizeof(*file));
	if (file == NULL) {
		kept->is_incomplete = true;
		return;
	}
	*file = (struct kept_file){ .device = device, .inode = inode,
	    .birth_ns = read_birth_ns(path), .reason = reason };
	if (tsearch(file, &kept->by_inode, compare_files) == NULL) {
		free(file);
		kept->is_incomplete = true;
		return;
	}
	kept->cnt++;
}

bool
kept_has(const struct kept *kept, dev_t device, ino_t inode)
{
	return find_file(kept, device, inode) != NULL;
}

void
kept_remove(struct kept *kept, dev_t device, ino_t inode)
{
	struct kept_file *file = find_file(kept, device, inode);

	if (file == NULL)
		return;
	assert(kept->cnt > 0);
	(void)tdelete(file, &kept->by_inode, compare_files);
	free(file);
	kept->cnt--;
}

bool
kept_take(struct kept *kept, dev_t device, ino_t inode, const char *path,
    enum undo_reason *reason)
{
	const struct kept_file *file = find_file(kept, device, inode);
	bool is_same_file;

	if (file == NULL)
		return false;
	is_same_file = file->birth_ns == read_birth_ns(path);
	*reason = file->reason;
	kept_remove(kept, device, inode);
	return is_same_file;
}

void
kept_clear(struct kept *kept)
{
	tdestroy(kept->by_inode, free);
	*kept = (struct kept){ 0 };
}
