/* notify_parent: tell the qpop in whose job we run; see lib/qpipe/parent.h. */

#include <err.h>
#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "qpush.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/qpipe/parent.h"

#define LOOK_MS		100
/* A name that is busy for longer is not that of a qpop any more. */
#define CALLS_MAX	20

/* Returns -1 if there is no qpop to wait for. */
static int
call_qpop(void)
{
	for (int calls = 0; calls < CALLS_MAX; calls++) {
		int fd = parent_call();

		if (fd != -1 || errno != EAGAIN)
			return fd;
		(void)poll(NULL, 0, LOOK_MS);
	}
	return -1;
}

/* After a signal the job fails, and so its qpop keeps the message. */
static int
await_hangup(int fd, const struct options *options, struct mono deadline,
    struct failure *failure)
{
	struct pollfd qpop = { .fd = fd, .events = POLLIN };
	struct mono warn_at = mono_after(NUM_NS_PER_S);

	while (poll(&qpop, 1, LOOK_MS) != 1 && qpush_signal() == 0) {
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
announce_ids(const struct options *options, struct mono deadline,
    struct failure *failure)
{
	static bool has_called;
	int fd, rc;

	if (has_called)
		return 0;
	has_called = true;
	fd = call_qpop();
	if (fd == -1)
		return 0;
	rc = await_hangup(fd, options, deadline, failure);
	(void)close(fd);
	return rc;
}
