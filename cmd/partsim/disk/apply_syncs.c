/*
 * apply_syncs: apply each kind of sync or resize to the writes and names of a
 * disk.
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

	return undo_relative_path(disk->undo, link, path) != NULL;
}

static void
count_data_sync(struct disk *disk)
{
	disk->spared_marks = undo_count_spared_renames(disk->undo);
	disk->syncs++;
}

/* Every sync on the disk keeps the changes of names. */
static void
commit_names_and_count_sync(struct disk *disk, const struct stat *st)
{
	assert(!disk->stall_syncs);
	names_sync_file(disk->names, st);
	if (!S_ISDIR(st->st_mode))
		count_data_sync(disk);
	else if (disk->spared_marks == undo_count_spared_renames(disk->undo))
		disk->syncs++;
}

static void
let_name_changes_survive(const struct disk *disk)
{
	assert(!disk->stall_syncs || !names_are_unsynced(disk->names));
	names_keep_without_sync(disk->names);
}

static void
let_all_changes_survive(const struct disk *disk)
{
	assert(!disk->stall_syncs);
	let_name_changes_survive(disk);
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
		commit_names_and_count_sync(disk, &st);
	undo_mark_synced(disk->undo, &st);
	return 0;
}

int
syncs_note_sync(struct disk *disk)
{
	if (disk->stall_syncs)
		return SYNCS_HANG;
	names_sync(disk->names);
	undo_mark_all_synced(disk->undo);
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
	let_all_changes_survive(disk);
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

	if (undo_covers_path(disk->undo, mapping->path))
		commit_names_and_count_sync(disk, &st);
	if (mapping->offset == 0 && mapping->len >= (uint64_t)st.st_size)
		undo_mark_synced(disk->undo, &st);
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
	let_all_changes_survive(disk);
	return 0;
}

int
syncs_note_range_flush(struct disk *disk, const char *link)
{
	struct stat st;
	int found;

	if (disk->stall_syncs)
		return SYNCS_HANG;
	found = undo_stat_disk_file(disk->undo, link, &st);
	if (found != 1)
		return found;
	let_name_changes_survive(disk);
	undo_spare(disk->undo, &st, UNDO_FLUSHED);
	return 0;
}

int
syncs_exempt_file(struct disk *disk, struct undo_file *file,
    const struct stat *st, enum undo_reason reason, bool is_synchronous)
{
	if (disk->stall_syncs)
		return SYNCS_HANG;
	/* Exempt the file first: keeping names may free a deleted file. */
	undo_exempt(file, reason);
	/* A mapping or O_DIRECT alone does not wait for ext4's journal. */
	if (is_synchronous)
		commit_names_and_count_sync(disk, st);
	else if (reason == UNDO_AIO)
		let_name_changes_survive(disk);
	return 0;
}

int
syncs_note_resize(struct disk *disk, const char *link, int64_t length,
    bool is_by_path)
{
	struct stat st;
	int found = undo_stat_disk_file(disk->undo, link, &st);
	bool spares_file;

	if (found != 1)
		return found;
	if (length < 0 || (length == st.st_size && !is_by_path))
		return 0;
	names_await_change(disk->names);
	spares_file = length != st.st_size;
	if (is_by_path && undo_snapshots_fit_size(disk->undo, &st, length))
		spares_file = false;
	if (disk->stall_syncs && names_are_unsynced(disk->names))
		return SYNCS_HANG;
	if (disk->stall_syncs && spares_file &&
	    undo_has_writes_below(disk->undo, &st, length))
		return SYNCS_HANG;
	/* A truncation survives, so all names before it must survive too. */
	let_name_changes_survive(disk);
	if (spares_file)
		undo_keep_resize(disk->undo, link, &st);
	return 0;
}
