/*
 * link: a connection to one node, plain or TLS.  hiredis formats and parses.
 *
 * Errors:  false or NULL.  After a failure or a timeout every later request fails,
 *          so a late reply is never taken for that of the next request.
 */
#ifndef CMD_RAFTCTL_CLIENT_LINK_H
#define CMD_RAFTCTL_CLIENT_LINK_H

#include "arguments.h"
#include "reply.h"
#include "lib/base/clock.h"
#include "lib/raft/tls.h"

enum link_state { LINK_GOOD, LINK_SILENT, LINK_CLOSED, LINK_BAD_TLS };

struct link {
	int fd;
	enum link_state state;	/* LINK_BAD_TLS: see tls_last_error() */
	struct tls *tls;
	struct buf plain, wire;
	redisReader *reader;
};

struct link	*link_open(int fd);	/* takes fd, which may be -1 */
void	link_close(struct link *l);	/* NULL is allowed */
void	link_set_timeout(struct link *l, int64_t ns);	/* of each wait */
/* Begin the handshake, which link_poll() continues.  Takes tls, or NULL. */
void	link_secure(struct link *l, struct tls *tls);

bool	link_write(struct link *l, const void *data, size_t len);
bool	link_send(struct link *l, const struct words *w);
size_t	link_undelivered(const struct link *l);	/* of the bytes sent */
bool	link_await(const struct link *l, int64_t ns);	/* something to read */
redisReply	*link_reply(struct link *l);
/* Read what has arrived.  NULL with LINK_GOOD: no reply is complete yet. */
redisReply	*link_poll(struct link *l);
/* The format is that of redisCommand(); link_ask() waits for the reply. */
void	link_tell(struct link *l, const char *format, ...);
redisReply	*link_ask(struct link *l, const char *format, ...);
/* After a failure: what the node has said before it hung up. */
redisReply	*link_last_words(struct link *l);

#endif /* CMD_RAFTCTL_CLIENT_LINK_H */
