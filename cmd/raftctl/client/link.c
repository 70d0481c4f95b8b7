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
	struct link *link;

	if (fd == -1)
		return NULL;
	if ((link = calloc(1, sizeof(*link))) == NULL || fcntl(fd, F_SETFL,
	    0) == -1 || (link->reader = redisReaderCreate()) == NULL) {
		(void)close(fd);
		free(link);
		return NULL;
	}
	link->fd = fd;
	return link;
}

void
link_close(struct link *link)
{
	if (link == NULL)
		return;
	(void)close(link->fd);
	tls_close(link->tls);
	buf_release(&link->plain);
	buf_release(&link->wire);
	redisReaderFree(link->reader);
	free(link);
}

void
link_set_timeout(struct link *link, int64_t ns)
{
	struct timeval tv;

	if (ns < NUM_NS_PER_MS)
		ns = NUM_NS_PER_MS;
	tv.tv_sec = ns / NUM_NS_PER_S;
	tv.tv_usec = (ns % NUM_NS_PER_S) / 1000;
	(void)setsockopt(link->fd, SOL_SOCKET, SO_RCVTIMEO, &tv, sizeof(tv));
	(void)setsockopt(link->fd, SOL_SOCKET, SO_SNDTIMEO, &tv, sizeof(tv));
}

/* The most telling of its failures counts. */
static void
fail(struct link *link, enum link_state state)
{
	if (state > link->state)
		link->state = state;
}

static void
put(struct link *link, const unsigned char *data, size_t len)
{
	for (size_t at = 0; at < len && link->state == LINK_GOOD;) {
		ssize_t n = write(link->fd, data + at, len - at);

		if (n >= 0)
			at += (size_t)n;
		else if (errno != EINTR)
			fail(link, errno == EAGAIN ? LINK_SILENT : LINK_CLOSED);
	}
}

/* After a call of TLS that has returned rc. */
static void
put_wire(struct link *link, int rc)
{
	put(link, link->wire.data, link->wire.len);
	link->wire.len = 0;
	if (rc == -1)
		fail(link, LINK_BAD_TLS);
}

static void
receive(struct link *link, int flags)
{
	char raw[16384];
	const char *data = raw;
	ssize_t n = recv(link->fd, raw, sizeof(raw), flags);

	if (n == 0 || (n == -1 && errno != EINTR))
		fail(link, n == -1 &&
		    errno == EAGAIN ? LINK_SILENT : LINK_CLOSED);
	if (n > 0 && link->tls != NULL) {
		link->plain.len = 0;
		put_wire(link, tls_receive(link->tls, raw, (size_t)n,
		    &link->plain, &link->wire));
		data = (const char *)link->plain.data;
		n = (ssize_t)link->plain.len;
	}
	if (n > 0 && redisReaderFeed(link->reader, data, (size_t)n) != REDIS_OK)
		fail(link, LINK_SILENT);
}

void
link_start_tls(struct link *link, struct tls *tls)
{
	link->tls = tls;
	put_wire(link, tls == NULL ? -1 :
	    tls_receive(tls, NULL, 0, &link->plain, &link->wire));
}

bool
link_write(struct link *link, const void *data, size_t len)
{
	if (link->tls == NULL)
		put(link, data, len);
	else if (link->state == LINK_GOOD)
		put_wire(link, tls_send(link->tls, data, len, &link->wire));
	return link->state == LINK_GOOD;
}

static bool
send_formatted(struct link *link, char *encoded, int len)
{
	bool sent = len >= 0 && link_write(link, encoded, (size_t)len);

	redisFreeCommand(encoded);
	return sent;
}

bool
link_send(struct link *link, const struct arguments *request)
{
	struct arguments copy = *request;		/* hiredis lacks a const */
	char *encoded = NULL;
	int len = (int)redisFormatCommandArgv(&encoded, copy.cnt, copy.values,
	    copy.len);

	return send_formatted(link, encoded, len);
}

size_t
link_count_undelivered(const struct link *link)
{
	int queued = 0;

	(void)ioctl(link->fd, TIOCOUTQ, &queued);
	return (size_t)queued;
}

bool
link_await_input(const struct link *link, int64_t ns)
{
	struct pollfd p = { .fd = link->fd, .events = POLLIN };
	struct mono deadline = mono_after(ns);
	int rc;

	do
		rc = poll(&p, 1, mono_left_ms(deadline));
	while (rc == -1 && errno == EINTR);
	return rc == 1;
}

redisReply *
link_poll_reply(struct link *link)
{
	void *r = NULL;

	while (link->state == LINK_GOOD && r == NULL) {
		if (redisReaderGetReply(link->reader, &r) != REDIS_OK)
			fail(link, LINK_SILENT);
		else if (r == NULL && link_await_input(link, 0))
			receive(link, 0);
		else
			break;
	}
	return r;
}

redisReply *
link_read_reply(struct link *link)
{
	void *r = NULL;

	while (link->state == LINK_GOOD && r == NULL) {
		if (redisReaderGetReply(link->reader, &r) != REDIS_OK)
			fail(link, LINK_SILENT);
		else if (r == NULL)
			receive(link, 0);
	}
	return r;
}

static void
send_command(struct link *link, const char *format, va_list args)
{
	char *encoded = NULL;
	int len = redisvFormatCommand(&encoded, format, args);

	if (!send_formatted(link, encoded, len))
		fail(link, LINK_SILENT);
}

void
link_send_command(struct link *link, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	send_command(link, format, args);
	va_end(args);
}

redisReply *
link_run_command(struct link *link, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	send_command(link, format, args);
	va_end(args);
	return link_read_reply(link);
}

redisReply *
link_read_final_reply(struct link *link)
{
	void *r = NULL;

	if (link->state == LINK_CLOSED) {
		receive(link, MSG_DONTWAIT);
		(void)redisReaderGetReply(link->reader, &r);
	}
	return r;
}
