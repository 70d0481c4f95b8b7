/*
 * pipe_peer_startup: find out whether the peer, the process at the other end of
 * a pipe, is still starting.
 *
 * A shell starts qpush and qpop at once, but on a busy machine one of them may
 * wait seconds for a processor or the disk.  The clock cannot tell such a
 * program from one that never comes; the state of its process can.
 *
 * Source:  proc(5): stat, wchan, fd/ and task/TID/children.
 * Errors:  None.  A process that cannot be examined does not count as a peer.
 */
#ifndef LIB_QPIPE_PIPE_PEER_STARTUP_H
#define LIB_QPIPE_PIPE_PEER_STARTUP_H

#include <stdbool.h>

#include "lib/base/clock.h"

/*
 * May a peer be about to become qpush or qpop?  fd is standard input or
 * output, and the caller has been waiting since the given time.  The answer is
 * false once all peers and their descendants sleep, or have used more
 * processor time than a start takes, and in any case after a minute.
 */
bool	pipe_peer_is_starting(int fd, struct mono since);

/* Sleep before the next check, for at most a quarter of the wait so far. */
void	pipe_peer_sleep_before_retry(struct mono since);

#endif /* LIB_QPIPE_PIPE_PEER_STARTUP_H */
