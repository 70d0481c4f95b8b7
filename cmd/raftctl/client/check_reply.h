/* check_reply: check the type of a node's reply, and recognize its errors. */
#ifndef CMD_RAFTCTL_CLIENT_CHECK_REPLY_H
#define CMD_RAFTCTL_CLIENT_CHECK_REPLY_H

#include <hiredis.h>
#include <stdbool.h>
#include <stddef.h>

/* These are the positions of fields in array replies; see raft-commands(7). */
enum { GETREV_VALUE, GETREV_REVISION, GETREV_CREATED, GETREV_TTL,
    GETREV_FIELDS };
enum { LISTED_KEY, LISTED_VALUE, LISTED_REVISION, LISTED_TTL, LISTED_FIELDS };
enum { CHANGE_REVISION, CHANGE_KIND, CHANGE_KEY, CHANGE_VALUE, CHANGE_FIELDS };
enum { RECORD_NUMBER, RECORD_DATA, RECORD_FIELDS };
enum { HOLDER_NAME, HOLDER_OWNER, HOLDER_TOKEN, HOLDER_VALUE, HOLDER_TTL,
    HOLDER_WAITERS, HOLDER_FIELDS };
enum { MEMBER_NAME, MEMBER_ROLE, MEMBER_ADDRESS, MEMBER_FIELDS };

/* If the reply is an error, print it, and exit with the matching status. */
void	reply_exit_on_error(const redisReply *reply);

/*
 * Exit unless the reply has this type and at least this many elements.  An
 * unexpected reply must never be mistaken for the answer "no".
 */
void	reply_expect(const redisReply *reply, int type, size_t elements);

/* Return false for a nil reply.  Check any other as reply_expect() does. */
bool	reply_expect_or_nil(const redisReply *reply, int type, size_t elements);

/* Is the reply an error that begins with these whole words? */
bool	reply_is_error(const redisReply *reply, const char *code);

/* Does the reply, which may be NULL, say that the node has too many clients? */
bool	reply_is_connection_limit(const redisReply *reply);

#endif /* CMD_RAFTCTL_CLIENT_CHECK_REPLY_H */
