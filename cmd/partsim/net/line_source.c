/*
 * line_source: where lines come from: a control connection, or a scenario.  Its
 * run() obeys what has come.
 */

#include <sys/socket.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"

#define SOURCE_TIMERS	2

struct source *
source_new(struct net *n, int fd, bool (*run)(struct source *s))
{
	struct source *s;

	if (timers_reserve(&n->loop, SOURCE_TIMERS) == -1)
		return NULL;
	if ((s = calloc(1, sizeof(*s))) == NULL) {
		timers_release(&n->loop, SOURCE_TIMERS);
		return NULL;
	}
	s->net = n;
	s->fd = fd;
	s->lookup_fd = -1;
	s->run = run;
	s->base_ns = s->used_ns = loop_now(&n->loop);
	if ((s->next = n->ctl->sources) != NULL)
		s->next->prev = s;
	n->ctl->sources = s;
	return s;
}

void
source_free(struct net *n, struct source *s)
{
	timer_disarm(&n->loop, &s->timer);
	timer_disarm(&n->loop, &s->within);
	timers_release(&n->loop, SOURCE_TIMERS);
	if (n->ctl->sources == s)
		n->ctl->sources = s->next;
	else
		s->prev->next = s->next;
	if (s->next != NULL)
		s->next->prev = s->prev;
	if (s->fd != -1) {
		loop_unwatch(n->loop.controls, s->fd);
		close(s->fd);
		n->clients_cnt--;
	}
	if (s->lookup_fd != -1)
		close(s->lookup_fd);
	if (n->ctl->scenario == s) {
		n->ctl->scenario = NULL;
		if (n->ctl->state == NET_RUNNING)
			n->ctl->state = NET_IDLE;
	}
	buf_release(&s->in);
	buf_release(&s->out);
	free(s->wait);
	free(s);
}

/*
 * Whoever says quit is answered when another net may come up: net_close()
 * sends what is held back here.
 */
bool
source_flush(struct source *s)
{
	ssize_t w;

	if (s->net->ctl->state == NET_QUIT && s->net->ctl->dir_fd != -1)
		return true;
	while (s->out_off < s->out.len) {
		w = send(s->fd, s->out.data + s->out_off,
		    s->out.len - s->out_off, MSG_NOSIGNAL | MSG_DONTWAIT);
		if (w == -1 && errno == EINTR)
			continue;
		if (w == -1 && errno == EAGAIN)
			break;
		if (w <= 0)
			return false;
		s->out_off += (size_t)w;
	}
	if (s->out_off == s->out.len) {
		s->out_off = 0;
		if (s->out.cap > NETCTL_LINE_MAX)
			buf_release(&s->out);
		s->out.len = 0;
	}
	return true;
}

int
source_read_line(struct source *s, char line[NETCTL_LINE_MAX])
{
	const unsigned char *from = s->in.data + s->in_off, *nl;
	size_t left = s->in.len - s->in_off, len;

	if (left == 0)
		return 0;
	nl = memchr(from, '\n', left);
	if (nl == NULL && !s->at_eof)
		return left >= NETCTL_LINE_MAX ? -1 : 0;
	len = nl != NULL ? (size_t)(nl - from) : left;
	if (len >= NETCTL_LINE_MAX)
		return -1;
	/* A NUL would hide the rest of the line from the parser. */
	for (size_t i = 0; i < len; i++)
		if ((line[i] = (char)from[i]) == '\0')
			line[i] = '\001';
	line[len] = '\0';
	s->in_off += nl != NULL ? len + 1 : len;
	if (s->in_off >= s->in.len / 2) {
		buf_drop(&s->in, s->in_off);
		s->in_off = 0;
	}
	return 1;
}

int
source_unread(struct source *s, const char *line)
{
	size_t rest_len = s->in.len - s->in_off;
	struct buf in = { 0 };

	if (buf_printf(&in, "%s\n", line) == -1 ||
	    buf_put(&in, s->in.data + s->in_off, rest_len) == -1) {
		buf_release(&in);
		return -1;
	}
	buf_release(&s->in);
	s->in = in;
	s->in_off = 0;
	if (s->line_no > 0)
		s->line_no--;
	return 0;
}

void
source_run(struct source *s)
{
	if (!s->run(s))
		source_free(s->net, s);
}

void
source_free_all(struct net *n)
{
	struct source *s;

	while ((s = n->ctl->sources) != NULL) {
		if (s->quits && s->out.len > 0 && n->cut_short > 0) {
			s->out.len--;		/* the newline */
			(void)buf_printf(&s->out, " cut-short=%zu\n",
			    n->cut_short);
		}
		if (s->fd != -1)
			(void)source_flush(s);
		source_free(n, s);
	}
}
