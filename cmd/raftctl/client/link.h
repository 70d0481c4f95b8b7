/*
 * link: a connection to one node, plain or TLS.  hiredis formats and parses.
 *
 * Errors:  false or NULL.  After a failure or a timeout every later request fails,
 *          so a late reply is never taken for that of the next request.
 */
#ifndef CMD_RAFTCTL_CLIENT_LINK_H
#define CMD_RAFTCTL_CLIENT_LINK_H

#include "lib/clock.h"
#include "lib/raft/names.h"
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
/* As names_find(), but wait for the lookup; briefly, if places are known. */
void	link_resolve(const char *address, int64_t timeout_ns,
	    struct name_answer *name);
/* Try all places in a circle, beginning with the one numbered first. */
struct link	*link_dial(const struct sock_places *places, size_t first,
		    struct mono deadline);
void	link_close(struct link *l);	/* NULL is allowed */
void	link_set_timeout(struct link *l, int64_t ns);	/* of each wait */
void	link_secure(struct link *l, struct tls *tls);	/* takes tls, or NULL */

bool	link_write(struct link *l, const void *data, size_t len);
bool	link_send(struct link *l, const struct words *w);
size_t	link_undelivered(const struct link *l);	/* of the bytes sent */
bool	link_await(const struct link *l, int64_t ns);	/* something to read */
redisReply	*link_reply(struct link *l);
redisReply	*link_ask(struct link *l, const char *format, ...);	/* redisCommand() */
/* After a failure: what the node has said before it hung up. */
redisReply	*link_last_words(struct link *l);

#endif /* CMD_RAFTCTL_CLIENT_LINK_H */
