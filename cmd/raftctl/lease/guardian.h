/*
 * guardian: run a command only for as long as the lease of its lock is valid.
 */
#ifndef CMD_RAFTCTL_LEASE_GUARDIAN_H
#define CMD_RAFTCTL_LEASE_GUARDIAN_H

#include "cmd/raftctl/client/renew_lease.h"

struct lease;

struct lease	*lease_alloc_shared_state(void);

/* Might the lease have run out while the command ran? */
bool	lease_was_lost(const struct lease *lease);

/* Did the user type ^C while the command ran in the foreground? */
bool	lease_was_interrupted(const struct lease *lease);

/* Have the command and all its descendants ended? */
bool	lease_have_processes_ended(const struct lease *lease);

/* Did the command leave processes running, which then had to be signalled? */
bool	lease_had_stray_processes(const struct lease *lease);

/*
 * Run the command, while a child process renews the lease with its own copy of
 * renewal.  Return the command's status, or 79 if the lease was lost.  Signals
 * stay blocked afterwards.
 */
int	lease_run_command(struct lease *lease, char *argv[],
    struct renewal *renewal, bool quiet);

#endif /* CMD_RAFTCTL_LEASE_GUARDIAN_H */
