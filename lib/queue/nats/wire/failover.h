/*
 * failover: move the connection away from a server that has lost its majority.
 *
 * Such a server still answers pings, so libnats stays with it.  If other
 * servers are known, or the stream is in a cluster, a thread probes our server
 * every few seconds.  If that fails, it probes the others over a second
 * connection.  We move only when another server passes, and ours then fails
 * once more.  So neither an election nor a slow cluster causes a move, and we
 * never move to the minority.
 *
 * A probe can pass while only some of the cluster's routes work.  Therefore a
 * call that is stalled for longer than an election counts as a failed probe.
 *
 * To the users of the connection, a move is a reconnection like any other.
 */
#ifndef LIB_QUEUE_NATS_WIRE_FAILOVER_H
#define LIB_QUEUE_NATS_WIRE_FAILOVER_H

#include "queue_handle.h"

/*
 * Start the probing thread, or fail with ENOMEM.  servers is the list that
 * connection_open() got, and is copied.
 */
int	failover_start(struct jet *q, const char *servers);
/*
 * Call this for each message that arrives.  It returns true if the message
 * answers a probe, and so concerns nobody else.
 */
bool	failover_intercept_answer(struct jet *q, struct received *received);
/*
 * Stop the thread before the connection is drained or closed.  A second call
 * does nothing.
 */
void	failover_stop(struct jet *q);

#endif /* LIB_QUEUE_NATS_WIRE_FAILOVER_H */
