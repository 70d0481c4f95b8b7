/* take: open the queue and take messages, for both ways of working. */

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "lib/num.h"
#include "lib/queue/say.h"
#include "qpop.h"

#define LOCK_WAIT_NS	NUM_NS_PER_S	/* for a lock, at least */

/* With -W, wait for locks as long as for messages, but at least LOCK_WAIT_NS. */
static void
be_patient(struct queue *q, const struct options *o, struct mono deadline)
{
	struct mono least = mono_after(LOCK_WAIT_NS);

	if (o->wait_ns >= 0)
		queue_patience(q, deadline.ns < least.ns ? least : deadline);
}

/* -f and -W create a missing queue. */
struct queue *
take_open(struct options *o)
{
	bool make = o->follow || o->wait_ns >= 0;
	struct queue *q;

	if (queue_open(&q, o->path, make ? QUEUE_MAKE : QUEUE_USE,
	    o->quiet ? queue_warn_once : queue_warn_slow, o->path) == -1)
		exit(queue_warn(o->path, NULL));
	be_patient(q, o, mono_after(o->wait_ns));
	if (queue_group(q, o->group_name, &o->group) == -1)
		exit(queue_warn(o->path, NULL));
	queue_patience(q, MONO_NEVER);
	return q;
}

int
take_drained(struct queue *q, const struct options *o)
{
	struct queue_limits l;
	uint64_t depth;

	queue_limits(q, &l);
	if (!l.closed)
		return 0;
	/* A push that began before that may still wait for the disk. */
	if (queue_push_finish(q) == -1 ||
	    queue_depth(q, o->group, &depth) == -1)
		return -1;
	return depth == 0;
}

bool
take_waits(struct queue *q, const struct options *o, uint64_t seq)
{
	enum queue_state state;
	int got = queue_expect(q, o->group, &seq, seq + 1, &state);

	return got == 1 || (got == -1 && errno != ESRCH);
}

void
take_tell_skipped(struct queue *q, const struct options *o)
{
	uint64_t first, cnt = queue_skipped(q, &first);

	if (cnt == 0)
		return;
	/* Even with -q: the exit status does not tell of damage. */
	if (cnt == 1)
		warnx("%s: message %" PRIu64 " is damaged and was skipped",
		    o->path, first);
	else
		warnx("%s: %" PRIu64 " messages from %" PRIu64 " on are "
		    "damaged and were skipped", o->path, cnt, first);
}

int
take_messages(struct queue *q, const struct options *o,
    const struct queue_take *how, struct mono deadline,
    struct queue_claim *claim, int64_t *again_ns)
{
	int rc;

	be_patient(q, o, deadline);
	rc = queue_take(q, o->group, how, claim, again_ns);
	if (o->wait_ns >= 0)
		queue_patience(q, MONO_NEVER);
	take_tell_skipped(q, o);
	return rc;
}

void
take_failed(const struct options *o, const char *what, int *status)
{
	if (*status == 0)
		*status = queue_warn(o->path, what);
}
