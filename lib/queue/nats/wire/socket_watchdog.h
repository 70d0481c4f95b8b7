/*
 * socket_watchdog: set options on the sockets of libnats, and break stuck ones.
 *
 * Source:  libnats 3.4, _makeTLSConn() and natsSock_WriteFully(); tcp(7).
 *
 * The library leaves its sockets open across exec, and blocks without a
 * deadline in a write and in the TLS handshake.  A thread here notices a call
 * that is stuck, and shuts the silent socket down; the library then tries the
 * next server.
 */
#ifndef LIB_QUEUE_NATS_WIRE_SOCKET_WATCHDOG_H
#define LIB_QUEUE_NATS_WIRE_SOCKET_WATCHDOG_H

#include <stdint.h>

struct sockets;

/* Start the watchdog before connecting.  Return NULL without memory. */
struct sockets *sockets_start_watchdog(int64_t timeout_ns);
/* Stop the watchdog.  NULL is allowed. */
void	sockets_stop_watchdog(struct sockets *sockets);
/* Set the socket options.  Call this after each new connection. */
void	sockets_on_connect(struct sockets *sockets);
void	sockets_set_tcp_timeout(struct sockets *sockets, int64_t delay_ns);

/* Any thread puts these two around a call of libnats that may block. */
void	sockets_begin_call(struct sockets *sockets);
void	sockets_end_call(struct sockets *sockets);

#endif /* LIB_QUEUE_NATS_WIRE_SOCKET_WATCHDOG_H */
