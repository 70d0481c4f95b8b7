/*
 * notify_parent_qpop: if qpush runs in a job of qpop, notify that qpop before
 * ids are stored.  lib/qpipe/parent_qpop_socket.h explains why.
 */

#include <err.h>
#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "qpush.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/qpipe/parent_qpop_socket.h"

#define POLL_MS		100
/* A socket that is still busy after this many tries is not that of a qpop. */
#define CONNECT_TRIES_MAX	20

/* Return a socket, or -1 if there is no qpop to wait for. */
static int
connect_to_parent(void)
{
	for (int tries = 0; tries < CONNECT_TRIES_MAX; tries++) {
		int fd = parent_connect();

		if (fd != -1 || errno != EAGAIN)
			return fd;
		(void)poll(NULL, 0, POLL_MS);
	}
	return -1;
}

/*
 * Wait until qpop closes the connection.  A signal may end the wait safely,
 * because the job then fails, and qpop keeps its message.
 */
static int
await_hangup(int fd, const struct options *options, struct mono deadline,
    struct failure *failure)
{
	struct pollfd qpop = { .fd = fd, .events = POLLIN };
	struct mono warn_at = mono_after(NUM_NS_PER_S);

	while (poll(&qpop, 1, POLL_MS) != 1 && qpush_caught_signal() == 0) {
		if (mono_passed(deadline))
			return fail(failure, EX_TEMPFAIL, "the qpop that runs "
			    "this job does not answer");
		if (!options->quiet && mono_passed(warn_at)) {
			warnx("waiting for the qpop that runs this job");
			warn_at = MONO_NEVER;
		}
	}
	return 0;
}

int
notify_parent_of_ids(const struct options *options, struct mono deadline,
    struct failure *failure)
{
	static bool has_notified;
	int fd, rc;

	if (has_notified)
		return 0;
	has_notified = true;
	fd = connect_to_parent();
	if (fd == -1)
		return 0;
	rc = await_hangup(fd, options, deadline, failure);
	(void)close(fd);
	return rc;
}
