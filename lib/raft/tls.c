/* tls: OpenSSL between two memory buffers.  No other file calls OpenSSL. */

#include "tls.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define RECORD_LEN	SSL3_RT_MAX_PLAIN_LENGTH
/* Peers stay connected for months, and AES-GCM is good for 2^24 records a key. */
#define REKEY_RECORDS	1024
#define BUSY_USES	256	/* Then a connection keeps its buffers. */
#define PEER_SUITE	"TLS_AES_128_GCM_SHA256"
#define PEER_SUITE_ID	((const unsigned char *)"\x13\x01")

struct tls {
	SSL *ssl;
	bool peer, ready;
	const struct keys *accepted;
	struct peer_key key;
	unsigned int records;
	unsigned int uses;	/* calls that have sent or received */
};

static SSL_CTX *by_key, *by_certificate;
static char error[512];

const char *
tls_last_error(void)
{
	return error;
}

/* why NULL: as OpenSSL says. */
static int
fail(const char *what, const char *why)
{
	unsigned long e = ERR_peek_error();

	if (why == NULL)
		why = ERR_SYSTEM_ERROR(e) ? strerror(ERR_GET_REASON(e)) :
		    ERR_reason_error_string(e);
	(void)snprintf(error, sizeof(error), "%s: %s", what,
	    why != NULL ? why : "out of memory");
	ERR_clear_error();
	return -1;
}

static SSL_CTX *
new_context(int version)
{
	SSL_CTX *ctx = SSL_CTX_new(TLS_method());

	if (ctx == NULL || SSL_CTX_set_min_proto_version(ctx, version) != 1) {
		SSL_CTX_free(ctx);
		return NULL;
	}
	(void)SSL_CTX_set_options(ctx, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION);
	(void)SSL_CTX_clear_options(ctx, SSL_OP_ALLOW_NO_DHE_KEX);
	(void)SSL_CTX_set_num_tickets(ctx, 0);
	(void)SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
	return ctx;
}

static struct tls *
new_end(SSL_CTX *ctx, void (*set_side)(SSL *))
{
	struct tls *t = calloc(1, sizeof(*t));

	if (t != NULL && (t->ssl = SSL_new(ctx)) != NULL) {
		t->peer = ctx == by_key;
		set_side(t->ssl);
		SSL_set_bio(t->ssl, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
		if (SSL_get_rbio(t->ssl) != NULL && SSL_get_wbio(t->ssl) != NULL &&
		    SSL_set_app_data(t->ssl, t) == 1)
			return t;
	}
	(void)fail("TLS", NULL);
	tls_close(t);
	return NULL;
}

void
tls_close(struct tls *t)
{
	if (t != NULL)
		SSL_free(t->ssl);
	freezero(t, sizeof(*t));
}

/* --- certificates -------------------------------------------------------- */

static int
fail_file(const char *path, const char *why)
{
	return fail(path, ERR_SYSTEM_ERROR(ERR_peek_error()) ? NULL : why);
}

static int
read_files(SSL_CTX *ctx, const struct tls_files *f, bool server)
{
	static char no_passphrase[] = "";	/* or OpenSSL asks the terminal */
	const char *key = f->key != NULL ? f->key : f->cert;

	SSL_CTX_set_default_passwd_cb_userdata(ctx, no_passphrase);
	if (f->cert != NULL && SSL_CTX_use_certificate_chain_file(ctx, f->cert) != 1)
		return fail_file(f->cert, ERR_GET_LIB(ERR_peek_error()) == ERR_LIB_SSL ?
		    NULL : "not a certificate in PEM format");
	if (key != NULL && (SSL_CTX_use_PrivateKey_file(ctx, key,
	    SSL_FILETYPE_PEM) != 1 || SSL_CTX_check_private_key(ctx) != 1))
		return fail_file(key, "not the private key of the certificate, in PEM "
		    "format and without a passphrase");
	if (f->ca != NULL && SSL_CTX_load_verify_file(ctx, f->ca) != 1)
		return fail_file(f->ca, "not a certificate in PEM format");
	/* An authority in the file is trusted even if it is not a root. */
	if (f->ca != NULL)
		(void)X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(ctx),
		    X509_V_FLAG_PARTIAL_CHAIN);
	if (f->ca == NULL && !server && SSL_CTX_set_default_verify_paths(ctx) != 1)
		return fail("TLS", NULL);
	if (f->ca != NULL || !server)
		SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER |
		    SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
	return 0;
}

int
tls_load_certificates(const struct tls_files *files, bool server)
{
	SSL_CTX *ctx = new_context(TLS1_2_VERSION);

	if (ctx == NULL)
		return fail("TLS", NULL);
	if (read_files(ctx, files, server) == -1) {
		SSL_CTX_free(ctx);
		return -1;
	}
	ERR_clear_error();
	SSL_CTX_free(by_certificate);	/* its connections keep it alive */
	by_certificate = ctx;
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
	int64_t first = read_expiry(SSL_CTX_get0_certificate(by_certificate));
	STACK_OF(X509) *chain = NULL;

	(void)SSL_CTX_get0_chain_certs(by_certificate, &chain);
	for (int i = 0; i < sk_X509_num(chain); i++) {
		int64_t expiry = read_expiry(sk_X509_value(chain, i));

		if (expiry < first)
			first = expiry;
	}
	return first;
}

struct tls *
tls_accept_client(void)
{
	return new_end(by_certificate, SSL_set_accept_state);
}

static bool
store_has_one_of(X509_STORE *store, STACK_OF(X509) *chain)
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

/* Checking the signatures of all clients again could cost an election. */
bool
tls_recheck_client(struct tls *t)
{
	X509_STORE *store = SSL_CTX_get_cert_store(by_certificate);
	STACK_OF(X509) *chain = SSL_get0_verified_chain(t->ssl);

	if (chain == NULL)
		return SSL_set1_verify_cert_store(t->ssl, store) == 1;
	return store_has_one_of(store, chain);
}

struct tls *
tls_connect_host(const char *host)
{
	struct tls *t = new_end(by_certificate, SSL_set_connect_state);
	char name[TLSEXT_MAXLEN_host_name + 1];

	if (t == NULL || X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(t->ssl), host) == 1)
		return t;
	(void)strlcpy(name, host, sizeof(name));
	SSL_set_hostflags(t->ssl, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
	if (SSL_set1_host(t->ssl, name) == 1 &&
	    SSL_set_tlsext_host_name(t->ssl, name) == 1)
		return t;
	(void)fail(host, NULL);
	tls_close(t);
	return NULL;
}

/* --- pre-shared keys ----------------------------------------------------- */

static int
key_session(SSL *ssl, const struct peer_key *key, SSL_SESSION **session)
{
	SSL_SESSION *s = SSL_SESSION_new();

	if (s == NULL ||
	    SSL_SESSION_set1_master_key(s, key->secret, sizeof(key->secret)) != 1 ||
	    SSL_SESSION_set_cipher(s, SSL_CIPHER_find(ssl, PEER_SUITE_ID)) != 1 ||
	    SSL_SESSION_set_protocol_version(s, TLS1_3_VERSION) != 1) {
		SSL_SESSION_free(s);
		return 0;
	}
	*session = s;
	return 1;
}

static int
offer_key(SSL *ssl, const EVP_MD *md, const unsigned char **id, size_t *len,
    SSL_SESSION **session)
{
	const struct tls *t = SSL_get_app_data(ssl);

	(void)md;		/* there is one suite */
	*id = (const unsigned char *)t->key.name;
	*len = strlen(t->key.name);
	return key_session(ssl, &t->key, session);
}

/* The name "plain" is too short to be found: that entry has no secret. */
static int
find_key(SSL *ssl, const unsigned char *id, size_t len, SSL_SESSION **session)
{
	struct tls *t = SSL_get_app_data(ssl);
	char name[KEYS_NAME_SIZE] = "";
	const struct peer_key *key;

	*session = NULL;
	if (len != sizeof(name) - 1 || memchr(id, '\0', len) != NULL)
		return 1;
	memcpy(name, id, len);
	if ((key = keys_find(t->accepted, name)) == NULL)
		return 1;
	t->key = *key;
	return key_session(ssl, key, session);
}

static SSL_CTX *
key_context(void)
{
	if (by_key == NULL && (by_key = new_context(TLS1_3_VERSION)) != NULL) {
		(void)SSL_CTX_set_ciphersuites(by_key, PEER_SUITE);
		/* Most connections between nodes are idle. */
		(void)SSL_CTX_set_mode(by_key, SSL_MODE_RELEASE_BUFFERS);
		SSL_CTX_set_psk_use_session_callback(by_key, offer_key);
		SSL_CTX_set_psk_find_session_callback(by_key, find_key);
	}
	return by_key;
}

struct tls *
tls_accept_peer(const struct keys *k)
{
	struct tls *t = new_end(key_context(), SSL_set_accept_state);

	if (t != NULL)
		t->accepted = k;
	return t;
}

struct tls *
tls_connect_peer(const struct peer_key *key)
{
	struct tls *t = new_end(key_context(), SSL_set_connect_state);

	if (t != NULL)
		t->key = *key;
	return t;
}

const char *
tls_get_key_name(const struct tls *t)
{
	return t->key.name;
}

/* --- bytes --------------------------------------------------------------- */

/* What an SSL call that has returned rc <= 0 means for tls_receive(). */
static int
outcome(const struct tls *t, int rc)
{
	int kind = SSL_get_error(t->ssl, rc), reason = ERR_GET_REASON(ERR_peek_error());

	if (kind == SSL_ERROR_WANT_READ || kind == SSL_ERROR_ZERO_RETURN)
		return kind == SSL_ERROR_WANT_READ;
	if (reason == SSL_R_CERTIFICATE_VERIFY_FAILED)
		return fail("bad certificate", X509_verify_cert_error_string(
		    SSL_get_verify_result(t->ssl)));
	if (reason == SSL_R_WRONG_VERSION_NUMBER && !t->ready)
		return fail("TLS", "the other side does not use it");
	if (t->peer && !t->ready)
		return fail("wrong key", t->accepted != NULL ? "the caller has none of "
		    "this node's peer-keys" : "the other side does not accept the "
		    "first of our peer-keys");
	return fail("TLS", NULL);
}

static int
decrypt(struct tls *t, struct buf *plain)
{
	int rc;

	if (!t->ready && (rc = SSL_do_handshake(t->ssl)) != 1)
		return outcome(t, rc);
	/* A listener can ignore the key, and show any certificate instead. */
	if (t->peer && SSL_session_reused(t->ssl) != 1)
		return fail("wrong key", "the other side has only a certificate");
	t->ready = true;
	while (BIO_ctrl_pending(SSL_get_rbio(t->ssl)) > 0) {
		if (buf_reserve(plain, RECORD_LEN) == -1)
			return fail("TLS", NULL);
		if ((rc = SSL_read(t->ssl, plain->data + plain->len, RECORD_LEN)) <= 0)
			return outcome(t, rc);
		plain->len += (size_t)rc;
	}
	return 1;
}

static int
collect(const struct tls *t, struct buf *wire)
{
	BIO *out = SSL_get_wbio(t->ssl);
	size_t len = BIO_ctrl_pending(out);

	if (len > 0 && (buf_reserve(wire, len) == -1 ||
	    BIO_read(out, wire->data + wire->len, (int)len) != (int)len))
		return fail("TLS", NULL);
	wire->len += len;
	return 0;
}

/* Freeing the buffers after each record would slow every put. */
static void
keep_buffers_if_busy(struct tls *t)
{
	t->uses++;
	if (t->uses == BUSY_USES)
		(void)SSL_clear_mode(t->ssl, SSL_MODE_RELEASE_BUFFERS);
}

int
tls_receive(struct tls *t, const void *data, size_t len, struct buf *plain,
    struct buf *wire)
{
	int rc;

	if (len > 0 && BIO_write(SSL_get_rbio(t->ssl), data, (int)len) != (int)len)
		return fail("TLS", NULL);
	keep_buffers_if_busy(t);
	rc = decrypt(t, plain);
	return collect(t, wire) == -1 ? -1 : rc;
}

bool
tls_is_ready(const struct tls *t)
{
	return t->ready;
}

int
tls_send(struct tls *t, const void *data, size_t len, struct buf *wire)
{
	keep_buffers_if_busy(t);
	for (size_t at = 0; at < len; at += RECORD_LEN) {
		int part = len - at < RECORD_LEN ? (int)(len - at) : RECORD_LEN;

		if (t->peer && ++t->records % REKEY_RECORDS == 0 &&
		    SSL_key_update(t->ssl, SSL_KEY_UPDATE_NOT_REQUESTED) != 1)
			return fail("TLS", NULL);
		if (SSL_write(t->ssl, (const char *)data + at, part) != part ||
		    collect(t, wire) == -1)
			return fail("TLS", NULL);
	}
	return 0;
}

void
tls_send_close_notify(struct tls *t, struct buf *wire)
{
	if (SSL_shutdown(t->ssl) < 0)
		ERR_clear_error();
	(void)collect(t, wire);
}
