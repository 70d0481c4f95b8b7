/* dial: connect to the servers of an address, with the user's login. */

#include "libnats.h"

#include <sys/socket.h>

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "connection.h"
#include "lib/queue/ops.h"

#define LIBNATS_3_9	0x030900
#define CONNECT_MS	2000
/* The pause between two attempts, and also its greatest jitter. */
#define RECONNECT_MS	50
#define PING_MS		5000		/* Two missed pongs end a connection. */
#define SIGNED_LOGIN_TRIES	4

/* Take the credentials from the same environment variables as nats(1). */
static natsStatus
set_login(natsOptions *opts, const char *nkey)
{
	const char *creds = getenv_nonempty("NATS_CREDS");
	const char *user = getenv_nonempty("NATS_USER");
	const char *password = getenv("NATS_PASSWORD");
	const char *ca = getenv_nonempty("NATS_CA");
	const char *cert = getenv_nonempty("NATS_CERT");
	const char *key = getenv_nonempty("NATS_KEY");
	const char *token = user != NULL ? user : getenv_nonempty("NATS_TOKEN");
	natsStatus status = NATS_OK;

	if (creds != NULL)
		status = nats.natsOptions_SetUserCredentialsFromFiles(opts,
		    creds, NULL);
	else if (*nkey != '\0')
		status = nats.natsOptions_SetNKeyFromSeed(opts, nkey,
		    getenv_nonempty("NATS_NKEY"));
	if (status == NATS_OK && user != NULL && password != NULL)
		status = nats.natsOptions_SetUserInfo(opts, user, password);
	else if (status == NATS_OK && token != NULL)
		status = nats.natsOptions_SetToken(opts, token);
	if (status == NATS_OK && ca != NULL)
		status = nats.natsOptions_LoadCATrustedCertificates(opts, ca);
	if (status == NATS_OK && cert != NULL)
		status = nats.natsOptions_LoadCertificatesChain(opts, cert,
		    key == NULL ? cert : key);
	return status;
}

/* Give a server's URL the scheme and login of the first, if it has none. */
static int
inherit_scheme_and_login(const char *first, const char *server, char **url)
{
	const char *host = strstr(first, "://") + strlen("://");
	const char *at = strrchr(host, '@');

	if (strstr(server, "://") != NULL)
		host = first;
	else if (at != NULL && strchr(server, '@') == NULL)
		host = at + 1;
	return asprintf(url, "%.*s%s", (int)(host - first), first, server);
}

/* From 3.9 on, libnats decodes the login itself, so write each % as %25. */
static natsStatus
escape_percent_signs(char **url)
{
	const char *at = strrchr(*url, '@'), *p;
	char *copy, *end;

	if (at == NULL || nats.nats_GetVersionNumber() < LIBNATS_3_9)
		return NATS_OK;
	if ((copy = end = malloc(3 * strlen(*url) + 1)) == NULL)
		return NATS_NO_MEMORY;
	for (p = *url; (*end++ = *p) != '\0'; p++)
		if (*p == '%' && p < at)
			end = stpcpy(end, "25");
	free(*url);
	*url = copy;
	return NATS_OK;
}

/*
 * libnats 3.4 leaves out a signature that begins with a zero byte, so the
 * server refuses one correct login in 256.  Each try signs another nonce.
 */
static natsStatus
connect_with_auth_retries(natsConnection **handle, natsOptions *opts)
{
	bool signs = getenv_nonempty("NATS_CREDS") != NULL ||
	    getenv_nonempty("NATS_NKEY") != NULL;
	int tries_left = signs ? SIGNED_LOGIN_TRIES : 1;
	natsStatus status;

	do {
		libnats_began_tls = false;
		status = nats.natsConnection_Connect(handle, opts);
	} while (status == NATS_CONNECTION_AUTH_FAILED && --tries_left > 0);
	return status;
}

static natsStatus
make_url(const char *first, const char *server, bool decode, char **url)
{
	if (inherit_scheme_and_login(first, server, url) == -1) {
		*url = NULL;
		return NATS_NO_MEMORY;
	}
	if (decode)
		login_decode_escapes(*url);
	return escape_percent_signs(url);
}

static natsStatus
set_tls(natsOptions *opts, const struct libnats_target *target)
{
	natsStatus status;

	if (!target->needs_tls && strcasestr(target->servers, "tls://") == NULL)
		return NATS_OK;
	status = nats.natsOptions_SetSecure(opts, true);
	if (status == NATS_OK && target->tls_name != NULL)
		status = nats.natsOptions_SetExpectedHostname(opts,
		    target->tls_name);
	return status;
}

static natsStatus
connect_to_any_server(natsConnection **handle, natsOptions *opts,
    const struct libnats_target *target)
{
	bool decode = target->login == LOGIN_ESCAPED;
	const char *preferred = target->preferred;
	char *copy = strdup(target->servers), *rest = copy, *server;
	char *urls[LIBNATS_SERVERS_MAX];
	natsStatus status = NATS_OK;
	int cnt = 0;

	if (copy == NULL)
		return NATS_NO_MEMORY;
	server = strsep(&rest, ",");	/* Now copy is the first server. */
	if (preferred != NULL) {
		(void)nats.natsOptions_SetNoRandomize(opts, true);
		status = make_url(copy, preferred, decode, &urls[cnt++]);
	}
	while (status == NATS_OK && server != NULL &&
	    cnt < LIBNATS_SERVERS_MAX) {
		server += strspn(server, " ");
		if (*server != '\0' &&
		    (preferred == NULL || strcmp(server, preferred) != 0))
			status = make_url(copy, server, decode, &urls[cnt++]);
		server = strsep(&rest, ",");
	}
	if (status == NATS_OK)
		status = nats.natsOptions_SetServers(opts,
		    (const char **)(uintptr_t)urls, cnt);
	while (cnt > 0)
		free(urls[--cnt]);
	free(copy);
	return status == NATS_OK ?
	    connect_with_auth_retries(handle, opts) : status;
}

/* A password is tried as it is written, then with %XX decoded. */
static natsStatus
connect_literal_then_unescaped(natsConnection **handle, natsOptions *opts,
    struct libnats_target *target)
{
	natsStatus status;

	target->login = LOGIN_LITERAL;
	status = connect_to_any_server(handle, opts, target);
	if (status == NATS_OK || strchr(target->servers, '%') == NULL)
		return status;
	target->login = LOGIN_ESCAPED;
	return connect_to_any_server(handle, opts, target);
}

/* Set errno and the error text, without the "(file.c:123): " of libnats. */
static int
report_connect_error(natsStatus status)
{
	static const char *const files[] = { "NATS_CA", "NATS_CERT",
	    "NATS_KEY" };
	const char *text = nats.nats_GetLastError(NULL), *p;
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	/* libnats does not report that it got no socket, so we test that. */
	if (fd == -1)
		return -1;
	(void)close(fd);
	if (libnats_status_to_errno(status) == ENOMEM)
		return fail_with_errno(ENOMEM);
	/* libnats does not report why it cannot open a certificate or key. */
	for (size_t i = 0; status == NATS_SSL_ERROR && i < 3; i++)
		if ((p = getenv_nonempty(files[i])) != NULL &&
		    access(p, R_OK) == -1)
			return queue_fail(ECONNREFUSED, "%s: %s: %s", files[i],
			    p, strerror(errno));
	if (status == NATS_NO_SERVER || status == NATS_TIMEOUT ||
	    text == NULL || *text == '\0' ||
	    libnats_status_to_errno(status) == ENOTCONN)
		return queue_fail(ECONNREFUSED, "no server answers");
	p = *text == '(' ? strstr(text, "): ") : NULL;
	return queue_fail(libnats_status_to_errno(status), "%s",
	    p == NULL ? text : p + 3);
}

int
libnats_configure_and_connect(natsConnection **handle,
    struct libnats_target *target)
{
	const char *seed = getenv_nonempty("NATS_NKEY");
	char nkey[LOGIN_NKEY_LEN + 1] = "";
	natsOptions *opts = NULL;
	natsStatus status;
	int rc;

	if (seed != NULL && getenv_nonempty("NATS_CREDS") == NULL &&
	    getenv_nonempty("NATS_USER") == NULL &&
	    login_read_public_key(nats.handle, seed, nkey) == -1)
		return -1;
	status = nats.natsOptions_Create(&opts);
	if (status == NATS_OK)
		status = nats.natsOptions_SetName(opts, getprogname());
	if (status == NATS_OK)
		status = set_login(opts, nkey);
	if (status == NATS_OK)
		status = set_tls(opts, target);
	if (status == NATS_OK) {
		/* These setters fail only on invalid arguments. */
		(void)nats.natsOptions_SetTimeout(opts, CONNECT_MS);
		(void)nats.natsOptions_SetPingInterval(opts, PING_MS);
		(void)nats.natsOptions_SetMaxReconnect(opts, INT_MAX);
		(void)nats.natsOptions_SetReconnectWait(opts, RECONNECT_MS);
		(void)nats.natsOptions_SetReconnectJitter(opts, RECONNECT_MS,
		    RECONNECT_MS);
		(void)nats.natsOptions_SetReconnectedCB(opts,
		    target->on_reconnect, target->arg);
		(void)nats.natsOptions_SetErrorHandler(opts, target->on_error,
		    target->arg);
		/*
		 * Buffer nothing while reconnecting: request_retry.c sends it
		 * again.
		 */
		(void)nats.natsOptions_SetReconnectBufSize(opts, 1);
		if (target->login == LOGIN_UNKNOWN)
			status =
			    connect_literal_then_unescaped(handle, opts,
			    target);
		else
			status = connect_to_any_server(handle, opts, target);
	}
	rc = status == NATS_OK ? 0 : report_connect_error(status);
	nats.natsOptions_Destroy(opts);
	return rc;
}

static void
ignore_sigpipe(int sig)
{
	(void)sig;
}

int
libnats_dial(natsConnection **handle, struct libnats_target *target)
{
	struct sigaction pipe_action;
	sigset_t all, saved;
	int rc;

	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &saved);
	(void)sigaction(SIGPIPE, NULL, &pipe_action);
	rc = libnats_configure_and_connect(handle, target);
	/*
	 * libnats sets SIGPIPE to SIG_IGN, which commands would inherit.  It
	 * needs that only to write through TLS, where an empty handler works
	 * too.
	 */
	if (pipe_action.sa_handler == SIG_DFL &&
	    strcasestr(target->servers, "tls://") != NULL)
		pipe_action.sa_handler = ignore_sigpipe;
	(void)sigaction(SIGPIPE, &pipe_action, NULL);
	(void)pthread_sigmask(SIG_SETMASK, &saved, NULL);
	return rc;
}
