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

#define CONNECT_MS	2000
#define RECONNECT_MS	50		/* between two attempts, and as much */
#define PING_MS		5000		/* a silent server is noticed after two */
#define SIGNED_LOGIN_TRIES	4

/* What nats(1) takes from the environment. */
static natsStatus
set_login(natsOptions *opts, const char *nkey)
{
	const char *creds = line_variable("NATS_CREDS");
	const char *user = line_variable("NATS_USER");
	const char *password = getenv("NATS_PASSWORD");
	const char *ca = line_variable("NATS_CA");
	const char *cert = line_variable("NATS_CERT");
	const char *key = line_variable("NATS_KEY");
	const char *token = user != NULL ? user : line_variable("NATS_TOKEN");
	natsStatus s = NATS_OK;

	if (creds != NULL)
		s = nats.natsOptions_SetUserCredentialsFromFiles(opts, creds,
		    NULL);
	else if (*nkey != '\0')
		s = nats.natsOptions_SetNKeyFromSeed(opts, nkey,
		    line_variable("NATS_NKEY"));
	if (s == NATS_OK && user != NULL && password != NULL)
		s = nats.natsOptions_SetUserInfo(opts, user, password);
	else if (s == NATS_OK && token != NULL)
		s = nats.natsOptions_SetToken(opts, token);
	if (s == NATS_OK && ca != NULL)
		s = nats.natsOptions_LoadCATrustedCertificates(opts, ca);
	if (s == NATS_OK && cert != NULL)
		s = nats.natsOptions_LoadCertificatesChain(opts, cert,
		    key == NULL ? cert : key);
	return s;
}

/* Scheme and login of the first server are those of all that have none. */
static int
spread(const char *first, const char *one, char **url)
{
	const char *host = strstr(first, "://") + strlen("://");
	const char *at = strrchr(host, '@');

	if (strstr(one, "://") != NULL)
		host = first;
	else if (at != NULL && strchr(one, '@') == NULL)
		host = at + 1;
	return asprintf(url, "%.*s%s", (int)(host - first), first, one);
}

/* From 3.9 on the library decodes the login itself, so write each % there as %25. */
static natsStatus
protect_login(char **url)
{
	const char *at = strrchr(*url, '@'), *p;
	char *copy, *end;

	if (at == NULL || nats.nats_GetVersionNumber() < 0x030900)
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
log_in(natsConnection **nc, natsOptions *opts)
{
	bool signs = line_variable("NATS_CREDS") != NULL ||
	    line_variable("NATS_NKEY") != NULL;
	int tries_left = signs ? SIGNED_LOGIN_TRIES : 1;
	natsStatus s;

	do {
		libnats_began_tls = false;
		s = nats.natsConnection_Connect(nc, opts);
	} while (s == NATS_CONNECTION_AUTH_FAILED && --tries_left > 0);
	return s;
}

static natsStatus
make_url(const char *first, const char *one, bool decode, char **url)
{
	if (spread(first, one, url) == -1) {
		*url = NULL;
		return NATS_NO_MEMORY;
	}
	if (decode)
		line_decode_login(*url);
	return protect_login(url);
}

static natsStatus
set_tls(natsOptions *opts, const struct libnats_target *target)
{
	natsStatus s;

	if (!target->needs_tls && strcasestr(target->servers, "tls://") == NULL)
		return NATS_OK;
	s = nats.natsOptions_SetSecure(opts, true);
	if (s == NATS_OK && target->tls_name != NULL)
		s = nats.natsOptions_SetExpectedHostname(opts,
		    target->tls_name);
	return s;
}

static natsStatus
connect_to(natsConnection **nc, natsOptions *opts,
    const struct libnats_target *target)
{
	bool decode = target->login == LOGIN_ESCAPED;
	const char *preferred = target->preferred;
	char *copy = strdup(target->servers), *rest = copy, *one;
	char *urls[LIBNATS_SERVERS_MAX];
	natsStatus s = NATS_OK;
	int cnt = 0;

	if (copy == NULL)
		return NATS_NO_MEMORY;
	one = strsep(&rest, ",");	/* Now copy is the first server. */
	if (preferred != NULL) {
		(void)nats.natsOptions_SetNoRandomize(opts, true);
		s = make_url(copy, preferred, decode, &urls[cnt++]);
	}
	while (s == NATS_OK && one != NULL && cnt < LIBNATS_SERVERS_MAX) {
		one += strspn(one, " ");
		if (*one != '\0' &&
		    (preferred == NULL || strcmp(one, preferred) != 0))
			s = make_url(copy, one, decode, &urls[cnt++]);
		one = strsep(&rest, ",");
	}
	if (s == NATS_OK)
		s = nats.natsOptions_SetServers(opts,
		    (const char **)(uintptr_t)urls, cnt);
	while (cnt > 0)
		free(urls[--cnt]);
	free(copy);
	return s == NATS_OK ? log_in(nc, opts) : s;
}

/* A password is tried as it is written, then with %XX decoded. */
static natsStatus
connect_first(natsConnection **nc, natsOptions *opts,
    struct libnats_target *target)
{
	natsStatus s;

	target->login = LOGIN_LITERAL;
	s = connect_to(nc, opts, target);
	if (s == NATS_OK || strchr(target->servers, '%') == NULL)
		return s;
	target->login = LOGIN_ESCAPED;
	return connect_to(nc, opts, target);
}

/* "(file.c:123): words": the words. */
static int
connect_failed(natsStatus s)
{
	static const char *const files[] = { "NATS_CA", "NATS_CERT", "NATS_KEY" };
	const char *text = nats.nats_GetLastError(NULL), *p;
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	/* The library does not say that it got none. */
	if (fd == -1)
		return -1;
	(void)close(fd);
	if (libnats_errno(s) == ENOMEM)
		return fail_with(ENOMEM);
	/* Nor why it cannot open a file. */
	for (size_t i = 0; s == NATS_SSL_ERROR && i < 3; i++)
		if ((p = line_variable(files[i])) != NULL &&
		    access(p, R_OK) == -1)
			return queue_fail(ECONNREFUSED, "%s: %s: %s", files[i], p,
			    strerror(errno));
	if (s == NATS_NO_SERVER || s == NATS_TIMEOUT || text == NULL ||
	    *text == '\0' || libnats_errno(s) == ENOTCONN)
		return queue_fail(ECONNREFUSED, "no server answers");
	p = *text == '(' ? strstr(text, "): ") : NULL;
	return queue_fail(libnats_errno(s), "%s", p == NULL ? text : p + 3);
}

int
libnats_redial(natsConnection **nc, struct libnats_target *target)
{
	const char *seed = line_variable("NATS_NKEY");
	char nkey[LINE_NKEY_LEN + 1] = "";
	natsOptions *opts = NULL;
	natsStatus s;
	int rc;

	if (seed != NULL && line_variable("NATS_CREDS") == NULL &&
	    line_variable("NATS_USER") == NULL &&
	    line_nkey(nats.handle, seed, nkey) == -1)
		return -1;
	if ((s = nats.natsOptions_Create(&opts)) == NATS_OK &&
	    (s = nats.natsOptions_SetName(opts, getprogname())) == NATS_OK &&
	    (s = set_login(opts, nkey)) == NATS_OK &&
	    (s = set_tls(opts, target)) == NATS_OK) {
		/* These fail only on invalid arguments. */
		(void)nats.natsOptions_SetTimeout(opts, CONNECT_MS);
		(void)nats.natsOptions_SetPingInterval(opts, PING_MS);
		(void)nats.natsOptions_SetMaxReconnect(opts, INT_MAX);
		(void)nats.natsOptions_SetReconnectWait(opts, RECONNECT_MS);
		(void)nats.natsOptions_SetReconnectJitter(opts, RECONNECT_MS,
		    RECONNECT_MS);
		(void)nats.natsOptions_SetReconnectedCB(opts,
		    target->reconnected, target->arg);
		(void)nats.natsOptions_SetErrorHandler(opts, target->failed,
		    target->arg);
		/* What cannot be sent now is not kept, but asked again. */
		(void)nats.natsOptions_SetReconnectBufSize(opts, 1);
		if (target->login == LOGIN_UNKNOWN)
			s = connect_first(nc, opts, target);
		else
			s = connect_to(nc, opts, target);
	}
	rc = s == NATS_OK ? 0 : connect_failed(s);
	nats.natsOptions_Destroy(opts);
	return rc;
}

static void
on_pipe(int sig)
{
	(void)sig;
}

int
libnats_dial(natsConnection **nc, struct libnats_target *target)
{
	struct sigaction pipe_action;
	sigset_t all, saved;
	int rc;

	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &saved);
	(void)sigaction(SIGPIPE, NULL, &pipe_action);
	rc = libnats_redial(nc, target);
	/*
	 * The library ignores SIGPIPE for good.  It needs that only to write through
	 * TLS, and there a handler does as well, which commands do not inherit.
	 */
	if (pipe_action.sa_handler == SIG_DFL &&
	    strcasestr(target->servers, "tls://") != NULL)
		pipe_action.sa_handler = on_pipe;
	(void)sigaction(SIGPIPE, &pipe_action, NULL);
	(void)pthread_sigmask(SIG_SETMASK, &saved, NULL);
	return rc;
}
