/*
 * greeting: all that precedes the first request on a connection: the call, TLS,
 * the password, and a sign of life.  No function waits for the node, so several
 * nodes can be greeted at the same time.
 *
 * Errors:  a failure leaves its reason in the client: refused, error or hint.
 */
#ifndef CMD_RAFTCTL_CLIENT_GREETING_H
#define CMD_RAFTCTL_CLIENT_GREETING_H

#include "dial.h"
#include "inside.h"

/* In the order in which they are taken. */
enum greeting_step {
	GREETING_DIAL,
	GREETING_TLS,
	GREETING_PASSWORD,
	GREETING_PING,
	GREETING_IDENTITY,
	GREETING_CONSISTENCY,
	GREETING_DONE,
	GREETING_FAILED,
};

struct greeting {
	enum greeting_step step;
	/* The next step is due at this event, or at that time. */
	struct pollfd event;
	struct mono due;
	struct link *link;	/* with GREETING_DONE, the caller may take it */
	char name[CLUSTER_ADDRESS_MAX];	/* of the node, for messages */

	struct endpoint endpoint;
	struct dial dial;
	int64_t step_ns;	/* the time for each step */
	bool must_ping;
};

/*
 * A node on another machine must always answer PING, and one on this machine
 * only with must_ping.  False: it has failed at once; for a socket, see errno.
 */
bool	greeting_begin(struct client *client, struct greeting *greeting,
    const struct endpoint *endpoint, int64_t timeout_ns, bool must_ping);
/* Take the steps that need no waiting.  It may be called at any time. */
void	greeting_advance(struct client *client, struct greeting *greeting);
void	greeting_close(struct greeting *greeting);

#endif /* CMD_RAFTCTL_CLIENT_GREETING_H */
