/*
 * parent: how a job's qpush tells the qpop that started the job that it is
 * about to store ids.
 *
 * Such a job may send its own message round a ring of queues, so its queue must
 * learn of that first; see queue_announce_relay().  qpop listens at an endpoint
 * that it names in the environment, because a job may close the descriptors
 * that it inherits.  No data is sent: qpop hangs up when its queues know.
 *
 * Source:  dsqueue-handshake(5).
 * Errors:  -1 with errno.
 */
#ifndef LIB_QPIPE_PARENT_H
#define LIB_QPIPE_PARENT_H

#include "lib/chain/pipe_socket.h"

#define PARENT_VARIABLE	"DSQUEUE_PARENT"

/* Listen under a new name, which is the value for the variable. */
int	parent_listen(char name[ENDPOINT_NAME_MAX]);

/*
 * Call the qpop that the environment names.  The returned socket becomes
 * readable when that qpop hangs up.  EAGAIN: call again; any other failure
 * means that no qpop of this user needs to be told.
 */
int	parent_call(void);

#endif /* LIB_QPIPE_PARENT_H */
