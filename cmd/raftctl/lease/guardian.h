/*
 * guardian: run a command while a lease is good.  Another process
 * renews it, with a copy of the renewal.  Signals stay blocked.
 */
#ifndef CMD_RAFTCTL_LEASE_GUARDIAN_H
#define CMD_RAFTCTL_LEASE_GUARDIAN_H

#include "cmd/raftctl/client/renew_lease.h"

struct lease;
struct lease	*lease_create(void);
bool	lease_was_lost(const struct lease *lease);
bool	lease_was_interrupted(const struct lease *lease);	/* by ^C */
bool	lease_have_processes_ended(const struct lease *lease);	/* nothing of it runs */
bool	lease_had_leftovers(const struct lease *lease);	/* it left processes running */
int	lease_run_command(struct lease *lease, char *argv[],
    struct renewal *renewal, bool quiet);

#endif /* CMD_RAFTCTL_LEASE_GUARDIAN_H */
