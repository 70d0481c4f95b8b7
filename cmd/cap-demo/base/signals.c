/* signals: catch the signals that ask cap-demo to end. */

#include "signals.h"

#include <err.h>
#include <stdlib.h>

#include "lib/base/exits.h"

volatile sig_atomic_t signal_caught;

static void
on_signal(int sig)
{
	signal_caught = sig;
}

static int
catch_unless_ignored(int sig, const struct sigaction *sa)
{
	struct sigaction old;

	if (sigaction(sig, NULL, &old) == -1)
		return -1;
	return old.sa_handler == SIG_IGN ? 0 : sigaction(sig, sa, NULL);
}

void
signals_catch(void)
{
	struct sigaction sa = { .sa_handler = on_signal };

	sigemptyset(&sa.sa_mask);
	/* Under nohup(1), SIGHUP is ignored and must stay so. */
	if (sigaction(SIGINT, &sa, NULL) == -1 ||
	    sigaction(SIGTERM, &sa, NULL) == -1 ||
	    catch_unless_ignored(SIGHUP, &sa) == -1 ||
	    catch_unless_ignored(SIGQUIT, &sa) == -1 ||
	    signal(SIGPIPE, SIG_IGN) == SIG_ERR)
		err(EX_OSERR, "cannot set up signal handling");
}

void
signals_unblock(void)
{
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGHUP);
	(void)sigaddset(&set, SIGINT);
	(void)sigaddset(&set, SIGTERM);
	(void)sigaddset(&set, SIGTSTP);
	(void)sigprocmask(SIG_UNBLOCK, &set, NULL);
}

void
signals_exit_if_caught(void)
{
	if (signal_caught != 0)
		exit(EX_SOFTWARE);
}
