/* reply: check the type of a node's reply, and recognize its errors. */
#ifndef CMD_RAFTCTL_CLIENT_REPLY_H
#define CMD_RAFTCTL_CLIENT_REPLY_H

#include <hiredis.h>
#include <stdbool.h>
#include <stddef.h>

/* End the program if this is an error, with the status it stands for. */
void	reply_exit_on_error(const redisReply *reply);

/*
 * The same if it is not of this type, or has too few elements: what we do not
 * understand does not mean no.  reply_expect_or_nil() is false if there is none (nil).
 */
void	reply_expect(const redisReply *reply, int type, size_t elements);
bool	reply_expect_or_nil(const redisReply *reply, int type, size_t elements);
bool	reply_is_error(const redisReply *reply, const char *code);

/* Has the node hung up because it has too many clients?  r may be NULL. */
bool	reply_is_connection_limit(const redisReply *reply);

#endif /* CMD_RAFTCTL_CLIENT_REPLY_H */
