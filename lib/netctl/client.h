/*
 * client: a connection to the control socket of a net.
 *
 * Source:  partsim-control(5).
 * Errors:  0, or -1 with errno.  A verb that the net refuses is no error here:
 *          its reply has a status.  Nothing raises SIGPIPE.
 */
#ifndef LIB_NETCTL_CLIENT_H
#define LIB_NETCTL_CLIENT_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/clock.h"

struct netctl_client {
	int fd;			/* For poll(2); -1 if it is closed. */
	struct buf input;	/* Bytes that were received. */
	/* The bytes of input already known to be body lines. */
	size_t scanned;
	size_t taken;		/* The length of the last reply. */
};

/* The strings last until the client receives again, or is closed. */
struct netctl_reply {
	int status;		/* 0 for "ok"; otherwise an exit status. */
	const char *text;	/* The words after "ok", or the error. */
	/* The text after "#" on the "ok" line, or "". */
	const char *warning;
	/* The lines before "ok", with their newlines. */
	const char *body;
};

/* net is the net's directory.  The errors are those of sock_connect(). */
int	netctl_connect(struct netctl_client *client, const char *net);
void	netctl_close(struct netctl_client *client);

/*
 * Send one line, which has no newline.  The net answers lines in their order.
 * If it has closed the connection, netctl_receive() reports that.
 */
int	netctl_send(struct netctl_client *client, const char *line,
	    struct mono deadline);

/*
 * Wait for the next reply.  After ETIMEDOUT or EINTR the call can be repeated,
 * so an event loop passes mono_now().  EPIPE: the net has closed the
 * connection.  EPROTO: the peer is not a net.
 */
int	netctl_receive(struct netctl_client *client, struct netctl_reply *reply,
	    struct mono deadline);

/* Send a line and wait for its reply, even if signals arrive. */
int	netctl_ask(struct netctl_client *client, const char *line,
	    struct netctl_reply *reply, struct mono deadline);

/* Find "name=NUMBER" among the words of a reply, or of a result in the log. */
bool	netctl_find_number(const char *text, const char *name,
	    uint64_t *number);

#endif /* LIB_NETCTL_CLIENT_H */
