/*
 * signals: the first SIGINT, SIGTERM or SIGHUP lets what is in hand end.  Signals that
 * were ignored when we began stay ignored: nohup(1).
 */

#include "signals.h"

#include <err.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/exits.h"

#define NAP_NS		20000000

static const int wanted[] = { SIGINT, SIGTERM, SIGHUP };
static volatile sig_atomic_t caught;

static void
on_signal(int sig)
{
	caught = sig;
}

static void
handle(void (*handler)(int))
{
	struct sigaction sa = { .sa_handler = handler }, was;
	size_t i;

	(void)sigemptyset(&sa.sa_mask);
	for (i = 0; i < sizeof(wanted) / sizeof(wanted[0]); i++)
		if (sigaction(wanted[i], NULL, &was) == -1 ||
		    (was.sa_handler != SIG_IGN &&
		    sigaction(wanted[i], &sa, NULL) == -1))
			err(EX_OSERR, "cannot set up signal handling");
}

/* The kernel drops a signal for process 1 unless that has a handler. */
void
ctl_allow_signals_as_pid1(void)
{
	if (getpid() == 1)
		handle(exit_by_signal);
}

void
ctl_catch_signals(void)
{
	handle(on_signal);
}

int
ctl_get_caught_signal(void)
{
	return caught;
}

void
ctl_block_signals(sigset_t *before)
{
	sigset_t set;
	size_t i;

	(void)sigemptyset(&set);
	for (i = 0; i < sizeof(wanted) / sizeof(wanted[0]); i++)
		(void)sigaddset(&set, wanted[i]);
	(void)sigprocmask(SIG_BLOCK, &set, before);
}

static void
die(void)
{
	if (caught != 0)
		exit_by_signal(caught);
}

void
ctl_report_at_exit(void (*tell)(void))
{
	/* The last one that is registered is called first. */
	if (atexit(die) != 0 || atexit(tell) != 0)
		err(EX_OSERR, "cannot register the exit handler");
	ctl_catch_signals();
}

void
ctl_exit_if_signalled(void)
{
	if (caught != 0)
		exit(128 + caught);	/* or what die() makes of it */
}

void
ctl_await_input(int fd)
{
	struct pollfd in = { .fd = fd, .events = POLLIN };
	sigset_t before;

	/* None can come between the question and the wait. */
	ctl_block_signals(&before);
	if (caught == 0)
		(void)ppoll(&in, 1, NULL, &before);
	(void)sigprocmask(SIG_SETMASK, &before, NULL);
	ctl_exit_if_signalled();
}

void
ctl_sleep_briefly(void)
{
	struct timespec ts = { .tv_nsec = NAP_NS };

	(void)nanosleep(&ts, NULL);
}
