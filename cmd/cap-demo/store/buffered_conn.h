/*
 * buffered_conn: a non-blocking connection that carries the frames of
 * register_wire_format.h.
 *
 * Errors:  Functions return -1 if the connection has ended or is unusable.  The
 *          program exits if a buffer cannot grow.
 */
#ifndef CMD_CAP_DEMO_STORE_BUFFERED_CONN_H
#define CMD_CAP_DEMO_STORE_BUFFERED_CONN_H

#include <stddef.h>
#include <stdint.h>

#include "register_wire_format.h"
#include "lib/base/buf.h"

struct conn {
	/* The socket, or -1 if not connected. */
	int fd;
	uint64_t serial;
	struct buf in, out;
};

/* Read the bytes that have arrived into the input buffer. */
int	conn_read_input(struct conn *conn);
/* Send as much of the output buffer as the socket takes without blocking. */
int	conn_flush(struct conn *conn);
/*
 * Decode the next buffered frame, and return as regwire_decode() does.  The
 * message is valid until conn_drop_input() discards the used bytes.
 */
int	conn_peek_message(struct conn *conn, struct regwire_msg *msg,
	    size_t *used);
void	conn_drop_input(struct conn *conn, size_t used);
/* Append a message to the output buffer, unless the connection is closed. */
void	conn_queue_message(struct conn *conn, const struct regwire_msg *msg);
void	conn_close(struct conn *conn);

/* Return the path DIR/nNODE/REST of a replica's file.  The caller frees it. */
char	*make_replica_path(const char *dir, unsigned int node,
	    const char *rest);

#endif /* CMD_CAP_DEMO_STORE_BUFFERED_CONN_H */
