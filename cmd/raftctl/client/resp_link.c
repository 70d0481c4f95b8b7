/* resp_link: speak the Redis protocol over a blocking socket with timeouts. */

#include "resp_link.h"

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
	if ((link = calloc(1, sizeof(*link))) == NULL ||
	    fcntl(fd, F_SETFL, 0) == -1 ||
	    (link->reader = redisReaderCreate()) == NULL) {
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

/*
 * Keep the most specific failure; later values of the enum are more specific.
 */
static void
record_failure(struct link *link, enum link_state state)
{
	if (state > link->state)
		link->state = state;
}

static void
write_socket(struct link *link, const unsigned char *data, size_t len)
{
	for (size_t offset = 0; offset < len && link->state == LINK_GOOD;) {
		ssize_t written = write(link->fd, data + offset, len - offset);

		if (written >= 0)
			offset += (size_t)written;
		else if (errno != EINTR)
			record_failure(link,
			    errno == EAGAIN ? LINK_SILENT : LINK_CLOSED);
	}
}

/* Send the bytes that a TLS function has produced, even if it has failed. */
static void
flush_tls_output(struct link *link, int tls_result)
{
	write_socket(link, link->wire.data, link->wire.len);
	link->wire.len = 0;
	if (tls_result == -1)
		record_failure(link, LINK_BAD_TLS);
}

static void
receive_into_parser(struct link *link, int flags)
{
	char raw[16384];
	const char *data = raw;
	ssize_t len = recv(link->fd, raw, sizeof(raw), flags);

	if (len == 0 || (len == -1 && errno != EINTR))
		record_failure(link,
		    len == -1 && errno == EAGAIN ? LINK_SILENT : LINK_CLOSED);
	if (len > 0 && link->tls != NULL) {
		link->plain.len = 0;
		flush_tls_output(link, tls_receive(link->tls, raw, (size_t)len,
		    &link->plain, &link->wire));
		data = (const char *)link->plain.data;
		len = (ssize_t)link->plain.len;
	}
	if (len > 0 &&
	    redisReaderFeed(link->reader, data, (size_t)len) != REDIS_OK)
		record_failure(link, LINK_SILENT);
}

void
link_start_tls(struct link *link, struct tls *tls)
{
	link->tls = tls;
	flush_tls_output(link, tls == NULL ? -1 :
	    tls_receive(tls, NULL, 0, &link->plain, &link->wire));
}

bool
link_write(struct link *link, const void *data, size_t len)
{
	if (link->tls == NULL)
		write_socket(link, data, len);
	else if (link->state == LINK_GOOD)
		flush_tls_output(link,
		    tls_send(link->tls, data, len, &link->wire));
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
	/* hiredis does not accept a const array of arguments. */
	struct arguments copy = *request;
	char *encoded = NULL;
	int len = (int)redisFormatCommandArgv(&encoded, copy.cnt, copy.values,
	    copy.len);

	return send_formatted(link, encoded, len);
}

size_t
link_send_queue_bytes(const struct link *link)
{
	int queued = 0;

	(void)ioctl(link->fd, TIOCOUTQ, &queued);
	return (size_t)queued;
}

bool
link_await_input(const struct link *link, int64_t ns)
{
	struct pollfd input = { .fd = link->fd, .events = POLLIN };
	struct mono deadline = mono_after(ns);
	int rc;

	do
		rc = poll(&input, 1, mono_left_ms(deadline));
	while (rc == -1 && errno == EINTR);
	return rc == 1;
}

redisReply *
link_poll_reply(struct link *link)
{
	void *reply = NULL;

	while (link->state == LINK_GOOD && reply == NULL) {
		if (redisReaderGetReply(link->reader, &reply) != REDIS_OK)
			record_failure(link, LINK_SILENT);
		else if (reply == NULL && link_await_input(link, 0))
			receive_into_parser(link, 0);
		else
			break;
	}
	return reply;
}

redisReply *
link_read_reply(struct link *link)
{
	void *reply = NULL;

	while (link->state == LINK_GOOD && reply == NULL) {
		if (redisReaderGetReply(link->reader, &reply) != REDIS_OK)
			record_failure(link, LINK_SILENT);
		else if (reply == NULL)
			receive_into_parser(link, 0);
	}
	return reply;
}

static void
send_command(struct link *link, const char *format, va_list args)
{
	char *encoded = NULL;
	int len = redisvFormatCommand(&encoded, format, args);

	if (!send_formatted(link, encoded, len))
		record_failure(link, LINK_SILENT);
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
link_read_reply_after_close(struct link *link)
{
	void *reply = NULL;

	if (link->state == LINK_CLOSED) {
		receive_into_parser(link, MSG_DONTWAIT);
		(void)redisReaderGetReply(link->reader, &reply);
	}
	return reply;
}
