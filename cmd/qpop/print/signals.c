/* signals: catch and count the signals that stop the printing of messages. */

#include "signals.h"

#include <sys/time.h>

#include <signal.h>
#include <unistd.h>

#include "cmd/qpop/sink/sink.h"
#include "lib/queue/queue.h"

#define TICK_US	200000

static volatile sig_atomic_t caught, caught_cnt;

static void
on_signal(int sig)
{
	if (sig != SIGALRM) {
		caught = sig;
		caught_cnt++;
		queue_interrupt();
	}
	if (caught_cnt > 0)
		(void)alarm(1);
}

bool
signals_catch(void)
{
	static const int sigs[] = { SIGINT, SIGTERM, SIGHUP };
	struct sigaction sa = { .sa_handler = on_signal }, old;

	for (size_t i = 0; i < sizeof(sigs) / sizeof(*sigs); i++)
		if (sigaction(sigs[i], NULL, &old) == 0 &&
		    old.sa_handler != SIG_IGN)
			(void)sigaction(sigs[i], &sa, NULL);
	(void)sigaction(SIGALRM, &sa, NULL);
	sa.sa_handler = SIG_IGN;
	(void)sigaction(SIGPIPE, &sa, &old);
	return old.sa_handler == SIG_IGN;
}

int
signals_count(void)
{
	return caught_cnt;
}

int
signals_latest(void)
{
	return caught;
}

/* alarm(2) shares this timer, so the alarm after a signal is set again. */
void
signals_set_periodic_alarm(bool on)
{
	const struct timeval gap = { .tv_usec = on ? TICK_US : 0 };
	const struct itimerval timer = { .it_interval = gap, .it_value = gap };

	(void)setitimer(ITIMER_REAL, &timer, NULL);
	if (caught_cnt > 0)
		(void)alarm(1);
}

void
signals_forward_to_sink(void)
{
	if (caught_cnt > 0)
		sink_interrupt();
	if (caught_cnt > 1)
		sink_stop_awaiting_reader();
}
