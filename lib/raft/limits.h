/* limits: the size limits on which raftnode and its clients agree. */
#ifndef LIB_RAFT_LIMITS_H
#define LIB_RAFT_LIMITS_H

#include <stdint.h>

#define FSM_KEY_MAX	65536		/* The bytes of a key. */
#define FSM_VALUE_MAX	1048576		/* The bytes of a value or a record. */
/* The bytes of a lock's name, owner or value. */
#define FSM_NAME_MAX	1024
#define FSM_CLIENT_MAX	128		/* The bytes of a session's name. */
/* The total bytes of all keys, values and locks. */
#define FSM_STATE_MAX	(INT64_C(256) << 20)
/* The longest time to live, in milliseconds. */
#define FSM_TTL_MAX	INT64_C(1000000000000)

/*
 * This command is applied after recover or load.  It raises revisions, fencing
 * tokens and record numbers by FSM_RECOVERED_JUMP, so that none is issued
 * twice, and clears the history of changes.
 */
#define FSM_RECOVERED		"RECOVERED"
#define FSM_RECOVERED_JUMP	UINT64_C(1000000000)

/* INFO reports the terms of this many of the last log entries. */
#define LOG_TERMS_MAX	16

#endif /* LIB_RAFT_LIMITS_H */
