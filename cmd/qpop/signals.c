/*
 * signals: what signals and the terminal mean while commands run.
 *
 * After the first signal we wait for the running commands.  Each further signal
 * is passed on to them, and their messages are put back.
 */

#include <sys/epoll.h>
#include <sys/signalfd.h>

#include <err.h>
#include <signal.h>
#include <unistd.h>

#include "run.h"

/* They are read from a descriptor; ignored ones stay ignored. */
int
signals_take(struct run *r)
{
	static const int sigs[] = { SIGINT, SIGTERM, SIGHUP, SIGTSTP };
	struct epoll_event ev = { .events = EPOLLIN,
	    .data.u32 = WATCH_SIGNALS };
	struct sigaction old;
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGCHLD);
	for (size_t i = 0; i < sizeof(sigs) / sizeof(*sigs); i++)
		if (sigaction(sigs[i], NULL, &old) == 0 &&
		    old.sa_handler != SIG_IGN)
			(void)sigaddset(&set, sigs[i]);
	r->pipe_ignored = signal(SIGPIPE, SIG_IGN) == SIG_IGN;
	(void)signal(SIGCHLD, SIG_DFL);		/* or there is no status */
	(void)sigprocmask(SIG_BLOCK, &set, NULL);
	r->sigfd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	r->epfd = epoll_create1(EPOLL_CLOEXEC);
	return r->sigfd == -1 || r->epfd == -1 ? -1 :
	    epoll_ctl(r->epfd, EPOLL_CTL_ADD, r->sigfd, &ev);
}

/* A command in the foreground gets the signals of the keyboard itself. */
static void
pass_on(struct run *r, const struct signalfd_siginfo *si)
{
	int sig = (int)si->ssi_signo;

	for (unsigned int i = 0; i < r->o->jobs; i++) {
		struct slot *s = &r->slots[i];

		if (!stop_possible(s))
			continue;
		s->put_back = true;
		if (!s->foreground || !child_has_signal(sig, si->ssi_code))
			(void)child_tree_signal(&s->tree, sig);
	}
}

/* The command that has the terminal, or NULL. */
static const struct slot *
in_foreground(const struct run *r)
{
	const struct slot *s = &r->slots[0];

	return s->state == SLOT_RUNS && s->pid > 0 && s->foreground ? s : NULL;
}

/* Stop only when no thread holds a lock of the queue. */
static void
suspend(struct run *r, void (*stop)(void))
{
	syncer_rest(r->syncer);
	stop();
	syncer_go_on(r->syncer);
}

static void
stop_self(void)
{
	(void)kill(getpid(), SIGSTOP);
}

void
signals_read(struct run *r)
{
	struct signalfd_siginfo si;

	while (read(r->sigfd, &si, sizeof(si)) == (ssize_t)sizeof(si)) {
		int sig = (int)si.ssi_signo;

		r->child_news |= sig == SIGCHLD;
		if (sig == SIGCHLD ||
		    (sig == SIGTSTP && in_foreground(r) != NULL))
			continue;	/* see signals_follow_stops() */
		if (in_foreground(r) != NULL && child_has_signal(sig, si.ssi_code))
			child_pass_key(r->slots[0].pid, sig);
		if (sig == SIGTSTP)
			suspend(r, stop_self);
		else if (r->sig != 0)
			pass_on(r, &si);
		else {
			r->sig = sig;
			r->typed = si.ssi_code == SI_KERNEL;
		}
	}
}

void
signals_follow_stops(struct run *r)
{
	const struct slot *s = in_foreground(r);

	if (s != NULL && child_stopped(s->pid))
		suspend(r, child_stop_job);
	if (s == NULL && !r->told_terminal && child_wants_terminal(0)) {
		warnx("%s: " CHILD_NO_TERMINAL, r->o->command[0]);
		r->told_terminal = true;
	}
}
