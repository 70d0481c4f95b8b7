/*
 * sockets: libnats does not give out its descriptors.  They are the TCP
 * sockets of the process that were not open before it connected.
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

#include "thread.h"
#include "lib/base/array.h"
#include "lib/base/num.h"

#define TICK_MS		500
#define STUCK_MIN_MS	3000		/* longer than the wait for a pong */
#define STUCK_MAX_MS	10000		/* then another server is worth a try */

struct sockets {
	int *strangers;			/* sockets that were open before */
	size_t strangers_cnt, strangers_cap;
	atomic_bool connected;		/* the first connection is made */
	atomic_int delay_ms;		/* TCP_USER_TIMEOUT, or 0 */
	atomic_uint entered, left;	/* counts of calls into the library */

	/* These belong to the ticker. */
	struct jet_ticker ticker;
	unsigned int left_before;	/* the value of left at the last tick */
	int64_t stuck_ms;		/* no call has returned for this long */
	int64_t limit_ms;		/* the most that stuck_ms may be */
};

static bool
read_tcp_info(int fd, struct tcp_info *info)
{
	socklen_t len = sizeof(*info);

	return getsockopt(fd, IPPROTO_TCP, TCP_INFO, info, &len) == 0;
}

static bool
is_stranger(const struct sockets *s, int fd)
{
	for (size_t i = 0; i < s->strangers_cnt; i++)
		if (s->strangers[i] == fd)
			return true;
	return false;
}

static void
visit_sockets(struct sockets *s, void (*visit)(struct sockets *s, int fd))
{
	DIR *dir = opendir("/proc/self/fd");
	const struct dirent *entry;
	struct tcp_info info;

	if (dir == NULL)
		return;
	while ((entry = readdir(dir)) != NULL) {
		int fd = (int)strtol(entry->d_name, NULL, 10);	/* "." is 0 */

		if (fd > STDERR_FILENO && !is_stranger(s, fd) &&
		    read_tcp_info(fd, &info))
			visit(s, fd);
	}
	(void)closedir(dir);
}

/* An inherited socket is not close-on-exec; that of another queue is. */
static void
note_stranger(struct sockets *s, int fd)
{
	if (fcntl(fd, F_GETFD) == 0 && array_room(&s->strangers,
	    s->strangers_cnt, &s->strangers_cap, sizeof(fd)) == 0)
		s->strangers[s->strangers_cnt++] = fd;
}

static void
set_options(struct sockets *s, int fd)
{
	int delay_ms = s->delay_ms;

	(void)fcntl(fd, F_SETFD, FD_CLOEXEC);
	if (delay_ms > 0)
		(void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &delay_ms,
		    sizeof(delay_ms));
}

static void
break_if_silent(struct sockets *s, int fd)
{
	struct tcp_info info;

	if (read_tcp_info(fd, &info) && info.tcpi_state == TCP_ESTABLISHED &&
	    info.tcpi_last_data_recv >= s->limit_ms)
		(void)shutdown(fd, SHUT_RDWR);
}

/* Signals are blocked while the first connection is made. */
static bool
signal_waits(const struct sockets *s)
{
	sigset_t set;

	return !s->connected && sigpending(&set) == 0 &&
	    (sigismember(&set, SIGTERM) == 1 || sigismember(&set, SIGINT) == 1);
}

static void
break_socket(struct sockets *s, int fd)
{
	(void)s;
	(void)shutdown(fd, SHUT_RDWR);
}

static void
watch_calls(void *arg)
{
	struct sockets *s = arg;
	unsigned int left = s->left;

	if (left == s->left_before && s->entered != left)
		s->stuck_ms += TICK_MS;
	else
		s->stuck_ms = 0;
	s->left_before = left;
	if (signal_waits(s))
		visit_sockets(s, break_socket);
	else if (s->stuck_ms >= s->limit_ms)
		visit_sockets(s, break_if_silent);
}

struct sockets *
sockets_open(int64_t silence_ns)
{
	struct sockets *s = calloc(1, sizeof(*s));

	if (s == NULL)
		return NULL;
	s->limit_ms = MIN(silence_ns / NUM_NS_PER_MS, STUCK_MAX_MS);
	s->limit_ms = MAX(s->limit_ms, STUCK_MIN_MS);
	visit_sockets(s, note_stranger);
	s->ticker = (struct jet_ticker){ .tick = watch_calls, .arg = s,
	    .every_ns = TICK_MS * NUM_NS_PER_MS };
	if (jet_ticker_start(&s->ticker) == 0)
		return s;
	free(s->strangers);
	free(s);
	return NULL;
}

void
sockets_close(struct sockets *s)
{
	if (s == NULL)
		return;
	jet_ticker_stop(&s->ticker);
	free(s->strangers);
	free(s);
}

void
sockets_connected(struct sockets *s)
{
	s->connected = true;
	visit_sockets(s, set_options);
}

void
sockets_limit_delay(struct sockets *s, int64_t delay_ns)
{
	s->delay_ms = (int)MIN(delay_ns / NUM_NS_PER_MS, INT_MAX);
	visit_sockets(s, set_options);
}

void
sockets_enter(struct sockets *s)
{
	s->entered++;
}

void
sockets_leave(struct sockets *s)
{
	s->left++;
}
