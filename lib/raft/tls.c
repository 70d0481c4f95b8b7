/* tls: run OpenSSL on memory buffers.  No other file calls OpenSSL. */

#include "tls.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define RECORD_LEN	SSL3_RT_MAX_PLAIN_LENGTH
/*
 * Peers stay connected for months, and an AES-GCM key is safe for only 2^24
 * records, so the key is updated regularly.
 */
#define REKEY_RECORDS	1024
/* After this many sends and receives, a connection keeps its buffers. */
#define BUSY_USES	256
#define PEER_SUITE	"TLS_AES_128_GCM_SHA256"
#define PEER_SUITE_ID	((const unsigned char *)"\x13\x01")

struct tls {
	SSL *ssl;
	bool is_peer, is_ready;
	const struct keys *accepted_keys;
	struct peer_key key;
	unsigned int records_sent;
	unsigned int uses;	/* The number of sends and receives. */
};

static SSL_CTX *peer_context, *certificate_context;
static char last_error[512];

const char *
tls_last_error(void)
{
	return last_error;
}

/*
 * Store the error message, and return -1.  If why is NULL, use OpenSSL's
 * reason.
 */
static int
set_error(const char *what, const char *why)
{
	unsigned long code = ERR_peek_error();

	if (why == NULL)
		why = ERR_SYSTEM_ERROR(code) ? strerror(ERR_GET_REASON(code)) :
		    ERR_reason_error_string(code);
	(void)snprintf(last_error, sizeof(last_error), "%s: %s", what,
	    why != NULL ? why : "out of memory");
	ERR_clear_error();
	return -1;
}

static SSL_CTX *
create_context(int min_version)
{
	SSL_CTX *ctx = SSL_CTX_new(TLS_method());

	if (ctx == NULL ||
	    SSL_CTX_set_min_proto_version(ctx, min_version) != 1) {
		SSL_CTX_free(ctx);
		return NULL;
	}
	(void)SSL_CTX_set_options(ctx,
	    SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION);
	(void)SSL_CTX_clear_options(ctx, SSL_OP_ALLOW_NO_DHE_KEX);
	(void)SSL_CTX_set_num_tickets(ctx, 0);
	(void)SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
	return ctx;
}

static struct tls *
create_connection(SSL_CTX *ctx, void (*set_side)(SSL *))
{
	struct tls *tls = calloc(1, sizeof(*tls));

	if (tls != NULL && (tls->ssl = SSL_new(ctx)) != NULL) {
		tls->is_peer = ctx == peer_context;
		set_side(tls->ssl);
		SSL_set_bio(tls->ssl, BIO_new(BIO_s_mem()),
		    BIO_new(BIO_s_mem()));
		if (SSL_get_rbio(tls->ssl) != NULL &&
		    SSL_get_wbio(tls->ssl) != NULL &&
		    SSL_set_app_data(tls->ssl, tls) == 1)
			return tls;
	}
	(void)set_error("TLS", NULL);
	tls_close(tls);
	return NULL;
}

void
tls_close(struct tls *tls)
{
	if (tls != NULL)
		SSL_free(tls->ssl);
	freezero(tls, sizeof(*tls));
}

/* --- certificates -------------------------------------------------------- */

/*
 * Report a file's system error if there is one, and otherwise the given reason.
 */
static int
set_file_error(const char *path, const char *why)
{
	return set_error(path, ERR_SYSTEM_ERROR(ERR_peek_error()) ? NULL : why);
}

static int
load_pem_files(SSL_CTX *ctx, const struct tls_files *files, bool server)
{
	/*
	 * Without a passphrase, OpenSSL would prompt for one at the terminal.
	 */
	static char no_passphrase[] = "";
	const char *key = files->key != NULL ? files->key : files->cert;

	SSL_CTX_set_default_passwd_cb_userdata(ctx, no_passphrase);
	if (files->cert != NULL &&
	    SSL_CTX_use_certificate_chain_file(ctx, files->cert) != 1)
		return set_file_error(files->cert,
		    ERR_GET_LIB(ERR_peek_error()) == ERR_LIB_SSL ? NULL :
		    "not a certificate in PEM format");
	if (key != NULL &&
	    (SSL_CTX_use_PrivateKey_file(ctx, key, SSL_FILETYPE_PEM) != 1 ||
	    SSL_CTX_check_private_key(ctx) != 1))
		return set_file_error(key, "not the private key of the "
		    "certificate, in PEM format and without a passphrase");
	if (files->ca != NULL && SSL_CTX_load_verify_file(ctx, files->ca) != 1)
		return set_file_error(files->ca,
		    "not a certificate in PEM format");
	/* An authority in the file is trusted even if it is not a root. */
	if (files->ca != NULL)
		(void)X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(ctx),
		    X509_V_FLAG_PARTIAL_CHAIN);
	if (files->ca == NULL && !server &&
	    SSL_CTX_set_default_verify_paths(ctx) != 1)
		return set_error("TLS", NULL);
	if (files->ca != NULL || !server)
		SSL_CTX_set_verify(ctx,
		    SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
	return 0;
}

int
tls_load_certificates(const struct tls_files *files, bool server)
{
	SSL_CTX *ctx = create_context(TLS1_2_VERSION);

	if (ctx == NULL)
		return set_error("TLS", NULL);
	if (load_pem_files(ctx, files, server) == -1) {
		SSL_CTX_free(ctx);
		return -1;
	}
	ERR_clear_error();
	/* Open connections hold their own references to the old context. */
	SSL_CTX_free(certificate_context);
	certificate_context = ctx;
	return 0;
}

static int64_t
read_expiry(const X509 *certificate)
{
	struct tm end;

	if (ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end) != 1)
		return 0;
	return timegm(&end);
}

int64_t
tls_get_expiry(void)
{
	int64_t earliest =
	    read_expiry(SSL_CTX_get0_certificate(certificate_context));
	STACK_OF(X509) *chain = NULL;

	(void)SSL_CTX_get0_chain_certs(certificate_context, &chain);
	for (int i = 0; i < sk_X509_num(chain); i++) {
		int64_t expiry = read_expiry(sk_X509_value(chain, i));

		if (expiry < earliest)
			earliest = expiry;
	}
	return earliest;
}

struct tls *
tls_accept_client(void)
{
	return create_connection(certificate_context, SSL_set_accept_state);
}

static bool
is_any_certificate_trusted(X509_STORE *store, STACK_OF(X509) *chain)
{
	STACK_OF(X509) *trusted = X509_STORE_get1_all_certs(store);
	bool found = false;

	for (int i = 0; i < sk_X509_num(trusted); i++)
		for (int j = 0; j < sk_X509_num(chain); j++)
			if (X509_cmp(sk_X509_value(trusted, i),
			    sk_X509_value(chain, j)) == 0)
				found = true;
	sk_X509_pop_free(trusted, X509_free);
	return found;
}

/*
 * Only compare certificates.  Verifying the signatures of all clients again
 * could stall the node long enough to cause an election.
 */
bool
tls_recheck_client(struct tls *tls)
{
	X509_STORE *store = SSL_CTX_get_cert_store(certificate_context);
	STACK_OF(X509) *chain = SSL_get0_verified_chain(tls->ssl);

	if (chain == NULL)
		return SSL_set1_verify_cert_store(tls->ssl, store) == 1;
	return is_any_certificate_trusted(store, chain);
}

struct tls *
tls_connect_host(const char *host)
{
	struct tls *tls =
	    create_connection(certificate_context, SSL_set_connect_state);
	char name[TLSEXT_MAXLEN_host_name + 1];

	if (tls == NULL ||
	    X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(tls->ssl), host) == 1)
		return tls;
	(void)strlcpy(name, host, sizeof(name));
	SSL_set_hostflags(tls->ssl, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
	if (SSL_set1_host(tls->ssl, name) == 1 &&
	    SSL_set_tlsext_host_name(tls->ssl, name) == 1)
		return tls;
	(void)set_error(host, NULL);
	tls_close(tls);
	return NULL;
}

/* --- pre-shared keys ----------------------------------------------------- */

/* Return 1 on success and 0 on failure, as OpenSSL's callbacks do. */
static int
create_psk_session(SSL *ssl, const struct peer_key *key, SSL_SESSION **session)
{
	SSL_SESSION *created = SSL_SESSION_new();

	if (created == NULL ||
	    SSL_SESSION_set1_master_key(created, key->secret,
	    sizeof(key->secret)) != 1 ||
	    SSL_SESSION_set_cipher(created,
	    SSL_CIPHER_find(ssl, PEER_SUITE_ID)) != 1 ||
	    SSL_SESSION_set_protocol_version(created, TLS1_3_VERSION) != 1) {
		SSL_SESSION_free(created);
		return 0;
	}
	*session = created;
	return 1;
}

/* OpenSSL calls this on the connecting side, to get the pre-shared key. */
static int
offer_psk(SSL *ssl, const EVP_MD *md, const unsigned char **id, size_t *len,
    SSL_SESSION **session)
{
	const struct tls *tls = SSL_get_app_data(ssl);

	(void)md;		/* Peers use only one cipher suite. */
	*id = (const unsigned char *)tls->key.name;
	*len = strlen(tls->key.name);
	return create_psk_session(ssl, &tls->key, session);
}

/*
 * OpenSSL calls this on the accepting side, to look up the offered key.  The
 * length check excludes the entry "plain", which has no secret.
 */
static int
find_offered_psk(SSL *ssl, const unsigned char *id, size_t len,
    SSL_SESSION **session)
{
	struct tls *tls = SSL_get_app_data(ssl);
	char name[KEYS_NAME_SIZE] = "";
	const struct peer_key *key;

	*session = NULL;
	if (len != sizeof(name) - 1 || memchr(id, '\0', len) != NULL)
		return 1;
	memcpy(name, id, len);
	if ((key = keys_find(tls->accepted_keys, name)) == NULL)
		return 1;
	tls->key = *key;
	return create_psk_session(ssl, key, session);
}

static SSL_CTX *
get_peer_context(void)
{
	if (peer_context == NULL &&
	    (peer_context = create_context(TLS1_3_VERSION)) != NULL) {
		(void)SSL_CTX_set_ciphersuites(peer_context, PEER_SUITE);
		/* Most peer connections are idle, and need no buffers. */
		(void)SSL_CTX_set_mode(peer_context, SSL_MODE_RELEASE_BUFFERS);
		SSL_CTX_set_psk_use_session_callback(peer_context, offer_psk);
		SSL_CTX_set_psk_find_session_callback(peer_context,
		    find_offered_psk);
	}
	return peer_context;
}

struct tls *
tls_accept_peer(const struct keys *keys)
{
	struct tls *tls =
	    create_connection(get_peer_context(), SSL_set_accept_state);

	if (tls != NULL)
		tls->accepted_keys = keys;
	return tls;
}

struct tls *
tls_connect_peer(const struct peer_key *key)
{
	struct tls *tls =
	    create_connection(get_peer_context(), SSL_set_connect_state);

	if (tls != NULL)
		tls->key = *key;
	return tls;
}

const char *
tls_get_key_name(const struct tls *tls)
{
	return tls->key.name;
}

/* --- bytes --------------------------------------------------------------- */

/*
 * Return 1 if OpenSSL only needs more input, 0 if the other side has closed the
 * session, and -1 for a real error.
 */
static int
interpret_ssl_error(const struct tls *tls, int rc)
{
	int kind = SSL_get_error(tls->ssl, rc),
	    reason = ERR_GET_REASON(ERR_peek_error());

	if (kind == SSL_ERROR_WANT_READ || kind == SSL_ERROR_ZERO_RETURN)
		return kind == SSL_ERROR_WANT_READ;
	if (reason == SSL_R_CERTIFICATE_VERIFY_FAILED)
		return set_error("bad certificate",
		    X509_verify_cert_error_string(
		    SSL_get_verify_result(tls->ssl)));
	if (reason == SSL_R_WRONG_VERSION_NUMBER && !tls->is_ready)
		return set_error("TLS", "the other side does not use it");
	if (tls->is_peer && !tls->is_ready)
		return set_error("wrong key", tls->accepted_keys != NULL ?
		    "the caller has none of this node's peer-keys" : "the "
		    "other side does not accept the first of our peer-keys");
	return set_error("TLS", NULL);
}

static int
decrypt_input(struct tls *tls, struct buf *plain)
{
	int rc;

	if (!tls->is_ready && (rc = SSL_do_handshake(tls->ssl)) != 1)
		return interpret_ssl_error(tls, rc);
	/*
	 * An impostor could ignore the key, and present any certificate
	 * instead.
	 */
	if (tls->is_peer && SSL_session_reused(tls->ssl) != 1)
		return set_error("wrong key",
		    "the other side has only a certificate");
	tls->is_ready = true;
	while (BIO_ctrl_pending(SSL_get_rbio(tls->ssl)) > 0) {
		if (buf_reserve(plain, RECORD_LEN) == -1)
			return set_error("TLS", NULL);
		if ((rc = SSL_read(tls->ssl, plain->data + plain->len,
		    RECORD_LEN)) <= 0)
			return interpret_ssl_error(tls, rc);
		plain->len += (size_t)rc;
	}
	return 1;
}

static int
collect_output(const struct tls *tls, struct buf *wire)
{
	BIO *out = SSL_get_wbio(tls->ssl);
	size_t len = BIO_ctrl_pending(out);

	if (len > 0 && (buf_reserve(wire, len) == -1 ||
	    BIO_read(out, wire->data + wire->len, (int)len) != (int)len))
		return set_error("TLS", NULL);
	wire->len += len;
	return 0;
}

/* Freeing OpenSSL's buffers after each record would slow down every write. */
static void
keep_buffers_if_busy(struct tls *tls)
{
	tls->uses++;
	if (tls->uses == BUSY_USES)
		(void)SSL_clear_mode(tls->ssl, SSL_MODE_RELEASE_BUFFERS);
}

int
tls_receive(struct tls *tls, const void *data, size_t len, struct buf *plain,
    struct buf *wire)
{
	int rc;

	if (len > 0 &&
	    BIO_write(SSL_get_rbio(tls->ssl), data, (int)len) != (int)len)
		return set_error("TLS", NULL);
	keep_buffers_if_busy(tls);
	rc = decrypt_input(tls, plain);
	return collect_output(tls, wire) == -1 ? -1 : rc;
}

bool
tls_is_ready(const struct tls *tls)
{
	return tls->is_ready;
}

int
tls_send(struct tls *tls, const void *data, size_t len, struct buf *wire)
{
	keep_buffers_if_busy(tls);
	for (size_t offset = 0; offset < len; offset += RECORD_LEN) {
		int part_len = len - offset < RECORD_LEN ? (int)(len - offset) :
		    RECORD_LEN;

		if (tls->is_peer && ++tls->records_sent % REKEY_RECORDS == 0 &&
		    SSL_key_update(tls->ssl, SSL_KEY_UPDATE_NOT_REQUESTED) != 1)
			return set_error("TLS", NULL);
		if (SSL_write(tls->ssl, (const char *)data + offset,
		    part_len) != part_len || collect_output(tls, wire) == -1)
			return set_error("TLS", NULL);
	}
	return 0;
}

void
tls_send_close_notify(struct tls *tls, struct buf *wire)
{
	if (SSL_shutdown(tls->ssl) < 0)
		ERR_clear_error();
	(void)collect_output(tls, wire);
}
