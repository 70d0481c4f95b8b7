/*
 * unsynced_names: record the creations, renames, links and deletions on a
 * strict disk since its last sync, so that a power cut can undo them.
 *
 * The model is ext4 with data=ordered.  Its journal commits changes of names in
 * their order, so a power cut loses only the newest ones.  Here any sync
 * commits all of them.  Keeping them is therefore always safe, and is the
 * answer to every doubt.  ext4 also starts to write a file's data when the file
 * is renamed over another one, so here that data survives with the rename.
 *
 * Source:  auto_da_alloc in ext4(5); ext4_sync_file() and ext4_rename() in
 *          fs/ext4 of Linux.
 * Timing:  a call is seen before it runs.  It is "pending" until its effect
 *          shows, or its thread has moved on without one.  The next change or
 *          sync waits for that, so the order of the changes is the true one.
 *          If neither is seen within 5 seconds, all changes are kept.
 *          A call that will find nothing to do is pending too: it would find
 *          something if the next change overtook it.
 * Safety:  a name is the descriptor of its directory and one component.  The
 *          cut follows no symbolic link, and checks before each step that the
 *          directory is still on the disk and holds the expected file.
 * Limits:  NAMES_CHANGES_MAX, NAMES_BYTES_MAX of deleted files, and a quarter
 *          of the descriptors.  Beyond these, the changes so far are kept.
 * Errors:  none.  Changes that had to be kept are a gap in the report.
 *          NULL stands for a disk that is not strict, and does nothing.
 */
#ifndef CMD_PARTSIM_DISK_UNSYNCED_NAMES_H
#define CMD_PARTSIM_DISK_UNSYNCED_NAMES_H

#include <sys/stat.h>
#include <sys/types.h>

#include <stdbool.h>
#include <stdint.h>

#include "inspect_caller.h"
#include "undo_log.h"

#define NAMES_CHANGES_MAX	65536U
#define NAMES_BYTES_MAX		(1U << 30)

struct names;

enum names_action {
	NAMES_CREATE,
	NAMES_LINK,		/* A file that has a name gets another one. */
	NAMES_DELETE,
	NAMES_RENAME,
	NAMES_EXCHANGE,
	NAMES_CROSS		/* This is a rename onto or off the disk. */
};

/* The paths are valid in this process; see caller_read_path(). */
struct names_call {
	enum names_action action;	/* Any but NAMES_CROSS. */
	struct caller_call made;
	const char *path;		/* For a rename, the new name. */
	const char *old_path;		/* NULL unless it is a rename. */
};

/* A gap is a reason why changes of names have survived without a sync. */
enum names_gap {
	NAMES_NO_GAP,
	NAMES_SPARED,		/* This is routine; see apply_syncs.h. */
	NAMES_CROSSED,		/* A file was moved onto or off the disk. */
	NAMES_TOO_MANY,
	NAMES_TOO_LARGE,
	NAMES_UNSEEN,		/* The effect of a call is not known. */
	NAMES_DISTURBED,	/* The disk is not as the change has left it. */
	NAMES_FAILED,		/* A step of the cut has failed with errnum. */
	NAMES_GAPS
};

/* The counts since the previous power cut. */
struct names_report {
	uint64_t changes;	/* The number of changes, synced or not. */
	/* These three name the newest changes that were undone. */
	struct undo_changed removed, restored, renamed;
	/* Unsynced data had replaced these synced files, which are back. */
	struct undo_changed replaced;
	enum names_gap gap;
	int errnum;
	char gap_name[UNDO_NAME_LEN];	/* The newest change kept, or "". */
};

/*
 * Return NULL if memory runs out.  undo belongs to the same disk, and must
 * outlive the result.
 */
struct names *names_open(struct undo *undo);
void	names_close(struct names *names);

/*
 * Check whether the pending call has taken effect.  Call this first for each
 * system call of the node.
 */
void	names_poll_pending_call(struct names *names, pid_t thread);
/*
 * Wait until the pending call is over, so that it cannot alter a path lookup.
 */
void	names_await_pending(struct names *names);
/* Wait for the pending call only if it may change a name. */
void	names_await_change(struct names *names);
/* Note a call that is about to run.  names_await_pending() must come before. */
void	names_begin_change(struct names *names, const struct names_call *call);
/*
 * Note a coming write.  In a deleted file, it counts towards NAMES_BYTES_MAX.
 */
void	names_count_deleted_write(struct names *names, const struct stat *st);

/* Would a cut undo a change?  names_await_change() must come before. */
bool	names_are_unsynced(const struct names *names);
/* Let all changes so far survive, because they have been synced. */
void	names_sync(struct names *names);
/* Let all changes so far survive, although they have not been synced. */
void	names_keep_without_sync(struct names *names);
/* Let all changes so far survive, because a call could not be followed. */
void	names_note_missed_call(struct names *names);
/*
 * Let all changes survive because one file is synced.  ext4 is sure to commit
 * its journal only for a directory or a new file.  For any other file, the
 * report has NAMES_SPARED.
 */
void	names_sync_file(struct names *names, const struct stat *st);

/* Has any name on the disk changed since names_open()? */
bool	names_were_changed(const struct names *names);

/*
 * Undo the changes of names, newest first, as far as that is possible.  The
 * caller must then undo the writes, with undo_apply().
 */
void	names_undo(struct names *names, struct names_report *report);

#endif /* CMD_PARTSIM_DISK_UNSYNCED_NAMES_H */
