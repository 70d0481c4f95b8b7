/*
 * line: the connection to a NATS server.
 *
 * libnats brings OpenSSL with it, which takes longer to load than a push to a
 * directory takes in all: it is opened when the first server is to be spoken
 * to, and its functions are found by name.  Only its core is used, whose types
 * are opaque, so that any version of it will do.
 *
 * Everything that comes is for one subscription.  The library's thread puts it
 * into a list, which the reader takes over as a whole; a descriptor wakes the
 * reader if it sleeps.  The library's threads see no signals, and a command
 * that is started does not inherit its sockets.
 */

#include "line.h"

#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <nats/nats.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/queue/ops.h"

#define CONNECT_MS	2000
#define RECONNECT_MS	50		/* between two attempts, and as much */
#define PING_MS		5000		/* a silent server is noticed after two */
#define PING_BYTES	(256U << 10)
#define FLUSH_MS	1000
#define MOMENT_MS	2		/* for a few, and one for each hundred */
#define FEW		64U		/* messages that are not worth a wait */
#define NO_ATEXIT	0x80000U	/* OPENSSL_INIT_NO_ATEXIT */

#define STRING(x)	#x
#define SONAME(major, minor)	"libnats.so." STRING(major) "." STRING(minor)

#define FUNCTIONS(F)					\
	F(natsOptions_Create)				\
	F(natsOptions_Destroy)				\
	F(natsOptions_SetServers)			\
	F(natsOptions_SetUserInfo)			\
	F(natsOptions_SetToken)				\
	F(natsOptions_SetUserCredentialsFromFiles)	\
	F(natsOptions_SetNKeyFromSeed)			\
	F(natsOptions_SetSecure)			\
	F(natsOptions_LoadCATrustedCertificates)	\
	F(natsOptions_LoadCertificatesChain)		\
	F(natsOptions_SetTimeout)			\
	F(natsOptions_SetName)				\
	F(natsOptions_SetPingInterval)			\
	F(natsOptions_SetMaxReconnect)			\
	F(natsOptions_SetReconnectWait)			\
	F(natsOptions_SetReconnectJitter)		\
	F(natsOptions_SetReconnectBufSize)		\
	F(natsOptions_SetReconnectedCB)			\
	F(natsOptions_SetErrorHandler)			\
	F(natsConnection_Connect)			\
	F(natsConnection_Close)				\
	F(natsConnection_Destroy)			\
	F(natsConnection_FlushTimeout)			\
	F(natsConnection_IsReconnecting)		\
	F(natsConnection_GetMaxPayload)			\
	F(natsConnection_GetLastError)			\
	F(natsConnection_Publish)			\
	F(natsConnection_PublishMsg)			\
	F(natsConnection_PublishRequest)		\
	F(natsConnection_Subscribe)			\
	F(natsSubscription_Destroy)			\
	F(natsSubscription_Drain)			\
	F(natsSubscription_WaitForDrainCompletion)	\
	F(natsSubscription_SetPendingLimits)		\
	F(natsMsg_Create)				\
	F(natsMsg_Destroy)				\
	F(natsMsg_GetSubject)				\
	F(natsMsg_GetReply)				\
	F(natsMsg_GetData)				\
	F(natsMsg_GetDataLength)			\
	F(natsMsgHeader_Add)				\
	F(natsMsgHeader_Get)				\
	F(natsMsgHeader_Keys)				\
	F(nats_GetLastError)

/* nats.natsMsg_Destroy(m) is libnats' function of that name. */
#define MEMBER(name)	__typeof__(name) *name;	/* NOLINT */
static struct {
	FUNCTIONS(MEMBER)
} nats;
static void *handle;

#define LISTENS_MAX	4
#define REFUSALS	8U		/* that are remembered */
#define SERVERS_MAX	64

struct line {
	natsConnection *nc;
	natsSubscription *subs[LISTENS_MAX];
	size_t subs_cnt;
	bool drains;
	line_arrived arrived;
	void *arg;
	atomic_uint number;
	atomic_uint refusals;		/* so far */
	unsigned int seen;		/* number when last waited for */
	atomic_uint fresh;		/* messages sent since then */
	atomic_size_t unpinged;		/* bytes sent since the last such ping */
	char nkey[LINE_NKEY_LEN + 1];	/* or "" */
	bool decode;			/* %XX in users and passwords */
	int *strangers;			/* sockets that were open before */
	size_t strangers_cnt;
	/* what came, under the lock */
	pthread_mutex_t lock;
	natsMsg **in;
	size_t in_cnt, in_cap;
	size_t wake_at;			/* so many wake the reader; 0: awake */
	char refused[REFUSALS][256];	/* the server's words */
	int event_fd;
	/* what the reader took over */
	natsMsg **got;
	size_t got_at, got_cnt, got_cap;
};

/* --- the library --------------------------------------------------------- */

static int
load(void)
{
	static const char soname[] = SONAME(NATS_VERSION_MAJOR,
	    NATS_VERSION_MINOR);
	int (*init_crypto)(uint64_t options, const void *settings);
	void *h;

	if (handle != NULL)
		return 0;
	h = dlopen(soname, RTLD_LAZY | RTLD_LOCAL);
	if (h == NULL)
		h = dlopen("libnats.so", RTLD_LAZY | RTLD_LOCAL);
	if (h == NULL)
		return queue_fail(ENOTSUP, "%s is not there; Debian has it in "
		    "the package libnats%d.%d", soname, NATS_VERSION_MAJOR,
		    NATS_VERSION_MINOR);
#define FIND(name)							\
	if ((*(void **)&nats.name = dlsym(h, #name)) == NULL)		\
		return queue_fail(ENOTSUP, "%s has no %s", soname, #name);
	FUNCTIONS(FIND)
	/* At the exit, OpenSSL would free what a thread of libnats still uses. */
	if ((*(void **)&init_crypto = dlsym(h, "OPENSSL_init_crypto")) != NULL)
		(void)init_crypto(NO_ATEXIT, NULL);
	handle = h;
	return 0;
}

static int
status_errno(natsStatus s)
{
	switch (s) {
	case NATS_OK:
		return 0;
	case NATS_CONNECTION_AUTH_FAILED:
	case NATS_NOT_PERMITTED:
		return EACCES;
	case NATS_MAX_PAYLOAD:
		return EMSGSIZE;
	case NATS_NO_MEMORY:
	case NATS_SYS_ERROR:		/* no thread */
		return ENOMEM;
	case NATS_INVALID_ARG:
	case NATS_ADDRESS_MISSING:
		return EINVAL;
	case NATS_INSUFFICIENT_BUFFER:
	case NATS_CONNECTION_DISCONNECTED:
	case NATS_STALE_CONNECTION:
	case NATS_IO_ERROR:
		return ENOTCONN;
	default:
		return ECONNREFUSED;
	}
}

/* --- its sockets --------------------------------------------------------- */

typedef void (*socket_found)(struct line *l, int fd);

static void
each_socket(struct line *l, socket_found found)
{
	DIR *dir = opendir("/proc/self/fd");
	struct dirent *e;
	struct stat st;
	int fd;

	if (dir == NULL)
		return;
	while ((e = readdir(dir)) != NULL) {
		fd = (int)strtol(e->d_name, NULL, 10);	/* 0: "." */
		if (fd > STDERR_FILENO && fstat(fd, &st) == 0 &&
		    S_ISSOCK(st.st_mode))
			found(l, fd);
	}
	closedir(dir);
}

static void
note_stranger(struct line *l, int fd)
{
	int *more = reallocarray(l->strangers, l->strangers_cnt + 1,
	    sizeof(*more));

	if (more == NULL)
		return;
	l->strangers = more;
	l->strangers[l->strangers_cnt++] = fd;
}

/* Commands get what we were given open, and nothing of the library's. */
static void
keep_private(struct line *l, int fd)
{
	for (size_t i = 0; i < l->strangers_cnt; i++)
		if (l->strangers[i] == fd)
			return;
	(void)fcntl(fd, F_SETFD, FD_CLOEXEC);
}

/* --- receiving ----------------------------------------------------------- */

static void
ring(struct line *l)
{
	static const uint64_t one = 1;

	if (write(l->event_fd, &one, sizeof(one)) == -1)
		return;			/* it is readable already */
}

static int
put_in(struct line *l, natsMsg *m)
{
	size_t cap = l->in_cap == 0 ? 256 : 2 * l->in_cap;
	natsMsg **more;

	if (l->in_cnt == l->in_cap) {
		more = reallocarray(l->in, cap, sizeof(natsMsg *));
		if (more == NULL)
			return -1;
		l->in = more;
		l->in_cap = cap;
	}
	l->in[l->in_cnt++] = m;
	return 0;
}

static void
on_message(natsConnection *nc, natsSubscription *sub, natsMsg *m, void *arg)
{
	struct line *l = arg;
	bool wake = false, kept;

	(void)nc;
	(void)sub;
	(void)pthread_mutex_lock(&l->lock);
	/* Without memory it is as good as lost on its way. */
	kept = l->arrived(l->arg, (struct line_msg *)m) && put_in(l, m) == 0;
	if (kept && l->wake_at != 0 && l->in_cnt >= l->wake_at) {
		wake = true;
		l->wake_at = 0;
	}
	(void)pthread_mutex_unlock(&l->lock);
	if (!kept)
		nats.natsMsg_Destroy(m);
	if (wake)
		ring(l);
}

/*
 * The server says only with an error of the connection what this user may not
 * send or hear: Permissions Violation for Publish to "SUBJECT"
 */
static void
on_error(natsConnection *nc, natsSubscription *sub, natsStatus s, void *arg)
{
	struct line *l = arg;
	const char *text = nats.nats_GetLastError(NULL);

	(void)nc;
	(void)sub;
	if (s != NATS_NOT_PERMITTED || text == NULL)
		return;
	(void)pthread_mutex_lock(&l->lock);
	(void)strlcpy(l->refused[atomic_fetch_add(&l->refusals, 1) % REFUSALS],
	    text, sizeof(l->refused[0]));
	(void)pthread_mutex_unlock(&l->lock);
	ring(l);
}

/* Does this text name the subject, which may end in ">" or be cut off? */
static bool
is_refused(const char *text, const char *subject)
{
	const char *p = strchr(text, '"');
	size_t len = p == NULL ? 0 : strcspn(++p, "\"");
	bool whole;

	if (len == 0)
		return false;
	whole = p[len] != '\0' && p[len - 1] != '>';
	return strncmp(p, subject, p[len - 1] == '>' ? len - 1 : len) == 0 &&
	    (!whole || subject[len] == '\0');
}

int
line_permits(struct line *l, const char *subject)
{
	int rc = 0;

	if (atomic_load(&l->refusals) == 0)
		return 0;
	(void)pthread_mutex_lock(&l->lock);
	for (size_t i = 0; i < REFUSALS && rc == 0; i++)
		if (is_refused(l->refused[i], subject))
			rc = queue_fail(EACCES, "the server: %s",
			    l->refused[i]);
	(void)pthread_mutex_unlock(&l->lock);
	return rc;
}

static void
on_reconnect(natsConnection *nc, void *arg)
{
	struct line *l = arg;

	(void)nc;
	/* Another server, or other permissions. */
	(void)pthread_mutex_lock(&l->lock);
	memset(l->refused, 0, sizeof(l->refused));
	(void)pthread_mutex_unlock(&l->lock);
	each_socket(l, keep_private);
	atomic_fetch_add(&l->number, 1);
	ring(l);
}

struct line_msg *
line_next(struct line *l)
{
	natsMsg **empty = l->got;
	size_t cap = l->got_cap;

	if (l->got_at < l->got_cnt)
		return (struct line_msg *)l->got[l->got_at++];
	(void)pthread_mutex_lock(&l->lock);
	l->got = l->in;
	l->got_cnt = l->in_cnt;
	l->got_cap = l->in_cap;
	l->in = empty;
	l->in_cnt = 0;
	l->in_cap = cap;
	(void)pthread_mutex_unlock(&l->lock);
	l->got_at = 0;
	return l->got_cnt == 0 ? NULL : (struct line_msg *)l->got[l->got_at++];
}

/* Sleep until there are so many: 1, 0 not yet, -1 as poll(2) does or EPIPE. */
static int
sleep_for(struct line *l, size_t wake_at, int fd, int timeout_ms)
{
	struct pollfd p[2] = { { .fd = l->event_fd, .events = POLLIN },
	    { .fd = fd, .events = POLLIN } };
	uint64_t count;
	bool there;
	int n;

	(void)pthread_mutex_lock(&l->lock);
	there = l->in_cnt >= wake_at;
	l->wake_at = there ? 0 : wake_at;
	(void)pthread_mutex_unlock(&l->lock);
	if (there)
		return 1;
	n = poll(p, 2, timeout_ms);
	if (n <= 0)
		return n;
	if (p[0].revents != 0)
		return read(l->event_fd, &count, sizeof(count)) != -1;
	errno = EPIPE;
	return -1;
}

int
line_wait(struct line *l, size_t expected, int fd, struct mono deadline)
{
	int n = 0;

	/*
	 * The library sends what it was given after a millisecond, to have
	 * more of it.  A ping pushes few messages out at once, and its answer
	 * comes no later than theirs.
	 */
	if (atomic_load(&l->fresh) - 1 < FEW)
		(void)nats.natsConnection_FlushTimeout(l->nc, 1);
	atomic_store(&l->fresh, 0);
	if (line_number(l) == l->seen && l->got_at == l->got_cnt) {
		if (expected > 1)
			n = sleep_for(l, expected, fd, MOMENT_MS +
			    (int)(expected / 100));
		if (n == 0)
			n = sleep_for(l, 1, fd, mono_left_ms(deadline));
	}
	if (n == 0 && line_number(l) == l->seen && l->got_at == l->got_cnt) {
		errno = ETIMEDOUT;
		return -1;
	}
	l->seen = line_number(l);
	return n == -1 ? -1 : 0;
}

/* --- connecting ---------------------------------------------------------- */

static const char *
variable(const char *name)
{
	const char *value = getenv(name);

	return value == NULL || *value == '\0' ? NULL : value;
}

/* What nats(1) takes from the environment. */
static natsStatus
set_login(const struct line *l, natsOptions *opts)
{
	const char *creds = variable("NATS_CREDS"), *user = variable("NATS_USER"),
	    *password = getenv("NATS_PASSWORD"), *ca = variable("NATS_CA"),
	    *cert = variable("NATS_CERT"), *key = variable("NATS_KEY"),
	    *token = user != NULL ? user : variable("NATS_TOKEN");
	natsStatus s = NATS_OK;

	if (creds != NULL)
		s = nats.natsOptions_SetUserCredentialsFromFiles(opts, creds,
		    NULL);
	else if (*l->nkey != '\0')
		s = nats.natsOptions_SetNKeyFromSeed(opts, l->nkey,
		    variable("NATS_NKEY"));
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
		*url = strdup(one);
	else if (asprintf(url, "%.*s%s", (int)((strchr(one, '@') != NULL ||
	    at == NULL ? host : at + 1) - first), first, one) == -1)
		*url = NULL;
	return *url == NULL ? -1 : 0;
}

static natsStatus
set_servers(const struct line *l, natsOptions *opts, const char *servers)
{
	char *copy = strdup(servers), *rest = copy, *one, *urls[SERVERS_MAX];
	natsStatus s = copy == NULL ? NATS_NO_MEMORY : NATS_OK;
	int cnt = 0;

	while (s == NATS_OK && cnt < SERVERS_MAX &&
	    (one = strsep(&rest, ",")) != NULL) {
		one += strspn(one, " ");
		if (*one == '\0')
			continue;
		if (spread(copy, one, &urls[cnt++]) == -1)
			s = NATS_NO_MEMORY;
		else if (l->decode)
			line_decode_login(urls[cnt - 1]);
	}
	if (s == NATS_OK)
		s = nats.natsOptions_SetServers(opts,
		    (const char **)(uintptr_t)urls, cnt);
	if (s == NATS_OK && strcasestr(servers, "tls://") != NULL)
		s = nats.natsOptions_SetSecure(opts, true);
	while (cnt > 0)
		free(urls[--cnt]);
	free(copy);
	return s;
}

static natsStatus
set_options(struct line *l, natsOptions *opts, const char *servers)
{
	natsStatus s = set_servers(l, opts, servers);

	if (s == NATS_OK)
		s = set_login(l, opts);
	if (s == NATS_OK)
		s = nats.natsOptions_SetName(opts, getprogname());
	if (s == NATS_OK)
		s = nats.natsOptions_SetTimeout(opts, CONNECT_MS);
	if (s == NATS_OK)
		s = nats.natsOptions_SetPingInterval(opts, PING_MS);
	if (s == NATS_OK)
		s = nats.natsOptions_SetMaxReconnect(opts, INT_MAX);
	if (s == NATS_OK)
		s = nats.natsOptions_SetReconnectWait(opts, RECONNECT_MS);
	if (s == NATS_OK)
		s = nats.natsOptions_SetReconnectJitter(opts, RECONNECT_MS,
		    RECONNECT_MS);
	/* What cannot be sent now is not kept, but asked again. */
	if (s == NATS_OK)
		s = nats.natsOptions_SetReconnectBufSize(opts, 1);
	if (s == NATS_OK)
		s = nats.natsOptions_SetReconnectedCB(opts, on_reconnect, l);
	if (s == NATS_OK)
		s = nats.natsOptions_SetErrorHandler(opts, on_error, l);
	return s;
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
	if (status_errno(s) == ENOMEM) {
		errno = ENOMEM;
		return -1;
	}
	/* Nor why it cannot open a file. */
	for (size_t i = 0; s == NATS_SSL_ERROR && i < 3; i++)
		if ((p = variable(files[i])) != NULL && access(p, R_OK) == -1)
			return queue_fail(ECONNREFUSED, "%s: %s: %s", files[i], p,
			    strerror(errno));
	if (s == NATS_NO_SERVER || s == NATS_TIMEOUT || text == NULL ||
	    *text == '\0' || status_errno(s) == ENOTCONN)
		return queue_fail(ECONNREFUSED, "no server answers");
	p = *text == '(' ? strstr(text, "): ") : NULL;
	return queue_fail(status_errno(s), "%s", p == NULL ? text : p + 3);
}

static void
on_pipe(int sig)
{
	(void)sig;
}

/*
 * The library ignores SIGPIPE for good.  It needs that only to write through
 * TLS, and there a handler does as well, which commands do not inherit.
 */
static void
restore_pipe(const struct sigaction *was, const char *servers)
{
	struct sigaction sa = *was;

	if (sa.sa_handler == SIG_DFL && strcasestr(servers, "tls://") != NULL)
		sa.sa_handler = on_pipe;
	(void)sigaction(SIGPIPE, &sa, NULL);
}

static int
connect_to(struct line *l, const char *servers)
{
	natsOptions *opts = NULL;
	struct sigaction pipe_action;
	natsStatus s;
	sigset_t all, saved;
	int rc = 0;

	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &saved);
	(void)sigaction(SIGPIPE, NULL, &pipe_action);
	s = nats.natsOptions_Create(&opts);
	if (s == NATS_OK)
		s = set_options(l, opts, servers);
	if (s == NATS_OK)
		s = nats.natsConnection_Connect(&l->nc, opts);
	if (s != NATS_OK)
		rc = connect_failed(s);
	nats.natsOptions_Destroy(opts);
	restore_pipe(&pipe_action, servers);
	(void)pthread_sigmask(SIG_SETMASK, &saved, NULL);
	return rc;
}

/* A password with a percent sign is tried as it is written, then decoded. */
static int
log_in(struct line *l, const char *servers)
{
	const char *seed = variable("NATS_NKEY");

	if (seed != NULL && variable("NATS_CREDS") == NULL &&
	    variable("NATS_USER") == NULL && line_nkey(handle, seed, l->nkey) == -1)
		return -1;
	if (connect_to(l, servers) == 0)
		return 0;
	l->decode = strchr(servers, '%') != NULL;
	return l->decode ? connect_to(l, servers) : -1;
}

int
line_open(struct line **lp, const char *servers, line_arrived arrived,
    void *arg)
{
	struct line *l;
	int saved;

	if (load() == -1 || (l = calloc(1, sizeof(*l))) == NULL)
		return -1;
	l->arrived = arrived;
	l->arg = arg;
	(void)pthread_mutex_init(&l->lock, NULL);
	l->event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (l->event_fd != -1) {
		each_socket(l, note_stranger);
		if (log_in(l, servers) == 0) {
			each_socket(l, keep_private);
			*lp = l;
			return 0;
		}
	}
	saved = errno;
	line_close(l);
	errno = saved;
	return -1;
}

int
line_listen(struct line *l, const char *subject)
{
	natsSubscription *sub = NULL;
	sigset_t all, saved;
	natsStatus s;

	if (l->subs_cnt == LISTENS_MAX) {
		errno = EMFILE;
		return -1;
	}
	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &saved);
	s = nats.natsConnection_Subscribe(&sub, l->nc, subject, on_message, l);
	(void)pthread_sigmask(SIG_SETMASK, &saved, NULL);
	if (s == NATS_OK) {
		l->subs[l->subs_cnt++] = sub;
		s = nats.natsSubscription_SetPendingLimits(sub, -1, -1);
	}
	if (s == NATS_OK)
		return 0;
	errno = status_errno(s);
	return -1;
}

void
line_drain(struct line *l)
{
	l->drains = true;
	for (size_t i = 0; i < l->subs_cnt; i++)
		(void)nats.natsSubscription_Drain(l->subs[i]);
}

void
line_close(struct line *l)
{
	struct line_msg *m;

	if (l->nc != NULL) {
		for (size_t i = 0; l->drains && i < l->subs_cnt; i++)
			(void)nats.natsSubscription_WaitForDrainCompletion(
			    l->subs[i], FLUSH_MS);
		if (!nats.natsConnection_IsReconnecting(l->nc))
			(void)nats.natsConnection_FlushTimeout(l->nc, FLUSH_MS);
		nats.natsConnection_Close(l->nc);
		for (size_t i = 0; i < l->subs_cnt; i++)
			nats.natsSubscription_Destroy(l->subs[i]);
		nats.natsConnection_Destroy(l->nc);
		while ((m = line_next(l)) != NULL)
			line_free(m);
	}
	if (l->event_fd != -1)
		(void)close(l->event_fd);
	(void)pthread_mutex_destroy(&l->lock);
	free(l->strangers);
	free(l->in);
	free(l->got);
	free(l);
}

/* --- sending ------------------------------------------------------------- */

/* The library gives up for good where the user is not known any more. */
static int
send_failed(struct line *l, natsStatus s)
{
	const char *text = "";

	if (s == NATS_CONNECTION_CLOSED && nats.natsConnection_GetLastError(
	    l->nc, &text) == NATS_CONNECTION_AUTH_FAILED)
		return queue_fail(EACCES, "the server: %s", text);
	errno = status_errno(s);
	return -1;
}

int
line_send(struct line *l, const char *subject, const char *reply,
    const char *const *headers, const void *data, size_t len)
{
	natsMsg *m = NULL;
	natsStatus s;

	atomic_fetch_add(&l->fresh, 1);
	if (reply != NULL && (line_permits(l, subject) == -1 ||
	    line_permits(l, reply) == -1))
		return -1;
	if (len > INT_MAX) {
		errno = EMSGSIZE;
		return -1;
	}
	if (headers == NULL && reply == NULL) {
		s = nats.natsConnection_Publish(l->nc, subject, data,
		    (int)len);
	} else if (headers == NULL) {
		s = nats.natsConnection_PublishRequest(l->nc, subject, reply,
		    data, (int)len);
	} else {
		s = nats.natsMsg_Create(&m, subject, reply, data, (int)len);
		for (; s == NATS_OK && headers[0] != NULL; headers += 2)
			s = nats.natsMsgHeader_Add(m, headers[0], headers[1]);
		if (s == NATS_OK)
			s = nats.natsConnection_PublishMsg(l->nc, m);
		nats.natsMsg_Destroy(m);
	}
	/* Without answers to pings the library takes a slow line for a dead one. */
	if (atomic_fetch_add(&l->unpinged, len) + len > PING_BYTES &&
	    reply != NULL) {
		atomic_store(&l->unpinged, 0);
		(void)nats.natsConnection_FlushTimeout(l->nc, 1);
	}
	return s == NATS_OK ? 0 : send_failed(l, s);
}

bool
line_ping(struct line *l)
{
	natsStatus s = nats.natsConnection_FlushTimeout(l->nc, CONNECT_MS);

	/* If the connection is closed, the next send reports why. */
	return s == NATS_OK || s == NATS_CONNECTION_CLOSED;
}

unsigned int
line_number(struct line *l)
{
	return atomic_load(&l->number);
}

unsigned int
line_losses(struct line *l)
{
	return line_number(l) + atomic_load(&l->refusals);
}

size_t
line_payload_max(struct line *l)
{
	int64_t max = nats.natsConnection_GetMaxPayload(l->nc);

	return max <= 0 ? 1U << 20 : (size_t)max;
}

/* --- what came ----------------------------------------------------------- */

static natsMsg *
nats_of(const struct line_msg *m)
{
	return (natsMsg *)(uintptr_t)m;
}

const char *
line_subject(const struct line_msg *m)
{
	return nats.natsMsg_GetSubject(nats_of(m));
}

const char *
line_reply(const struct line_msg *m)
{
	const char *reply = nats.natsMsg_GetReply(nats_of(m));

	return reply == NULL ? "" : reply;
}

const void *
line_data(const struct line_msg *m, size_t *len)
{
	*len = (size_t)nats.natsMsg_GetDataLength(nats_of(m));
	return nats.natsMsg_GetData(nats_of(m));
}

const char *
line_header(struct line_msg *m, const char *name)
{
	const char *value = NULL;

	return nats.natsMsgHeader_Get(nats_of(m), name, &value) == NATS_OK ?
	    value : NULL;
}

/* libnats 3.4 takes the next line for an empty value, and fails if there is none. */
bool
line_headers_hidden(struct line_msg *m)
{
	const char **names = NULL, *value;
	int cnt = 0;
	natsStatus s = nats.natsMsgHeader_Keys(nats_of(m), &names, &cnt);
	bool hidden = s != NATS_OK && s != NATS_NOT_FOUND;

	for (int i = 0; i < cnt && !hidden; i++)
		hidden = (value = line_header(m, names[i])) == NULL ||
		    strncmp(value, "Nats-", 5) == 0 || strncmp(value, "Dsq-", 4) == 0;
	free(names);
	return hidden;
}

void
line_free(struct line_msg *m)
{
	if (m != NULL)
		nats.natsMsg_Destroy(nats_of(m));
}
