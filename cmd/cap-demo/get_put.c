/* get_put: the verbs get and put, which send one request to one replica. */

#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cap-demo.h"
#include "cmd/cap-demo/store/abd_quorum.h"
#include "cmd/cap-demo/store/buffered_conn.h"
#include "lib/base/clock.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/cli/quote.h"
#include "lib/os/sock.h"

/* Wait this much longer than -W, so that the replica can report its timeout. */
#define GRACE_NS	(200 * NUM_NS_PER_MS)
#define START_REPLICAS	"for i in 1 2 3; do cap-demo node -C %s -i $i & done"
#define PAUSE_US	20000
/* A replica counts as just started for this long. */
#define STARTING_NS	(5 * NUM_NS_PER_S)
#define READ_LEN	4096

enum { NOT_SENT = -1, NO_REPLY, GOT_REPLY };

static void
wait_for_socket(struct conn *conn, short events, struct mono deadline)
{
	struct pollfd watch = { .fd = conn->fd, .events = events };

	if (poll(&watch, 1, mono_left_ms(deadline)) == -1 && errno != EINTR)
		err(EX_OSERR, "cannot wait for events");
}

/*
 * Send a request and wait for its reply.  Return GOT_REPLY, NO_REPLY if the
 * replica may have received the request, or NOT_SENT if it definitely has not.
 */
static int
send_and_await_reply(struct conn *conn, const struct regwire_msg *request,
    struct regwire_msg *reply, struct mono deadline)
{
	size_t used;
	int rc;

	/* A replica does nothing about a request that is not complete. */
	conn_queue_message(conn, request);
	while ((rc = conn_flush(conn)) == 0 && conn->out.len > 0 &&
	    !mono_passed(deadline))
		wait_for_socket(conn, POLLOUT, deadline);
	if (rc == -1 || conn->out.len > 0)
		return NOT_SENT;
	for (;;) {
		if ((rc = conn_peek_message(conn, reply, &used)) == 1)
			return GOT_REPLY;
		if (rc == -1 || mono_passed(deadline))
			return NO_REPLY;
		wait_for_socket(conn, POLLIN, deadline);
		if (conn_read_input(conn) == -1)
			return NO_REPLY;
	}
}

static void
read_value_from_stdin(struct buf *out)
{
	ssize_t read_len;

	for (;;) {
		if (buf_reserve(out, READ_LEN) == -1)
			err(EX_OSERR, NULL);
		read_len = read(STDIN_FILENO, out->data + out->len, READ_LEN);
		if (read_len == -1 && errno == EINTR)
			continue;
		if (read_len == -1)
			err(EX_IOERR, "stdin");
		if (read_len == 0)
			return;
		out->len += (size_t)read_len;
		if (out->len > DVV_VALUE_MAX)
			errx(EX_DATAERR, "the value is longer than %d bytes",
			    DVV_VALUE_MAX);
	}
}

static int
print_versions(const struct options *options, const struct regwire_msg *reply)
{
	const struct dvv *entry = &reply->entry;

	if (entry->cnt == 0)
		return EX_NO;
	for (size_t i = 0; i < entry->cnt; i++) {
		const struct dvv_version *version = &entry->versions[i];

		if (fwrite(version->value, 1, version->len,
		    stdout) != version->len || putchar('\n') == EOF)
			err(EX_IOERR, "stdout");
		if (options->verbose)
			warnx("n%u at %ju.%03ju, %s", version->stamp.node,
			    (uintmax_t)(version->stamp.hlc >> 16) / 1000,
			    (uintmax_t)(version->stamp.hlc >> 16) % 1000,
			    version->level == REGWIRE_STRONG ?
			    "strong" : "eventual");
	}
	if (fflush(stdout) == EOF)
		err(EX_IOERR, "stdout");
	return EX_OK;
}

static int
print_result_or_exit(const struct options *options, bool is_put, int rc,
    const struct regwire_msg *reply)
{
	if (rc == NOT_SENT)
		errx(EX_UNAVAILABLE, "n%u did not take the request: nothing "
		    "was done", options->id);
	if (rc == NO_REPLY && is_put)
		errx(EX_UNKNOWN, "n%u did not answer: the write may or may "
		    "not happen", options->id);
	if (rc == NO_REPLY)
		errx(EX_UNAVAILABLE, "n%u did not answer", options->id);
	if (reply->type != REGWIRE_RESULT)
		errx(EX_SOFTWARE, "n%u sent an unexpected reply", options->id);
	if (reply->outcome == ABD_REFUSED)
		errx(EX_UNAVAILABLE, "refused: %s",
		    regwire_reason_name(reply->reason));
	if (reply->outcome == ABD_UNKNOWN)
		errx(EX_UNKNOWN, "%s: the write may or may not happen",
		    regwire_reason_name(reply->reason));
	return is_put ? EX_OK : print_versions(options, reply);
}

static _Noreturn void
exit_without_replica(const struct options *options, const char *path)
{
	warn("n%u is not running: %s", options->id, path);
	if (access(options->dir, F_OK) == -1)
		warnx("to start three replicas, type: " START_REPLICAS,
		    quote_word(options->dir));
	exit(EX_UNAVAILABLE);
}

/* Retry until the deadline, because the replica may be just starting. */
static int
connect_to_replica(const struct options *options, const char *path,
    struct mono deadline)
{
	int fd;

	while ((fd = sock_connect(path)) == -1) {
		if (errno == EACCES || errno == EPERM)
			err(EX_NOPERM, "%s", path);
		if (mono_passed(deadline))
			exit_without_replica(options, path);
		(void)usleep(PAUSE_US);
	}
	return fd;
}

/*
 * Was the replica's socket created only moments ago?  The replica may then not
 * have reached its peers yet, so a refusal is worth a retry.
 */
static bool
has_replica_just_started(const char *path)
{
	struct stat st;
	int64_t age;

	if (stat(path, &st) == -1)
		return false;
	age = wall_now_ns() - (st.st_ctim.tv_sec * NUM_NS_PER_S +
	    st.st_ctim.tv_nsec);
	return age >= 0 && age < STARTING_NS;
}

static bool
is_no_majority_refusal(const struct regwire_msg *reply)
{
	return reply->type == REGWIRE_RESULT && reply->outcome == ABD_REFUSED &&
	    reply->reason == REGWIRE_NO_MAJORITY;
}

static int
run_get_or_put(struct options *options, bool is_put, char *operands[])
{
	int64_t wait_ns = options->wait_ns >= 0 ?
	    options->wait_ns : 5 * NUM_NS_PER_S;
	struct regwire_msg reply = { 0 }, request = { .id = 1,
	    .type = is_put ? REGWIRE_PUT : REGWIRE_GET,
	    .level = options->level == LEVEL_EVENTUAL ? REGWIRE_EVENTUAL :
	    REGWIRE_STRONG };
	char *path;
	struct conn conn = { .fd = -1 };
	struct mono deadline, reply_deadline;
	struct buf value = { 0 };
	int rc, status;

	if (options->dir == NULL)
		errx(EX_USAGE, "%s: name the replicas' directory with -C; to "
		    "start three, type: " START_REPLICAS, options->verb,
		    "store");
	if (options->id == 0)
		options->id = 1;
	path = make_replica_path(options->dir, options->id, "client");
	request.key = (const unsigned char *)operands[0];
	request.key_len = strlen(operands[0]);
	if (request.key_len == 0 || request.key_len > REGWIRE_KEY_MAX)
		errx(EX_DATAERR,
		    "the key must be 1 to %d bytes long", REGWIRE_KEY_MAX);
	if (is_put && operands[1] == NULL)
		read_value_from_stdin(&value);
	else if (is_put && buf_put_str(&value, operands[1]) == -1)
		err(EX_OSERR, NULL);
	if (value.len > DVV_VALUE_MAX)
		errx(EX_DATAERR, "the value is longer than %d bytes",
		    DVV_VALUE_MAX);
	request.value = value.data;
	request.value_len = value.len;
	/* One deadline covers all attempts. */
	deadline = mono_after(wait_ns);
	reply_deadline = mono_after(wait_ns + GRACE_NS);
	do {
		regwire_release(&reply);
		conn_close(&conn);
		conn.fd = connect_to_replica(options, path, deadline);
		request.wait_ms = (uint32_t)mono_left_ms(deadline);
		rc = send_and_await_reply(&conn, &request, &reply,
		    reply_deadline);
	} while (rc == GOT_REPLY && is_no_majority_refusal(&reply) &&
	    has_replica_just_started(path) && !mono_passed(deadline) &&
	    usleep(PAUSE_US) == 0);
	status = print_result_or_exit(options, is_put, rc, &reply);
	regwire_release(&reply);
	conn_close(&conn);
	buf_release(&value);
	free(path);
	return status;
}

int
get_main(struct options *options, char *operands[])
{
	return run_get_or_put(options, false, operands);
}

int
put_main(struct options *options, char *operands[])
{
	return run_get_or_put(options, true, operands);
}
