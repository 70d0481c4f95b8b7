/*
 * child: find a command, start it, and send it signals.
 *
 * The child shares our memory until its exec, so no page tables are copied,
 * however large we are.  It has its own descriptors, signal actions and stack.
 * It makes only system calls, and leaves the errno of a failure in the shared
 * memory.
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
/* Real-time signals, from this number on, are assumed not to be ignored. */
#define SIGNALS_END	32

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define NO_SANITIZE \
	__attribute__((no_sanitize("address", "thread", "undefined")))
#else
#define NO_SANITIZE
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

/* --- the state that our program inherited -------------------------------- */

static struct {
	sigset_t blocked, ignored;
	struct rlimit files;
} inherited;

/* This runs before main(), so no program can change the state before it. */
__attribute__((constructor)) static void
save_inherited_state(void)
{
	struct sigaction sa;

	(void)sigprocmask(SIG_BLOCK, NULL, &inherited.blocked);
	(void)sigemptyset(&inherited.ignored);
	for (int sig = 1; sig < SIGNALS_END; sig++)
		if (sigaction(sig, NULL, &sa) == 0 && sa.sa_handler == SIG_IGN)
			(void)sigaddset(&inherited.ignored, sig);
	(void)getrlimit(RLIMIT_NOFILE, &inherited.files);
	/* While SIGCHLD is ignored, the kernel discards exit statuses. */
	if (sigismember(&inherited.ignored, SIGCHLD))
		(void)signal(SIGCHLD, SIG_DFL);
}

/* --- starting ------------------------------------------------------------ */

/* The parent and the child share this structure until the exec. */
struct start {
	const struct child_plan *plan;
	const char *path;
	char *const *argv;
	pid_t parent;
	bool reached_exec;	/* All steps before execve(2) have succeeded. */
	int errnum;
};

/* Pass errno to the parent, and exit without cleaning up its memory. */
NO_SANITIZE static _Noreturn void
exit_child(struct start *start)
{
	start->errnum = errno;
	for (;;)
		(void)syscall(SYS_exit_group, EX_NOTFOUND);
}

/*
 * Restore the signal actions with which our program started.  All signals are
 * blocked meanwhile, because none of our handlers may run in the child.
 */
NO_SANITIZE static void
restore_signal_actions(void)
{
	struct sigaction sa, want = { .sa_handler = SIG_DFL };

	for (int sig = 1; sig < SIGNALS_END; sig++) {
		want.sa_handler = sigismember(&inherited.ignored, sig) ?
		    SIG_IGN : SIG_DFL;
		if (sigaction(sig, NULL, &sa) == 0 &&
		    sa.sa_handler != want.sa_handler)
			(void)sigaction(sig, &want, NULL);
	}
}

/* Pending signals are discarded: they were meant for the parent's group. */
NO_SANITIZE static void
enter_own_process_group(void)
{
	static const uint64_t all_signals = UINT64_MAX;
	static const struct timespec no_wait;

	(void)setpgid(0, 0);
	while (syscall(SYS_rt_sigtimedwait, &all_signals, NULL, &no_wait,
	    sizeof(all_signals)) > 0)
		;
}

NO_SANITIZE static int
set_up_and_exec(void *arg)
{
	struct start *start = arg;
	const struct child_plan *plan = start->plan;

	if (!plan->foreground)
		enter_own_process_group();
	/* A parent in another pid namespace has the number 0. */
	if (plan->on_death != 0 &&
	    (prctl(PR_SET_PDEATHSIG, plan->on_death) == -1 ||
	    (getppid() != start->parent && getppid() != 0)))
		exit_child(start);	/* The parent may have died already. */
	for (size_t i = 0; i < plan->fds_cnt; i++) {
		const struct child_fd *fd = &plan->fds[i];

		if ((fd->ours == fd->its ? fcntl(fd->its, F_SETFD, 0) :
		    dup2(fd->ours, fd->its)) == -1)
			exit_child(start);
	}
	closed_streams_to_dev_null();
	(void)setrlimit(RLIMIT_NOFILE, &inherited.files);
	restore_signal_actions();
	start->reached_exec = true;
	(void)sigprocmask(SIG_SETMASK, &inherited.blocked, NULL);
	(void)execve(start->path, start->argv,
	    plan->env != NULL ? plan->env : environ);
	exit_child(start);
}

/* Execute path in a new process.  The result is that of child_start(). */
static pid_t
clone_and_exec(const struct child_plan *plan, const char *path,
    char *const *argv)
{
	static _Alignas(16) unsigned char stack[STACK_SIZE];
	struct start start = { .plan = plan, .path = path, .argv = argv,
	    .parent = getpid() };
	sigset_t all, before;
	pid_t pid;

	(void)sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, &before);
	/* CLONE_VFORK suspends us until the child executes or exits. */
	pid = clone(set_up_and_exec, stack + sizeof(stack),
	    CLONE_VM | CLONE_VFORK | SIGCHLD, &start);
	if (pid == -1)
		start.errnum = errno;
	(void)sigprocmask(SIG_SETMASK, &before, NULL);
	if (pid != -1 && start.errnum != 0) {
		while (waitpid(pid, NULL, 0) == -1 && errno == EINTR)
			;
		pid = start.reached_exec ? 0 : -1;
	}
	errno = start.errnum;
	return pid;
}

/* Run a script that lacks "#!" with /bin/sh, as execvp(3) does. */
static pid_t
start_script_with_sh(const struct child_plan *plan, const char *path)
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
		pid = clone_and_exec(plan, shell, argv);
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

	if (path == NULL &&
	    (path = found = child_find_in_path(plan->argv[0])) == NULL)
		return errno == ENOMEM ? -1 : 0;
	pid = clone_and_exec(plan, path, plan->argv);
	if (pid == 0 && errno == ENOEXEC)
		pid = start_script_with_sh(plan, path);
	free(found);
	return pid;
}

/* --- the command's file, and its status ---------------------------------- */

/* Return 0 if path is an executable file, and otherwise an error number. */
static int
check_executable(const char *path)
{
	struct stat st;

	if (stat(path, &st) == -1)
		return errno;
	if (!S_ISREG(st.st_mode))
		return EACCES;
	return access(path, X_OK) == -1 ? errno : 0;
}

char *
child_find_in_path(const char *name)
{
	const char *dirs = getenv("PATH");
	char *copy, *rest, *dir, *path = NULL;
	int errnum = ENOENT, rc;

	if (strchr(name, '/') != NULL) {
		errno = check_executable(name);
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
		if ((rc = check_executable(path)) == 0)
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
child_find_sibling_program(const char *name)
{
	char path[PATH_MAX];

	if (realpath("/proc/self/exe", path) != NULL) {
		strrchr(path, '/')[1] = '\0';
		if (strlcat(path, name, sizeof(path)) < sizeof(path) &&
		    check_executable(path) == 0)
			return strdup(path);
	}
	return child_find_in_path(name);
}

int
child_exec_error_status(int errnum)
{
	return errnum == ENOENT || errnum == ENOTDIR ? EX_NOTFOUND :
	    EX_CANNOTRUN;
}

int
child_shell_status(int status)
{
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

/* --- at a terminal ------------------------------------------------------- */

bool
child_we_own_terminal(void)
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
child_is_signal_from_tty(int sig, int code)
{
	return code == SI_KERNEL && (sig != SIGHUP || getsid(0) != getpid());
}

void
child_signal_if_own_group(pid_t pid, int sig)
{
	int errnum = errno;

	if (getpgid(pid) == pid)
		(void)kill(-pid, sig);
	errno = errnum;
}

static void
signal_command_group(pid_t pid, int sig)
{
	pid_t *pids = NULL, group = getpgid(pid);
	ssize_t cnt;

	if (group == pid || group == -1) {
		(void)kill(-pid, sig);
		return;
	}
	cnt = child_list_descendants(pid, &pids);
	(void)kill(pid, sig);
	for (ssize_t i = 0; i < cnt; i++)
		if (getpgid(pids[i]) == group)
			(void)kill(pids[i], sig);
	free(pids);
}

void
child_signal(pid_t pid, int sig)
{
	signal_command_group(pid, sig);
	if (sig == SIGINT || sig == SIGTERM || sig == SIGHUP || sig == SIGQUIT)
		signal_command_group(pid, SIGCONT);
}

bool
child_is_stopped_for_tty(pid_t pid)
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

/*
 * The group gets SIGTSTP, so that its programs can tidy up first.  We get
 * SIGSTOP, which cannot be ignored.
 */
void
child_suspend_our_group(void)
{
	(void)kill(0, SIGTSTP);
	(void)kill(getpid(), SIGSTOP);
}
