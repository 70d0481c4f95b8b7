/* link: a blocking socket, whose waits the kernel limits. */

#include "link.h"

#include <sys/ioctl.h>
#include <sys/socket.h>

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/num.h"

struct link *
link_open(int fd)
{
	struct link *l;

	if (fd == -1)
		return NULL;
	if ((l = calloc(1, sizeof(*l))) == NULL || fcntl(fd, F_SETFL, 0) == -1 ||
	    (l->reader = redisReaderCreate()) == NULL) {
		(void)close(fd);
		free(l);
		return NULL;
	}
	l->fd = fd;
	return l;
}

void
link_close(struct link *l)
{
	if (l == NULL)
		return;
	(void)close(l->fd);
	tls_close(l->tls);
	buf_release(&l->plain);
	buf_release(&l->wire);
	redisReaderFree(l->reader);
	free(l);
}

void
link_set_timeout(struct link *l, int64_t ns)
{
	struct timeval tv;

	if (ns < NUM_NS_PER_MS)
		ns = NUM_NS_PER_MS;
	tv.tv_sec = ns / NUM_NS_PER_S;
	tv.tv_usec = (ns % NUM_NS_PER_S) / 1000;
	(void)setsockopt(l->fd, SOL_SOCKET, SO_RCVTIMEO, &tv, sizeof(tv));
	(void)setsockopt(l->fd, SOL_SOCKET, SO_SNDTIMEO, &tv, sizeof(tv));
}

/* The most telling of its failures counts. */
static void
fail(struct link *l, enum link_state state)
{
	if (state > l->state)
		l->state = state;
}

static void
put(struct link *l, const unsigned char *data, size_t len)
{
	for (size_t at = 0; at < len && l->state == LINK_GOOD;) {
		ssize_t n = write(l->fd, data + at, len - at);

		if (n >= 0)
			at += (size_t)n;
		else if (errno != EINTR)
			fail(l, errno == EAGAIN ? LINK_SILENT : LINK_CLOSED);
	}
}

/* After a call of TLS that has returned rc. */
static void
put_wire(struct link *l, int rc)
{
	put(l, l->wire.data, l->wire.len);
	l->wire.len = 0;
	if (rc == -1)
		fail(l, LINK_BAD_TLS);
}

static void
receive(struct link *l, int flags)
{
	char raw[16384];
	const char *data = raw;
	ssize_t n = recv(l->fd, raw, sizeof(raw), flags);

	if (n == 0 || (n == -1 && errno != EINTR))
		fail(l, n == -1 && errno == EAGAIN ? LINK_SILENT : LINK_CLOSED);
	if (n > 0 && l->tls != NULL) {
		l->plain.len = 0;
		put_wire(l, tls_receive(l->tls, raw, (size_t)n, &l->plain, &l->wire));
		data = (const char *)l->plain.data;
		n = (ssize_t)l->plain.len;
	}
	if (n > 0 && redisReaderFeed(l->reader, data, (size_t)n) != REDIS_OK)
		fail(l, LINK_SILENT);
}

void
link_secure(struct link *l, struct tls *tls)
{
	l->tls = tls;
	put_wire(l, tls == NULL ? -1 : tls_receive(tls, NULL, 0, &l->plain, &l->wire));
}

bool
link_write(struct link *l, const void *data, size_t len)
{
	if (l->tls == NULL)
		put(l, data, len);
	else if (l->state == LINK_GOOD)
		put_wire(l, tls_send(l->tls, data, len, &l->wire));
	return l->state == LINK_GOOD;
}

static bool
send_formatted(struct link *l, char *request, int len)
{
	bool sent = len >= 0 && link_write(l, request, (size_t)len);

	redisFreeCommand(request);
	return sent;
}

bool
link_send(struct link *l, const struct words *w)
{
	struct words copy = *w;		/* hiredis lacks a const */
	char *request = NULL;
	int len = (int)redisFormatCommandArgv(&request, copy.cnt, copy.v, copy.len);

	return send_formatted(l, request, len);
}

size_t
link_undelivered(const struct link *l)
{
	int queued = 0;

	(void)ioctl(l->fd, TIOCOUTQ, &queued);
	return (size_t)queued;
}

bool
link_await(const struct link *l, int64_t ns)
{
	struct pollfd p = { .fd = l->fd, .events = POLLIN };
	struct mono deadline = mono_after(ns);
	int rc;

	do
		rc = poll(&p, 1, mono_left_ms(deadline));
	while (rc == -1 && errno == EINTR);
	return rc == 1;
}

redisReply *
link_poll(struct link *l)
{
	void *r = NULL;

	while (l->state == LINK_GOOD && r == NULL) {
		if (redisReaderGetReply(l->reader, &r) != REDIS_OK)
			fail(l, LINK_SILENT);
		else if (r == NULL && link_await(l, 0))
			receive(l, 0);
		else
			break;
	}
	return r;
}

redisReply *
link_reply(struct link *l)
{
	void *r = NULL;

	while (l->state == LINK_GOOD && r == NULL) {
		if (redisReaderGetReply(l->reader, &r) != REDIS_OK)
			fail(l, LINK_SILENT);
		else if (r == NULL)
			receive(l, 0);
	}
	return r;
}

static void
send_command(struct link *l, const char *format, va_list args)
{
	char *request = NULL;
	int len = redisvFormatCommand(&request, format, args);

	if (!send_formatted(l, request, len))
		fail(l, LINK_SILENT);
}

void
link_tell(struct link *l, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	send_command(l, format, args);
	va_end(args);
}

redisReply *
link_ask(struct link *l, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	send_command(l, format, args);
	va_end(args);
	return link_reply(l);
}

redisReply *
link_last_words(struct link *l)
{
	void *r = NULL;

	if (l->state == LINK_CLOSED) {
		receive(l, MSG_DONTWAIT);
		(void)redisReaderGetReply(l->reader, &r);
	}
	return r;
}
