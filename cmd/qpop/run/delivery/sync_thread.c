/* sync_thread: see sync_thread.h. */

#include "sync_thread.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <time.h>

#include "lib/os/thread.h"
#include "lib/queue/consume.h"

struct syncer {
	pthread_t thread;
	pthread_mutex_t mutex;
	pthread_cond_t cond;		/* something is wanted */
	pthread_cond_t rests;		/* the thread does not sync now */
	const char *path;
	struct queue *q;		/* the thread's own */
	struct timespec gap;
	bool wanted, busy, quit;
	int errnum;
};

static int
sync_once(struct syncer *s)
{
	if (s->q == NULL &&
	    queue_open(&s->q, s->path, QUEUE_READ, NULL, NULL) == -1)
		return errno;
	return queue_sync(s->q) == -1 ? errno : 0;
}

static void *
work(void *arg)
{
	struct syncer *s = arg;
	int errnum;

	(void)pthread_mutex_lock(&s->mutex);
	for (;;) {
		while (!s->wanted && !s->quit)
			(void)pthread_cond_wait(&s->cond, &s->mutex);
		if (s->quit)
			break;
		s->wanted = false;
		s->busy = true;
		(void)pthread_mutex_unlock(&s->mutex);
		errnum = sync_once(s);
		(void)pthread_mutex_lock(&s->mutex);
		s->busy = false;
		(void)pthread_cond_signal(&s->rests);
		if (errnum != 0) {
			s->errnum = errnum;
			break;
		}
		if (s->gap.tv_nsec > 0) {
			(void)pthread_mutex_unlock(&s->mutex);
			(void)nanosleep(&s->gap, NULL);
			(void)pthread_mutex_lock(&s->mutex);
		}
	}
	(void)pthread_mutex_unlock(&s->mutex);
	return NULL;
}

struct syncer *
syncer_start(const char *path, int64_t gap_ns)
{
	struct syncer *s = calloc(1, sizeof(*s));
	const struct thread_options options = { .receives_sigbus = true };

	if (s == NULL)
		return NULL;
	s->path = path;
	s->gap.tv_nsec = gap_ns;
	(void)pthread_mutex_init(&s->mutex, NULL);
	(void)pthread_cond_init(&s->cond, NULL);
	(void)pthread_cond_init(&s->rests, NULL);
	if (thread_start(&s->thread, work, s, &options) == -1) {
		free(s);
		return NULL;
	}
	return s;
}

void
syncer_want(struct syncer *s)
{
	if (s->path == NULL)
		return;
	(void)pthread_mutex_lock(&s->mutex);
	if (!s->wanted) {
		s->wanted = true;
		(void)pthread_cond_signal(&s->cond);
	}
	(void)pthread_mutex_unlock(&s->mutex);
}

int
syncer_error(struct syncer *s)
{
	int errnum;

	(void)pthread_mutex_lock(&s->mutex);
	errnum = s->errnum;
	(void)pthread_mutex_unlock(&s->mutex);
	return errnum;
}

void
syncer_rest(struct syncer *s)
{
	(void)pthread_mutex_lock(&s->mutex);
	while (s->busy)
		(void)pthread_cond_wait(&s->rests, &s->mutex);
}

void
syncer_go_on(struct syncer *s)
{
	(void)pthread_mutex_unlock(&s->mutex);
}

void
syncer_stop(struct syncer *s)
{
	if (s == NULL)
		return;
	(void)pthread_mutex_lock(&s->mutex);
	s->quit = true;
	(void)pthread_cond_signal(&s->cond);
	(void)pthread_mutex_unlock(&s->mutex);
	(void)pthread_join(s->thread, NULL);
	/* Closing this handle while jobs run would make qpop -k look dead. */
	queue_close(s->q);
	(void)pthread_mutex_destroy(&s->mutex);
	(void)pthread_cond_destroy(&s->cond);
	(void)pthread_cond_destroy(&s->rests);
	free(s);
}
