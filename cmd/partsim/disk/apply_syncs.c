/*
 * apply_syncs: apply each kind of sync or resize to the writes and names of a disk.
 */

#include "apply_syncs.h"

#include <sys/param.h>
#include <sys/sysmacros.h>

#include <assert.h>
#include <fcntl.h>
#include <unistd.h>

#include "shared_mappings.h"

static bool
is_on_disk(const struct disk *disk, const char *link)
{
	char path[PATH_MAX];

	return undo_locate(disk->undo, link, path) != NULL;
}

static void
count_data_sync(struct disk *disk)
{
	disk->spared_marks = undo_count_spared_marks(disk->undo);
	disk->syncs++;
}

/* Every sync on the disk keeps the changes of names. */
static void
begin_sync(struct disk *disk, const struct stat *st)
{
	assert(!disk->stall_syncs);
	names_sync_file(disk->names, st);
	if (!S_ISDIR(st->st_mode))
		count_data_sync(disk);
	else if (disk->spared_marks == undo_count_spared_marks(disk->undo))
		disk->syncs++;
}

static void
spare_names(const struct disk *disk)
{
	assert(!disk->stall_syncs || !names_are_unsynced(disk->names));
	names_spare(disk->names);
}

static void
spare_everything(const struct disk *disk)
{
	assert(!disk->stall_syncs);
	spare_names(disk);
	undo_spare_all(disk->undo);
}

int
syncs_note_fsync(struct disk *disk, const char *link)
{
	struct stat st;

	if (disk->stall_syncs)
		return SYNCS_HANG;
	if (stat(link, &st) == -1)
		return -1;
	if (is_on_disk(disk, link))
		begin_sync(disk, &st);
	undo_sync(disk->undo, &st);
	return 0;
}

int
syncs_note_sync(struct disk *disk)
{
	if (disk->stall_syncs)
		return SYNCS_HANG;
	names_sync(disk->names);
	undo_sync_all(disk->undo);
	count_data_sync(disk);
	return 0;
}

/* Two devices may still be one file system, as the subvolumes of btrfs are. */
int
syncs_note_syncfs(struct disk *disk, const char *link)
{
	struct stat st;

	if (disk->stall_syncs)
		return SYNCS_HANG;
	if (stat(link, &st) == -1)
		return -1;
	if (undo_shares_device(disk->undo, &st) || is_on_disk(disk, link))
		return syncs_note_sync(disk);
	spare_everything(disk);
	return 0;
}

/*
 * Once its times have been read, Linux 6.13 updates a file's inode at the next
 * write, which slows the next msync down.  The result is all 0 on failure.
 */
static struct stat
stat_without_times(const char *path)
{
	const unsigned int wanted = STATX_TYPE | STATX_INO | STATX_SIZE;
	struct statx found;

	if (statx(AT_FDCWD, path, 0, wanted, &found) == -1)
		return (struct stat){ 0 };
	return (struct stat){
		.st_dev = makedev(found.stx_dev_major, found.stx_dev_minor),
		.st_ino = found.stx_ino,
		.st_mode = found.stx_mode,
		.st_size = (off_t)found.stx_size,
	};
}

/*
 * If the mapped file is no longer at this path, it is not found here.  Its
 * writes are then spared with those of all other files.
 */
static void
sync_mapping(void *arg, const struct mapping *mapping)
{
	const struct stat st = stat_without_times(mapping->path);
	struct disk *disk = arg;

	if (undo_contains(disk->undo, mapping->path))
		begin_sync(disk, &st);
	if (mapping->offset == 0 && mapping->len >= (uint64_t)st.st_size)
		undo_sync(disk->undo, &st);
	else
		undo_spare(disk->undo, &st, UNDO_FLUSHED);
}

int
syncs_note_msync(struct disk *disk, pid_t thread, uint64_t address,
    uint64_t len)
{
	uint64_t page_len = (uint64_t)getpagesize();
	uint64_t end = address + roundup(len, page_len);

	/* The kernel will refuse this call, or find nothing to do. */
	if (address % page_len != 0 || end <= address)
		return 0;
	if (disk->stall_syncs)
		return SYNCS_HANG;
	if (mappings_visit(thread, address, end, sync_mapping, disk) == -1)
		return -1;
	spare_everything(disk);
	return 0;
}

int
syncs_note_range_flush(struct disk *disk, const char *link)
{
	struct stat st;
	int found;

	if (disk->stall_syncs)
		return SYNCS_HANG;
	found = undo_examine(disk->undo, link, &st);
	if (found != 1)
		return found;
	spare_names(disk);
	undo_spare(disk->undo, &st, UNDO_FLUSHED);
	return 0;
}

int
syncs_note_unseen_write(struct disk *disk, struct undo_file *file,
    const struct stat *st, enum undo_reason reason, bool is_synchronous)
{
	if (disk->stall_syncs)
		return SYNCS_HANG;
	/* Exempt the file first: keeping names may free a deleted file. */
	undo_exempt(file, reason);
	/* A mapping or O_DIRECT alone does not wait for ext4's journal. */
	if (is_synchronous)
		begin_sync(disk, st);
	else if (reason == UNDO_AIO)
		spare_names(disk);
	return 0;
}

int
syncs_note_resize(struct disk *disk, const char *link, int64_t length,
    bool is_by_path)
{
	struct stat st;
	int found = undo_examine(disk->undo, link, &st);
	bool spares_file;

	if (found != 1)
		return found;
	if (length < 0 || (length == st.st_size && !is_by_path))
		return 0;
	names_await_change(disk->names);
	spares_file = length != st.st_size;
	if (is_by_path && undo_copies_fit(disk->undo, &st, length))
		spares_file = false;
	if (disk->stall_syncs && names_are_unsynced(disk->names))
		return SYNCS_HANG;
	if (disk->stall_syncs && spares_file &&
	    undo_has_writes_below(disk->undo, &st, length))
		return SYNCS_HANG;
	/* A truncation survives, so all names before it must survive too. */
	spare_names(disk);
	if (spares_file)
		undo_resize(disk->undo, link, &st);
	return 0;
}
