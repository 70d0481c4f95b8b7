/*
 * connection_greeting: prepare a connection for its first request: connect,
 * start TLS, log in, and check that the node responds.  No function waits for
 * the node, so several nodes can be greeted at the same time.
 *
 * Errors:  A failure stores its reason in the client's refusal, error or hint.
 */
#ifndef CMD_RAFTCTL_CLIENT_CONNECTION_GREETING_H
#define CMD_RAFTCTL_CLIENT_CONNECTION_GREETING_H

#include "dial.h"
#include "inside.h"

/* A greeting takes these steps in order, and skips those it does not need. */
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
	/*
	 * Call greeting_advance() when this event occurs, or at the time due.
	 */
	struct pollfd event;
	struct mono due;
	/* The caller may take the link once the greeting is done. */
	struct link *link;
	char name[CLUSTER_ADDRESS_MAX];	/* The node's name in messages. */

	struct endpoint endpoint;
	struct dial dial;
	int64_t step_ns;	/* The time limit of each step. */
	bool must_ping;
};

/*
 * Start a greeting.  Over TCP it always includes a PING; over a Unix socket
 * only with must_ping.  Return false if it fails at once; for a Unix socket,
 * errno then has the cause.
 */
bool	greeting_begin(struct client *client, struct greeting *greeting,
    const struct endpoint *endpoint, int64_t timeout_ns, bool must_ping);

/* Take all steps that are possible without waiting. */
void	greeting_advance(struct client *client, struct greeting *greeting);
void	greeting_close(struct greeting *greeting);

#endif /* CMD_RAFTCTL_CLIENT_CONNECTION_GREETING_H */
