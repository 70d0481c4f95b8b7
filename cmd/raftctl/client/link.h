/*
 * link: a connection to one node, plain or TLS.  hiredis formats and parses.
 *
 * Errors:  false or NULL.  After a failure or a timeout every later request fails,
 *          so a late reply is never taken for that of the next request.
 */
#ifndef CMD_RAFTCTL_CLIENT_LINK_H
#define CMD_RAFTCTL_CLIENT_LINK_H

#include "lib/raft/tls.h"
#include "words.h"

enum link_state { LINK_GOOD, LINK_SILENT, LINK_CLOSED, LINK_BAD_TLS };

struct link {
	int fd;
	enum link_state state;	/* LINK_BAD_TLS: see tls_error() */
	struct tls *tls;
	struct buf plain, wire;
	redisReader *reader;
};

struct link	*link_open(int fd);	/* takes fd, which may be -1 */
/*
 * To tcp:HOST:PORT.  *why is set if the name was not found, and NULL otherwise.
 * A lookup that takes too long goes on, and the next call for that address uses it.
 */
struct link	*link_dial(const char *address, int64_t timeout_ns, const char **why);
void	link_close(struct link *l);	/* NULL is allowed */
void	link_set_timeout(struct link *l, int64_t ns);	/* of each wait */
void	link_secure(struct link *l, struct tls *tls);	/* takes tls, or NULL */

bool	link_write(struct link *l, const void *data, size_t len);
bool	link_send(struct link *l, const struct words *w);
redisReply	*link_reply(struct link *l);
redisReply	*link_ask(struct link *l, const char *format, ...);	/* redisCommand() */
/* After a failure: what the node has said before it hung up. */
redisReply	*link_last_words(struct link *l);

#endif /* CMD_RAFTCTL_CLIENT_LINK_H */
