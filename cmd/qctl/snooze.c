/* snooze: set the wait before the next try of the job in which we run. */

#include "qctl.h"

#include <sys/socket.h>

#include <err.h>
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/qcli/due_parse.h"
#include "lib/qpipe/snooze_ticket.h"

/* A NATS server adds the delay to its own clock, which must not overflow. */
#define DELAY_MAX_DAYS	3650
#define DELAY_MAX_NS	(NUM_NS_PER_S * 86400 * DELAY_MAX_DAYS)

static struct snooze_wait
parse_wait(const char *text)
{
	struct snooze_wait wait = { 0 };
	int64_t now_ns = wall_now_ns();

	if (num_duration(text, &wait.delay_ns) == -1 &&
	    due_parse(text, now_ns, &wait.due_ns) == -1)
		errx(EX_USAGE, "snooze %s: not a duration, such as 5m, nor a "
		    "time, such as 18:30 or 2026-12-24T08:00", text);
	if (wait.delay_ns > DELAY_MAX_NS || wait.due_ns > now_ns + DELAY_MAX_NS)
		errx(EX_USAGE, "snooze %s: the longest delay is %dd", text,
		    DELAY_MAX_DAYS);
	return wait;
}

static struct snooze_ticket
read_job_ticket_or_exit(void)
{
	struct snooze_ticket ticket;

	if (snooze_read_ticket(&ticket) == 0)
		return ticket;
	if (errno == ENOENT && getenv("Q_SLOT") == NULL)
		errx(EX_USAGE, "snooze works only inside a job of qpop; "
		    "elsewhere use qpush -D, or qctl nack -D for a lease");
	errx(EX_UNAVAILABLE, "cannot snooze: this job's qpop is older than "
	    "0.7.0, or the variables that it set have been changed");
}

static _Noreturn void
report_unreachable_qpop(void)
{
	if (errno == EACCES)
		errx(EX_NOPERM, "cannot snooze: this job's qpop runs as "
		    "another user");
	if (errno == ECONNREFUSED || errno == ECONNRESET || errno == EPIPE)
		errx(EX_UNAVAILABLE, "cannot snooze: this job's qpop has "
		    "ended, or is in another network namespace");
	err(EX_OSERR, "cannot snooze");
}

/*
 * A long wait prints no warning, because our standard error goes through the
 * same qpop that is not answering.
 */
static unsigned char
await_answer(int fd)
{
	struct pollfd qpop = { .fd = fd, .events = POLLIN };
	unsigned char answer = 0;
	ssize_t len;

	(void)poll(&qpop, 1, -1);
	len = recv(fd, &answer, sizeof(answer), 0);
	if (len == 0)
		errno = ECONNRESET;
	if (len <= 0)
		report_unreachable_qpop();
	return answer;
}

static unsigned char
send_snooze_request(struct snooze_wait wait)
{
	const struct snooze_ticket ticket = read_job_ticket_or_exit();
	const struct snooze_request request = { ticket.job, wait };
	char name[PIPE_SOCKET_NAME_MAX];
	unsigned char answer;
	int fd;

	snooze_name_socket(name, ticket.endpoint);
	fd = pipe_socket_connect(name);
	if (fd == -1 || send(fd, &request, sizeof(request), MSG_NOSIGNAL) == -1)
		report_unreachable_qpop();
	answer = await_answer(fd);
	(void)close(fd);
	return answer;
}

int
qctl_snooze(const struct options *options, int argc, char *argv[])
{
	(void)options;
	(void)argc;
	switch (send_snooze_request(parse_wait(argv[0]))) {
	case SNOOZE_ACCEPTED:
		return EX_OK;
	case SNOOZE_AT_MOST_ONCE:
		errx(EX_USAGE, "cannot snooze: qpop -m allows no further try");
	case SNOOZE_SEVERAL_MESSAGES:
		errx(EX_USAGE, "cannot snooze: a worker with -b has several "
		    "messages at a time; run it without -b");
	default:
		errx(EX_UNAVAILABLE, "cannot snooze: the job is not running; "
		    "snooze before it exits or answers");
	}
}
