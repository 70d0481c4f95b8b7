/*
 * child: see child.h.
 *
 * The child shares our memory until it has become the command, so that starting
 * costs no page tables, however large we are.  It has descriptors, signal actions
 * and a stack of its own, makes only system calls, and leaves the errno of what
 * failed in that memory.
 */

#include "child.h"

#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/exits.h"
#include "lib/cli/std_streams.h"

#define STACK_SIZE	(64U << 10)
#define SIGNALS_END	32		/* nobody ignores real-time signals */

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define ALONE	__attribute__((no_sanitize("address", "thread", "undefined")))
#else
#define ALONE
#endif

/*
 * The thread sanitizer takes clone() for fork(), and would note the child's
 * state in our memory: it would no longer see this thread's locks, and would
 * forget our signal handlers.  It does not intercept these aliases of glibc.
 */
#ifdef __SANITIZE_THREAD__
#pragma redefine_extname clone __clone
#pragma redefine_extname dup2 __dup2
#pragma redefine_extname sigaction __sigaction
#endif

/* --- as our program was given it ----------------------------------------- */

static struct {
	sigset_t blocked, ignored;
	struct rlimit files;
} given;

/* Before main(): no program can forget it, or do it too late. */
__attribute__((constructor)) static void
note_given(void)
{
	struct sigaction sa;

	(void)sigprocmask(SIG_BLOCK, NULL, &given.blocked);
	(void)sigemptyset(&given.ignored);
	for (int sig = 1; sig < SIGNALS_END; sig++)
		if (sigaction(sig, NULL, &sa) == 0 && sa.sa_handler == SIG_IGN)
			(void)sigaddset(&given.ignored, sig);
	(void)getrlimit(RLIMIT_NOFILE, &given.files);
	/* The status of a child is lost where SIGCHLD is ignored. */
	if (sigismember(&given.ignored, SIGCHLD))
		(void)signal(SIGCHLD, SIG_DFL);
}

/* --- starting ------------------------------------------------------------ */

struct start {
	const struct child_plan *plan;
	const char *path;
	char *const *argv;
	pid_t parent;
	bool ready;		/* all but the command itself was in order */
	int errnum;
};

/* Nothing of ours is tidied up: it is the parent's. */
ALONE static _Noreturn void
quit(struct start *st)
{
	st->errnum = errno;
	for (;;)
		(void)syscall(SYS_exit_group, EX_NOTFOUND);
}

/* No handler of ours may run in the child, so all signals are blocked. */
ALONE static void
give_signals(void)
{
	struct sigaction sa, want = { .sa_handler = SIG_DFL };

	for (int sig = 1; sig < SIGNALS_END; sig++) {
		want.sa_handler = sigismember(&given.ignored, sig) ?
		    SIG_IGN : SIG_DFL;
		if (sigaction(sig, NULL, &sa) == 0 &&
		    sa.sa_handler != want.sa_handler)
			(void)sigaction(sig, &want, NULL);
	}
}

/* A signal that is pending by now was meant for the parent's process group. */
ALONE static void
leave_group(void)
{
	static const uint64_t all_signals = UINT64_MAX;
	static const struct timespec no_wait;

	(void)setpgid(0, 0);
	while (syscall(SYS_rt_sigtimedwait, &all_signals, NULL, &no_wait,
	    sizeof(all_signals)) > 0)
		;
}

ALONE static int
child(void *arg)
{
	struct start *st = arg;
	const struct child_plan *p = st->plan;

	if (!p->foreground)
		leave_group();
	/* A parent in another pid namespace has the number 0. */
	if (p->on_death != 0 && (prctl(PR_SET_PDEATHSIG, p->on_death) == -1 ||
	    (getppid() != st->parent && getppid() != 0)))
		quit(st);		/* there is nobody to work for */
	for (size_t i = 0; i < p->fds_cnt; i++) {
		const struct child_fd *fd = &p->fds[i];

		if ((fd->ours == fd->its ? fcntl(fd->its, F_SETFD, 0) :
		    dup2(fd->ours, fd->its)) == -1)
			quit(st);
	}
	standard_streams_command();
	(void)setrlimit(RLIMIT_NOFILE, &given.files);
	give_signals();
	st->ready = true;
	(void)sigprocmask(SIG_SETMASK, &given.blocked, NULL);
	(void)execve(st->path, st->argv, p->env != NULL ? p->env : environ);
	quit(st);
}

/* As child_start(). */
static pid_t
start(const struct child_plan *plan, const char *path, char *const *argv)
{
	static _Alignas(16) unsigned char stack[STACK_SIZE];
	struct start st = { .plan = plan, .path = path, .argv = argv,
	    .parent = getpid() };
	sigset_t all, before;
	pid_t pid;

	(void)sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, &before);
	/* We sleep until the child has left our memory. */
	pid = clone(child, stack + sizeof(stack),
	    CLONE_VM | CLONE_VFORK | SIGCHLD, &st);
	if (pid == -1)
		st.errnum = errno;
	(void)sigprocmask(SIG_SETMASK, &before, NULL);
	if (pid != -1 && st.errnum != 0) {
		while (waitpid(pid, NULL, 0) == -1 && errno == EINTR)
			;
		pid = st.ready ? 0 : -1;
	}
	errno = st.errnum;
	return pid;
}

/* A script without "#!" is the shell's, as with execvp(3). */
static pid_t
start_script(const struct child_plan *plan, const char *path)
{
	static char shell[] = "/bin/sh";
	size_t argc = 0;
	char **argv, *file = strdup(path);
	pid_t pid = -1;

	while (plan->argv[argc] != NULL)
		argc++;
	argv = calloc(argc + 2, sizeof(*argv));
	if (argv != NULL && file != NULL) {
		argv[0] = plan->argv[0];
		argv[1] = file;
		memcpy(argv + 2, plan->argv + 1, argc * sizeof(*argv));
		pid = start(plan, shell, argv);
	}
	free(argv);
	free(file);
	return pid;
}

pid_t
child_start(const struct child_plan *plan)
{
	char *found = NULL;
	const char *path = plan->path;
	pid_t pid;

	if (path == NULL && (path = found = child_find(plan->argv[0])) == NULL)
		return errno == ENOMEM ? -1 : 0;
	pid = start(plan, path, plan->argv);
	if (pid == 0 && errno == ENOEXEC)
		pid = start_script(plan, path);
	free(found);
	return pid;
}

/* --- the command's file, and its status ---------------------------------- */

/* A file that can be executed: 0, or the errno why not. */
static int
executable(const char *path)
{
	struct stat st;

	if (stat(path, &st) == -1)
		return errno;
	if (!S_ISREG(st.st_mode))
		return EACCES;
	return access(path, X_OK) == -1 ? errno : 0;
}

char *
child_find(const char *name)
{
	const char *dirs = getenv("PATH");
	char *copy, *rest, *dir, *path = NULL;
	int errnum = ENOENT, rc;

	if (strchr(name, '/') != NULL) {
		errno = executable(name);
		return errno != 0 ? NULL : strdup(name);
	}
	copy = rest = strdup(dirs != NULL ? dirs : "/bin:/usr/bin");
	if (copy == NULL)
		return NULL;
	while (path == NULL && name[0] != '\0' &&
	    (dir = strsep(&rest, ":")) != NULL) {
		if (asprintf(&path, "%s/%s", dir[0] == '\0' ? "." : dir,
		    name) == -1) {
			path = NULL;
			errnum = ENOMEM;
			break;
		}
		if ((rc = executable(path)) == 0)
			break;
		if (rc == EACCES)
			errnum = EACCES;
		free(path);
		path = NULL;
	}
	free(copy);
	errno = errnum;
	return path;
}

char *
child_find_sibling(const char *name)
{
	char path[PATH_MAX];

	if (realpath("/proc/self/exe", path) != NULL) {
		strrchr(path, '/')[1] = '\0';
		if (strlcat(path, name, sizeof(path)) < sizeof(path) &&
		    executable(path) == 0)
			return strdup(path);
	}
	return child_find(name);
}

int
child_status_of(int errnum)
{
	return errnum == ENOENT || errnum == ENOTDIR ? EX_NOTFOUND :
	    EX_CANNOTRUN;
}

int
child_shell_status(int status)
{
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128 +
	    WTERMSIG(status);
}

/* --- at a terminal ------------------------------------------------------- */

bool
child_foreground(void)
{
	int fd = open("/dev/tty", O_RDWR | O_NOCTTY | O_CLOEXEC);
	bool ours;

	if (fd == -1)
		return false;
	ours = tcgetpgrp(fd) == getpgrp();
	(void)close(fd);
	return ours;
}

bool
child_has_signal(int sig, int code)
{
	return code == SI_KERNEL && (sig != SIGHUP || getsid(0) != getpid());
}

void
child_pass_key(pid_t pid, int sig)
{
	int errnum = errno;

	if (getpgid(pid) == pid)
		(void)kill(-pid, sig);
	errno = errnum;
}

static void
signal_all(pid_t pid, int sig)
{
	pid_t *pids = NULL, group = getpgid(pid);
	ssize_t cnt;

	if (group == pid || group == -1) {
		(void)kill(-pid, sig);
		return;
	}
	cnt = child_below(pid, &pids);
	(void)kill(pid, sig);
	for (ssize_t i = 0; i < cnt; i++)
		if (getpgid(pids[i]) == group)
			(void)kill(pids[i], sig);
	free(pids);
}

void
child_signal(pid_t pid, int sig)
{
	signal_all(pid, sig);
	if (sig == SIGINT || sig == SIGTERM || sig == SIGHUP || sig == SIGQUIT)
		signal_all(pid, SIGCONT);
}

bool
child_wants_terminal(pid_t pid)
{
	siginfo_t si = { .si_pid = 0 };

	return waitid(pid == 0 ? P_ALL : P_PID, (id_t)pid, &si, WSTOPPED |
	    WNOHANG | WNOWAIT) == 0 && si.si_pid != 0 &&
	    (si.si_status == SIGTTIN || si.si_status == SIGTTOU);
}

bool
child_stopped(pid_t pid)
{
	siginfo_t si = { .si_pid = 0 };

	return waitid(P_PID, (id_t)pid, &si, WSTOPPED | WNOHANG) == 0 &&
	    si.si_pid == pid;
}

/* The others may have something to tidy up; we stop for certain. */
void
child_stop_job(void)
{
	(void)kill(0, SIGTSTP);
	(void)kill(getpid(), SIGSTOP);
}
