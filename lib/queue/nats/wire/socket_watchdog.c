/*
 * socket_watchdog: find and watch the sockets of libnats.
 *
 * The library does not reveal its descriptors.  They are those TCP sockets of
 * the process that were not inherited.
 */

#include "socket_watchdog.h"

#include <sys/param.h>
#include <sys/socket.h>

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <unistd.h>

#include "ticker_thread.h"
#include "lib/base/array.h"
#include "lib/base/num.h"

#define TICK_MS		500
#define STUCK_MIN_MS	3000		/* This exceeds the wait for a pong. */
#define STUCK_MAX_MS	10000		/* By then we try another server. */

struct sockets {
	int *inherited;		/* These sockets are not the library's. */
	size_t inherited_cnt, inherited_cap;
	atomic_bool connected;	/* The first connection has been made. */
	atomic_int delay_ms;	/* TCP_USER_TIMEOUT, or 0 */
	/* The numbers of calls into libnats that have begun and ended. */
	atomic_uint begun, ended;

	/* Only the watchdog's thread changes the members below. */
	struct jet_ticker ticker;
	/* The value of ended at the last tick. */
	unsigned int ended_before;
	int64_t stuck_ms;	/* No call has returned for this long. */
	int64_t limit_ms;	/* At this stuck_ms we break the socket. */
};

static bool
read_tcp_info(int fd, struct tcp_info *info)
{
	socklen_t len = sizeof(*info);

	return getsockopt(fd, IPPROTO_TCP, TCP_INFO, info, &len) == 0;
}

static bool
is_inherited(const struct sockets *sockets, int fd)
{
	for (size_t i = 0; i < sockets->inherited_cnt; i++)
		if (sockets->inherited[i] == fd)
			return true;
	return false;
}

static void
visit_sockets(struct sockets *sockets,
    void (*visit)(struct sockets *sockets, int fd))
{
	DIR *dir = opendir("/proc/self/fd");
	const struct dirent *entry;
	struct tcp_info info;

	if (dir == NULL)
		return;
	while ((entry = readdir(dir)) != NULL) {
		/* The entries "." and ".." give 0, and so are skipped. */
		int fd = (int)strtol(entry->d_name, NULL, 10);

		if (fd > STDERR_FILENO && !is_inherited(sockets, fd) &&
		    read_tcp_info(fd, &info))
			visit(sockets, fd);
	}
	(void)closedir(dir);
}

/* An inherited socket is not close-on-exec; that of another queue is. */
static void
record_if_inherited(struct sockets *sockets, int fd)
{
	if (fcntl(fd, F_GETFD) == 0 && array_room(&sockets->inherited,
	    sockets->inherited_cnt, &sockets->inherited_cap, sizeof(fd)) == 0)
		sockets->inherited[sockets->inherited_cnt++] = fd;
}

static void
set_socket_options(struct sockets *sockets, int fd)
{
	int delay_ms = sockets->delay_ms;

	(void)fcntl(fd, F_SETFD, FD_CLOEXEC);
	if (delay_ms > 0)
		(void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &delay_ms,
		    sizeof(delay_ms));
}

static void
shut_down_socket_if_silent(struct sockets *sockets, int fd)
{
	struct tcp_info info;

	if (read_tcp_info(fd, &info) && info.tcpi_state == TCP_ESTABLISHED &&
	    info.tcpi_last_data_recv >= sockets->limit_ms)
		(void)shutdown(fd, SHUT_RDWR);
}

/* Signals are blocked during the first connect, so the watchdog must end it. */
static bool
is_stop_signal_pending(const struct sockets *sockets)
{
	sigset_t set;

	return !sockets->connected && sigpending(&set) == 0 &&
	    (sigismember(&set, SIGTERM) == 1 || sigismember(&set, SIGINT) == 1);
}

static void
shut_down_socket(struct sockets *sockets, int fd)
{
	(void)sockets;
	(void)shutdown(fd, SHUT_RDWR);
}

static void
shut_down_sockets_if_stuck(void *arg)
{
	struct sockets *sockets = arg;
	unsigned int ended = sockets->ended;

	if (ended == sockets->ended_before && sockets->begun != ended)
		sockets->stuck_ms += TICK_MS;
	else
		sockets->stuck_ms = 0;
	sockets->ended_before = ended;
	if (is_stop_signal_pending(sockets))
		visit_sockets(sockets, shut_down_socket);
	else if (sockets->stuck_ms >= sockets->limit_ms)
		visit_sockets(sockets, shut_down_socket_if_silent);
}

struct sockets *
sockets_start_watchdog(int64_t timeout_ns)
{
	struct sockets *sockets = calloc(1, sizeof(*sockets));

	if (sockets == NULL)
		return NULL;
	sockets->limit_ms = MIN(timeout_ns / NUM_NS_PER_MS, STUCK_MAX_MS);
	sockets->limit_ms = MAX(sockets->limit_ms, STUCK_MIN_MS);
	visit_sockets(sockets, record_if_inherited);
	sockets->ticker = (struct jet_ticker){
	    .tick = shut_down_sockets_if_stuck,
	    .arg = sockets, .every_ns = TICK_MS * NUM_NS_PER_MS };
	if (jet_ticker_start(&sockets->ticker) == 0)
		return sockets;
	free(sockets->inherited);
	free(sockets);
	return NULL;
}

void
sockets_stop_watchdog(struct sockets *sockets)
{
	if (sockets == NULL)
		return;
	jet_ticker_stop(&sockets->ticker);
	free(sockets->inherited);
	free(sockets);
}

void
sockets_on_connect(struct sockets *sockets)
{
	sockets->connected = true;
	visit_sockets(sockets, set_socket_options);
}

void
sockets_set_tcp_timeout(struct sockets *sockets, int64_t delay_ns)
{
	sockets->delay_ms = (int)MIN(delay_ns / NUM_NS_PER_MS, INT_MAX);
	visit_sockets(sockets, set_socket_options);
}

void
sockets_begin_call(struct sockets *sockets)
{
	sockets->begun++;
}

void
sockets_end_call(struct sockets *sockets)
{
	sockets->ended++;
}
