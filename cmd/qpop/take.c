/* take: open the queue and take messages, for both ways of working. */

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "qpop.h"
#include "cmd/qpop/sink/sink.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/cli/quote.h"
#include "lib/proc/child.h"
#include "lib/qcli/diagnostics.h"
#include "lib/queue/admin.h"

#define LOCK_WAIT_NS	NUM_NS_PER_S	/* for a lock, at least */

/* With -W, wait for locks as long as for messages, but at least LOCK_WAIT_NS. */
static void
be_patient(struct queue *q, const struct options *o, struct mono deadline)
{
	struct mono least = mono_after(LOCK_WAIT_NS);

	if (o->wait_ns >= 0)
		queue_patience(q, deadline.ns < least.ns ? least : deadline);
}

/* "qpush | qpop -f wc -l" must not create the queue wc. */
static void
check_dash_before_creating(const struct options *o)
{
	char *program = child_find(o->command[0]);

	if (program == NULL)
		misuse_check_dash(o, child_status_of(errno));
	free(program);
}

/* -f and -W create a missing queue. */
static struct queue *
open_queue(struct options *o)
{
	bool make = o->follow || o->wait_ns >= 0;
	struct queue *q;
	int saved;

	if (make && o->command != NULL)
		check_dash_before_creating(o);
	if (queue_open(&q, o->path, make ? QUEUE_MAKE : QUEUE_USE,
	    o->quiet ? queue_warn_once : queue_warn_slow, o->path) == -1)
		return NULL;
	be_patient(q, o, mono_after(o->wait_ns));
	if (queue_group(q, o->group_name, &o->group) == 0)
		return q;
	saved = errno;
	queue_close(q);
	errno = saved;
	return NULL;
}

/* Scripts may compare the error, so only a terminal gets the advice. */
static _Noreturn void
fail_opening(const struct options *o)
{
	bool is_missing = errno == ENOENT && !o->follow && o->wait_ns < 0;
	int status = queue_warn(o->path, NULL);

	if (is_missing && !o->quiet && isatty(STDERR_FILENO))
		warnx("the first push creates a queue, as in: qpush %s hello",
		    quote_path(o->path));
	exit(status);
}

void
take_open(struct consumer *c, struct options *o)
{
	struct queue *q;

	if (!o->nameless && !o->urgent)
		named_init();
	q = open_queue(o);
	if (q == NULL && (errno == ENOENT || errno == ESRCH ||
	    errno == ENOTDIR) && named_await_queue(mono_after(o->wait_ns)))
		q = open_queue(o);
	if (q == NULL && (errno == ENOENT || errno == ENOTDIR))
		misuse_check_dash(o, queue_status(errno));
	if (q == NULL)
		fail_opening(o);
	if (o->follow)
		queue_warn_if_lossy(q);
	queue_patience(q, MONO_NEVER);
	*c = (struct consumer){ .q = q, .o = o };
	named_add_queue(q, &c->again_ns);
	take_busy(c);
}

/* Have pushes ended, and is everything in the group finished?  1, 0, -1. */
static int
drained(struct queue *q, const struct options *o)
{
	struct queue_limits l;
	uint64_t depth;

	queue_limits(q, &l);
	if (!o->kept && !nameless_has_ended() && !l.closed)
		return 0;
	/* A push that began before that may still wait for the disk. */
	if (queue_push_finish(q) == -1 ||
	    queue_depth(q, o->group, &depth) == -1)
		return -1;
	return depth == 0;
}

bool
take_waits(const struct consumer *c, uint64_t seq)
{
	enum queue_state state;
	int got = queue_expect(c->q, c->o->group, &seq, seq + 1, &state);

	return got == 1 || (got == -1 && errno != ESRCH);
}

void
take_tell_skipped(const struct consumer *c)
{
	uint64_t first, cnt = queue_skipped(c->q, &first);

	if (cnt == 0)
		return;
	/* Even with -q: the exit status does not tell of damage. */
	if (cnt == 1)
		warnx("%s: message %" PRIu64 " is damaged and was skipped",
		    c->o->path, first);
	else
		warnx("%s: %" PRIu64 " messages from %" PRIu64 " on are "
		    "damaged and were skipped", c->o->path, cnt, first);
}

bool
take_after_settling(struct consumer *c, struct queue_settlement *settlements,
    size_t settlements_cnt, struct queue_take *how, struct queue_claim *claim)
{
	const struct options *o = c->o;
	int rc;

	how->part = o->part;
	how->parts = o->parts;
	/* Under -u, a stream has several claims, which must be in order. */
	how->in_order = o->keep_order || sink_limits()->needs_next_output;
	how->at_most_once = o->once;
	if (how->max_messages > o->count - c->taken)
		how->max_messages = o->count - c->taken;
	be_patient(c->q, o, c->deadline);
	rc = queue_settle_and_take(c->q, settlements, settlements_cnt,
	    o->group, how, claim, &c->again_ns);
	for (size_t i = 0; rc == -1 && i < settlements_cnt; i++)
		if (settlements[i].errnum == errno)
			take_failed(c, TAKE_UNSETTLED);
	if (rc == -1)
		take_failed(c, NULL);
	if (rc == 1)
		c->armed = false;
	if (o->wait_ns >= 0)
		queue_patience(c->q, MONO_NEVER);
	take_tell_skipped(c);
	return rc == 1;
}

bool
take_messages(struct consumer *c, struct queue_take *how,
    struct queue_claim *claim)
{
	return take_after_settling(c, NULL, 0, how, claim);
}

void
take_busy(struct consumer *c)
{
	c->deadline = mono_after(c->o->wait_ns);
}

/* Without -f, -W is for the first message only. */
static bool
waits_for_first(const struct consumer *c)
{
	return c->o->wait_ns >= 0 && c->taken == 0;
}

/* Does -W end a wait for messages now? */
static bool
has_deadline(const struct consumer *c)
{
	return c->o->follow || waits_for_first(c);
}

/* Without -f, wait only for -W, for the queue's rate, or for qpush. */
static bool
expects_message(struct consumer *c)
{
	if (waits_for_first(c))
		return !mono_passed(c->deadline);
	if ((c->o->all || c->o->keep_order) && queue_paced(c->q))
		return true;
	/* The last consumer asks for all queues. */
	if (c->o->urgent)
		return false;
	c->advice = named_advise(c->taken, c->deadline);
	return c->advice != NAMED_GIVE_UP;
}

bool
take_patient(struct consumer *c)
{
	int rc;

	if (c->status != 0)
		return false;
	if (!c->o->follow && !c->o->nameless && !c->o->kept)
		return expects_message(c);
	if (has_deadline(c) && mono_passed(c->deadline))
		return false;
	if ((rc = drained(c->q, c->o)) == -1)
		take_failed(c, NULL);
	c->drained = rc == 1;
	return rc == 0;
}

/* Every other call only arms the queue: the take between misses no change. */
bool
take_rest(struct consumer *c, bool idle, int fd, struct mono until)
{
	enum named_advice advice = c->advice;
	int feed_fd = -1;

	c->advice = NAMED_GIVE_UP;
	if (advice == NAMED_LOOK_AGAIN)
		return false;
	if (advice == NAMED_WAIT) {
		feed_fd = STDIN_FILENO;
		if (mono_left_ns(until) > NAMED_ASK_NS)
			until = mono_after(NAMED_ASK_NS);
	} else if (idle) {
		feed_fd = nameless_fd();
	}
	if (idle && has_deadline(c) && c->deadline.ns < until.ns)
		until = c->deadline;
	c->armed = !c->armed;
	if (c->armed) {
		if (queue_arm(c->q) == -1)
			take_failed(c, NULL);
	} else if (feed_wait(c->q, c->again_ns, fd, feed_fd, until) == -1) {
		if (errno == EPIPE)
			return true;
		if (errno != EINTR && errno != ETIMEDOUT)
			take_failed(c, NULL);
	}
	return false;
}

void
take_failed(struct consumer *c, const char *what)
{
	if (c->status == 0)
		c->status = queue_warn(c->o->path, what);
}

int
take_end_by_signal(struct consumer *c, int sig)
{
	c->fatal_signal = sig;
	return 128 + sig;
}

int
take_verdict(const struct consumer *c)
{
	if (c->taken > 0 || c->drained || c->into != NULL)
		return EX_OK;
	empty_tell(c->q, c->o, c->again_ns);
	return EX_NO;
}
