/* inside: the declarations that the files of raftctl run share. */
#ifndef CMD_RAFTCTL_RUN_INSIDE_H
#define CMD_RAFTCTL_RUN_INSIDE_H

#include <sys/types.h>

#include <limits.h>

#include "cmd/raftctl/base/options.h"

/* This size fits the path of any file that we use in the work directory. */
#define WORK_PATH_LEN	(PATH_MAX + 64)

struct work_dir {
	char dir[PATH_MAX];	/* An absolute path. */
	bool is_temporary;
};

/* --- work_dir.c ---------------------------------------------------------- */

/*
 * Create the directory, or check that an earlier run has created it.  If dir is
 * NULL, create a temporary one.
 */
void	work_dir_open(struct work_dir *work_dir, const char *dir);

/* Wait until partsim has ended, and remove the directory.  Errors only warn. */
void	work_dir_remove(const struct work_dir *work_dir);

/* --- start_stop_nodes.c -------------------------------------------------- */

/*
 * Create the cluster if it is new, start it, and wait for a leader.  RAFT_DIR
 * and PARTSIM_NET must name the work directory.
 */
void	nodes_start(const struct work_dir *work_dir, const struct options *opt);

/* End whatever nodes_start() has started, even if that has failed. */
void	nodes_stop(void);

/* --- cleaner.c ----------------------------------------------------------- */

/* Fork the process that cleans up even if raftctl is killed. */
void	cleaner_start(const struct work_dir *work_dir);

/* Children that start from now on belong to the command. */
void	cleaner_make_marker_inheritable(void);

/* Tell the cleaner the command's pid, or 0 once that process has exited. */
void	cleaner_send_command_pid(pid_t command);

/* The command has ended.  Let the cleaner do the rest, and wait for it. */
void	cleaner_finish(void);

#endif /* CMD_RAFTCTL_RUN_INSIDE_H */
