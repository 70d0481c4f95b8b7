/* signal: the first SIGINT or SIGTERM ends the input; the second kills. */

#include <sys/eventfd.h>

#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "qpush.h"
#include "lib/base/exits.h"

static const int signals[] = { SIGINT, SIGTERM };
/* The signals that were neither ignored nor blocked at the start. */
static sigset_t handled;
static volatile sig_atomic_t caught;
static int wake_fd = -1;
static bool sigpipe_was_ignored;

static void
on_signal(int sig)
{
	caught = sig;
	queue_interrupt();
	qpush_wake_reader();
}

int
qpush_caught_signal(void)
{
	return caught;
}

/*
 * A signal that has arrived is either pending, or SA_RESETHAND has reset its
 * handler.  The kernel changes from one state to the other atomically.
 */
bool
qpush_was_signalled(void)
{
	struct sigaction now;
	sigset_t pending;

	(void)sigpending(&pending);
	for (size_t i = 0; i < sizeof(signals) / sizeof(signals[0]); i++)
		if (sigismember(&handled, signals[i]) == 1 &&
		    (sigismember(&pending, signals[i]) == 1 ||
		    (sigaction(signals[i], NULL, &now) == 0 &&
		    now.sa_handler != on_signal)))
			return true;
	return false;
}

int
qpush_wake_fd(void)
{
	return wake_fd;
}

void
qpush_wake_reader(void)
{
	static const uint64_t one = 1;
	int saved = errno;

	if (write(wake_fd, &one, sizeof(one)) == -1)
		errno = saved;	/* The eventfd is readable already. */
}

int
qpush_end_by_sigpipe(void)
{
	if (!sigpipe_was_ignored)
		exit_by_signal(SIGPIPE);
	return EX_IOERR;
}

int
qpush_catch_signals(void)
{
	struct sigaction sa = { .sa_handler = on_signal,
	    .sa_flags = SA_RESETHAND }, old;
	sigset_t blocked;

	if ((wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) == -1)
		return -1;
	/* qpush must live to report how many messages are stored. */
	sigpipe_was_ignored = signal(SIGPIPE, SIG_IGN) == SIG_IGN;
	sigemptyset(&sa.sa_mask);
	sigemptyset(&handled);
	(void)sigprocmask(SIG_BLOCK, NULL, &blocked);
	for (size_t i = 0; i < sizeof(signals) / sizeof(signals[0]); i++)
		if (sigaction(signals[i], NULL, &old) == 0 &&
		    old.sa_handler != SIG_IGN &&
		    sigismember(&blocked, signals[i]) == 0 &&
		    sigaction(signals[i], &sa, NULL) == 0)
			sigaddset(&handled, signals[i]);
	return 0;
}
