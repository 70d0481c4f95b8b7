/*
 * retry: the one policy for requests that a node does not carry out at once.
 *
 * A node that declines, or is silent for a try, is left for the next one.  But
 * a copy would only queue behind a long request, or behind any request once all
 * nodes have been silent.  Then raftctl waits as long as its node is alive.
 */
#ifndef CMD_RAFTCTL_CLIENT_RETRY_H
#define CMD_RAFTCTL_CLIENT_RETRY_H

#include "client.h"

enum retry_outcome {
	RETRY_ANSWERED,		/* the last word, which may be an error */
	RETRY_DECLINED,		/* no leader, busy, or the leader was lost */
	RETRY_SILENT,		/* no node could be reached, or answered */
};

/* The tries of one request.  The caller may change the first group. */
struct retry {
	struct mono deadline;
	int64_t try_ns;		/* for the answer of one node */
	int64_t overtime_ns;	/* after the deadline, if it may be done */
	struct mono warn_at;	/* when a delay is reported; or MONO_NEVER */
	bool is_write;
	bool may_have_arrived;		/* a try may have changed something */

	struct client *client;
	size_t silent_cnt;	/* tries that ran out of time */
};

/* For a read that may take wait_ns in all. */
struct retry	retry_begin(struct client *client, int64_t wait_ns);

/*
 * One try.  With RETRY_ANSWERED, *reply becomes the caller's.  Otherwise it is
 * NULL, and the next try goes to another node.
 */
enum retry_outcome	retry_send(struct retry *retry,
    const struct arguments *request, redisReply **answer);

/* Free an answer that is of no use, and go on to another node. */
void	retry_reject(struct retry *retry, redisReply *reply);

/* Pause before the next try; false if the time is over. */
bool	retry_pause(struct retry *retry);

#endif /* CMD_RAFTCTL_CLIENT_RETRY_H */
