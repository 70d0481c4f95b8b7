/* inside: what the files of disk/ share.  An arg is the struct disk. */
#ifndef CMD_RAFTNODE_DISK_INSIDE_H
#define CMD_RAFTNODE_DISK_INSIDE_H

#include "cmd/raftnode/consensus/die.h"
#include "cmd/raftnode/state/fsm.h"
#include "disk.h"

void	data_open(struct disk *d);
void	data_own(void *arg);		/* mark the log as this cluster's */
void	data_started(void *arg);
void	data_sweep(struct disk *d);

void	clear_leftovers(const struct disk *d);
/* Afterwards: the newest snapshot's file, unless the log can replace it; or NULL. */
const char	*clear_needed_snapshot(void);

/*
 * Copy this file of the log to damaged-TIME-SEGMENT.  A failure is only logged:
 * a node whose last write was torn must start even on a full disk.
 */
void	damaged_save_copy(const struct disk *disk, const char *segment);
/*
 * Give the open segments lengths at which libraft can load them.  A truncated
 * one ends the process, unless it recovers, or inspects and so gets a preview.
 */
void	damaged_prepare_segments(struct disk *disk);

void	preview_create(struct disk *disk);	/* sets preview_dir */
/* Add an open segment with these bytes, cut or padded to file_len. */
void	preview_add(const struct disk *disk, const char *name,
	    const void *bytes, size_t len, size_t file_len);
void	preview_link_rest(const struct disk *disk);
void	preview_remove(const struct disk *disk);	/* if there is one */

int	room_try(const struct disk *d);	/* can the log grow?  0, or an errno */
bool	room_left(void *arg);
void	room_sweep(struct disk *d);

struct fsm	*state_load(void *arg, const struct state_record *r);
void	state_free(void *arg, struct fsm *f);		/* beside the loop */
void	state_sweep(struct disk *d, uint64_t newest);	/* delete older ones */

void	save_check(struct disk *d);	/* sets no_snapshots */
bool	save_begin(void *arg, struct fsm *f, uint64_t index, uint64_t applied);
void	save_recorded(void *arg, const struct state_record *r);

void	trace_emit(struct raft_tracer *t, int type, const void *info);

#endif /* CMD_RAFTNODE_DISK_INSIDE_H */
