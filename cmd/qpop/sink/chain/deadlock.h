/*
 * deadlock: find full queues that wait for each other.
 *
 * A qpop whose qpush has no room announces that its own queue waits for that
 * other queue.  The announcement is the name of an abstract socket, so it ends
 * with its process.  A cycle of announcements is a deadlock.
 *
 * Source:  dsqueue-handshake(5); /proc/net/unix in proc(5).
 * Units:   Queues are named by fingerprint_queue().
 * Errors:  None.  An announcement that cannot be made or read does not count.
 */
#ifndef CMD_QPOP_SINK_CHAIN_DEADLOCK_H
#define CMD_QPOP_SINK_CHAIN_DEADLOCK_H

#include <stdbool.h>
#include <stdint.h>

/*
 * Announce that one queue waits for another, until the returned descriptor is
 * closed.  Returns -1 on failure.
 */
int	deadlock_announce_wait(uint64_t from, uint64_t to);

/* Does one queue wait for the other, perhaps through further queues? */
bool	deadlock_has_wait_path(uint64_t from, uint64_t to);

#endif /* CMD_QPOP_SINK_CHAIN_DEADLOCK_H */
