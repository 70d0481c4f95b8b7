/*
 * sockets: what libnats does not do for its own sockets.
 *
 * Source:  libnats 3.4, _makeTLSConn() and natsSock_WriteFully(); tcp(7).
 *
 * The library leaves them open across exec, and blocks without a deadline in a
 * write and in the TLS handshake.  A thread here notices a call that is stuck,
 * and shuts the silent socket down; the library then tries the next server.
 */
#ifndef LIB_QUEUE_NATS_WIRE_SOCKET_WATCHDOG_H
#define LIB_QUEUE_NATS_WIRE_SOCKET_WATCHDOG_H

#include <stdint.h>

struct sockets;

/* Call this before connecting.  NULL: ENOMEM. */
struct sockets *sockets_open(int64_t silence_ns);
void	sockets_close(struct sockets *s);	/* NULL is allowed */
void	sockets_connected(struct sockets *s);	/* after each connection */
void	sockets_limit_delay(struct sockets *s, int64_t delay_ns);

/* Any thread calls these before and after a call that may block. */
void	sockets_enter(struct sockets *s);
void	sockets_leave(struct sockets *s);

#endif /* LIB_QUEUE_NATS_WIRE_SOCKET_WATCHDOG_H */
