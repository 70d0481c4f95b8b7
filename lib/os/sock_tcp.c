/*
 * sock_tcp: each name is looked up by a thread of its own, so that a silent name server
 * holds up nothing else.  A silent peer is given up by the kernel: TCP_USER_TIMEOUT, and
 * two tries to connect.
 */

#include "sock.h"

#include <sys/socket.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "thread.h"
#include "lib/base/num.h"

#define SILENT_MS	5000
#define CLIENT_IDLE_S	30
#define PROBES		3
#define LOOKUPS_MAX	64
#define NAME_BYTES	"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_"

struct lookup {
	char address[SOCK_ADDRESS_MAX];
	int fd;
};

static atomic_int lookups;

static bool
is_number(const char *host)
{
	struct addrinfo hints = { .ai_flags = AI_NUMERICHOST }, *info;

	if (getaddrinfo(host, NULL, &hints, &info) != 0)
		return false;
	freeaddrinfo(info);
	return true;
}

const char *
sock_tcp_split(const char *address, char host[SOCK_ADDRESS_MAX])
{
	const char *colon = strrchr(address, ':');
	uint64_t port;
	int brackets;

	if (strncmp(address, "tcp:", 4) != 0 || strlen(address) >= SOCK_ADDRESS_MAX ||
	    colon <= address + 4 || num_u64(colon + 1, 1, 65535, &port) == -1)
		return NULL;
	brackets = address[4] == '[' && colon[-1] == ']';
	(void)snprintf(host, SOCK_ADDRESS_MAX, "%.*s",
	    (int)(colon - address) - 4 - 2 * brackets, address + 4 + brackets);
	/* 10.0.0.256 is a mistake, not a name. */
	return is_number(host) || (!brackets && host[strspn(host, NAME_BYTES)] == '\0' &&
	    host[strspn(host, "0123456789.")] != '\0') ? colon + 1 : NULL;
}

bool
sock_tcp_valid(const char *address)
{
	char host[SOCK_ADDRESS_MAX];

	return sock_tcp_split(address, host) != NULL;
}

bool
sock_tcp_named(const char *address)
{
	char host[SOCK_ADDRESS_MAX];

	return sock_tcp_split(address, host) != NULL && !is_number(host);
}

static void
lookup_end(struct lookup *l, const struct sock_places *p)
{
	(void)send(l->fd, p, sizeof(*p), MSG_NOSIGNAL);
	(void)close(l->fd);
	free(l);
	lookups--;
}

static void *
look_up(void *arg)
{
	struct lookup *l = arg;
	struct addrinfo hints = { .ai_socktype = SOCK_STREAM }, *all;
	struct sock_places p = { .error = EAI_NONAME };
	char host[SOCK_ADDRESS_MAX];
	const char *port = sock_tcp_split(l->address, host);

	if (port != NULL && (p.error = getaddrinfo(host, port, &hints, &all)) == 0) {
		for (const struct addrinfo *a = all; a != NULL &&
		    p.cnt < SOCK_PLACES_MAX; a = a->ai_next)
			memcpy(&p.list[p.cnt++], a->ai_addr, a->ai_addrlen);
		freeaddrinfo(all);
	}
	lookup_end(l, &p);
	return NULL;
}

static bool
start_thread(struct lookup *l)
{
	pthread_t thread;

	if (thread_start(&thread, look_up, l, NULL) == -1)
		return false;
	(void)pthread_detach(thread);
	return true;
}

int
sock_tcp_lookup(const char *address)
{
	struct lookup *l = malloc(sizeof(*l));
	int pair[2];

	if (l == NULL || socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) == -1) {
		free(l);
		return -1;
	}
	(void)strlcpy(l->address, address, sizeof(l->address));
	l->fd = pair[1];
	lookups++;
	if (!sock_tcp_named(address))
		(void)look_up(l);
	else if (lookups > LOOKUPS_MAX || !start_thread(l))
		lookup_end(l, &(struct sock_places){ .error = EAI_AGAIN });
	return pair[0];
}

const char *
sock_tcp_found(int fd, struct sock_places *p)
{
	if (read(fd, p, sizeof(*p)) != sizeof(*p))
		*p = (struct sock_places){ .error = EAI_AGAIN };
	return p->error == 0 ? NULL : gai_strerror(p->error);
}

/*
 * A side that only reads learns of a dead host by the probes of keepalive.
 * There is time for several probes, so that a lost one ends nothing.
 */
static int
set_timeouts(int fd, int unacknowledged_ms, int idle_s, int interval_s)
{
	const struct {
		int level, name, value;
	} options[] = {
		{ IPPROTO_TCP, TCP_NODELAY, 1 },
		{ IPPROTO_TCP, TCP_USER_TIMEOUT, unacknowledged_ms },
		{ IPPROTO_TCP, TCP_KEEPIDLE, idle_s },
		{ IPPROTO_TCP, TCP_KEEPINTVL, interval_s },
		{ IPPROTO_TCP, TCP_KEEPCNT, PROBES },
		{ SOL_SOCKET, SO_KEEPALIVE, 1 },
	};
	size_t i;

	for (i = 0; i < sizeof(options) / sizeof(options[0]); i++)
		if (setsockopt(fd, options[i].level, options[i].name,
		    &options[i].value, sizeof(options[i].value)) == -1)
			return -1;
	return 0;
}

int
sock_tcp_expect_node(int fd)
{
	return set_timeouts(fd, SILENT_MS, SILENT_MS / 1000 - PROBES, 1);
}

/* TCP_USER_TIMEOUT would also end a client that only pauses in its reading. */
int
sock_tcp_expect_client(int fd)
{
	return set_timeouts(fd, 0, CLIENT_IDLE_S, CLIENT_IDLE_S / PROBES);
}

static int
listen_at(int fd, const struct sockaddr_storage *at)
{
	int one = 1;

	if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one,
	    sizeof(one)) == -1 ||
	    bind(fd, (const struct sockaddr *)at, sizeof(*at)) == -1)
		return -1;
	return listen(fd, SOMAXCONN);
}

static int
connect_to(int fd, const struct sockaddr_storage *at)
{
	int tries = 1;

	if (sock_tcp_expect_node(fd) == -1 || setsockopt(fd, IPPROTO_TCP,
	    TCP_SYNCNT, &tries, sizeof(tries)) == -1)
		return -1;
	if (connect(fd, (const struct sockaddr *)at, sizeof(*at)) == -1 &&
	    errno != EINPROGRESS && errno != EINTR)
		return -1;
	return 0;
}

static int
make(struct sock_places *p, int (*fn)(int, const struct sockaddr_storage *))
{
	while (p->tried < p->cnt) {
		const struct sockaddr_storage *at = &p->list[p->tried++];
		int fd = socket(at->ss_family, SOCK_STREAM | SOCK_CLOEXEC |
		    SOCK_NONBLOCK, 0), saved;

		if (fd == -1)
			continue;
		if (fn(fd, at) == 0)
			return fd;
		saved = errno;
		(void)close(fd);
		if ((errno = saved) == EADDRINUSE)	/* callers would go there */
			break;
	}
	return -1;
}

int
sock_tcp_listen(struct sock_places *p)
{
	return make(p, listen_at);
}

int
sock_tcp_connect(struct sock_places *p)
{
	return make(p, connect_to);
}

bool
sock_tcp_connected(int fd)
{
	int error;
	socklen_t len = sizeof(error);

	return getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len) == 0 && error == 0;
}

static void
ip_of(int fd, bool own, char ip[SOCK_ADDRESS_MAX])
{
	struct sockaddr_storage room;
	struct sockaddr *at = (struct sockaddr *)&room;
	socklen_t len = sizeof(room);

	if ((own ? getsockname(fd, at, &len) : getpeername(fd, at, &len)) == -1 ||
	    getnameinfo(at, len, ip, SOCK_ADDRESS_MAX, NULL, 0, NI_NUMERICHOST) != 0)
		ip[0] = '\0';
}

void
sock_tcp_caller(int fd, char ip[SOCK_ADDRESS_MAX])
{
	ip_of(fd, false, ip);
}

bool
sock_tcp_loopback(int fd)
{
	char ip[SOCK_ADDRESS_MAX];

	ip_of(fd, true, ip);
	return strncmp(ip, "127.", 4) == 0 || strcmp(ip, "::1") == 0;
}
