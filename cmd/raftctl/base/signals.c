/*
 * signals: postpone SIGINT, SIGTERM and SIGHUP until the current request has
 * ended.  Signals that were ignored at the start, as under nohup(1), stay
 * ignored.
 */

#include "signals.h"

#include <err.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/exits.h"

#define BRIEF_SLEEP_NS		20000000

static const int stop_signals[] = { SIGINT, SIGTERM, SIGHUP };
static volatile sig_atomic_t caught_signal;

static void
record_signal(int sig)
{
	caught_signal = sig;
}

static void
install_handler(void (*handler)(int))
{
	struct sigaction action = { .sa_handler = handler }, old_action;
	size_t i;

	(void)sigemptyset(&action.sa_mask);
	for (i = 0; i < sizeof(stop_signals) / sizeof(stop_signals[0]); i++)
		if (sigaction(stop_signals[i], NULL, &old_action) == -1 ||
		    (old_action.sa_handler != SIG_IGN &&
		    sigaction(stop_signals[i], &action, NULL) == -1))
			err(EX_OSERR, "cannot set up signal handling");
}

/* The kernel drops a signal for process 1 unless that has a handler. */
void
ctl_allow_signals_as_pid1(void)
{
	if (getpid() == 1)
		install_handler(exit_by_signal);
}

void
ctl_catch_signals(void)
{
	install_handler(record_signal);
}

int
ctl_get_caught_signal(void)
{
	return caught_signal;
}

void
ctl_block_signals(sigset_t *old_mask)
{
	sigset_t set;
	size_t i;

	(void)sigemptyset(&set);
	for (i = 0; i < sizeof(stop_signals) / sizeof(stop_signals[0]); i++)
		(void)sigaddset(&set, stop_signals[i]);
	(void)sigprocmask(SIG_BLOCK, &set, old_mask);
}

static void
die_of_caught_signal(void)
{
	if (caught_signal != 0)
		exit_by_signal(caught_signal);
}

void
ctl_register_exit_report(void (*report)(void))
{
	/* Exit handlers run in reverse order, so the report comes first. */
	if (atexit(die_of_caught_signal) != 0 || atexit(report) != 0)
		err(EX_OSERR, "cannot register the exit handler");
	ctl_catch_signals();
}

void
ctl_exit_if_signalled(void)
{
	if (caught_signal != 0)
		exit(128 + caught_signal);
}

void
ctl_await_input(int fd)
{
	struct pollfd in = { .fd = fd, .events = POLLIN };
	sigset_t old_mask;

	/* Block signals, so that none is missed between check and ppoll(). */
	ctl_block_signals(&old_mask);
	if (caught_signal == 0)
		(void)ppoll(&in, 1, NULL, &old_mask);
	(void)sigprocmask(SIG_SETMASK, &old_mask, NULL);
	ctl_exit_if_signalled();
}

void
ctl_sleep_briefly(void)
{
	struct timespec ts = { .tv_nsec = BRIEF_SLEEP_NS };

	(void)nanosleep(&ts, NULL);
}
