/* thread: threads that get no signals, and one kind that acts at intervals. */
#ifndef LIB_QUEUE_NATS_WIRE_THREAD_H
#define LIB_QUEUE_NATS_WIRE_THREAD_H

#include <pthread.h>
#include <semaphore.h>
#include <stdint.h>

/* 0, or -1 with ENOMEM. */
int	jet_thread_start(pthread_t *thread, void *(*run)(void *arg), void *arg);

struct jet_ticker {
	void	(*tick)(void *arg);	/* the caller sets these three */
	void *arg;
	int64_t every_ns;
	pthread_t thread;
	sem_t quit;
};

int	jet_ticker_start(struct jet_ticker *ticker);	/* ENOMEM */
void	jet_ticker_stop(struct jet_ticker *ticker);

#endif /* LIB_QUEUE_NATS_WIRE_THREAD_H */
