/*
 * intercept_path_calls: the system calls that change names or truncate by a
 * path.  Unless the disk is strict, only truncate(2) is held.
 */
#ifndef CMD_PARTSIM_DISK_INTERCEPT_PATH_CALLS_H
#define CMD_PARTSIM_DISK_INTERCEPT_PATH_CALLS_H

#include <linux/seccomp.h>
#include <seccomp.h>

#include "apply_syncs.h"

/* Like libseccomp, this returns 0 or a negative errno. */
int	path_calls_add_rules(scmp_filter_ctx filter, bool strict);

/* Note the change that a held call will make.  Return 0, -1 or SYNCS_HANG. */
int	path_calls_record(const struct seccomp_notif *request,
	    struct disk *disk);

#endif /* CMD_PARTSIM_DISK_INTERCEPT_PATH_CALLS_H */
