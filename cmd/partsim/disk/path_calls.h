/*
 * path_calls: the system calls that change names or truncate by a path.  They
 * are held only on a host whose disk is strict.
 */
#ifndef CMD_PARTSIM_DISK_PATH_CALLS_H
#define CMD_PARTSIM_DISK_PATH_CALLS_H

#include <linux/seccomp.h>
#include <seccomp.h>

#include "names.h"

/* Like libseccomp, this returns 0 or a negative errno. */
int	path_calls_add_rules(scmp_filter_ctx filter);

/*
 * Note the change that a held call will make.  Return 1 if the call truncates a
 * file on the disk instead, else 0, or -1 with errno if it cannot be followed.
 */
int	path_calls_note(const struct seccomp_notif *request,
	    struct names *names, const struct undo *undo);

#endif /* CMD_PARTSIM_DISK_PATH_CALLS_H */
