/*
 * tls: encrypt and decrypt one end of a TLS connection in memory; the caller
 * does all I/O.  Peer ports use a pre-shared key, and client ports use
 * certificates.
 *
 * Source:  RFC 8446; SSL_CTX_set_psk_find_session_callback(3); raft-wire(5).
 * Errors:  Functions return NULL or -1, and tls_last_error() has the cause
 *          until the next failure.
 * Threads: Only one thread may use this module.
 */
#ifndef LIB_RAFT_TLS_H
#define LIB_RAFT_TLS_H

#include "peer_keys.h"
#include "lib/base/buf.h"

#define TLS_FIRST_BYTE	0x16	/* Every TLS handshake begins with this byte. */

/* Paths of PEM files, or NULL. */
struct tls_files {
	const char *cert;
	/* If this is NULL, the key is in the cert file. */
	const char *key;
	/*
	 * Without a ca file, a server accepts any client, and a client trusts
	 * the system's authorities.
	 */
	const char *ca;
};

struct tls;

const char	*tls_last_error(void);

/* Use these files for new connections.  A failure keeps the previous ones. */
int	tls_load_certificates(const struct tls_files *files, bool server);

/*
 * Return the earliest expiry in our certificate chain, in seconds since 1970.
 */
int64_t	tls_get_expiry(void);

/*
 * Create the server's or the client's end of a connection with certificates,
 * which must be loaded first.  host is a name or an IP address.
 */
struct tls	*tls_accept_client(void);
struct tls	*tls_connect_host(const char *host);

/* Create one end of a connection between nodes.  keys must outlive it. */
struct tls	*tls_accept_peer(const struct keys *keys);
struct tls	*tls_connect_peer(const struct peer_key *key);

/* Free the connection, which may be NULL. */
void	tls_close(struct tls *tls);

/*
 * Process bytes from the socket; the connecting side starts the handshake by
 * passing none.  Append the decrypted data to plain.  Append outgoing bytes to
 * wire; the caller must send them even after a failure.  Return 1 if more may
 * come, and 0 if the other side has closed the session.
 */
int	tls_receive(struct tls *tls, const void *data, size_t len,
    struct buf *plain, struct buf *wire);

/*
 * Check an accepted client against the newly loaded authorities, and return
 * false if it is no longer trusted.  An unfinished handshake continues with the
 * new authorities.
 */
bool	tls_recheck_client(struct tls *tls);

/* Has the handshake succeeded? */
bool	tls_is_ready(const struct tls *tls);

/* Return the name of the pre-shared key in use, or "" if there is none yet. */
const char	*tls_get_key_name(const struct tls *tls);

/* After the handshake, append encrypted data or the closing alert to wire. */
int	tls_send(struct tls *tls, const void *data, size_t len,
    struct buf *wire);
void	tls_send_close_notify(struct tls *tls, struct buf *wire);

#endif /* LIB_RAFT_TLS_H */
