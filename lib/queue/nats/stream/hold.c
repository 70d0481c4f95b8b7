/*
 * hold: messages that we have and the server waits for.
 *
 * It gives them to others when it has heard nothing of us for the time called
 * ack-wait.  So a thread of its own says of each that it is being worked on,
 * however long a command runs or a reader does not read.  A process that is
 * stopped, or cut off, does not say so.
 */

#include "stream.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <time.h>

#include "lib/num.h"

#define SHARE	3			/* signs of life within ack-wait */

static void
say_all(struct jet *q)
{
	static const char verb[] = "+WPI";

	for (size_t i = 0; i < q->held_cap; i++)
		if (q->held[i].m != NULL && !q->held[i].settled &&
		    q->held[i].leased_ns == 0)
			(void)line_send(q->line, line_reply(q->held[i].m),
			    NULL, NULL, verb, sizeof(verb) - 1);
}

static void *
keep(void *arg)
{
	struct jet *q = arg;
	struct timespec ts;
	struct mono at;

	(void)pthread_mutex_lock(&q->lock);
	while (!q->quit) {
		at = mono_after(q->keep_ns);
		ts.tv_sec = at.ns / NUM_NS_PER_S;
		ts.tv_nsec = at.ns % NUM_NS_PER_S;
		if (pthread_cond_clockwait(&q->wake, &q->lock,
		    CLOCK_MONOTONIC, &ts) == ETIMEDOUT)
			say_all(q);
	}
	(void)pthread_mutex_unlock(&q->lock);
	return NULL;
}

static int
start_keeper(struct jet *q)
{
	sigset_t all, saved;
	int rc;

	q->keep_ns = (int64_t)q->set.ack_wait_ns / SHARE;
	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &saved);
	rc = pthread_create(&q->keeper, NULL, keep, q);
	(void)pthread_sigmask(SIG_SETMASK, &saved, NULL);
	q->keeps = rc == 0;
	errno = rc == EAGAIN ? ENOMEM : rc;	/* the queue is not full */
	return rc == 0 ? 0 : -1;
}

/* Under the lock. */
static int
more_room(struct jet *q)
{
	size_t cap = q->held_cap == 0 ? 64 : 2 * q->held_cap;
	struct jet_held *more = reallocarray(q->held, cap, sizeof(*more));

	if (more == NULL)
		return -1;
	for (size_t i = q->held_cap; i < cap; i++)
		more[i] = (struct jet_held){ .next = i + 1 };
	q->held = more;
	q->held_free = q->held_cap;
	q->held_cap = cap;
	return 0;
}

int
jet_hold(struct jet *q, const struct jet_got *got, size_t *at)
{
	int rc = 0;

	if (!q->keeps && start_keeper(q) == -1)
		return -1;
	(void)pthread_mutex_lock(&q->lock);
	if (q->held_free == q->held_cap)
		rc = more_room(q);
	if (rc == 0) {
		*at = q->held_free;
		q->held_free = q->held[*at].next;
		q->held[*at] = (struct jet_held){ .m = got->m,
		    .r = got->r, .attempt = (uint32_t)got->r.delivered };
	}
	(void)pthread_mutex_unlock(&q->lock);
	return rc;
}

void
jet_let_go(struct jet *q, size_t at)
{
	struct line_msg *m;

	(void)pthread_mutex_lock(&q->lock);
	m = q->held[at].m;
	q->held[at] = (struct jet_held){ .next = q->held_free };
	q->held_free = at;
	(void)pthread_mutex_unlock(&q->lock);
	line_free(m);
}

void
jet_hold_end(struct jet *q)
{
	if (q->keeps) {
		(void)pthread_mutex_lock(&q->lock);
		q->quit = true;
		(void)pthread_cond_signal(&q->wake);
		(void)pthread_mutex_unlock(&q->lock);
		(void)pthread_join(q->keeper, NULL);
		q->keeps = false;
	}
	for (size_t i = 0; i < q->held_cap; i++)
		if (q->held[i].m != NULL) {
			if (!q->held[i].settled && q->held[i].leased_ns == 0)
				jet_bounce(q, q->held[i].m);
			line_free(q->held[i].m);
		}
	free(q->held);
	q->held = NULL;
	q->held_cap = q->held_free = 0;
}
