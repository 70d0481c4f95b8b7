/*
 * guardian: run a command while a lease is good.
 *
 * Three processes.  raftctl answers to signals and to the terminal, and can be
 * stopped there.  The guardian starts the command, renews the lease and ends the
 * command before the lease ends.  What the command starts may leave its process
 * group (timeout(1), qpop(1), a lock within the lock do), but it cannot leave the
 * guardian, which adopts it.  raftctl and the guardian share one page: when the
 * lease ends, on the clock that counts suspension too.
 *
 *	end - grace	TERM to all
 *	end - margin	KILL to all
 *
 * Both see to that, so that one of them may be killed or stopped.  The lease is
 * not renewed when raftctl has been killed: nobody would give it back.
 */

#include "guardian.h"

#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "cmd/raftctl/base/signals.h"
#include "lib/base/exits.h"
#include "lib/base/num.h"
#include "lib/proc/child.h"

#define SWEEP_NS	NUM_NS_PER_S	/* TERM to KILL, after the command */
#define KILL_NAPS	50	/* of 20 ms; then it cannot be ended */
#define TRY_NS		NUM_NS_PER_S	/* then another node is asked, too */

struct lease {
	_Atomic int64_t end_ns;
	int64_t ttl_ns;
	_Atomic pid_t command;
	_Atomic int status;	/* how it ended, as a shell says it */
	_Atomic bool ended;	/* it has ended */
	_Atomic bool empty;	/* and nothing is left of it */
	_Atomic bool swept;	/* its remaining processes were signalled */
	_Atomic bool lost;	/* it was ended */
	_Atomic bool termed;	/* by TERM, once */
	_Atomic bool stopped;	/* at the terminal; raftctl shall stop, too */
	_Atomic bool stuck;	/* in the background; raftctl shall say so */
	bool foreground;	/* the command shares our process group */
	bool interrupted;	/* by ^C */
};

struct lease *
lease_create(void)
{
	struct lease *lease = mmap(NULL, sizeof(*lease), PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	if (lease == MAP_FAILED)
		err(EX_OSERR, "cannot map memory");
	return lease;
}

bool
lease_was_lost(const struct lease *lease)
{
	return atomic_load(&lease->lost);
}

bool
lease_was_interrupted(const struct lease *lease)
{
	return lease->interrupted;
}

bool
lease_have_processes_ended(const struct lease *lease)
{
	return atomic_load(&lease->empty);
}

bool
lease_had_leftovers(const struct lease *lease)
{
	return atomic_load(&lease->swept);
}

static int64_t
grace_ns(const struct lease *lease)
{
	int64_t g = lease->ttl_ns / 4;

	return g < 2 * NUM_NS_PER_S ? g : 2 * NUM_NS_PER_S;
}

static int64_t
margin_ns(const struct lease *lease)
{
	int64_t m = lease->ttl_ns / 10;

	return m < NUM_NS_PER_S / 2 ? m : NUM_NS_PER_S / 2;
}

/* --- ending what runs ---------------------------------------------------- */

static bool
has_child(idtype_t type, pid_t id)
{
	siginfo_t si;

	return id > 0 &&
	    waitid(type, (id_t)id, &si, WEXITED | WNOHANG | WNOWAIT) == 0;
}

/* Has the command, or a child of ours in its group, kept its number in use? */
static bool
in_use(const struct lease *lease, pid_t command)
{
	return command > 0 &&
	    (!atomic_load(&lease->ended) || has_child(P_PGID, command));
}

/* To all that is below us, except the guardian. */
static void
signal_below(const struct lease *lease, int sig, pid_t guardian)
{
	pid_t command = atomic_load(&lease->command);
	struct child_tree tree = { .adopted = true, .spared = guardian,
	    .command = atomic_load(&lease->ended) ? 0 : command,
	    .group = in_use(lease, command) ? command : 0 };

	(void)child_tree_signal(&tree, sig);
	child_tree_release(&tree);
}

/* Wait for ended children; has the command ended? */
static bool
reap(struct lease *lease)
{
	int status;
	pid_t pid;

	while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
		if (pid != atomic_load(&lease->command) ||
		    atomic_load(&lease->ended))
			continue;
		atomic_store(&lease->status, child_shell_status(status));
		atomic_store(&lease->ended, true);
	}
	return atomic_load(&lease->ended);
}

static bool
all_ended(struct lease *lease)
{
	pid_t command = atomic_load(&lease->command);

	(void)reap(lease);
	/* child_none() may depend on /proc. */
	return !has_child(P_PID, command) && !has_child(P_PGID, command) &&
	    child_none();
}

/*
 * End what the command left behind; false if some of it cannot be ended.  Each
 * signal costs a search of all processes, and nobody renews the lease meanwhile.
 */
static bool
sweep(struct lease *lease)
{
	int64_t kill_ns = boot_now_ns() + SWEEP_NS;

	if (all_ended(lease))
		return true;
	if (kill_ns > atomic_load(&lease->end_ns) - margin_ns(lease))
		kill_ns = atomic_load(&lease->end_ns) - margin_ns(lease);
	atomic_store(&lease->swept, true);
	signal_below(lease, SIGTERM, 0);
	while (!all_ended(lease) && boot_now_ns() < kill_ns)
		ctl_sleep_briefly();
	for (int i = 0; i < KILL_NAPS && !all_ended(lease); i++) {
		signal_below(lease, SIGKILL, 0);
		ctl_sleep_briefly();
	}
	return all_ended(lease);
}

/* TERM and KILL when it is time; how long until the next of them, in ns. */
static int64_t
enforce(struct lease *lease, pid_t guardian)
{
	int64_t now = boot_now_ns(), end = atomic_load(&lease->end_ns);

	/* After the command, the signals only end what it left behind. */
	if (now >= end - grace_ns(lease) && !atomic_load(&lease->ended))
		atomic_store(&lease->lost, true);
	if (now >= end - margin_ns(lease)) {
		signal_below(lease, SIGKILL, guardian);
		/* It has to wait for them, and may have been stopped. */
		if (guardian != 0)
			(void)kill(guardian, SIGCONT);
		return NUM_NS_PER_S / 20;
	}
	if (now >= end - grace_ns(lease)) {
		if (!atomic_exchange(&lease->termed, true))
			signal_below(lease, SIGTERM, guardian);
		return end - margin_ns(lease) - now;
	}
	return end - grace_ns(lease) - now;
}

static int
poll_ms(int64_t ns)
{
	ns = (ns + NUM_NS_PER_MS - 1) / NUM_NS_PER_MS;
	return ns < 0 ? 0 : ns > 1000 ? 1000 : (int)ns;
}

/* --- the guardian -------------------------------------------------------- */

/* Close all descriptors except these three, which may be -1. */
static void
let_go(int alive, int news, int sfd)
{
	int null = open("/dev/null", O_RDWR), fd;

	for (fd = 0; null != -1 && fd < 3; fd++)
		(void)dup2(null, fd);
	for (fd = 3; fd <= alive || fd <= news || fd <= sfd; fd++)
		if (fd != alive && fd != news && fd != sfd)
			(void)close(fd);
	closefrom(fd);
}

/* When the next try is due.  Each must end well before it is time for TERM. */
static int64_t
renew(struct lease *lease, struct renewal *renewal)
{
	int64_t left =
	    atomic_load(&lease->end_ns) - grace_ns(lease) - boot_now_ns();
	enum renew_result result = RENEW_PENDING;

	if (left > 0 && !atomic_load(&lease->lost))
		result =
		    renew_lease(renewal, left / 4 < TRY_NS ? left / 4 : TRY_NS);
	if (result == RENEW_DONE) {
		atomic_store(&lease->end_ns, renewal->sent_ns + lease->ttl_ns);
		return renewal->sent_ns + lease->ttl_ns / 3;
	}
	if (result == RENEW_LOST)
		atomic_store(&lease->end_ns, boot_now_ns() + grace_ns(lease));
	return boot_now_ns() + lease->ttl_ns / 20;
}

/* Until the command has ended, or cannot be ended. */
static void
watch(struct lease *lease, struct renewal *renewal, pid_t job, int alive,
    int sfd)
{
	struct pollfd p[2] = { { .fd = alive, .events = POLLIN },
	    { .fd = sfd, .events = POLLIN } };
	pid_t command = atomic_load(&lease->command);
	struct signalfd_siginfo si;
	int64_t left, next_ns = renewal->sent_ns + lease->ttl_ns / 3;

	while (!reap(lease)) {
		if (p[0].fd != -1 && boot_now_ns() >= next_ns)
			next_ns = renew(lease, renewal);
		left = enforce(lease, 0);
		/* What runs as another user cannot be ended. */
		if (boot_now_ns() > atomic_load(&lease->end_ns) + NUM_NS_PER_S)
			_exit(0);
		if (p[0].fd != -1 && next_ns - boot_now_ns() < left)
			left = next_ns - boot_now_ns();
		if (poll(p, 2, poll_ms(left)) <= 0)
			continue;
		(void)!read(sfd, &si, sizeof(si));
		if (lease->foreground && child_stopped(command)) {
			atomic_store(&lease->stopped, true);
			(void)kill(job, SIGTSTP);
		}
		if (!lease->foreground && child_wants_terminal(command))
			atomic_store(&lease->stuck, true);
		if (p[0].revents == 0)
			continue;
		/* raftctl is gone: nobody renews any more. */
		p[0].fd = -1;
		p[0].revents = 0;
		if (boot_now_ns() +
		    grace_ns(lease) < atomic_load(&lease->end_ns))
			atomic_store(&lease->end_ns,
			    boot_now_ns() + grace_ns(lease));
	}
}

static void
not_started(struct lease *lease, pid_t pid, const char *name)
{
	int errnum = errno;

	warnc(errnum, "%s", name);
	atomic_store(&lease->status, pid == 0 ? child_status_of(errnum) :
	    EX_OSERR);
	atomic_store(&lease->empty, true);
	_exit(0);
}

/*
 * It leaves raftctl's process group, so that it outlives "kill -9 %1".  To the
 * kernel, a parent in another group of the same session is a shell that can
 * continue a stopped command.  That is right for a command with its own group;
 * with one in the foreground the guardian leaves the session, too.
 */
static _Noreturn void
guard(struct lease *lease, struct renewal *renewal, char *argv[], int alive,
    int news)
{
	struct child_plan plan = { .argv = argv, .foreground = lease->foreground,
	    .on_death = SIGKILL };	/* should raftctl be killed at once, too */
	sigset_t all, chld;
	pid_t pid;
	int sfd;

	(void)sigfillset(&all);
	(void)sigprocmask(SIG_BLOCK, &all, NULL);
	(void)sigemptyset(&chld);
	(void)sigaddset(&chld, SIGCHLD);
	sfd = signalfd(-1, &chld, SFD_CLOEXEC | SFD_NONBLOCK);
	if (sfd == -1 || child_adopt() == -1)
		not_started(lease, -1, argv[0]);
	if ((pid = child_start(&plan)) <= 0)
		not_started(lease, pid, argv[0]);
	atomic_store(&lease->command, pid);
	(void)!write(news, "", 1);
	(void)(lease->foreground ? setsid() : setpgid(0, 0));
	(void)prctl(PR_SET_NAME, "lock-guardian");
	let_go(alive, news, sfd);
	client_refresh_dns(renewal->client);
	watch(lease, renewal, getppid(), alive, sfd);
	/* Connections to nodes may have the descriptors that a search takes. */
	let_go(-1, news, -1);
	atomic_store(&lease->empty, sweep(lease));
	/* A machine that slept wakes up when somebody else may have the lock. */
	if (boot_now_ns() >= atomic_load(&lease->end_ns))
		atomic_store(&lease->lost, true);
	_exit(0);
}

/* --- raftctl ------------------------------------------------------------- */

/* Once the command has ended, its number may be that of a stranger. */
static void
pass(const struct lease *lease, void (*how)(pid_t, int), int sig)
{
	if (!atomic_load(&lease->ended))
		how(atomic_load(&lease->command), sig);
}

/*
 * ^Z.  In the foreground it is the command that stops first; the guardian tells.
 * Another command has not got the key.
 */
static void
stop(struct lease *lease)
{
	if (lease->foreground) {
		if (atomic_exchange(&lease->stopped, false)) {
			child_stop_job();
			pass(lease, child_pass_key, SIGCONT);
		} else {		/* such a group is deaf to SIGTSTP */
			pass(lease, child_pass_key, SIGSTOP);
		}
		return;
	}
	pass(lease, child_signal, SIGTSTP);
	(void)kill(getpid(), SIGSTOP);
	pass(lease, child_signal, SIGCONT);
}

static void
pass_signals(struct lease *lease, int sfd)
{
	struct signalfd_siginfo si;

	while (read(sfd, &si, sizeof(si)) == (ssize_t)sizeof(si)) {
		int sig = (int)si.ssi_signo;

		if (atomic_load(&lease->command) == 0)
			continue;	/* it could not be started */
		if (sig == SIGTSTP)
			stop(lease);
		else if (!lease->foreground ||
		    !child_has_signal(sig, si.ssi_code))
			pass(lease, child_signal, sig);
		else {
			pass(lease, child_pass_key, sig);
			lease->interrupted = lease->interrupted ||
			    sig == SIGINT;
		}
	}
}

/* Until the guardian ends.  name: the command, for a warning; or NULL. */
static void
follow(struct lease *lease, int sfd, int news, pid_t guardian, const char *name)
{
	struct pollfd p[2] = { { .fd = sfd, .events = POLLIN },
	    { .fd = news, .events = POLLIN } };

	while (p[1].revents == 0) {
		int64_t left = enforce(lease, guardian);

		(void)poll(p, 2,
		    atomic_load(&lease->lost) ? 20 : poll_ms(left));
		pass_signals(lease, sfd);
		if (atomic_exchange(&lease->stuck, false) && name != NULL)
			warnx("%s: " CHILD_NO_TERMINAL, name);
	}
}

static pid_t
start_guardian(struct lease *lease, struct renewal *renewal, char *argv[],
    int *alive, int *news)
{
	int up[2], down[2];
	pid_t pid;
	char one;

	if (pipe2(up, O_CLOEXEC) == -1)
		return -1;
	if (pipe2(down, O_CLOEXEC) == -1) {
		(void)close(up[0]);
		(void)close(up[1]);
		return -1;
	}
	if ((pid = fork()) == 0) {
		(void)close(up[0]);
		(void)close(down[1]);
		guard(lease, renewal, argv, down[0], up[1]);
	}
	(void)close(up[1]);
	(void)close(down[0]);
	*alive = down[1];
	*news = up[0];
	(void)!read(*news, &one, 1);	/* now there is a command to signal */
	if (pid == -1) {
		(void)close(*alive);
		(void)close(*news);
	}
	return pid;
}

/* Those that were ignored when we began stay so: nohup(1). */
static int
take_signals(void)
{
	static const int wanted[] = { SIGINT, SIGTERM, SIGHUP, SIGQUIT,
	    SIGUSR1, SIGUSR2, SIGWINCH, SIGTSTP };
	struct sigaction old;
	sigset_t mask;

	(void)sigemptyset(&mask);
	for (size_t i = 0; i < sizeof(wanted) / sizeof(wanted[0]); i++)
		if (sigaction(wanted[i], NULL, &old) == 0 &&
		    old.sa_handler != SIG_IGN)
			(void)sigaddset(&mask, wanted[i]);
	(void)signal(SIGCHLD, SIG_DFL);
	(void)sigprocmask(SIG_BLOCK, &mask, NULL);
	return signalfd(-1, &mask, SFD_CLOEXEC | SFD_NONBLOCK);
}

int
lease_run_command(struct lease *lease, char *argv[], struct renewal *renewal,
    bool quiet)
{
	int alive, news, sfd = take_signals();
	pid_t guardian;

	lease->ttl_ns = renewal->ttl_ns;
	atomic_store(&lease->end_ns, renewal->sent_ns + renewal->ttl_ns);
	lease->foreground = child_foreground();
	if (sfd == -1 || child_adopt() == -1 || (guardian =
	    start_guardian(lease, renewal, argv, &alive, &news)) == -1) {
		warn("%s", argv[0]);
		(void)close(sfd);	/* to give the lock back takes one */
		atomic_store(&lease->empty, true);
		return EX_OSERR;
	}
	client_refresh_dns(renewal->client);	/* to give the lock back */
	follow(lease, sfd, news, guardian, quiet ? NULL : argv[0]);
	(void)waitpid(guardian, NULL, 0);
	if (!atomic_load(&lease->empty)) {
		atomic_store(&lease->lost, true);
		atomic_store(&lease->empty, sweep(lease));
	}
	(void)close(sfd);
	(void)close(news);
	(void)close(alive);
	return atomic_load(&lease->lost) ? EX_UNKNOWN :
	    atomic_load(&lease->status);
}
