/* connection: send and receive NATS messages.  This interface hides libnats. */
#ifndef LIB_QUEUE_NATS_WIRE_CONNECTION_H
#define LIB_QUEUE_NATS_WIRE_CONNECTION_H

#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdlib.h>

#include "lib/base/clock.h"

struct connection;
/* A message from the server.  Release it with received_free(). */
struct received;

/*
 * The thread of libnats calls this function for each message that arrives.  It
 * returns true to queue the message for connection_next_message(), and false to
 * drop it.
 */
typedef bool (*connection_filter)(void *arg, struct received *received);

/*
 * Connect to one of the servers, which are given as nats://... or tls://...
 * without a path.  If *result was set, close it even after an error.  No call
 * blocks much longer than timeout_ns.
 *
 * ENOTSUP means that libnats is missing, ECONNREFUSED that no server answers,
 * and EACCES that the server refuses the login.
 */
int	connection_open(struct connection **result, const char *servers,
	    int64_t timeout_ns, connection_filter filter, void *arg);
/* Send the buffered messages, and close the connection. */
void	connection_close(struct connection *conn);

/*
 * Publish a message; any thread may do so.  headers is NULL, or holds names and
 * values in turn, followed by NULL.
 *
 * ENOTCONN means that libnats is reconnecting, and EMSGSIZE that the message is
 * too large for the server.  The server reports a missing permission only
 * later, so a request fails with EACCES when it is sent again.
 */
int	connection_send(struct connection *conn, const char *subject,
	    const char *reply, const char *const *headers, const void *data,
	    size_t len);
/* Publish a string without headers, as connection_send() does. */
int	connection_send_text(struct connection *conn, const char *subject,
	    const char *reply, const char *text);
/*
 * Return true if the server confirms within two seconds that it has read
 * everything that we sent, or if the connection is closed for good.
 */
bool	connection_ping(struct connection *conn);
int	connection_subscribe(struct connection *conn, const char *subject);
/* Fail with EACCES if the server has denied us this subject before. */
int	connection_check_permission(struct connection *conn,
	    const char *subject);

/* Return the next message that has arrived, or NULL, without waiting. */
struct received *connection_next_message(struct connection *conn);
/*
 * Wait for a message or a reconnection, and return 0.  Fail with ETIMEDOUT,
 * EINTR, or EPIPE if fd becomes readable; fd may be -1.  If several messages
 * are expected, wait a few milliseconds for all of them, to save wakeups.
 */
int	connection_wait(struct connection *conn, size_t expected, int fd,
	    struct mono deadline);
/* Make connection_wait() return.  Any thread may call this. */
void	connection_wake_reader(struct connection *conn);
/* Have TCP break the connection if sent data is not acknowledged in time. */
void	connection_set_tcp_timeout(struct connection *conn, int64_t delay_ns);

unsigned int connection_count_reconnects(struct connection *conn);
/*
 * Count the reconnections and permission errors.  When this number changes,
 * messages that we sent may have been lost.
 */
unsigned int connection_count_disruptions(struct connection *conn);
size_t	connection_get_payload_max(struct connection *conn);
bool	connection_is_encrypted(const struct connection *conn);

const char *received_get_subject(struct received *received);
/* Return the reply subject, or "" if the message has none. */
const char *received_get_reply(struct received *received);
/* Return the payload, which is followed by a NUL. */
const void *received_get_data(struct received *received, size_t *len);
/* Return the value of a header, or NULL if it is absent. */
const char *received_get_header(struct received *received, const char *name);
void	received_free(struct received *received);
/*
 * Unsubscribe.  Messages that are already on their way still arrive, before
 * connection_close() returns.
 */
void	connection_drain(struct connection *conn);

#define LOGIN_NKEY_LEN	56U

/*
 * Read an NKey seed from the file, and derive its public key.  lib is the
 * handle of libnats from dlopen().  The only error is EACCES.
 */
int	login_read_public_key(void *lib, const char *path,
	    char key[LOGIN_NKEY_LEN + 1]);
/* Decode the %XX escapes before the URL's last "@", in place. */
void	login_decode_escapes(char *url);

/* Return an environment variable, or NULL if it is unset or empty. */
static inline const char *
getenv_nonempty(const char *name)
{
	const char *value = getenv(name);

	return value == NULL || *value == '\0' ? NULL : value;
}

static inline int
fail_with_errno(int errnum)
{
	errno = errnum;
	return -1;
}

#endif /* LIB_QUEUE_NATS_WIRE_CONNECTION_H */
