/*
 * line_source: buffer the lines and answers of a control connection or
 * scenario.
 */

#include <sys/socket.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"

#define SOURCE_TIMERS	2

struct source *
source_new(struct net *net, int fd, bool (*run)(struct source *source))
{
	struct source *source;

	if (timers_reserve(&net->loop, SOURCE_TIMERS) == -1)
		return NULL;
	if ((source = calloc(1, sizeof(*source))) == NULL) {
		timers_unreserve(&net->loop, SOURCE_TIMERS);
		return NULL;
	}
	source->net = net;
	source->fd = fd;
	source->lookup_fd = -1;
	source->run = run;
	source->base_ns = source->used_ns = loop_now(&net->loop);
	if ((source->next = net->ctl->sources) != NULL)
		source->next->prev = source;
	net->ctl->sources = source;
	return source;
}

void
source_free(struct net *net, struct source *source)
{
	timer_disarm(&net->loop, &source->timer);
	timer_disarm(&net->loop, &source->within);
	timers_unreserve(&net->loop, SOURCE_TIMERS);
	if (net->ctl->sources == source)
		net->ctl->sources = source->next;
	else
		source->prev->next = source->next;
	if (source->next != NULL)
		source->next->prev = source->prev;
	if (source->fd != -1) {
		loop_unwatch(net->loop.controls, source->fd);
		close(source->fd);
		net->clients_cnt--;
	}
	if (source->lookup_fd != -1)
		close(source->lookup_fd);
	if (net->ctl->scenario == source) {
		net->ctl->scenario = NULL;
		if (net->ctl->state == NET_RUNNING)
			net->ctl->state = NET_IDLE;
	}
	buf_release(&source->in);
	buf_release(&source->out);
	free(source->wait);
	free(source);
}

/*
 * After quit, answers are held back until net_close() has unlocked the
 * directory.  The client can then start another net at once.
 */
bool
source_send_answers(struct source *source)
{
	ssize_t sent;

	if (source->net->ctl->state == NET_QUIT &&
	    source->net->ctl->dir_fd != -1)
		return true;
	while (source->out_off < source->out.len) {
		sent = send(source->fd, source->out.data + source->out_off,
		    source->out.len - source->out_off,
		    MSG_NOSIGNAL | MSG_DONTWAIT);
		if (sent == -1 && errno == EINTR)
			continue;
		if (sent == -1 && errno == EAGAIN)
			break;
		if (sent <= 0)
			return false;
		source->out_off += (size_t)sent;
	}
	if (source->out_off == source->out.len) {
		source->out_off = 0;
		if (source->out.cap > NETCTL_LINE_MAX)
			buf_release(&source->out);
		source->out.len = 0;
	}
	return true;
}

int
source_read_line(struct source *source, char line[NETCTL_LINE_MAX])
{
	const unsigned char *from = source->in.data + source->in_off, *newline;
	size_t left = source->in.len - source->in_off, len;

	if (left == 0)
		return 0;
	newline = memchr(from, '\n', left);
	if (newline == NULL && !source->at_eof)
		return left >= NETCTL_LINE_MAX ? -1 : 0;
	len = newline != NULL ? (size_t)(newline - from) : left;
	if (len >= NETCTL_LINE_MAX)
		return -1;
	/* A NUL would hide the rest of the line from the parser. */
	for (size_t i = 0; i < len; i++)
		if ((line[i] = (char)from[i]) == '\0')
			line[i] = '\001';
	line[len] = '\0';
	source->in_off += newline != NULL ? len + 1 : len;
	if (source->in_off >= source->in.len / 2) {
		buf_drop(&source->in, source->in_off);
		source->in_off = 0;
	}
	return 1;
}

int
source_unread(struct source *source, const char *line)
{
	size_t rest_len = source->in.len - source->in_off;
	struct buf in = { 0 };

	if (buf_printf(&in, "%s\n", line) == -1 ||
	    buf_put(&in, source->in.data + source->in_off, rest_len) == -1) {
		buf_release(&in);
		return -1;
	}
	buf_release(&source->in);
	source->in = in;
	source->in_off = 0;
	if (source->line_no > 0)
		source->line_no--;
	return 0;
}

void
source_run_lines(struct source *source)
{
	if (!source->run(source))
		source_free(source->net, source);
}

void
source_free_all(struct net *net)
{
	struct source *source;

	while ((source = net->ctl->sources) != NULL) {
		if (source->quits && source->out.len > 0 &&
		    net->cut_short > 0) {
			/* Remove the newline. */
			source->out.len--;
			(void)buf_printf(&source->out, " cut-short=%zu\n",
			    net->cut_short);
		}
		if (source->fd != -1)
			(void)source_send_answers(source);
		source_free(net, source);
	}
}
