/*
 * retry: decide when a request is sent again, and to which node.
 *
 * If a node declines a request or does not answer in time, the next node is
 * tried.  There are two exceptions, in which a second copy would only queue up
 * after the first: the request is large, or all nodes have already been silent.
 * raftctl then waits for as long as its node is alive.
 */
#ifndef CMD_RAFTCTL_CLIENT_RETRY_H
#define CMD_RAFTCTL_CLIENT_RETRY_H

#include "client.h"

enum retry_outcome {
	RETRY_ANSWERED,		/* The reply is final, but may be an error. */
	/* The node is busy, has no leader, or lost it during the request. */
	RETRY_DECLINED,
	RETRY_SILENT,		/* No node was reached, or none answered. */
};

/*
 * The state of one request's tries.  Callers may set all but the last two
 * members.
 */
struct retry {
	struct mono deadline;
	int64_t try_ns;		/* The time limit of one try. */
	/* The deadline is extended once by this if a write may have arrived. */
	int64_t overtime_ns;
	struct mono warn_at;	/* When to warn of a delay, or MONO_NEVER. */
	bool is_write;
	/* A try of this write may have been applied. */
	bool may_have_arrived;

	struct client *client;
	size_t silent_cnt;	/* The number of tries that timed out. */
};

/*
 * Prepare to retry a request for wait_ns.  It is a read unless is_write is set.
 */
struct retry	retry_begin(struct client *client, int64_t wait_ns);

/*
 * Send the request once.  With RETRY_ANSWERED, the caller must free *answer.
 * Otherwise *answer is NULL, and the next try goes to another node.
 */
enum retry_outcome	retry_send_once(struct retry *retry,
    const struct arguments *request, redisReply **answer);

/* Free an answer that is of no use, and go on to another node. */
void	retry_discard_and_switch_node(struct retry *retry, redisReply *reply);

/* Pause before the next try.  Return false if the deadline has passed. */
bool	retry_pause(struct retry *retry);

#endif /* CMD_RAFTCTL_CLIENT_RETRY_H */
