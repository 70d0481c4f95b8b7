/* connection: a connection to NATS servers.  Its users do not know libnats. */
#ifndef LIB_QUEUE_NATS_WIRE_CONNECTION_H
#define LIB_QUEUE_NATS_WIRE_CONNECTION_H

#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdlib.h>

#include "lib/base/clock.h"

struct line;
struct line_msg;			/* one received; line_free() */

/* A message came, in another thread: false if it is not for the reader. */
typedef bool (*line_arrived)(void *arg, struct line_msg *m);

/*
 * Connect to nats://... or tls://... (up to the path).  ENOTSUP: there is no
 * libnats; ECONNREFUSED: no server; EACCES: it does not want us.  If *lp was set,
 * close it even after an error.  No call blocks much longer than silence_ns.
 */
int	line_open(struct line **lp, const char *servers, int64_t silence_ns,
	    line_arrived arrived, void *arg);
void	line_close(struct line *l);	/* what was sent is sent first */

/*
 * headers: names and values in turn, then NULL; or NULL.  ENOTCONN: there is no
 * connection now, one is being made; EMSGSIZE: more than the server takes.
 * Any thread may send.  That the server does not permit it is known later: then
 * what wants a reply gets EACCES, when it is sent again.
 */
int	line_send(struct line *l, const char *subject, const char *reply,
	    const char *const *headers, const void *data, size_t len);
int	line_say(struct line *l, const char *subject, const char *reply,
	    const char *text);		/* the same without headers */
/* Has the server read all that was sent?  Waits two seconds at most. */
bool	line_ping(struct line *l);
int	line_listen(struct line *l, const char *subject);
/* 0, or EACCES: something was sent to this subject, and refused. */
int	line_permits(struct line *l, const char *subject);

struct line_msg *line_next(struct line *l);	/* NULL: none now */
/*
 * Until there is a message or the connection was made anew: 0; else -1 with
 * ETIMEDOUT, EINTR, or EPIPE when fd (-1: none) has something.  Where many are
 * expected it is worth a moment to have them at once.
 */
int	line_wait(struct line *l, size_t expected, int fd,
	    struct mono deadline);
void	line_wake(struct line *l);	/* end that wait, from any thread */
/* Break the connection rather than deliver what was sent this long ago. */
void	line_limit_delay(struct line *l, int64_t delay_ns);

unsigned int line_number(struct line *l);	/* of connections, so far */
/* Another number: what was sent may be lost with a connection, or refused. */
unsigned int line_losses(struct line *l);
size_t	line_payload_max(struct line *l);
bool	line_is_encrypted(const struct line *l);

const char *line_subject(struct line_msg *m);
const char *line_reply(struct line_msg *m);	/* "" if it has none */
const void *line_data(struct line_msg *m, size_t *len);	/* then a NUL */
const char *line_header(struct line_msg *m, const char *name);	/* NULL: none */
void	line_free(struct line_msg *m);
/* Listen no more; what was on its way still arrives, before line_close(). */
void	line_drain(struct line *l);

#define LINE_NKEY_LEN	56U

/* login.c: the public key of the seed in a file; lib: libnats.  EACCES. */
int	line_nkey(void *lib, const char *path, char key[LINE_NKEY_LEN + 1]);
/* Decode %XX before the last "@", in place. */
void	line_decode_login(char *url);

/* An empty variable counts as unset. */
static inline const char *
line_variable(const char *name)
{
	const char *value = getenv(name);

	return value == NULL || *value == '\0' ? NULL : value;
}

static inline int
fail_with(int errnum)
{
	errno = errnum;
	return -1;
}

#endif /* LIB_QUEUE_NATS_WIRE_CONNECTION_H */
