/*
 * parent_qpop_socket: how a job's qpush tells the qpop that started the job
 * that it is about to store ids.
 *
 * Such a job may send its own message round a ring of queues, so its queue must
 * learn of that first; see queue_announce_chained().  qpop listens at a socket
 * that it names in the environment, because a job may close the descriptors
 * that it inherits.  No data is sent: qpop hangs up when its queues know.
 *
 * Source:  dsqueue-handshake(5).
 * Errors:  -1 with errno.
 */
#ifndef LIB_QPIPE_PARENT_QPOP_SOCKET_H
#define LIB_QPIPE_PARENT_QPOP_SOCKET_H

#include "lib/chain/pipe_socket.h"

#define PARENT_VARIABLE	"DSQUEUE_PARENT"

/*
 * Listen under a new random name, which the caller puts into PARENT_VARIABLE.
 */
int	parent_listen(char name[PIPE_SOCKET_NAME_MAX]);

/*
 * Connect to the qpop that the environment names.  The returned socket becomes
 * readable when that qpop hangs up.  After EAGAIN, try again; any other failure
 * means that no qpop of this user needs to be notified.
 */
int	parent_connect(void);

#endif /* LIB_QPIPE_PARENT_QPOP_SOCKET_H */
