/*
 * scenario: run a file of verbs.  The whole file is read and checked first.
 * Its answers are discarded, and its first failure ends it.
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

#define READ_LEN	65536
#define SCENARIO_MAX	(16U << 20)	/* The most bytes in a scenario. */

static bool
run_scenario_lines(struct source *source)
{
	struct net *net = source->net;
	char line[NETCTL_LINE_MAX];
	struct buf reply = { 0 };

	if (net->ctl->state == NET_QUIT && net->ctl->failure_status == 0)
		net->ctl->late_line_no = source->line_no;
	while (!source->waiting && net->ctl->state == NET_RUNNING &&
	    source_read_line(source, line) == 1) {
		source->line_no++;
		reply.len = 0;
		if (net_run_line(net, line, source, &reply) == -1) {
			char *message;
			long status;

			reply.data[reply.len - 1] = '\0';
			status = strtol((char *)reply.data + 4, &message, 10);
			net_fail_scenario(net, (int)status, source->line_no,
			    message + 1);
		}
		if (source->closing)
			net_fail_scenario(net, EX_OSERR, source->line_no,
			    "out of memory");
	}
	buf_release(&reply);
	return source->waiting && net->ctl->state == NET_RUNNING;
}

static int
read_whole_file(const struct net *net, int fd, struct buf *text)
{
	struct pollfd polled[] = { { .fd = fd, .events = POLLIN },
	    { .fd = net->loop.wake, .events = POLLIN } };
	ssize_t got;

	/* poll(2) would wait for ever on a pipe that cannot be read. */
	if (read(fd, polled, 0) == -1 && errno != EAGAIN)
		return -1;
	for (;;) {
		if (buf_reserve(text, READ_LEN) == -1 ||
		    poll(polled, 2, -1) == -1)
			return -1;
		if (polled[1].revents != 0) {
			errno = EINTR;
			return -1;
		}
		got = read(fd, text->data + text->len, text->cap - text->len);
		if (got == -1 && errno == EAGAIN)
			continue;
		if (got <= 0)
			return (int)got;
		text->len += (size_t)got;
		if (text->len > SCENARIO_MAX) {
			errno = EFBIG;
			return -1;
		}
	}
}

/* Is the line a log's comment on a pause, kill, restart or power cut? */
static bool
is_node_fault_comment(const char *line)
{
	return strncmp(line, "# at ", strlen("# at ")) == 0 &&
	    strstr(line, " # processes=") != NULL &&
	    strstr(line, " resume ") == NULL;
}

/*
 * Parse every line, so that a mistake is reported before anything runs.  If -s
 * was given, turn the scenario's own seeds into comments.
 */
static int
check_syntax(const struct net *net, struct buf *text, const char *name,
    char *err, size_t err_len)
{
	char line[NETCTL_LINE_MAX], why[NETCTL_ERR_MAX];
	struct netctl *command = malloc(sizeof(*command));
	uint64_t line_no = 0, first_signal = 0;
	size_t at = 0, len;
	int rc = 0;

	if (command == NULL)
		return -1;
	while (rc == 0 && at < text->len) {
		const unsigned char *newline = memchr(text->data + at, '\n',
		    text->len - at);

		line_no++;
		len = (newline != NULL ? (size_t)(newline - text->data) :
		    text->len) - at;
		if (len >= NETCTL_LINE_MAX ||
		    memchr(text->data + at, '\0', len) != NULL) {
			(void)snprintf(err, err_len, "%s:%" PRIu64 ": a line "
			    "too long, or with a NUL", name, line_no);
			rc = -1;
		} else {
			memcpy(line, text->data + at, len);
			line[len] = '\0';
			if (netctl_parse(command, line, why) == -1) {
				(void)snprintf(err, err_len, "%s:%" PRIu64
				    ": %s", name, line_no, why);
				rc = -1;
			} else if (net->ctl->has_seed && command->has_number &&
			    command->verb == NETCTL_SEED) {
				text->data[at] = '#';
			} else if (first_signal == 0 &&
			    is_node_fault_comment(line)) {
				first_signal = line_no;
			}
		}
		at += len + 1;
	}
	free(command);
	if (rc == 0 && first_signal > 0)
		warnx("%s:%" PRIu64 ": pauses, kills, power cuts and restarts "
		    "are comments in a log; to repeat them, remove the first "
		    "\"#\" of their lines", name, first_signal);
	if (rc == -1)
		errno = EBADMSG;
	return rc;
}

int
net_start_scenario(struct net *net, int fd, const char *name, char *err,
    size_t err_len)
{
	struct buf text = { 0 };
	struct source *source;
	int rc, saved;

	err[0] = '\0';
	rc = read_whole_file(net, fd, &text);
	saved = errno;
	close(fd);
	errno = saved;
	if (rc == -1 || check_syntax(net, &text, name, err, err_len) == -1) {
		saved = errno;
		buf_release(&text);
		errno = saved;
		return -1;
	}
	free(net->ctl->scenario_name);
	if ((net->ctl->scenario_name = strdup(name)) == NULL ||
	    (source = source_new(net, -1, run_scenario_lines)) == NULL) {
		buf_release(&text);
		return -1;
	}
	source->in = text;
	source->at_eof = true;
	net->ctl->scenario = source;
	net->ctl->state = NET_RUNNING;
	source_run_lines(source);
	return 0;
}
