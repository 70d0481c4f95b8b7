/*
 * script: the process in which a node runs Lua.  It is raftnode itself,
 * executed again under the name SCRIPT_PROCESS, with a socket as descriptor 0
 * and nothing else.
 *
 * Layout:  Both sides send RESP requests.  For each run, the node sends
 *              SET or DEL   a copy of each key; see fsm_encode_key_copy()
 *              RUN unix_us text numkeys arg...
 *          Runs may be pipelined.  The process answers each with
 *              any write    in the order in which the script made them
 *              NEED key     for a key without a copy; the run is void
 *              DONE reply
 * Errors:  at a limit the process ends: of SIGPROF, or with a status below.
 *          The node trusts it no more than a client.
 */
#ifndef CMD_RAFTNODE_SCRIPT_SCRIPT_H
#define CMD_RAFTNODE_SCRIPT_SCRIPT_H

#include <stddef.h>

#define SCRIPT_PROCESS	"raftnode-lua"
#define SCRIPT_SECONDS	1	/* The CPU time limit of one run. */
/* This limits Lua's heap, and separately the copies of keys. */
#define SCRIPT_MEMORY	((size_t)64 << 20)

enum { SCRIPT_UNCONFINED = 10, SCRIPT_NO_MEMORY, SCRIPT_LONG_REPLY };

_Noreturn void	script_main(void);

#endif /* CMD_RAFTNODE_SCRIPT_SCRIPT_H */
