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

static void *
keep(void *arg)
{
	struct jet *q = arg;
	const struct jet_held *h;

	for (;;) {
		int64_t at = mono_after(q->keep_ns).ns;
		struct timespec ts = { at / NUM_NS_PER_S, at % NUM_NS_PER_S };

		if (sem_clockwait(&q->quit, CLOCK_MONOTONIC, &ts) == 0)
			return NULL;
		(void)pthread_mutex_lock(&q->lock);
		TAILQ_FOREACH(h, &q->held, link)
			if (!h->settled && h->leased_ns == 0)
				(void)line_say(q->line, h->r.subject, NULL, "+WPI");
		(void)pthread_mutex_unlock(&q->lock);
	}
}

static int
start_keeper(struct jet *q)
{
	sigset_t all, saved;

	q->keep_ns = (int64_t)q->set.ack_wait_ns / SHARE + 1;
	(void)sem_init(&q->quit, 0, 0);
	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &saved);
	if (pthread_create(&q->keeper, NULL, keep, q) != 0)
		q->keep_ns = 0;
	(void)pthread_sigmask(SIG_SETMASK, &saved, NULL);
	return q->keep_ns != 0 ? 0 : fail_with(ENOMEM);
}

struct jet_held *
jet_hold(struct jet *q, const struct jet_got *got)
{
	struct jet_held *h;

	if ((q->keep_ns == 0 && start_keeper(q) == -1) ||
	    (h = malloc(sizeof(*h))) == NULL)
		return NULL;
	*h = (struct jet_held){ .m = got->m, .r = got->r,
	    .attempt = (uint32_t)got->r.delivered };
	(void)pthread_mutex_lock(&q->lock);
	TAILQ_INSERT_TAIL(&q->held, h, link);
	(void)pthread_mutex_unlock(&q->lock);
	return h;
}

void
jet_let_go(struct jet *q, struct jet_held *h)
{
	(void)pthread_mutex_lock(&q->lock);
	TAILQ_REMOVE(&q->held, h, link);
	(void)pthread_mutex_unlock(&q->lock);
	q->parts[h->r.part].ours = false;
	line_free(h->m);
	free(h);
}

void
jet_hold_end(struct jet *q)
{
	struct jet_held *h, *next;

	if (q->keep_ns != 0 && sem_post(&q->quit) == 0)
		(void)pthread_join(q->keeper, NULL);
	TAILQ_FOREACH_SAFE(h, &q->held, link, next) {
		if (!h->settled && h->leased_ns == 0)
			jet_bounce(q, &h->r);
		jet_let_go(q, h);
	}
}
