/*
 * tls: one end of a TLS connection, from bytes to bytes; the caller has the socket.
 * Peer ports use a pre-shared key, and ports for clients use certificates.
 *
 * Source:  RFC 8446; SSL_CTX_set_psk_find_session_callback(3); raft-wire(5).
 * Errors:  NULL or -1, and tls_last_error() has the cause until the next failure.
 * Threads: one.
 */
#ifndef LIB_RAFT_TLS_H
#define LIB_RAFT_TLS_H

#include "peer_keys.h"
#include "lib/base/buf.h"

#define TLS_FIRST_BYTE	0x16	/* of every caller */

/* Paths of PEM files, or NULL. */
struct tls_files {
	const char *cert;
	const char *key;	/* NULL: it is in cert */
	const char *ca;		/* NULL: any client; the system's authorities */
};

struct tls;

const char	*tls_last_error(void);

/* Use these files for new connections.  After a failure the last ones stay. */
int	tls_load_certificates(const struct tls_files *files, bool server);
/* When the first certificate of our own chain ends, in seconds since 1970. */
int64_t	tls_get_expiry(void);

struct tls	*tls_accept_client(void);		/* both after tls_load_certificates() */
struct tls	*tls_connect_host(const char *host);	/* a name or an IP address */
struct tls	*tls_accept_peer(const struct keys *k);	/* k must outlive it */
struct tls	*tls_connect_peer(const struct peer_key *key);
void	tls_close(struct tls *t);			/* NULL is allowed */

/*
 * Take bytes from the socket; a caller begins with none.  Appends all that they
 * decrypt to, to plain.  Appends what must be sent to wire, even after a failure.
 * 1: more may come; 0: the other side has said goodbye.
 */
int	tls_receive(struct tls *t, const void *data, size_t len, struct buf *plain,
	    struct buf *wire);

/*
 * Apply the last tls_load_certificates() to an accepted client.  Returns false if its
 * authority is gone.  An unfinished handshake goes on with the new authorities.
 */
bool	tls_recheck_client(struct tls *t);

bool	tls_is_ready(const struct tls *t);		/* has the handshake succeeded? */
const char	*tls_get_key_name(const struct tls *t);	/* "": none yet */

/* Once it is ready. */
int	tls_send(struct tls *t, const void *data, size_t len, struct buf *wire);
void	tls_send_close_notify(struct tls *t, struct buf *wire);

#endif /* LIB_RAFT_TLS_H */
