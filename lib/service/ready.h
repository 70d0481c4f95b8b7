/*
 * ready: announce that a service is ready for use.
 *
 * Source:  sd_notify(3); s6's readiness descriptors.
 * Errors:  A failed write is reported with warn(3), and the service goes on.
 */
#ifndef LIB_SERVICE_READY_H
#define LIB_SERVICE_READY_H

#include <stdbool.h>

/*
 * Print "ready" unless quiet is true.  Write a newline to fd and close it,
 * unless it is -1.  Send READY=1 to $NOTIFY_SOCKET.
 */
void	ready_announce(bool quiet, int fd);
/* Send a state such as "READY=1" to $NOTIFY_SOCKET, if that is set. */
void	ready_notify_systemd(const char *state);

#endif /* LIB_SERVICE_READY_H */
