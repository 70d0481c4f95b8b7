/*
 * stop: end a command with all its processes.
 *
 * All of them get SIGTERM, and those that are left get SIGKILL 5 seconds later.
 * The slot keeps its messages, and so their keys, until the last one has ended.
 */

#include <sys/wait.h>

#include <signal.h>

#include "lib/num.h"
#include "run.h"

#define KILL_NS		(5 * NUM_NS_PER_S)

bool
stop_possible(const struct slot *s)
{
	siginfo_t si = { .si_pid = 0 };

	return s->state == SLOT_RUNS && s->pid > 0 && (waitid(P_PID,
	    (id_t)s->pid, &si, WEXITED | WNOHANG | WNOWAIT) == -1 ||
	    si.si_pid == 0);
}

void
stop_begin(struct slot *s)
{
	if (s->ending)
		return;
	s->ending = true;
	s->alarm = MONO_NEVER;
	s->kill_at = mono_after(KILL_NS);
	(void)child_tree_signal(&s->tree, SIGTERM);
}

bool
stop_over(struct slot *s)
{
	return !child_tree_signal(&s->tree,
	    mono_passed(s->kill_at) ? SIGKILL : 0) && s->pid == 0;
}
