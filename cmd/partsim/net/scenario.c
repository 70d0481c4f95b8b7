/*
 * scenario: a file of lines.  All of it is read and checked first; then
 * it is a source whose answers nobody takes, and its first failure is the end.
 */

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "inside.h"
#include "lib/base/exits.h"

#define SCENARIO_MAX	(16U << 20)	/* bytes */

static bool
scenario_run(struct source *s)
{
	struct net *n = s->net;
	char line[NETCTL_LINE_MAX];
	struct buf reply = { 0 };

	if (n->ctl->state == NET_QUIT && n->ctl->failure_status == 0)
		n->ctl->late_line_no = s->line_no;
	while (!s->waiting && n->ctl->state == NET_RUNNING &&
	    source_read_line(s, line) == 1) {
		s->line_no++;
		reply.len = 0;
		if (net_run_line(n, line, s, &reply) == -1) {
			char *message;
			long status;

			reply.data[reply.len - 1] = '\0';
			status = strtol((char *)reply.data + 4, &message, 10);
			net_fail_scenario(n, (int)status, s->line_no,
			    message + 1);
		}
		if (s->closing)
			net_fail_scenario(n, EX_OSERR, s->line_no,
			    "out of memory");
	}
	buf_release(&reply);
	return s->waiting && n->ctl->state == NET_RUNNING;
}

static int
slurp(const struct net *n, int fd, struct buf *b)
{
	struct pollfd p[] = { { .fd = fd, .events = POLLIN },
	    { .fd = n->loop.wake, .events = POLLIN } };
	ssize_t r;

	/* poll(2) would wait for ever on a pipe that cannot be read. */
	if (read(fd, p, 0) == -1 && errno != EAGAIN)
		return -1;
	for (;;) {
		if (buf_reserve(b, 65536) == -1 || poll(p, 2, -1) == -1)
			return -1;
		if (p[1].revents != 0) {
			errno = EINTR;
			return -1;
		}
		r = read(fd, b->data + b->len, b->cap - b->len);
		if (r == -1 && errno == EAGAIN)
			continue;
		if (r <= 0)
			return (int)r;
		b->len += (size_t)r;
		if (b->len > SCENARIO_MAX) {
			errno = EFBIG;
			return -1;
		}
	}
}

/* Is the line a log's comment on a pause, kill, restart or power cut? */
static bool
is_logged_signal(const char *line)
{
	return strncmp(line, "# at ", strlen("# at ")) == 0 &&
	    strstr(line, " # processes=") != NULL &&
	    strstr(line, " resume ") == NULL;
}

/*
 * Parse every line of text, so that a mistake shows before anything is done.  A
 * seed that is not to count becomes a comment.
 */
static int
check(const struct net *n, struct buf *text, const char *name, char *err,
    size_t err_len)
{
	char line[NETCTL_LINE_MAX], why[NETCTL_ERR_MAX];
	struct netctl *c = malloc(sizeof(*c));
	uint64_t no = 0, first_signal = 0;
	size_t at = 0, len;
	int rc = 0;

	if (c == NULL)
		return -1;
	while (rc == 0 && at < text->len) {
		const unsigned char *nl = memchr(text->data + at, '\n',
		    text->len - at);

		no++;
		len = (nl != NULL ? (size_t)(nl - text->data) : text->len) -
		    at;
		if (len >= NETCTL_LINE_MAX ||
		    memchr(text->data + at, '\0', len) != NULL) {
			(void)snprintf(err, err_len, "%s:%" PRIu64 ": a line "
			    "too long, or with a NUL", name, no);
			rc = -1;
		} else {
			memcpy(line, text->data + at, len);
			line[len] = '\0';
			if (netctl_parse(c, line, why) == -1) {
				(void)snprintf(err, err_len, "%s:%" PRIu64
				    ": %s", name, no, why);
				rc = -1;
			} else if (n->ctl->has_seed && c->has_number &&
			    c->verb == NETCTL_SEED) {
				text->data[at] = '#';
			} else if (first_signal == 0 &&
			    is_logged_signal(line)) {
				first_signal = no;
			}
		}
		at += len + 1;
	}
	free(c);
	if (rc == 0 && first_signal > 0)
		warnx("%s:%" PRIu64 ": pauses, kills, power cuts and restarts "
		    "are comments in a log; to repeat them, remove the first "
		    "\"#\" of their lines", name, first_signal);
	if (rc == -1)
		errno = EBADMSG;
	return rc;
}

int
net_scenario(struct net *n, int fd, const char *name, char *err,
    size_t err_len)
{
	struct buf text = { 0 };
	struct source *s;
	int rc, saved;

	err[0] = '\0';
	rc = slurp(n, fd, &text);
	saved = errno;
	close(fd);
	errno = saved;
	if (rc == -1 || check(n, &text, name, err, err_len) == -1) {
		saved = errno;
		buf_release(&text);
		errno = saved;
		return -1;
	}
	free(n->ctl->scenario_name);
	if ((n->ctl->scenario_name = strdup(name)) == NULL ||
	    (s = source_new(n, -1, scenario_run)) == NULL) {
		buf_release(&text);
		return -1;
	}
	s->in = text;
	s->at_eof = true;
	n->ctl->scenario = s;
	n->ctl->state = NET_RUNNING;
	source_run(s);
	return 0;
}
