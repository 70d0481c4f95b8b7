/*
 * guardian: renew a lock's lease, and kill its command before the lease
 * expires.
 *
 * There are three processes.  raftctl handles signals and the terminal, and the
 * user can suspend it.  Its child, the guardian, starts the command and renews
 * the lease.  The command's descendants may leave its process group, as under
 * timeout(1), but the guardian adopts and finds them.
 *
 * raftctl and the guardian share struct lease, whose expiry is on a clock that
 * runs on while the machine sleeps.  All of the command's processes get SIGTERM
 * a grace period before the expiry, and SIGKILL a smaller margin before it.
 * raftctl and the guardian both enforce this, so either may be killed or
 * stopped.  Once raftctl is dead, the guardian stops renewing, because nobody
 * would release the lock.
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

/*
 * Processes that outlive the command get this long between SIGTERM and SIGKILL.
 */
#define LEFTOVER_GRACE_NS	NUM_NS_PER_S
/* A process that survives this many rounds of SIGKILL is given up. */
#define KILL_ROUNDS		50
/* If a renewal takes longer than this, another node is asked too. */
#define RENEW_TRY_NS		NUM_NS_PER_S

struct lease {
	_Atomic int64_t expiry_ns;
	int64_t ttl_ns;
	_Atomic pid_t command;
	/* The command's status, as a shell reports it. */
	_Atomic int status;
	_Atomic bool has_ended;	/* The command itself has ended. */
	_Atomic bool have_all_ended;	/* Its descendants have ended too. */
	_Atomic bool had_leftovers;
	_Atomic bool is_lost;
	_Atomic bool has_sent_term;
	/*
	 * The command was suspended at the terminal, so raftctl must stop too.
	 */
	_Atomic bool is_stopped;
	/*
	 * The command waits for the terminal in the background; raftctl warns.
	 */
	_Atomic bool needs_terminal;
	bool foreground;	/* The command shares our process group. */
	bool interrupted;	/* The user has typed ^C. */
};

struct lease *
lease_alloc_shared_state(void)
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
	return atomic_load(&lease->is_lost);
}

bool
lease_was_interrupted(const struct lease *lease)
{
	return lease->interrupted;
}

bool
lease_have_processes_ended(const struct lease *lease)
{
	return atomic_load(&lease->have_all_ended);
}

bool
lease_had_stray_processes(const struct lease *lease)
{
	return atomic_load(&lease->had_leftovers);
}

/* Return how long before the lease's expiry the command gets SIGTERM. */
static int64_t
get_term_lead_ns(const struct lease *lease)
{
	int64_t quarter_ns = lease->ttl_ns / 4;

	return quarter_ns < 2 * NUM_NS_PER_S ? quarter_ns : 2 * NUM_NS_PER_S;
}

/* Return how long before the lease's expiry the command gets SIGKILL. */
static int64_t
get_kill_lead_ns(const struct lease *lease)
{
	int64_t tenth_ns = lease->ttl_ns / 10;

	return tenth_ns < NUM_NS_PER_S / 2 ? tenth_ns : NUM_NS_PER_S / 2;
}

/* --- ending the command -------------------------------------------------- */

static bool
has_child(idtype_t type, pid_t id)
{
	siginfo_t info;

	return id > 0 &&
	    waitid(type, (id_t)id, &info, WEXITED | WNOHANG | WNOWAIT) == 0;
}

/*
 * Does the command, or a child of ours in its process group, still exist?  If
 * not, the group's id may have been reused.
 */
static bool
is_group_still_ours(const struct lease *lease, pid_t command)
{
	return command > 0 &&
	    (!atomic_load(&lease->has_ended) || has_child(P_PGID, command));
}

/* Signal all our descendants, except the guardian if its pid is given. */
static void
signal_descendants(const struct lease *lease, int sig, pid_t guardian)
{
	pid_t command = atomic_load(&lease->command);
	struct child_tree tree = { .adopted = true, .spared = guardian,
	    .command = atomic_load(&lease->has_ended) ? 0 : command,
	    .group = is_group_still_ours(lease, command) ? command : 0 };

	(void)child_tree_signal(&tree, sig);
	child_tree_release(&tree);
}

/* Reap the children that have exited.  Return true if the command has ended. */
static bool
reap_children(struct lease *lease)
{
	int status;
	pid_t pid;

	while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
		if (pid != atomic_load(&lease->command) ||
		    atomic_load(&lease->has_ended))
			continue;
		atomic_store(&lease->status, child_shell_status(status));
		atomic_store(&lease->has_ended, true);
	}
	return atomic_load(&lease->has_ended);
}

static bool
have_descendants_ended(struct lease *lease)
{
	pid_t command = atomic_load(&lease->command);

	(void)reap_children(lease);
	/* Ask waitid(2) too, because child_all_reaped() may depend on /proc. */
	return !has_child(P_PID, command) && !has_child(P_PGID, command) &&
	    child_all_reaped();
}

/*
 * End the processes that the command has left running, and return false if any
 * survives.  Signals are sent sparingly: each needs a search of all processes,
 * and the lease is not renewed meanwhile.
 */
static bool
kill_stray_processes(struct lease *lease)
{
	int64_t kill_ns = boot_now_ns() + LEFTOVER_GRACE_NS;

	if (have_descendants_ended(lease))
		return true;
	if (kill_ns > atomic_load(&lease->expiry_ns) - get_kill_lead_ns(lease))
		kill_ns =
		    atomic_load(&lease->expiry_ns) - get_kill_lead_ns(lease);
	atomic_store(&lease->had_leftovers, true);
	signal_descendants(lease, SIGTERM, 0);
	while (!have_descendants_ended(lease) && boot_now_ns() < kill_ns)
		ctl_sleep_briefly();
	for (int i = 0; i < KILL_ROUNDS && !have_descendants_ended(lease);
	    i++) {
		signal_descendants(lease, SIGKILL, 0);
		ctl_sleep_briefly();
	}
	return have_descendants_ended(lease);
}

/*
 * Send SIGTERM or SIGKILL if it is due.  Return the time until the next is due.
 */
static int64_t
signal_if_lease_expiring(struct lease *lease, pid_t guardian)
{
	int64_t now = boot_now_ns(), expiry = atomic_load(&lease->expiry_ns);

	/* If the command has ended in time, the lock does not count as lost. */
	if (now >= expiry - get_term_lead_ns(lease) &&
	    !atomic_load(&lease->has_ended))
		atomic_store(&lease->is_lost, true);
	if (now >= expiry - get_kill_lead_ns(lease)) {
		signal_descendants(lease, SIGKILL, guardian);
		/* The guardian must reap them, but may have been stopped. */
		if (guardian != 0)
			(void)kill(guardian, SIGCONT);
		return NUM_NS_PER_S / 20;
	}
	if (now >= expiry - get_term_lead_ns(lease)) {
		if (!atomic_exchange(&lease->has_sent_term, true))
			signal_descendants(lease, SIGTERM, guardian);
		return expiry - get_kill_lead_ns(lease) - now;
	}
	return expiry - get_term_lead_ns(lease) - now;
}

/* Round a time up to milliseconds, and limit it to one second. */
static int
to_poll_timeout_ms(int64_t ns)
{
	int64_t ms = (ns + NUM_NS_PER_MS - 1) / NUM_NS_PER_MS;

	if (ms < 0)
		return 0;
	return ms > 1000 ? 1000 : (int)ms;
}

/* --- the guardian -------------------------------------------------------- */

/*
 * Close all descriptors except these three, which may be -1.  The standard
 * streams are redirected to /dev/null instead.
 */
static void
close_other_descriptors(int parent_pipe, int guardian_pipe, int signal_fd)
{
	int null = open("/dev/null", O_RDWR), fd;

	for (fd = 0; null != -1 && fd < 3; fd++)
		(void)dup2(null, fd);
	for (fd = 3;
	    fd <= parent_pipe || fd <= guardian_pipe || fd <= signal_fd; fd++)
		if (fd != parent_pipe && fd != guardian_pipe && fd != signal_fd)
			(void)close(fd);
	closefrom(fd);
}

/*
 * Try to renew the lease, and return when the next try is due.  Each try must
 * end well before SIGTERM is due.
 */
static int64_t
try_renewal(struct lease *lease, struct renewal *renewal)
{
	int64_t left_ns = atomic_load(&lease->expiry_ns) -
	    get_term_lead_ns(lease) - boot_now_ns();
	enum renew_result result = RENEW_PENDING;

	if (left_ns > 0 && !atomic_load(&lease->is_lost))
		result = renew_lease(renewal,
		    left_ns / 4 < RENEW_TRY_NS ? left_ns / 4 : RENEW_TRY_NS);
	if (result == RENEW_DONE) {
		atomic_store(&lease->expiry_ns,
		    renewal->sent_ns + lease->ttl_ns);
		return renewal->sent_ns + lease->ttl_ns / 3;
	}
	if (result == RENEW_LOST)
		atomic_store(&lease->expiry_ns,
		    boot_now_ns() + get_term_lead_ns(lease));
	return boot_now_ns() + lease->ttl_ns / 20;
}

/*
 * Renew and enforce the lease until the command has ended.  parent_pipe reaches
 * its end when raftctl dies.
 */
static void
supervise_command(struct lease *lease, struct renewal *renewal,
    pid_t raftctl_pid, int parent_pipe, int signal_fd)
{
	struct pollfd events[2] = { { .fd = parent_pipe, .events = POLLIN },
	    { .fd = signal_fd, .events = POLLIN } };
	pid_t command = atomic_load(&lease->command);
	struct signalfd_siginfo info;
	int64_t sleep_ns, renew_at_ns = renewal->sent_ns + lease->ttl_ns / 3;

	while (!reap_children(lease)) {
		if (events[0].fd != -1 && boot_now_ns() >= renew_at_ns)
			renew_at_ns = try_renewal(lease, renewal);
		sleep_ns = signal_if_lease_expiring(lease, 0);
		/*
		 * Give up if SIGKILL has failed, as for another user's process.
		 */
		if (boot_now_ns() >
		    atomic_load(&lease->expiry_ns) + NUM_NS_PER_S)
			_exit(0);
		if (events[0].fd != -1 &&
		    renew_at_ns - boot_now_ns() < sleep_ns)
			sleep_ns = renew_at_ns - boot_now_ns();
		if (poll(events, 2, to_poll_timeout_ms(sleep_ns)) <= 0)
			continue;
		(void)!read(signal_fd, &info, sizeof(info));
		if (lease->foreground && child_stopped(command)) {
			atomic_store(&lease->is_stopped, true);
			(void)kill(raftctl_pid, SIGTSTP);
		}
		if (!lease->foreground && child_is_stopped_for_tty(command))
			atomic_store(&lease->needs_terminal, true);
		if (events[0].revents == 0)
			continue;
		/* raftctl has died, so stop renewing, and end the command. */
		events[0].fd = -1;
		events[0].revents = 0;
		if (boot_now_ns() + get_term_lead_ns(lease) <
		    atomic_load(&lease->expiry_ns))
			atomic_store(&lease->expiry_ns,
			    boot_now_ns() + get_term_lead_ns(lease));
	}
}

static void
exit_start_failed(struct lease *lease, pid_t pid, const char *name)
{
	int errnum = errno;

	warnc(errnum, "%s", name);
	atomic_store(&lease->status,
	    pid == 0 ? child_exec_error_status(errnum) : EX_OSERR);
	atomic_store(&lease->have_all_ended, true);
	_exit(0);
}

/*
 * The guardian leaves raftctl's process group, so that it survives "kill -9
 * %1".  The kernel treats a parent in another group of the same session as a
 * shell that can continue a stopped command.  That suits a command with its own
 * group.  For a command in the foreground, the guardian leaves the session too.
 */
static _Noreturn void
run_guardian(struct lease *lease, struct renewal *renewal, char *argv[],
    int parent_pipe, int guardian_pipe)
{
	/* The command dies with the guardian, in case raftctl is killed too. */
	struct child_plan plan = { .argv = argv,
	    .foreground = lease->foreground, .on_death = SIGKILL };
	sigset_t all, chld;
	pid_t pid;
	int signal_fd;

	(void)sigfillset(&all);
	(void)sigprocmask(SIG_BLOCK, &all, NULL);
	(void)sigemptyset(&chld);
	(void)sigaddset(&chld, SIGCHLD);
	signal_fd = signalfd(-1, &chld, SFD_CLOEXEC | SFD_NONBLOCK);
	if (signal_fd == -1 || child_become_subreaper() == -1)
		exit_start_failed(lease, -1, argv[0]);
	if ((pid = child_start(&plan)) <= 0)
		exit_start_failed(lease, pid, argv[0]);
	atomic_store(&lease->command, pid);
	(void)!write(guardian_pipe, "", 1);
	(void)(lease->foreground ? setsid() : setpgid(0, 0));
	(void)prctl(PR_SET_NAME, "lock-guardian");
	close_other_descriptors(parent_pipe, guardian_pipe, signal_fd);
	client_refresh_dns(renewal->client);
	supervise_command(lease, renewal, getppid(), parent_pipe, signal_fd);
	/*
	 * Close the connections, since the search for processes needs
	 * descriptors.
	 */
	close_other_descriptors(-1, guardian_pipe, -1);
	atomic_store(&lease->have_all_ended, kill_stray_processes(lease));
	/*
	 * If the machine has slept, another client may have had the lock
	 * meanwhile.
	 */
	if (boot_now_ns() >= atomic_load(&lease->expiry_ns))
		atomic_store(&lease->is_lost, true);
	_exit(0);
}

/* --- raftctl ------------------------------------------------------------- */

/* Signal the command, unless it has ended and its pid may have been reused. */
static void
signal_command(const struct lease *lease, void (*send_signal)(pid_t, int),
    int sig)
{
	if (!atomic_load(&lease->has_ended))
		send_signal(atomic_load(&lease->command), sig);
}

/*
 * Handle ^Z.  A foreground command must stop first; the guardian then sends us
 * another SIGTSTP, and we stop too.  A background command has not received the
 * key's signal, so we pass it on.
 */
static void
suspend_with_command(struct lease *lease)
{
	if (lease->foreground) {
		if (atomic_exchange(&lease->is_stopped, false)) {
			child_suspend_our_group();
			signal_command(lease, child_signal_if_own_group,
			    SIGCONT);
		} else {
			/*
			 * SIGTSTP would not stop a command that has made its
			 * own process group.
			 */
			signal_command(lease, child_signal_if_own_group,
			    SIGSTOP);
		}
		return;
	}
	signal_command(lease, child_signal, SIGTSTP);
	(void)kill(getpid(), SIGSTOP);
	signal_command(lease, child_signal, SIGCONT);
}

static void
forward_signals(struct lease *lease, int signal_fd)
{
	struct signalfd_siginfo info;

	while (read(signal_fd, &info, sizeof(info)) == (ssize_t)sizeof(info)) {
		int sig = (int)info.ssi_signo;

		if (atomic_load(&lease->command) == 0)
			continue;	/* The command did not start. */
		if (sig == SIGTSTP)
			suspend_with_command(lease);
		else if (!lease->foreground ||
		    !child_is_signal_from_tty(sig, info.ssi_code))
			signal_command(lease, child_signal, sig);
		else {
			signal_command(lease, child_signal_if_own_group, sig);
			lease->interrupted = lease->interrupted ||
			    sig == SIGINT;
		}
	}
}

/*
 * Forward signals and enforce the lease until the guardian exits.  name is the
 * command's name for a warning, or NULL for no warning.
 */
static void
wait_for_guardian(struct lease *lease, int signal_fd, int guardian_pipe,
    pid_t guardian, const char *name)
{
	struct pollfd events[2] = { { .fd = signal_fd, .events = POLLIN },
	    { .fd = guardian_pipe, .events = POLLIN } };

	while (events[1].revents == 0) {
		int64_t left_ns = signal_if_lease_expiring(lease, guardian);

		(void)poll(events, 2, atomic_load(&lease->is_lost) ? 20 :
		    to_poll_timeout_ms(left_ns));
		forward_signals(lease, signal_fd);
		if (atomic_exchange(&lease->needs_terminal, false) &&
		    name != NULL)
			warnx("%s: " CHILD_NO_TERMINAL, name);
	}
}

/*
 * Fork the guardian, and return its pid, or -1.  Each process holds the writing
 * end of one pipe, so that the other notices its death.
 */
static pid_t
start_guardian(struct lease *lease, struct renewal *renewal, char *argv[],
    int *parent_pipe, int *guardian_pipe)
{
	int from_guardian[2], to_guardian[2];
	pid_t pid;
	char byte;

	if (pipe2(from_guardian, O_CLOEXEC) == -1)
		return -1;
	if (pipe2(to_guardian, O_CLOEXEC) == -1) {
		(void)close(from_guardian[0]);
		(void)close(from_guardian[1]);
		return -1;
	}
	if ((pid = fork()) == 0) {
		(void)close(from_guardian[0]);
		(void)close(to_guardian[1]);
		run_guardian(lease, renewal, argv, to_guardian[0],
		    from_guardian[1]);
	}
	(void)close(from_guardian[1]);
	(void)close(to_guardian[0]);
	*parent_pipe = to_guardian[1];
	*guardian_pipe = from_guardian[0];
	/* Wait until the command has started, so that it can be signalled. */
	(void)!read(*guardian_pipe, &byte, 1);
	if (pid == -1) {
		(void)close(*parent_pipe);
		(void)close(*guardian_pipe);
	}
	return pid;
}

/* Signals that were ignored at the start, as under nohup(1), stay ignored. */
static int
open_signal_fd(void)
{
	static const int forwarded[] = { SIGINT, SIGTERM, SIGHUP, SIGQUIT,
	    SIGUSR1, SIGUSR2, SIGWINCH, SIGTSTP };
	struct sigaction old;
	sigset_t mask;

	(void)sigemptyset(&mask);
	for (size_t i = 0; i < sizeof(forwarded) / sizeof(forwarded[0]); i++)
		if (sigaction(forwarded[i], NULL, &old) == 0 &&
		    old.sa_handler != SIG_IGN)
			(void)sigaddset(&mask, forwarded[i]);
	(void)signal(SIGCHLD, SIG_DFL);
	(void)sigprocmask(SIG_BLOCK, &mask, NULL);
	return signalfd(-1, &mask, SFD_CLOEXEC | SFD_NONBLOCK);
}

int
lease_run_command(struct lease *lease, char *argv[], struct renewal *renewal,
    bool quiet)
{
	int parent_pipe, guardian_pipe, signal_fd = open_signal_fd();
	pid_t guardian;

	lease->ttl_ns = renewal->ttl_ns;
	atomic_store(&lease->expiry_ns, renewal->sent_ns + renewal->ttl_ns);
	lease->foreground = child_we_own_terminal();
	if (signal_fd == -1 || child_become_subreaper() == -1 ||
	    (guardian = start_guardian(lease, renewal, argv, &parent_pipe,
	    &guardian_pipe)) == -1) {
		warn("%s", argv[0]);
		/* Releasing the lock will need a free descriptor. */
		(void)close(signal_fd);
		atomic_store(&lease->have_all_ended, true);
		return EX_OSERR;
	}
	/* Resolve the nodes' names now; releasing the lock will need them. */
	client_refresh_dns(renewal->client);
	wait_for_guardian(lease, signal_fd, guardian_pipe, guardian,
	    quiet ? NULL : argv[0]);
	(void)waitpid(guardian, NULL, 0);
	if (!atomic_load(&lease->have_all_ended)) {
		atomic_store(&lease->is_lost, true);
		atomic_store(&lease->have_all_ended,
		    kill_stray_processes(lease));
	}
	(void)close(signal_fd);
	(void)close(guardian_pipe);
	(void)close(parent_pipe);
	return atomic_load(&lease->is_lost) ? EX_UNKNOWN :
	    atomic_load(&lease->status);
}
