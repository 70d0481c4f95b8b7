/*
 * failover: move the line away from a server that has lost its majority.
 *
 * Such a server still answers pings, so libnats stays with it.  While other
 * servers are known, a thread probes ours every few seconds.  If that fails, it
 * probes the others over a second connection.  The line moves only when another
 * server passes, and ours then fails once more.  So neither an election nor a
 * slow cluster moves it, and it never moves to the minority.
 *
 * A probe can pass while only some of the cluster's routes work.  Therefore a
 * call that is stalled for longer than an election counts as a failed probe.
 *
 * To the users of the line, a move is a reconnection like any other.
 */
#ifndef LIB_QUEUE_NATS_WIRE_FAILOVER_H
#define LIB_QUEUE_NATS_WIRE_FAILOVER_H

#include "queue_handle.h"

/* servers are those of line_open(), and stay the caller's.  ENOMEM. */
int	scout_start(struct jet *q, const char *servers);
/*
 * Call this for each message that arrives.  It returns true if the message was
 * meant only for the scout.
 */
bool	scout_note_answer(struct jet *q, struct line_msg *m);
/* Call this before the line is drained or closed.  It may be repeated. */
void	scout_stop(struct jet *q);

#endif /* LIB_QUEUE_NATS_WIRE_FAILOVER_H */
