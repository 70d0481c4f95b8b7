/*
 * target_file: the file of --into, and the files beside it.
 *
 * Layout:  qpop-into(5).
 * Errors:  functions return an exit status, and have reported a failure.
 */
#ifndef CMD_QPOP_SINK_INTO_TARGET_FILE_H
#define CMD_QPOP_SINK_INTO_TARGET_FILE_H

#include "commit_record.h"

struct target {
	char *path;		/* A symbolic link has been followed. */
	char *record_path, *draft_path, *cut_path, *memo_path;
	int fd;			/* It is locked, and open for appending. */
	int directory_fd;
	mode_t mode;	/* The mode and group for the files beside it. */
	gid_t gid;
	bool is_adopted;	/* The file had no record. */
	bool is_copy;		/* Its time has changed since a clean exit. */
};

/*
 * Lock the file, check it against its record, and undo what a crash has left.
 * On entry *record names only queue and group; on success it describes the
 * whole file.  Release both even after a failure.
 */
int	target_open(struct target *target, const char *path,
	    struct commit_record *record);
void	target_release(struct target *target);

/*
 * Check that the file still has its name and this length, and read its time.
 * A failure means that another program has interfered.
 */
int	target_verify_unchanged(const struct target *target, uint64_t length,
	    uint64_t *modified_ns);

/* Sync the file, and write the next record under another name. */
int	target_write_draft_record(const struct target *target,
	    const struct commit_record *record);

/*
 * Rename the draft to the record.  After a failure, the stored record may be
 * the old or the new one.
 */
int	target_publish_record(const struct target *target);

/* Report errno for this file, and return the exit status for it. */
int	target_report_error(const char *path);

#endif /* CMD_QPOP_SINK_INTO_TARGET_FILE_H */
