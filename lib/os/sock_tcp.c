/*
 * sock_tcp: resolve host names, and listen and connect over TCP.
 *
 * Each name is resolved in a thread of its own, so that a silent name server
 * delays nothing else.  The kernel gives up on a silent peer after
 * TCP_USER_TIMEOUT, or after two tries to connect.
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
#define KEEPALIVE_PROBES		3
#define LOOKUPS_MAX	64
#define SCHEME_LEN	4	/* The length of "tcp:". */
#define NAME_BYTES	"abcdefghijklmnopqrstuvwxyz" \
			"ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_"

struct lookup {
	char address[SOCK_ADDRESS_MAX];
	int fd;
};

static atomic_int lookups_cnt;

static bool
is_ip_address(const char *host)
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

	if (strncmp(address, "tcp:", SCHEME_LEN) != 0 ||
	    strlen(address) >= SOCK_ADDRESS_MAX ||
	    colon <= address + SCHEME_LEN ||
	    num_u64(colon + 1, 1, UINT16_MAX, &port) == -1)
		return NULL;
	brackets = address[SCHEME_LEN] == '[' && colon[-1] == ']';
	(void)snprintf(host, SOCK_ADDRESS_MAX, "%.*s", (int)(colon - address) -
	    SCHEME_LEN - 2 * brackets, address + SCHEME_LEN + brackets);
	/* A host such as 10.0.0.256 is a mistyped address, not a name. */
	return is_ip_address(host) ||
	    (!brackets && host[strspn(host, NAME_BYTES)] == '\0' &&
	    host[strspn(host, "0123456789.")] != '\0') ? colon + 1 : NULL;
}

bool
sock_tcp_is_valid_address(const char *address)
{
	char host[SOCK_ADDRESS_MAX];

	return sock_tcp_split(address, host) != NULL;
}

bool
sock_tcp_has_host_name(const char *address)
{
	char host[SOCK_ADDRESS_MAX];

	return sock_tcp_split(address, host) != NULL && !is_ip_address(host);
}

static void
finish_lookup(struct lookup *lookup, const struct sock_places *resolved)
{
	(void)send(lookup->fd, resolved, sizeof(*resolved), MSG_NOSIGNAL);
	(void)close(lookup->fd);
	free(lookup);
	lookups_cnt--;
}

static void *
resolve_address(void *arg)
{
	struct lookup *lookup = arg;
	struct addrinfo hints = { .ai_socktype = SOCK_STREAM }, *all;
	struct sock_places resolved = { .error = EAI_NONAME };
	char host[SOCK_ADDRESS_MAX];
	const char *port = sock_tcp_split(lookup->address, host);

	if (port != NULL &&
	    (resolved.error = getaddrinfo(host, port, &hints, &all)) == 0) {
		for (const struct addrinfo *a = all; a != NULL &&
		    resolved.cnt < SOCK_PLACES_MAX; a = a->ai_next)
			memcpy(&resolved.list[resolved.cnt++], a->ai_addr,
			    a->ai_addrlen);
		freeaddrinfo(all);
	}
	finish_lookup(lookup, &resolved);
	return NULL;
}

static bool
start_lookup_thread(struct lookup *lookup)
{
	pthread_t thread;

	if (thread_start(&thread, resolve_address, lookup, NULL) == -1)
		return false;
	(void)pthread_detach(thread);
	return true;
}

int
sock_tcp_start_lookup(const char *address)
{
	struct lookup *lookup = malloc(sizeof(*lookup));
	int pair[2];

	if (lookup == NULL ||
	    socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) == -1) {
		free(lookup);
		return -1;
	}
	(void)strlcpy(lookup->address, address, sizeof(lookup->address));
	lookup->fd = pair[1];
	lookups_cnt++;
	if (!sock_tcp_has_host_name(address))
		(void)resolve_address(lookup);
	else if (lookups_cnt > LOOKUPS_MAX || !start_lookup_thread(lookup))
		finish_lookup(lookup,
		    &(struct sock_places){ .error = EAI_AGAIN });
	return pair[0];
}

const char *
sock_tcp_await_lookup(int fd, struct sock_places *resolved)
{
	if (read(fd, resolved, sizeof(*resolved)) != sizeof(*resolved))
		*resolved = (struct sock_places){ .error = EAI_AGAIN };
	return resolved->error == 0 ? NULL : gai_strerror(resolved->error);
}

/*
 * Keepalive probes detect a dead host even if we only read.  Several are sent,
 * so that one lost probe does not end the connection.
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
		{ IPPROTO_TCP, TCP_KEEPCNT, KEEPALIVE_PROBES },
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
sock_tcp_set_node_timeouts(int fd)
{
	return set_timeouts(fd, SILENT_MS, SILENT_MS / 1000 - KEEPALIVE_PROBES,
	    1);
}

/* TCP_USER_TIMEOUT would also end a client that only pauses in its reading. */
int
sock_tcp_set_client_timeouts(int fd)
{
	return set_timeouts(fd, 0, CLIENT_IDLE_S,
	    CLIENT_IDLE_S / KEEPALIVE_PROBES);
}

static int
bind_and_listen(int fd, const struct sockaddr_storage *at)
{
	int one = 1;

	if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one,
	    sizeof(one)) == -1 ||
	    bind(fd, (const struct sockaddr *)at, sizeof(*at)) == -1)
		return -1;
	return listen(fd, SOMAXCONN);
}

static int
start_connecting(int fd, const struct sockaddr_storage *at)
{
	int tries = 1;

	if (sock_tcp_set_node_timeouts(fd) == -1 || setsockopt(fd, IPPROTO_TCP,
	    TCP_SYNCNT, &tries, sizeof(tries)) == -1)
		return -1;
	if (connect(fd, (const struct sockaddr *)at, sizeof(*at)) == -1 &&
	    errno != EINPROGRESS && errno != EINTR)
		return -1;
	return 0;
}

/* Return a socket for the next address on which set_up succeeds, or -1. */
static int
open_next_address(struct sock_places *resolved,
    int (*set_up)(int, const struct sockaddr_storage *))
{
	while (resolved->tried < resolved->cnt) {
		const struct sockaddr_storage *at =
		    &resolved->list[resolved->tried++];
		int fd = socket(at->ss_family, SOCK_STREAM | SOCK_CLOEXEC |
		    SOCK_NONBLOCK, 0), saved;

		if (fd == -1)
			continue;
		if (set_up(fd, at) == 0)
			return fd;
		saved = errno;
		(void)close(fd);
		/*
		 * Try no further address, because clients would reach the other
		 * listener at this one.
		 */
		if ((errno = saved) == EADDRINUSE)
			break;
	}
	return -1;
}

int
sock_tcp_listen(struct sock_places *resolved)
{
	return open_next_address(resolved, bind_and_listen);
}

int
sock_tcp_connect(struct sock_places *resolved)
{
	return open_next_address(resolved, start_connecting);
}

bool
sock_tcp_connected(int fd)
{
	int error;
	socklen_t len = sizeof(error);

	return getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len) == 0 &&
	    error == 0;
}

static void
format_ip(int fd, bool own, char ip[SOCK_ADDRESS_MAX])
{
	struct sockaddr_storage storage;
	struct sockaddr *at = (struct sockaddr *)&storage;
	socklen_t len = sizeof(storage);

	if ((own ? getsockname(fd, at, &len) :
	    getpeername(fd, at, &len)) == -1 || getnameinfo(at, len, ip,
	    SOCK_ADDRESS_MAX, NULL, 0, NI_NUMERICHOST) != 0)
		ip[0] = '\0';
}

void
sock_tcp_format_peer_ip(int fd, char ip[SOCK_ADDRESS_MAX])
{
	format_ip(fd, false, ip);
}

bool
sock_tcp_is_loopback(int fd)
{
	char ip[SOCK_ADDRESS_MAX];

	format_ip(fd, true, ip);
	return strncmp(ip, "127.", 4) == 0 || strcmp(ip, "::1") == 0;
}
