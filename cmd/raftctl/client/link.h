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
void	link_close(struct link *link);	/* NULL is allowed */
void	link_set_timeout(struct link *link, int64_t ns);	/* of each wait */
/* Begin the handshake, which link_poll_reply() continues.  Takes tls, or NULL. */
void	link_start_tls(struct link *link, struct tls *tls);

bool	link_write(struct link *link, const void *data, size_t len);
bool	link_send(struct link *link, const struct arguments *request);
size_t	link_count_undelivered(const struct link *link);	/* of the bytes sent */
bool	link_await_input(const struct link *link, int64_t ns);	/* something to read */
redisReply	*link_read_reply(struct link *link);
/* Read what has arrived.  NULL with LINK_GOOD: no reply is complete yet. */
redisReply	*link_poll_reply(struct link *link);
/* The format is that of redisCommand(); link_run_command() waits for the reply. */
void	link_send_command(struct link *link, const char *format, ...);
redisReply	*link_run_command(struct link *link, const char *format, ...);
/* After a failure: what the node has said before it hung up. */
redisReply	*link_read_final_reply(struct link *link);

#endif /* CMD_RAFTCTL_CLIENT_LINK_H */
