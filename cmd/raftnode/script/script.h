/*
 * script: the process in which a node runs Lua.  It is raftnode itself,
 * executed again under the name SCRIPT_PROCESS, with a socket as descriptor 0
 * and nothing else.
 *
 * Layout:  both sides send requests of Redis's protocol.  For one run the node sends
 *              SET or DEL                      a copy of each key; see fsm_encode_key_copy()
 *              RUN unix_us text numkeys arg... the operands of EVAL
 *          and need not wait before the next.  The process answers each run with
 *              any write                       in the order in which the script made them
 *              NEED key                        it used a key without a copy: the run is void
 *              DONE reply
 * Errors:  at a limit the process ends: of SIGPROF, or with a status below.
 *          The node trusts it no more than a client.
 */
#ifndef CMD_RAFTNODE_SCRIPT_SCRIPT_H
#define CMD_RAFTNODE_SCRIPT_SCRIPT_H

#include <stddef.h>

#define SCRIPT_PROCESS	"raftnode-lua"
#define SCRIPT_SECONDS	1	/* of processor time for a run */
/* for Lua, and again for the draft */
#define SCRIPT_MEMORY	((size_t)64 << 20)

enum { SCRIPT_UNCONFINED = 10, SCRIPT_NO_MEMORY, SCRIPT_LONG_REPLY };

_Noreturn void	script_main(void);

#endif /* CMD_RAFTNODE_SCRIPT_SCRIPT_H */
