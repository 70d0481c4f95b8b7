/* follow_election: print who is elected, without taking part (elect -f). */
#ifndef CMD_RAFTCTL_LEASE_FOLLOW_ELECTION_H
#define CMD_RAFTCTL_LEASE_FOLLOW_ELECTION_H

#include "cmd/raftctl/client/client.h"

/* Print the elected value now and after each change, until an error. */
_Noreturn void	follow_election(struct client *client,
    const struct options *opt, const char *name);

#endif /* CMD_RAFTCTL_LEASE_FOLLOW_ELECTION_H */
