/*
 * apply_syncs: the calls that let earlier changes survive a power cut.
 *
 * A call "syncs" a change if it makes the change durable on a real disk.  It
 * "spares" a change that only partsim keeps, because its copies no longer fit
 * or because a real disk may have the change by now.  Only syncs are counted.
 * A spared change is in the report of the cut, unless it was synced later.
 *
 *	call			syncs			spares
 *	fsync, fdatasync	its file; names
 *	sync, syncfs		everything
 *	syncfs elsewhere				everything
 *	msync with MS_SYNC	its range; names	everything else
 *	synchronous write	itself; names		its file, until the cut
 *	other AIO write					the same, and names
 *	O_DIRECT, mapping				its file, until the cut
 *	sync_file_range					its file; names
 *	resize						its file; names
 *
 * The sync of a regular file may only spare the names; see names_sync_file().
 *
 * Once a rename has spared data, syncs of directories are not counted until
 * data is synced again.  ext4 can lose the spared data in spite of them, and
 * lincheck would take the count as a sign that the store syncs its writes.
 *
 * Order:   names come before data, since a rename that survives spares data.
 * Results: 0 if the call may run, or -1 with errno if it cannot be followed.
 *          With stall_syncs, SYNCS_HANG means that the call must never run;
 *          then nothing has been synced or spared.
 */
#ifndef CMD_PARTSIM_DISK_APPLY_SYNCS_H
#define CMD_PARTSIM_DISK_APPLY_SYNCS_H

#include "undo_log.h"
#include "unsynced_names.h"

#define SYNCS_HANG	1

struct disk {
	struct undo *undo;
	struct names *names;	/* NULL unless the disk is strict. */
	bool stall_syncs;	/* Its power is about to be cut. */
	uint64_t syncs;	/* The number of syncs of its files and directories. */
	/* The value of undo_count_spared_renames() at the last sync of data. */
	uint64_t spared_marks;
};

/* link is a path such as /proc/7/fd/3, and may lead outside the disk. */
int	syncs_note_fsync(struct disk *disk, const char *link);
int	syncs_note_sync(struct disk *disk);
int	syncs_note_syncfs(struct disk *disk, const char *link);
int	syncs_note_msync(struct disk *disk, pid_t thread, uint64_t address,
	    uint64_t len);
int	syncs_note_range_flush(struct disk *disk, const char *link);

/* The file, from undo_track(), reaches the disk at times that we do not see. */
int	syncs_exempt_file(struct disk *disk, struct undo_file *file,
	    const struct stat *st, enum undo_reason reason,
	    bool is_synchronous);

/*
 * A resize hangs only if it would spare something.  Otherwise it must run, or
 * no cut would fall between the truncation of a file and its new content.
 * A truncation by path, or by O_TRUNC, spares the writes to the file only if it
 * removes synced bytes.
 */
#define SYNCS_ANY_LENGTH	INT64_MAX	/* For fallocate(2). */
int	syncs_note_resize(struct disk *disk, const char *link, int64_t length,
	    bool is_by_path);

#endif /* CMD_PARTSIM_DISK_APPLY_SYNCS_H */
