/*
 * ticker_thread: start threads and tickers.  A ticker sleeps on a semaphore, so
 * that it can be stopped at once.
 */

#include "ticker_thread.h"

#include <errno.h>
#include <time.h>

#include "lib/base/clock.h"
#include "lib/base/num.h"
#include "lib/os/thread.h"

int
jet_thread_start(pthread_t *thread, void *(*run)(void *arg), void *arg)
{
	if (thread_start(thread, run, arg, NULL) == 0)
		return 0;
	errno = ENOMEM;
	return -1;
}

static void *
run_ticker(void *arg)
{
	struct jet_ticker *ticker = arg;

	for (;;) {
		int64_t next_ns = mono_after(ticker->every_ns).ns;
		struct timespec ts = { next_ns / NUM_NS_PER_S,
		    next_ns % NUM_NS_PER_S };

		if (sem_clockwait(&ticker->quit, CLOCK_MONOTONIC, &ts) == 0)
			return NULL;
		ticker->tick(ticker->arg);
	}
}

int
jet_ticker_start(struct jet_ticker *ticker)
{
	(void)sem_init(&ticker->quit, 0, 0);
	return jet_thread_start(&ticker->thread, run_ticker, ticker);
}

void
jet_ticker_stop(struct jet_ticker *ticker)
{
	(void)sem_post(&ticker->quit);
	(void)pthread_join(ticker->thread, NULL);
	(void)sem_destroy(&ticker->quit);
}
