/*
 * conn: a non-blocking connection that carries frames, as regwire.h has them.
 *
 * Errors:  -1: the connection is over.  Out of memory ends the program.
 */
#ifndef CMD_CAP_DEMO_STORE_CONN_H
#define CMD_CAP_DEMO_STORE_CONN_H

#include <stddef.h>
#include <stdint.h>

#include "regwire.h"
#include "lib/base/buf.h"

struct conn {
	int fd;				/* -1: not connected */
	uint64_t serial;
	struct buf in, out;
};

/* Read what is there: 0, or -1 the connection is over. */
int	conn_fill(struct conn *c);
/* Write what goes: 0, or -1 it is over. */
int	conn_flush(struct conn *c);
/* The next frame, as regwire_get(); m is good until conn_drop(c, used). */
int	conn_next(struct conn *c, struct regwire_msg *m, size_t *used);
void	conn_drop(struct conn *c, size_t used);
/* Queue a frame; exits when out of memory. */
void	conn_put(struct conn *c, const struct regwire_msg *m);
void	conn_close(struct conn *c);

/* A file of a replica, dir/n1/rest; the string is the caller's. */
char	*path_of(const char *dir, unsigned int node, const char *rest);

#endif /* CMD_CAP_DEMO_STORE_CONN_H */
