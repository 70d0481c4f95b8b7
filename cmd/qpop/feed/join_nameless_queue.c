/*
 * join_nameless_queue: qpop's side of "qpush | qpop"; see
 * lib/qpipe/handshake.h.
 */

#include <sys/socket.h>

#include <err.h>
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "feed.h"
#include "cmd/qpop/io/results_directory.h"
#include "lib/base/exits.h"
#include "lib/qpipe/handshake.h"

#define NO_STATUS	(-1)

static int qpush_fd = -1;
static int qpush_status = NO_STATUS;
static struct resume_words resume;
static struct handshake_packet created;

/* Could the operand "-" be the name of a queue, if no qpush joins us? */
static bool
may_dash_be_queue_name(const struct nameless_request *request)
{
	if (request->queue == NULL)
		return false;
	return request->command == NULL || access("./-/queue", F_OK) == 0;
}

static void
refuse_options_needing_name(const struct nameless_request *request)
{
	if (request->needs_name != NULL)
		opt_usage_because(request->usage,
		    "%s needs a queue with a name", request->needs_name);
}

/* Explain why the handshake has failed, and exit unless "-" can be a name. */
static void
report_no_qpush(const struct nameless_request *request)
{
	if (errno == EACCES)
		errx(EX_NOPERM, "qpush runs as another user; name a queue that "
		    "both users may use");
	if (request->queue != NULL) {
		if (errno == ESPIPE || request->quiet)
			return;
		if (errno == EPROTOTYPE)
			warnx("standard input " HANDSHAKE_SOCKET_HINT);
		warnx("no qpush has joined the pipe on standard input, so "
		    "\"-\" is taken as the name of a queue");
		return;
	}
	if (errno == EPROTOTYPE)
		opt_usage_because(request->usage, "no queue is named; standard "
		    "input " HANDSHAKE_SOCKET_HINT);
	if (errno == ESPIPE)
		opt_usage_because(request->usage, "no queue is named, and "
		    "standard input is not a pipe from qpush");
	if (errno == ESRCH)
		opt_usage_because(request->usage, "no queue is named, and no "
		    "qpush has joined" HANDSHAKE_USAGE_HINT);
	err(EX_OSERR, "cannot connect to the qpush in this pipeline");
}

static void
save_resume_command(const struct nameless_request *request)
{
	size_t count = 0;

	while (request->command != NULL && request->command[count] != NULL)
		count++;
	tempqueue_shell_quote_words(resume.options,
	    (const char *const *)request->options, request->options_cnt);
	tempqueue_shell_quote_words(resume.command,
	    (const char *const *)request->command, count);
	resume.is_redirected = request->results == NULL &&
	    !isatty(STDOUT_FILENO);
}

/* An error that ends qpop on the spot must not leave the queue unreported. */
static void
leave_at_exit(void)
{
	(void)nameless_leave();
}

const char *
nameless_join(const struct nameless_request *request)
{
	bool needs_qpush;

	if (request->queue != NULL && strcmp(request->queue, "-") != 0)
		return NULL;
	needs_qpush = !may_dash_be_queue_name(request);
	if (request->queue == NULL)
		refuse_options_needing_name(request);
	qpush_fd = handshake_connect_to_qpush(needs_qpush);
	if (qpush_fd == -1) {
		if (needs_qpush)
			report_no_qpush(request);
		return NULL;
	}
	/* Only now is it certain that "-" is not a name. */
	refuse_options_needing_name(request);
	/* Until our first packet, qpush reads nothing and makes no queue. */
	if (request->results != NULL &&
	    results_check_unused(request->results) == -1)
		exit(EX_CANTCREAT);
	save_resume_command(request);
	if (handshake_send(qpush_fd, &resume, sizeof(resume)) == -1 ||
	    handshake_receive(qpush_fd, &created, sizeof(created)) == -1)
		created.status = EX_IOERR;
	if (created.status != 0)
		errx(created.status, "qpush exited before it created the "
		    "queue");
	created.path[sizeof(created.path) - 1] = '\0';
	(void)atexit(leave_at_exit);
	return created.path;
}

/* Return the exit status that qpush has sent, or the fallback. */
static int
receive_qpush_exit_status(int fallback)
{
	struct handshake_packet end;

	if (handshake_receive(qpush_fd, &end, sizeof(end)) == -1)
		return fallback;
	return end.status;
}

bool
nameless_has_qpush_ended(void)
{
	struct pollfd news = { .fd = qpush_fd, .events = POLLIN };

	if (qpush_status == NO_STATUS && poll(&news, 1, 0) == 1)
		qpush_status = receive_qpush_exit_status(EX_IOERR);
	return qpush_status != NO_STATUS;
}

int
nameless_qpush_fd(void)
{
	if (qpush_status != NO_STATUS)
		return -1;
	return qpush_fd;
}

int
nameless_leave(void)
{
	if (qpush_fd == -1)
		return EX_OK;
	if (!nameless_has_qpush_ended()) {
		(void)shutdown(qpush_fd, SHUT_RDWR);
		qpush_status = receive_qpush_exit_status(NO_STATUS);
	}
	(void)close(qpush_fd);
	qpush_fd = -1;
	if (qpush_status == NO_STATUS)
		return EX_OK;
	if (qpush_status != EX_OK)
		warnx("the input was cut short: qpush failed or was killed");
	tempqueue_remove_or_report(created.path, &resume,
	    qpush_status == EX_OK);
	return qpush_status;
}
