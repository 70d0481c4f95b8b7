/* die: log a fatal error and exit at once, without any cleanup. */
#ifndef CMD_RAFTNODE_CONSENSUS_DIE_H
#define CMD_RAFTNODE_CONSENSUS_DIE_H

#include <unistd.h>

#include "lib/base/exits.h"
#include "lib/service/log.h"

static inline _Noreturn void
node_die(int status, const char *why)
{
	log_error("stopped why=\"%s\"", why);
	_exit(status);
}

#endif /* CMD_RAFTNODE_CONSENSUS_DIE_H */
