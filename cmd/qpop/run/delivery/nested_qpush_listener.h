/*
 * nested_qpush_listener: the qpushes in our jobs that wait before they store
 * ids; see lib/qpipe/parent_qpop_socket.h.
 *
 * The first call marks our queues for the whole run, so later callers are
 * refused, and do not wait.  The state is static, and needs epoll_events.h to
 * be open.
 */
#ifndef CMD_QPOP_RUN_DELIVERY_NESTED_QPUSH_LISTENER_H
#define CMD_QPOP_RUN_DELIVERY_NESTED_QPUSH_LISTENER_H

#include <stdbool.h>

/* Listen from now on.  Returns the name for jobs, or NULL without a socket. */
const char *push_listener_open(void);

/*
 * Does a caller wait for push_listener_release_callers()?  If we run within a
 * job ourselves, this becomes true only when that job's qpop has been told,
 * too.
 */
bool	push_listener_has_caller(void);

/* Let all present and future callers go on.  A second call is harmless. */
void	push_listener_release_callers(void);

#endif /* CMD_QPOP_RUN_DELIVERY_NESTED_QPUSH_LISTENER_H */
