/*
 * guardian: run a command while a lease is good.  Another process
 * renews it, with a copy of the renewal.  Signals stay blocked.
 */
#ifndef CMD_RAFTCTL_LEASE_GUARDIAN_H
#define CMD_RAFTCTL_LEASE_GUARDIAN_H

#include "cmd/raftctl/client/renew_lease.h"

struct lease;
struct lease	*lease_new(void);
bool	lease_lost(const struct lease *l);
bool	lease_interrupted(const struct lease *l);	/* by ^C */
bool	lease_empty(const struct lease *l);	/* nothing of it runs */
bool	lease_swept(const struct lease *l);	/* it left processes running */
int	lease_run(struct lease *l, char *argv[], struct renewal *r, bool quiet);

#endif /* CMD_RAFTCTL_LEASE_GUARDIAN_H */
