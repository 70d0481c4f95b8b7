/*
 * intercept_writes: the kernel holds each write and sync of a command until
 * another process has noted it in a struct undo.  For a strict disk, it holds
 * the calls of intercept_path_calls.h too.
 *
 * Source:  seccomp(2), seccomp_unotify(2).
 * Reasons: a preloaded library would miss Go and static programs, and FUSE is
 *          often forbidden.  ptrace(2) would lock out debuggers, strace(1) and
 *          the leak checkers of sanitizers.
 * Timing:  a call is seen before it runs, and its end is never seen.  So a sync
 *          counts from its start, even if it fails or is cut short.  A power
 *          cut falls before a sync only if that sync is kept from starting.
 *          A call that is sure to be refused counts for nothing: a change
 *          through a read-only descriptor, or a mapping that the file lacks.
 * Errors:  -1 with errno; never prints, never exits.
 */
#ifndef CMD_PARTSIM_DISK_INTERCEPT_WRITES_H
#define CMD_PARTSIM_DISK_INTERCEPT_WRITES_H

#include "apply_syncs.h"

/*
 * Note one call from a listener that is readable, and let the call go on.  With
 * stall_syncs, a call that would sync or spare data waits until it is killed.
 */
void	intercept_serve_one_call(int listener, struct disk *disk);

#endif /* CMD_PARTSIM_DISK_INTERCEPT_WRITES_H */
