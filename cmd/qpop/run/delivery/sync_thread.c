/* sync_thread: sync a queue's journal in the background. */

#include "sync_thread.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <time.h>

#include "lib/os/thread.h"
#include "lib/queue/consume.h"

struct sync_thread {
	pthread_t thread;
	pthread_mutex_t mutex;
	pthread_cond_t has_request;	/* A sync or the end is requested. */
	pthread_cond_t is_idle;		/* A sync has ended. */
	const char *path;
	struct queue *queue;		/* The thread has its own handle. */
	struct timespec gap;
	bool wanted, busy, quit;
	int errnum;
};

static int
sync_once(struct sync_thread *syncer)
{
	if (syncer->queue == NULL && queue_open(&syncer->queue, syncer->path,
	    QUEUE_READ, NULL, NULL) == -1)
		return errno;
	return queue_sync(syncer->queue) == -1 ? errno : 0;
}

static void *
run_sync_thread(void *arg)
{
	struct sync_thread *syncer = arg;
	int errnum;

	(void)pthread_mutex_lock(&syncer->mutex);
	for (;;) {
		while (!syncer->wanted && !syncer->quit)
			(void)pthread_cond_wait(&syncer->has_request,
			    &syncer->mutex);
		if (syncer->quit)
			break;
		syncer->wanted = false;
		syncer->busy = true;
		(void)pthread_mutex_unlock(&syncer->mutex);
		errnum = sync_once(syncer);
		(void)pthread_mutex_lock(&syncer->mutex);
		syncer->busy = false;
		(void)pthread_cond_signal(&syncer->is_idle);
		if (errnum != 0) {
			syncer->errnum = errnum;
			break;
		}
		if (syncer->gap.tv_nsec > 0) {
			(void)pthread_mutex_unlock(&syncer->mutex);
			(void)nanosleep(&syncer->gap, NULL);
			(void)pthread_mutex_lock(&syncer->mutex);
		}
	}
	(void)pthread_mutex_unlock(&syncer->mutex);
	return NULL;
}

struct sync_thread *
sync_thread_start(const char *path, int64_t gap_ns)
{
	struct sync_thread *syncer = calloc(1, sizeof(*syncer));
	const struct thread_options options = { .receives_sigbus = true };

	if (syncer == NULL)
		return NULL;
	syncer->path = path;
	syncer->gap.tv_nsec = gap_ns;
	(void)pthread_mutex_init(&syncer->mutex, NULL);
	(void)pthread_cond_init(&syncer->has_request, NULL);
	(void)pthread_cond_init(&syncer->is_idle, NULL);
	if (thread_start(&syncer->thread, run_sync_thread, syncer,
	    &options) == -1) {
		free(syncer);
		return NULL;
	}
	return syncer;
}

void
sync_thread_request(struct sync_thread *syncer)
{
	if (syncer->path == NULL)
		return;
	(void)pthread_mutex_lock(&syncer->mutex);
	if (!syncer->wanted) {
		syncer->wanted = true;
		(void)pthread_cond_signal(&syncer->has_request);
	}
	(void)pthread_mutex_unlock(&syncer->mutex);
}

int
sync_thread_error(struct sync_thread *syncer)
{
	int errnum;

	(void)pthread_mutex_lock(&syncer->mutex);
	errnum = syncer->errnum;
	(void)pthread_mutex_unlock(&syncer->mutex);
	return errnum;
}

void
sync_thread_pause(struct sync_thread *syncer)
{
	(void)pthread_mutex_lock(&syncer->mutex);
	while (syncer->busy)
		(void)pthread_cond_wait(&syncer->is_idle, &syncer->mutex);
}

void
sync_thread_resume(struct sync_thread *syncer)
{
	(void)pthread_mutex_unlock(&syncer->mutex);
}

void
sync_thread_stop(struct sync_thread *syncer)
{
	if (syncer == NULL)
		return;
	(void)pthread_mutex_lock(&syncer->mutex);
	syncer->quit = true;
	(void)pthread_cond_signal(&syncer->has_request);
	(void)pthread_mutex_unlock(&syncer->mutex);
	(void)pthread_join(syncer->thread, NULL);
	/* Closing this handle while jobs run would make qpop -k look dead. */
	queue_close(syncer->queue);
	(void)pthread_mutex_destroy(&syncer->mutex);
	(void)pthread_cond_destroy(&syncer->has_request);
	(void)pthread_cond_destroy(&syncer->is_idle);
	free(syncer);
}
