/*
 * ticker_thread: start threads, and tickers, which call a function at
 * intervals.
 */
#ifndef LIB_QUEUE_NATS_WIRE_TICKER_THREAD_H
#define LIB_QUEUE_NATS_WIRE_TICKER_THREAD_H

#include <pthread.h>
#include <semaphore.h>
#include <stdint.h>

/* Start a thread that gets no signals.  Return 0, or -1 with ENOMEM. */
int	jet_thread_start(pthread_t *thread, void *(*run)(void *arg), void *arg);

struct jet_ticker {
	/* The caller sets tick, arg and every_ns. */
	void	(*tick)(void *arg);
	void *arg;
	int64_t every_ns;
	pthread_t thread;
	sem_t quit;
};

/* Start calling tick in a new thread.  Return 0, or -1 with ENOMEM. */
int	jet_ticker_start(struct jet_ticker *ticker);
void	jet_ticker_stop(struct jet_ticker *ticker);

#endif /* LIB_QUEUE_NATS_WIRE_TICKER_THREAD_H */
