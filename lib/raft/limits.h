/* limits: what a cluster takes, for its nodes and whoever talks to them. */
#ifndef LIB_RAFT_LIMITS_H
#define LIB_RAFT_LIMITS_H

#include <stdint.h>

#define FSM_KEY_MAX	65536		/* bytes of a key */
#define FSM_VALUE_MAX	1048576		/* of a value or a record */
#define FSM_NAME_MAX	1024		/* of a lock's name, owner or value */
#define FSM_CLIENT_MAX	128		/* of a session's name */
#define FSM_STATE_MAX	(INT64_C(256) << 20)	/* of all keys, values and locks */
#define FSM_TTL_MAX	INT64_C(1000000000000)

/*
 * The command, without arguments, with which a cluster begins again after recover
 * or load: revisions, tokens and numbers of records go up by this much, so that
 * none is given a second time; the history of changes is emptied.
 */
#define FSM_RECOVERED		"RECOVERED"
#define FSM_RECOVERED_JUMP	UINT64_C(1000000000)
#define LOG_TERMS_MAX	16	/* entries whose terms INFO gives */

#endif /* LIB_RAFT_LIMITS_H */
