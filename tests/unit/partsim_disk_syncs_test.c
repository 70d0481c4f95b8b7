/*
 * partsim_disk_syncs_test: which truncations run while the syncs of a disk
 * hang.
 */

#include "cmd/partsim/disk/apply_syncs.h"

#include <fcntl.h>

#include "tap.h"

#define SYNCED_LEN	8192
#define WRITE_LEN	100
#define NO_WRITE	(-1)

enum { RUNS = 0, HANGS = SYNCS_HANG };

static const struct row {
	const char *title;
	int64_t write_at;
	int64_t length;
	int by_descriptor, by_path;
} rows[] = {
	{ "a synced file is emptied", NO_WRITE, 0, RUNS, RUNS },
	{ "a synced file shrinks", NO_WRITE, 50, RUNS, RUNS },
	{ "a synced file grows", NO_WRITE, 9000, RUNS, RUNS },
	{ "an overwritten file is emptied", 0, 0, RUNS, RUNS },
	{ "an overwritten file keeps its size", 0, SYNCED_LEN, RUNS, RUNS },
	{ "an overwritten part is cut off", 5000, 50, RUNS, RUNS },
	{ "an overwritten part remains", 0, 50, HANGS, HANGS },
	{ "an appended part is cut off", SYNCED_LEN, SYNCED_LEN, RUNS, RUNS },
	{ "an appended part remains", SYNCED_LEN, SYNCED_LEN + 1, HANGS, RUNS },
};

static char directory[PATH_MAX], link_to_file[32];
static int fd;

static struct disk
open_disk(bool strict)
{
	struct disk disk = { .undo = undo_open(directory) };

	if (disk.undo == NULL || ftruncate(fd, SYNCED_LEN) == -1)
		tap_bail("undo_open");
	if (strict && (disk.names = names_open(disk.undo)) == NULL)
		tap_bail("names_open");
	return disk;
}

static void
write_file(const struct disk *disk, int64_t offset)
{
	static const char bytes[WRITE_LEN] = "new";
	struct undo_file *file;
	struct stat st;

	if (undo_track(disk->undo, link_to_file, &file, &st) != 1 ||
	    undo_save_range(file, (uint64_t)offset, WRITE_LEN) == -1 ||
	    pwrite(fd, bytes, WRITE_LEN, offset) != WRITE_LEN)
		tap_bail("write");
}

static int
resize_and_close(struct disk *disk, int64_t length, bool is_by_path)
{
	int rc;

	disk->stall_syncs = true;
	rc = syncs_note_resize(disk, link_to_file, length, is_by_path);
	names_close(disk->names);
	undo_close(disk->undo);
	return rc;
}

static int
try_row(const struct row *row, bool strict, bool is_by_path)
{
	struct disk disk = open_disk(strict);

	if (row->write_at != NO_WRITE)
		write_file(&disk, row->write_at);
	return resize_and_close(&disk, row->length, is_by_path);
}

static void
try_rows(bool strict)
{
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		const struct row *row = &rows[i];

		is_int(try_row(row, strict, false), row->by_descriptor,
		    "ftruncate, strict=%d: %s", strict, row->title);
		is_int(try_row(row, strict, true), row->by_path,
		    "truncate, strict=%d: %s", strict, row->title);
	}
}

/* The effect of the mkdir has not been seen yet when the truncation comes. */
static int
try_after_mkdir(const char *path, int64_t length, bool is_by_path)
{
	const struct names_call call = { .action = NAMES_CREATE, .path = path,
	    .made.thread = getpid() };
	struct disk disk = open_disk(true);

	names_begin_change(disk.names, &call);
	if (mkdir(path, 0700) == -1)
		tap_bail("mkdir");
	return resize_and_close(&disk, length, is_by_path);
}

int
main(void)
{
	if (realpath(tap_tmpdir(), directory) == NULL || chdir(directory) == -1)
		tap_bail("the disk");
	fd = open("file", O_RDWR | O_CREAT, 0600);
	(void)snprintf(link_to_file, sizeof(link_to_file), "/proc/self/fd/%d",
	    fd);
	try_rows(false);
	try_rows(true);
	is_int(try_after_mkdir("./a", 0, false), HANGS,
	    "ftruncate hangs after an unsynced name");
	is_int(try_after_mkdir("./b", 0, true), HANGS,
	    "truncate hangs after an unsynced name");
	is_int(try_after_mkdir("./c", SYNCED_LEN, false), RUNS,
	    "ftruncate to the same size still runs");
	return tap_end();
}
