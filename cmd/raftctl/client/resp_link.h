/*
 * resp_link: send commands and read replies on one connection, plain or TLS.
 *
 * Errors:  Functions return false or NULL.  After a failure or a timeout, every
 *          later request fails too, so a late reply is never mistaken for the
 *          reply to the next request.
 */
#ifndef CMD_RAFTCTL_CLIENT_RESP_LINK_H
#define CMD_RAFTCTL_CLIENT_RESP_LINK_H

#include "check_reply.h"
#include "request_arguments.h"
#include "lib/base/clock.h"
#include "lib/raft/tls.h"

/*
 * LINK_SILENT follows a timeout or a reply that cannot be parsed.  After
 * LINK_BAD_TLS, tls_last_error() has the cause.
 */
enum link_state { LINK_GOOD, LINK_SILENT, LINK_CLOSED, LINK_BAD_TLS };

struct link {
	int fd;
	enum link_state state;
	struct tls *tls;
	struct buf plain, wire;	/* Decrypted input, and encrypted output. */
	redisReader *reader;
};

/* Take ownership of a connected socket.  Return NULL if fd is -1. */
struct link	*link_open(int fd);

/* Close the socket, and free the link, which may be NULL. */
void	link_close(struct link *link);

/* Limit the time for which each read or write may block. */
void	link_set_timeout(struct link *link, int64_t ns);

/*
 * Begin the handshake, which link_poll_reply() continues.  The link takes
 * ownership of tls; if that is NULL, the link fails.
 */
void	link_start_tls(struct link *link, struct tls *tls);

bool	link_write(struct link *link, const void *data, size_t len);
bool	link_send(struct link *link, const struct arguments *request);

/* Return how many sent bytes are still in the kernel's send queue. */
size_t	link_send_queue_bytes(const struct link *link);

/* Return true if the socket becomes readable within this time. */
bool	link_await_input(const struct link *link, int64_t ns);

/* Block until a whole reply has arrived. */
redisReply	*link_read_reply(struct link *link);

/* Read without blocking.  Return NULL if no reply is complete yet. */
redisReply	*link_poll_reply(struct link *link);

/* Send a command, with a format as for redisCommand() of hiredis. */
void	link_send_command(struct link *link, const char *format, ...);

/* Send a formatted command, and wait for its reply. */
redisReply	*link_run_command(struct link *link, const char *format, ...);

/* Return the reply that the node sent before closing the link, or NULL. */
redisReply	*link_read_reply_after_close(struct link *link);

#endif /* CMD_RAFTCTL_CLIENT_RESP_LINK_H */
