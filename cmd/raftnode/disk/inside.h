/*
 * inside: the functions that the files of disk/ share.  arg is a struct disk.
 */
#ifndef CMD_RAFTNODE_DISK_INSIDE_H
#define CMD_RAFTNODE_DISK_INSIDE_H

#include "cmd/raftnode/consensus/die.h"
#include "cmd/raftnode/state/fsm.h"
#include "disk.h"

void	data_dir_open(struct disk *disk);
/* Mark the log as this cluster's. */
void	data_dir_write_owner_file(void *arg);
void	data_dir_mark_started(void *arg);
void	data_dir_update_cluster_file(struct disk *disk);

void	cleanup_after_crash(const struct disk *disk);

/*
 * After the cleanup, return the file name of the newest snapshot if the node
 * cannot do without it, and otherwise NULL.
 */
const char	*cleanup_get_needed_snapshot(void);

/*
 * Copy this file of the log to damaged-TIME-SEGMENT.  A failure is only logged:
 * a node whose last write was torn must start even on a full disk.
 */
void	damaged_save_copy(const struct disk *disk, const char *segment);

/*
 * Resize the open segments so that libraft can load them.  A truncated segment
 * is fatal, except in a recovery, or with --last, which uses a preview.
 */
void	damaged_make_segments_loadable(struct disk *disk);

void	preview_create_dir(struct disk *disk);	/* sets preview_dir */

/* Add an open segment with these bytes, cut or padded to file_len. */
void	preview_write_segment(const struct disk *disk, const char *name,
	    const void *bytes, size_t len, size_t file_len);
void	preview_symlink_other_files(const struct disk *disk);
void	preview_remove_dir(const struct disk *disk);

/* Try to allocate one log segment.  Return 0, or an errno. */
int	space_probe_allocation(const struct disk *disk);

bool	space_fits_segment(void *arg);
void	space_check_disk(struct disk *disk);

struct fsm	*snapshot_file_load_or_die(void *arg,
	    const struct state_record *record);
void	state_free_in_background(void *arg, struct fsm *fsm);
void	snapshot_file_delete_old(struct disk *disk, uint64_t newest);

/* Set no_snapshots if the file system cannot store snapshots. */
void	snapshot_writer_probe_tmpfile(struct disk *disk);

bool	snapshot_writer_start(void *arg, struct fsm *fsm, uint64_t index,
	    uint64_t applied);
void	snapshot_writer_log_and_prune(void *arg,
	    const struct state_record *record);

void	trace_log_and_detect_errors(struct raft_tracer *t, int type,
	    const void *info);

#endif /* CMD_RAFTNODE_DISK_INSIDE_H */
