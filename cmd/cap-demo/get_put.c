/* get_put: the verbs get and put, through one replica. */

#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cap-demo.h"
#include "cmd/cap-demo/store/abd.h"
#include "cmd/cap-demo/store/conn.h"
#include "lib/base/clock.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/cli/quote.h"
#include "lib/os/sock.h"

/* For the answer that says that time is up. */
#define GRACE_NS	(200 * NUM_NS_PER_MS)
#define START_REPLICAS	"for i in 1 2 3; do cap-demo node -C %s -i $i & done"
#define PAUSE_US	20000
#define NEW_NS		(5 * NUM_NS_PER_S)	/* a replica is, for so long */

static void
wait_for(struct conn *c, short events, struct mono deadline)
{
	struct pollfd p = { .fd = c->fd, .events = events };

	if (poll(&p, 1, mono_left_ms(deadline)) == -1 && errno != EINTR)
		err(EX_OSERR, "cannot wait for events");
}

/*
 * 1 and its answer, 0 it may have been asked but did not answer, -1 it was
 * surely not asked.
 */
static int
ask(struct conn *c, const struct regwire_msg *q, struct regwire_msg *a,
    struct mono deadline)
{
	size_t used;
	int rc;

	/* A replica does nothing about a request that is not complete. */
	conn_put(c, q);
	while ((rc = conn_flush(c)) == 0 && c->out.len > 0 &&
	    !mono_passed(deadline))
		wait_for(c, POLLOUT, deadline);
	if (rc == -1 || c->out.len > 0)
		return -1;
	for (;;) {
		if ((rc = conn_next(c, a, &used)) == 1)
			return 1;
		if (rc == -1 || mono_passed(deadline))
			return 0;
		wait_for(c, POLLIN, deadline);
		if (conn_fill(c) == -1)
			return 0;
	}
}

/* The value of put, from an operand or standard input. */
static void
read_value(struct buf *b)
{
	ssize_t r;

	for (;;) {
		if (buf_reserve(b, 4096) == -1)
			err(EX_OSERR, NULL);
		r = read(STDIN_FILENO, b->data + b->len, 4096);
		if (r == -1 && errno == EINTR)
			continue;
		if (r == -1)
			err(EX_IOERR, "stdin");
		if (r == 0)
			return;
		b->len += (size_t)r;
		if (b->len > DVV_VALUE_MAX)
			errx(EX_DATAERR, "the value is longer than %d bytes",
			    DVV_VALUE_MAX);
	}
}

static int
show(const struct options *o, const struct regwire_msg *a)
{
	const struct dvv *e = &a->entry;

	if (e->cnt == 0)
		return EX_NO;
	for (size_t i = 0; i < e->cnt; i++) {
		const struct dvv_version *v = &e->versions[i];

		if (fwrite(v->value, 1, v->len, stdout) != v->len ||
		    putchar('\n') == EOF)
			err(EX_IOERR, "stdout");
		if (o->verbose)
			warnx("n%u at %ju.%03ju, %s", v->stamp.node,
			    (uintmax_t)(v->stamp.hlc >> 16) / 1000,
			    (uintmax_t)(v->stamp.hlc >> 16) % 1000,
			    v->level == REGWIRE_STRONG ? "strong" : "eventual");
	}
	if (fflush(stdout) == EOF)
		err(EX_IOERR, "stdout");
	return EX_OK;
}

static int
conclude(const struct options *o, bool put, int rc, const struct regwire_msg *a)
{
	if (rc == -1)
		errx(EX_UNAVAILABLE, "n%u did not take the request: nothing "
		    "was done", o->id);
	if (rc == 0 && put)
		errx(EX_UNKNOWN, "n%u did not answer: the write may or may "
		    "not happen", o->id);
	if (rc == 0)
		errx(EX_UNAVAILABLE, "n%u did not answer", o->id);
	if (a->type != REGWIRE_RESULT)
		errx(EX_SOFTWARE, "n%u sent an unexpected reply", o->id);
	if (a->outcome == ABD_REFUSED)
		errx(EX_UNAVAILABLE, "refused: %s",
		    regwire_reason_name(a->reason));
	if (a->outcome == ABD_UNKNOWN)
		errx(EX_UNKNOWN, "%s: the write may or may not happen",
		    regwire_reason_name(a->reason));
	return put ? EX_OK : show(o, a);
}

static _Noreturn void
exit_without_replica(const struct options *o, const char *path)
{
	warn("n%u is not running: %s", o->id, path);
	if (access(o->dir, F_OK) == -1)
		warnx("to start three replicas, type: " START_REPLICAS,
		    quote_word(o->dir));
	exit(EX_UNAVAILABLE);
}

/* Wait for a replica that is just starting. */
static int
connect_to(const struct options *o, const char *path, struct mono deadline)
{
	int fd;

	while ((fd = sock_connect(path)) == -1) {
		if (errno == EACCES || errno == EPERM)
			err(EX_NOPERM, "%s", path);
		if (mono_passed(deadline))
			exit_without_replica(o, path);
		(void)usleep(PAUSE_US);
	}
	return fd;
}

/* Replicas that start together see each other after a moment. */
static bool
is_new(const char *path)
{
	struct stat st;
	int64_t age;

	if (stat(path, &st) == -1)
		return false;
	age = wall_now_ns() - (st.st_ctim.tv_sec * NUM_NS_PER_S +
	    st.st_ctim.tv_nsec);
	return age >= 0 && age < NEW_NS;
}

static bool
is_alone(const struct regwire_msg *a)
{
	return a->type == REGWIRE_RESULT && a->outcome == ABD_REFUSED &&
	    a->reason == REGWIRE_NO_MAJORITY;
}

static int
do_one(struct options *o, bool put, char *operands[])
{
	int64_t wait_ns = o->wait_ns >= 0 ? o->wait_ns : 5 * NUM_NS_PER_S;
	struct regwire_msg a = { 0 }, q = { .id = 1,
	    .type = put ? REGWIRE_PUT : REGWIRE_GET,
	    .level = o->level == LEVEL_EVENTUAL ? REGWIRE_EVENTUAL :
	    REGWIRE_STRONG };
	char *path;
	struct conn c = { .fd = -1 };
	struct mono deadline, end;
	struct buf value = { 0 };
	int rc, status;

	if (o->dir == NULL)
		errx(EX_USAGE, "%s: name the replicas' directory with -C; to "
		    "start three, type: " START_REPLICAS, o->job, "store");
	if (o->id == 0)
		o->id = 1;
	path = path_of(o->dir, o->id, "client");
	q.key = (const unsigned char *)operands[0];
	q.key_len = strlen(operands[0]);
	if (q.key_len == 0 || q.key_len > REGWIRE_KEY_MAX)
		errx(EX_DATAERR,
		    "the key must be 1 to %d bytes long", REGWIRE_KEY_MAX);
	if (put && operands[1] == NULL)
		read_value(&value);
	else if (put && buf_put_str(&value, operands[1]) == -1)
		err(EX_OSERR, NULL);
	if (value.len > DVV_VALUE_MAX)
		errx(EX_DATAERR, "the value is longer than %d bytes",
		    DVV_VALUE_MAX);
	q.value = value.data;
	q.value_len = value.len;
	deadline = mono_after(wait_ns);		/* of all attempts together */
	end = mono_after(wait_ns + GRACE_NS);
	do {
		regwire_release(&a);
		conn_close(&c);
		c.fd = connect_to(o, path, deadline);
		q.wait_ms = (uint32_t)mono_left_ms(deadline);
		rc = ask(&c, &q, &a, end);
	} while (rc == 1 && is_alone(&a) && is_new(path) &&
	    !mono_passed(deadline) && usleep(PAUSE_US) == 0);
	status = conclude(o, put, rc, &a);
	regwire_release(&a);
	conn_close(&c);
	buf_release(&value);
	free(path);
	return status;
}

int
get_main(struct options *o, char *operands[])
{
	return do_one(o, false, operands);
}

int
put_main(struct options *o, char *operands[])
{
	return do_one(o, true, operands);
}
