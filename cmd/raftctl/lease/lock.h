/* lock: the verbs for locks and elections. */
#ifndef CMD_RAFTCTL_LEASE_LOCK_H
#define CMD_RAFTCTL_LEASE_LOCK_H

#include "cmd/raftctl/base/options.h"

verb_fn	ctl_lock, ctl_unlock, ctl_elect;

#endif /* CMD_RAFTCTL_LEASE_LOCK_H */
