/* inside: what the files of run/ share; see run.h. */
#ifndef CMD_RAFTCTL_RUN_INSIDE_H
#define CMD_RAFTCTL_RUN_INSIDE_H

#include <sys/types.h>

#include <limits.h>

#include "cmd/raftctl/base/options.h"

#define WORK_PATH_LEN	(PATH_MAX + 64)	/* Enough for a file below the home. */

struct work_dir {
	char dir[PATH_MAX];	/* An absolute path. */
	bool is_temporary;
};

/* work_dir.c */
/* Make the directory, or check that run made it.  NULL: a temporary one. */
void	work_dir_open(struct work_dir *work_dir, const char *dir);
/* Wait until the net has ended, and remove all.  This only warns of errors. */
void	work_dir_remove(const struct work_dir *work_dir);

/* nodes.c: RAFT_DIR and PARTSIM_NET must name the home. */
/* Create the cluster if it is new, start it, and wait for a leader. */
void	nodes_start(const struct work_dir *work_dir, const struct options *opt);
/* End whatever nodes_start() has started, even if that has failed. */
void	nodes_stop(void);

/* cleaner.c */
void	cleaner_start(const struct work_dir *work_dir);
/* Children that start from now on belong to the command. */
void	cleaner_mark_children(void);
void	cleaner_watch_command(pid_t command);
/* The command has ended.  Let the cleaner do the rest, and wait for it. */
void	cleaner_finish(void);

#endif /* CMD_RAFTCTL_RUN_INSIDE_H */
